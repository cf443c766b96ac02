// The state files of a decoupled service match the log on a member that restarted, was down, has
// corrupt or missing files, or is new.
#include "server/backup/files_check.hpp"
#include "server/monitor/prometheus.hpp"
#include "tests/unit/server/state_files_fixture.hpp"
#include "wire/files_codec.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

TEST_F(StateFilesTest, MatchTheLogAfterRestarts) {
  note(10);
  snapshots();
  note(10);
  for (uint64_t id = 1; id <= 3; ++id) {
    if (id == leader()) continue;
    c().kill(id);
    c().start(id);
  }
  c().run(2 * kNsPerSecond);
  expect_all_the_same();
  snapshots();
  note(3);
  expect_all_the_same();
}

TEST_F(StateFilesTest, AreFetchedFromAnotherMemberWhenMissingOrCorrupt) {
  note(20);
  snapshots();
  note(10);
  const uint64_t first = follower();
  c().kill(first);
  for (const std::string& name : file_names(first))
    ASSERT_TRUE(c().disk(first).remove("/data/" + name).is_ok());
  c().start(first);
  expect_all_the_same();
  snapshots();
  note(10);
  snapshots();
  c().kill(first);
  bool flipped = false;
  for (const std::string& name : file_names(first))
    flipped = c().disk(first).flip("/data/" + name, 100, 1) || flipped;
  ASSERT_TRUE(flipped);
  c().start(first);
  expect_all_the_same();
  note(5);
  expect_all_the_same();
}

TEST_F(StateFilesTest, MissingFilesAreLoggedBrieflyWithoutBlamingThePlugin) {
  note(450);  // several parts
  snapshots();
  const uint64_t lost = follower();
  c().kill(lost);
  for (const std::string& name : file_names(lost))
    ASSERT_TRUE(c().disk(lost).remove("/data/" + name).is_ok());
  c().start(lost);
  expect_all_the_same();
  std::vector<std::string> told;
  for (const std::string& line : c().lines(lost))
    if (line.starts_with("service 'apart' is unhealthy")) told.push_back(line);
  ASSERT_EQ(told.size(), 2u) << testing::PrintToString(told);
  EXPECT_TRUE(told[0].ends_with("Other members are asked for its state files")) << told[0];
  EXPECT_TRUE(told[1].ends_with("fetching its state files from another member")) << told[1];
}

