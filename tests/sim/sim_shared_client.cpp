// sim_shared_client.cpp: one session calls two table services and the ledger in turn (T31).
#include "sim/scripted_clients.hpp"

namespace raftcs::sim {

class SharedClient : ScriptedClients {
 public:
  using ScriptedClients::ScriptedClients;

  void run() {
    shared_ = connect(1);
    other_ = connect(1);
    no_wait_between_services();
    quick_calls_behind_slow_ones();
    quick_call_between_slow_ones();
    spike();
    full_push_window();
    close(shared_);
    close(other_);
    await_calm();
  }

 private:
  static constexpr Target kTurns[] = {Target::command, Target::second_service, Target::ledger};
  static constexpr size_t kInFlight = 30;

  // Each change of service would take at least one sync.
  void no_wait_between_services() {
    const Mono since = cluster_.now_;
    for (size_t i = 0; i < kInFlight; ++i) submit(shared_, 0, kTurns[i % 3], {});
    await_replies(shared_);
    if (cluster_.now_ - since > 10 * cluster_.p_.disk_mean_ns)
      judge("commands for three services took " +
            std::to_string((cluster_.now_ - since) / kNsPerMs) + " ms");
  }

  void quick_calls_behind_slow_ones() {
    for (const bool changes_service : {false, true}) {
      for (int i = 0; i < 10; ++i) {  // so that the next slow call is an exception
        submit(shared_, 0, Target::command, {});
        await_replies(shared_);
      }
      flood(shared_, 1, Target::command, {.cost_ms = 280});
      const size_t first = cluster_.records_.size();
      for (size_t i = 1; i <= 5; ++i)
        submit(shared_, 0, kTurns[changes_service ? i % 3 : 0], {}, 500 * kNsPerMs);
      await_replies(shared_);
      if (count_from(first, RAFTCS_OUTCOME_APPLIED) != 5)
        judge("a call was shed although it could finish");
    }
  }

  void quick_call_between_slow_ones() {
    flood(shared_, 2, Target::command, {.cost_ms = 600});
    await_replies(shared_);
    const size_t first = cluster_.records_.size();
    submit(shared_, 0, Target::command, {.cost_ms = 600});
    submit(shared_, 0, Target::second_service, {}, 800 * kNsPerMs);
    submit(shared_, 0, Target::command, {.cost_ms = 600});
    await_replies(shared_);
    if (count_from(first, RAFTCS_OUTCOME_APPLIED) != 3)
      judge("a quick call was shed for a slow one behind it");
  }

  // A method of 100 ms gets three times its capacity for six seconds.
  void spike() {
    const size_t first = cluster_.records_.size();
    for (size_t i = 0; i < 540; ++i) {
      submit(shared_, 0, kTurns[i % 3], {.cost_ms = i % 3 == 0 ? 100u : 0u}, kNsPerSecond);
      pass(kNsPerSecond / 90);
    }
    await_replies(shared_);
    if (count_from(first, RAFTCS_OUTCOME_UNKNOWN) > 0) judge("a held command ended unknown");
    if (count_from(first, RAFTCS_OUTCOME_APPLIED, 3) < 54)
      judge("the slow method ran below 90 % of its capacity");
  }

  // The first service keeps pushing to a client that acknowledges nothing.
  void full_push_window() {
    const auto [shared_before, other_before] = keep_busy({});
    const uint32_t listener =
        open(1, [](client::SessionOptions& options) { options.manual_ack = true; });
    submit(listener, 0, Target::command, {});
    await_replies(listener);
    world_.listener = session_of(listener);
    const auto [shared, other] = keep_busy({.pushes = 1});
    if (other < other_before * 8 / 10 || shared < shared_before / 2)
      judge("a full push window left " + std::to_string(100 * other / other_before) +
            " % to a client of another service, and " +
            std::to_string(100 * shared / shared_before) + " % to the shared client");
    cluster_.after(300 * kNsPerMs, [this] { transfer_leadership(); });
    keep_busy({.pushes = 1});  // only the oracles for safety judge this part
    world_.listener = {};
    close(listener);
  }

  // Returns how many commands the shared client and a client of the second service have sent.
  std::pair<size_t, size_t> keep_busy(const ChainCall& of_first_service) {
    const auto has_room = [this](uint32_t client) {
      return cluster_.clients_[client].sessions[0].open.size() < kInFlight;
    };
    size_t shared = 0, other = 0;
    for (int i = 0; i < 3000 && cluster_.report_.ok; ++i) {
      for (; has_room(shared_); ++shared)
        submit(shared_, 0, kTurns[shared % 3], shared % 3 == 0 ? of_first_service : ChainCall());
      for (; has_room(other_); ++other) submit(other_, 0, Target::second_service, {});
      pass(kNsPerMs);
    }
    await_replies(shared_);
    await_replies(other_);
    return {shared, other};
  }

  size_t count_from(size_t first, int32_t outcome, size_t stride = 1) const {
    size_t count = 0;
    for (size_t i = first; i < cluster_.records_.size(); i += stride)
      count += cluster_.records_[i].outcome == outcome ? 1 : 0;
    return count;
  }

  uint32_t shared_ = 0, other_ = 0;
};

void Cluster::share_a_client() { SharedClient(*this, chain_name(0)).run(); }

}  // namespace raftcs::sim
