// sim_table_pressure.cpp: overloads a table service after healing, and measures what others notice.
//
// Under faults a wait has too many possible causes to be judged. Here the overload is the only one.
// Each bound depends on the number of competitors, and is far below the time of their queues.
#include <algorithm>

#include "sim/scripted_clients.hpp"

namespace raftcs::sim {

class TablePressure : ScriptedClients {
 public:
  using ScriptedClients::ScriptedClients;

  void run() {
    await_disk_space();
    quick_ = connect(1, kQuickTimeoutMs);
    switch (static_cast<Pressure>(cluster_.p_.pressure)) {
      case Pressure::none:
      case Pressure::shared_client:
      case Pressure::access:
      case Pressure::quiet_time:
      case Pressure::wrong_clock:
      case Pressure::distant_reads:
        break;
      case Pressure::commands:
        slow_commands();
        break;
      case Pressure::queries:
        slow_queries();
        break;
      case Pressure::timers:
        slow_timers();
        periodic_rollbacks();
        break;
      case Pressure::hooks:
        slow_hooks();
        break;
      case Pressure::arguments:
        large_arguments();
        break;
      case Pressure::waiting:
        waiting_session();
        break;
      case Pressure::replies:
        full_limit(Target::command);
        break;
      case Pressure::keys:
        full_limit(Target::keyed_command);
        break;
      case Pressure::pushes:
        full_window();
        break;
      case Pressure::spike:
        spike();
        break;
    }
    close(quick_);
    await_calm();
  }

 private:
  static constexpr uint32_t kSlowMs = 300, kVerySlowMs = 1900, kQueued = 24;
  static constexpr uint64_t kQuickTimeoutMs = 6000;

  // --- the kinds of overload ---

  void slow_commands() {
    const auto competitors = static_cast<uint32_t>(world_.random.between(1, 3));
    const uint32_t greedy = connect(competitors);
    flood(greedy, kQueued, Target::command, {.cost_ms = kSlowMs});
    expect_reply("a command behind slow commands", Target::command, competitors);
    expect_timer("a timer behind slow commands", competitors);
    expect_reply("a query during slow commands", Target::query, 0);
    close(greedy);
  }

  void slow_queries() {
    const uint32_t greedy = connect(1);
    flood(greedy, 1, Target::query, {.cost_ms = kVerySlowMs});
    expect_reply("a query behind one slow query", Target::query, 0);
    flood(greedy, 4 * kQueued, Target::query, {.cost_ms = kSlowMs});
    expect_reply("a query behind slow queries", Target::query, 1);
    close(greedy);
  }

  void slow_timers() {
    flood(quick_, 1, Target::command,
          {.timers = kQueued, .timer_after_ms = 1, .timer_cost_ms = kSlowMs});
    pass(round_trip_ns());
    expect_reply("a command behind slow timers", Target::command, 1);
  }

  // T5, which TableOracle judges. Random rollouts seldom bring a task back within its period.
  void periodic_rollbacks() {
    SimTables& tables = cluster_.tables_;
    const auto deploy = [&](size_t release) {
      const size_t before = tables.deploy(release);
      await("a deployment", [&] { return tables.undeployed().empty(); });
      return before;
    };
    const auto runs = [this] {
      return std::ranges::count(world_.runs, ChainRun::Kind::periodic, &ChainRun::kind);
    };
    await("the slow timers", [&] { return tables.unfinished().empty(); });
    const size_t periodic = tables.add_periodic_release();
    for (int round = 0; round < 3; ++round) {
      const auto runs_before = runs();
      const size_t plain = deploy(periodic);
      await("a periodic task", [&] { return runs() > runs_before; });
      deploy(plain);
      if (round == 1) transfer_leadership();
    }
    cluster_.hit("a periodic task returned after a rollback");
    await("the end of a schedule", [&] { return tables.unfinished().empty(); });
  }

  void slow_hooks() {
    const uint32_t crowd = connect(kQueued);
    world_.hook_cost_ms = kSlowMs;
    close(crowd);
    expect_reply("a command behind slow hooks", Target::command, 1);
    expect_timer("a timer behind slow hooks", 1);
    world_.hook_cost_ms = 0;
  }

  // Together, the arguments exceed the node's admission budget.
  void large_arguments() {
    const uint32_t greedy = connect(8);
    const auto padding_bytes =
        static_cast<uint32_t>(world_.random.between(kTinyInflightBytes / 2, kTinyInflightBytes));
    flood(greedy, 4, Target::command, {.cost_ms = kSlowMs, .padding_bytes = padding_bytes});
    for (int i = 0; i < 5; ++i) expect_reply("a command of another service", Target::ledger, 0);
    close(greedy);
  }

  // T10. A new leader knows only the activity that is in the log.
  void waiting_session() {
    const uint32_t greedy = connect(4);
    flood(greedy, 2, Target::command, {.cost_ms = kVerySlowMs});
    for (int i = 0; i < 14; ++i) {
      submit(quick_, 0, Target::command, {.cost_ms = i == 0 ? kVerySlowMs : 0});
      pass(500 * kNsPerMs);
      for (const rsm::SessionInfo& session : cluster_.model_.live_sessions()) {
        const auto silent_ms =
            static_cast<uint64_t>((cluster_.model_.time() - session.last_active) / kNsPerMs);
        if (session.timeout_ms == kQuickTimeoutMs && silent_ms > kQuickTimeoutMs * 3 / 4)
          judge("the log has no activity of a session whose commands wait");
      }
    }
    close(greedy);
  }

