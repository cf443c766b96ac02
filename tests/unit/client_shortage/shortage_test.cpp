// shortage_test.cpp: each allocation of a client fails in turn, alone and with those that follow.
// In every case each operation completes once with a correct outcome, and the session continues.
#include <gtest/gtest.h>

#include <algorithm>

#include "base/check.hpp"
#include "tests/unit/client_shortage/world.hpp"

namespace raftcs::client::shortage {
namespace {

using Kind = Engine::Call::Kind;

constexpr DurationNs kAWhile = 5 * kNsPerSecond;
constexpr int32_t kApplied = 1, kNotApplied = 2;  // of raftcs_outcome

SessionOptions options() {
  SessionOptions o;
  o.endpoints = {"tcp://the-only-server:1"};
  o.capabilities = {{"kind", "test"}};
  o.window_max = 8;  // so some commands wait without an id
  return o;
}

void call(World& w, Kind kind, const std::string& text, DurationNs timeout_ns = 0) {
  w.call(kind, text + " number " + std::to_string(w.payloads.size()), timeout_ns);
}

void call_each_kind(World& w, const std::string& text, DurationNs timeout_ns = 0) {
  for (const Kind kind : {Kind::submit, Kind::query, Kind::admin}) call(w, kind, text, timeout_ns);
}

size_t count(const World& w, EventKind kind) {
  return static_cast<size_t>(std::ranges::count(w.events, kind, &Event::kind));
}

bool is_end(const Event& e) {
  return e.kind == EventKind::reply || e.kind == EventKind::query_reply ||
         e.kind == EventKind::admin_reply;
}

void expect_correct_outcomes(World& w) {
  std::map<uint64_t, int> ends;
  for (const Event& e : w.events) {
    if (!is_end(e)) continue;
    ++ends[e.op_id];
    const std::string& payload = w.payloads.at(e.op_id);
    const int runs = w.server.runs[payload];
    EXPECT_LE(runs, e.outcome == kNotApplied ? 0 : 1) << payload;
    EXPECT_EQ(e.status == RAFTCS_OK, e.outcome == kApplied) << payload;
    if (e.outcome != kApplied) continue;
    EXPECT_EQ(e.data.str(), payload);
    EXPECT_EQ(runs, e.kind == EventKind::query_reply ? 0 : 1) << payload;
  }
  for (const auto& [op, payload] : w.payloads) EXPECT_EQ(ends[op], 1) << payload;
  EXPECT_EQ(w.info().outstanding, 0U);
}

// Pushes of each session arrive without gaps or duplicates, and the last session gets all of them.
void expect_pushes(const World& w) {
  std::map<uint32_t, uint64_t> last;
  for (const Event& e : w.events)
    if (e.kind == EventKind::push) EXPECT_EQ(e.op_id, ++last[e.life]);
  ASSERT_FALSE(last.empty());
  EXPECT_EQ(last.rbegin()->second, kPushes);
}

void expect_closed(World& w) {
  w.run(4 * kAWhile);
  ASSERT_EQ(count(w, EventKind::closed), 1U);
  EXPECT_EQ(w.events.back().kind, EventKind::closed);
  EXPECT_TRUE(w.links.empty());
  expect_correct_outcomes(w);
}

void expect_service(World& w) {
  w.end_shortage();
  w.run(kAWhile);
  const size_t before = w.events.size();
  call_each_kind(w, "with memory");
  w.run(kAWhile);
  const auto is_answer = [](const Event& e) { return is_end(e) && e.status == RAFTCS_OK; };
  const auto since = w.events.begin() + static_cast<ptrdiff_t>(before);
  EXPECT_EQ(std::count_if(since, w.events.end(), is_answer), 3);
  expect_correct_outcomes(w);
  expect_pushes(w);
  w.post(QueuedCall::Kind::close);
  expect_closed(w);
}

// `story` returns whether it reached the first failing allocation.
template <class Story>
void with_each_failure(Story&& story) {
  for (const uint64_t failures : {1U, 2U, 7U}) {
    uint64_t first = 1;
    for (;; ++first) {
      World w({first, failures});
      const bool has_failed = story(w);
      ASSERT_EQ(check_failures(), 0U) << first_check_failure() << ", allocation " << first;
      ASSERT_FALSE(::testing::Test::HasFailure()) << failures << " from allocation " << first;
      if (!has_failed) break;
    }
    EXPECT_GT(first, 50U);
  }
}

void open(World& w, const SessionOptions& o) {
  w.add(o);
  w.post(QueuedCall::Kind::open);
}

bool work_then_expect_service(World& w, const SessionOptions& o) {
  open(w, o);
  for (int i = 0; i < 4; ++i) call_each_kind(w, "early");
  w.run(kAWhile);
  call(w, Kind::submit, kRefused);
  call_each_kind(w, std::string(kPayloadBytesMax, 'x'));
  call_each_kind(w, kIgnored, kAWhile);
  for (const Kind kind : {Kind::submit, Kind::query, Kind::admin}) {
    call(w, kind, kIgnored);
    w.run(kNsPerMs);
    w.cancel_last();
  }
  w.cut_links();
  call_each_kind(w, "behind the cut");
  w.run(2 * kAWhile);
  const bool has_failed = w.has_failed();
  expect_service(w);
  return has_failed;
}

TEST(ClientShortage, EachCallCompletesOnceAcrossRejectionsTimeoutsAndDisconnects) {
  with_each_failure([](World& w) { return work_then_expect_service(w, options()); });
}

TEST(ClientShortage, EachCallCompletesOnceWithQueriesAtTheNearestMember) {
  SessionOptions o = options();
  o.reads_nearest = true;
  with_each_failure([&](World& w) { return work_then_expect_service(w, o); });
}

TEST(ClientShortage, SessionExpiryIsReportedOnce) {
  for (const bool renews : {false, true}) {
    SessionOptions o = options();
    o.renew_on_expiry = renews;
    with_each_failure([&](World& w) {
      open(w, o);
      call_each_kind(w, kIgnored, 3 * kAWhile);
      w.run(kAWhile);
      w.server.expire_sessions();
      for (int i = 0; i < 12; ++i) call(w, Kind::submit, "too late");
      w.run(3 * kAWhile);
      const bool has_failed = w.has_failed();
      EXPECT_EQ(count(w, EventKind::session_lost), 1U);
      EXPECT_EQ(w.info().state, renews ? SessionState::connected : SessionState::disconnected);
      w.post(QueuedCall::Kind::open);
      expect_service(w);
      return has_failed;
    });
  }
}

TEST(ClientShortage, CloseCompletesAllPendingCalls) {
  for (const bool keep : {false, true}) {
    with_each_failure([&](World& w) {
      open(w, options());
      for (int i = 0; i < 10; ++i) call_each_kind(w, kIgnored);
      w.run(kAWhile);
      w.post(QueuedCall::Kind::close, keep);
      expect_closed(w);
      EXPECT_EQ(w.server.closed_sessions, keep ? 0U : 1U);
      return w.has_failed();
    });
  }
}

TEST(ClientShortage, AResumedSessionRunsNoCommandTwice) {
  with_each_failure([](World& w) {
    const auto submit_all = [&w] {
      for (int i = 0; i < 12; ++i)
        w.call(Kind::submit, "named by the token " + std::to_string(i), kAWhile);
    };
    open(w, options());
    submit_all();
    w.run(kAWhile);
    const Bytes token = w.export_session();
    w.post(QueuedCall::Kind::close, true);
    w.run(kAWhile);
    w.add(options());
    EXPECT_TRUE(w.resume(token).is_ok());
    submit_all();
    w.run(kAWhile);
    const bool has_failed = w.has_failed();
    w.end_shortage();
    w.run(kAWhile);
    for (const auto& [payload, runs] : w.server.runs) EXPECT_EQ(runs, 1) << payload;
    EXPECT_EQ(count(w, EventKind::reply), 24U);
    EXPECT_EQ(w.info().state, SessionState::connected);
    return has_failed;
  });
}

}  // namespace
}  // namespace raftcs::client::shortage
