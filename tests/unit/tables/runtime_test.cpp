// What a method can do in a transaction, and what remains of it.
#include <set>

#include "base/prng.hpp"
#include "rig.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

raftcs_packed_t packed(const std::string& value) {
  return {value.empty() ? nullptr : value.data(), value.size()};
}

std::vector<std::string> scan(raftcs_txn_t* txn, const raftcs_range_t& range) {
  std::vector<std::string> keys;
  std::string last;
  for (raftcs_packed_t key{};
       txn->scan(txn, 0, &range, packed(last).data, last.size(), &key, nullptr) == RAFTCS_OK;)
    last = keys.emplace_back(static_cast<const char*>(key.data), key.len);
  return keys;
}

std::vector<std::string> fetch(raftcs_txn_t* txn, const raftcs_range_t& range, uint32_t rows_max) {
  std::vector<std::string> keys;
  raftcs_row_batch_t batch{
      sizeof batch, RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS, rows_max, 0, {}, {}, 0, 0, 0};
  while (batch.has_ended == 0 &&
         txn->fetch(txn, 0, &range, batch.last_key.data, batch.last_key.len, &batch) == RAFTCS_OK) {
    In in({static_cast<const char*>(batch.values.data), batch.values.len});
    EXPECT_LE(batch.count, rows_max);
    for (uint32_t i = 0; i < batch.count; ++i) keys.emplace_back(in.values(2)[0]);
    EXPECT_TRUE(in->at_end());
  }
  return keys;
}

TEST(Runtime, BatchesCrossPagesInBothDirections) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  rig.call([](raftcs_txn_t* txn) {
    for (int key = 0; key < 3000; ++key)
      Rig::put(txn, V(std::to_string(key)), V(std::string(500, 'x')));
  });
  rig.call([start = V("77"), stop = V("2900")](raftcs_txn_t* txn) {
    std::vector<std::string> expected;
    for (int key = 77; key < 2900; ++key) {
      const std::string raw = V(std::to_string(key));
      if (key % 500 < 30)
        txn->erase(txn, 0, raw.data(), raw.size());
      else
        expected.push_back(raw);
    }
    for (const uint32_t reverse : {0u, 1u}) {
      EXPECT_EQ(
          fetch(txn, {sizeof(raftcs_range_t), reverse, packed(start), packed(stop), {}}, 1000),
          expected);
      std::reverse(expected.begin(), expected.end());
    }
  });
}

