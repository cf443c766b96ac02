// session_rows_test.cpp: the list of sessions, a page at a time, and many that end together.
#include "server/sessions/session_rows.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

// Opens `count` sessions on one connection, on channels 1, 2, 3 ...
void open_sessions(NodeHarness& cluster, TestClient& client, uint64_t count) {
  wire::CreateSession create;
  create.capabilities = {{"role", "test"}};
  create.timeout_ms = 60'000;
  for (uint64_t i = 1; i <= count; ++i) {
    create.channel = static_cast<wire::Channel>(i);
    create.nonce = i;
    create.proof = TestClient::proof_of(i);
    client.send(create);
    if (i % 1000 == 0) cluster.settle();
  }
  cluster.settle();
}

std::vector<uint64_t> numbers_of(const server::AdminResult& answer) {
  EXPECT_TRUE(answer.status.is_ok()) << answer.status.text();
  std::vector<uint64_t> numbers;
  for (const json& row : json::parse(answer.json)) numbers.push_back(row["number"]);
  return numbers;
}

std::vector<uint64_t> from_to(uint64_t first, uint64_t last) {
  std::vector<uint64_t> numbers;
  for (uint64_t n = first; n <= last; ++n) numbers.push_back(n);
  return numbers;
}

TEST(SessionRows, PagesFollowEachOtherByNumber) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  open_sessions(cluster, client, 2 * server::kPageRowsMax + 5);
  const uint64_t last = 2 * server::kPageRowsMax + 5;
  const auto page = [&](const std::string& args) {
    return numbers_of(cluster.admin(1, "sessions", args));
  };
  EXPECT_EQ(page(R"({"after":0,"limit":3})"), from_to(1, 3));
  EXPECT_EQ(page(R"({"after":3,"limit":3})"), from_to(4, 6));
  EXPECT_EQ(page(R"({"limit":1000000})"), from_to(1, server::kPageRowsMax));
  EXPECT_EQ(page(R"({"after":2000,"limit":1000})"), from_to(2001, last));
  EXPECT_TRUE(page(R"({"after":2005,"limit":1000})").empty());
  EXPECT_EQ(page(""), from_to(1, last)) << "who names no limit gets all";
  EXPECT_EQ(page(R"({"after":1500})"), from_to(1501, last));

  client.send(wire::CloseSession{4});
  cluster.settle();
  EXPECT_EQ(page(R"({"after":2,"limit":3})"), (std::vector<uint64_t>{3, 5, 6}));
}

TEST(SessionRows, ARowHasWhatTheCoreAndTheLogKnow) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  ASSERT_NE(leader, 0u);
  TestClient client(cluster, leader);
  open_sessions(cluster, client, 1);
  cluster.run(100 * kMs);
  for (uint64_t id = 1; id <= 3; ++id) {
    const json row = json::parse(cluster.admin(id, "sessions", R"({"limit":1})").json).at(0);
    EXPECT_EQ(row["connected_here"], id == leader);
    EXPECT_EQ(row["timeout_ms"], 60'000);
    EXPECT_EQ(row["capabilities"], (json{{"role", "test"}}));
  }
}

// At the session limit, the cost of closing one session must not grow with the number of sessions.
TEST(SessionRows, TheMaximumNumberOfSessionsCanCloseAtOnce) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  const uint64_t count = server::Options().sessions_max;
  open_sessions(cluster, client, count);
  ASSERT_EQ(numbers_of(cluster.admin(1, "sessions")).size(), count);
  for (uint64_t i = 1; i <= count; ++i) client.send(wire::KeepAlive{static_cast<wire::Channel>(i)});
  for (uint64_t i = 1; i <= count; ++i)
    client.send(wire::CloseSession{static_cast<wire::Channel>(i)});
  cluster.settle();
  EXPECT_TRUE(numbers_of(cluster.admin(1, "sessions")).empty());
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
