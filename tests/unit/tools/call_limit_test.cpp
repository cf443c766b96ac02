// The number of calls that a transfer keeps in flight, on a simulated link.
#include "raftcs_detail/call_limit.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace tools::TEST_FILE {
namespace {

using raftcs::detail::CallLimit;

struct Times {
  int64_t all_ms = 0, slowest_call_ms = 0;
};

// 200 calls, each of which occupies the link for `call_ms`.
Times transfer(int64_t call_ms, int64_t round_trip_ms, int64_t timeout_ms = 10'000) {
  struct Call {
    int64_t start_ms, end_ms, in_flight;
  };
  CallLimit limit(12, timeout_ms);
  std::deque<Call> calls;
  Times times;
  for (int64_t done = 0, free_ms = 0; done < 200; ++done, calls.pop_front()) {
    while (std::ssize(calls) < limit.calls()) {
      free_ms = std::max(free_ms, times.all_ms) + call_ms;
      calls.push_back({times.all_ms, free_ms + round_trip_ms, std::ssize(calls) + 1});
    }
    EXPECT_LE(calls.size(), 12U);
    const Call& call = calls.front();
    times = {call.end_ms, std::max(times.slowest_call_ms, call.end_ms - call.start_ms)};
    limit.answered(call.in_flight, call.end_ms - call.start_ms);
  }
  return times;
}

TEST(CallLimit, FillsALongLink) {
  EXPECT_LE(transfer(20, 80).all_ms, 200 * 20 + 3 * 80);
  EXPECT_LE(transfer(30, 300).all_ms, 200 * 30 + 4 * 300);
  EXPECT_LE(transfer(1000, 300).all_ms, 200 * 1000 + 2 * 300);
}

TEST(CallLimit, QueuesLittleOnAThinLinkOrWithAShortTimeout) {
  EXPECT_EQ(transfer(1000, 300).slowest_call_ms, 2300);
  EXPECT_EQ(transfer(6000, 300).slowest_call_ms, 6300);
  EXPECT_LE(transfer(250, 80).slowest_call_ms, 1000);
  EXPECT_EQ(transfer(250, 80, 500).slowest_call_ms, 330);
}

}  // namespace
}  // namespace tools::TEST_FILE
