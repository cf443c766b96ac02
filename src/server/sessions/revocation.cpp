// revocation.cpp: see revocation.hpp.
#include "server/sessions/revocation.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

constexpr std::string_view kQueueType = "org.raftcs.queue";
constexpr std::string_view kQueueWorkerCapability = "queue.worker";

bool is_queue_worker(const rsm::Capabilities& capabilities) {
  return std::ranges::any_of(capabilities,
                             [](const auto& each) { return each.first == kQueueWorkerCapability; });
}

// Finds the grant under which a session runs.
class SessionGrants {
 public:
  explicit SessionGrants(const config::AllowList& list) : by_key_(list) {
    for (const auto& [key, grant] : list) {
      config::Grant& all = by_name_[grant.name];
      all.name = grant.name;
      all.roles |= grant.roles;
      for (const auto& [service, roles] : grant.services) all.services[service] |= roles;
    }
  }

  // Without a connection whose key is listed, any key of the session's name may continue it.
  const config::Grant* find(const Session& s, const Connection* connection) const {
    if (connection != nullptr)
      if (const auto own = by_key_.find(connection->key); own != by_key_.end()) return &own->second;
    const auto named = by_name_.find(s.key_name);
    return named == by_name_.end() ? nullptr : &named->second;
  }

 private:
  const config::AllowList& by_key_;
  std::map<std::string, config::Grant> by_name_;
};

}  // namespace

// The role write may send any command, including subscriptions. An administrator's tools open
// sessions with table services, whose hooks may push to every session. A queue's push hands over a
// job, which only a command can finish.
bool Revocation::Sender::may_push_to(const config::Grant& grant) const {
  return grant.has(config::Role::write, name) ||
         (!is_queue && grant.has(config::Role::read, name)) ||
         (has_tables && grant.has(config::Role::admin));
}

void Revocation::restored(const Restored& restored) {
  for (const rsm::ServiceInfo& each : restored.services)
    senders_[each.num] = {each.name, each.tables, each.type == kQueueType};
}

void Revocation::applied(const rsm::ApplyOutput& output) {
  for (const rsm::ServiceCreated& each : output.services_created)
    if (each.num)
      senders_.try_emplace(each.num, Sender{each.name, each.tables, each.type == kQueueType});
  for (const rsm::ServiceRenamed& each : output.services_renamed)
    senders_[each.num].name = each.name;
}

void Revocation::admitted(Session& s, const rsm::ServiceInfo& service, Session::Use how) {
  Session::Use& use = s.uses[service.num];
  use.has_written = use.has_written || how.has_written;
  use.has_vouched = use.has_vouched || how.has_vouched;
  if (how.has_written && std::exchange(use.noted_in, node_.view.term) != node_.view.term &&
      !s.writes_to.contains(service.num))
    proposals_.add(rsm::NoteWriter{.session = s.num, .service = service.num, .name = service.name});
}

// A queue gives jobs to a worker's session from its start, without a command.
Status Revocation::admit_opening(const rsm::Capabilities& capabilities, const CurveKey& key) {
  if (!is_queue_worker(capabilities)) return Status::ok();
  const std::string* denied = nullptr;
  for (const auto& [name, service] : node_.services) {
    if (service.type != kQueueType) continue;
    if (node_.access.has(key, config::Role::write, name)) return Status::ok();
    denied = &name;
  }
  return denied == nullptr ? Status::ok() : node_.access.to_use(key, config::Role::write, *denied);
}

// The list may have changed while this node was down or did not lead.
bool Revocation::admit_binding(Session& s, const CurveKey& key) {
  if (node_.access.name_of(key) != s.key_name) return !s.is_revoked;
  if (!s.is_revoked && !admit_opening(s.capabilities, key).is_ok())
    end(s, "may no longer take jobs");
  for (const auto& [num, former_name] : s.writes_to) {
    const auto service = node_.services.find(senders_[num].name);
    if (s.is_revoked || service == node_.services.end() || service->second.num != num) continue;
    // A rename alone revokes nothing.
    if (!node_.access.has(key, config::Role::write, service->first) &&
        !node_.access.has(key, config::Role::write, former_name))
      end(s, "may no longer write to service '" + service->first + "'");
  }
  return !s.is_revoked;
}