TEST(Keys, SortAsTheirValuesDoAndDecodeExactly) {
  const Table table = parse_definition("table t: (bytes, int, uint64) -> int")->tables.at(0);
  const std::string texts[] = {"", {0}, {0, 0}, {0, 1}, {0, '\xff'}, "a", {'a', 0}, "aa", "\xff"};
  const int64_t numbers[] = {INT64_MIN, -65'537, -257, -256, -2, -1, 0, 1, 255, 256, INT64_MAX};
  std::string previous;
  for (const std::string& text : texts)
    for (const int64_t number : numbers)
      for (const uint64_t natural : {uint64_t{0}, uint64_t{1} << 63, UINT64_MAX}) {
        std::string value, decoded;
        Out(&value).array(3).bytes(text).integer(number).natural(natural);
        const std::string key = encode_key(table, value, KeyUse::whole).value();
        EXPECT_LT(std::exchange(previous, key), key);
        Out out(&decoded);
        decode_key(table, key, &out);
        EXPECT_EQ(decoded, value);
      }
}

TEST(Runtime, ScansAndCountsSeeAppliedProposedAndOwnWrites) {
  using Key = std::pair<int64_t, int64_t>;
  const auto encode = [](Key key) {
    return V("[" + std::to_string(key.first) + "," + std::to_string(key.second) + "]");
  };
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: (int, int) -> int", "after: int -> int"}));
  Prng random(1);
  const auto some = [&] { return static_cast<int64_t>(random.below(7)) - 3; };
  std::set<Key> model;
  const auto step = [&](raftcs_txn_t* txn) {
    const Key key{some(), some()};
    const std::string raw = encode(key);
    if (random.chance(0.45)) {
      Rig::put(txn, raw, V("1"));
      model.insert(key);
    } else {
      ASSERT_EQ(txn->erase(txn, 0, raw.data(), raw.size()) == RAFTCS_OK, model.erase(key) == 1);
    }
    const int64_t first = some(), start = some();
    const Key stop{some(), some()};
    const std::string bounds[] = {random.chance(0.3) ? V(std::to_string(start)) : "",
                                  random.chance(0.3) ? encode(stop) : "",
                                  random.chance(0.3) ? V(std::to_string(first)) : ""};
    const raftcs_range_t range{sizeof range, random.chance(0.5), packed(bounds[0]),
                               packed(bounds[1]), packed(bounds[2])};
    std::vector<std::string> expected;
    for (const Key& each : model)
      if ((bounds[0].empty() || each.first >= start) && (bounds[1].empty() || each < stop) &&
          (bounds[2].empty() || each.first == first))
        expected.insert(range.reverse != 0 ? expected.begin() : expected.end(), encode(each));
    ASSERT_EQ(fetch(txn, range, static_cast<uint32_t>(random.between(1, 9))), expected);
    ASSERT_EQ(scan(txn, range), expected);
    uint64_t count = 0;
    txn->count(txn, 0, &count);
    ASSERT_EQ(count, model.size());
  };
  for (int round = 0; round < 400; ++round) {
    const auto body = [&](raftcs_txn_t* txn) {
      const std::set<Key> before = model;
      for (uint64_t n = random.below(8); n > 0; --n) step(txn);
      if (!random.chance(0.2)) return;
      random.chance(0.5) ? txn->refuse(txn, 1, "no", 2) : txn->fail(txn, "bug", 3);
      model = before;
    };
    rig.propose(body, Call::Kind::command, V("[run]"));
    if (random.chance(0.2)) rig.apply();
  }
}

TEST(Runtime, AStringPrefixMatchesLongerKeysOnly) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: str -> int"}));
  for (const char* key : {"a", "ab", "abc", "ac", "b"}) ASSERT_EQ(rig.failure_of_put(key, "1"), "");
  rig.call([prefix = V("ab")](raftcs_txn_t* txn) {
    EXPECT_EQ(scan(txn, {sizeof(raftcs_range_t), 1, {}, {}, packed(prefix)}),
              (std::vector{V("abc"), V("ab")}));
  });
}

TEST(Runtime, ArgumentsAreCheckedAndCompletedBeforeTheMethodRuns) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({}, {"command f(a: uint8, b: int = -200, c: optional[int] = 2)"}));
  std::string seen;
  const auto body = [&](raftcs_txn_t* txn) {
    seen.assign(static_cast<const char*>(txn->argument_array.data), txn->argument_array.len);
    const raftcs_packed_t second = txn->arguments[1];
    EXPECT_EQ(std::string(static_cast<const char*>(second.data), second.len), V("-200"));
  };
  rig.call(body, "[f,1]");
  EXPECT_EQ(seen, V("[1,-200,2]"));
  rig.call(body, "[f,255,nil,nil]");
  EXPECT_EQ(seen, V("[255,-200,nil]"));
  seen.clear();
  const std::pair<const char*, std::string> mistakes[] = {{"[f]", "a is missing"},
                                                          {"[f,256]", "a: expected uint8"},
                                                          {"[f,-1]", "a: expected uint8"},
                                                          {"[f,x]", "a: expected uint8"},
                                                          {"[f,1,2,3,4]", "there are too many"}};
  for (const auto& [wrong, why] : mistakes)
    EXPECT_EQ(rig.call(body, wrong).reply.view(),
              "wrong arguments: " + why + "; expected f(a: uint8, b: int, c: optional[int])");
  for (const char* unknown : {"[g]", "[]", "f", "[1]"})
    EXPECT_EQ(rig.call(body, unknown).app_code, 1'000'001);
  EXPECT_EQ(seen, "");
}

