// sim_watches.cpp: see sim_watches.hpp.
#include "sim/sim_watches.hpp"

#include <algorithm>

#include "sim/chain_jobs.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kWatchesPerSession = 2;
constexpr DurationNs kSlowReaderNs = 150 * kNsPerMs, kSimulatedPatienceNs = 4 * kNsPerSecond;

}  // namespace

bool SimWatches::is_alive(const Watcher& watcher) const {
  const SimClient& client = cluster_.clients_[watcher.client];
  return watcher.watch != nullptr && client.engine != nullptr && client.life == watcher.life;
}

// The sessions of a zombie are lost, and their watches must continue without them.
void SimWatches::step() {
  if (is_stopped_) return;
  for (uint32_t c = 0; c < cluster_.clients_.size(); ++c) {
    const SimClient& client = cluster_.clients_[c];
    if (client.engine == nullptr || client.paused_until > cluster_.now_) continue;
    for (const WorkSession& s : client.sessions) {
      for (uint64_t number = 1; number <= kWatchesPerSession && !s.closing; ++number) {
        Watcher& watcher = watchers_[{c, s.who, number}];
        if (!is_alive(watcher) || watcher.handle != s.handle)
          watcher = {.client = c,
                     .life = client.life,
                     .handle = s.handle,
                     .who = s.who,
                     .what = random_.below(kViews),
                     .watch = std::make_shared<client::Watch>(number, kSimulatedPatienceNs),
                     .index = cluster_.told_index_};
        if (watcher.op_id == 0) ask(watcher);
      }
    }
    cluster_.drive_client(c);
  }
  cluster_.after(kSlowReaderNs, [this] { step(); });
}

void SimWatches::ask(Watcher& watcher) {
  std::string payload;
  tables::Out(&payload).array(2).text("view").natural(watcher.what);
  const Mono now = cluster_.time_of(watcher.client);
  client::Engine::Call call;
  call.kind = client::Engine::Call::Kind::query;
  call.session = watcher.handle;
  call.op_id = watcher.op_id = ++cluster_.next_op_;
  call.service = chain_name(0);
  call.payload = Bytes::adopt(std::move(payload));
  call.watch = watcher.watch;
  if (random_.chance(0.2))
    call.deadline = now + static_cast<DurationNs>(random_.between(1, 300)) * kNsPerMs;
  steps_[call.op_id] = &watcher;
  cluster_.clients_[watcher.client].engine->call(std::move(call), now);
}

bool SimWatches::take(const client::Event& e) {
  const auto step = steps_.extract(e.op_id);
  if (!step) return false;
  Watcher& watcher = *step.mapped();
  watcher.op_id = 0;
  if (e.status == RAFTCS_ERR_CLOSED) watcher.watch = nullptr;
  if (e.status == RAFTCS_ERR_UNREACHABLE) cluster_.hit("a watcher was cut off");
  if (e.status == RAFTCS_OK) {
    check_result(watcher, e);
    if (!is_stopped_ && random_.chance(0.7)) ask(watcher);
  } else if (e.status != RAFTCS_ERR_TIMED_OUT) {
    cluster_.note("a watch of session " + std::to_string(watcher.who) + ": " + e.text);
    watcher.result.reset();
  }
  return true;
}

std::optional<uint64_t> SimWatches::expected_at(const Watcher& watcher, Index index) {
  for (const auto& [service, name] : cluster_.model_.table_services()) {
    if (name != chain_name(0)) continue;
    if (watcher.what == kViewOfFirstJob) return oracle_.indexes_of(service).first_job_at(index);
    return oracle_.state_at(service, index).slots.at(watcher.what % kViewOfSession);
  }
  return std::nullopt;
}

void SimWatches::check_result(Watcher& watcher, const client::Event& e) {
  tables::In in(e.data.view());
  in.array();
  const std::pair result{in->read_uint("", UINT64_MAX), in->read_uint("", UINT64_MAX)};
  const Index index(e.index);
  if (watcher.result) cluster_.hit("a watcher got a changed result");
  if (in.failed() || result.first != expected_at(watcher, index))
    cluster_.fail("a watcher's result is not that of the state at index " + to_string(index));
  if (result.second != 0 &&
      owners_.try_emplace(result.second, watcher.who).first->second != watcher.who)
    cluster_.fail("a watcher got the result of another session");
  if (index < watcher.index) cluster_.fail("a watcher's result went back in time");
  if (result == watcher.result) cluster_.fail("a watcher got the same result twice");
  watcher.index = index;
  watcher.result = result;
}

// A witness has no tables, and relays only for a session.
bool SimWatches::is_cut_off(const Watcher& watcher) const {
  return cluster_.clients_[watcher.client].zombie &&
         std::ranges::all_of(cluster_.nodes_, [&](const auto& node) {
           return node->id.value == cluster_.p_.witness ||
                  cluster_.is_walled(watcher.client, node->id);
         });
}

std::string SimWatches::unfinished() {
  for (const auto& [key, watcher] : watchers_) {
    const std::optional<uint64_t> current = expected_at(watcher, cluster_.model_.applied());
    if (!is_stopped_ && is_alive(watcher) && !is_cut_off(watcher) && current &&
        (!watcher.result || watcher.result->first != current))
      return " a watcher of session " + std::to_string(watcher.who) + " lacks the current result;";
  }
  return {};
}

void SimWatches::stop() {
  is_stopped_ = true;
  for (const auto& [key, watcher] : watchers_) {
    if (!is_alive(watcher) || watcher.op_id == 0) continue;
    cluster_.clients_[watcher.client].engine->cancel(watcher.handle, watcher.op_id,
                                                     cluster_.time_of(watcher.client));
    cluster_.drive_client(watcher.client);
  }
}

}  // namespace raftcs::sim
