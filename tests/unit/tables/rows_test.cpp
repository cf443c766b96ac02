// rows_test.cpp: the library's part of docs/extend/row-contract.md.
#include "rig.hpp"
#include "tables/rows/gaps.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

std::string text_in(raftcs_packed_t value) {
  return {static_cast<const char*>(value.data), value.len};
}

// Keys are small integers, which are one byte.
uint64_t read(raftcs_txn_t* txn, char key, uint32_t table = 0) {
  raftcs_row_t row{};
  EXPECT_EQ(txn->get_row(txn, table, &key, 1, &row), RAFTCS_OK);
  return row.origin;
}
void write(raftcs_txn_t* txn, char key, const char* row, uint64_t origin = 0) {
  txn->put_row(txn, 0, &key, 1, V(row).data(), V(row).size(), origin);
}
uint64_t pop(raftcs_txn_t* txn, char key, uint32_t table = 0) {
  const uint64_t origin = read(txn, key, table);
  txn->erase(txn, table, &key, 1);
  return origin;
}

TEST(Rows, ByPositionFollowsTheOrderOfTheCode) {
  Rig rig;
  const auto row_at = [&rig](char key) {
    std::string seen;
    rig.call([&](raftcs_txn_t* txn) {
      if (raftcs_row_t row{}; txn->get_row(txn, 0, &key, 1, &row) == RAFTCS_OK)
        seen = text_in(row.value);
    });
    return seen;
  };
  ASSERT_TRUE(rig.deploy({"t: int -> {a: int, b: list[(str, {c: int})]}"}));
  ASSERT_EQ(rig.failure_of_put("1", "[-5,[[x,[300]]]]"), "");
  EXPECT_EQ(rig.get("1"), V("{a:-5,b:[{_0:x,_1:{c:300}}]}"));
  EXPECT_EQ(row_at(1), V("[-5,[[x,[300]]]]"));
  EXPECT_PRED2(has, rig.failure_of_put("1", "[1,[[x,[y]]]]"), "field 'b': field 'c': expected int");
  EXPECT_PRED2(has, rig.failure_of_put("1", "[1]"), "expected {a: int");
  ASSERT_TRUE(rig.deploy({"t: int -> {b: list[(str, {c: int, e: int = 8})], d: int = 7, a: int}"}));
  EXPECT_EQ(row_at(1), V("[[[x,[300,8]]],7,-5]"));
  ASSERT_EQ(rig.failure_of_put("2", "[[],1,2]"), "");
  EXPECT_EQ(rig.get("2"), V("{b:[],d:1,a:2}"));
}

TEST(Rows, NothingIsRoundedOrMerged) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {f was g: float = 0, m: map[decimal, int] = {}}"}));
  EXPECT_EQ(rig.failure_of_put("1", "{f:9007199254740994}"), "");
  for (const char* row : {"{f:9007199254740993}", "{f:-9007199254740993}"})
    EXPECT_PRED2(has, rig.failure_of_put("1", row), "field 'f': a float would round");
  EXPECT_PRED2(has, rig.failure_of_put("1", "{m:{+1.5:1,+1.50:2}}"), "field 'm': two keys");
  EXPECT_PRED2(has, rig.failure_of_put("1", "{f:1,g:2}"), "field 'f' has two values");
}

TEST(Rows, OnlyTheCodeSuppliesAComputedDefault) {
  Rig rig;
  ASSERT_TRUE(
      rig.deploy({"t: int -> {id: int = 1 computed}"},
                 {"command run()", "command f(a: {id: int = 1 computed, n: int = 2} = {})"}));
  std::string seen;
  rig.call([&](raftcs_txn_t* txn) { seen = text_in(txn->arguments[0]); }, "[f,{n:3}]");
  EXPECT_EQ(seen, V("{n:3}"));
  rig.call([&](raftcs_txn_t* txn) { seen = text_in(txn->arguments[0]); }, "[f]");
  EXPECT_EQ(seen, V("{n:2}"));
  EXPECT_PRED2(has, rig.failure_of_put("1", "{}"), "field 'id' is missing");
  EXPECT_PRED2(has, rig.deploy({"t: int -> {id: int, token: uuid computed}"}).text(),
               "field 'token': it is new and its default is computed");
}

