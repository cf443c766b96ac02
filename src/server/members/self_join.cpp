// self_join.cpp: see self_join.hpp.
#include "server/members/self_join.hpp"

#include <algorithm>

#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

// Short, because the leader makes no other membership change while it waits for a learner.
constexpr uint64_t kJoinStepTimeoutMs = 5000;

json member_with_id(const json& members, uint64_t id) {
  for (const json& member : members)
    if (number_arg(member, "id") == id) return member;
  return nullptr;
}

JoinStep join_change(const json& change) {
  return {JoinStep::Kind::change, text_of({{"changes", json::array({change})},
                                           {"wait", true},
                                           {"timeout_ms", kJoinStepTimeoutMs}})};
}

}  // namespace

Result<JoinStep> next_join_step(const std::string& own_status, const std::string& members,
                                bool wants_vote) {
  using Kind = JoinStep::Kind;
  json own = json::parse(own_status, nullptr, false);
  const json all = json::parse(members, nullptr, false);
  if (!own.is_object() || !all.is_array())
    return {RAFTCS_ERR_MALFORMED, "the list of members is malformed"};
  if (std::none_of(all.begin(), all.end(), [](const json& m) { return flag_arg(m, "leads"); }))
    return JoinStep{Kind::wait, "no leader is available"};
  const std::string standing = text_arg(own, "standing");
  if (standing == "healing") return JoinStep{Kind::wait, "this node is repairing its data"};

  const uint64_t id = number_arg(own, "id");
  const std::string id_text = std::to_string(id);
  const json listed = member_with_id(all, id);
  const std::string own_role = text_arg(member_with_id(own["members"], id), "role");
  if (listed.is_null() && (standing == "removed" || own_role == "voter"))
    return {RAFTCS_ERR_NOT_MEMBER, "member " + id_text +
                                       " was removed from the cluster: to join again, start it "
                                       "with an empty data directory"};
  if (listed.is_null()) {
    json add{{"do", "add"}};
    for (const char* field : {"id", "peer_address", "client_address", "incarnation", "witness"})
      add[field] = own[field];
    return join_change(add);
  }
  const std::string incarnation = text_arg(listed, "incarnation");
  if (incarnation.empty()) return JoinStep{Kind::wait, "the leader has not reached this node"};
  if (incarnation != text_arg(own, "incarnation"))
    return {RAFTCS_ERR_ALREADY_EXISTS,
            "member " + id_text +
                " exists with another data directory: choose another server.id, "
                "or if that directory is lost, run: raftcs member replace " +
                id_text + " " + id_text};
  const std::string role = text_arg(listed, "role");
  if (role == "learner" && wants_vote) return join_change({{"do", "promote"}, {"id", id}});
  if (role == "leaving" || role != own_role)
    return JoinStep{Kind::wait, "the membership change has not reached this node"};
  return JoinStep{};
}

}  // namespace raftcs::server
