// current_call.hpp: the call that a decoupled service's instance is running, or has failed in.
//
// Threads: the service's thread writes it, and the core reads it for the advice in health.
#pragma once

#include <atomic>

#include "rsm/call_record.hpp"
#include "server/core/service_health.hpp"

namespace raftcs::server {

class CurrentCall final : public rsm::CallRecord {
 public:
  Status begins(const rsm::CallPlace& place) override {
    set(place.entry, kind_of(place.function));
    return Status::ok();
  }
  raftcs_status_t ends(raftcs_status_t status, std::string*) override {
    if (status == RAFTCS_OK) set({}, ServiceCall::Kind::other);
    return status;
  }

  ServiceCall get() const {
    const uint64_t packed = packed_.load(std::memory_order_relaxed);
    return {static_cast<ServiceCall::Kind>(packed % kKinds), Index(packed / kKinds)};
  }

 private:
  static constexpr uint64_t kKinds = 8;

  static ServiceCall::Kind kind_of(std::string_view function) {
    using enum ServiceCall::Kind;
    if (function == "apply") return command;
    if (function == "query") return query;
    if (function == "timer") return timer;
    if (function == "digest") return digest;
    return function.starts_with("session_") ? session_hook : other;
  }
  void set(Index entry, ServiceCall::Kind kind) {
    packed_.store(entry.value * kKinds + static_cast<uint64_t>(kind), std::memory_order_relaxed);
  }

  std::atomic<uint64_t> packed_{0};
};

}  // namespace raftcs::server
