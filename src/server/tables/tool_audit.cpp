// tool_audit.cpp: see tool_audit.hpp.
#include "server/tables/tool_audit.hpp"

#include <algorithm>
#include <utility>

#include "base/base64.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

nlohmann::json audited_scalar(std::string_view packed) {
  tables::In in(packed);
  if (in.next_is_array() || in.next_is_map()) return nullptr;
  nlohmann::json value = nlohmann::json::from_msgpack(packed, true, false);
  if (value.is_binary())
    return {{"base64", to_base64(value.get_binary().data(), value.get_binary().size())}};
  return value.is_discarded() ? nullptr : value;
}

// The elements of a tuple, or the names of a record's fields. Deeper values are left out.
nlohmann::json audited_items(std::string_view packed, bool wants_names) {
  constexpr uint32_t kItemsMax = 64;
  tables::In in(packed);
  const bool is_map = in.next_is_map();
  nlohmann::json items = nlohmann::json::array();
  for (uint32_t left = std::min(is_map ? in.map() : in.array(), kItemsMax); left > 0; --left) {
    const std::string_view first = in.value();
    const std::string_view value = is_map ? in.value() : first;
    items.push_back(audited_scalar(wants_names ? first : value));
  }
  return items;
}

// The log names the row and its changed fields. Their values may be secret.
const char* describe_repair(bool is_set, tables::In* in, nlohmann::json* args) {
  (*args)["table"] = in->text();
  const std::string_view key = in->value();
  const bool is_tuple = tables::In(key).next_is_array() || tables::In(key).next_is_map();
  (*args)["key"] = is_tuple ? audited_items(key, false) : audited_scalar(key);
  if ((*in)->read_bool("")) return nullptr;
  if (is_set && in->next_is_map()) (*args)["fields"] = audited_items(in->value(), true);
  return is_set ? "table_set" : "table_delete";
}

// Returns the name of the command in the log, or null if it changes no data.
const char* describe_tool_command(std::string_view call, nlohmann::json* args) {
  const std::string_view verb = tables::tool_verb(call);
  tables::In in(tables::tool_arguments(call));
  if (verb == "import" || verb == "load") {
    (*args)["id"] = in->read_uint("", UINT64_MAX);
    return verb == "import" ? "table_import" : "service_load";
  }
  if (verb == "advance") {
    if (!in->take_nil()) (*args)["index"] = in->read_uint("", UINT64_MAX);
    return in->read_bool("") ? nullptr : "table_advance_index";
  }
  if (verb == "drop") {
    (*args)["table"] = in.text();
    if (const std::string_view field = in.value(); field != tables::kNil)
      (*args)["field"] = tables::In(field).text();
    return in->read_bool("") ? nullptr : "table_drop";
  }
  if (verb == "set" || verb == "delete") return describe_repair(verb == "set", &in, args);
  if (verb == "feed") {
    (*args)["keep_bytes"] = in->read_uint("", UINT64_MAX);
    return "table_feed";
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
  if (tables::tool_verb(call) == "changes") return "table_follow";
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
  if (tables::tool_verb(call) == "changes" &&
      (result.app_code != 0 || !is_new_follower(service, caller)))
    return;
  const uint64_t id = audit_.begin(caller, verb, text_of(nlohmann::json{{"name", service}}));
  node_.log_line(RAFTCS_LOG_INFO, audit_.end(id, outcome_of_tool(result.app_code, result.reply)));
}

bool ToolAudit::is_new_follower(const std::string& service, const std::string& caller) {
  constexpr DurationNs kFollowerPauseNs = 60 * kNsPerSecond;
  const auto has_paused = [this](const auto& each) {
    return node_.now - each.second > kFollowerPauseNs;
  };
  const auto [at, is_unknown] = followers_.try_emplace({service, caller}, node_.now);
  const bool is_new = is_unknown || has_paused(*at);
  at->second = node_.now;
  if (is_new) std::erase_if(followers_, has_paused);
  return is_new;
}

}  // namespace raftcs::server
