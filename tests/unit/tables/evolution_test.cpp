// evolution_test.cpp: renames, widening, unknown enum values, drops and their sweeps.
#include "rig.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/scheduler/evaluator.hpp"
#include "tests/unit/rsm/support.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

bool is_one_with(const std::vector<std::string>& findings, std::string_view part) {
  return findings.size() == 1 && has(findings[0], part);
}

TEST(Evolution, ALateRenameKeepsTheValuesOfBothNames) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {cents: int = 0}"}));
  ASSERT_EQ(rig.failure_of_put("1", "{cents:100}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {sum: int = 0}"}));
  ASSERT_EQ(rig.failure_of_put("1", "{sum:5}"), "");
  const std::string mistaken = rig.schema();
  ASSERT_TRUE(rig.deploy({"t: int -> {sum was cents: int = 0}"}));
  EXPECT_PRED2(is_one_with, rig.code.hazards, "kept as 'sum_displaced'");
  EXPECT_EQ(rig.get("1"), V("{sum:100}"));
  ASSERT_EQ(rig.failure_of_put("1", "{sum:101}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {sum was cents: int = 0, sum_displaced: int = 0}"}));
  EXPECT_EQ(rig.get("1"), V("{sum:101,sum_displaced:5}"));
  EXPECT_EQ(tables::bind(mistaken, &rig.code).value(), rig.schema());
  EXPECT_TRUE(rig.code.hazards.empty());  // this code reads both
}

TEST(Evolution, ATableIsRenamedWithTheNamesOfItsKey) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"a: (x: int, y: int) -> int"}));
  ASSERT_EQ(rig.failure_of_put("[1,2]", "10"), "");
  ASSERT_TRUE(rig.deploy({"b: (int, int) -> int"}));
  EXPECT_EQ(rig.get("[1,2]"), "none");
  ASSERT_TRUE(rig.deploy({"b was a: (int, int) -> int"}));
  EXPECT_EQ(rig.get("[1,2]"), V("10"));
  EXPECT_PRED2(has, rig.deploy({"a: (int, int) -> int", "b: (int, int) -> int"}).text(),
               "another name");
  ASSERT_TRUE(rig.deploy({"a: (y: int, x: int) -> int"}));
  EXPECT_PRED2(is_one_with, rig.code.hazards, "(x, y) are stored by position");
}

TEST(Evolution, TypesWidenAtAnyDepthAndNeverNarrow) {
  const char* narrow = "t: uint8 -> {in: {s: set[int8]}}";
  Rig rig;
  ASSERT_TRUE(rig.deploy({narrow}));
  ASSERT_EQ(rig.failure_of_put("200", "{in:{s:[-3]}}"), "");
  for (const char* other :
       {"t: int8 -> {in: {s: set[int8]}}", "t: duration -> {in: {s: set[int8]}}",
        "t: uint8 -> {in: {s: set[uint64]}}", "t: uint8 -> {in: {s: list[int]}}"})
    EXPECT_PRED2(has, rig.deploy({other}).text(), "of another name");
  ASSERT_TRUE(rig.deploy({"t: int16 -> {in: optional[{s: optional[set[int]]}]}"}));
  ASSERT_EQ(rig.code.warnings.size(), 3u);
  EXPECT_PRED2(has, rig.code.warnings[0], "ends the rollback");
  EXPECT_EQ(rig.get("200"), V("{in:{s:[-3]}}"));
  EXPECT_EQ(rig.failure_of_put("-300", "{in:nil}"), "");
  EXPECT_PRED2(has, rig.deploy({narrow}).text(), "Declare the wider type");
}

