// A fault of a decoupled service blocks no other service, and the service resumes where it stopped.
#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "server/decoupled/replicas.hpp"
#include "tests/unit/server/membership_fixture.hpp"
#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

bool broken = false;        // the command "bad" fails on all nodes
uint64_t broken_on = 0;     // the node on which "bad" fails
uint64_t different_on = 0;  // the node whose replica diverges
const NodeHarness* cluster = nullptr;
bool different = false;  // each instance gives a different reply
bool unsaved = false;    // snapshots fail

// Appends each command to its notes, and replies with all of them.
class Notes : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
  Notes() : number_(++made) {}
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    if ((broken || broken_on == cluster->at_work) && c.data == "bad")
      throw std::runtime_error("it is bad");
    notes_ += std::string(c.data) + ";";
    if (different_on == cluster->at_work) notes_ += "?";
    answer.reply(0, different ? notes_ + std::to_string(number_) : notes_);
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, notes_);
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    if (unsaved) throw std::runtime_error("no snapshot today");
    struct Copy : raftcs_sm::Snapshot {
      std::string notes;
      void write(raftcs_sm::Writer& out) override { out.bytes(notes); }
    };
    auto copy = std::make_unique<Copy>();
    copy->notes = notes_;
    return copy;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    notes_ = in.bytes();
    in.end();
  }

 private:
  static inline int made = 0;
  int number_;
  std::string notes_;
};

