// The rules of direct reads and of the time of day, each in the one situation that needs it.
#include "server/reads/direct_reads.hpp"

#include "sim/engine_machine.hpp"
#include "sim/spare_machine.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using server::ReadOutcome;
using server::ReadPermit;

constexpr server::DirectRead kStale{"engine", {}, true, {}, Mono::never()};
constexpr server::DirectRead kLinearizable{"engine", {}, false, {}, Mono::never()};

class DirectReads : public MembershipTest {
 protected:
  struct Ran {
    ReadPermit permit;
    ReadOutcome outcome;
    sim::EngineReading reading;
  };

  void SetUp() override {
    cluster_.emplace(3);
    c().adjust_environment = [](server::NodeEnvironment& environment) {
      environment.readable_types = {sim::kEngineTypes[2]};
      environment.capabilities_of = [](const std::string& type) {
        return rsm::ServiceCapabilities{sim::is_engine(type) ? rsm::ServiceCapabilities::kTimeOfDay
                                                             : 0U};
      };
    };
    for (uint64_t id = 1; id <= 3; ++id) restart(id);
    leader_ = leader();
    follower_ = follower();
    c().run(kNsPerSecond);
    call("service_create", {{"name", "engine"}, {"type", sim::kEngineTypes[2]}});
    connect();
    write();
  }
  void TearDown() override {
    sim::spares_fail_ = false;
    views_.clear();
    EXPECT_EQ(std::exchange(sim::engine_record_, {}).violation, "");
  }

