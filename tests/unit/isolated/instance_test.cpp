// An isolated state machine behaves like an in-process one, whatever happens to its process.
#include "isolated/instance.hpp"

#include <atomic>
#include <random>
#include <thread>
#include <utility>

#include "../../../plugins/common/msgpack_lite.hpp"
#include "sys/clock.hpp"
#include "twins.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

std::vector<std::string> samples(const std::string& plugin) {
  std::ifstream in(std::string(RAFTCS_SOURCE_DIR) + "/tests/interface/plugin/" + plugin +
                   "_commands.hex");
  std::vector<std::string> all;
  for (std::string line; std::getline(in, line);) {
    std::string bytes;
    for (size_t i = 0; i + 1 < line.size(); i += 2)
      bytes += static_cast<char>(std::stoi(line.substr(i, 2), nullptr, 16));
    if (!bytes.empty()) all.push_back(bytes);
  }
  return all;
}

std::string sum(const std::string& version) {
  return built("plugins-hostile/sum_" + version + ".so");
}

struct Apart : Options {
  Apart() { files = {"*"}; }
};

void expect_equal(Node& a, Node& b) {
  EXPECT_EQ(a.machine.state_hash(), b.machine.state_hash());
  EXPECT_EQ(a.machine.digest(), b.machine.digest());
  EXPECT_EQ(a.machine.next_timer(), b.machine.next_timer());
}

// Runs every kind of call on both nodes: commands, refusals, pushes, timers, session ends and
// iteration over sessions.
void run_same_workload(const std::string& plugin, Node& inside, Node& apart,
                       const std::function<void()>& more) {
  std::mt19937 random(7);
  const std::vector<std::string> commands = samples(plugin);
  ASSERT_FALSE(commands.empty());
  const rsm::Capabilities worker{{"queue.capacity", "9"}, {"queue.worker", "*"}};
  for (Node* node : {&inside, &apart}) node->begin("org.raftcs." + plugin, worker);
  for (int entry = 0; entry < 150; ++entry) {
    std::vector<std::pair<std::string, uint64_t>> chosen;
    for (auto n = random() % 8; n > 0; --n)
      chosen.emplace_back(commands[random() % commands.size()], 1 + random() % 3);
    const bool gone = entry % 10 == 5;
    for (Node* node : {&inside, &apart}) {
      std::vector<rsm::Op> ops{rsm::Tick{}};
      for (const auto& [payload, session] : chosen) ops.push_back(node->command(payload, session));
      if (gone) ops.push_back(rsm::Presence{{}, {SessionNum(2)}});
      if (entry == 140) ops.push_back(rsm::CloseSession{SessionNum(3)});
      const Status status = node->apply(ops);
      ASSERT_TRUE(status.is_ok()) << status.text();
    }
    ASSERT_EQ(inside.machine.state_hash(), apart.machine.state_hash()) << "entry " << entry;
    ASSERT_EQ(inside.out.pushes.size(), apart.out.pushes.size());
    more();
  }
  expect_equal(inside, apart);
  EXPECT_EQ(inside.snapshot(), apart.snapshot(10));
}

}  // namespace

TEST(Instance, BehavesLikeAnInProcessStateMachine) {
  for (const std::string plugin : {"counter", "kv", "queue"}) {
    Node inside(built("plugins-out/" + plugin + ".so"), {}, false);
    Node apart(built("plugins-out/" + plugin + ".so"), Apart());
    EXPECT_TRUE(children().empty()) << "who told what is in the file is gone";
    run_same_workload(plugin, inside, apart, [] {});
    EXPECT_EQ(children().size(), 1u);
    Node restored(built("plugins-out/" + plugin + ".so"), Apart());
    ASSERT_TRUE(restored.restore(inside.snapshot()).is_ok());
    kill_children();  // also the one that was just restored
    expect_equal(inside, restored);
  }
  EXPECT_TRUE(children().empty());
}

// The timer must be right whichever call finds that the process has died.
TEST(Instance, KeepsItsTimerAcrossProcessKills) {
  Node inside(built("plugins-out/queue.so"), {}, false);
  Node apart(built("plugins-out/queue.so"), Apart());
  int entries = 0, with_timer = 0;
  run_same_workload("queue", inside, apart, [&] {
    if (++entries % 5 != 0) return;
    with_timer += inside.machine.next_timer() != LogTime::never() ? 1 : 0;
    kill_children();
    expect_equal(inside, apart);
  });
  EXPECT_GT(with_timer, 0);
}