TEST_F(StateFilesTest, AreFetchedAfterARestartWithALongLog) {
  note(40);
  snapshots();
  note(100, 10 * kMs, 1'000);
  const uint64_t lost = follower();
  c().kill(lost);
  for (const std::string& name : file_names(lost))
    ASSERT_TRUE(c().disk(lost).remove("/data/" + name).is_ok());
  c().options(lost).bounds.backlog_bytes_min = 11'000;
  c().start(lost);
  note(30, 10 * kMs);
  expect_all_the_same();
}

// More commands arrive than may wait in memory.
TEST_F(StateFilesTest, AreFetchedWhileCommandsContinue) {
  note(2000, 10 * kMs);
  snapshots();
  const uint64_t lost = follower();
  c().kill(lost);
  for (const std::string& name : file_names(lost))
    ASSERT_TRUE(c().disk(lost).remove("/data/" + name).is_ok());
  c().options(lost).bounds.backlog_bytes_min = 11'000;
  c().options(lost).snapshot_log_bytes = 11'000;
  c().options(lost).bounds.waiting_work_bytes = 22'000;
  c().start(lost);
  note(150, 10 * kMs, 1'000);
  EXPECT_EQ(status(lost)["health"], "ok") << "it has caught up before the commands ended";
  expect_all_the_same();
}

// The client library retries after BUSY, on this member or another.
TEST_F(StateFilesTest, QueriesGetBusyWhileFilesAreFetched) {
  note(450);
  snapshots();
  const uint64_t lost = follower();
  c().kill(lost);
  for (const std::string& name : file_names(lost))
    ASSERT_TRUE(c().disk(lost).remove("/data/" + name).is_ok());
  c().start(lost);
  TestClient client(c(), lost);
  std::set<raftcs_status_t> statuses;
  for (uint64_t i = 1; i <= 10'000 && !statuses.contains(RAFTCS_OK); ++i) {
    client.send(wire::Query{0, i, "apart", {}, wire::Consistency::stale});
    c().run(kMs);
    for (const auto& response : client.all<wire::QueryResponse>()) statuses.insert(response.status);
    client.clear();
  }
  statuses.erase(RAFTCS_ERR_NO_LEADER);  // before it knows its services
  EXPECT_EQ(statuses, (std::set<raftcs_status_t>{RAFTCS_ERR_BUSY, RAFTCS_OK}));
}

TEST_F(StateFilesTest, AreSentToReturningAndNewMembers) {
  note(10);
  snapshots();
  const uint64_t away = follower();
  c().kill(away);
  note(40);
  snapshots();
  note(10);
  snapshots();
  c().start(away);
  expect_all_the_same();
  c().kill(away);
  c().wipe(away);
  c().start(away);
  must({replace(away, away)});
  note(3);
  expect_all_the_same();
}

TEST_F(StateFilesTest, OfManyServicesAreFetchedInOneAttempt) {
  const uint64_t away = follower();
  c().kill(away);
  const std::string type = Pages::kType.id;
  for (uint64_t id = 1; id <= 8; ++id) {
    const std::string name = "more" + std::to_string(id);
    ASSERT_TRUE(c().admin(leader(), "service_create", json{{"name", name}, {"type", type}}.dump())
                    .status.is_ok());
    client_->send(wire::Request{1, RequestId(id), RequestId(id), name, Bytes::copy("n")});
    c().run(200 * kMs);
  }
  for (uint64_t id = 1; id <= c().size(); ++id) {
    if (id == away) continue;
    ASSERT_TRUE(c().admin(id, "snapshot", R"({"checkpoint":true})").status.is_ok());
  }
  const auto count_lines = [&](const char* start) {
    return std::ranges::count_if(c().lines(away),
                                 [&](const std::string& line) { return line.starts_with(start); });
  };
  c().start(away);
  ASSERT_TRUE(
      c().run_until([&] { return count_lines("received the snapshot") > 0; }, 5 * kNsPerSecond));
  c().isolate(away);  // The first answers are lost.
  c().run(kNsPerSecond);
  c().isolate(away, false);
  c().run(10 * kNsPerSecond);
  EXPECT_EQ(count_lines("abandoned the snapshot"), 0);
  EXPECT_EQ(status(away)["applied"], status(leader())["applied"]);
}

// The leader's snapshot arrives before the member's apply thread has done anything. That thread
// resumes after the given milliseconds, and starts the service from a snapshot or from the log.
class StateFilesAtTheStart : public StateFilesTest,
                             public testing::WithParamInterface<std::tuple<int, bool>> {};

TEST_P(StateFilesAtTheStart, AreFetchedWheneverTheServiceStarts) {
  const auto [late_ms, has_snapshot] = GetParam();
  note(30);
  if (has_snapshot) snapshots();
  const uint64_t away = follower();
  c().kill(away);
  for (int i = 0; i < 2; ++i) {
    note(30);
    snapshots();
  }
  c().hold_apply(away);
  c().start(away);
  const auto has_said = [&](const char* words) {
    return std::any_of(c().lines(away).begin(), c().lines(away).end(),
                       [&](const std::string& line) { return line.find(words) != line.npos; });
  };
  ASSERT_TRUE(c().run_until([&] { return has_said("; fetching its state files"); }, kNsPerSecond));
  c().run(late_ms * kMs);
  c().hold_apply(away, false);
  expect_all_the_same();
  EXPECT_FALSE(has_said("are not those of entry")) << "SN-13: it keeps what it had";
}
INSTANTIATE_TEST_SUITE_P(Late, StateFilesAtTheStart,
                         testing::Combine(testing::Values(0, 2, 4, 6), testing::Bool()));

// SN-13. Wherever the transfer is interrupted, the isolated member keeps what it acknowledged.
TEST_F(StateFilesTest, StayUntilThoseOfASnapshotAreHere) {
  note(30);
  const uint64_t away = follower();
  ASSERT_TRUE(c().admin(away, "snapshot").status.is_ok());
  c().run(kNsPerSecond);
  const std::string before = notes(away);
  c().kill(away);
  note(40);
  snapshots();
  size_t old_ones = 0;
  for (DurationNs time = 0; notes(leader()) != before; time += kMs) {
    c().start(away);
    c().run(time);
    c().kill(away);
    c().isolate(away);
    c().start(away);
    c().run(200 * kMs);
    const std::string now = notes(away);
    if (now != before) {
      EXPECT_EQ(now, notes(leader())) << time;
      break;
    }
    ++old_ones;
    c().kill(away);
    c().isolate(away, false);
  }
  EXPECT_GT(old_ones, 5u);
  c().isolate(away, false);
  expect_all_the_same();
}

// The steps of the test above can pass over this moment.
TEST_F(StateFilesTest, StayCompleteAtTheMomentThatASnapshotIsInstalled) {
  const uint64_t away = follower();
  c().kill(away);
  note(40);
  snapshots();
  const json index = status(leader()).at("snapshot_index");
  c().start(away);
  ASSERT_TRUE(
      c().run_until([&] { return status(away).at("snapshot_index") == index; }, 10 * kNsPerSecond));
  c().isolate(away);
  c().run(kNsPerSecond);
  EXPECT_EQ(notes(away), notes(leader()));
}

// The member reads the received chunks to learn which files it needs.
TEST_F(StateFilesTest, AreFetchedBeforeASnapshotIsInstalledDespiteAReadError) {
  const uint64_t away = follower(), first = leader();
  c().kill(first);
  c().options(first).bounds.snapshot_chunk_bytes = 100;
  c().start(first);
  c().run(3 * kNsPerSecond);
  if (leader() != first) c().admin(leader(), "transfer", json{{"to", first}}.dump());
  const Uuid session = client_->session(1);
  connect(leader());
  ASSERT_TRUE(client_->resume(1, session, 7));
  c().isolate(away);
  note(30);
  ASSERT_TRUE(c().admin(first, "snapshot").status.is_ok());
  c().disk(away).fail_nth(sim::Call::read, 1);
  c().isolate(away, false);
  const json index = status(first).at("snapshot_index");
  ASSERT_TRUE(
      c().run_until([&] { return status(away).at("snapshot_index") == index; }, 10 * kNsPerSecond));
  c().isolate(away);
  c().run(kNsPerSecond);
  EXPECT_EQ(notes(away), notes(first));
}

// The leader's snapshot references a checkpoint that this member still has, while a local
// checkpoint is in progress that would merge a later state over it.
TEST_F(StateFilesTest, LocalFilesThatAnIncomingSnapshotReferencesAreKept) {
  note(30);
  snapshots();
  const uint64_t away = follower();
  for (uint64_t id = 1; id <= 3; ++id) {
    if (id == away) continue;
    c().kill(id);
    c().options(id).bounds.apart_work_bytes = 1 << 20;  // no more checkpoints
    c().start(id);
    c().run(3 * kNsPerSecond);
  }
  if (leader() == away) c().admin(away, "transfer", json{{"to", away % 3 + 1}}.dump());
  const Uuid session = client_->session(1);
  connect(leader());
  ASSERT_TRUE(client_->resume(1, session, 7));
  note(1, 50 * kMs, 300);
  ASSERT_TRUE(c().admin(away, "snapshot").status.is_ok());
  c().slow_aparts(away, 5 * kNsPerSecond);
  note(1, 50 * kMs, 300);
  c().isolate(away);
  note(20);
  ASSERT_TRUE(c().admin(leader(), "snapshot").status.is_ok());
  c().hold_apply(away);
  c().isolate(away, false);
  c().run(8 * kNsPerSecond);
  ASSERT_EQ(status(away)["snapshot_index"], status(leader())["snapshot_index"]);
  c().kill(away);
  c().hold_apply(away, false);
  c().slow_aparts(away, 0);
  c().isolate(away);
  c().start(away);
  c().run(kNsPerSecond);
  EXPECT_EQ(notes(away), notes(leader())) << status(away)["health"];
}

// PS-16. Later checkpoints were written since, and no other member can supply missing files.
TEST_F(StateFilesTest, AreThereAsTheLastSnapshotNamesThem) {
  for (int i = 0; i < 2; ++i) {
    note(30);
    snapshots();
  }
  note(60);
  const uint64_t alone = follower();
  c().kill(alone);
  c().isolate(alone);
  c().start(alone);
  c().run(kNsPerSecond);
  EXPECT_NE(notes(alone).find(": n1;n2;"), std::string::npos) << status(alone)["health"];
  c().isolate(alone, false);
  expect_all_the_same();
}

TEST_F(StateFilesTest, AreReportedInStatusAndMetrics) {  // in `status`, and to monitoring systems
  for (int i = 0; i < 3; ++i) {                          // so that some pages are merged
    note(25);
    snapshots();
  }
  (void)notes(leader());
  const json told = status(leader())["services"][0]["files"];
  EXPECT_GE(told["bytes"], 75 * kNoteBytes);
  EXPECT_GT(told["merges"], 0);
  EXPECT_GT(told["hits"], 0);
  EXPECT_GT(told["misses"], 0);
  EXPECT_EQ(told["copies"], json::array());

  const uint64_t empty = follower();
  c().kill(empty);
  for (const std::string& name : file_names(empty))
    ASSERT_TRUE(c().disk(empty).remove("/data/" + name).is_ok());
  c().start(empty);
  std::map<bool, server::FilesCopy> copies;  // by is_given
  std::string metrics;
  const auto look = [&] {
    for (uint64_t id = 1; id <= c().size(); ++id) {
      const server::Facts facts = c().node(id).facts(c().now());
      for (const auto& [service, files] : facts.service_files())
        for (const server::FilesCopy& copy : files.copies) copies[copy.is_given] = copy;
      if (id == empty) metrics = prometheus_text(facts, {});
    }
    return copies.size() == 2;
  };
  ASSERT_TRUE(c().run_until(look, 10 * kNsPerSecond));
  EXPECT_EQ(copies[true].member, NodeId(empty));
  EXPECT_NE(copies[false].member, NodeId(empty));
  EXPECT_EQ(copies[true].bytes_all, copies[false].bytes_all);
  for (const auto& [is_given, copy] : copies) EXPECT_LT(copy.bytes_done, copy.bytes_all);
  const std::string series = "raftcs_service_files_copy_bytes{service=\"apart\",from=\"" +
                             to_string(copies[false].member) + "\"} ";
  EXPECT_NE(metrics.find(series), std::string::npos) << metrics;
  expect_all_the_same();
  copies.clear();
  look();
  EXPECT_TRUE(copies.empty());
}

TEST_F(StateFilesTest, AreFetchedFromTheNextLeaderIfTheFirstFails) {  // kUnansweredMax
  for (DurationNs time = 40 * kMs; time < 100 * kMs; time += 7 * kMs) {
    const uint64_t lead = leader(), away = follower();
    connect(lead);
    ASSERT_TRUE(client_->create(1, 8, 600'000));
    c().kill(away);
    note(30);
    snapshots();
    c().start(away);
    c().run(time);
    c().kill(lead);
    const uint64_t next = leader();
    ASSERT_NE(next, 0u);
    EXPECT_TRUE(c().run_until([&] { return notes(away) == notes(next); }, 30 * kNsPerSecond))
        << time << ": " << status(away)["health"];
    c().start(lead);
    expect_all_the_same();
  }
}

// The next leader has a longer log, and sends it while the first one's state files are in transit.
TEST_F(StateFilesTest, ASnapshotThatTheLogOvertakesIsAbandoned) {
  const uint64_t first = leader(), away = follower(), next = 6 - first - away;
  c().kill(away);
  note(30);
  ASSERT_TRUE(c().admin(first, "snapshot").status.is_ok());
  c().limit_bandwidth(away, 1'000'000);
  c().start(away);
  const auto is_fetching = [&] {
    return std::ranges::any_of(c().lines(away), [](const std::string& line) {
      return line.ends_with("; fetching its state files");
    });
  };
  ASSERT_TRUE(c().run_until(is_fetching, 10 * kNsPerSecond));
  ASSERT_TRUE(c().admin(first, "transfer", json{{"to", next}}.dump()).status.is_ok());
  expect_all_the_same();
  c().run(5 * kNsPerSecond);
  const auto findings = server::check_state_files(c().disk(away), "/data");
  ASSERT_TRUE(findings);
  EXPECT_TRUE(findings->empty()) << findings->front().text;
  EXPECT_EQ(status(away).at("snapshot_index"), 0);
}

TEST_F(StateFilesTest, AreDeletedWithTheirService) {
  note(40);
  EXPECT_FALSE(file_names(1).empty());
  const server::AdminResult dropped =
      c().admin(leader(), "service_drop", json{{"name", "apart"}}.dump());
  ASSERT_TRUE(dropped.status.is_ok()) << dropped.status.text();
  c().run(kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_TRUE(file_names(id).empty());
}

// The fetched files belong to a later checkpoint than the member's last snapshot references.
TEST_F(StateFilesTest, FetchedFilesCanBeSentOnWithASnapshot) {
  const uint64_t mended = follower(), away = 6 - leader() - mended;
  c().kill(away);
  note(30);
  snapshots();
  note(30);
  c().kill(mended);
  for (const std::string& name : file_names(mended))
    ASSERT_TRUE(c().disk(mended).remove("/data/" + name).is_ok());
  c().start(mended);
  ASSERT_TRUE(c().run_until([&] { return notes(mended) == "60: " + all_; }, 30 * kNsPerSecond));
  c().kill(6 - away - mended);
  c().start(away);
  EXPECT_TRUE(c().run_until([&] { return notes(away) == "60: " + all_; }, 30 * kNsPerSecond));
}

// The last snapshot references the deleted files, so a member that needs one cannot use it.
TEST_F(StateFilesTest, OfADroppedServiceAreNotWaitedFor) {
  const uint64_t away = follower();
  c().kill(away);
  note(30);
  snapshots();
  ASSERT_TRUE(c().admin(leader(), "service_drop", R"({"name":"apart"})").status.is_ok());
  c().start(away);
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(status(away).at("applied"), status(leader()).at("applied"));
}

TEST_F(StateFilesTest,
       FilesOfADroppedServiceAreDeletedAtTheNextStart) {  // the process had ended too early
  note(40);
  snapshots();
  c().kill(1);
  const std::string left = "/data/files-1-pages-0", own = "/data/files-99-pages-0";
  for (const std::string& path : {left, own})
    ASSERT_TRUE((*c().disk(1).open(path, sys::OpenMode::create))->write_at(0, "x", 1).is_ok());
  c().start(1);
  c().run(kNsPerSecond);
  EXPECT_FALSE(*c().disk(1).exists(left));
  EXPECT_TRUE(*c().disk(1).exists(own));  // the log may yet create this service
  expect_all_the_same();
}

TEST_F(StateFilesTest, AreCheckedWithTheLog) {  // raftcs log verify
  for (int i = 0; i < 3; ++i) {                 // so that some pages are merged
    note(25);
    snapshots();
  }
  c().run(kNsPerSecond);
  c().kill(1);
  const auto damage = [&] { return server::check_state_files(c().disk(1), "/data")->size(); };
  EXPECT_EQ(damage(), 0u);
  size_t found = 0, flipped = 0;
  for (const std::string& name : file_names(1)) {
    const std::string path = "/data/" + name;
    if (!c().disk(1).flip(path, 100, 1)) continue;
    ++flipped;
    found += damage() > 0 ? 1 : 0;
    ASSERT_TRUE(c().disk(1).flip(path, 100, 1));
  }
  EXPECT_GT(flipped, 2u);
  EXPECT_GE(found, 3u);  // some bytes are not part of the referenced checkpoint
}

TEST(StateFiles, ANewClusterNeedsAllItsMembersForADecoupledService) {
  NodeHarness cluster(
      3, [](server::Options& o) { o.auto_services = true; }, StateFilesTest::types());
  cluster.run(300 * kMs);  // all have greeted each other, and none leads yet
  cluster.kill(3);
  const uint64_t leader = cluster.wait_for_leader();
  ASSERT_NE(leader, 0u);
  cluster.run(5 * kNsPerSecond);
  const auto create = [&] {
    return cluster.admin(leader, "service_create",
                         json{{"name", "s"}, {"type", "org.test.apart"}}.dump());
  };
  const server::AdminResult early = create();
  EXPECT_EQ(early.status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_NE(early.status.text().find("member 3 is unreachable"), std::string::npos)
      << early.status.text();
  EXPECT_EQ(cluster.admin(leader, "services").json.find("org.test.apart"), std::string::npos);
  cluster.start(3);
  cluster.run(11 * kNsPerSecond);
  const server::AdminResult created = create();
  EXPECT_TRUE(created.status.is_ok()) << created.status.text();
}

// Repeated requests must not fill the memory of the member that answers them.
TEST_F(StateFilesTest, AtMost64FileRequestsAreQueued) {  // kFilesAskersMax
  note(40);
  const uint64_t asked = leader(), asks = follower();
  wire::PeerEnvelope envelope{{}, NodeId(asks), NodeId(asked), {}};
  envelope.incarnation =
      raft::find_member(c().node(asked).raft().membership(), NodeId(asks))->incarnation;
  ASSERT_TRUE(Uuid::parse(status(asked)["cluster"].get<std::string>(), &envelope.cluster));
  wire::PeerFiles question;
  const std::string name = file_names(asked).at(0);  // files-NUMBER-...
  question.service = ServiceNum(std::stoull(name.substr(name.find('-') + 1)));
  for (question.round = 1; question.round <= 100; ++question.round)
    c().node(asked).peer_frame(wire::encode_peer_files(envelope, question), c().now());
  const server::NodeEffects effects = c().node(asked).take_effects(c().now());
  EXPECT_EQ(effects.snapshot.size(), 64u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
