// Bootstrap: what the loss of a disk during a cluster's first moments may and may not cost.
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class FoundingTest : public MembershipTest {
 protected:
  // The node must be killed. Writes a log as 6d39920 did at bootstrap, without any incarnations.
  void write_log_without_disks(uint64_t id) {
    c().wipe(id);
    SeededRandom random(100 + id);
    auto dir = server::open_data_dir(c().disk(id), c().options(id), random, nullptr);
    ASSERT_TRUE(dir) << dir.status().text();
    ASSERT_TRUE(server::boot_image(**dir, c().options(id)));
    raft::Entry noop;
    noop.index = Index(2);
    noop.term = Term(2);
    storage::WriteBatch batch;
    batch.hard_state = {Term(2), NodeId()};
    batch.append = {noop};
    ASSERT_TRUE((*dir)->write(batch).is_ok());
  }
  uint64_t elected() {
    for (uint64_t id = 1; id <= c().size(); ++id)
      if (c().up(id) && c().node(id).raft().role() == raft::Role::leader) return id;
    return 0;
  }
  bool anybody_serves() {
    for (uint64_t id = 1; id <= c().size(); ++id)
      if (c().up(id) && c().node(id).serving()) return true;
    return false;
  }
  std::string health(uint64_t id) { return status(id)["health"]; }
};

// One member goes down right after the first election, with as many entries as the parameter says.
// The other two commit commands. Then one of them loses its disk, and restarts together with the
// first member while the other is down.
class FirstMoments : public FoundingTest, public testing::WithParamInterface<uint64_t> {};

TEST_P(FirstMoments, MB_08_CommittedEntriesSurviveAnyRestartOrder) {
  found(3);
  ASSERT_TRUE(c().run_until([&] { return elected() != 0; }, 10 * kNsPerSecond));
  const uint64_t a = elected(), early = a % 3 + 1, lost = early % 3 + 1;
  ASSERT_TRUE(c().run_until(
      [&] { return c().node(early).raft().last_index() >= Index(GetParam()); }, kNsPerSecond));
  c().kill(early);
  ASSERT_EQ(leader(), a);
  c().run(4 * kNsPerSecond);  // the first service waits for all members' plugin versions
  TestClient client(c(), a);
  ASSERT_TRUE(client.create(1, 1));
  for (uint64_t id = 1; id <= 100; ++id) client.command(1, id);
  ASSERT_TRUE(
      c().run_until([&] { return client.all<wire::Response>().size() == 100; }, 10 * kNsPerSecond));
  const Index last = c().node(a).raft().last_index();
  const Term term = c().node(a).raft().entry(last)->term;
  c().kill(a);
  c().kill(lost);
  c().wipe(lost);
  c().start(lost);
  c().start(early);
  c().run(10 * kNsPerSecond);
  c().start(a);
  c().run(10 * kNsPerSecond);
  ASSERT_GE(c().node(a).raft().last_index(), last);
  ASSERT_NE(c().node(a).raft().entry(last), nullptr);
  EXPECT_EQ(c().node(a).raft().entry(last)->term, term) << "its log was cut";
  if (GetParam() == 1) {
    // The two had only the first configuration, so they bootstrapped an empty cluster.
    EXPECT_NE(health(a).find("contradicts what is committed here"), std::string::npos) << health(a);
    EXPECT_FALSE(c().node(a).serving());
    return;
  }
  const uint64_t lead = leader();
  EXPECT_NE(lead, lost);
  EXPECT_EQ(c().ledger(lead).ops.size(), 100u);
  EXPECT_EQ(standing(lost), "refused");
  must({replace(lost, lost)});
  c().run(kNsPerSecond);
  EXPECT_EQ(c().ledger(lost).ops.size(), 100u);
}

INSTANTIATE_TEST_SUITE_P(Entries, FirstMoments, testing::Values(1, 2, 3));

// Two of three members bootstrap an empty cluster while the one with the data is down. Terms
// restart, so entries of both histories may agree in index and term. The parameter is the number of
// further elections in the second cluster before they meet; it then has more entries than the
// first.
class FoundedTwice : public FoundingTest, public testing::WithParamInterface<int> {
 protected:
  void work(uint64_t secret, uint64_t commands) {
    TestClient client(c(), leader());
    ASSERT_TRUE(client.create(1, secret));
    for (uint64_t id = 1; id <= commands; ++id) {
      client.command(1, id);
      c().run(5 * kMs);  // an entry for each
    }
    ASSERT_TRUE(c().run_until([&] { return client.all<wire::Response>().size() == commands; },
                              10 * kNsPerSecond));
  }
  bool says(uint64_t id, const char* part) {
    const auto& lines = c().lines(id);
    return std::any_of(lines.begin(), lines.end(), [&](const std::string& line) {
      return line.find(part) != std::string::npos;
    });
  }
};

