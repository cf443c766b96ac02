// token_sessions_test.cpp: which token gets which session, and when a session is closed.
#include "gateway/token_sessions.hpp"

#include <gtest/gtest.h>

#include <string>

namespace gateway::TEST_FILE {
namespace {

using Sessions = TokenSessions<int>;
constexpr Sessions::Time kStart{};
constexpr std::chrono::seconds kSecond{1};

struct Scene {
  Sessions::Lease lease(const std::string& token, const std::string& service = "notes") {
    return sessions.lease(token, service, [this] { return ++opened; });
  }
  Sessions sessions;
  int opened = 0;
};

TEST(TokenSessions, EachTokenHasOneForEachService) {
  Scene w;
  EXPECT_EQ(w.lease("ann")->client, 1);
  EXPECT_EQ(w.lease("bob")->client, 2);
  EXPECT_EQ(w.lease("ann", "shop")->client, 3);
  EXPECT_EQ(w.lease("ann")->client, 1);
}

TEST(TokenSessions, AnIdleOneIsClosedAndMakesRoom) {
  Scene w;
  w.lease("ann")->last_used = kStart;
  for (size_t i = 1; i < kTokenSessionsMax; ++i)
    w.lease(std::to_string(i))->last_used = kStart + kSecond;
  EXPECT_TRUE(w.sessions.take_idle(kStart + kTokenSessionIdleMax - kSecond).empty());
  EXPECT_EQ(w.lease("bob"), nullptr);
  EXPECT_NE(w.lease("ann"), nullptr);
  const auto idle = w.sessions.take_idle(kStart + kTokenSessionIdleMax);
  ASSERT_EQ(idle.size(), 1u);
  EXPECT_EQ(idle[0]->client, 1);
  EXPECT_NE(w.lease("bob"), nullptr);
}

TEST(TokenSessions, TheIdleTimeBeginsWhenTheLastLeaseEnds) {
  Scene w;
  Sessions::Lease stream = w.lease("ann");
  stream->last_used = kStart;
  const Sessions::Time end = kStart + 3 * kTokenSessionIdleMax;
  EXPECT_TRUE(w.sessions.take_idle(end).empty());
  stream.reset();
  EXPECT_TRUE(w.sessions.take_idle(end + kSecond).empty());
  EXPECT_EQ(w.sessions.take_idle(end + kTokenSessionIdleMax).size(), 1u);
}

TEST(TokenSessions, OneThatReachedNoServiceIsNotKept) {
  Scene w;
  Sessions::Lease call = w.lease("ann", "typo");
  EXPECT_TRUE(w.sessions.take_idle(kStart).empty());
  call.reset();
  EXPECT_EQ(w.sessions.take_idle(kStart).size(), 1u);
}

}  // namespace
}  // namespace gateway::TEST_FILE
