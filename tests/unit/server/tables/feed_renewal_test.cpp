// feed_renewal_test.cpp: a node that has lost transactions serves no change feed under its old id.
#include <gtest/gtest.h>

#include "server/backup/recovery.hpp"
#include "server/start/bootstrap.hpp"
#include "storage/record.hpp"
#include "support/accept_loss.hpp"
#include "support/node_harness.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class FeedRenewalTest : public testing::Test {
 protected:
  explicit FeedRenewalTest(uint64_t nodes = 1) : cluster_(nodes) {}

  void SetUp() override {
    const uint64_t leader = cluster_.wait_for_leader();
    TestClient client(cluster_, leader);
    ASSERT_TRUE(client.create(1, 1));
    for (const std::string name : {"a", "b", "without"})
      ASSERT_TRUE(
          cluster_.admin(leader, "service_create", R"({"type":"sim.chain","name":")" + name + "\"}")
              .status.is_ok());
    std::string call(tables::kToolMark);
    tables::Out(&call).array(2).text("feed").natural(4096);
    for (uint64_t id = 1; id <= 6; ++id) {
      client.send(wire::Request{1, RequestId(id), RequestId(id), id % 2 == 0 ? "a" : "b",
                                Bytes::copy(call)});
      cluster_.run(100 * kMs);
    }
    ASSERT_EQ(client.all<wire::Response>().size(), 6u);
    old_a_ = feed_id("a");
    old_b_ = feed_id("b");
    ASSERT_EQ(old_a_.size(), 16u);
  }

  // Asks node 1 once. Returns the id, "busy", "off", or nothing if no answer has come.
  std::string feed_id(const std::string& service) { return read(service).substr(0, 16); }
  // Likewise, with the whole position after a page, or "gone".
  std::string read(const std::string& service, const std::string& from = {}) {
    std::string call(tables::kToolMark);
    tables::Out out(&call);
    out.array(4).text("changes");
    (from.empty() ? out.raw(tables::kNil) : out.text(from)).natural(0).raw(tables::kNil);
    TestClient reader(cluster_, 1);
    reader.send(wire::Query{0, 1, service, Bytes::copy(call), wire::Consistency::stale});
    cluster_.run(10 * kMs);
    const auto reply = reader.last<wire::QueryResponse>();
    if (!reply || reply->status != RAFTCS_OK)
      return reply && reply->status == RAFTCS_ERR_BUSY ? "busy" : "";
    if (reply->app_code != 0) return reply->app_code == -RAFTCS_ERR_EVICTED ? "gone" : "off";
    tables::In page(reply->result.view());
    page.map(), page.text(), page.value(), page.text();
    return std::string(page.text());
  }
  // Makes transactions in service "a".
  void write(uint64_t count) {
    TestClient client(cluster_, cluster_.wait_for_leader());
    ASSERT_TRUE(client.create(1, cluster_.next_nonce()));
    std::string call(tables::kToolMark);
    tables::Out(&call).array(2).text("feed").natural(4096);
    for (uint64_t id = 1; id <= count; ++id) {
      client.send(wire::Request{1, RequestId(id), RequestId(id), "a", Bytes::copy(call)});
      cluster_.run(100 * kMs);
    }
    ASSERT_EQ(client.all<wire::Response>().size(), count);
  }
  using Files = std::map<std::string, std::vector<uint8_t>>;
  Files copy_directory() {
    Files files;
    const auto names = cluster_.disk(1).list("/data");
    for (const std::string& name : *names)
      files["/data/" + name] = *cluster_.disk(1).contents("/data/" + name);
    return files;
  }
  void put_back(const Files& files) {
    cluster_.wipe(1);
    ASSERT_TRUE(cluster_.disk(1).make_directories("/data").is_ok());
    for (const auto& [path, bytes] : files) {
      const auto file = cluster_.disk(1).open(path, sys::OpenMode::create);
      ASSERT_TRUE((*file)->write_at(0, bytes.data(), bytes.size()).is_ok());
    }
  }
  void truncate_log() {
    cluster_.kill(1);
    auto dir = storage::DataDir::open(cluster_.disk(1), "/data", {}, nullptr);
    ASSERT_TRUE(dir.is_ok());
    const storage::ScrubTarget last = (*dir)->segments().back();
    dir->reset();
    // Each write takes a sector or more, so this removes the last transaction at most.
    ASSERT_TRUE(cluster_.disk(1).cut("/data/" + storage::segment_name(last.segment),
                                     last.end - 2 * storage::kSectorBytes));
    accept_loss(cluster_);
  }
  void cut_power(uint64_t seed) {
    Prng prng(seed);
    if (cluster_.up(1)) cluster_.kill(1);
    cluster_.disk(1).crash(prng);
  }
  void restart() {
    cluster_.kill(1);
    cluster_.start(1);
    ASSERT_EQ(cluster_.wait_for_leader(), 1u);
    cluster_.run(kNsPerSecond);
  }
  void expect_new_ids() {
    for (const std::string& id : {feed_id("a"), feed_id("b")}) {
      EXPECT_EQ(id.size(), 16u);
      EXPECT_NE(id, old_a_);
      EXPECT_NE(id, old_b_);
    }
  }

  NodeHarness cluster_;
  std::string old_a_, old_b_;
};