  // T11
  void full_limit(Target target) {
    const size_t first_run = world_.runs.size();
    flood(quick_, 2 * kQueued, target,
          {.reply_bytes = target == Target::command ? kTinyReplyBytes / 3 : 0});
    await_replies(quick_);
    std::map<LedgerOp, int> runs;
    for (size_t i = first_run; i < world_.runs.size(); ++i)
      if (world_.runs[i].kind == ChainRun::Kind::command && ++runs[world_.runs[i].op] > 2)
        judge("a full reply cache or key table made a command run three times");
  }

  // The timer pushes long after the window was full. SimTables::check_run() judges that.
  void full_window() {
    submit(quick_, 0, Target::command, {.timers = 1, .timer_after_ms = 3000});
    flood(quick_, 4, Target::command, {.pushes = 2});
    await_replies(quick_);
    await("a timer", [this] { return cluster_.tables_.unfinished().empty(); });
  }

  // T26. Calls arrive at a fixed rate, whatever becomes of earlier ones.
  void spike() {
    constexpr Target kTargets[] = {Target::command, Target::keyed_command, Target::query};
    Target target = kTargets[world_.random.below(std::size(kTargets))];
    if (target == Target::keyed_command &&
        limits_of(cluster_.p_).names_max < rsm::Limits().names_max)
      target = Target::command;
    const DurationNs timeout_ns = 4 * round_trip_ns(), call_ns = timeout_ns / 8;
    const DurationNs workers = target == Target::query ? server::Options().query_workers_max : 1;
    const uint32_t crowd = connect(4);
    const auto offer = [&](DurationNs percent, DurationNs time_ns) {
      const size_t first = cluster_.records_.size();
      for (const Mono until = cluster_.now_ + time_ns;
           cluster_.report_.ok && cluster_.now_ < until;) {
        submit(crowd, cluster_.records_.size() % 4, target,
               {.cost_ms = static_cast<uint32_t>(call_ns / kNsPerMs)}, timeout_ns);
        pass(call_ns * 100 / (percent * workers));
      }
      return std::pair(first, cluster_.records_.size());
    };
    const auto count = [this](std::pair<size_t, size_t> calls, const auto& is_wanted) {
      return std::ranges::count_if(
          std::span(cluster_.records_).subspan(calls.first, calls.second - calls.first), is_wanted);
    };
    const DurationNs percent = world_.random.chance(0.5) ? 200 : 1000;
    offer(percent, timeout_ns);
    const auto during = offer(percent, 3 * timeout_ns);
    offer(40, 2 * timeout_ns);
    const auto after = offer(40, timeout_ns);
    await_replies(crowd);
    cluster_.hit("the goodput of a spike was measured");
    const auto is_applied = [](const OpRecord& r) { return r.outcome == RAFTCS_OUTCOME_APPLIED; };
    const DurationNs goodput =
        100 * count(during, is_applied) * call_ns / (3 * timeout_ns * workers);
    // With a tiny window, a command waits in its client. It can then reach the leader with less
    // time than one call takes, and run in vain (seed 105912).
    const auto is_unknown = [](const OpRecord& r) { return r.outcome == RAFTCS_OUTCOME_UNKNOWN; };
    const bool has_unknown = count(during, is_unknown) > 0;
    if (cluster_.p_.requests_max < kQueued && (goodput < 80 || has_unknown))
      cluster_.excuse("a spike with a tiny window");
    else if (goodput < 80)
      judge("the goodput was " + std::to_string(goodput) + " %");
    else if (has_unknown)
      judge("the outcome of a command was unknown");
    if (count(after, std::not_fn(is_applied)) > 0) judge("a call failed after the spike");

    // Only the oracles for safety judge this part.
    offer(percent, timeout_ns);
    transfer_leadership();
    offer(percent, timeout_ns);
    await_replies(crowd);
    close(crowd);
  }

  // --- bounds (T8) ---

  // Each competitor may finish one call.
  void check_wait(const std::string& what, Mono since, uint32_t competitors) {
    cluster_.hit(("the wait of " + what + " was measured").c_str());
    const DurationNs waited_ns = cluster_.now_ - since;
    if (waited_ns > round_trip_ns() + kNsPerMs * kSlowMs * competitors)
      judge(what + " waited " + std::to_string(waited_ns / kNsPerMs) + " ms");
  }

  void expect_reply(const std::string& what, Target target, uint32_t competitors,
                    const ChainCall& call = {}) {
    const Mono since = cluster_.now_;
    submit(quick_, 0, target, call);
    await_replies(quick_);
    check_wait(what, since, competitors);
  }

  void expect_timer(const std::string& what, uint32_t competitors) {
    const uint64_t pushes = cluster_.clients_[quick_].sessions[0].pushes;
    expect_reply("a command that sets a timer", Target::command, competitors,
                 {.timers = 1, .timer_after_ms = 1});
    const Mono since = cluster_.now_;
    await(what, [&] { return cluster_.clients_[quick_].sessions[0].pushes > pushes; });
    check_wait(what, since, competitors);
  }

  uint32_t quick_ = 0;  // the client whose waits are measured
};

void Cluster::apply_pressure() {
  const std::map<ServiceNum, std::string> services = model_.table_services();
  // A tiny quota would refuse the overload.
  if (services.empty() || p_.quota_bytes > 0 || !is_undisturbed()) return;
  note("a table service is overloaded");
  if (p_.pressure == static_cast<uint32_t>(Pressure::access))
    return change_access(services.begin()->second);
  if (p_.pressure == static_cast<uint32_t>(Pressure::shared_client)) return share_a_client();
  if (p_.pressure >= static_cast<uint32_t>(Pressure::quiet_time))
    return check_timekeeping(services.begin()->second);
  TablePressure(*this, services.begin()->second).run();
}

}  // namespace raftcs::sim
