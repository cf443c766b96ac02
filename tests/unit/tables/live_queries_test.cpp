// live_queries_test.cpp: which writes wake a watcher, and which watchers share a run.
#include "tables/scheduler/live_queries.hpp"

#include "base/prng.hpp"
#include "rig.hpp"

namespace raftcs::tables::test {
namespace {

class Watched : public testing::Test {
 protected:
  void watch(uint64_t id, std::string_view known = {}, std::string_view payload = "call") {
    live_.add(id, {.call = {.session = SessionNum(id), .payload = Bytes::copy(payload)},
                   .digest = known.empty() ? 0 : digest_of({.reply = Bytes::copy(known)}),
                   .min_index = applied_,
                   .until = now_ + 5 * kNsPerSecond});
  }
  void write(std::string_view key) {
    applied_ = applied_.next();
    pass(0);
    std::string keys;
    store::list_key(&keys, key);
    live_.wrote(keys);
  }
  void pass(int64_t seconds) {
    now_ = now_ + seconds * kNsPerSecond;
    live_.set_position(applied_, now_);
  }
  static CallResult result_of(std::string_view reply, bool depends_on_caller = false) {
    ReadSet reads;
    reads.add("b", "d");
    return {.reply = Bytes::copy(reply),
            .depends_on_caller = depends_on_caller,
            .reads = reads.encode()};
  }
  size_t run_all(const CallResult& result) {
    const std::vector<LiveQueries::Run> runs = live_.step();
    for (const LiveQueries::Run& run : runs) live_.ran(run.id, result, applied_);
    return runs.size();
  }
  std::string answers() {
    std::string text;
    for (const LiveQueries::Answer& each : live_.take_answers())
      text += std::to_string(each.waiter) +
              std::array{"", "", "?", "!"}.at(static_cast<size_t>(each.kind)) +
              each.result.reply.str();
    return text;
  }