TEST_F(FeedRenewalTest, ALeadershipGivesOneNewIdBeforeItsFirstTransaction) {
  const std::string before = read("a"), idle = read("b");
  restart();
  write(1);
  const std::string renewed = read("a");
  EXPECT_NE(renewed.substr(0, 16), old_a_);
  EXPECT_EQ(std::stoull(renewed.substr(17)), std::stoull(before.substr(17)) + 2);
  EXPECT_EQ(read("a", before), renewed);
  write(2);
  EXPECT_EQ(feed_id("a"), renewed.substr(0, 16));
  EXPECT_EQ(read("b"), idle);
}

// The copy is made while the node runs, so the first lost position has an id that the copy knows.
TEST_F(FeedRenewalTest, ADirectoryThatWasPutBackEndsOnlyTheLostPositions) {
  const std::string kept = read("a");
  const Files copy = copy_directory();
  write(1);
  std::vector<std::string> lost{read("a")};
  for (int life = 0; life < 2; ++life) {
    cluster_.kill(1);
    put_back(copy);
    cluster_.start(1);
    ASSERT_EQ(cluster_.wait_for_leader(), 1u);
    cluster_.run(kNsPerSecond);
    for (const uint64_t transactions : {0, 3}) {
      write(transactions);
      for (const std::string& position : lost) EXPECT_EQ(read("a", position), "gone");
      EXPECT_EQ(read("a", kept), read("a"));
    }
    lost.push_back(read("a"));
  }
}

TEST_F(FeedRenewalTest, OnlyTheStartAfterATruncationChangesTheIdsOfIdleServices) {
  restart();
  EXPECT_EQ(feed_id("a"), old_a_);
  truncate_log();
  restart();
  expect_new_ids();
  EXPECT_EQ(feed_id("without"), "off");
  const std::string renewed = feed_id("a");
  restart();
  EXPECT_EQ(feed_id("a"), renewed);
}

TEST_F(FeedRenewalTest, NoQueryGetsTheOldId) {
  truncate_log();
  cluster_.slow_log(1, 200 * kMs);
  cluster_.start(1);
  size_t refusals = 0;
  for (int poll = 0; poll < 200; ++poll) {
    const std::string id = feed_id("a");
    ASSERT_NE(id, old_a_);
    refusals += id == "busy" ? 1 : 0;
  }
  EXPECT_GT(refusals, 10u);
  expect_new_ids();
}

