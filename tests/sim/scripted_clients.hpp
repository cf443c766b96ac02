// scripted_clients.hpp: the clients of a script that runs on a healed cluster.
#pragma once

#include <algorithm>
#include <functional>
#include <string>

#include "server/core/node_state.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {

class ScriptedClients {
 public:
  ScriptedClients(Cluster& cluster, std::string service)
      : cluster_(cluster), world_(cluster.tables_.world()), service_(std::move(service)) {}

 protected:
  enum class Target : uint8_t {
    command,
    keyed_command,
    query,
    ledger,
    ledger_query,
    second_service
  };
  static constexpr uint32_t kFirstWho = 1000;

  // Each delay is at most twice its mean. A relayed call has six hops, and may wait for two earlier
  // appends and for a group commit.
  DurationNs round_trip_ns() const {
    return 20 * cluster_.p_.delay_mean_ns + 12 * cluster_.p_.disk_mean_ns + 250 * kNsPerMs;
  }

  // A member notices free space at its next poll, and the leader refuses commands until the last
  // report of a full disk has expired. Both may have the slowest of clocks.
  Mono space_known_at() const {
    const DurationNs expiry_ns = server::kReportIntervalNs + server::kReportLifetimeNs;
    return cluster_.awake_at_ + expiry_ns * 10 / 9 + round_trip_ns();
  }

  void judge(const std::string& failure) { cluster_.fail("under overload, " + failure); }

  void await_disk_space() {
    if (cluster_.p_.disk_full) pass(std::max<DurationNs>(0, space_known_at() - cluster_.now_));
  }

  void await_calm() {
    await("the end of the overload", [this] {
      return cluster_.clients_done() && cluster_.tables_.unfinished().empty() &&
             cluster_.replicas_equal();
    });
  }

  void pass(DurationNs time_ns) {
    const Mono until = cluster_.now_ + time_ns;
    cluster_.at(until, [] {});
    while (cluster_.now_ < until && cluster_.step()) {
    }
  }

  void await(const std::string& what, const std::function<bool()>& condition) {
    const Mono until = cluster_.now_ + cluster_.end_bound();
    while (cluster_.report_.ok && !condition()) {
      if (cluster_.now_ > until)
        judge(what + " never came:" + cluster_.who_waits() + cluster_.tables_.unfinished());
      pass(10 * kNsPerMs);
    }
  }

  void await_replies(uint32_t client) {
    await("a reply", [&] {
      return std::ranges::all_of(cluster_.clients_[client].sessions,
                                 [](const WorkSession& s) { return s.open.empty() && !s.closing; });
    });
  }

  // Returns a new client whose sessions have each run a command.
  uint32_t connect(uint32_t sessions, uint64_t timeout_ms = 30'000) {
    const uint32_t number = open(sessions, [=](client::SessionOptions& options) {
      options.session_timeout_ms = timeout_ms;
    });
    for (size_t s = 0; s < sessions; ++s) submit(number, s, Target::command, {});
    await_replies(number);
    return number;
  }

  uint32_t open(uint32_t sessions, const std::function<void(client::SessionOptions&)>& configure) {
    const auto number = static_cast<uint32_t>(cluster_.clients_.size());
    SimClient& client = cluster_.clients_.emplace_back();
    Prng& random = world_.random;
    client.engine = std::make_unique<client::Engine>(
        std::array<uint64_t, 4>{random.next(), random.next(), random.next(), random.next()});
    client.is_scripted = true;
    client::SessionOptions options = cluster_.options_of(client);
    options.endpoints = {leader_address_};
    configure(options);
    options.reads_nearest = false;  // all compete for the workers of one node
    client.sessions.resize(sessions);
    for (WorkSession& s : client.sessions) {
      s.who = next_who_++;
      s.handle = client.engine->add(options);
      client.engine->open(s.handle, cluster_.time_of(number));
    }
    return number;
  }

  // The number of the client's first session, or 0 if that has ended.
  SessionNum session_of(uint32_t client) const {
    for (const rsm::SessionInfo& each : cluster_.model_.live_sessions())
      if (each.id == cluster_.clients_[client].sessions[0].id) return each.num;
    return {};
  }

  void transfer_leadership() {
    if (SimNode* leader = cluster_.serving_leader()) cluster_.ask(*leader, "transfer", "{}");
  }

  void close(uint32_t client) {
    for (WorkSession& s : cluster_.clients_[client].sessions) cluster_.close_session(client, s);
    await_replies(client);
  }

  void submit(uint32_t client, size_t session, Target target, const ChainCall& call,
              DurationNs timeout_ns = 0) {
    WorkSession& s = cluster_.clients_[client].sessions[session];
    OpRecord r;
    r.op = {.who = s.who, .what = s.next};
    r.is_query = target == Target::query || target == Target::ledger_query;
    r.named = target == Target::keyed_command;
    r.begun = cluster_.now_;
    if (target != Target::ledger && target != Target::ledger_query)
      cluster_.tables_.prepare(&r, target == Target::second_service ? chain_name(1) : service_,
                               call);
    client::Engine::Call made = cluster_.call_of(s, r);
    if (timeout_ns > 0) made.deadline = cluster_.time_of(client) + timeout_ns;
    s.last = ++s.next;
    s.open[made.op_id] = cluster_.records_.size();
    cluster_.records_.push_back(r);
    cluster_.clients_[client].engine->call(std::move(made), cluster_.time_of(client));
    cluster_.drive_client(client);
  }

  // Submits `count` calls in each session, and lets them reach the leader.
  void flood(uint32_t client, uint32_t count, Target target, const ChainCall& call) {
    for (size_t s = 0; s < cluster_.clients_[client].sessions.size(); ++s)
      for (uint32_t i = 0; i < count; ++i) submit(client, s, target, call);
    pass(4 * cluster_.p_.delay_mean_ns);
  }

  Cluster& cluster_;
  ChainWorld& world_;
  const std::string service_;
  const std::string leader_address_ = address_of(cluster_.serving_leader()->id.value);
  uint32_t next_who_ = kFirstWho;
};

}  // namespace raftcs::sim
