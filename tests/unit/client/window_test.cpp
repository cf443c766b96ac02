// window_test.cpp: many sessions on one link do not send more at once than a leader can accept, and
// queued commands complete like all others.
#include <vector>

#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {
namespace {

using Requests = std::vector<wire::Request>;

// A session, and others on its link.
struct SharedLink : Bound {
  // Adds sessions that submit commands. Returns how many commands the added sessions have sent.
  size_t add(size_t sessions, uint64_t commands_of_each) {
    for (size_t i = 0; i < sessions; ++i) {
      const SessionHandle other = engine.add(options_for({kA}));
      engine.open(other, now);
      serve(link, ++last_id);
      for (uint64_t op = 1; op <= commands_of_each; ++op) submit(other, op);
      for (const wire::Request& r : sent()) of_others.push_back(r);
    }
    return of_others.size();
  }
  void crowd() { ASSERT_EQ(add(8, 512), 4'096u); }
  Requests burst(uint64_t commands) {
    for (uint64_t i = 0; i < commands; ++i) submit(s, ++last_op);
    return sent();
  }
  Requests sent() {
    Requests all;
    while (auto request = get<wire::Request>(link)) all.push_back(*request);
    return all;
  }
  // Answers the requests in one frame. Returns the requests that the client sends next.
  Requests answer(const Requests& all) {
    wire::FrameBuilder frames;
    for (const wire::Request& r : all)
      frames.add_response(r.channel, r.id, 0, nullptr, 0, Index(1));
    for (const Bytes& frame : frames.take()) engine.receive(link, frame, now);
    return sent();
  }
  // Lets time pass while the leader answers keep-alives but no commands.
  Requests wait(DurationNs ns) {
    for (; ns > 0; ns -= 100 * kMs) {
      run(100 * kMs);
      answer_probes(link);
    }
    return sent();
  }

  Requests of_others;
  uint8_t last_id = 7;
  uint64_t last_op = 0;
};

TEST(ClientWindow, ABurstWaitsOnlyOnACrowdedLink) {  // kAllowedAtFirst, kCrowdedFrom
  for (const size_t others : {0, 4'095, 4'096}) {
    SharedLink w;
    w.add(others / 1'000, 1'000);
    ASSERT_EQ(w.add(1, others % 1'000), others);
    EXPECT_EQ(w.burst(900).size(), others < 4'096 ? 900u : 16u) << others;
  }
}

TEST(ClientWindow, ManySessionsThatBurstAtOnceSendLittleEach) {
  SharedLink w;
  EXPECT_EQ(w.add(200, 300), 14 * 300 + 186 * 16u);
}

TEST(ClientWindow, ASlowStartDoublesWithEachRoundTripAndKeepsTheOrder) {
  SharedLink w;
  w.crowd();
  std::vector<size_t> rounds;
  uint64_t next_id = 1;
  for (Requests round = w.burst(3'000); !round.empty(); round = w.answer(round)) {
    rounds.push_back(round.size());
    for (const wire::Request& r : round) ASSERT_EQ(r.id, RequestId(next_id++));
  }
  EXPECT_EQ(rounds, (std::vector<size_t>{16, 32, 64, 128, 256, 512, 1'000, 992}));
}

TEST(ClientWindow, GrowsOnlyWhileItIsUsed) {
  SharedLink w;
  w.crowd();
  for (int round = 0; round < 200; ++round) w.answer(w.burst(12));
  EXPECT_EQ(w.burst(900).size(), 24u);
}

TEST(ClientWindow, OpensFullyWhenTheLinkIsNoLongerCongested) {
  SharedLink w;
  w.crowd();
  const Requests first = w.burst(900);
  w.answer(w.of_others);
  EXPECT_EQ(w.answer(first).size(), 900 - first.size());
}

TEST(ClientWindow, StalledCommandsDelayOtherSessionsOnlyTemporarily) {  // kWidenAfterNs
  SharedLink w;
  w.crowd();
  ASSERT_EQ(w.burst(900).size(), 16u);
  EXPECT_EQ(w.wait(900 * kMs).size(), 0u);
  EXPECT_EQ(w.wait(100 * kMs).size(), 16u);
  EXPECT_EQ(w.wait(1'000 * kMs).size(), 32u);
  w.answer(w.of_others);
  EXPECT_EQ(w.wait(1'000 * kMs).size(), 900 - 64u);
}

TEST(ClientWindow, ARefusalEndsTheSlowStart) {
  SharedLink w;
  w.crowd();
  const Requests second = w.answer(w.burst(900));
  ASSERT_EQ(second.size(), 32u);
  for (const wire::Request& r : second)
    w.give(w.link, wire::RequestError{r.channel, r.id, RAFTCS_ERR_BUSY, 20, ""});
  w.answer(w.of_others);
  const Requests third = w.wait(3'000 * kMs);
  EXPECT_EQ(third.size(), 16u);
  EXPECT_EQ(w.answer(third).size(), 17u);
}

// A new cluster may reject its first command in this way.
TEST(ClientWindow, RecoversFromARejectionUnderLightLoad) {
  SharedLink w;
  const wire::Request first = w.burst(1).at(0);
  w.give(w.link, wire::RequestError{first.channel, first.id, RAFTCS_ERR_BUSY, 20, ""});
  w.answer(w.wait(100 * kMs));
  for (int i = 0; i < 30; ++i) w.answer(w.burst(1));
  EXPECT_EQ(w.burst(900).size(), 900u);
}

TEST(ClientWindow, RepliesToEarlierCommandsDoNotUndoABackoff) {
  SharedLink w;
  Requests accepted = w.burst(3'000);
  const wire::Request last = accepted.back();
  accepted.pop_back();
  w.give(w.link, wire::RequestError{last.channel, last.id, RAFTCS_ERR_BUSY, 20, ""});
  EXPECT_EQ(w.answer(accepted).size(), 0u);
  EXPECT_EQ(w.wait(100 * kMs).size(), 501u);
}

TEST(ClientWindow, QueuedCommandsExpireOnceAndTheRestKeepTheirOrder) {
  SessionOptions options = options_for({kA});
  options.window_max = 1;
  Bound w(options);
  const auto is_late = [](uint64_t op) { return op > 1 && (op < 20 || op % 3 == 0); };
  for (uint64_t op = 1; op <= 100; ++op)
    w.submit(w.s, op, std::to_string(op), is_late(op) ? w.now + 100 * kMs : Mono::never());
  ASSERT_TRUE(w.engine.cancel(w.s, 50, w.now));
  EXPECT_ENDED(w, 50, RAFTCS_ERR_CANCELLED, RAFTCS_OUTCOME_NOT_APPLIED);
  EXPECT_FALSE(w.engine.cancel(w.s, 50, w.now));
  w.run(100 * kMs);
  for (uint64_t op = 1; op <= 100; ++op)
    if (is_late(op)) EXPECT_ENDED(w, op, RAFTCS_ERR_TIMED_OUT, RAFTCS_OUTCOME_NOT_APPLIED);
  for (uint64_t op = 1; op <= 100; ++op) {
    if (is_late(op) || op == 50) continue;
    const auto request = w.get<wire::Request>(w.link);
    ASSERT_TRUE(request);
    EXPECT_EQ(request->payload.str(), std::to_string(op));
    w.give(w.link, wire::Response{w.ch, request->id, 0, {}, Index(1)});
    EXPECT_ENDED(w, op, RAFTCS_OK, RAFTCS_OUTCOME_APPLIED);
  }
  EXPECT_EQ(w.engine.info(w.s).outstanding, 0u);
}

}  // namespace
}  // namespace raftcs::client::testing::TEST_FILE