  LiveQueries live_{10'000};
  Index applied_;
  Mono now_;
};

TEST_F(Watched, EqualCallsRunOnceForEachChange) {
  watch(1);
  watch(2, "x");
  EXPECT_EQ(run_all(result_of("x")), 1U);
  watch(3);
  EXPECT_EQ(answers(), "1x3x");
  for (const char* key : {"a", "d"}) write(key);
  EXPECT_EQ(run_all({}), 0U);
  write("b");
  EXPECT_EQ(run_all(result_of("x")), 1U);
  EXPECT_EQ(answers(), "");
  pass(5);
  EXPECT_EQ(run_all({}), 0U);
  EXPECT_EQ(answers(), "2");
  pass(5);
  run_all({});
  EXPECT_TRUE(live_.empty());
}

TEST_F(Watched, AResultForManyWaitersTakesSeveralSteps) {
  constexpr size_t kWaiters = 3 * kWatchWorkPerStep;
  for (size_t id = 1; id <= kWaiters; ++id) watch(id);
  run_all(result_of("x"));
  size_t answered = 0;
  for (; live_.next() <= now_; live_.step()) {
    const size_t now_answered = live_.take_answers().size();
    EXPECT_LE(now_answered, size_t{kWatchWorkPerStep});
    answered += now_answered;
  }
  EXPECT_EQ(answered, kWaiters);
}

TEST_F(Watched, ARepeatingWaiterLearnsOfAWriteBetweenItsSteps) {
  const auto repeat = [this](uint64_t id, uint64_t digest) {
    live_.add(id, {.digest = digest, .until = now_ + kNsPerSecond, .repeats = true});
    run_all(result_of("x"));
    return live_.take_answers();
  };
  const uint64_t first = repeat(1, 0).at(0).digest;
  write("b");
  const uint64_t second = repeat(2, first).at(0).digest;
  write("a");
  EXPECT_TRUE(repeat(3, second).empty());
  write("c");
  run_all(result_of("x"));
  EXPECT_EQ(answers(), "3x");
}

TEST_F(Watched, AWriteDuringARunCausesAnother) {
  watch(1);
  const LiveQueries::CallId run = live_.step().at(0).id;
  write("c");
  watch(2);
  live_.ran(run, result_of("x"), Index());
  EXPECT_EQ(answers(), "1x");
  run_all(result_of("y"));
  EXPECT_EQ(answers(), "2y");
}

TEST_F(Watched, ADeploymentDiscardsARun) {
  watch(1);
  const LiveQueries::CallId run = live_.step().at(0).id;
  live_.outdate_all();
  live_.ran(run, result_of("x"), applied_);
  run_all(result_of("y"));
  EXPECT_EQ(answers(), "1y");
}

TEST_F(Watched, AResultThatDependsOnItsCallerIsNotShared) {
  watch(1);
  watch(2);
  run_all(result_of("x", true));
  for (const LiveQueries::Run& run : live_.step())
    live_.ran(run.id, result_of(to_string(run.call.session), true), applied_);
  EXPECT_EQ(answers(), "1122");
}

TEST_F(Watched, ALostWorkerFailsAllWatchersAndIsRetriedLater) {
  watch(1);
  watch(2);
  live_.lost_worker(live_.step().at(0).id, failed_call("lost"));
  EXPECT_EQ(answers(), "1lost2lost");
  live_.add(3, {.call = {.payload = Bytes::copy("call")},
                .digest = digest_of(failed_call("lost")),
                .until = Mono::never()});
  write("b");
  EXPECT_EQ(run_all({}), 0U);
  pass(3);
  run_all(result_of("x"));
  EXPECT_EQ(answers(), "3x");
}

TEST_F(Watched, AWaiterForASlowRunMustAskAgain) {
  watch(1);
  const LiveQueries::CallId run = live_.step().at(0).id;
  pass(2);
  run_all({});
  EXPECT_EQ(answers(), "1?");
  EXPECT_FALSE(live_.has_waiters(run));
}

TEST_F(Watched, AFirstResultIsRecent) {
  watch(1, "x");
  run_all(result_of("x"));
  pass(2);
  watch(2);
  run_all(result_of("y"));
  EXPECT_EQ(answers(), "1y2y");
}

TEST_F(Watched, MemoryIsBounded) {
  const std::string large(6000, 'x');
  watch(1, "", large);
  EXPECT_EQ(answers(), "1!");
  for (const uint64_t id : {2U, 3U}) {
    watch(id);
    EXPECT_EQ(run_all(result_of(large)), 1U);
    EXPECT_EQ(answers(), std::to_string(id) + large);
    EXPECT_LT(live_.counts().bytes, 2000U);
  }
}

TEST(ReadSets, WideningMissesNoKey) {
  ReadSet reads;
  for (int key = 0; key < 20'000; ++key) reads.add_key(std::to_string(key));
  reads = ReadSet::decode(reads.encode());
  EXPECT_TRUE(reads.is_widened() && reads.ranges().size() <= kReadRangesMax &&
              !reads.contains("a"));
  for (int key = 0; key < 20'000; ++key) ASSERT_TRUE(reads.contains(std::to_string(key)));
  EXPECT_TRUE(ReadSet::decode({}).contains("a"));
}

TEST(ReadSets, HaveAbsentKeysAndScansUpToWhereTheyStopped) {
  const auto rows = store::Store::create().value();
  for (const char* key : {"c", "e", "n", "p"}) ASSERT_TRUE(rows->put(key, "").is_ok());
  Overlay overlay;
  overlay.rebase(rows->tree(), 0);
  overlay.record_reads();
  EXPECT_TRUE(overlay.first("b", "g") && overlay.last("m", "r") && !overlay.get("t") &&
              !overlay.first("w", "y"));
  const ReadSet reads = ReadSet::decode(overlay.take_reads());
  std::string read = "abcdefghijklmnopqrstuvwxyz";
  std::erase_if(read, [&reads](char key) { return !reads.contains({&key, 1}); });
  EXPECT_EQ(read, "bcpqtwx");
}

TEST(IntervalTrees, FindWhatASearchOfAllRangesFinds) {
  Prng random(1);
  IntervalTree tree;
  std::map<uint64_t, ReadSet::Range> ranges;
  for (int step = 0; step < 3000; ++step) {
    const uint64_t owner = random.below(200), low = random.between(100, 200);
    const auto [at, is_new] =
        ranges.insert({owner, {std::to_string(low), std::to_string(low + random.between(1, 20))}});
    if (is_new) {
      tree.insert(at->second.low, at->second.high, owner);
    } else {
      tree.erase(at->second.low, owner);
      ranges.erase(at);
    }
    const std::string key = std::to_string(random.between(100, 220));
    std::multiset<uint64_t> found, expected;
    tree.take_containing(key, [&found](uint64_t each) { found.insert(each); });
    for (const auto& [each, range] : ranges)
      if (range.low <= key && key < range.high) expected.insert(each);
    ASSERT_EQ(found, expected);
    for (const uint64_t each : found) ranges.at(each).high.clear();
  }
}

}  // namespace
}  // namespace raftcs::tables::test
