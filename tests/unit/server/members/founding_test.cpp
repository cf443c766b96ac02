// Bootstrap: what the loss of a disk during a cluster's first moments may and may not cost.
#include <array>

#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class FoundingTest : public MembershipTest {
 protected:
  // The node must be killed. By default, writes a log as 6d39920 did at bootstrap, without any
  // incarnations.
  void write_first_entry(uint64_t id, raft::Entry entry = {}) {
    c().wipe(id);
    SeededRandom random(100 + id);
    auto dir = server::open_data_dir(c().disk(id), c().options(id), random, nullptr);
    ASSERT_TRUE(dir) << dir.status().text();
    ASSERT_TRUE(server::boot_image(**dir, c().options(id)));
    entry.index = Index(2);
    entry.term = Term(2);
    storage::WriteBatch batch;
    batch.hard_state = {Term(2), NodeId()};
    batch.append = {entry};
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
      [&] { return c().node(early).raft_status().durable >= Index(GetParam()); }, kNsPerSecond));
  // It still reports its versions, for which the first service waits.
  c().hold_log(early);
  ASSERT_EQ(leader(), a);
  c().run(kNsPerSecond);
  c().kill(early);
  c().hold_log(early, false);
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
  const uint64_t lead = leader();
  EXPECT_NE(lead, lost);
  EXPECT_EQ(c().ledger(lead).ops.size(), 100u);
  EXPECT_EQ(standing(lost), "refused");
  must({replace(lost, lost)});
  c().run(kNsPerSecond);
  EXPECT_EQ(c().ledger(lost).ops.size(), 100u);
}

INSTANTIATE_TEST_SUITE_P(Entries, FirstMoments, testing::Values(1, 2, 3));

// All disks are put back to before the bootstrap, and then member 1 gets its later one again. Terms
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
  const std::array first{c().disk(1).clone(), c().disk(2).clone(), c().disk(3).clone()};
  ASSERT_NE(leader(), 0u);
  c().run(kNsPerSecond);
  work(1, 50);
  c().run(kNsPerSecond);
  const Index last = c().node(1).raft().last_index();
  const raft::Entry before = *c().node(1).raft().entry(last);
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  const auto later = c().disk(1).clone();
  for (uint64_t id = 1; id <= 3; ++id) {
    c().disk(id).put_back(*first[id - 1]);
    c().start(id);
  }
  ASSERT_NE(leader(), 0u);
  c().run(kNsPerSecond);
  c().kill(1);
  c().disk(1).put_back(*later);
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
  work(3, 1);
  c().run(5 * kNsPerSecond);
  EXPECT_NE(health(1).find("that the others never had"), std::string::npos) << health(1);
  EXPECT_NE(health(1).find("force-new-cluster"), std::string::npos) << health(1);
  EXPECT_EQ(c().node(1).raft().last_index(), last) << "it took entries of the other history";
  ASSERT_NE(c().node(1).raft().entry(last), nullptr);
  EXPECT_EQ(*c().node(1).raft().entry(last), before);
  EXPECT_TRUE(status(leader())["divergence"]["wrong"].empty());
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_FALSE(says(id, "reseed")) << id;
  const server::AdminResult reseed = c().admin(1, "reseed", json{{"id", 1}}.dump());
  EXPECT_NE(reseed.status.text().find("force-new-cluster"), std::string::npos)
      << reseed.status.text();
}

INSTANTIATE_TEST_SUITE_P(Elections, FoundedTwice, testing::Values(0, 1, 2));

// Release 0.10 has formed the cluster without member 3, and went down before recording its disk.
TEST_F(FoundingTest, AMemberWithAnUnrecordedDiskReportsWhyItDoesNotVote) {
  found(3);
  raft::Membership without_third = c().node(1).raft().membership();
  for (uint64_t id = 1; id <= 2; ++id)
    ASSERT_TRUE(Uuid::parse(status(id)["incarnation"].get<std::string>(),
                            &without_third.members[id - 1].incarnation));
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  raft::Entry entry;
  entry.type = raft::EntryType::config;
  entry.payload = raft::encode_membership(without_third);
  write_first_entry(3, entry);
  c().start(3);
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

TEST_F(FoundingTest, RC_10_AFounderStopsWaitingForAllOnceAMemberVouchesForIt) {
  found(3);
  ASSERT_TRUE(c().run_until([&] { return elected() != 0; }, 10 * kNsPerSecond));
  const uint64_t first = elected(), second = first % 3 + 1;
  ASSERT_EQ(c().node(second).raft().last_index(), Index(1));
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  c().start(first);
  c().start(second);
  EXPECT_TRUE(c().run_until([&] { return anybody_serves(); }, 10 * kNsPerSecond));
}

// Logs of 6d39920 may hold more than the first configuration, but record no incarnations.
TEST_F(FoundingTest, MB_08_AnEmptyMemberDoesNotVoteForALogUntilItsDiskIsRecorded) {
  found(3);
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  write_first_entry(1);
  write_first_entry(3);
  c().wipe(2);
  c().start(2);
  c().start(3);
  for (int i = 0; i < 1'000; ++i) {
    c().run(10 * kMs);
    ASSERT_FALSE(anybody_serves()) << i;
  }
  EXPECT_NE(health(2).find("waits for member 1"), std::string::npos) << health(2);
  EXPECT_TRUE(c().admin(2, "status").json.contains("force-new-cluster"));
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
