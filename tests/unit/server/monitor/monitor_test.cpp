// monitor_test.cpp: metrics, probes and reports of unreachable members.
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "server/monitor/page.hpp"
#include "server/monitor/prometheus.hpp"
#include "support/node_harness.hpp"
#include "wire/reads_codec.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using server::Facts;
using server::Histogram;
using server::Phase;

std::string metrics(NodeHarness& cluster, uint64_t id) {
  return prometheus_text(cluster.node(id).facts(cluster.now()), {});
}

// Each series, without its value.
std::set<std::string> series_of(const std::string& text) {
  std::set<std::string> series;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    if (line.front() != '#') series.insert(line.substr(0, line.rfind(' ')));
  return series;
}

double value_of(const std::string& text, const std::string& series) {
  const size_t at = text.find("\n" + series + " ");
  if (at == std::string::npos) ADD_FAILURE() << series << " is missing in\n" << text;
  return at == std::string::npos ? -1 : std::stod(text.substr(at + series.size() + 2));
}

bool says(NodeHarness& cluster, uint64_t id, const std::string& words) {
  const auto& lines = cluster.lines(id);
  return std::any_of(lines.begin(), lines.end(), [&](const std::string& line) {
    return line.find(words) != std::string::npos;
  });
}

TEST(Metrics, AHistogramCountsUpToAndIncludingItsBounds) {
  Histogram h;
  h.add(Histogram::kBounds[0]);
  h.add(Histogram::kBounds[0] + 1, 3);
  h.add(Histogram::kBounds.back() + 1);
  EXPECT_EQ(h.counts()[0], 1u);
  EXPECT_EQ(h.counts()[1], 3u);
  EXPECT_EQ(h.counts().back(), 1u);
  EXPECT_EQ(h.count(), 5u);
}

TEST(Metrics, QuantilesCoverOnlyTheIntervalBetweenTwoSamples) {
  Histogram before, now;
  before.add(60 * kNsPerSecond, 1000);
  now = before;
  EXPECT_EQ(quantile(0.99, before, now), 0);
  now.add(2 * kMs, 100);  // in the bucket from 1 to 2.5 ms
  EXPECT_NEAR(quantile(0.5, before, now), 0.00175, 1e-9);
  now.add(500 * kNsPerSecond, 1000);  // over all bounds
  EXPECT_EQ(quantile(0.99, before, now), 120);
}

// Every series exists from the start, whether or not its event has happened.
TEST(Metrics, TheSetOfSeriesIsStableFromTheStart) {
  NodeHarness cluster(3);
  const std::set<std::string> fresh = series_of(metrics(cluster, 1));
  const uint64_t leader = cluster.wait_for_leader();
  TestClient client(cluster, leader);
  for (wire::Channel channel = 1; channel <= 100; ++channel)
    ASSERT_TRUE(client.create(channel, channel));
  client.command(1, 1);
  cluster.run(kNsPerSecond);
  const std::string busy = metrics(cluster, leader);
  // Only a new service adds series.
  std::set<std::string> with_ledger = fresh;
  with_ledger.insert("raftcs_service_busy_seconds_total{service=\"ledger\"}");
  with_ledger.insert("raftcs_service_lag_entries{service=\"ledger\"}");
  for (const std::string phase : server::kReplicaPhaseNames)
    with_ledger.insert("raftcs_service_phase{service=\"ledger\",phase=\"" + phase + "\"}");
  for (const std::string code : server::kFaultCodeNames)
    with_ledger.insert("raftcs_service_fault{service=\"ledger\",code=\"" + code + "\"}");
  with_ledger.insert("raftcs_service_size_bytes{service=\"ledger\"}");
  with_ledger.insert("raftcs_service_files_disk_bytes{service=\"ledger\"}");
  for (const std::string kind : {"command", "query"}) {
    const std::string labels = "{service=\"ledger\",kind=\"" + kind + "\",method=\"(other)\"";
    const std::string latency = "raftcs_service_call_duration_seconds", all = "raftcs_" + kind;
    for (const std::string outcome : server::kCallOutcomeNames)
      with_ledger.insert("raftcs_service_calls_total" + labels + ",outcome=\"" + outcome + "\"}");
    with_ledger.insert({latency + "_sum" + labels + "}", latency + "_count" + labels + "}"});
    for (const std::string& series : fresh)
      if (series.starts_with(all + "_duration_seconds_bucket"))
        with_ledger.insert(latency + "_bucket" + labels + "," + series.substr(series.find("le=")));
  }
  EXPECT_EQ(series_of(busy), with_ledger);
  EXPECT_EQ(value_of(busy, "raftcs_sessions"), 100);
  EXPECT_EQ(value_of(busy, "raftcs_commands_total{outcome=\"accepted\"}"), 1);
  EXPECT_EQ(value_of(busy, "raftcs_command_duration_seconds_count"), 1);
  EXPECT_EQ(value_of(busy, "raftcs_role{role=\"leader\"}"), 1);
  EXPECT_EQ(value_of(busy, "raftcs_voters_to_spare"), 1);
  cluster.kill(leader);
  const uint64_t next = cluster.wait_for_leader();
  const std::string after = metrics(cluster, next);
  EXPECT_EQ(series_of(after), with_ledger);
  EXPECT_GE(value_of(after, "raftcs_leader_changes_total"), 2);
}