TEST(Rows, ANewDefaultInALongListCannotExhaustTheMemory) {
  const char* older = "t: int -> list[{}]";
  const std::string newer = "t: int -> list[{a: str = \"" + std::string(200'000, 'x') + "\"}]";
  std::string items;
  Out(&items).array(100'000).raw(std::string(100'000, '\x80'));
  const auto put = [&items](raftcs_txn_t* txn) { Rig::put(txn, V("1"), items); };
  Rig rig;
  ASSERT_TRUE(rig.deploy({older}));
  ASSERT_FALSE(rig.call(put).has_failed);
  ASSERT_TRUE(rig.deploy({newer.c_str()}));
  EXPECT_EQ(rig.get("1"), "none");
  ASSERT_TRUE(rig.deploy({older}));
  EXPECT_EQ(rig.get("1"), items);
  const CallResult rolled_back = rig.call(put);
  EXPECT_FALSE(rolled_back.has_failed);
  EXPECT_LT(rolled_back.writes.size(), items.size() + 100);
  ASSERT_TRUE(rig.deploy({"t: int -> list[{b: int = 0}]"}));
  EXPECT_PRED2(has, rig.call(put).reply.str(), "and the limit is");
}

TEST(Rows, AReversedScanWithSwappedBoundsWarnsOnlyInAHarness) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  const auto scan = [](raftcs_txn_t* txn) {
    const raftcs_range_t range{sizeof range, 1, {"\5", 1}, {"\1", 1}, {}};
    txn->scan(txn, 0, &range, nullptr, 0, nullptr, nullptr);
  };
  const CallResult result = rig.call(scan);
  EXPECT_FALSE(result.has_failed);
  EXPECT_PRED2(has, result.log_text(), "method 'run': a reversed scan of table 't' is empty");
  rig.is_harness = false;
  EXPECT_FALSE(rig.call(scan).is_logged());
}

TEST(Gaps, AreKeptForSeveralRanges) {
  Gaps gaps;
  gaps.add({"a", "c"});
  gaps.add({"x", "z"});
  gaps.add({"b", "f"});
  EXPECT_EQ(gaps.around("a").high, "f");
  EXPECT_EQ(gaps.around("y").low, "x");
  gaps.row_added("d");
  EXPECT_EQ(gaps.around("a").high, "d");
  EXPECT_EQ(gaps.around("e").low, std::string("d\0", 2));
}

// Runs `body` under code that lacks the field x. Returns the x of rows 1 to 3, and what is logged.
std::string run_older_code(const Rig::Body& body, bool is_harness) {
  const std::vector newer{"t: int -> {name: str, n: int, x: str = \"o\"}",
                          "u: int -> {x: str = \"o\", name: str, n: int}"};
  Rig rig;
  rig.is_harness = is_harness;
  EXPECT_TRUE(rig.deploy(newer));
  rig.call([](raftcs_txn_t* txn) {
    write(txn, 1, "[ann,0,A]");
    write(txn, 2, "[cy,0,C]");
    txn->put(txn, 1, "\1", 1, V("[U,uma,0]").data(), V("[U,uma,0]").size());
  });
  EXPECT_TRUE(rig.deploy({"t: int -> {name: str, n: int}", "u: int -> {name: str, n: int}"}));
  const CallResult result = rig.call(body);
  EXPECT_TRUE(rig.deploy(newer));
  std::string seen;
  for (const char* key : {"1", "2", "3"})
    seen += rig.get(key) == "none" ? '-' : rig.get(key).back();
  if (!result.is_logged()) return seen;
  EXPECT_PRED2(has, result.log_text(), "field 'x'");
  return seen + (result.has_failed ? " failed" : " warned");
}

