// tool_fixture.hpp: a cluster with a table service that has no code, and a tool that calls it.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>

#include "support/node_harness.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::test {

inline void create_table_service(NodeHarness& cluster, uint64_t leader, const std::string& name) {
  const std::string args = R"({"type":"sim.chain","name":")" + name + "\"}";
  ASSERT_TRUE(cluster.admin(leader, "service_create", args).status.is_ok());
  cluster.run(100 * kMs);
  for (uint64_t id = 1; id <= cluster.size(); ++id)
    for (const server::TableJob& job : cluster.take_table_jobs(id)) {
      server::TableDone done;
      done.service = job.service;
      done.what = server::CodeLoaded{nullptr, {RAFTCS_ERR_PLUGIN_LOAD, "no file"}};
      cluster.node(id).table_done(std::move(done), cluster.now());
    }
}

inline size_t count_log_lines(NodeHarness& cluster, uint64_t id, std::string_view part) {
  return static_cast<size_t>(std::ranges::count_if(cluster.lines(id), [part](const auto& line) {
    return line.find(part) != std::string::npos;
  }));
}

// One session, which stays open throughout a test.
class TestTool {
 public:
  TestTool(NodeHarness& cluster, uint64_t node, std::string service = "t")
      : cluster_(cluster), client_(cluster, node), service_(std::move(service)) {
    EXPECT_TRUE(client_.create(1, cluster.next_nonce(), 600'000));
  }

  wire::QueryResponse query(std::string_view verb, const std::vector<uint64_t>& numbers) {
    client_.clear();
    client_.send(wire::Query{1, ++queries_, service_, call_of(verb, numbers)});
    cluster_.run(20 * kMs);
    const wire::QueryResponse response = client_.all<wire::QueryResponse>().at(0);
    EXPECT_EQ(response.status, RAFTCS_OK);
    return response;
  }

  uint64_t listed(std::string_view field, uint64_t holder) {
    const wire::QueryResponse response = query("list", {holder});
    EXPECT_EQ(response.app_code, 0);
    tables::In in(response.result.view());
    for (uint32_t left = in.map(); left > 0 && in.text() != field; --left) in.value();
    return in->read_uint("", UINT64_MAX);
  }

  // Replaces a page of the tables.
  void write() {
    const RequestId id(++commands_);
    client_.clear();
    client_.send(wire::Request{1, id, id, service_, call_of("feed", {4096 * (commands_ + 1)})});
    cluster_.run(20 * kMs);
    EXPECT_EQ(client_.all<wire::Response>().at(0).app_code, 0);
  }

 private:
  static Bytes call_of(std::string_view verb, const std::vector<uint64_t>& numbers) {
    std::string call(tables::kToolMark);
    tables::Out out(&call);
    out.array(1 + numbers.size()).text(verb);
    for (const uint64_t number : numbers) out.natural(number);
    return Bytes::adopt(std::move(call));
  }

  NodeHarness& cluster_;
  TestClient client_;
  const std::string service_;
  uint64_t queries_ = 0, commands_ = 0;
};

}  // namespace raftcs::test
