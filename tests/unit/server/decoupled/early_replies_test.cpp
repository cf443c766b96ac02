// Early replies of a decoupled service, which are sent before they are logged, and how they
// restrict skipping a command.
#include "server/decoupled/early_replies.hpp"

#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

std::set<uint64_t> broken_on;  // nodes on which "bad" cannot be run
const NodeHarness* cluster = nullptr;

// Appends each command to its notes, and replies with all of them.
class Notes : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart", .flags = RAFTCS_SM_EARLY_REPLIES};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    if (broken_on.contains(cluster->at_work) && c.data == "bad") throw std::runtime_error("bad");
    notes_ += std::string(c.data) + ";";
    answer.reply(0, notes_);
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, notes_);
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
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
  std::string notes_;
};

struct ForeignNotes : Notes {
  static constexpr raftcs_sm::Type kType{.id = "org.raftcs.foreignapart"};  // no privilege
};

class EarlyReplies : public testing::Test {
 protected:
  EarlyReplies()
      : c_(3, nullptr, {raftcs_sm::type_of<Notes>(), raftcs_sm::type_of<ForeignNotes>()}) {
    broken_on.clear();
    cluster = &c_;
  }
  void SetUp() override {
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    c_.run(kNsPerSecond);
    client_ = std::make_unique<TestClient>(c_, leader_);
    ASSERT_TRUE(client_->create(1, 7, 600'000));
    session_ = client_->session(1);
    c_.run(50 * kMs);
  }
  void send(uint64_t id, const std::string& note, const std::string& service = "apart") {
    client_->send(wire::Request{1, RequestId(id), RequestId(1), service, Bytes::copy(note)});
  }
  std::vector<std::string> answers(uint64_t id) {
    std::vector<std::string> all;
    for (const auto& r : client_->all<wire::Response>())
      if (r.id == RequestId(id)) all.push_back(r.result.str());
    for (const auto& r : client_->all<wire::RequestError>())
      if (r.id == RequestId(id)) all.push_back("status " + std::to_string(r.status));
    return all;
  }
  // Sends a command. Returns the number of entries that were committed until its reply arrived.
  uint64_t ask(uint64_t id, const std::string& note, const std::string& service = "apart") {
    const Index before = committed();
    send(id, note, service);
    for (int i = 0; i < 1000 && answers(id).empty(); ++i) c_.run(kMs / 4);
    return committed() - before;
  }
  Index committed() { return c_.node(leader_).raft().commit_index(); }
  void lose_leader() {
    c_.kill(leader_);
    follow_leader();
  }
  void follow_leader() {
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    client_ = std::make_unique<TestClient>(c_, leader_);
    ASSERT_TRUE(client_->resume(1, session_, 7));
  }
  Status refuse(Index entry, bool force = false) {
    const json args{{"name", "apart"}, {"index", entry.value}, {"force", force}};
    return c_.admin(leader_, "service_refuse", args.dump()).status;
  }
  raftcs_status_t set_mode(const std::string& service, const std::string& mode) {
    return c_.admin(leader_, "service_set", json{{"name", service}, {"replies", mode}}.dump())
        .status.code();
  }
  json modes() {
    json found;
    for (const json& each : json::parse(c_.admin(leader_, "services").json))
      found[each["name"].get<std::string>()] = each["replies"];
    return found;
  }
  void restart_from_snapshots() {
    c_.run(100 * kMs);
    for (uint64_t id = 1; id <= 3; ++id) ASSERT_TRUE(c_.admin(id, "snapshot").status.is_ok());
    for (uint64_t id = 1; id <= 3; ++id) c_.kill(id);
    for (uint64_t id = 1; id <= 3; ++id) c_.start(id);
    follow_leader();
    c_.run(50 * kMs);
  }
  void run_other_service_for(DurationNs time) {
    c_.run(time);
    client_->command(1, ++ledger_id_);
    c_.run(10 * kMs);
  }
  static std::vector<std::string> once(const std::string& answer) { return {answer}; }
  static std::vector<std::string> refused() {
    return once("status " + std::to_string(RAFTCS_ERR_NOT_FOUND));
  }

  NodeHarness c_;
  std::unique_ptr<TestClient> client_;
  Uuid session_;
  uint64_t leader_ = 0;
  uint64_t ledger_id_ = 100;
};

TEST_F(EarlyReplies, ACommandTakesOneEntryAndHasOneReply) {
  std::string all;
  for (uint64_t id = 1; id <= 5; ++id) EXPECT_EQ(ask(id, "a"), 1u) << id;
  const Index last = committed();
  c_.run(50 * kMs);
  EXPECT_EQ(committed(), last.next()) << "the last answers follow by themselves";
  for (uint64_t id = 1; id <= 5; ++id) EXPECT_EQ(answers(id), once(all += "a;"));
}

TEST_F(EarlyReplies, TheOperatorsModeIsReplicatedAndDurable) {
  EXPECT_EQ(modes(), (json{{"apart", "early"}, {"foreignapart", "logged"}, {"ledger", "inline"}}));
  EXPECT_EQ(set_mode("apart", "logged"), RAFTCS_OK);
  EXPECT_EQ(set_mode("foreignapart", "early"), RAFTCS_OK);
  EXPECT_EQ(set_mode("ledger", "logged"), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(set_mode("apart", "late"), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(set_mode("absent", "early"), RAFTCS_ERR_NOT_FOUND);
  restart_from_snapshots();
  EXPECT_EQ(modes(), (json{{"apart", "logged"}, {"foreignapart", "early"}, {"ledger", "inline"}}));
  ask(1, "a", "foreignapart");  // waits for the log, after the restored backlog
  c_.run(50 * kMs);
  EXPECT_EQ(ask(2, "a"), 2u);
  EXPECT_EQ(ask(3, "a", "foreignapart"), 1u);
}

TEST_F(EarlyReplies, ACommandFromBeforeASwitchToLoggedMayHaveBeenAnswered) {
  broken_on = {1, 2, 3};
  send(1, "bad");
  c_.run(10 * kMs);
  const Index entry = committed();
  ASSERT_EQ(set_mode("apart", "logged"), RAFTCS_OK);
  restart_from_snapshots();
  const Status skipped = refuse(entry);
  EXPECT_NE(skipped.text().find("an earlier leader may have replied"), std::string::npos)
      << skipped.text();
}

TEST_F(EarlyReplies, TypesWithoutTheFlagWaitForTheLog) {
  EXPECT_EQ(ask(1, "a", "foreignapart"), 2u);
  EXPECT_EQ(answers(1), once("a;"));
}

TEST_F(EarlyReplies, ARetriedCommandIsAnsweredToo) {
  ask(1, "a");
  client_->clear();
  send(1, "a");
  c_.run(50 * kMs);
  EXPECT_EQ(answers(1), once("a;"));
}

TEST_F(EarlyReplies, TheNextLeaderGivesTheSameReply) {
  ask(1, "a");
  lose_leader();
  ask(1, "a");
  ask(2, "b");
  c_.run(50 * kMs);
  EXPECT_EQ(answers(1), once("a;"));
  EXPECT_EQ(answers(2), once("a;b;"));
}

TEST_F(EarlyReplies, TheNextLeaderSkipsAPossiblyAnsweredCommandOnlyByForce) {
  broken_on = {1, 2, 3};
  broken_on.erase(leader_);
  ask(1, "bad");
  ASSERT_EQ(answers(1), once("bad;"));
  const Index entry = committed();
  lose_leader();
  const Status not_done = refuse(entry);
  EXPECT_EQ(not_done.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_NE(not_done.text().find("service skip --force apart " + to_string(entry)),
            std::string::npos)
      << not_done.text();
  EXPECT_TRUE(refuse(entry, true).is_ok());
  send(2, "b");
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(answers(2), once("b;"));
}

TEST_F(EarlyReplies, ACommandThatStalledUnderItsLeaderCanBeSkippedByTheNext) {
  broken_on = {1, 2, 3};
  send(1, "bad");
  c_.run(10 * kMs);
  const Index entry = committed();
  run_other_service_for(server::kEarlyNs);
  // The former leader stays up: a skip asks every member about its queries.
  ASSERT_TRUE(c_.admin(leader_, "transfer", json{{"to", leader_ % 3 + 1}}.dump()).status.is_ok());
  follow_leader();
  send(1, "bad");
  c_.run(10 * kMs);  // a retry after the skip would get a separate reply
  EXPECT_TRUE(refuse(entry).is_ok());
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(answers(1), refused());
}

TEST_F(EarlyReplies, RepliesWaitForTheLogAfterHalfASecondOfClusterTime) {  // kEarlyNs
  for (const bool is_late : {false, true}) {
    const uint64_t id = is_late ? 3 : 1;
    c_.slow_aparts(leader_, server::kEarlyNs + 100 * kMs);
    ask(id, "a");  // the service's thread pauses after this command
    c_.slow_aparts(leader_, 0);
    send(id + 1, "b");
    run_other_service_for(server::kEarlyNs + (is_late ? 10 : -10) * kMs);
    for (uint64_t other = 1; other <= 3; ++other) c_.hold_log(other);
    c_.run(200 * kMs);
    EXPECT_EQ(answers(id + 1).size(), is_late ? 0u : 1u);
    for (uint64_t other = 1; other <= 3; ++other) c_.hold_log(other, false);
    c_.run(kNsPerSecond);
    EXPECT_EQ(answers(id + 1).size(), 1u);
  }
}

// The skip is proposed, but the replica succeeds in running the command before the skip is applied.
class RefusedAtTheLastMoment : public EarlyReplies,
                               public testing::WithParamInterface<const char*> {
 protected:
  // Two commands are pending in separate entries, and the one with `refused_id` is skipped.
  void refuse_command(uint64_t refused_id, raftcs_status_t expected = RAFTCS_OK) {
    broken_on = {1, 2, 3};
    Index entry;
    for (const uint64_t id : {1u, 2u}) {
      send(id, id == 1 ? "bad" : "b", GetParam());
      c_.run(10 * kMs);
      if (id == refused_id) entry = committed();
    }
    for (uint64_t id = 1; id <= 3; ++id) c_.hold_apply(id);
    const json args{{"name", GetParam()}, {"index", entry.value}};
    ASSERT_EQ(c_.admin(leader_, "service_refuse", args.dump()).status.code(), expected);
    broken_on.clear();
    c_.run(3 * kNsPerSecond);
    for (uint64_t id = 1; id <= 3; ++id) c_.hold_apply(id, false);
    c_.run(3 * kNsPerSecond);
  }
};

TEST_P(RefusedAtTheLastMoment, LaterRepliesDoNotDependOnTheSkippedCommand) {
  refuse_command(1);
  EXPECT_EQ(answers(1), refused());
  EXPECT_EQ(answers(2), once("b;"));
  EXPECT_EQ(json::parse(c_.admin(leader_, "status").json)["health"], "ok");
}

TEST_P(RefusedAtTheLastMoment, ARefusalOfALaterEntryChangesNothing) {
  refuse_command(2, RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(answers(1), once("bad;"));
  EXPECT_EQ(answers(2), once("bad;b;"));
}

INSTANTIATE_TEST_SUITE_P(Types, RefusedAtTheLastMoment, testing::Values("apart", "foreignapart"));

}  // namespace
}  // namespace raftcs::test::TEST_FILE
