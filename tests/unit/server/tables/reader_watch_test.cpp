// reader_watch_test.cpp: a node with slow readers and little memory.
#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class SlowReaders : public ::testing::Test {
 protected:
  void SetUp() override { create_table_service(cluster_, cluster_.wait_for_leader(), "t"); }

  void set_free_bytes(uint64_t bytes) {
    constexpr uint64_t kLimitBytes = 512 << 20;
    cluster_.memory_usages[1] = {kLimitBytes - bytes, kLimitBytes, "the cgroup"};
    cluster_.run(kNsPerSecond);
  }
  std::string status() { return cluster_.admin(1, "status").json; }

  NodeHarness cluster_;
};

TEST_F(SlowReaders, AreNamedAndThenEndedWithTheCause) {
  TestTool tool(cluster_, 1);
  tool.write();
  const uint64_t state = tool.listed("state", 7);
  tool.write();
  set_free_bytes(100 << 20);
  EXPECT_EQ(status().find("slow_readers"), std::string::npos);
  set_free_bytes(20 << 20);
  EXPECT_NE(status().find("running short: service 't' in session "), std::string::npos);
  EXPECT_EQ(tool.listed("pins", 0), 1u);

  set_free_bytes(0);
  EXPECT_EQ(tool.listed("pins", 0), 0u);
  EXPECT_EQ(count_log_lines(cluster_, 1, "ended the oldest scan"), 1u);
  for (int call = 0; call < 2; ++call) {  // a tool ignores the refusal of a read ahead
    const wire::QueryResponse refusal = tool.query("read_next", {7, state});
    EXPECT_EQ(refusal.app_code, -RAFTCS_ERR_NO_MEMORY);
    EXPECT_NE(refusal.result.view().find("out of memory (the limit of the cgroup)"),
              std::string::npos);
  }
  EXPECT_EQ(TestTool(cluster_, 1).query("read_next", {7, state}).app_code, -RAFTCS_ERR_EVICTED);
  EXPECT_EQ(status().find("slow_readers"), std::string::npos);
}

TEST_F(SlowReaders, ThatKeepNothingContinue) {
  create_table_service(cluster_, 1, "quiet");
  TestTool of_quiet(cluster_, 1, "quiet"), of_busy(cluster_, 1);
  of_quiet.write();
  of_busy.write();
  of_quiet.listed("state", 1);
  of_busy.listed("state", 2);
  of_busy.write();
  set_free_bytes(0);
  EXPECT_EQ(of_busy.listed("pins", 0), 0u);
  EXPECT_EQ(of_quiet.listed("pins", 0), 1u);
}

TEST_F(SlowReaders, AreNoLongerNamedOnceTheirServiceIsDropped) {
  TestTool tool(cluster_, 1);
  tool.write();
  tool.listed("state", 7);
  tool.write();
  set_free_bytes(20 << 20);
  EXPECT_NE(status().find("slow_readers"), std::string::npos);
  ASSERT_TRUE(cluster_.admin(1, "service_drop", R"({"name":"t","dry_run":false})").status.is_ok());
  cluster_.run(kNsPerSecond);
  EXPECT_EQ(status().find("slow_readers"), std::string::npos);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
