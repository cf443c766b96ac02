// key_store.cpp: see key_store.hpp.
#include "rsm/key_store.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::rsm {
namespace {

constexpr DurationNs kKeyRatePeriodNs = 600 * kNsPerSecond;
constexpr uint64_t kKeyRatePeriodMinMs = 60'000;  // so that a short burst does not count as a rate

uint64_t ms_between(LogTime from, LogTime to) {
  return static_cast<uint64_t>(std::max<DurationNs>(to - from, 0) / kNsPerMs);
}

// A burst can touch two periods, but not all three.
uint64_t lasting_bytes_per_second(const ServiceKeys<KeyQueue>& keys, LogTime now) {
  constexpr int64_t kPeriods = 3, kPeriodS = 300;
  uint64_t least_bytes = UINT64_MAX, newer_bytes = 0;
  for (int64_t period = 1; period <= kPeriods && least_bytes != 0; ++period) {
    const LogTime since{now.ns - period * kPeriodS * kNsPerSecond};
    uint64_t bytes = 0;
    for (const auto& [lifetime, queue] : keys.queues)
      if (lifetime.keep_ms != 0) bytes += queue.bytes_since(since).first;
    least_bytes = std::min(least_bytes, bytes - newer_bytes);
    newer_bytes = bytes;
  }
  return least_bytes / kPeriodS;
}

}  // namespace

LogTime time_after(LogTime time, uint64_t ms) {
  const uint64_t left_ms = static_cast<uint64_t>(INT64_MAX - time.ns) / kNsPerMs;
  return time + static_cast<DurationNs>(std::min(ms, left_ms)) * kNsPerMs;
}

uint64_t KeyStore::bytes_of(ServiceNum service) const {
  uint64_t sum = 0;
  if (const auto keys = services_.find(service); keys != services_.end())
    for (const auto& [lifetime, queue] : keys->second.queues) sum += queue.bytes();
  return sum;
}

std::vector<KeyUsage> KeyStore::usage(LogTime now) const {
  std::vector<KeyUsage> all;
  all.reserve(services_.size());
  for (const auto& [service, keys] : services_) {
    KeyUsage one{.service = service, .keep_ms = keys.keep_ms};
    for (const auto& [lifetime, queue] : keys.queues) {
      one.count += queue.count();
      one.bytes += queue.bytes();
      if (lifetime.keep_ms == 0) continue;
      one.oldest_age_ms = std::max(one.oldest_age_ms, ms_between(queue.oldest_time(), now));
      const auto [added_bytes, since] = queue.bytes_since(LogTime{now.ns - kKeyRatePeriodNs});
      one.bytes_per_second +=
          1000 * added_bytes /
          std::max(ms_between(since, now), std::min(lifetime.keep_ms, kKeyRatePeriodMinMs));
    }
    one.lasting_bytes_per_second = lasting_bytes_per_second(keys, now);
    all.push_back(one);
  }
  return all;
}

std::optional<KeyRecord> KeyStore::find(ServiceNum service, const KeyHash& hash) const {
  if (const auto keys = services_.find(service); keys != services_.end())
    for (const auto& [lifetime, queue] : keys->second.queues)
      if (const std::optional<KeyRecord> record = queue.find(hash)) return record;
  return std::nullopt;
}

void KeyStore::add(ServiceNum service, uint64_t default_keep_ms, const KeyRecord& record) {
  ServiceKeys<KeyQueue>& keys = services_[service];
  const uint64_t keep_ms = keys.keep_ms != 0 ? keys.keep_ms : default_keep_ms;
  const auto found =
      std::ranges::find(keys.queues, keep_ms, [](const auto& each) { return each.first.keep_ms; });
  auto& [lifetime, queue] =
      found != keys.queues.end()
          ? *found
          : keys.queues.emplace_back(KeyLifetime{.keep_ms = keep_ms}, KeyQueue());
  bytes_ -= queue.bytes();
  queue.push_back(record);
  bytes_ += queue.bytes();
  ++count_;
  next_end_ = std::min(next_end_, lifetime.end_of(queue.oldest_time()));
}

// The age of a key from a lower level is unknown, so its retention counts from now.
void KeyStore::set_retention(ServiceNum service, uint64_t keep_ms, LogTime now) {
  ServiceKeys<KeyQueue>& keys = services_[service];
  keys.keep_ms = keep_ms;
  for (auto& [lifetime, queue] : keys.queues) {
    if (keep_ms == 0) break;
    if (lifetime.keep_ms == 0)
      lifetime.ends_by = time_after(now, keep_ms);
    else
      lifetime.keep_ms = keep_ms;
  }
  remove_expired(now);
}

void KeyStore::drop(ServiceNum service) {
  services_.erase(service);
  count_all();
}

void KeyStore::remove_expired(LogTime now) {
  for (auto& [service, keys] : services_) {
    for (auto& [lifetime, queue] : keys.queues)
      while (!queue.empty() && lifetime.end_of(queue.oldest_time()) <= now) queue.pop_front();
    std::erase_if(keys.queues, [](const auto& each) { return each.second.empty(); });
  }
  std::erase_if(services_, [](const auto& each) {
    return each.second.queues.empty() && each.second.keep_ms == 0;
  });
  count_all();
}

void KeyStore::count_all() {
  count_ = bytes_ = 0;
  next_end_ = LogTime::never();
  for (const auto& [service, keys] : services_) {
    for (const auto& [lifetime, queue] : keys.queues) {
      count_ += queue.count();
      bytes_ += queue.bytes();
      next_end_ = std::min(next_end_, lifetime.end_of(queue.oldest_time()));
    }
  }
}

bool KeyStore::can_expire_quickly(LogTime now) const {
  if (now < next_end_) return true;
  for (const auto& [service, keys] : services_)
    for (const auto& [lifetime, queue] : keys.queues)
      if (lifetime.end_of(queue.second_block_time()) <= now) return false;
  return true;
}

KeyStoreView KeyStore::view() const {
  KeyStoreView view;
  for (const auto& [service, keys] : services_) {
    view[service].keep_ms = keys.keep_ms;
    for (const auto& [lifetime, queue] : keys.queues)
      view[service].queues.emplace_back(lifetime, queue.copy());
  }
  return view;
}

void KeyStore::restore(ServiceNum service, ServiceKeys<KeyQueue> keys) {
  services_[service] = std::move(keys);
  count_all();
}

}  // namespace raftcs::rsm
