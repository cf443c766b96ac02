// method_times.hpp: how long the commands of each method are expected to take.
//
// Workers time each call for the RunMeter. These estimates use only the leader's time for a whole
// batch, which includes the exchange with the worker. A worker starts no call after its slice, so a
// slow call is always the last of its batch, and one sample for each batch finds every slow method.
//
// No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "tables/types/batch.hpp"
#include "wire/method_name.hpp"

namespace raftcs::tables {

class MethodTimes {
 public:
  void batch_ran(std::string_view last_payload, int64_t calls, DurationNs elapsed_ns) {
    const DurationNs excess_ns = std::max<DurationNs>(elapsed_ns - kBatchSliceNs, 0);
    const DurationNs each_ns = (elapsed_ns - excess_ns) / calls;
    if (excess_ns == 0) unknown_.add(each_ns);
    const std::string_view method = wire::method_of(last_payload);
    auto found = methods_.find(method);
    if (found == methods_.end()) {
      if (methods_.size() >= kMethodsMax) methods_.clear();  // a client can send any name
      found = methods_.emplace(method, Estimate()).first;
    }
    found->second.add(each_ns + excess_ns);
  }

  DurationNs expected_ns(std::string_view payload) const {
    const auto found = methods_.find(wire::method_of(payload));
    return (found == methods_.end() ? unknown_ : found->second).usual_ns;
  }

 private:
  static constexpr size_t kMethodsMax = 1024;

  struct Estimate {
    // A single slow call says nothing about the next.
    void add(DurationNs took_ns) {
      usual_ns = std::min(took_ns, peak_ns);
      peak_ns = std::max(took_ns, peak_ns / 2);
    }
    DurationNs usual_ns = 0, peak_ns = 0;
  };

  std::map<std::string, Estimate, std::less<>> methods_;
  Estimate unknown_;
};

}  // namespace raftcs::tables