TEST(Runtime, AnErrorFailsTheWholeCallEvenIfTheMethodIgnoresIt) {
  Rig rig;
  rig.limits = {10'000, 2000, 2};
  ASSERT_TRUE(rig.deploy({"t: str -> {text: str}"}));
  const auto row = [](size_t bytes) { return V("{text:" + std::string(bytes, 'x') + "}"); };
  const std::pair<Rig::Body, const char*> mistakes[] = {
      {[&](auto* txn) { Rig::put(txn, V("1"), row(1)); }, "a key of table 't' must be of type str"},
      {[&](auto* txn) { Rig::put(txn, V("k"), V("{text:1}")); }, "field 'text': expected a UTF-8"},
      {[&](auto* txn) { Rig::put(txn, V(std::string(1023, 'k')), row(1)); },
       "a key of table 't' has 1025 bytes, and the limit is 1024"},
      {[&](auto* txn) { Rig::put(txn, V("k"), row(2000)); }, "a row of table 't' has 2004 bytes"},
      {[&](auto* txn) {
         for (const char* key : {"a", "b", "c", "d", "e", "f"}) Rig::put(txn, V(key), row(1900));
       },
       "divide the work among several calls"},
      {[](auto* txn) {
         for (const char* name : {"a", "b", "c"}) txn->set_timer(txn, name, 1, 0, 1);
       },
       "its limit of 2 timers"},
      {[](auto* txn) { txn->reply(txn, "\x01", 1); }, "its result: expected nil"},
      {[](auto* txn) { txn->refuse(txn, 0, "", 0); }, "the code of a refusal"},
      {[](auto* txn) { txn->count(txn, 1, nullptr); }, "there is no table number 1"}};
  for (const auto& [mistake, message] : mistakes) {
    const CallResult result = rig.call([&, &wrong = mistake](raftcs_txn_t* txn) {
      Rig::put(txn, V("before"), row(1));
      txn->push(txn, 7, "p", 1);
      wrong(txn);
    });
    EXPECT_TRUE(result.has_failed && result.writes.empty() && result.pushes.empty()) << message;
    EXPECT_PRED2(has, result.reply.str(), message);
  }
  const auto write = [&](raftcs_txn_t* txn) { Rig::put(txn, V("k"), row(1)); };
  EXPECT_PRED2(has, rig.propose(write, Call::Kind::query, V("[look]")).reply.str(),
               "a query cannot write");
}

TEST(Runtime, AFailingTimerBacksOffAndHasNoEffectUntilItSucceeds) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  rig.call([](raftcs_txn_t* txn) {
    txn->set_timer(txn, "a", 1, RAFTCS_TIMER_AFTER, 9999);
    txn->set_timer(txn, "a", 1, RAFTCS_TIMER_AFTER, 500);
    txn->set_timer(txn, "b", 1, RAFTCS_TIMER_AT, 7000);
  });
  EXPECT_EQ(next_deadline_ms(rig.store->tree(), RAFTCS_TIMER_AT), 7000);
  const auto fire = [&rig](bool fails) {
    rig.now.cluster_ms = next_deadline_ms(rig.store->tree(), RAFTCS_TIMER_AFTER).value();
    const auto body = [fails](raftcs_txn_t* txn) {
      Rig::put(txn, V("1"), V("1"));
      if (fails) txn->fail(txn, "bug", 3);
    };
    const std::vector<std::string> due = due_tasks(rig.store->tree(), rig.now, 10);
    ASSERT_EQ(due.size(), 1u);
    rig.propose(body, Call::Kind::task, due[0]);
    EXPECT_TRUE(rig.propose(body, Call::Kind::task, due[0]).writes.empty());
    rig.apply();
  };
  for (const int64_t at_ms : {1500, 2500, 4500, 8500}) {
    fire(true);
    EXPECT_EQ(rig.now.cluster_ms, at_ms);
    EXPECT_EQ(first_failure(rig.store->tree()), "timer 'a' has failed and will be retried: bug");
    EXPECT_EQ(rig.get("1"), "none");
  }
  fire(false);
  EXPECT_EQ(rig.get("1"), V("1"));
  EXPECT_EQ(first_failure(rig.store->tree()), "");
  EXPECT_EQ(next_deadline_ms(rig.store->tree(), RAFTCS_TIMER_AFTER), std::nullopt);
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