TEST_P(FoundedTwice, CM_04_TheOnlyMemberWithTheDataKeepsItAndReportsTheConflict) {
  found(3);
  c().kill(3);
  c().wipe(3);
  ASSERT_NE(leader(), 0u);
  c().run(4 * kNsPerSecond);  // the first service waits for all members' plugin versions
  work(1, 50);
  c().run(kNsPerSecond);
  const Index last = c().node(1).raft().last_index();
  const raft::Entry before = *c().node(1).raft().entry(last);
  c().kill(1);
  c().kill(2);
  c().wipe(2);
  c().start(2);
  c().start(3);
  ASSERT_NE(leader(), 0u);
  for (int i = 0; i < GetParam(); ++i) {
    c().run(4 * kNsPerSecond);
    if (i == 0) work(2, 80);
    const uint64_t lead = leader();
    c().kill(lead);
    c().run(kNsPerSecond);
    c().start(lead);
    ASSERT_NE(leader(), 0u);
  }
  c().start(1);
  c().run(5 * kNsPerSecond);
  EXPECT_NE(health(1).find("that the others never had"), std::string::npos) << health(1);
  EXPECT_NE(health(1).find("force-new-cluster"), std::string::npos) << health(1);
  EXPECT_EQ(c().node(1).raft().last_index(), last) << "it took entries of the other history";
  ASSERT_NE(c().node(1).raft().entry(last), nullptr);
  EXPECT_EQ(*c().node(1).raft().entry(last), before);
  EXPECT_TRUE(status(leader())["divergence"]["wrong"].empty());
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_FALSE(says(id, "reseed")) << id;
  EXPECT_TRUE(says(2, "without having reached member 1"));
  const server::AdminResult reseed = c().admin(1, "reseed", json{{"id", 1}}.dump());
  EXPECT_NE(reseed.status.text().find("force-new-cluster"), std::string::npos)
      << reseed.status.text();
}

INSTANTIATE_TEST_SUITE_P(Elections, FoundedTwice, testing::Values(0, 1, 2));

// Member 3 started after the first election, and the others went down before recording its disk.
TEST_F(FoundingTest, AMemberWithAnUnrecordedDiskReportsWhyItDoesNotVote) {
  found(3);
  c().kill(3);
  ASSERT_NE(leader(), 0u);
  c().start(3);
  ASSERT_TRUE(
      c().run_until([&] { return c().node(3).raft().last_index() > Index(1); }, kNsPerSecond));
  ASSERT_FALSE(c().node(3).raft().disk_is_named()) << "too late to see anything";
  c().kill(1);
  c().kill(2);
  c().run(12 * kNsPerSecond);
  EXPECT_NE(health(3).find("no configuration names its disk"), std::string::npos) << health(3);
}

// The leader crashes before any member has its first entry. The others have only the first
// configuration, as wiped disks would, but the leader recognises their incarnations.
TEST_F(FoundingTest, ABootstrapContinuesAfterACrash) {
  found(3);
  ASSERT_TRUE(c().run_until([&] { return elected() != 0; }, 10 * kNsPerSecond));
  const uint64_t first = elected();
  c().kill(first);
  for (uint64_t id = 1; id <= 3; ++id) {
    if (id == first) continue;
    ASSERT_EQ(c().node(id).raft().last_index(), Index(1));
    c().isolate(id);
  }
  c().start(first);
  ASSERT_EQ(c().node(first).raft().last_index(), Index(2));
  c().run(3 * kNsPerSecond);  // no member requests bootstrap votes any more
  for (uint64_t id = 1; id <= 3; ++id) c().isolate(id, false);
  EXPECT_TRUE(c().run_until([&] { return anybody_serves(); }, 10 * kNsPerSecond));
}

// Logs of 6d39920 may hold more than the first configuration, but record no incarnations.
TEST_F(FoundingTest, MB_08_AnEmptyMemberDoesNotVoteForALogUntilItsDiskIsRecorded) {
  found(3);
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  write_log_without_disks(1);
  write_log_without_disks(3);
  c().wipe(2);
  c().start(2);
  c().start(3);
  for (int i = 0; i < 1'000; ++i) {
    c().run(10 * kMs);
    ASSERT_FALSE(anybody_serves()) << i;
  }
  EXPECT_NE(health(2).find("Start the members that are missing"), std::string::npos) << health(2);
  EXPECT_NE(health(2).find("force-new-cluster"), std::string::npos);
  c().start(1);
  ASSERT_TRUE(c().run_until([&] { return anybody_serves(); }, 10 * kNsPerSecond));
  bind();
  EXPECT_EQ(health(2), "ok");
  const uint64_t lead = leader();
  ASSERT_NE(lead, 2u);
  c().kill(lead);
  EXPECT_NE(leader(), 0u) << "it votes like everybody now";
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
