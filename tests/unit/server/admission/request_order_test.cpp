// request_order_test.cpp: a command that a client resends after a rejection runs before the
// commands that it sent later.
#include "server/admission/request_order.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <set>
#include <vector>

#include "base/prng.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

// A client that sends commands in id order, and resends those that were rejected. Frames and
// replies are delayed, and some commands are abandoned.
struct Line {
  explicit Line(uint64_t seed) : prng(seed) {}

  void send() {
    while (!again.empty() && prng.chance(0.8)) {
      wire.push_back(*again.begin());
      again.erase(again.begin());
    }
    if (again.empty() && last < 200 && prng.chance(0.7)) wire.push_back(++last);
  }
  void serve() {
    if (wire.empty()) return;
    const uint64_t id = wire.front();
    wire.pop_front();
    if (order.lets(RequestId(id), RequestId(1)) && prng.chance(0.7)) {
      order.accepted(RequestId(id));
      done.push_back(id);
    } else {
      order.refused(RequestId(id));
      refusals.push_back(id);
    }
  }
  void hear() {
    if (refusals.empty()) return;
    if (!prng.chance(0.01)) again.insert(refusals.front());  // else it is given up
    refusals.pop_front();
  }
  bool is_over() const { return last == 200 && again.empty() && wire.empty() && refusals.empty(); }

  Prng prng;
  RequestOrder order;
  uint64_t last = 0;
  std::set<uint64_t> again;
  std::deque<uint64_t> wire, refusals;
  std::vector<uint64_t> done;
};

}  // namespace

TEST(RequestOrder, X11_NoCommandOvertakesARejectedOne) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    Line line(seed);
    for (int turn = 0; !line.is_over(); ++turn) {
      ASSERT_LT(turn, 100'000) << "it has no end";
      if (line.prng.chance(0.5)) line.send();
      if (line.prng.chance(0.5)) line.serve();
      if (line.prng.chance(0.5)) line.hear();
    }
    EXPECT_TRUE(std::is_sorted(line.done.begin(), line.done.end()));
    EXPECT_GT(line.done.size(), 100u);
  }
}

TEST(RequestOrder, TracksABoundedNumberOfRejectedIds) {  // kRefusedMax
  RequestOrder order;
  for (uint64_t id = 1; id <= kRefusedMax; ++id) order.refused(RequestId(id));
  EXPECT_FALSE(order.lets(RequestId(kRefusedMax + 1), RequestId(1)));
  order.refused(RequestId(kRefusedMax + 1));
  EXPECT_TRUE(order.lets(RequestId(2), RequestId(1)));
  EXPECT_FALSE(order.lets(RequestId(kRefusedMax + 2), RequestId(1)));
}

}  // namespace raftcs::server::TEST_FILE