class ApartsTest : public testing::Test {
 protected:
  ApartsTest()
      : c_(3, [](server::Options& o) { o.bounds.apart_work_bytes = 200; },
           {raftcs_sm::type_of<Notes>()}) {
    broken = different = unsaved = false;
    broken_on = different_on = 0;
    cluster = &c_;
  }
  void SetUp() override {
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    c_.run(kNsPerSecond);
    const json services = json::parse(c_.admin(leader_, "services").json);
    ASSERT_EQ(services.size(), 2u) << services.dump();
    client_ = std::make_unique<TestClient>(c_, leader_);
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  void ask(uint64_t id, const std::string& note) {
    client_->send(wire::Request{1, RequestId(id), RequestId(1), "apart", Bytes::copy(note)});
    c_.run(50 * kMs);
  }
  std::string answer(uint64_t id) {
    for (const auto& r : client_->all<wire::Response>())
      if (r.id == RequestId(id)) return r.result.str();
    for (const auto& r : client_->all<wire::RequestError>())
      if (r.id == RequestId(id)) return "status " + std::to_string(r.status);
    return "nothing";
  }
  std::string notes(uint64_t node) {
    TestClient client(c_, node);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    c_.run(50 * kMs);
    const auto found = client.last<wire::QueryResponse>();
    return found ? found->result.str() : "no answer";
  }
  bool others_make_progress() {
    client_->command(1, ++ledger_id_);
    c_.run(50 * kMs);
    return answer(ledger_id_) != "nothing";
  }
  json status(uint64_t id) { return json::parse(c_.admin(id, "status").json); }
  NodeHarness c_;
  std::unique_ptr<TestClient> client_;
  uint64_t leader_ = 0;
  uint64_t ledger_id_ = 1000;
};

// A snapshot that started together with the checkpoint would reference the previous checkpoint, and
// a restart would replay the whole backlog.
TEST(Replicas, ASnapshotIsRequestedAfterALargeStateFileCheckpoint) {
  server::Part part;
  part.lead();
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Replicas aparts(part.node, proposals);
  const ServiceNum apart(2);
  const auto work = [&](uint64_t index, uint64_t changed_bytes) {
    server::ApplyDone given;
    server::ServiceDone done;
    given.output.work.push_back({apart, {}});
    given.output.work.back().entry.index = done.applied = Index(index);
    aparts.applied(given);
    done.epoch = 1;
    done.files.changed_bytes = changed_bytes;
    aparts.executed(apart, done);
  };
  const auto saved = [&](uint64_t index) {
    server::CheckpointWritten done;
    done.service = apart;
    done.epoch = 1;
    done.checkpoint.at = Index(index);
    aparts.checkpoint_written(std::move(done));
  };
  work(2, 1);
  EXPECT_FALSE(aparts.checkpoint_covering(apart, Index(2)));  // this requests a checkpoint
  saved(2);
  EXPECT_FALSE(aparts.wants_snapshot());
  work(3, part.node.options.bounds.changed_bytes + 1);
  EXPECT_FALSE(aparts.wants_snapshot());
  saved(3);
  EXPECT_TRUE(aparts.wants_snapshot());
}

// Later replies do not count without these, so the service would stall until another member leads.
TEST(Replicas, RepliesProducedWhileTheLeaderLackedAPluginAreProposedLater) {
  server::Part part;
  part.lead();
  part.edit().view.term = part.node.raft.term();
  part.edit().view.leader_ready = true;
  part.edit<server::Levels>().cluster_level = rsm::kLevelFloor;
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Replicas aparts(part.node, proposals);
  const ServiceNum apart(2);
  server::ApplyDone given;
  server::ServiceDone done;
  given.output.work.push_back({apart, {}});
  given.output.work.back().entry.index = done.applied = Index(2);
  aparts.applied(given);
  part.node.set(server::Trouble::halted, {RAFTCS_ERR_NOT_FOUND, "no plugin"});
  done.epoch = 1;
  done.answers.emplace_back().entry = Index(2);
  aparts.executed(apart, done);
  aparts.turn();
  EXPECT_TRUE(proposals.empty());
  part.node.set(server::Trouble::halted);
  aparts.turn();
  EXPECT_FALSE(proposals.empty());
}

// The apply thread would only forward them.
TEST(Replicas, QueriesBypassTheApplyThreadWhenAllEntriesAreApplied) {
  server::Part part;
  part.lead();
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Replicas aparts(part.node, proposals);
  const ServiceNum apart(2), other(1);
  // Returns how many queries go to the apply thread, and how many directly to the service.
  const auto ask = [&] {
    part.node.out = {};
    server::QueryItem to_apart, to_other;
    to_apart.service = apart;
    to_other.service = other;
    part.node.out.apply.push_back(server::ApplyQueries{{to_apart, to_other, to_apart}});
    part.node.out.apply.push_back(server::ApplyQueries{{to_apart}});
    aparts.ask_at_once();
    std::pair<size_t, size_t> found;
    for (const auto& job : part.node.out.apply)
      found.first += std::get<server::ApplyQueries>(job).items.size();
    for (const auto& [service, job] : part.node.out.apart)
      found.second += std::get<server::ApplyQueries>(job).items.size();
    return found;
  };
  using Found = std::pair<size_t, size_t>;
  EXPECT_EQ(ask(), Found(4, 0)) << "it is not known to run apart";
  server::ApplyDone done;
  raft::Entry entry;
  entry.index = Index(2);
  done.output.work.push_back({apart, entry});
  aparts.applied(done);
  EXPECT_EQ(ask(), Found(1, 3));

  const Index applied = std::exchange(part.edit().applied, Index());
  EXPECT_EQ(ask(), Found(4, 0)) << "an entry may bring it work";
  part.edit().applied = applied;

  // After a skip, queries wait for the replay in a new instance.
  done = {};
  done.output.answers_taken.push_back({apart, Index(2), 0, true, true, 0});
  aparts.applied(done);
  EXPECT_TRUE(std::holds_alternative<server::RestoreInstance>(part.node.out.apart.at(0).job));
  EXPECT_EQ(ask(), Found(1, 3));
}

TEST_F(ApartsTest, AFailingServiceHaltsAloneAndResumesWhenFixed) {
  ask(1, "a");
  EXPECT_EQ(answer(1), "a;");
  broken = true;
  ask(2, "bad");
  ask(3, "b");
  EXPECT_EQ(answer(2), "nothing");
  EXPECT_TRUE(others_make_progress());
  EXPECT_EQ(status(leader_)["troubles"][0]["kind"], "service");
  EXPECT_NE(status(leader_)["health"].get<std::string>().find("failed in apply"), std::string::npos)
      << status(leader_)["health"];
  broken = false;
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(answer(2), "a;bad;");
  EXPECT_EQ(answer(3), "a;bad;b;");
  EXPECT_EQ(status(leader_)["health"], "ok");
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(notes(id), "a;bad;b;");
}

TEST_F(ApartsTest, TheStatusReportsALaggingReplica) {
  const uint64_t other = leader_ % 3 + 1;
  const auto is_behind = [&] { return status(other)["services"][0].contains("behind"); };
  EXPECT_FALSE(is_behind());
  c_.slow_aparts(other, kNsPerSecond);
  ask(1, "a");
  ask(2, "b");
  EXPECT_TRUE(is_behind());
  c_.run(3 * kNsPerSecond);
  EXPECT_FALSE(is_behind());
}

TEST_F(ApartsTest, ClientsGetErrorsWhenAServiceStaysHalted) {  // kStandsAfterNs
  broken = true;
  ask(1, "bad");
  for (int i = 0; i < 12; ++i) {
    c_.run(kNsPerSecond);
    EXPECT_TRUE(others_make_progress());
  }
  EXPECT_EQ(answer(1), "status " + std::to_string(RAFTCS_ERR_EVICTED)) << "it may still run";
  ask(2, "b");
  EXPECT_EQ(answer(2), "status " + std::to_string(RAFTCS_ERR_PLUGIN_FAILED)) << "it will not";
  broken = false;
  c_.run(3 * kNsPerSecond);
  ask(3, "c");
  EXPECT_EQ(answer(3), "bad;c;");
}

TEST_F(ApartsTest, OnlyBusySessionsWaitForALaggingCheckpoint) {  // kSeldomNs
  ask(1, "a");
  const json services = json::parse(c_.admin(leader_, "services").json);
  const auto apart = std::find_if(services.begin(), services.end(),
                                  [](const json& each) { return each["name"] == "apart"; });
  uint64_t applied = 1000;
  const auto ask_while_it_lags = [&](uint64_t id, const std::string& note) {
    for (int i = 0; i < 2; ++i) {  // the first result starts the checkpoint
      server::ServiceDone done;
      done.epoch = 1;
      done.applied = Index(++applied);
      done.took_ns = kNsPerSecond;
      done.files.changed_bytes = UINT64_MAX / 2;
      c_.node(leader_).service_done(ServiceNum((*apart)["number"].get<uint32_t>()), std::move(done),
                                    c_.now());
    }
    client_->clear();
    ask(id, note);
    return answer(id);
  };
  const std::string busy = "status " + std::to_string(RAFTCS_ERR_BUSY);
  c_.run(900 * kMs);
  EXPECT_EQ(ask_while_it_lags(2, "b"), busy);
  c_.run(10 * kMs);
  EXPECT_EQ(ask_while_it_lags(2, "b"), "a;b;");
  EXPECT_EQ(ask_while_it_lags(3, "c"), busy);
}

class SlowApartsTest : public ApartsTest {
 protected:
  void slow_down(DurationNs each_entry) {
    for (uint64_t id = 1; id <= 3; ++id) c_.slow_aparts(id, each_entry);
  }
  // Retries like the client library, and returns the first reply that is not BUSY.
  std::string insist(uint64_t id, const std::string& note) {
    const std::string busy = "status " + std::to_string(RAFTCS_ERR_BUSY);
    std::string found = busy;
    for (const Mono until = c_.now() + 60 * kNsPerSecond; c_.now() < until;) {
      if (found == busy) {
        client_->clear();
        ask(id, note);
      }
      c_.run(200 * kMs);
      found = answer(id);
      if (found != busy && found != "nothing") break;
    }
    return found;
  }
};

TEST_F(SlowApartsTest, ASlowServiceThatMakesProgressAnswersEveryCommand) {
  slow_down(4 * kNsPerSecond);
  for (uint64_t id = 1; id <= 6; ++id) ask(id, "a");
  for (int i = 0; i < 25; ++i) {
    c_.run(kNsPerSecond);
    EXPECT_TRUE(others_make_progress());  // these commands advance cluster time
    EXPECT_EQ(status(leader_)["health"], "ok");
  }
  EXPECT_EQ(answer(6), "a;a;a;a;a;a;");
  EXPECT_TRUE(client_->all<wire::RequestError>().empty());
}

TEST_F(SlowApartsTest, NewCommandsWaitWhileItCatchesUp) {  // kBehindNs
  slow_down(4 * kNsPerSecond);
  for (uint64_t id = 1; id <= 6; ++id) ask(id, "a");
  for (int i = 0; i < 12; ++i) {
    c_.run(kNsPerSecond);
    EXPECT_TRUE(others_make_progress());
  }
  client_->clear();
  ask(1, "a");
  EXPECT_EQ(answer(1), "a;") << "what has an answer does not wait";
  ask(++ledger_id_, "b");
  const auto refusal = client_->last<wire::RequestError>();
  ASSERT_TRUE(refusal);
  EXPECT_EQ(refusal->status, RAFTCS_ERR_BUSY);
  EXPECT_NE(refusal->text.find("catching up"), std::string::npos) << refusal->text;
  EXPECT_EQ(insist(ledger_id_, "b"), "a;a;a;a;a;a;b;");
}

TEST_F(SlowApartsTest, UnknownOutcomesAreReportedWhenProgressStops) {
  slow_down(4 * kNsPerSecond);
  for (uint64_t id = 1; id <= 4; ++id) ask(id, "a");
  ask(5, "bad");
  broken = true;
  for (int i = 0; i < 13; ++i) {
    c_.run(kNsPerSecond);
    EXPECT_TRUE(others_make_progress());
  }
  EXPECT_EQ(answer(5), "nothing");
  c_.run(4 * kNsPerSecond);
  EXPECT_EQ(answer(4), "a;a;a;a;");
  EXPECT_EQ(answer(5), "status " + std::to_string(RAFTCS_ERR_EVICTED));
  EXPECT_EQ(client_->all<wire::RequestError>().size(), 1u) << "not of what has its answer by now";
}

TEST_F(SlowApartsTest, AHungServiceIsDetectedAfterTenSeconds) {  // kStallTimeoutNs
  ask(1, "a");
  c_.run(4 * kNsPerSecond);
  slow_down(600 * kNsPerSecond);
  ask(2, "b");
  ask(3, "c");
  c_.run(9 * kNsPerSecond);
  EXPECT_EQ(status(leader_)["health"], "ok");
  c_.run(kNsPerSecond + 100 * kMs);
  EXPECT_TRUE(others_make_progress());
  EXPECT_NE(status(leader_)["health"].get<std::string>().find("has not returned for 10 s"),
            std::string::npos);
  EXPECT_EQ(status(leader_)["health"].get<std::string>().find("service skip"), std::string::npos)
      << "the thread is late, but no command is running";
  EXPECT_EQ(answer(3), "status " + std::to_string(RAFTCS_ERR_EVICTED));
  EXPECT_EQ(insist(4, "d"), "status " + std::to_string(RAFTCS_ERR_PLUGIN_FAILED));
}

TEST_F(ApartsTest, AFailingCommandIsSkippedOnAllMembers) {
  ask(1, "a");
  broken = true;
  ask(2, "bad");
  ask(3, "b");
  const std::string health = status(leader_)["health"], skip = "raftcs service skip apart ";
  ASSERT_NE(health.find(skip), std::string::npos) << health;
  const uint64_t at = std::stoull(health.substr(health.find(skip) + skip.size()));
  c_.admin(leader_, "service_refuse", json{{"name", "apart"}, {"index", at}}.dump());
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(answer(2), "status " + std::to_string(RAFTCS_ERR_NOT_FOUND));
  EXPECT_EQ(answer(3), "a;b;");
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(notes(id), "a;b;");
}

TEST_F(ApartsTest, AServiceContinuesWhenItsCheckpointsFail) {
  unsaved = true;
  for (uint64_t id = 1; id <= 20; ++id) ask(id, std::string(30, 'a'));  // apart_work_bytes
  EXPECT_EQ(status(leader_)["troubles"][0]["code"], "checkpoint_failed");
  const auto& lines = c_.lines(leader_);
  EXPECT_TRUE(std::any_of(lines.begin(), lines.end(), [](const std::string& line) {
    return line.find("the checkpoint of service 'apart' failed") == 0;
  })) << lines.back();
  const std::string all = notes(leader_);
  unsaved = false;
  for (uint64_t id = 21; id <= 40; ++id) ask(id, std::string(30, 'b'));
  for (uint64_t id = 1; id <= 3; ++id) {  // each restores its checkpoint and replays the backlog
    c_.kill(id);
    c_.start(id);
    ASSERT_NE(c_.wait_for_leader(), 0u);
    c_.run(kNsPerSecond);
    EXPECT_EQ(notes(id).size(), 2 * all.size());
  }
}

TEST_F(ApartsTest, ALeaderWithAHaltedReplicaHandsOverToAHealthyMember) {
  const uint64_t was = broken_on = leader_;
  ask(1, "bad");
  ASSERT_TRUE(c_.run_until([&] { return c_.wait_for_leader() != was; }, 6 * kNsPerSecond));
  leader_ = c_.wait_for_leader();
  c_.run(kNsPerSecond);
  EXPECT_EQ(notes(leader_), "bad;");
  EXPECT_EQ(status(leader_)["health"], "ok");
  EXPECT_EQ(status(was)["troubles"][0]["kind"], "service");
  const Term term = c_.node(leader_).raft().term();
  c_.run(60 * kNsPerSecond);
  EXPECT_EQ(c_.node(leader_).raft().term(), term);
}

// The drained voter is the only one that the leader has not tried, but it is not a candidate.
TEST_F(ApartsTest, ALeaderWithAHaltedReplicaRetriesWhileAPreferredVoterIsDrained) {
  const uint64_t drained = leader_ % 3 + 1, healthy = drained % 3 + 1;
  ASSERT_TRUE(c_.admin(drained, "drain").status.is_ok());
  const json change{{"do", "priority"}, {"id", drained}, {"priority", 200}};
  ASSERT_TRUE(
      c_.admin(leader_, "member_change", json{{"changes", {change}}}.dump()).status.is_ok());
  c_.run(10 * kNsPerSecond);
  broken_on = leader_;
  c_.hold_log(healthy);  // so that the first transfer fails
  ask(1, "bad");
  c_.run(6 * kNsPerSecond);
  ASSERT_TRUE(c_.node(leader_).serving());
  c_.hold_log(healthy, false);
  EXPECT_TRUE(c_.run_until([&] { return c_.node(healthy).serving(); }, 300 * kNsPerSecond));
}

TEST_F(ApartsTest, TheLeaderStaysWhenAllReplicasHaveHalted) {
  broken = true;
  const Term term = c_.node(leader_).raft().term();
  ask(1, "bad");
  c_.run(120 * kNsPerSecond);
  EXPECT_EQ(c_.node(leader_).raft().term(), term);
}

TEST_F(ApartsTest, RestartsSnapshotsAndOtherLeadersLoseAndDoubleNothing) {
  std::string all;
  for (uint64_t i = 1; i <= 40; ++i) {
    const std::string note = "note " + std::to_string(i);
    all += note + ";";
    ask(i, note);
    ASSERT_EQ(answer(i), all) << i;
    if (i % 10 != 0) continue;
    for (uint64_t id = 1; id <= 3; ++id) c_.admin(id, "snapshot");
    c_.kill(leader_);
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    for (uint64_t id = 1; id <= 3; ++id)
      if (!c_.up(id)) c_.start(id);
    const Uuid session = client_->session(1);
    client_ = std::make_unique<TestClient>(c_, leader_);
    ASSERT_TRUE(client_->resume(1, session, 7));
    ask(i, note);  // again
    ASSERT_EQ(answer(i), all) << "the first answer";
  }
  c_.run(2 * kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(notes(id), all);
}

TEST_F(ApartsTest, ANondeterministicServiceIsDetectedAtOnce) {
  different = true;
  ask(1, "a");
  c_.run(kNsPerSecond);
  size_t told = 0;
  for (uint64_t id = 1; id <= 3; ++id)
    told +=
        status(id)["health"].get<std::string>().find("is not deterministic") != std::string::npos;
  EXPECT_EQ(told, 2u) << "the others than the leader";
  EXPECT_TRUE(others_make_progress());
}

TEST_F(ApartsTest, ADivergedReplicaAnswersNothingEvenOnTheLeader) {
  const uint64_t wrong = leader_ % 3 + 1, third = 6 - leader_ - wrong;
  different_on = wrong;
  ask(1, "a");
  EXPECT_EQ(notes(wrong), "") << "not even what may be stale";
  ASSERT_TRUE(c_.admin(leader_, "transfer", json{{"to", wrong}}.dump()).status.is_ok());
  ASSERT_EQ(c_.wait_for_leader(), wrong);
  TestClient client(c_, wrong);
  ASSERT_TRUE(client.create(1, 8, 600'000));
  client.send(wire::Request{1, RequestId(1), RequestId(1), "apart", Bytes::copy("b")});
  client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::linearizable});
  c_.run(200 * kMs);
  EXPECT_TRUE(client.all<wire::Response>().empty());
  ASSERT_TRUE(client.last<wire::QueryResponse>());
  EXPECT_EQ(client.last<wire::QueryResponse>()->status, RAFTCS_ERR_NO_LEADER);
  ASSERT_TRUE(c_.run_until([&] { return !c_.node(wrong).info().leads; }, 30 * kNsPerSecond));
  c_.run(kNsPerSecond);
  for (const uint64_t id : {leader_, third}) {
    EXPECT_EQ(status(id)["health"], "ok");
    EXPECT_EQ(notes(id), "a;b;");
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
