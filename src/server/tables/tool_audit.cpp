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
  if (verb == "cancel_timer" || verb == "cancel_calls") {
    (*args)[verb == "cancel_timer" ? "timer" : "task"] = in.text();
    return "timer_cancel";
  }
  if (verb == "pause_timers") return "timer_pause";
  return verb == "resume_timers" ? "timer_resume" : nullptr;
}

// A listing with a holder pins the state whose rows are read next.
const char* describe_tool_query(std::string_view call) {
  if (tables::begins_export(call)) return "service_export";
  if (tables::tool_verb(call) != "list") return nullptr;
  tables::In in(tables::tool_arguments(call));
  return in->read_uint("", UINT64_MAX) != 0 ? "table_read" : nullptr;
}

Status outcome_of_tool(int32_t app_code, const Bytes& reply) {
  if (app_code == 0) return Status::ok();
  tables::In refusal(reply.view());
  refusal.array();
  refusal.value();
  return {-app_code, std::string(refusal.text())};
}

Status outcome_of_tool(const rsm::Reply& reply) {
  if (reply.kind == rsm::ReplyKind::failed) return {RAFTCS_ERR_PLUGIN_FAILED, reply.data.str()};
  return outcome_of_tool(reply.app_code, reply.data);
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

void ToolAudit::queried(const std::string& service, const std::string& caller,
                        std::string_view call, const tables::CallResult& result) {
  const char* verb = describe_tool_query(call);
  if (verb == nullptr) return;
  const uint64_t id = audit_.begin(caller, verb, text_of(nlohmann::json{{"name", service}}));
  node_.log_line(RAFTCS_LOG_INFO, audit_.end(id, outcome_of_tool(result.app_code, result.reply)));
}

}  // namespace raftcs::server
