// tool_audit.cpp: see tool_audit.hpp.
#include "server/tables/tool_audit.hpp"

#include <algorithm>
#include <utility>

#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

// Returns the name of the command in the log, or null if it changes no data.
const char* describe_tool_command(std::string_view call, nlohmann::json* args) {
  const std::string_view verb = tables::tool_verb(call);
  tables::In in(tables::tool_arguments(call));
  if (verb == "import" || verb == "load") {
    (*args)["id"] = in->read_uint("", UINT64_MAX);
    return verb == "import" ? "table_import" : "service_load";
  }
  if (verb == "advance") {
    (*args)["index"] = in->read_uint("", UINT64_MAX);
    return in->read_bool("") ? nullptr : "table_advance_index";
  }
  if (verb == "drop") {
    (*args)["table"] = in.text();
    if (const std::string_view field = in.value(); field != tables::kNil)
      (*args)["field"] = tables::In(field).text();
    return in->read_bool("") ? nullptr : "table_drop";
  }
  if (verb == "drop_index") {
    (*args)["index"] = in.text();
    return in->read_bool("") ? nullptr : "index_drop";
  }
  if (verb == "retry_indexes") return "deployment_retry";
  if (verb == "cancel_timer") {
    (*args)["timer"] = in.text();
    return "timer_cancel";
  }
  if (verb == "pause_timers") return "timer_pause";
  return verb == "resume_timers" ? "timer_resume" : nullptr;
}

Status outcome_of_tool(const rsm::Reply& reply) {
  if (reply.kind == rsm::ReplyKind::failed) return {RAFTCS_ERR_PLUGIN_FAILED, reply.data.str()};
  if (reply.app_code == 0) return Status::ok();
  tables::In refusal(reply.data.view());
  refusal.array();
  refusal.value();
  return {-reply.app_code, std::string(refusal.text())};
}

}  // namespace

void ToolAudit::answered(const std::string& service, const tables::Request& request,
                         const std::vector<rsm::Reply>& replies) {
  const rsm::Command& command = request.command;
  const auto reply = std::ranges::find_if(replies, [&command](const rsm::Reply& each) {
    return each.session == command.session && each.id == command.id &&
           (each.kind == rsm::ReplyKind::applied || each.kind == rsm::ReplyKind::duplicate ||
            each.kind == rsm::ReplyKind::failed);
  });
  nlohmann::json args{{"name", service}};
  const char* verb = describe_tool_command(command.payload.view(), &args);
  if (verb == nullptr || reply == replies.end()) return;
  std::string line =
      audit_.end(audit_.begin(request.caller.str(), verb, text_of(args)), outcome_of_tool(*reply));
  if (args.contains("id") && std::exchange(last_lines_[command.session], line) == line) return;
  node_.log_line(RAFTCS_LOG_INFO, std::move(line));
}

}  // namespace raftcs::server