  void restart(uint64_t id) {
    views_.erase(id);
    c().kill(id);
    c().start(id);
  }
  void call(const std::string& verb, const json& arguments) {
    const Status status = c().admin(leader(), verb, arguments.dump()).status;
    ASSERT_TRUE(status.is_ok()) << status.text();
  }
  void connect() {
    client_.emplace(c(), leader());
    ASSERT_TRUE(client_->create(1, ++sessions_, 600'000));
    commands_ = 0;
  }
  void send() {
    const RequestId id(++commands_);
    client_->send(wire::Request{1, id, id, "engine", {}});
  }
  void write() {
    send();
    c().run(50 * kMs);
  }

  const server::EnginesView& view(uint64_t id) {
    c().node(id).update_view(&views_[id]);
    return views_[id].direct;
  }
  raftcs_status_t begin(uint64_t id, const server::DirectRead& read, Ran* out = nullptr) {
    const auto needed = server::needed_index(view(id), read, c().now());
    Ran ran;
    const raftcs_status_t status = server::begin_read(
        view(id), read, needed.transform([](auto known) { return known.index; }), &ran.permit);
    if (status != RAFTCS_OK || out == nullptr) return status;
    ran.outcome = ran.permit.instance->read(
        [&](void* sm, const raftcs_query_t& query) {
          ran.reading = sim::read_engine(sm, query);
          return RAFTCS_OK;
        },
        ran.permit.log_time, {});
    *out = std::move(ran);
    return status;
  }
  raftcs_status_t end(uint64_t id, const Ran& ran) {
    server::LocalNews news;
    return server::end_read(view(id), "engine", ran.permit, ran.outcome, &news);
  }
  sim::EngineReading read(uint64_t id) {
    Ran ran;
    EXPECT_EQ(begin(id, kStale, &ran), RAFTCS_OK);
    if (ran.permit.instance != nullptr) {
      EXPECT_EQ(end(id, ran), RAFTCS_OK);
    }
    return ran.reading;
  }

  uint64_t leader_ = 0, follower_ = 0, commands_ = 0, sessions_ = 0;
  std::optional<TestClient> client_;
  std::map<uint64_t, server::LocalView> views_;
};

TEST_F(DirectReads, DR_01_TheInstanceMustHaveExecutedTheMinimumIndex) {
  c().slow_aparts(follower_, kNsPerSecond);
  write();
  write();
  server::DirectRead bounded = kStale;
  bounded.bounds.min_index = client_->last<wire::Response>()->index;
  ASSERT_GE(view(follower_).applied, bounded.bounds.min_index);
  EXPECT_EQ(begin(follower_, bounded), RAFTCS_ERR_BUSY);
  EXPECT_EQ(read(follower_).commands, 2u);
  c().run(2 * kNsPerSecond);
  EXPECT_EQ(begin(follower_, bounded), RAFTCS_OK);
}

TEST_F(DirectReads, DR_02_ALeaseCoversTheCommitIndexUntilItEnds) {
  EXPECT_EQ(begin(leader_, kLinearizable), RAFTCS_ERR_BUSY);
  call("leader_lease", {{"duration_ms", 400}});
  c().run(kNsPerSecond);
  EXPECT_EQ(begin(leader_, kLinearizable), RAFTCS_OK);
  EXPECT_EQ(begin(follower_, kLinearizable), RAFTCS_ERR_BUSY);
  EXPECT_FALSE(server::needed_index(view(leader_), kLinearizable, c().now() + 400 * kMs));
  c().hold_apply(leader_);
  write();
  ASSERT_EQ(read(follower_).commands, 2u);
  EXPECT_EQ(begin(leader_, kLinearizable), RAFTCS_ERR_BUSY);
}

TEST_F(DirectReads, DR_02_ABarrierIgnoresTheReadIndexOfAnEarlierOne) {
  server::LocalView& local = views_[follower_];
  server::ReadBarriers barriers;
  uint64_t tickets = 0, ended = 0;
  for (const uint64_t round : {1U, 2U}) {
    const auto done = [&](raftcs_status_t status, Index) { ended += status == RAFTCS_OK; };
    ASSERT_TRUE(barriers.add(view(follower_), kLinearizable, done, c().now()));
    server::LocalNews news;
    barriers.ask(c().now(), &tickets, &news);
    barriers.step(local, c().now(), c().now());
    ASSERT_FALSE(barriers.has_ended());
    c().node(follower_).local_news(news, c().now());
    c().run(20 * kMs);
    view(follower_);
    barriers.step(local, c().now(), c().now());
    for (const auto& each : barriers.take_ended()) each.done(each.status, each.index);
    EXPECT_EQ(ended, round);
  }
}

TEST_F(DirectReads, DR_03_AReplayIsNotRead) {
  for (int i = 0; i < 3; ++i) write();
  ASSERT_TRUE(c().admin(follower_, "snapshot", R"({"checkpoint":false})").status.is_ok());
  c().slow_aparts(follower_, kNsPerSecond);
  restart(follower_);
  ASSERT_TRUE(
      c().run_until([&] { return begin(follower_, kStale) == RAFTCS_OK; }, 30 * kNsPerSecond));
  EXPECT_EQ(read(follower_).commands, 4u);
}

TEST_F(DirectReads, DR_03_TheResultOfAReplacedInstanceIsDiscarded) {
  Ran ran;
  ASSERT_EQ(begin(follower_, kStale, &ran), RAFTCS_OK);
  sim::spares_fail_ = true;
  write();
  EXPECT_EQ(begin(follower_, kStale), RAFTCS_ERR_PLUGIN_FAILED);
  sim::spares_fail_ = false;
  ASSERT_TRUE(
      c().run_until([&] { return begin(follower_, kStale) == RAFTCS_OK; }, 30 * kNsPerSecond));
  EXPECT_EQ(end(follower_, ran), RAFTCS_ERR_BUSY);
}

TEST_F(DirectReads, DR_04_ADivergedReplicaIsNotRead) {
  Ran ran;
  ASSERT_EQ(begin(follower_, kStale, &ran), RAFTCS_OK);
  sim::engine_record_.lies = [&] { return c().at_work == follower_; };
  write();
  EXPECT_EQ(end(follower_, ran), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_EQ(begin(follower_, kStale), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_EQ(begin(leader_, kStale), RAFTCS_OK);
}

class DirectReadsAndSkips : public DirectReads {
 protected:
  // The second command waits on the leader, and the followers have run it.
  json stall_leader() {
    c().slow_aparts(leader_, 8 * kNsPerSecond);
    write();
    write();
    return {{"name", "engine"}, {"index", c().node(leader_).raft().commit_index().value}};
  }
};

TEST_F(DirectReadsAndSkips, DR_05_ASkipKnowsOfARead) {
  const json skip = stall_leader();
  ASSERT_EQ(read(follower_).commands, 3u);
  const Status status = c().admin(leader_, "service_refuse", skip.dump()).status;
  EXPECT_NE(status.text().find("has answered a query"), std::string::npos) << status.text();
}

TEST_F(DirectReadsAndSkips, DR_05_AReadKnowsOfASkip) {
  const json skip = stall_leader();
  Ran ran;
  ASSERT_EQ(begin(follower_, kStale, &ran), RAFTCS_OK);
  c().hold_apply(follower_);
  call("service_refuse", skip);
  EXPECT_EQ(end(follower_, ran), RAFTCS_ERR_BUSY);
  EXPECT_EQ(begin(follower_, kStale), RAFTCS_ERR_BUSY);
  c().hold_apply(follower_, false);
  c().run(100 * kMs);
  EXPECT_EQ(read(follower_).commands, 2u);
}

TEST_F(DirectReads, DR_06_AReadWaitsForTheRunningCommand) {
  const std::shared_ptr<server::SharedInstance> instance =
      view(leader_).engines.at("engine").instance;
  std::optional<ReadOutcome::Kind> kind;
  sim::engine_record_.during_command = [&] {
    if (c().at_work != leader_) return;
    kind = instance
               ->read([](void*, const raftcs_query_t&) { return RAFTCS_OK; }, {},
                      {0, [] { return true; }})
               .kind;
  };
  write();
  EXPECT_EQ(kind, ReadOutcome::Kind::timed_out);
}

TEST_F(DirectReads, OtherServicesAreRefusedByName) {
  server::DirectRead read = kStale;
  read.type = "org.test.other";
  EXPECT_EQ(begin(follower_, read), RAFTCS_ERR_INVALID_ARGUMENT);
  read.service = "ledger";
  EXPECT_EQ(begin(follower_, read), RAFTCS_ERR_UNSUPPORTED);
  read.service = "none";
  EXPECT_EQ(begin(follower_, read), RAFTCS_ERR_NOT_FOUND);
  restart(follower_);
  EXPECT_EQ(begin(follower_, read), RAFTCS_ERR_BUSY);
}

// --- the time of day ----------------------------------------------------------------------------

class TimeOfDay : public DirectReads {
 protected:
  int64_t now_ms() { return c().now().ns / kMs; }
  int64_t time_of_a_command_ms() {
    write();
    return sim::engine_record_.last_unix_ms;
  }
};

TEST_F(TimeOfDay, AnIdleServiceIsAtMostASecondBehind) {
  c().run(20 * kNsPerSecond);
  EXPECT_LE(now_ms() - read(follower_).unix_ms, 1'100);
}

TEST_F(TimeOfDay, AReadOfALaggingInstanceHasTheTimeOfItsMinimumIndex) {
  c().slow_aparts(follower_, 10 * kNsPerSecond);
  write();  // the follower executes this at once, and then pauses
  c().run(3 * kNsPerSecond);
  const int64_t shown_ms = read(leader_).unix_ms;
  server::DirectRead bounded = kStale;
  bounded.bounds.min_index = view(leader_).applied;
  write();
  // The follower's first view has both that index and the command after it.
  const server::EnginesView& lagging = view(follower_);
  ASSERT_LT(lagging.engines.at("engine").lag.value().executed, lagging.applied);
  Ran ran;
  ASSERT_EQ(begin(follower_, bounded, &ran), RAFTCS_OK);
  EXPECT_GE(ran.reading.unix_ms, shown_ms);
}

TEST_F(TimeOfDay, TD_01_ACommandWaitsUntilTheNewLeaderKnowsTheTime) {
  views_.clear();
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  c().run(60 * kNsPerSecond);
  c().wall_ahead_ms[follower_] = 3'600'000;
  for (const uint64_t id : {leader_, follower_}) c().start(id);
  connect();
  write();
  ASSERT_EQ(client_->last<wire::RequestError>().value_or(wire::RequestError{}).status,
            RAFTCS_ERR_BUSY);
  c().start(6 - leader_ - follower_);
  c().run(6 * kNsPerSecond);
  connect();
  const int64_t before_ms = now_ms();
  EXPECT_NEAR(time_of_a_command_ms(), before_ms, 60);
}

TEST_F(TimeOfDay, TD_03_ALinearizableReadWaitsForTheTimeAfterAnOutage) {
  views_.clear();
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  c().run(60 * kNsPerSecond);
  c().wall_ahead_ms[follower_] = 3'600'000;  // so the leader learns the time late
  for (const uint64_t id : {leader_, follower_}) c().start(id);
  const uint64_t id = leader();
  const auto is_granted = [&](uint64_t ticket) {
    server::LocalNews news;
    news.ticket = ticket;
    news.wants_time = view(id).may_read_time;
    c().node(id).local_news(news, c().now());
    c().run(500 * kMs);
    view(id);
    return views_[id].granted >= ticket;
  };
  c().run(500 * kMs);
  EXPECT_FALSE(is_granted(1));
  c().start(6 - leader_ - follower_);
  c().run(6 * kNsPerSecond);
  EXPECT_TRUE(is_granted(2));
  EXPECT_NEAR(read(id).unix_ms, now_ms(), 1'100);
}

TEST_F(TimeOfDay, TD_02_AClockThatIsAheadIsOverruled) {
  c().run(11 * kNsPerSecond);
  c().wall_ahead_ms[leader_] = 3'600'000;
  const int64_t before_ms = now_ms();
  EXPECT_NEAR(time_of_a_command_ms(), before_ms, 60);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
