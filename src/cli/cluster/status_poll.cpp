// status_poll.cpp: see status_poll.hpp.
#include "cli/cluster/status_poll.hpp"

#include <algorithm>
#include <map>
#include <memory>

namespace tools {

namespace {

constexpr int64_t kDetourMs = 5'000;  // the straight way is tried first

// Asks all endpoints at the same time.
std::vector<NodeAnswer> ask_once(Session& session, const std::vector<std::string>& endpoints,
                                 int64_t timeout_ms) {
  struct Asked {
    std::vector<NodeAnswer> nodes;
    size_t waiting = 0;
  };
  const auto asked = std::make_shared<Asked>();  // late answers may come after all
  asked->nodes.resize(endpoints.size());
  for (size_t i = 0; i < endpoints.size(); ++i) {
    asked->nodes[i].endpoint = endpoints[i];
    const auto take = [asked, i](const raftcs::Event& event) {
      --asked->waiting;
      NodeAnswer& node = asked->nodes[i];
      node.status = Json::parse(event.data(), nullptr, false);
      node.reachable = event.ok() && node.status.is_object();
      if (node.reachable) return;
      node.status = Json::object();
      node.is_denied = event.status() == RAFTCS_ERR_PERMISSION_DENIED;
      node.is_connecting = was_still_connecting(event);
      node.no_answer = parse_no_answer(event.data());
      node.error = describe(event.status(), event.text());
    };
    try {
      session.client().admin("status", "{}", endpoints[i], take,
                             {raftcs::Milliseconds{timeout_ms}});
      ++asked->waiting;
    } catch (const raftcs::Error& refusal) {
      asked->nodes[i].error = refusal.what();
    }
  }
  const int64_t deadline = mono_ms() + timeout_ms + 1'000;
  while (asked->waiting > 0 && mono_ms() < deadline)
    session.client().pump().run_once(raftcs::Milliseconds{200});
  return asked->nodes;
}

// A silent node gets `timeout_ms`. One whose handshake progresses gets the session's timeout.
std::vector<NodeAnswer> ask(Session& session, const std::vector<std::string>& endpoints,
                            int64_t timeout_ms) {
  const int64_t end_ms = mono_ms() + session.timeout_ms();
  std::vector<NodeAnswer> nodes = ask_once(session, endpoints, timeout_ms);
  for (int64_t left_ms = 0; (left_ms = end_ms - mono_ms()) > 0;) {
    std::vector<std::string> again;
    for (const NodeAnswer& node : nodes)
      if (node.is_connecting) again.push_back(node.endpoint);
    if (again.empty()) break;
    std::vector<NodeAnswer> answers = ask_once(session, again, std::min(timeout_ms, left_ms));
    auto answer = answers.begin();
    for (NodeAnswer& node : nodes)
      if (node.is_connecting) node = std::move(*answer++);
  }
  return nodes;
}

// Reaches a leader that the others report but that does not respond directly. Only a session finds
// the relay that commands use.
void ask_through_others(Session& session, int64_t timeout_ms, std::vector<NodeAnswer>* nodes) {
  uint64_t leader = 0;
  for (const NodeAnswer& node : *nodes)
    leader = std::max(leader, field_or(node.status, "leader", uint64_t{0}));
  const bool answers = std::any_of(nodes->begin(), nodes->end(), [&](const NodeAnswer& node) {
    return node.reachable && id_of(node.status) == leader;
  });
  if (leader == 0 || answers) return;
  session.begin();
  const int64_t patience_ms = std::min(kDetourMs, session.timeout_ms());
  if (raftcs_client_wait_connected(session.client().handle(), patience_ms) != RAFTCS_OK) return;
  NodeAnswer relayed = ask(session, {""}, timeout_ms).front();
  if (!relayed.reachable || id_of(relayed.status) != leader) return;
  relayed.relayed = true;
  for (const Json& member : members_of(*nodes))
    if (id_of(member) == leader)
      relayed.endpoint = field_or<std::string>(member, "client_address", "");
  std::erase_if(*nodes, [&](const NodeAnswer& node) {
    if (node.reachable || node.endpoint != relayed.endpoint) return false;
    relayed.error = node.error;
    relayed.no_answer = node.no_answer;
    return true;
  });
  nodes->push_back(std::move(relayed));
}

}  // namespace

std::vector<Json> members_of(const std::vector<NodeAnswer>& nodes) {
  std::map<uint64_t, Json> members;
  for (const NodeAnswer& node : nodes) {
    if (!node.reachable || !node.status.contains("members")) continue;
    for (const Json& member : node.status["members"]) {
      if (member.contains("id")) members[member["id"].get<uint64_t>()] = member;
    }
  }
  std::vector<Json> out;
  out.reserve(members.size());
  for (auto& [id, member] : members) out.push_back(std::move(member));
  return out;
}

std::vector<NodeAnswer> ask_all(Session& session, const std::vector<std::string>& endpoints,
                                int64_t timeout_ms) {
  std::vector<NodeAnswer> nodes = ask(session, endpoints, timeout_ms);
  std::vector<std::string> more;
  for (const Json& member : members_of(nodes)) {
    std::string address = member.value("client_address", "");
    uint64_t id = member.value("id", uint64_t{0});
    bool asked = std::any_of(nodes.begin(), nodes.end(), [&](const NodeAnswer& node) {
      return node.endpoint == address ||
             (node.reachable && node.status.value("id", uint64_t{0}) == id);
    });
    if (!asked && !address.empty()) more.push_back(address);
  }
  for (NodeAnswer& node : ask(session, more, timeout_ms)) nodes.push_back(std::move(node));
  ask_through_others(session, timeout_ms, &nodes);
  std::stable_sort(nodes.begin(), nodes.end(), [](const NodeAnswer& a, const NodeAnswer& b) {
    return a.status.value("id", UINT64_MAX) < b.status.value("id", UINT64_MAX);
  });
  return nodes;
}

}  // namespace tools
