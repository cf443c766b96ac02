// key_store.hpp: the idempotency keys of all services from kLevelKeyStore on, and their retention.
//
// A service has a queue for each retention that its keys were stored with, usually one. So no key
// waits for an older one to expire. Only time, an admin or a drop removes a key, never pressure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "rsm/key_queue.hpp"
#include "rsm/key_usage.hpp"

namespace raftcs::rsm {

LogTime time_after(LogTime time, uint64_t ms);  // saturates

struct KeyLifetime {
  uint64_t keep_ms = 0;  // 0: the keys are from a lower level, and their time is that of their end
  LogTime ends_by = LogTime::never();

  LogTime end_of(LogTime time) const { return std::min(time_after(time, keep_ms), ends_by); }
};

template <class Records>
struct ServiceKeys {
  uint64_t keep_ms = 0;  // as an admin has set it; 0: each command brings the default
  std::vector<std::pair<KeyLifetime, Records>> queues{};
};
using KeyStoreView = std::map<ServiceNum, ServiceKeys<KeyRecords>>;

class KeyStore {
 public:
  uint64_t count() const { return count_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t bytes_of(ServiceNum service) const;
  std::vector<KeyUsage> usage(LogTime now) const;

  std::optional<KeyRecord> find(ServiceNum service, const KeyHash& hash) const;
  void add(ServiceNum service, uint64_t default_keep_ms, const KeyRecord& record);
  void set_retention(ServiceNum service, uint64_t keep_ms, LogTime now);
  void drop(ServiceNum service);
  void expire(LogTime now) {
    if (now >= next_end_) remove_expired(now);
  }
  bool can_expire_quickly(LogTime now) const;

  KeyStoreView view() const;
  void restore(ServiceNum service, ServiceKeys<KeyQueue> keys);

 private:
  void remove_expired(LogTime now);
  void count_all();

  std::map<ServiceNum, ServiceKeys<KeyQueue>> services_;  // no queue is empty
  uint64_t count_ = 0, bytes_ = 0;
  LogTime next_end_ = LogTime::never();
};

}  // namespace raftcs::rsm
