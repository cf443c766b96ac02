// read_indexes_test.cpp: linearizable and bounded queries at members that do not lead.
#include <gtest/gtest.h>

#include "server/reads/read_requests.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

// --- read-index requests alone ------------------------------------------------------------------

server::WaitingRead waiting_read(uint64_t correlation, Mono until = Mono::never()) {
  server::WaitingRead read;
  read.item.correlation = correlation;
  read.until = until;
  return read;
}

std::vector<uint64_t> correlations_of(const std::vector<server::WaitingRead>& reads) {
  std::vector<uint64_t> all;
  for (const server::WaitingRead& r : reads) all.push_back(r.item.correlation);
  return all;
}

class Questions : public testing::Test {
 protected:
  Questions() { questions_.begin(1000); }
  uint64_t ask() { return questions_.ask(now_, now_).value_or(0); }
  std::vector<uint64_t> applied(uint64_t index) {
    return correlations_of(questions_.take_applied(Index(index)));
  }

  Mono now_{kNsPerSecond};
  server::ReadRequests questions_{100 * kMs};
};
using Expected = std::vector<uint64_t>;

TEST_F(Questions, ReadsOfOneIterationShareARequestAndWaitForItsIndex) {
  questions_.add(waiting_read(1));
  questions_.add(waiting_read(2));
  const uint64_t number = ask();
  ASSERT_NE(number, 0u);
  EXPECT_EQ(ask(), 0u);
  EXPECT_EQ(questions_.answered(number, Index(7)), now_);
  EXPECT_EQ(applied(6), Expected{});
  EXPECT_EQ(applied(7), (Expected{1, 2}));
  EXPECT_TRUE(questions_.empty());
}

TEST_F(Questions, RD_05_AReadIndexDoesNotCoverReadsThatArrivedAfterItsRequest) {
  questions_.add(waiting_read(1));
  const uint64_t first = ask();
  questions_.add(waiting_read(2));
  questions_.answered(first, Index(1));
  EXPECT_EQ(applied(100), Expected{1});
  const uint64_t second = ask();
  ASSERT_GT(second, first);
  questions_.answered(first, Index(1));  // a duplicate response
  EXPECT_EQ(applied(100), Expected{});
  questions_.answered(second, Index(1));
  EXPECT_EQ(applied(100), Expected{2});
}

TEST_F(Questions, ALateResponseCoversAllEarlierRequests) {
  questions_.add(waiting_read(1));
  const uint64_t first = ask();
  now_ = now_ + 100 * kMs;
  const uint64_t repeated = ask();
  ASSERT_GT(repeated, first);
  questions_.answered(first, Index(3));
  EXPECT_EQ(applied(3), Expected{1});
  questions_.add(waiting_read(2));
  ask();
  questions_.add(waiting_read(3));
  questions_.answered(ask(), Index(4));
  EXPECT_EQ(applied(4), (Expected{2, 3}));
}

TEST_F(Questions, ResponsesToAnEarlierProcessAreIgnored) {
  questions_.add(waiting_read(1));
  const uint64_t number = ask();
  for (const uint64_t other : {uint64_t{0}, uint64_t{200}, number + 1, UINT64_MAX})
    EXPECT_FALSE(questions_.answered(other, Index(1)));
  EXPECT_EQ(applied(100), Expected{});
}

TEST_F(Questions, WaitingReadsTimeOut) {
  questions_.add(waiting_read(1, now_ + 50 * kMs));
  questions_.answered(ask(), Index(9));
  questions_.add(waiting_read(2, now_ + 60 * kMs));
  EXPECT_EQ(questions_.next(), now_ + 50 * kMs);
  EXPECT_EQ(correlations_of(questions_.take_late(now_ + 55 * kMs)), Expected{1});
  EXPECT_EQ(correlations_of(questions_.take_late(now_ + 60 * kMs)), Expected{2});
  EXPECT_EQ(questions_.next(), Mono::never());
}

