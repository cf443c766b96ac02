// sql_replicas.cpp: see sql_replicas.hpp.
#include "cli/sql/sql_replicas.hpp"

#include "tools/common/payload.hpp"

namespace tools {
namespace {

SqlReplica sql_replica_of(const Json& json) {
  const Json fault = json.value("fault", Json::object());
  const Json change = json.value("change", Json::object());
  return {json.value("engine", ""),
          json.value("phase", ""),
          fault.value("code", ""),
          escape_controls(fault.value("text", "")),
          fault.value("entry", uint64_t{0}),
          json.value("checkpoint_index", uint64_t{0}),
          json.value("replay_index", uint64_t{0}),
          {change.value("index", uint64_t{0}), change.value("engine", ""),
           change.value("applied", false), change.value("confirmed", false)}};
}

}  // namespace

void SqlMember::refresh(const Context& context) {
  const raftcs::Event reply =
      Session(context.endpoint_list(), context.timeout_ms)
          .admin(address, "engine_replicas", R"({"type":"org.raftcs.sql"})");
  replicas.clear();
  error = reply.ok() ? "" : describe(reply.status(), reply.text());
  if (!reply.ok()) return;
  const Json json = parse_reply(reply, "engine_replicas");
  plugin = json.value("plugin", "");
  applied = json.value("applied", uint64_t{0});
  for (const auto& each : json.at("services").items())
    replicas[each.key()] = sql_replica_of(each.value());
}

std::vector<SqlMember> sql_members(const Context& context) {
  const Json listed = parse_reply(
      Session(context.endpoint_list(), context.timeout_ms).admin("", "members"), "members");
  std::vector<SqlMember> members;
  for (const Json& each : listed) {
    if (each.value("witness", false)) continue;
    SqlMember& member = members.emplace_back();
    member.id = each.value("id", uint64_t{0});
    member.address = each.value("client_address", "");
    member.is_voter = each.value("role", "") == "voter";
    member.refresh(context);
  }
  return members;
}

}  // namespace tools
