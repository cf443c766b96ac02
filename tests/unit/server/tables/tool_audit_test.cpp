// tool_audit_test.cpp: the lines that the calls of `raftcs table` leave in the audit log.
#include <gtest/gtest.h>

#include <algorithm>

#include "support/node_harness.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::test::TEST_FILE {

TEST(ToolAudit, AFeedReaderIsLoggedAtItsStartAndAfterAPauseOfOverAMinute) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  ASSERT_TRUE(client.create(1, 1));
  ASSERT_TRUE(
      cluster.admin(1, "service_create", R"({"name":"t","type":"sim.chain"})").status.is_ok());
  std::string enable(tables::kToolMark), read(tables::kToolMark);
  tables::Out(&enable).array(2).text("feed").natural(4096);
  tables::Out(&read).array(4).text("changes").raw(tables::kNil).natural(0).raw(tables::kNil);
  client.send(wire::Request{1, RequestId(1), RequestId(1), "t", Bytes::copy(enable)});
  const auto lines_after = [&](DurationNs pause_ns) {
    cluster.run(pause_ns);
    TestClient reader(cluster, 1);
    reader.send(wire::Query{0, 1, "t", Bytes::copy(read), wire::Consistency::linearizable});
    cluster.run(100 * kMs);
    return std::ranges::count_if(cluster.lines(1), [](const std::string& line) {
      return line.find("asked for table_follow") != std::string::npos;
    });
  };
  EXPECT_EQ(lines_after(kNsPerSecond), 1);
  EXPECT_EQ(lines_after(59 * kNsPerSecond), 1);
  EXPECT_EQ(lines_after(59 * kNsPerSecond), 1);
  EXPECT_EQ(lines_after(61 * kNsPerSecond), 2);
}

}  // namespace raftcs::test::TEST_FILE