TEST(Evolution, AnOptionalItemKeepsItsUnknownField) {
  const char* newer = "t: int -> list[optional[{id: int, x: int, y: int = 0}]]";
  Rig rig;
  ASSERT_TRUE(rig.deploy({newer}));
  ASSERT_EQ(rig.failure_of_put("1", "[{id:1,x:2,y:4}]"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> list[optional[{id: int, x: int}]]"}));
  ASSERT_EQ(rig.failure_of_put("1", "[{id:1,x:3},nil]"), "");
  ASSERT_TRUE(rig.deploy({newer}));
  EXPECT_EQ(rig.get("1"), V("[{id:1,x:3,y:4},nil]"));
}

TEST(Evolution, ARowWithAnUnknownEnumValueIsNamedOrSkipped) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: (str, enum[1, 2]) -> enum[1, 2]"}));
  for (const auto& [key, row] : {std::pair("[a,1]", "2"), {"[b,1]", "1"}, {"[c,2]", "1"}})
    ASSERT_EQ(rig.failure_of_put(key, row), "");
  const auto fetched = [&rig](uint32_t flags) {
    raftcs_row_batch_t batch{sizeof batch, flags, 9, 0, {}, {}, 0, 0, 0};
    const CallResult result =
        rig.call([&](raftcs_txn_t* txn) { txn->fetch(txn, 0, nullptr, nullptr, 0, &batch); });
    return result.has_failed ? result.reply.str() : std::to_string(batch.count);
  };
  ASSERT_TRUE(rig.deploy({"t: (str, enum[1, 2]) -> enum[1]"}));
  EXPECT_PRED2(is_one_with, rig.code.warnings, "the enum lacks 2");
  EXPECT_PRED2(has, fetched(RAFTCS_FETCH_ROWS), R"(at the key ["a",1])");
  ASSERT_TRUE(rig.deploy({"t: (str, enum[1]) -> enum[1] skip_unreadable"}));
  EXPECT_EQ(fetched(RAFTCS_FETCH_ROWS), "1");
  EXPECT_EQ(fetched(RAFTCS_FETCH_KEYS), "2");
  const CallResult result = rig.call([](raftcs_txn_t* txn) {
    raftcs_packed_t key{}, row{};
    for (const uint32_t reverse : {0u, 1u}) {
      const raftcs_range_t range{sizeof range, reverse, {}, {}, {}};
      ASSERT_EQ(txn->scan(txn, 0, &range, nullptr, 0, &key, &row), RAFTCS_OK);
      EXPECT_EQ(std::string(static_cast<const char*>(key.data), key.len), V("[b,1]"));
    }
    const std::string unreadable = V("[a,1]");  // it must not seem absent
    txn->get(txn, 0, unreadable.data(), unreadable.size(), &row);
  });
  EXPECT_PRED2(has, result.reply.str(), R"(at the key ["a",1])");
}

TEST(Drop, FreesANameAndEndsTheRollback) {
  const char* mistaken = "t: int -> {n: int, admin: int = 1}";
  Rig rig, follower;
  ASSERT_TRUE(rig.deploy({mistaken, "u: int -> int"}));
  ASSERT_TRUE(follower.deploy({mistaken}));
  ASSERT_EQ(rig.failure_of_put("1", "{n:5}"), "");
  EXPECT_PRED2(has, rig.drop("t", "admin"), "the active code declares it");
  ASSERT_TRUE(rig.deploy({"s was t: int -> {n: int}"}));
  EXPECT_PRED2(has, rig.drop("t"), "the active code declares it");
  for (const char* path : {"", "x", "admin.", "n.x"})
    EXPECT_PRED2(has, rig.drop("t", path), "no such field");
  ASSERT_EQ(rig.drop("t", "admin"), "");
  ASSERT_EQ(rig.drop("u"), "");
  EXPECT_PRED2(has, rig.drop("u"), "no such table");

  ASSERT_TRUE(follower.store->put(store::kSchemaKey, rig.schema()));
  EXPECT_PRED2(has,
               follower.propose([](raftcs_txn_t*) {}, Call::Kind::query, V("[look]")).reply.str(),
               "field 'admin': it was dropped");
  EXPECT_PRED2(has, rig.deploy({"t: int -> {n: int, admin: int}"}).text(), "it was dropped");
  ASSERT_TRUE(rig.deploy({"t: int -> {n: int, admin: int = 0}", "u: int -> int"}));
  EXPECT_PRED2(is_one_with, rig.code.hazards, "table 'u': it was dropped");
  EXPECT_EQ(rig.get("1"), V("{n:5,admin:0}"));
  EXPECT_EQ(rig.schema(),  // a sample of the stored format
            "schema_2 @\"these tables need a libraftcs after release 0.5; load the node's\"\n"
            "table s was t: int -> {n: int, -admin: int = #01, admin: int = #00}\n"
            "table -u: int -> int\ntable u: int -> int\n");
}

TEST(Drop, ARowThatMovesLeavesDroppedValuesBehind) {
  Rig rig;
  const char* other = "u: int -> {n: int, a: int = 0, b: int = 0}";
  ASSERT_TRUE(rig.deploy({"t: int -> {n: int, a: int = 0, b: int = 0}", other}));
  ASSERT_EQ(rig.failure_of_put("1", "{n:1,a:2,b:3}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {n: int}", "u: int -> {n: int}"}));
  ASSERT_EQ(rig.drop("t", "a"), "");
  const CallResult moved = rig.call([](raftcs_txn_t* txn) {
    raftcs_row_t row{};
    txn->get_row(txn, 0, "\1", 1, &row);
    txn->put_row(txn, 1, "\1", 1, "\x91\1", 2, row.origin);
    txn->erase(txn, 0, "\1", 1);
  });
  EXPECT_FALSE(moved.is_logged()) << moved.log_text();
  ASSERT_TRUE(rig.deploy({other}));
  EXPECT_EQ(rig.get("1"), V("{n:1,a:0,b:3}"));
}

