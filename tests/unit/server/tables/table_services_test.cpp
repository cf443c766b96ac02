// table_services_test.cpp: what a node does for a table service, without running its code.
#include <gtest/gtest.h>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {

// Without code, each command fails in a transaction of its own, and needs no worker.
void create_without_code(NodeHarness& cluster) {
  ASSERT_TRUE(
      cluster.admin(1, "service_create", R"({"name":"t","type":"sim.chain"})").status.is_ok());
  for (const server::TableJob& job : cluster.take_table_jobs(1)) {
    server::TableDone done;
    done.service = job.service;
    done.what = server::CodeLoaded{nullptr, {RAFTCS_ERR_PLUGIN_LOAD, "no file"}};
    cluster.node(1).table_done(std::move(done), cluster.now());
  }
}

TEST(TableServices, ARetryGetsItsFirstReplyAfterTheServiceWasReplaced) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  ASSERT_TRUE(client.create(1, 1));
  const auto status_of = [&](const char* payload) {
    client.clear();
    client.send(wire::Request{1, RequestId(1), RequestId(1), "t", Bytes::copy(payload)});
    cluster.run(100 * kMs);
    const std::vector<wire::RequestError> errors = client.all<wire::RequestError>();
    EXPECT_EQ(errors.size(), 1u);
    return errors.at(0).status;
  };
  create_without_code(cluster);
  EXPECT_EQ(status_of("first"), RAFTCS_ERR_PLUGIN_FAILED);
  ASSERT_TRUE(cluster.admin(1, "service_drop", R"({"name":"t","dry_run":false})").status.is_ok());
  create_without_code(cluster);
  EXPECT_EQ(status_of("first"), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_EQ(status_of("other"), RAFTCS_ERR_MISUSE);
}

TEST(TableServices, AQuietClusterLogsTheTimeWhileItHasOneAndDiskSpace) {
  NodeHarness cluster(1, [](server::Options& o) { o.disk_reserve_bytes = 4 << 20; });
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  const auto entries_in_20_s = [&] {
    cluster.run(12 * kNsPerSecond);  // to notice the disk's state
    const Index before = cluster.node(1).info().commit;
    cluster.run(20 * kNsPerSecond);
    return cluster.node(1).info().commit - before;
  };
  EXPECT_EQ(entries_in_20_s(), 0u);
  create_without_code(cluster);
  EXPECT_EQ(entries_in_20_s(), 4u);
  cluster.disk(1).set_capacity(cluster.disk(1).used_bytes() + (10 << 10));
  EXPECT_EQ(entries_in_20_s(), 0u);
  cluster.disk(1).set_capacity(std::nullopt);
  EXPECT_EQ(entries_in_20_s(), 4u);
  ASSERT_TRUE(cluster.admin(1, "service_drop", R"({"name":"t","dry_run":false})").status.is_ok());
  EXPECT_EQ(entries_in_20_s(), 0u);
}

}  // namespace raftcs::test::TEST_FILE