// Returns what a harness gives. A node must store the same, and log nothing.
std::string after_rollback(const Rig::Body& body) {
  std::string seen = run_older_code(body, true);
  EXPECT_EQ(run_older_code(body, false), seen.substr(0, 3));
  return seen;
}

TEST(Rows, UnknownFieldsFollowTheOrigin) {
  using Txn = raftcs_txn_t*;
  EXPECT_EQ(after_rollback([](Txn t) { write(t, 3, "[bo,1]", pop(t, 1)); }), "-CA");
  EXPECT_EQ(after_rollback([](Txn t) { write(t, 1, "[bo,1]", pop(t, 1)); }), "AC-");
  EXPECT_EQ(after_rollback([](Txn t) { write(t, 3, "[bo,1]", pop(t, 1, 1)); }), "ACU");
  EXPECT_EQ(after_rollback([](Txn t) {
              const uint64_t first = read(t, 1);
              write(t, 1, "[cy,0]", read(t, 2));
              write(t, 2, "[ann,0]", first);
            }),
            "CA-");
  EXPECT_EQ(after_rollback([](Txn t) {
              write(t, 3, "[ann,0]", pop(t, 1));
              write(t, 1, "[bo,0]", RAFTCS_ORIGIN_NONE);
            }),
            "oCA");
}

TEST(Rows, WithoutAnOriginTheValuesDecide) {
  using Txn = raftcs_txn_t*;
  const auto pop_and_write = [](char key, const char* row) {
    return after_rollback([=](Txn t) {
      pop(t, 1);
      write(t, key, row);
    });
  };
  EXPECT_EQ(pop_and_write(1, "[ann,1]"), "AC- warned");
  EXPECT_EQ(pop_and_write(1, "[ann,0]"), "AC-");
  EXPECT_EQ(pop_and_write(2, "[ann,0]"), "-C- warned");
  EXPECT_EQ(pop_and_write(1, "[bo,0]"), "AC- warned");
  EXPECT_EQ(pop_and_write(3, "[ann,0]"), "-CA");
  EXPECT_EQ(pop_and_write(3, "[ann,1]"), "-Co warned");
  EXPECT_EQ(after_rollback([](Txn t) { write(t, 1, "[bo,0]"); }), "AC-");
  EXPECT_EQ(after_rollback([](Txn t) {
              t->erase(t, 0, "\1", 1);
              write(t, 1, "[bo,0]");
            }),
            "oC-");
  EXPECT_EQ(after_rollback([](Txn t) {
              write(t, 3, "[uma,0]");
              pop(t, 1, 1);
              write(t, 3, "[uma,9]");
            }),
            "ACU");
}

TEST(Rows, TheOrderOfWritesDoesNotMatter) {
  using Txn = raftcs_txn_t*;
  for (const bool has_origins : {false, true}) {
    for (const bool moves_first : {false, true})
      EXPECT_EQ(after_rollback([&](Txn t) {
                  const uint64_t origin = pop(t, 1);
                  if (!moves_first) write(t, 1, "[ann,5]");
                  write(t, 3, "[ann,0]", has_origins ? origin : 0);
                  if (moves_first) write(t, 1, "[ann,5]");
                }),
                "oCA");
  }
  EXPECT_EQ(after_rollback([](Txn t) {
              pop(t, 2);
              write(t, 3, "[cy,0]");
              pop(t, 1);
              write(t, 2, "[ann,0]");
            }),
            "-AC");
  EXPECT_EQ(after_rollback([](Txn t) {
              read(t, 1);
              read(t, 2);
              write(t, 1, "[cy,0]");
              write(t, 2, "[ann,0]");
            }),
            "AC- warned");
}

TEST(Rows, ASwapByValueWarnsAlsoAfterEarlierWrites) {
  for (const bool swaps : {false, true})
    EXPECT_EQ(after_rollback([&](raftcs_txn_t* t) {
                const auto replace_both = [t](const char* first, const char* second) {
                  read(t, 1);
                  read(t, 2);
                  write(t, 1, first);
                  write(t, 2, second);
                };
                replace_both("[ann,1]", "[cy,1]");
                swaps ? replace_both("[cy,1]", "[ann,1]") : replace_both("[ann,2]", "[cy,2]");
              }),
              swaps ? "AC- warned" : "AC-");
}