TEST(Drop, NeedsTheCode) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ASSERT_TRUE(rig.deploy({"u: int -> int"}));
  const store::Tree tree = rig.store->tree();
  const auto refusal = [&tree](const DropConditions& conditions) {
    const CallResult result = run_drop(tree, drop_call("t"), conditions);
    EXPECT_TRUE(result.writes.empty());
    return result.reply.str();
  };
  EXPECT_PRED2(has, refusal({}), "does not run the service's code");
}

struct IdleCode : Code {
  Result<std::unique_ptr<Worker>> start_worker() override { return {RAFTCS_ERR_INTERNAL, ""}; }
};

struct Leader : SessionView {
  Leader() {
    log.apply({rsm::RaiseLevel{rsm::kLevelMax}, rsm::testing::new_session(1),
               rsm::CreateService{.name = "t", .type = "org.test.t", .tables = true}});
    fail_over();
  }
  bool is_open(SessionNum) const override { return true; }
  bool has_unacknowledged_pushes(SessionNum) const override { return false; }
  Pinned applied() { return log.machine.pin_tables().at(0).second; }
  void fail_over() { evaluator.emplace(ServiceNum(1), applied(), Limits(), *this, ledger); }

  // False: there was nothing to propose.
  bool step() {
    const Evaluator::Effects effects = evaluator->step({});
    if (effects.proposals.empty()) return false;
    log.apply({effects.proposals.begin(), effects.proposals.end()});
    for (const auto& ended : log.out.transactions) evaluator->transaction_ended(ended, {});
    evaluator->set_tables(applied());
    return true;
  }
  void deploy(std::string_view text) {
    const auto code = std::make_shared<IdleCode>();
    code->definition = parse_definition(text).value();
    evaluator->set_code(code);
    step();
  }
  void send(const std::string& call) {
    evaluator->submit({.command = rsm::testing::cmd(1, ++requests, call, 1)});
  }

  rsm::testing::Rig log;
  QuotaLedger ledger;
  std::optional<Evaluator> evaluator;
  uint64_t requests = 0;
};

TEST(Drop, ASweepYieldsToCommandsAndSurvivesFailoversBeyondTheQuota) {
  Leader leader;
  leader.deploy("table t: int -> int");
  std::string rows = "[t,0,0]";
  for (int key = 1; key < 9000; ++key) rows += ",[t," + std::to_string(key) + ",0]";
  leader.send(std::string(kToolMark) + V("[import,1,0,[" + rows + "]]"));
  ASSERT_TRUE(leader.step());
  leader.deploy("table u: int -> int\ncommand run()");
  leader.ledger.set_quota(1);
  leader.send(drop_call("t"));
  ASSERT_TRUE(leader.step());
  EXPECT_TRUE(leader.evaluator->step({.has_disk_space = false}).proposals.empty());
  leader.send(V("[run]"));
  int steps = 0;
  while (leader.step()) ++steps;  // until the command is running
  EXPECT_LE(steps, 2);
  for (; needs_sweep(leader.applied()->tree()); ++steps) {
    leader.fail_over();
    EXPECT_EQ(leader.evaluator->step({}).proposals.size(), 1u);  // which is lost
    leader.fail_over();
    ASSERT_TRUE(leader.step());
  }
  EXPECT_EQ(steps, 5);
  EXPECT_FALSE(leader.step());
  EXPECT_FALSE(leader.applied()->tree().first_from(store::key_in(store::Space::counts)));
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