// A service that was dropped before the snapshot has no name, so it takes a role for all services.
bool Revocation::admit_push(Session& s, const CurveKey& key, ServiceNum service) {
  const Access::List& list = node_.access.list();
  if (list == nullptr) return true;
  const Sender& sender = senders_[service];
  const auto listed = list->find(key);
  if (listed != list->end() && sender.may_push_to(listed->second)) {
    s.uses.try_emplace(service);
    return true;
  }
  // A service may push to a session unasked, as a queue does to a worker. That client would reopen
  // its session in a tight loop, so it finds out only with its next request or keep-alive.
  if (s.uses.empty() && s.opened_here_in == node_.view.term) sessions_.unbind(s);
  end(s, "may not receive the pushes of service '" + sender.name + "'");
  return false;
}

bool Revocation::is_bystander(SessionNum session, ServiceNum service) {
  const Access::List& list = node_.access.list();
  const Session* s = list != nullptr ? sessions_.find(session) : nullptr;
  if (s == nullptr || s->uses.contains(service) || s->table_services.contains(service) ||
      s->writes_to.contains(service))
    return false;
  const Sender& sender = senders_[service];
  if (!sender.has_tables) return false;
  if (const Connection* connection = s->bound ? clients_.find(s->conn) : nullptr) {
    const auto listed = list->find(connection->key);
    return listed == list->end() || !sender.may_push_to(listed->second);
  }
  if (std::exchange(indexed_list_, list) != list) {
    grants_by_name_.clear();
    for (const auto& [key, grant] : *list) grants_by_name_.emplace(grant.name, &grant);
  }
  // Any key of its name may continue the session.
  const auto [first, end] = grants_by_name_.equal_range(s->key_name);
  return first != end && std::none_of(first, end, [&](const auto& each) {
           return sender.may_push_to(*each.second);
         });
}

void Revocation::access_changed(const Access::List& before) {
  if (before == nullptr || node_.access.list() == nullptr || !node_.leads()) return;
  const SessionGrants old_grants(*before), new_grants(*node_.access.list());
  sessions_.for_each([&](Session& s) {
    const Connection* connection = s.bound ? clients_.find(s.conn) : nullptr;
    const config::Grant* had = old_grants.find(s, connection);
    const config::Grant* has = new_grants.find(s, connection);
    if (had == nullptr || s.is_revoked) return;
    if (has == nullptr || has->name != had->name) return end(s, "was removed or renamed");
    if (const std::string lost = lost_permission(s, *had, *has); !lost.empty())
      end(s, "may no longer " + lost);
  });
}

// What a session did under an earlier leader is unknown, so it may hold something in any service.
// Its subscriptions need no such caution, because each push is checked.
std::string Revocation::lost_permission(const Session& s, const config::Grant& before,
                                        const config::Grant& after) const {
  using config::Role;
  if (before.roles == after.roles && before.services == after.services) return {};
  const bool is_inherited = s.opened_here_in != node_.view.term;
  for (const auto& [name, service] : node_.services) {
    const auto use = s.uses.find(service.num);
    const bool is_used = use != s.uses.end();
    const Sender sender{name, service.tables, service.type == kQueueType};
    const bool awaits_pushes = is_used || (sender.is_queue && is_queue_worker(s.capabilities));
    if (awaits_pushes && sender.may_push_to(before) && !sender.may_push_to(after))
      return "use service '" + name + "'";
    const Session::Use how = is_used ? use->second : Session::Use();
    if ((is_inherited || how.has_written) && before.has(Role::write, name) &&
        !after.has(Role::write, name))
      return "write to service '" + name + "'";
    if ((is_inherited || how.has_vouched) && before.has(Role::vouch) && !after.has(Role::vouch))
      return "name a user";
  }
  return {};
}

// A session that has written may hold a lock, and its client may miss the notice. So it is left to
// expire, which gives the holder as much time to stop as a partition does.
void Revocation::end(Session& s, const std::string& reason) {
  sessions_.drop_binding(s, wire::CloseReason::closed);
  s.is_revoked = true;
  const auto has_written = [](const auto& use) { return use.second.has_written; };
  if (s.opened_here_in == node_.view.term && std::ranges::none_of(s.uses, has_written)) {
    if (s.pushes.ack_due) proposals_.add(rsm::Acknowledge{s.num, s.pushes.ack_to});
    proposals_.add(rsm::CloseSession{s.num});
  }
  std::string line = logged_.tell(s.key_name,
                                  "ended session " + to_string(s.num) + ": its key '" + s.key_name +
                                      "' " + reason + "; see security.allow",
                                  node_.now);
  if (!line.empty()) node_.log_line(RAFTCS_LOG_WARNING, std::move(line));
}

}  // namespace raftcs::server