TEST(Rows, ACopyOverAnotherRowWarns) {
  const auto replace_second = [](bool pops, const char* row) {
    return after_rollback([=](raftcs_txn_t* t) {
      pops ? pop(t, 1) : read(t, 1);
      write(t, 2, row);
    });
  };
  EXPECT_EQ(replace_second(false, "[ann,0]"), "AC- warned");
  EXPECT_EQ(replace_second(true, "[ann,7]"), "-C- warned");
  EXPECT_EQ(replace_second(false, "[ann,7]"), "AC- warned");
  EXPECT_EQ(replace_second(true, "[cy,7]"), "-C-");
}

TEST(Rows, ACopyUnderANewKeyWarns) {
  for (const uint64_t origin : {RAFTCS_ORIGIN_UNKNOWN, RAFTCS_ORIGIN_NONE}) {
    const auto insert = [origin](const char* row) {
      return after_rollback([=](raftcs_txn_t* t) {
        read(t, 1);
        write(t, 3, row, origin);
      });
    };
    EXPECT_EQ(insert("[ann,0]"), "ACo warned");
    EXPECT_EQ(insert("[ann,7]"), "ACo warned");
    EXPECT_EQ(insert("[bo,0]"), "ACo");
  }
}

TEST(Rows, ACopyWithANewIdentifierWarnsIfItsOtherFieldsAreDistinctive) {
  const auto warns = [](const char* original, const char* copy) {
    Rig rig;
    EXPECT_TRUE(rig.deploy({"t: int -> {id: int, text: str = \"none\", x: str = \"O\"}"}));
    EXPECT_EQ(rig.failure_of_put("1", original), "");
    EXPECT_TRUE(rig.deploy({"t: int -> {id: int, text: str = \"none\"}"}));
    const CallResult result = rig.call([&](raftcs_txn_t* t) {
      read(t, 1);
      write(t, 2, copy);
    });
    return has(result.log_text(), "a copy of a row of table 't' with the field 'x'");
  };
  EXPECT_TRUE(warns("[1,tea,A]", "[2,tea]"));
  EXPECT_FALSE(warns("[1,tea,A]", "[2,jam]"));
  EXPECT_FALSE(warns("[1,tea,O]", "[2,tea]"));
  EXPECT_FALSE(warns("[1,none,A]", "[2,none]"));
}

TEST(Rows, RemovingOneOfTwoItemsThatLookAlikeWarns) {
  const auto warns = [](const char* before, const char* after) {
    Rig rig;
    EXPECT_TRUE(rig.deploy({"t: int -> list[{name: str, n: int, x: str = \"O\"}]"}));
    EXPECT_EQ(rig.failure_of_put("1", before), "");
    EXPECT_TRUE(rig.deploy({"t: int -> list[{name: str, n: int}]"}));
    const CallResult result = rig.call([&](raftcs_txn_t* t) { write(t, 1, after, read(t, 1)); });
    return has(result.log_text(), "field 'x' of table 't'");
  };
  EXPECT_TRUE(warns("[[tea,1,A],[tea,1,B]]", "[[tea,1]]"));
  EXPECT_TRUE(warns("[[tea,3,A],[tea,4,B]]", "[[tea,3]]"));
  EXPECT_FALSE(warns("[[tea,1,A],[tea,1,B]]", "[[tea,1],[tea,2]]"));
  EXPECT_FALSE(warns("[[tea,1,A],[tea,1,A]]", "[[tea,1]]"));
  EXPECT_FALSE(warns("[[tea,1,A],[jam,1,B]]", "[[jam,1]]"));
}