TEST_F(FeedRenewalTest, APowerCutDuringTheRepairKeepsTheNeed) {
  bool has_opened = false;
  for (uint64_t changes = 0; !has_opened; ++changes) {
    SCOPED_TRACE(changes);
    ASSERT_LT(changes, 100u);
    truncate_log();
    cluster_.disk(1).power_off_after(changes);
    SeededRandom random(1);
    has_opened =
        server::open_data_dir(cluster_.disk(1), cluster_.options(1), random, nullptr).is_ok();
    cut_power(changes);
    restart();
    expect_new_ids();
    old_a_ = feed_id("a");
    old_b_ = feed_id("b");
    restart();  // the next truncation then leaves these ids in the log
  }
}

TEST_F(FeedRenewalTest, APowerCutBeforeTheNewIdsAreAppliedKeepsTheNeed) {
  for (DurationNs after_ns = 0; after_ns <= 600 * kMs; after_ns += 50 * kMs) {
    SCOPED_TRACE(after_ns);
    truncate_log();
    cluster_.slow_log(1, 100 * kMs);
    cluster_.start(1);
    cluster_.run(after_ns);
    cut_power(static_cast<uint64_t>(after_ns));
    cluster_.slow_log(1, 0);
    restart();
    expect_new_ids();
    old_a_ = feed_id("a");
    old_b_ = feed_id("b");
    restart();
  }
}

class FeedOfSurvivorTest : public FeedRenewalTest {
 protected:
  FeedOfSurvivorTest() : FeedRenewalTest(3) {}
};

TEST_F(FeedOfSurvivorTest, APositionContinuesThroughFailovers) {
  std::vector<std::string> positions{read("a")};
  for (int failover = 0; failover < 3; ++failover) {
    const uint64_t leader = cluster_.wait_for_leader();
    cluster_.kill(leader);
    ASSERT_NE(cluster_.wait_for_leader(), 0u);
    cluster_.start(leader);
    write(1);
    cluster_.run(2 * kNsPerSecond);
    const std::string newest = read("a");
    for (const std::string& position : positions) {
      EXPECT_NE(position.substr(0, 16), newest.substr(0, 16));
      EXPECT_EQ(read("a", position), newest);
    }
    positions.push_back(newest);
  }
}

// Release 0.8 ignores the marker, and may have added members since.
TEST_F(FeedOfSurvivorTest, AFollowerWithTheMarkerServesTheFeedOfItsLeader) {
  cluster_.kill(1);
  ASSERT_NE(cluster_.wait_for_leader(), 0u);
  ASSERT_TRUE(cluster_.disk(1).open("/data/stale-feeds", sys::OpenMode::create).is_ok());
  cluster_.start(1);
  cluster_.run(2 * kNsPerSecond);
  EXPECT_EQ(feed_id("a"), old_a_);
  ASSERT_TRUE(cluster_.admin(cluster_.wait_for_leader(), "transfer", R"({"to":1})").status.is_ok());
  cluster_.run(kNsPerSecond);
  expect_new_ids();
}

// The harness's clock was never set, so both clusters jump to the same index.
TEST_F(FeedOfSurvivorTest, TwoNewClustersFromTheSameDataHaveDifferentIds) {
  for (uint64_t id = 1; id <= 3; ++id) cluster_.kill(id);
  const Files files = copy_directory();
  SeededRandom random(1);
  std::vector<std::string> ids{old_a_};
  for (int attempt = 0; attempt < 2; ++attempt) {
    put_back(files);
    ASSERT_TRUE(server::force_new_cluster(cluster_.disk(1), "/data", random, true).is_ok());
    cluster_.start(1);
    cluster_.run(2 * kNsPerSecond);
    const std::string id = feed_id("a");
    EXPECT_EQ(id.size(), 16u);
    EXPECT_EQ(std::ranges::count(ids, id), 0);
    ids.push_back(id);
    cluster_.kill(1);
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
