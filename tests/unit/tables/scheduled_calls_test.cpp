// scheduled_calls_test.cpp: tasks through deployments, in the harness.
#include "rig.hpp"
#include "tables/harness.hpp"

namespace raftcs::test::TEST_FILE {

using tables::test::has;
using tables::test::V;

class ScheduledCalls : public testing::Test {
 protected:
  struct Code {
    std::vector<raftcs_table_method_t> methods;
    raftcs_table_service_t service{};
    raftcs_sm_type_t type{};
  };

  Status deploy(const char* task) {
    static const char* const kTables[] = {"rows: int -> int", nullptr};
    const auto run = [](raftcs_txn_t* txn) -> raftcs_status_t {
      auto& self = *static_cast<ScheduledCalls*>(txn->context);
      if (txn->method == 0) return self.command(txn);
      self.times_ms.push_back(txn->now_ms);
      self.arguments.emplace_back(static_cast<const char*>(txn->argument_array.data),
                                  txn->argument_array.len);
      return self.ending(txn);
    };
    Code& code = codes.emplace_back();
    code.methods = {{"command run()", run}, {"timer", run}, {task, run}, {nullptr, nullptr}};
    code.service.struct_size = sizeof code.service;
    code.service.tables = kTables;
    code.service.methods = code.methods.data();
    code.service.context = this;
    code.type.struct_size = sizeof code.type;
    code.type.flags = RAFTCS_SM_TABLES;
    code.type.id = "org.test.tasks";
    code.type.extension = [](void* service, const char*) -> const void* { return service; };
    code.type.tables_context = &code.service;
    return harness.deploy(code.type);
  }

  Status schedule(std::string_view call, const char* name = nullptr) {
    command = [packed = V(call), name](raftcs_txn_t* txn) {
      return txn->schedule(txn, name, name != nullptr ? strlen(name) : 0, RAFTCS_TIMER_AFTER, 10,
                           packed.data(), packed.size());
    };
    return harness.call(tables::Call::Kind::command, Bytes::copy(V("[run]"))).status();
  }

  std::vector<std::string> after(int64_t ms) {
    EXPECT_EQ(harness.advance(ms).text(), "");
    return std::exchange(arguments, {});
  }