// Bounds::kept_bytes and call_bytes are so small that the journal takes snapshots too.
TEST(Instance, LosesNothingAndDoublesNothingWhenItsProcessIsKilled) {
  for (const std::string plugin : {"kv", "queue"}) {
    Node inside(built("plugins-out/" + plugin + ".so"), {}, false);
    Apart options;
    options.bounds.kept_bytes = 50'000;
    options.bounds.call_bytes = 1'000;
    Node apart(built("plugins-out/" + plugin + ".so"), options);
    std::atomic<bool> over{false};
    std::atomic<int> kills{0}, entries{0};
    std::thread killer([&] {  // kills up to three times per call; a late kill hits the next call
      std::mt19937 random(11);
      for (int in_this = 0, entry = 0; !over;) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1 + random() % 12));
        if (std::exchange(entry, entries.load()) != entries) in_this = 0;
        if (++in_this > 3) continue;
        kill_children();
        ++kills;
      }
    });
    run_same_workload(plugin, inside, apart, [&] {
      ++entries;
      while (kills * 10 < entries) std::this_thread::yield();
    });
    over = true;
    killer.join();
    EXPECT_GE(kills, 15);
    EXPECT_NE(apart.log.find("was killed by signal 9"), std::string::npos);
  }
}

// The state is transferred in parts of kPartBytes and kBufferedBytesMax.
TEST(Instance, SnapshotsAndRestoresALargeState) {
  Node inside(built("plugins-out/kv.so"), {}, false);
  Node apart(built("plugins-out/kv.so"), Apart());
  for (Node* node : {&inside, &apart}) {
    node->begin("org.raftcs.kv");
    for (int i = 0; i < 40; ++i) {
      msgpack_lite::Writer put;
      put.array(3).text("put").bytes("k" + std::to_string(i)).bytes(std::string(90'000, 'x'));
      node->call(put.str());
    }
  }
  expect_equal(inside, apart);
  const std::string state = apart.snapshot();
  EXPECT_GT(state.size(), 2u << 20);
  EXPECT_EQ(state, inside.snapshot());
  Node restored(built("plugins-out/kv.so"), Apart());
  ASSERT_TRUE(restored.restore(state).is_ok());
  kill_children();
  expect_equal(inside, restored);
}

// The snapshot arrives in parts of kSavedPartBytes, and holds the state as of its start.
TEST(Instance, WritesASnapshotConcurrentlyWithLaterCalls) {
  for (const std::string plugin : {"plugins-out/kv.so", "plugins-hostile/sum_1.so"}) {
    const bool is_kv = plugin == "plugins-out/kv.so";  // sum's snapshots are not concurrent
    const auto command = [&](int i) {
      msgpack_lite::Writer put;
      put.array(3).text("put").bytes("k" + std::to_string(i)).bytes(std::string(900'000, 'x'));
      return is_kv ? put.str() : std::to_string(i);
    };
    Node inside(built(plugin), {}, false), apart(built(plugin), Apart());
    for (Node* node : {&inside, &apart}) {
      node->begin(is_kv ? "org.raftcs.kv" : "org.test.sum");
      for (int i = 1; i <= 4; ++i) node->call(command(i));
    }
    const std::string before = inside.snapshot();
    const auto snapshot = apart.machine.begin_snapshot();
    ASSERT_TRUE(snapshot.is_ok()) << snapshot.status().text();
    for (Node* node : {&inside, &apart})
      for (int i = 3; i <= 8; ++i) node->call(command(i));
    std::string written;
    ASSERT_TRUE(Node::write(**snapshot, &written).is_ok());
    EXPECT_TRUE(written == before) << written.size() << " and " << before.size() << " bytes";
    for (int i = 0; i < 2; ++i) {  // a new process starts from that snapshot
      kill_children();
      for (Node* node : {&inside, &apart}) node->call(command(9));
      expect_equal(inside, apart);
    }
  }
}

TEST(Instance, AKillDuringASnapshotLosesOnlyTheSnapshot) {
  Node node(sum("1"), Apart());
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  auto snapshot = node.machine.begin_snapshot();
  ASSERT_TRUE(snapshot.is_ok());
  kill_children();
  std::string bytes;
  const Status written = Node::write(**snapshot, &bytes);  // it may finish before the kill
  EXPECT_TRUE(written.is_ok() ||
              written.text().find("wrote an incomplete snapshot") != std::string::npos)
      << written.text();
  EXPECT_EQ(node.call("6"), "11");
  EXPECT_FALSE(node.snapshot().empty());
}

// Replies over kSmallReplyBytes, or over kBufferedBytesMax in total, are sent before the call ends.
TEST(Instance, ReturnsLargeReplies) {
  Node inside(sum("leaks"), {}, false);
  Node apart(sum("leaks"), Apart());
  for (Node* node : {&inside, &apart}) {
    node->begin("org.test.sum");
    std::vector<rsm::Op> all;
    for (uint64_t i = 0; i < 24; ++i) all.push_back(node->command("long", 1 + i % 3));
    ASSERT_TRUE(node->apply(all).is_ok());
    EXPECT_EQ(node->out.replies.at(23).data.size(), 90'000u);
    kill_children();
    EXPECT_EQ(node->call("5"), "5");
  }
  expect_equal(inside, apart);
}

// Sessions are transferred in batches of kSessionsMax.
TEST(Instance, WalksOverManySessions) {
  Node node(sum("leaks"), Apart());
  node.begin("org.test.sum");
  std::vector<rsm::Op> more;
  for (uint32_t i = 0; i < 600; ++i) {
    Uuid id;
    std::memcpy(id.bytes.data() + 4, &i, sizeof i);
    id.bytes[0] = 9;
    more.push_back(rsm::CreateSession{id, id, 1000, {{"kind", std::to_string(i)}}});
  }
  ASSERT_TRUE(node.apply(more).is_ok());
  EXPECT_EQ(node.call("who"), "603");
  kill_children();  // the new process replays the call, though the sessions have changed
  ASSERT_TRUE(node.apply({rsm::CloseSession{SessionNum(2)}}).is_ok());
  EXPECT_EQ(node.call("who"), "602");
}

// Tests kExternalKillsMax. Bounds::pause_ms is 0 to keep the test fast.
TEST(Instance, ACallWhoseProcessIsAlwaysKilledFails) {
  Apart options;
  options.bounds.pause_ms = 0;
  Node node(sum("2_hangs"), options);
  node.begin("org.test.sum");
  std::atomic<bool> over{false};
  std::thread killer([&] {
    while (!over) kill_children();
  });
  const std::string said = node.call("die");
  over = true;
  killer.join();
  EXPECT_NE(said.find("signal 9 (Killed); that was crash 20 in this call"), std::string::npos)
      << said;
}

// kOwnCrashesMax
TEST(Instance, ACommandThatCrashesItsProcessTwiceFails) {
  Node node(sum("dies"), Apart());
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  const std::string said = node.call("die");
  EXPECT_NE(said.find("service 's' (org.test.sum) failed in apply at entry 6: PLUGIN_FAILED "
                      "(status -502: the state machine has failed or stalled), the "
                      "plugin process was killed by signal 6 (Aborted)"),
            std::string::npos)
      << said << node.log;
  EXPECT_NE(said.find("; that was crash 2 in this call"), std::string::npos) << said;
  EXPECT_NE(node.log.find("a new process replays 4 calls"), std::string::npos) << node.log;
}

TEST(Instance, AHungCallTimesOut) {
  Apart options;
  options.timeout_ns = 1500 * kNsPerMs;  // enough for each start on a busy machine
  Node node(sum("2_hangs"), options);
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  const std::string said = node.call("die");
  EXPECT_NE(said.find("had not answered for 1500 ms"), std::string::npos) << said;
}

TEST(Instance, ATypeMayAskForLessTime) {  // call_timeout_ms
  Node node(sum("hurries"), Apart());
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  const std::string said = node.call("die");
  EXPECT_NE(said.find("had not answered for 2000 ms"), std::string::npos) << said;
}

TEST(Instance, ContinuesWhenItsProcessIsKilledAroundAQuery) {
  Node node(sum("1"), Apart());
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  kill_children();
  EXPECT_EQ(node.machine.query(ServiceNum(1), SessionNum(), Bytes::copy("")).data.str(), "5");
  kill_children();
  EXPECT_EQ(node.call("6"), "11");
}

// An inline service has no replica that would kill its process when the server stops.
TEST(Instance, ACancelledCallDoesNotWaitForItsTimeout) {
  Node node(sum("1"), Apart());
  node.begin("org.test.sum");
  for (const pid_t child : children()) kill(child, SIGSTOP);
  node.loader.cancel_calls();
  const std::string said = node.call("1");
  EXPECT_NE(said.find("the call was cancelled"), std::string::npos) << said;
  EXPECT_TRUE(children().empty());
}

TEST(Instance, AnswersABatchOfQueriesUpToOneThatFails) {
  Node node(built("plugins-hostile/faulty.so"), Apart());
  node.begin("org.test.faulty");
  EXPECT_EQ(node.call(""), "1");
  std::vector<std::pair<SessionNum, Bytes>> batch(100);
  batch[90].second = Bytes::copy("throw");
  size_t calls = 0;
  for (std::vector<rsm::QueryResult> results(1); !results.empty(); ++calls) {
    results = node.machine.query_batch(ServiceNum(1), batch);
    for (const rsm::QueryResult& result : results) EXPECT_EQ(result.data.str(), "1");
    batch.erase(batch.begin(), batch.begin() + std::ssize(results));
  }
  EXPECT_EQ(batch.size(), 10u);
  EXPECT_LT(calls, 45u);
  EXPECT_EQ(node.call(""), "2");
}

// Concurrent queries reach the plugin process on separate IPC channels.
TEST(Instance, AnswersConcurrentQueries) {
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  const auto begin = [&](const std::string& text) {
    return apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(text));
  };
  const auto ask = [&](const rsm::QueryBeside& query) {
    const rsm::QueryResult result = query({60 * kNsPerSecond, [] { return false; }});
    return result.status.is_ok() ? result.data.str() : result.status.text();
  };
  EXPECT_EQ(apart.call("one"), "1");
  ASSERT_TRUE(begin(""));
  EXPECT_EQ(ask(begin("")), "1");
  EXPECT_EQ(apart.call("two"), "2");
  EXPECT_EQ(ask(begin("")), "2");
  EXPECT_EQ(children().size(), 1u);
  const rsm::QueryBeside before = begin("");
  EXPECT_EQ(ask(before), "2");
  kill_children();
  EXPECT_EQ(before({kNsPerSecond, [] { return false; }}).status.code(), RAFTCS_ERR_BUSY);
  EXPECT_EQ(ask(begin("")), "2");  // a new process replays the calls
}

// Queries queued after one that runs longer than kHoldUpNs are returned before that one finishes.
TEST(Instance, AnswersSeveralQueriesTogether) {
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  apart.call("one");
  const auto ask = [&](const std::vector<const char*>& texts, std::vector<int>* order) {
    std::vector<rsm::QueryBeside> queries;
    for (const char* text : texts)
      queries.push_back(
          apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(text)));
    std::vector<const rsm::QueryBeside*> all;
    for (const rsm::QueryBeside& query : queries) all.push_back(&query);
    std::vector<std::string> answers(texts.size());
    const Mono until = sys::mono_in_ms(1000);
    rsm::QueryBeside::run_all(all, {kNsPerSecond, [until] { return sys::mono_now() >= until; }},
                              [&](size_t i, std::optional<rsm::QueryResult>&& result) {
                                order->push_back(static_cast<int>(i));
                                if (!result)
                                  answers[i] = "not run";
                                else if (result->status.is_ok())
                                  answers[i] = result->data.str();
                                else
                                  answers[i] = std::to_string(result->status.code());
                              });
    return answers;
  };
  const std::string dropped = "not run";
  const auto answered = [&](size_t wanted) {  // on a busy machine, some are returned unrun
    std::vector<int> ignored;
    for (size_t done = 0; done < wanted;)
      for (const std::string& answer : ask({"", "", ""}, &ignored))
        if (answer != dropped) {
          EXPECT_EQ(answer, "1");
          ++done;
        }
  };
  answered(10);
  std::vector<int> order;
  EXPECT_EQ(
      ask({"hang", "", ""}, &order),
      (std::vector<std::string>{std::to_string(RAFTCS_ERR_RESOURCE_LIMIT), dropped, dropped}));
  EXPECT_EQ(order, (std::vector<int>{1, 2, 0}));
  answered(10);
}

TEST(Instance, RunsEachOfManySlowQueriesOnce) {
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  const rsm::Patience patience{60 * kNsPerSecond, [] { return false; }};
  const auto query = [&](const char* text) {
    return apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(text));
  };
  const rsm::QueryBeside quick = query(""), slow = query("slow");
  // On a busy machine, a quick query can take long too.
  for (int n = 0; n < 10'000 && quick.together_max() == 1; ++n) quick(patience);
  EXPECT_GT(quick.together_max(), 1u);
  EXPECT_EQ(slow(patience).data.str(), "1");
  for (size_t waiting = 32; waiting > 0;) {  // as the query threads do
    const std::vector batch(std::min(waiting, slow.together_max()), &slow);
    rsm::QueryBeside::run_all(batch, patience, [&](size_t, std::optional<rsm::QueryResult>&& done) {
      if (done) --waiting;
    });
  }
  EXPECT_EQ(slow(patience).data.str(), "34");
}

TEST(Instance, DeliversEarlierResultsBeforeASlowQueryFinishes) {  // kNapsFrom, kShortQueryNs
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  const auto query = [&](const char* text) {
    return apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(text));
  };
  const rsm::QueryBeside quick = query(""), hangs = query("hang");
  std::vector<const rsm::QueryBeside*> all(20, &quick);
  all.push_back(&hangs);
  size_t answered = 0, given_back = 0, passed_on = 0;
  bool is_given_up = false;
  const Mono until = sys::mono_in_ms(20'000);
  const rsm::Patience patience{kNsPerSecond,
                               [&] { return passed_on == 20 || sys::mono_now() >= until; },
                               [&] { passed_on = answered; }};
  rsm::QueryBeside::run_all(all, patience, [&](size_t, std::optional<rsm::QueryResult>&& result) {
    if (!result)
      ++given_back;
    else if (result->status.is_ok())
      ++answered;
    else
      is_given_up = true;
  });
  // On a busy machine a quick query can seem slow, and the queries after it are returned unrun.
  EXPECT_EQ(answered + given_back + (is_given_up ? 1 : 0), all.size());
  EXPECT_EQ(is_given_up, given_back == 0);
  EXPECT_TRUE(!is_given_up || passed_on == 20) << passed_on;
}

// Each query exceeds the channel's buffer, so the plugin answers the first while the others are
// still being sent.
TEST(Instance, LargeQueriesAndAnswersDoNotWaitForEachOther) {  // kChannelBatchBytesMax
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  const std::string large(2 << 20, 'x');
  const auto query = apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(large));
  const std::vector<const rsm::QueryBeside*> all(3, &query);
  std::vector<std::string> answers(all.size());
  rsm::QueryBeside::run_all(all, {60 * kNsPerSecond, [] { return false; }},
                            [&](size_t i, std::optional<rsm::QueryResult>&& result) {
                              answers[i] = !result                        ? "not run"
                                           : result->data.view() == large ? "answered"
                                                                          : result->status.text();
                            });
  EXPECT_EQ(answers, (std::vector<std::string>{"answered", "not run", "not run"}));
}

// A channel whose query still runs is not reused. A process without a free channel is replaced.
TEST(Instance, ReplacesItsProcessWhenAllItsQueriesHang) {
  Node apart(built("plugins-hostile/queries.so"), Apart());
  apart.begin("org.test.queries");
  apart.call("one");
  for (int n = 0; n < 4; ++n) {  // kLinesMax
    const auto query =
        apart.machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy("hang"));
    ASSERT_TRUE(query);
    int asked = 0;
    EXPECT_EQ(query({kNsPerSecond, [&] { return ++asked > 2; }}).status.code(),
              RAFTCS_ERR_RESOURCE_LIMIT);
  }
  const std::vector<pid_t> hung = children();
  const auto query = apart.machine.query_beside(ServiceNum(1), SessionNum(1), {});
  ASSERT_TRUE(query);
  EXPECT_TRUE(query({kNsPerSecond, [] { return false; }}).status.is_ok());
  EXPECT_NE(children(), hung);
  EXPECT_NE(apart.log.find("all queries hang"), std::string::npos);
}

}  // namespace raftcs::isolated::TEST_FILE
