// sim_time.cpp: changes the leader of a quiet cluster, lets a member with a wrong clock lead, and
// reads the time of distant members.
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

  // T6. Clients are as far from the leader as its followers are.
  void distant_reads() {
    const uint32_t timed = connect(1), other = connect(1);
    cluster_.has_exact_delays_ = true;
    cluster_.p_.delay_mean_ns = kTripNs / 2;
    cluster_.p_.disk_mean_ns = 2 * kNsPerMs;
    for (const int lease_ms : {0, 400}) {
      cluster_.ask(leader(), "leader_lease", R"({"duration_ms":)" + std::to_string(lease_ms) + "}");
      pass(kNsPerSecond);
      submit(timed, 0, Target::command, {});
      await_replies(timed);
      const int64_t before_ms = world_.runs.back().now_ms;
      const Mono begun = cluster_.now_;
      pass(kNsPerSecond);
      const size_t first = cluster_.records_.size();
      submit(timed, 0, Target::query, {});
      submit(other, 0, Target::ledger_query, {});
      pass(kTripNs / 4);
      submit(timed, 0, Target::ledger_query, {});
      submit(other, 0, Target::ledger_query, {});
      await_replies(timed);
      await_replies(other);
      const int64_t seen_ms = world_.runs.back().now_ms;
      const int64_t passed_ms = (cluster_.records_[first].begun - begun) / kNsPerMs;
      if (seen_ms < before_ms + passed_ms) cluster_.fail("a query saw an old time");
      const int trips = lease_ms == 0 ? 2 : 1;
      expect_trips(first, 2, "a query that reads the time");
      expect_trips(first + 1, trips, "a query of the same round");
      expect_trips(first + 3, trips, "a query of a later round");
      if (cluster_.records_[first].ended - cluster_.records_[first + 2].ended > kTripNs / 16)
        cluster_.fail("a client's query overtook its earlier one");
    }
    await_calm();
  }

 private:
  static constexpr DurationNs kTripNs = 80 * kNsPerMs;

  void expect_trips(size_t record, int trips, const std::string& what) {
    const DurationNs took_ns = cluster_.records_[record].ended - cluster_.records_[record].begun;
    if (took_ns < trips * kTripNs || took_ns > trips * kTripNs + kTripNs / 8)
      cluster_.fail(what + " took " + std::to_string(took_ns / kNsPerMs) + " ms");
    cluster_.hit("the round trips of a query were counted");
  }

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
  else if (p_.pressure == static_cast<uint32_t>(Pressure::distant_reads))
    script.distant_reads();
  else
    script.wrong_clock();
}

}  // namespace raftcs::sim