  std::deque<Code> codes;
  tables::Harness harness{store::Store::create().value(), 0};
  std::function<raftcs_status_t(raftcs_txn_t*)> command,
      ending = [](raftcs_txn_t*) { return RAFTCS_OK; };
  std::vector<int64_t> times_ms;
  std::vector<std::string> arguments;
};

TEST_F(ScheduledCalls, AreCheckedAndOnlyNamedOnesReplaceEachOther) {
  ASSERT_TRUE(deploy("task free(seat: str)"));
  EXPECT_TRUE(has(schedule("[free,1]").text(), "wrong arguments"));
  EXPECT_TRUE(has(schedule("[run]").text(), "declares no task"));
  EXPECT_EQ(harness.call(tables::Call::Kind::command, Bytes::copy(V("[free,a]")))->app_code,
            rsm::kNoSuchMethod);
  ASSERT_TRUE(schedule("[free,a]") && schedule("[free,a]"));
  ASSERT_TRUE(schedule("[free,b]", "x") && schedule("[free,c]", "x"));
  EXPECT_EQ(after(99), (std::vector{V("[a]"), V("[a]"), V("[c]")}));
}

TEST_F(ScheduledCalls, WithoutNamesRunInTheirOrder) {
  ASSERT_TRUE(deploy("task add(n: int)"));
  std::vector<std::string> expected;
  for (int n = 0; n < 12; ++n) {
    ASSERT_TRUE(schedule("[add," + std::to_string(n) + "]"));
    expected.push_back(V("[" + std::to_string(n) + "]"));
  }
  EXPECT_EQ(after(10), expected);
}

TEST_F(ScheduledCalls, BackOffBeyondTheirPeriod) {
  ASSERT_TRUE(deploy("task tick() every 1"));
  ending = [](raftcs_txn_t*) { return RAFTCS_ERR_IO; };
  EXPECT_FALSE(harness.advance(0));
  ASSERT_TRUE(deploy("task tick() every 1"));
  EXPECT_EQ(after(999).size(), 1U);
}

TEST_F(ScheduledCalls, WaitForCodeThatFits) {
  ASSERT_TRUE(deploy("task free(seat was place: str, fee: int = 0)"));
  ASSERT_TRUE(schedule("[free,a,5]") && schedule("[free,b]"));
  ASSERT_TRUE(deploy(nullptr));
  EXPECT_TRUE(after(99).empty());
  ASSERT_TRUE(deploy("task free(place: str)"));
  EXPECT_EQ(after(0), std::vector{V("[b]")});
  ASSERT_TRUE(deploy("task free(fee: int, seat: str, note: str = \"n\")"));
  EXPECT_EQ(after(0), std::vector{V("[5,a,n]")});
}

TEST_F(ScheduledCalls, WaitForCodeThatGivesThemTheirMeaning) {
  const char* first = "task end(ttl: int, keep: int = 1)";
  ASSERT_TRUE(deploy(first));
  ASSERT_TRUE(schedule("[end,3600]"));
  for (const char* other : {"task end(ttl: int)", "task end(ttl: duration, keep: int = 1)"}) {
    ASSERT_TRUE(deploy(nullptr));
    ASSERT_TRUE(deploy(other));
    EXPECT_TRUE(after(99).empty()) << other;
  }
  ASSERT_TRUE(deploy(first));
  EXPECT_EQ(after(0), std::vector{V("[3600,1]")});
}

TEST_F(ScheduledCalls, KeepTheirRhythm) {
  EXPECT_TRUE(has(deploy("task tick(n: int) every 5").text(), "needs a default"));
  ASSERT_TRUE(deploy("task tick() every 10000"));
  after(5000);
  ASSERT_TRUE(deploy("task tick(n: int = 1) every 10000"));
  EXPECT_TRUE(has(schedule("[tick]", "$every:tick").text(), "periodic"));
  ending = [](raftcs_txn_t*) { return RAFTCS_ERR_IO; };
  EXPECT_FALSE(harness.advance(5000));
  ending = [](raftcs_txn_t* txn) { return txn->refuse(txn, 1, "", 0); };
  after(10'500);
  ASSERT_TRUE(deploy("task tick() every 100"));
  after(150);
  ASSERT_TRUE(deploy("task tick()"));
  after(1000);
  ASSERT_TRUE(deploy("task tick() every 100"));
  after(0);
  EXPECT_EQ(times_ms, (std::vector<int64_t>{0, 10'000, 11'000, 20'000, 20'600, 21'650}));
}

TEST_F(ScheduledCalls, KeepTheirScheduleThroughARollbackUntilTheyAreDue) {
  for (const char* rolled_back : {"task tick()", "task other()"}) {
    ASSERT_TRUE(deploy("task tick() every 1000"));
    after(100);
    ASSERT_TRUE(deploy(rolled_back));
    after(100);
  }
  ASSERT_TRUE(deploy("task tick() every 1000"));
  after(600);
  ASSERT_TRUE(deploy(nullptr));
  after(1900);
  ASSERT_TRUE(deploy("task tick() every 1000"));
  after(1000);
  EXPECT_EQ(times_ms, (std::vector<int64_t>{0, 1000, 2900, 3900}));
}

TEST_F(ScheduledCalls, ADefaultMayHaveAFraction) {
  ASSERT_TRUE(deploy("task tax(a: float = 0.19, b: float = -2e3, c: float32 = 0.1) every 9"));
  std::string expected;
  // The canonical form of a float32 is its shortest decimal.
  tables::Out(&expected).array(3).real(0.19).real(-2000).real(0.1);
  EXPECT_EQ(after(0), std::vector{expected});
  EXPECT_FALSE(deploy("task tax(a: int = 0.19)"));
  EXPECT_FALSE(deploy("task tax(a: float = 1e999)"));
}

}  // namespace raftcs::test::TEST_FILE