TEST_F(Questions, AtMost64RequestsAreInFlight) {  // kUnansweredMax = 64
  uint64_t last = 0;
  for (uint64_t i = 1; i <= 70; ++i) {
    questions_.add(waiting_read(i));
    last = std::max(last, ask());
  }
  questions_.answered(last, Index(1));
  EXPECT_EQ(applied(1).size(), 64u);
  EXPECT_GT(ask(), last);
}

TEST(Fresh, RD_07_AgeCountsFromWhenTheRequestWasSent) {
  server::Freshness fresh;
  const Mono asked{kNsPerSecond};
  const server::ReadBounds young{50 * kMs, Index()};
  EXPECT_FALSE(fresh.holds(young, asked));
  fresh.confirmed(asked, Index(5));
  fresh.applied(Index(4));
  EXPECT_FALSE(fresh.holds(young, asked));
  fresh.applied(Index(5));
  EXPECT_TRUE(fresh.holds(young, asked + 50 * kMs));
  EXPECT_FALSE(fresh.holds(young, asked + 51 * kMs));
  EXPECT_TRUE(fresh.holds({0, Index(5)}, asked + kNsPerSecond));
  EXPECT_FALSE(fresh.holds({0, Index(6)}, asked));
  EXPECT_FALSE(fresh.holds({50 * kMs, Index(6)}, asked));
}

TEST(Fresh, UnappliedConfirmationsAreBounded) {  // kAheadMax = 1024
  server::Freshness fresh;
  for (int i = 1; i <= 1025; ++i) fresh.confirmed(Mono{i * kMs}, Index(5));
  fresh.applied(Index(5));
  EXPECT_TRUE(fresh.holds({kMs, Index()}, Mono{1025 * kMs}));
  EXPECT_FALSE(fresh.holds({kMs, Index()}, Mono{1026 * kMs}));
}

TEST(Fresh, AgesWhileTheMachineSleeps) {
  server::Freshness fresh;
  const Mono now{kNsPerSecond};
  fresh.read_clock(Mono{5 * kNsPerSecond});
  fresh.confirmed(fresh.clock(now), Index(1));
  fresh.applied(Index(1));
  EXPECT_TRUE(fresh.holds({50 * kMs, Index()}, fresh.clock(now)));
  fresh.read_clock(Mono{65 * kNsPerSecond});
  EXPECT_FALSE(fresh.holds({50 * kMs, Index()}, fresh.clock(now)));
}

// --- whole nodes --------------------------------------------------------------------------------

class MemberReads : public testing::Test {
 protected:
  MemberReads() : leader_(cluster_.wait_for_leader()), other_(leader_ % 5 + 1) {
    writer_.emplace(cluster_, leader_);
    EXPECT_TRUE(writer_->create(1, 7));
  }
  // Writes a command, and returns the index in its reply.
  Index write() {
    writer_->clear();
    writer_->command(1, ++last_);
    EXPECT_TRUE(
        cluster_.run_until([&] { return !writer_->all<wire::Response>().empty(); }, kNsPerSecond));
    const auto reply = writer_->last<wire::Response>();
    return reply ? reply->index : Index();
  }
  wire::QueryResponse ask(uint64_t node, uint64_t max_age_ms = 0, Index min_index = {}) {
    TestClient client(cluster_, node);
    wire::Query query{0, 1, "ledger", Bytes(), wire::Consistency::linearizable, max_age_ms};
    query.min_index = min_index;
    client.send(query);
    cluster_.run_until([&] { return !client.all<wire::QueryResponse>().empty(); },
                       10 * kNsPerSecond);
    const auto answer = client.last<wire::QueryResponse>();
    EXPECT_TRUE(answer) << "it waits for ever";
    return answer.value_or(wire::QueryResponse{});
  }

  NodeHarness cluster_{5};
  const uint64_t leader_, other_;
  std::optional<TestClient> writer_;
  uint64_t last_ = 0;
};

