// A replica of a decoupled service whose reply differs from the logged one stays unavailable, even
// after a snapshot has removed that reply from the log.
#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

const NodeHarness* cluster = nullptr;
uint64_t wrong_on = 0;  // the node whose plugin misreads "odd"
bool fails = false;     // "bad" cannot be run

// Only the reply to "odd" reveals the faulty plugin.
class Words : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    if (fails && c.data == "bad") throw std::runtime_error("it is bad");
    const std::string word(wrong_on == cluster->at_work && c.data == "odd" ? "wrong" : c.data);
    words_ += word + ";";
    answer.reply(0, word);
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, words_);
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Copy : raftcs_sm::Snapshot {
      std::string words;
      void write(raftcs_sm::Writer& out) override { out.bytes(words); }
    };
    auto copy = std::make_unique<Copy>();
    copy->words = words_;
    return copy;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    words_ = in.bytes();
    in.end();
  }

 private:
  std::string words_;
};

class Differing : public testing::Test {
 protected:
  static constexpr char kRefused[] = "refused";

  Differing()
      : c_(3,
           [](server::Options& o) {
             o.bounds.apart_work_bytes = 400;
             o.trailing_entries = 0;
           },
           {raftcs_sm::type_of<Words>()}) {
    cluster = &c_;
    fails = false;
  }
  void SetUp() override {
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    wrong_on = one_ = leader_ % 3 + 1;
    c_.run(kNsPerSecond);
    client_ = std::make_unique<TestClient>(c_, leader_);
    ASSERT_TRUE(client_->create(1, 7, 600'000));
    say("a");
  }
  void say(const std::string& word) {
    const RequestId id(++id_);
    client_->send(wire::Request{1, id, id, "apart", Bytes::copy(word)});
    c_.run(50 * kMs);
  }
  void write_until_checkpoint() {
    for (int i = 0; i < 3; ++i) say(std::string(200, 'x'));
  }
  static std::string told(TestClient& client) {
    const auto found = client.last<wire::QueryResponse>();
    return !found ? "nothing" : found->status != RAFTCS_OK ? kRefused : found->result.str();
  }
  std::string words(uint64_t node) {
    TestClient client(c_, node);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    c_.run(50 * kMs);
    return told(client);
  }
  void restart_after_a_snapshot() {
    ASSERT_TRUE(c_.admin(one_, "snapshot", R"({"checkpoint":false})").status.is_ok());
    c_.kill(one_);
    c_.start(one_);
    c_.run(kNsPerSecond);
  }
  std::string health() { return json::parse(c_.admin(one_, "status").json)["health"]; }
  bool has_note() {
    const auto names = c_.disk(one_).list(c_.options(one_).data_dir);
    return std::ranges::any_of(*names, [](const auto& name) { return name.ends_with("-differs"); });
  }

  NodeHarness c_;
  std::unique_ptr<TestClient> client_;
  uint64_t leader_ = 0, one_ = 0, id_ = 0;
};

TEST_F(Differing, DivergenceSurvivesARestart) {
  say("odd");
  say("b");
  for (int i = 0; i < 2; ++i) {
    restart_after_a_snapshot();
    EXPECT_EQ(words(one_), kRefused);
    EXPECT_NE(health().find("its reply differs from the leader's"), std::string::npos) << health();
  }
  EXPECT_EQ(words(leader_), "a;odd;b;");
}

TEST_F(Differing, DivergenceSurvivesASkippedCommand) {
  say("odd");
  fails = true;
  say("bad");
  const json now = json::parse(c_.admin(leader_, "status").json);
  const json skip{{"name", "apart"}, {"index", now["commit"]}};
  ASSERT_TRUE(c_.admin(leader_, "service_refuse", skip.dump()).status.is_ok());
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(words(leader_), "a;odd;");
  EXPECT_EQ(words(one_), kRefused);
}

TEST_F(Differing, AQueryThatWaitsForReplayDoesNotSeeTheDivergedState) {
  say("odd");
  ASSERT_TRUE(c_.admin(one_, "snapshot").status.is_ok());
  c_.kill(one_);
  c_.slow_aparts(one_, kNsPerSecond);
  c_.start(one_);
  c_.run(500 * kMs);
  TestClient client(c_, one_);
  client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
  c_.run(100 * kMs);
  ASSERT_EQ(told(client), "nothing");
  c_.run(10 * kNsPerSecond);
  EXPECT_EQ(told(client), kRefused);
}

TEST_F(Differing, AReplicaRecoversWithTheRightPlugin) {
  say("odd");
  EXPECT_TRUE(has_note());
  wrong_on = 0;
  restart_after_a_snapshot();
  EXPECT_EQ(words(one_), "a;odd;");
  EXPECT_EQ(health(), "ok");
  write_until_checkpoint();
  restart_after_a_snapshot();
  EXPECT_FALSE(has_note());
}

// The replica may compute the right reply once, and the wrong one at its next start.
TEST_F(Differing, TheReplyIsComparedOnEveryReplay) {
  say("odd");
  wrong_on = 0;
  restart_after_a_snapshot();
  wrong_on = one_;
  restart_after_a_snapshot();
  EXPECT_EQ(words(one_), kRefused);
}

TEST_F(Differing, AReplicaRecoversWithTheLeadersState) {
  say("odd");
  c_.kill(one_);
  write_until_checkpoint();
  ASSERT_TRUE(c_.admin(leader_, "snapshot").status.is_ok());
  c_.start(one_);
  c_.run(3 * kNsPerSecond);
  EXPECT_EQ(words(one_), words(leader_));
  EXPECT_EQ(health(), "ok");
  EXPECT_FALSE(has_note());
}

// A replaced plugin file is not tried without a restart, because the state is already wrong.
TEST_F(Differing, TheFirstDivergenceIsLoggedOnceWithARemedy) {
  say("odd");
  const std::string first = health();
  EXPECT_NE(first.find("restart this member"), std::string::npos) << first;
  const size_t lines = c_.lines(one_).size();
  say("odd");
  say("odd");
  EXPECT_EQ(health(), first);
  EXPECT_EQ(c_.lines(one_).size(), lines);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
