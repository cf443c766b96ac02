// sim_access.cpp: revokes a key and adds session hooks, each after a change of leader.
#include "sim/scripted_clients.hpp"

namespace raftcs::sim {

class AccessChanges : ScriptedClients {
 public:
  using ScriptedClients::ScriptedClients;

  void run() {
    await_disk_space();
    caller_ = connect(1);
    revocation();
    renewal();
    close(caller_);
    await_calm();
  }

 private:
  static constexpr DurationNs kTimeoutNs = 15 * kNsPerSecond;
  static constexpr auto kWrite = static_cast<uint8_t>(config::Role::write);
  static constexpr CurveKey kBystanderKey{{'b'}}, kUserKey{{'u'}};

  // T29
  void revocation() {
    config::AllowList list{
        {CurveKey(), {"root", UINT8_MAX & ~static_cast<uint8_t>(config::Role::vouch), {}}},
        {kBystanderKey, {"bystander", 0, {{"ledger", kWrite}}}},
        {kUserKey, {"user", kWrite, {}}}};
    allow(list);
    const uint32_t bystander = start(Target::ledger, kBystanderKey);
    const uint32_t user = start(Target::command, kUserKey);
    world_.bystander = session_of(bystander);
    // A paused client has no connection to the new leader.
    if (world_.random.chance(0.5)) cluster_.client_pauses(bystander, kTimeoutNs / 4);
    change_leader();
    call(caller_, Target::command);
    pass(kTimeoutNs / 4);

    const SessionNum revoked = session_of(user);
    cluster_.clients_[user].awaits_loss = true;
    list[kUserKey] = {"user", 0, {{"ledger", kWrite}}};
    allow(list);
    pass(2 * kTimeoutNs);
    await("the end of a revoked session",
          [&] { return cluster_.model_.ended_at(revoked).has_value(); });
    call(bystander, Target::ledger);
    if (session_of(bystander) != world_.bystander ||
        cluster_.clients_[bystander].sessions[0].pushes > 0)
      cluster_.fail("a push has reached or ended a session that may not use its service");
    world_.bystander = {};
    cluster_.hit("a key was revoked");
    close(bystander);
    close(user);
  }

  // T30
  void renewal() {
    const uint32_t early = start(Target::command), late = start(Target::command);
    pass(kTimeoutNs / 2);
    if (!renews(early)) cluster_.fail("a session that nothing follows was not renewed");
    change_leader();
    cluster_.tables_.deploy_hooks();
    await("the deployment", [this] { return cluster_.tables_.unfinished().empty(); });
    const bool keeps_reading = world_.random.chance(0.5);
    for (int i = 0; i < 8; ++i) {
      if (keeps_reading) call(late, Target::query);
      pass(kTimeoutNs / 8);
    }
    if (renews(late)) cluster_.fail("a session was renewed although an end hook has seen it end");
    cluster_.hit("session hooks were deployed after a client's last command");
  }

  // Lets the client's session expire, and closes the client.
  bool renews(uint32_t number) {
    SimClient& client = cluster_.clients_[number];
    client.awaits_loss = true;
    cluster_.client_pauses(number, 2 * kTimeoutNs);
    pass(2 * kTimeoutNs);
    await("the loss of a session", [&] { return client.sessions[0].lost; });
    const bool is_renewed =
        client.engine->info(client.sessions[0].handle).state != client::SessionState::disconnected;
    close(number);
    return is_renewed;
  }

  uint32_t start(Target target, const CurveKey& key = {}) {
    const uint32_t client = open(1, [](client::SessionOptions& options) {
      options.session_timeout_ms = kTimeoutNs / kNsPerMs;
      options.renew_if_harmless = true;
    });
    cluster_.clients_[client].key = key;
    call(client, target);
    return client;
  }

  void call(uint32_t client, Target target) {
    submit(client, 0, target, {});
    await_replies(client);
  }

  void change_leader() {
    transfer_leadership();
    pass(round_trip_ns());
    call(caller_, Target::ledger);
  }

  void allow(const config::AllowList& list) {
    const auto shared = std::make_shared<const config::AllowList>(list);
    for (const auto& n : cluster_.nodes_)
      if (n->up)
        cluster_.with_node(*n, n->life,
                           [node = n.get(), shared] { node->node->set_access(shared); });
  }

  uint32_t caller_ = 0;
};

void Cluster::change_access(const std::string& service) { AccessChanges(*this, service).run(); }

}  // namespace raftcs::sim
