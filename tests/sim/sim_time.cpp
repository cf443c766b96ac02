// sim_time.cpp: changes the leader of a quiet cluster, and lets a member with a wrong clock lead.
#include "sim/scripted_clients.hpp"

namespace raftcs::sim {

class Timekeeping : ScriptedClients {
 public:
  using ScriptedClients::ScriptedClients;

  // L9
  void quiet_time() {
    for (SimClient& client : cluster_.clients_) client.is_scripted = true;  // they stay closed
    for (uint32_t client = 0; client < cluster_.clients_.size(); ++client) close(client);
    const int64_t before_ms = time_of_a_command_ms();
    await("the end of all sessions", [this] { return cluster_.model_.live_sessions().empty(); });
    const size_t entries = cluster_.log_.size();
    pass(kQuietMs * kNsPerMs);
    if (cluster_.log_.size() - entries > kQuietMs / kLogTimeMs)
      cluster_.fail("a quiet cluster logged more than the time");
    restart(leader());
    const int64_t age_ms = time_of_a_command_ms() - before_ms;
    if (age_ms < kQuietMs - kLogTimeMs)
      cluster_.fail("a quiet cluster counted only " + std::to_string(age_ms) + " ms");
    cluster_.hit("a quiet cluster lost its leader");
    await_calm();
  }

  // T5
  void wrong_clock() {
    for (const auto& n : cluster_.nodes_) set_clock(*n, 0);
    SimNode& first = leader();
    SimNode& wrong = cluster_.node(NodeId(first.id.value % cluster_.p_.nodes + 1));
    set_clock(wrong, kErrorMs);
    pass(kComparedNs);
    expect_punctual_timer("a wrong clock led after its restart", [&] {
      restart(wrong);
      pass(kNsPerSecond);
      let_lead(wrong);
    });
    let_lead(first);
    expect_punctual_timer("a wrong clock led after all members had restarted", [&] {
      for (const auto& n : cluster_.nodes_) cluster_.stop_process(*n);
      for (const auto& n : cluster_.nodes_) restart(*n);
      if (&leader() != &wrong) let_lead(wrong);
    });
    let_lead(first);
    expect_punctual_timer("a wrong clock led while a member was down", [&] {
      let_lead(wrong);
      cluster_.stop_process(first);
    });
    expect_punctual_timer("the remaining clocks were set forward", [&] {
      epoch_ms_ += kDueInMs / 4;
      for (const auto& n : cluster_.nodes_) set_clock(*n, 0);
    });
    restart(first);
    expect_punctual_timer("the leader's clock jumped", [&] { set_clock(leader(), kErrorMs); });
    await_calm();
  }

 private:
  static constexpr int64_t kQuietMs = 33'000, kLogTimeMs = 5000;
  static constexpr int64_t kErrorMs = int64_t{8} * 3600 * 1000, kDueInMs = 20'000;
  static constexpr DurationNs kComparedNs = 11 * kNsPerSecond;  // a report, then a comparison

  int64_t true_wall_ms() const { return epoch_ms_ + cluster_.now_.ns / kNsPerMs; }

  void set_clock(SimNode& n, int64_t ahead_ms) {
    n.wall_offset_ms = true_wall_ms() + ahead_ms - n.clock.local(cluster_.now_).ns / kNsPerMs;
  }

  // After a failure, any node lets the script run to its end.
  SimNode& leader() {
    await("a leader", [this] { return cluster_.serving_leader() != nullptr; });
    SimNode* found = cluster_.serving_leader();
    return found != nullptr ? *found : *cluster_.nodes_.front();
  }

  void let_lead(SimNode& n) {
    if (!cluster_.report_.ok) return;
    cluster_.ask(leader(), "transfer", R"({"to":)" + to_string(n.id) + "}");
    await("a transfer", [&] { return cluster_.serving_leader() == &n; });
  }

  void restart(SimNode& n) {
    if (n.up) cluster_.stop_process(n);
    n.disk.restart_process();
    cluster_.start(n);
  }

  int64_t time_of_a_command_ms(const ChainCall& call = {}) {
    const uint32_t client = open(1, [this](client::SessionOptions& options) {
      options.endpoints = {address_of(leader().id.value)};
    });
    submit(client, 0, Target::command, call);
    await_replies(client);
    close(client);
    return world_.runs.back().now_ms;
  }

  void expect_punctual_timer(const char* what, const std::function<void()>& fault) {
    const auto count_timers = [this] {
      return std::ranges::count(world_.runs, ChainRun::Kind::timer, &ChainRun::kind);
    };
    const auto before = count_timers();
    world_.timer_at_ms = true_wall_ms() + kDueInMs;
    time_of_a_command_ms({.timers = 1});
    fault();
    await("a timer", [&] { return count_timers() > before; });
    const int64_t late_ms = true_wall_ms() - world_.timer_at_ms;
    if (std::abs(late_ms) > round_trip_ns() / kNsPerMs)
      cluster_.fail(std::string(what) + ", and a timer was " + std::to_string(late_ms) +
                    " ms late");
    cluster_.hit(what);
    pass(round_trip_ns());
  }

  int64_t epoch_ms_ = 1'800'000'000'000;
};

void Cluster::check_timekeeping(const std::string& service) {
  Timekeeping script(*this, service);
  if (p_.pressure == static_cast<uint32_t>(Pressure::quiet_time))
    script.quiet_time();
  else
    script.wrong_clock();
}

}  // namespace raftcs::sim