TEST_F(MemberReads, AFollowerReadSeesAllCompletedWrites) {
  for (int i = 0; i < 5; ++i) {
    const Index written = write();
    const wire::QueryResponse answer = ask(other_);
    EXPECT_EQ(answer.status, RAFTCS_OK);
    EXPECT_GE(answer.index, written);
  }
}

TEST(SpareReads, AMemberThatReadsWaitsForNoBatch) {
  NodeHarness cluster(3, [](server::Options& o) { o.spare_interval_ns = 40 * kMs; });
  const uint64_t leader = cluster.wait_for_leader();
  TestClient writer(cluster, leader);
  ASSERT_TRUE(writer.create(1, 7));
  for (uint64_t id = 1; id <= 12; ++id) {
    const Mono begun = cluster.now();
    writer.command(1, id);
    ASSERT_TRUE(
        cluster.run_until([&] { return writer.all<wire::Response>().size() == id; }, kMs * 99));
    TestClient reader(cluster, id % 3 + 1);
    reader.send(wire::Query{0, 1, "ledger", Bytes(), wire::Consistency::linearizable, 0});
    ASSERT_TRUE(cluster.run_until([&] { return reader.last<wire::QueryResponse>().has_value(); },
                                  kMs * 99));
    EXPECT_GE(reader.last<wire::QueryResponse>()->index, writer.last<wire::Response>()->index);
    EXPECT_LT(cluster.now() - begun, 15 * kMs) << id;
  }
}

// Otherwise a query would wait until the apply thread next reports its progress.
TEST_F(MemberReads, AFollowerHurriesItsApplyThreadOnlyWhileAQueryWaits) {
  write();
  EXPECT_TRUE(cluster_.awaits_applied(leader_));
  cluster_.hold_apply(other_);
  write();
  cluster_.run(10 * kMs);
  EXPECT_FALSE(cluster_.awaits_applied(other_));
  TestClient client(cluster_, other_);
  client.send(wire::Query{0, 1, "ledger", Bytes(), wire::Consistency::linearizable, 0});
  cluster_.run(20 * kMs);
  EXPECT_TRUE(cluster_.awaits_applied(other_));
  cluster_.hold_apply(other_, false);
  cluster_.run(kMs);
  EXPECT_EQ(client.all<wire::QueryResponse>().size(), 1u);
  EXPECT_FALSE(cluster_.awaits_applied(other_));
}

