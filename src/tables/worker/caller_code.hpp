// caller_code.hpp: embedded code whose queries may run on the threads of their callers.
//
// Each running query needs a Runtime of its own. They are kept, because making one parses the
// definition.
//
// Threads: the owner serialises take_idle(), put_back() and time_use();  all else is constant.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tables/worker/runtime.hpp"
#include "tables/worker/time_use.hpp"

namespace raftcs::tables {

class CallerCode {
 public:
  // Null unless the service allows it. Requires: check_service() has passed.
  static std::shared_ptr<CallerCode> of(const raftcs_sm_type_t& type) {
    const raftcs_table_service_t& service = *service_of(type);
    if (service.struct_size < offsetof(raftcs_table_service_t, flags) + sizeof service.flags ||
        (service.flags & RAFTCS_TABLES_QUERY_ON_CALLER) == 0)
      return nullptr;
    return std::make_shared<CallerCode>(type.id, service);
  }
  CallerCode(std::string type_id, const raftcs_table_service_t& service)
      : type_id_(std::move(type_id)), service_(service), timeout_ms_(timeout_ms_of(service)) {}

  DurationNs timeout_ns() const { return timeout_ms_ * kNsPerMs; }
  std::string deadline_missed() const {
    return "the call did not finish within its deadline of " + std::to_string(timeout_ms_) +
           " ms (the service's timeout_ms)";
  }

  std::unique_ptr<Runtime> make_runtime() const {
    return std::make_unique<Runtime>(type_id_, service_);
  }
  std::unique_ptr<Runtime> take_idle() {  // may be null
    if (idle_.empty()) return nullptr;
    std::unique_ptr<Runtime> runtime = std::move(idle_.back());
    idle_.pop_back();
    return runtime;
  }
  void put_back(std::unique_ptr<Runtime> runtime) { idle_.push_back(std::move(runtime)); }
  TimeUse& time_use() { return time_use_; }

 private:
  const std::string type_id_;
  const raftcs_table_service_t& service_;
  const uint32_t timeout_ms_;
  std::vector<std::unique_ptr<Runtime>> idle_;
  TimeUse time_use_;
};

}  // namespace raftcs::tables