TEST(Probes, ALostMajorityIsAliveAndNotReady) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  const uint64_t follower = leader % 3 + 1;
  auto live = [&](uint64_t id) {
    return is_live(Phase::running, cluster.node(id).facts(cluster.now()), cluster.now());
  };
  auto ready = [&](uint64_t id) {
    return is_ready(Phase::running, cluster.node(id).facts(cluster.now()), cluster.now());
  };
  EXPECT_EQ(ready(leader).reason, "leads and serves");
  EXPECT_EQ(ready(follower).reason, "follows node " + std::to_string(leader));
  EXPECT_TRUE(ready(leader).good && ready(follower).good);
  cluster.isolate(leader);
  cluster.run(5 * kNsPerSecond);
  EXPECT_TRUE(live(leader).good);
  EXPECT_FALSE(ready(leader).good);
  EXPECT_EQ(ready(leader).reason, "no leader is known");
  EXPECT_TRUE(ready(follower).good);
  cluster.isolate(leader, false);
  cluster.run(5 * kNsPerSecond);
  EXPECT_TRUE(ready(leader).good) << ready(leader).reason;
}

// kStandsAfterNs
TEST(Probes, AStalledLoopIsNotLiveButAStartingNodeIs) {
  Facts facts;
  facts.leader = NodeId(1);
  facts.is_caught_up = true;
  const Mono late{9'999 * kMs}, too_late{10'000 * kMs};
  EXPECT_TRUE(is_live(Phase::running, facts, late).good);
  EXPECT_FALSE(is_live(Phase::running, facts, too_late).good);
  EXPECT_TRUE(is_live(Phase::starting, facts, too_late).good);
  EXPECT_FALSE(is_ready(Phase::starting, facts, late).good);
  EXPECT_TRUE(is_ready(Phase::running, facts, late).good);
  facts.is_caught_up = false;
  EXPECT_FALSE(is_ready(Phase::running, facts, late).good);
}

// kLostElectionTimeouts
TEST(UnreachableMembers, TheLeaderLogsWhenAMemberIsLostAndReturns) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  const uint64_t other = leader % 3 + 1, third = other % 3 + 1;
  const std::string member = "member " + std::to_string(other);
  cluster.run(5 * kNsPerSecond);
  EXPECT_FALSE(says(cluster, leader, "lost"));
  cluster.isolate(other);
  cluster.run(3 * kNsPerSecond);
  EXPECT_TRUE(says(cluster, leader, member + " is lost: unreachable for 1."));
  EXPECT_TRUE(says(cluster, leader, "one more voter lost, and nothing can be committed"));
  const std::string series = "raftcs_member_silent_seconds{member=\"" + std::to_string(other);
  EXPECT_GT(value_of(metrics(cluster, leader), series + "\"}"), 2);
  cluster.isolate(other, false);
  cluster.run(3 * kNsPerSecond);
  EXPECT_TRUE(says(cluster, leader, member + " is back after "));
  for (uint64_t id : {other, third}) cluster.isolate(id);
  cluster.run(3 * kNsPerSecond);
  EXPECT_TRUE(says(cluster, leader, "it cannot reach a majority. Missing: "));
}

TEST(UnreachableMembers, TheLossOfTheMajorityIsLoggedIfTheLastFrameWasNoAcknowledgement) {
  for (DurationNs phase_ns = 0; phase_ns < 500 * kMs; phase_ns += 50 * kMs) {
    NodeHarness cluster(2);
    const uint64_t leader = cluster.wait_for_leader(), other = 3 - leader;
    const auto sender = nlohmann::json::parse(cluster.admin(other, "status").json);
    wire::PeerEnvelope envelope{{}, NodeId(other), NodeId(leader), {}};
    ASSERT_TRUE(Uuid::parse(sender["cluster"].get<std::string>(), &envelope.cluster));
    ASSERT_TRUE(Uuid::parse(sender["incarnation"].get<std::string>(), &envelope.incarnation));
    cluster.run(kNsPerSecond + phase_ns);
    cluster.isolate(other);
    cluster.run(100 * kMs);
    cluster.node(leader).peer_frame(wire::encode_peer_read(envelope, {false, 1, {}}),
                                    cluster.now());
    cluster.run(3 * kNsPerSecond);
    EXPECT_TRUE(says(cluster, leader, "a majority. Missing: " + std::to_string(other))) << phase_ns;
  }
}

// A long-serving leader remembers the last contact with a member, however long ago it was.
TEST(UnreachableMembers, ALongSilenceIsReportedWithItsFullDuration) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  const uint64_t other = leader % 3 + 1;
  cluster.run(120 * kNsPerSecond);
  cluster.isolate(other);
  cluster.run(60 * kNsPerSecond);
  const std::string series = "raftcs_member_silent_seconds{member=\"" + std::to_string(other);
  EXPECT_NEAR(value_of(metrics(cluster, leader), series + "\"}"), 60, 1);
}

// kPointsMax, kStepNs
TEST(History, KeepsFiveMinutesOfSeconds) {
  server::History history;
  Facts facts;
  for (int tenth = 0; tenth <= 4'000; ++tenth) {
    facts.at = Mono{tenth * 100 * kMs};
    ++facts.counters.entries_applied;
    history.add(facts);
  }
  ASSERT_EQ(history.points().size(), 300u);
  EXPECT_NEAR(history.points().back().entries_per_s, 10, 1e-9);
}

TEST(Page, TheStateIsValidJsonAndIsNotInsertedAsHtml) {
  Facts facts;
  facts.services = {{"<b>\xff", "type"}};
  const auto state = nlohmann::json::parse(page_json(facts, {true, "ready"}, {}));
  EXPECT_EQ(state["services"][0]["name"], "<b>\xef\xbf\xbd");
  EXPECT_EQ(server::page_html().find("innerHTML"), std::string::npos);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
