// trials.cpp: see trials.hpp.
#include "trials.hpp"

#include <algorithm>
#include <utility>

namespace sql {

void Trial::restart(std::string_view new_name, int64_t new_turn, const Host& host,
                    uint32_t new_version) {
  engine.files().attach(host);
  engine.release();
  name = new_name;
  turn = new_turn;
  version = new_version;
  steps = 0;
  last_exchange.reset();
  has_view = false;
  work_before = engine.files().work();
}

bool Trial::is_costly() const {
  constexpr uint64_t kWorkPerStatement = 1'000, kCostlyWork = 16 * kWorkPerStatement;
  return engine.files().work() - work_before + steps * kWorkPerStatement >= kCostlyWork;
}

std::unique_ptr<Trial> Trials::remove(Place place) {
  if (place == all_.end()) return nullptr;
  std::unique_ptr<Trial> trial = std::move(place->trial);
  bytes_ -= place->bytes;
  all_.erase(place);
  return trial;
}

std::unique_ptr<Trial> Trials::take_spare(std::string_view name, uint32_t version) {
  const std::lock_guard lock(mutex_);
  auto spare = std::ranges::find_if(all_, [&](const Idle& one) { return one.trial->name == name; });
  if (spare == all_.end())
    spare = std::ranges::find_if(all_, [&](const Idle& one) {
      return !one.trial->last_exchange || (one.trial->version < version && !one.trial->has_view);
    });
  if (spare == all_.end() && !all_.empty() &&
      (all_.size() >= kTrialsMax || bytes_ + all_.back().bytes > kBytesMax))
    --spare;
  return remove(spare);
}

std::unique_ptr<Trial> Trials::take(std::string_view name, int64_t turn, uint32_t steps,
                                    int64_t last_exchange) {
  const std::lock_guard lock(mutex_);
  return remove(std::ranges::find_if(all_, [&](const Idle& one) {
    const Trial& trial = *one.trial;
    return trial.last_exchange == last_exchange && trial.is_at(name, turn, steps);
  }));
}

void Trials::give_back(std::unique_ptr<Trial> trial, int64_t now_ns) {
  // Only the holder of the write lock may keep scratch files between queries.
  if (trial->engine.db().has_written()) return;
  const size_t bytes = trial->engine.memory_bytes();
  trial->engine.files().detach();
  const std::lock_guard lock(mutex_);
  all_.push_front({std::move(trial), bytes, now_ns,
                   Sweeper::Clock::now() + std::chrono::nanoseconds(kForgottenNs)});
  bytes_ += bytes;
  sweeper_.start([this] { return sweep(); });
  while (all_.size() > kTrialsMax || (bytes_ > kBytesMax && all_.size() > 1))
    remove(std::prev(all_.end()));
}

void Trials::end(std::string_view name) {
  const std::lock_guard lock(mutex_);
  for (const Idle& one : all_)
    if (one.trial->name == name) one.trial->last_exchange.reset();
}

void Trials::forget(int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  while (!all_.empty() && all_.back().used_ns < now_ns - kForgottenNs)
    remove(std::prev(all_.end()));
}

Sweeper::Clock::time_point Trials::sweep() {
  const std::lock_guard lock(mutex_);
  const auto now = Sweeper::Clock::now();
  while (!all_.empty() && all_.back().abandoned_at <= now) remove(std::prev(all_.end()));
  return all_.empty() ? now + std::chrono::nanoseconds(kForgottenNs) : all_.back().abandoned_at;
}

}  // namespace sql