// These members have not received a query before.
TEST_F(MemberReads, AnIsolatedMemberKnowsTheAgeOfItsState) {  // kRefreshElectionTimeouts
  const Index written = write();
  const DurationNs timeout_ns = cluster_.options(other_).election_timeout_ns;
  cluster_.run(20 * timeout_ns);
  for (uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.isolate(id);
  cluster_.run(4 * timeout_ns);
  for (const uint64_t id : {other_, leader_}) {
    const wire::QueryResponse answer = ask(id, static_cast<uint64_t>(7 * timeout_ns / kMs));
    EXPECT_EQ(answer.status, RAFTCS_OK) << id;
    EXPECT_GE(answer.index, written);
    EXPECT_NE(ask(id, static_cast<uint64_t>(4 * timeout_ns / kMs) - 10).status, RAFTCS_OK) << id;
  }
}

// Only the leader and the member that gets the query remain of five.
TEST_F(MemberReads, RD_06_ALeaderWithoutAQuorumGivesNoReadIndex) {
  write();
  ASSERT_EQ(ask(other_).status, RAFTCS_OK);
  for (uint64_t id = 1; id <= cluster_.size(); ++id)
    if (id != leader_ && id != other_) cluster_.isolate(id);
  const wire::QueryResponse answer = ask(other_);
  EXPECT_TRUE(answer.status == RAFTCS_ERR_NO_LEADER || answer.status == RAFTCS_ERR_NOT_LEADER);
}

TEST_F(MemberReads, AMemberThatCannotReachTheLeaderRedirectsItsClient) {
  write();
  ASSERT_EQ(ask(other_).status, RAFTCS_OK);
  cluster_.isolate(other_);
  const Mono asked = cluster_.now();
  const wire::QueryResponse answer = ask(other_);
  EXPECT_TRUE(answer.status == RAFTCS_ERR_NO_LEADER || answer.status == RAFTCS_ERR_NOT_LEADER);
  EXPECT_LE(cluster_.now() - asked, 2 * kNsPerSecond);
}

TEST_F(MemberReads, BoundsThatHoldNeedNoLeader) {
  const Index written = write();
  EXPECT_EQ(ask(other_, 0, written).status, RAFTCS_OK);
  EXPECT_EQ(ask(other_, 60'000).status, RAFTCS_OK);  // asks the leader, the first time
  const uint64_t frames = cluster_.peer_frames(leader_);
  cluster_.isolate(other_);
  const wire::QueryResponse old = ask(other_, 60'000);
  EXPECT_EQ(old.status, RAFTCS_OK);
  EXPECT_GE(old.index, written);
  EXPECT_EQ(ask(other_, 60'000, written).status, RAFTCS_OK);
  EXPECT_EQ(cluster_.peer_frames(leader_), frames);
  cluster_.run(100 * kMs);
  EXPECT_NE(ask(other_, 50).status, RAFTCS_OK);
  EXPECT_NE(ask(other_, 0, written.next()).status, RAFTCS_OK);
}

TEST_F(MemberReads, RD_07_StalenessCountsFromTheReadIndexRequest) {
  write();
  ASSERT_EQ(ask(other_).status, RAFTCS_OK);  // the leader is known to answer from now on
  const Mono asked = cluster_.now();
  ASSERT_EQ(ask(other_).status, RAFTCS_OK);
  ASSERT_GT(cluster_.now(), asked);
  cluster_.isolate(other_);
  cluster_.run(asked + 50 * kMs - cluster_.now());
  EXPECT_EQ(ask(other_, 50).status, RAFTCS_OK);
  cluster_.run(kMs);
  EXPECT_NE(ask(other_, 50).status, RAFTCS_OK);
}

TEST_F(MemberReads, AnIndexAboveTheLogMakesTheQueryLinearizable) {
  const Index written = write(), above(written.value + 1000);
  for (const uint64_t node : {leader_, other_}) {
    const wire::QueryResponse answer = ask(node, 0, above);
    EXPECT_EQ(answer.status, RAFTCS_OK);
    EXPECT_GE(answer.index, written);
  }
  cluster_.isolate(other_, true);
  EXPECT_EQ(ask(other_, 0, written).status, RAFTCS_OK);
  EXPECT_NE(ask(other_, 0, above).status, RAFTCS_OK);
}

TEST_F(MemberReads, AnIndexOfAnotherClusterIsRefused) {
  TestClient client(cluster_, other_);
  wire::Query query{0, 1, "ledger", Bytes()};
  query.min_index = Index(1);
  query.cluster.bytes[3] = 9;
  client.send(query);
  cluster_.settle();
  ASSERT_TRUE(client.last<wire::QueryResponse>());
  EXPECT_EQ(client.last<wire::QueryResponse>()->status, RAFTCS_ERR_WRONG_CLUSTER);
}

TEST_F(MemberReads, AnyMemberReportsAnUnknownService) {
  TestClient client(cluster_, other_);
  client.send(wire::Query{0, 1, "legder", Bytes()});
  ASSERT_TRUE(
      cluster_.run_until([&] { return !client.all<wire::QueryResponse>().empty(); }, kNsPerSecond));
  EXPECT_EQ(client.last<wire::QueryResponse>()->status, RAFTCS_ERR_NOT_FOUND);
}

TEST_F(MemberReads, TheNextLeaderIsAskedToo) {
  write();
  ASSERT_EQ(ask(other_).status, RAFTCS_OK);
  cluster_.kill(leader_);
  const uint64_t next = cluster_.wait_for_leader();
  ASSERT_NE(next, 0u);
  for (uint64_t id = 1; id <= cluster_.size(); ++id)
    if (id != leader_ && id != next) {
      EXPECT_EQ(ask(id).status, RAFTCS_OK) << id;
    }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