// Replaces the row {j: ann with A, k: cy with C} under code that lacks the field x. Returns those
// letters in the order of the rows.
std::string after_nested_change(const char* first_row, const char* second_row = "{}") {
  const std::vector newer{"t: int -> map[str, {name: str, n: int, x: str = \"O\"}]"};
  Rig rig;
  EXPECT_TRUE(rig.deploy(newer));
  EXPECT_EQ(rig.failure_of_put("1", "{j:[ann,0,A],k:[cy,0,C]}"), "");
  EXPECT_TRUE(rig.deploy({"t: int -> map[str, {name: str, n: int}]"}));
  const CallResult result = rig.call([&](raftcs_txn_t* t) {
    write(t, 1, first_row, read(t, 1));
    write(t, 2, second_row, RAFTCS_ORIGIN_NONE);
  });
  EXPECT_TRUE(rig.deploy(newer));
  std::string seen = rig.get("1") + rig.get("2");
  std::erase_if(seen, [](char each) { return each < 'A' || each > 'Z'; });
  if (!result.is_logged()) return seen;
  EXPECT_PRED2(has, result.log_text(), "field 'x' of table 't'");
  return seen + " warned";
}

TEST(Rows, ANestedRecordKeepsItsUnknownFieldsOrWarns) {
  EXPECT_EQ(after_nested_change("{j:[ann,1],k:[cy,2],z:[bo,0]}"), "ACO");
  EXPECT_EQ(after_nested_change("{k:[cy,0]}"), "C");
  EXPECT_EQ(after_nested_change("{k:[cy,0]}", "{j:[anne,0]}"), "CO warned");
  EXPECT_EQ(after_nested_change("{j:[bo,0],k:[cy,0]}"), "AC warned");
  EXPECT_EQ(after_nested_change("{k:[cy,0],z:[ann,0]}"), "CA");
  EXPECT_EQ(after_nested_change("{k:[cy,0],z:[ann,1]}"), "CO warned");
  EXPECT_EQ(after_nested_change("{j:[cy,0],k:[ann,0]}"), "AC warned");
  EXPECT_EQ(after_nested_change("{k:[cy,0]}", "{j:[ann,0]}"), "CO warned");
}

raftcs_row_batch_t fetch(raftcs_txn_t* txn) {
  raftcs_row_batch_t batch{};
  batch.struct_size = sizeof batch;
  batch.flags = RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS;
  batch.rows_max = 1000;
  EXPECT_EQ(txn->fetch(txn, 0, nullptr, nullptr, 0, &batch), RAFTCS_OK);
  return batch;
}

TEST(Rows, ARowThatAScanHasNotReachedIsNotRead) {
  EXPECT_EQ(after_rollback([](raftcs_txn_t* t) {
              fetch(t);
              t->erase(t, 0, "\2", 1);
              write(t, 2, "[cy,0]");
            }),
            "Ao-");
}

TEST(Rows, ABatchKeepsCopiedAndConvertedRowsInOrder) {
  Rig rig;
  std::string expected;
  for (const bool has_field : {false, true}) {
    ASSERT_TRUE(rig.deploy({has_field ? "t: int -> {a: str, b: int = 7}" : "t: int -> {a: str}"}));
    for (int64_t n = -62; n <= 62; ++n) {
      const std::string key = std::to_string((n < 0 ? -1 : 1) * ((int64_t{1} << std::abs(n)) - 1));
      const std::string text(n % 20 == 0 ? 3000 : 200, 'x');
      if (has_field) expected += V(key) + V("[" + text + ",7]");
      if (has_field && n % 13 == 0) continue;
      ASSERT_EQ(rig.failure_of_put(key, "{a:" + text + "}"), "");
    }
  }
  std::string values;
  rig.call([&](raftcs_txn_t* txn) { values = text_in(fetch(txn).values); });
  EXPECT_EQ(values, expected);
}

TEST(Rows, CodeWithoutOriginsMayStillChangeARowThatItHasTakenOut) {
  EXPECT_EQ(after_rollback([](raftcs_txn_t* txn) {
              pop(txn, 1);
              Rig::put(txn, V("1"), V("{name:bo,n:0}"));
            }),
            "AC- warned");
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
