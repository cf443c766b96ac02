// A decoupled service gives clients the same replies as an inline one, however far its replicas
// lag. A replica that fails or restarts loses and duplicates nothing.
#include <gtest/gtest.h>

#include <random>

#include "support.hpp"
#include "tests/support/rapidcheck.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

int fails_in = 0;  // the nth call from now fails, after it has modified the state

raftcs_status_t or_failure(raftcs_status_t status) {
  return fails_in > 0 && --fails_in == 0 ? RAFTCS_ERR_PLUGIN_FAILED : status;
}

const raftcs_sm_type_t* clock_type() { return raftcs_sm::type_of<Alarm>(); }

// The alarm type, wrapped so that any call can fail.
const raftcs_sm_type_t* failing_alarm_type() {
  static const raftcs_sm_type_t type = [] {
    raftcs_sm_type_t t = *clock_type();
    t.apply = [](void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
      return or_failure(clock_type()->apply(sm, batch, sink));
    };
    t.session_started = [](void* sm, const raftcs_session_event_t* e, const raftcs_sink_t* sink) {
      return or_failure(clock_type()->session_started(sm, e, sink));
    };
    t.session_ended = [](void* sm, const raftcs_session_event_t* e, const raftcs_sink_t* sink) {
      return or_failure(clock_type()->session_ended(sm, e, sink));
    };
    t.session_presence = [](void* sm, const raftcs_session_event_t* e, const raftcs_sink_t* sink) {
      return or_failure(clock_type()->session_presence(sm, e, sink));
    };
    t.timer = [](void* sm, const raftcs_timer_t* timer, const raftcs_sink_t* sink) {
      return or_failure(clock_type()->timer(sm, timer, sink));
    };
    return t;
  }();
  return &type;
}

// A member's replica of the service, with its backlog.
struct Copy {
  explicit Copy(const Beginning& from) : machine(types, {}, true), service(from.service) {
    types.add(failing_alarm_type());
    restart(from);
  }
  void restart(const Beginning& from) {
    machine.clear();
    todo.clear();
    out.clear();
    if (!from.base.empty()) {
      const std::string base = from.base.str();
      EXPECT_TRUE(machine.restore(reader_of(base)).is_ok());
    }
    for (const raft::Entry& work : from.work) todo.push_back(work);
  }
  // Applies one entry. Returns nothing if there is none, or if it failed or has no output.
  std::vector<Answers> step() {
    if (todo.empty()) return {};
    const raft::Entry work = todo.front();
    if (!machine.apply(work, &out).is_ok()) return {};
    todo.pop_front();
    std::vector<Answers> answers = answers_of(out, service, work.index);
    out.clear();
    return answers;
  }
  FakeTypes types;
  Machine machine;
  ServiceNum service;
  std::deque<raft::Entry> todo;
  ApplyOutput out;
};

struct Random {
  explicit Random(uint64_t seed) : bits(seed) {}
  uint64_t below(uint64_t n) { return bits() % n; }
  std::mt19937_64 bits;
};

// Records the latest reply that a session got for each of its commands.
using Told = std::map<std::pair<uint64_t, uint64_t>, std::string>;
void note(const ApplyOutput& out, Told* told) {
  for (const Reply& r : out.replies) {
    if (r.kind == ReplyKind::in_doubt) continue;
    const bool known = r.kind == ReplyKind::applied || r.kind == ReplyKind::duplicate;
    (*told)[{r.session.value, r.id.value}] =
        known ? std::to_string(r.app_code) + r.data.str() : "kind " + std::to_string(int(r.kind));
  }
}
void note(const ApplyOutput& out, std::map<uint64_t, std::vector<std::string>>* pushed) {
  for (const Push& p : out.pushes) (*pushed)[p.session.value].push_back(p.payload.str());
}

Op some_op(Random* r, std::map<uint64_t, uint64_t>* ids) {
  const uint64_t session = 1 + r->below(4);
  switch (r->below(12)) {
    case 0:
      return new_session(1 + r->below(6), 100'000);
    case 1:
      if (r->below(8) != 0) break;
      return CloseSession{SessionNum(session)};
    case 2:
      return Presence{{SessionNum(session)}, {SessionNum(1 + r->below(4))}};
    case 3:
      return Tick{};
    default:
      break;
  }
  const uint64_t to = 1 + r->below(4);
  const std::string texts[] = {"line a", "no thanks", "push " + std::to_string(to) + " x", "list",
                               "alarm " + std::to_string(20 * r->below(40))};
  Command command = cmd(session, ++(*ids)[session], texts[r->below(5)], 1, 1);
  if (r->below(3) == 0)
    command.name = std::make_shared<const CommandName>(
        CommandName{{}, Bytes::copy(std::to_string(r->below(12))), 10'000, 0});
  return command;
}

}  // namespace

RC_GTEST_PROP(Apart, GivesTheSameRepliesAsAnInlineService, (uint64_t seed)) {
  Random random(seed);
  Rig log, together;
  log.apply({RaiseLevel{3}, CreateService{"clock", "org.test.alarm", 1, true}});
  together.apply({RaiseLevel{3}, CreateService{"clock", "org.test.alarm", 1, false}});
  std::vector<std::unique_ptr<Copy>> copies;
  for (int i = 0; i < 2; ++i) copies.push_back(std::make_unique<Copy>(log.machine.beginnings()[0]));
  std::map<uint64_t, uint64_t> ids;
  Told told, expected;
  std::map<uint64_t, std::vector<std::string>> pushed, expected_pushes;
  const auto take = [&] {
    note(log.out, &told);
    note(log.out, &pushed);
    for (auto& copy : copies)
      for (const Work& work : log.out.work) copy->todo.push_back(work.entry);
  };
  const auto answer = [&](Copy& copy) {
    const bool may_fail = fails_in > 0;
    for (const Answers& part : copy.step()) {
      log.apply({part});
      take();
    }
    if (!may_fail || fails_in > 0) return;
    RC_ASSERT(!copy.machine.apply(copy.todo.front(), &copy.out).is_ok());
    RC_ASSERT(!copy.machine.begin_snapshot().is_ok());
    const Index reached = copy.machine.applied();
    copy.restart(log.machine.beginnings()[0]);
    while (copy.machine.applied() < reached) (void)copy.step();
  };
  for (int i = 0; i < 120; ++i) {
    log.now_ms = together.now_ms = together.now_ms + static_cast<int64_t>(random.below(20));
    std::vector<Op> ops;
    for (uint64_t n = 1 + random.below(4); n > 0; --n) ops.push_back(some_op(&random, &ids));
    log.apply(ops);
    take();
    together.apply(ops);
    note(together.out, &expected);
    note(together.out, &expected_pushes);
    // Either replica's replies may be logged first. Those of the other one then change nothing.
    for (uint64_t n = random.below(6); n > 0; --n) {
      if (random.below(4) == 0) fails_in = static_cast<int>(1 + random.below(4));
      answer(*copies[random.below(2)]);
      fails_in = 0;
    }
    if (random.below(20) == 0) {  // a member restarts, from a snapshot
      const std::string bytes = bytes_of(log.machine);
      RC_ASSERT(log.machine.restore(reader_of(bytes)).is_ok());
      RC_ASSERT(bytes_of(log.machine) == bytes);
      copies[0] = std::make_unique<Copy>(log.machine.beginnings()[0]);
    }
    if (random.below(20) == 0 && copies[1]->todo.empty() && copies[0]->todo.empty() &&
        copies[1]->machine.applied()) {
      const std::string base = bytes_of(copies[1]->machine);
      log.machine.advance(ServiceNum(1), copies[1]->machine.applied(), Bytes::copy(base));
      RC_ASSERT(log.machine.beginnings()[0].work.empty());
    }
  }
  for (auto& copy : copies)
    while (!copy->todo.empty()) answer(*copy);
  // A session that has ended in the meantime gets no replies.
  const auto is_there = [&](uint64_t session) {
    return log.machine.session(SessionNum(session)).has_value();
  };
  for (const auto& [command, what] : expected) {
    const auto it = told.find(command);
    if (it == told.end())
      RC_ASSERT(!is_there(command.first));
    else
      RC_ASSERT(it->second == what);
  }
  for (const auto& [session, all] : expected_pushes) {
    const std::vector<std::string>& had = pushed[session];
    RC_ASSERT(had.size() == all.size() || (!is_there(session) && had.size() < all.size()));
    RC_ASSERT(std::equal(had.begin(), had.end(), all.begin()));
  }
  for (auto& copy : copies)
    RC_ASSERT(copy->machine.query(ServiceNum(1), SessionNum(1), {}).data.str() == together.lines());
}

TEST(Apart, AnSqlServiceIsNotifiedOnlyOfItsWriters) {
  Rig log;
  const auto work_after = [&](const Op& op) {
    const std::string bytes = bytes_of(log.machine);
    EXPECT_TRUE(log.machine.restore(reader_of(bytes)).is_ok());
    log.apply({op});
    return log.out.work.size();
  };
  log.apply({RaiseLevel{kLevelEarly}, CreateService{"old", "org.raftcs.sql", 1, true}});
  EXPECT_EQ(work_after(new_session(1)), 1u) << "as on members of earlier releases";
  log.apply({RaiseLevel{kLevelWriters}, CreateService{"new", "org.raftcs.sql", 1, true}});
  EXPECT_EQ(work_after(CloseSession{SessionNum(1)}), 1u) << "the old service knows it";
  for (const Op& op : std::vector<Op>{new_session(2), new_session(3), Tick{},
                                      Presence{{}, {SessionNum(2)}}, CloseSession{SessionNum(2)}})
    EXPECT_EQ(work_after(op), 0u);
  EXPECT_EQ(work_after(cmd(3, 1, "x", 1, 1)), 1u);
  EXPECT_EQ(work_after(CloseSession{SessionNum(3)}), 1u);
}

TEST(Apart, AnSqlServiceRepliesAndPushesToItsWriters) {
  raftcs_sm_type_t type = *clock_type();
  type.id = "org.raftcs.sql";
  Rig log;
  log.apply({RaiseLevel{kLevelWriters}, new_session(1), CreateService{"db", type.id, 1, true},
             new_session(2), new_session(3)});
  log.apply({cmd(1, 1, "line a", 1, 1), cmd(2, 1, "push 1 x", 1, 1)});
  Copy copy(log.machine.beginnings()[0]);
  copy.types.add(&type);
  (void)copy.step();
  log.apply({copy.step().at(0)});
  ASSERT_EQ(log.out.replies.size(), 2u);
  ASSERT_FALSE(log.out.pushes.empty());
  EXPECT_EQ(log.out.pushes.back().session, SessionNum(1));
  EXPECT_EQ(copy.machine.sessions().size(), 2u);
  for (const size_t ticks : {1u, 0u}) {  // kIdleTickNs
    log.now_ms += 60'000;
    log.apply({Touch{}});
    EXPECT_EQ(log.out.work.size(), ticks);
  }
}

// kAnswerPartBytes
TEST(Apart, LargeAnswersComeInParts) {
  Rig log;
  log.apply({RaiseLevel{2}, CreateService{"notes", "org.test.scribe", 1, true}, new_session(1)});
  Copy one(log.machine.beginnings()[0]), other(log.machine.beginnings()[0]);
  const std::string large(700'000, 'x');
  std::vector<Op> ops;
  for (uint64_t id = 1; id <= 5; ++id) ops.emplace_back(cmd(1, id, large, 1, 1));
  log.apply(ops);
  for (Copy* copy : {&one, &other}) copy->todo.push_back(log.out.work.at(0).entry);
  while (one.todo.size() > 1) (void)one.step();
  while (other.todo.size() > 1) (void)other.step();
  const std::vector<Answers> mine = one.step(), theirs = other.step();
  ASSERT_EQ(mine.size(), 3u);
  // The leader dies after its first part. The next one sends all, and an old part arrives late.
  Told told;
  const auto say = [&](const Answers& part) {
    log.apply({part});
    note(log.out, &told);
    return log.out.answers_taken.size();
  };
  EXPECT_EQ(say(mine[1]), 0u) << "out of order";
  EXPECT_EQ(say(mine[0]), 1u);
  EXPECT_EQ(told.size(), 2u);
  const std::string bytes = bytes_of(log.machine);
  EXPECT_TRUE(log.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(say(theirs[0]), 0u);
  EXPECT_EQ(say(theirs[1]), 1u);
  EXPECT_EQ(say(mine[1]), 0u);
  EXPECT_EQ(say(theirs[2]), 1u);
  EXPECT_EQ(told.size(), 5u);
  EXPECT_TRUE((told[{1, 5}].ends_with(large)));
  Answers late = mine[0];
  late.refused = true;
  EXPECT_EQ(say(late), 0u);
}

TEST(Apart, SnapshotsKeepReplyDigestsUntilACheckpointCoversThem) {
  for (const uint32_t level : {kLevelWriters, kLevelDigests}) {
    Rig log;
    log.apply({RaiseLevel{level}, CreateService{"c", "org.test.alarm", 1, true}, new_session(1)});
    for (uint64_t id = 1; id <= 2; ++id) log.apply({cmd(1, id, "line a", 1, 1)});
    Copy copy(log.machine.beginnings()[0]);
    std::vector<uint64_t> digests;
    while (!copy.todo.empty())
      for (const Answers& answers : copy.step()) {
        digests.push_back(digest_of(answers));
        log.apply({answers});
      }
    const auto logged = [&] {
      std::vector<uint64_t> all;
      const Beginning from = log.machine.beginnings()[0];
      for (const AnswersTaken& taken : from.logged) all.push_back(taken.digest);
      return all;
    };
    ASSERT_GE(digests.size(), 2u);
    EXPECT_EQ(logged(), digests);
    const std::string bytes = bytes_of(log.machine);
    ASSERT_TRUE(log.machine.restore(reader_of(bytes)).is_ok());
    EXPECT_EQ(bytes_of(log.machine), bytes);
    EXPECT_EQ(logged(), level < kLevelDigests ? std::vector<uint64_t>() : digests);
    if (level < kLevelDigests) continue;
    log.machine.advance(ServiceNum(1), Index(2), Bytes());
    EXPECT_EQ(logged(), std::vector<uint64_t>{digests.back()});
  }
}

TEST(Apart, ASkipKeepsThePushOfATimerInItsEntry) {
  for (const uint32_t level : {kLevelWriters, kLevelSkips}) {
    Rig log;
    log.apply({RaiseLevel{level}, CreateService{"c", "org.test.alarm", 1, true}, new_session(1)});
    std::map<uint64_t, std::vector<std::string>> pushed;
    const auto replay = [&] {
      for (Copy copy(log.machine.beginnings()[0]); !copy.todo.empty();)
        for (const Answers& answers : copy.step()) note(log.apply({answers}), &pushed);
    };
    log.apply({cmd(1, 1, "alarm 20", 1, 1)});
    replay();
    pushed.clear();
    log.now_ms = 20;
    log.apply({Tick{}, cmd(1, 2, "push 1 x", 1, 1)});
    Answers skip;
    skip.service = ServiceNum(1);
    skip.entry = log.machine.applied();
    skip.refused = true;
    EXPECT_EQ(log.apply({skip}).replies.at(0).cause, RefusalCause::skipped);
    EXPECT_EQ(log.apply({skip}).refusals_in_vain.size(), 1u);
    const std::string bytes = bytes_of(log.machine);
    ASSERT_TRUE(log.machine.restore(reader_of(bytes)).is_ok());
    replay();
    replay();  // by the next leader
    std::vector<std::string> expected;
    if (level >= kLevelSkips) expected.emplace_back("rang 20");
    EXPECT_EQ(pushed[1], expected);
  }
}

}  // namespace raftcs::rsm::testing::TEST_FILE
