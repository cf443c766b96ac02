// scripts_test.cpp: runs the scripts for a shared client, access and time on clusters without
// faults.
#include <gtest/gtest.h>

#include "sim/sim_cluster.hpp"

namespace raftcs::sim {
namespace {

Report run_script(Pressure script, uint64_t seed) {
  Profile profile;
  profile.seed = seed;
  profile.ops = 10;
  profile.tables = 2;
  profile.delay_mean_ns = kNsPerMs / 2;
  profile.disk_mean_ns = 10 * kNsPerMs;
  profile.pushes_max = 20;
  profile.pressure = static_cast<uint32_t>(script);
  return run_seed(profile, false);
}

TEST(Scripts, OneClientCallsThreeServices) {
  for (const uint64_t seed : {2, 3}) {
    const Report report = run_script(Pressure::shared_client, seed);
    EXPECT_TRUE(report.ok) << seed << ": " << report.failure;
    EXPECT_TRUE(report.hits.contains("a held command was shed"));
    EXPECT_TRUE(report.hits.contains("a command was ignored with its predecessor"));
    EXPECT_TRUE(report.hits.contains("a transaction was ignored with its predecessor"));
  }
}

TEST(Scripts, RevocationAndRenewalOutlastALeader) {
  for (const uint64_t seed : {2, 3, 4, 5}) {
    const Report report = run_script(Pressure::access, seed);
    EXPECT_TRUE(report.ok) << seed << ": " << report.failure;
    EXPECT_TRUE(report.hits.contains("session hooks were deployed after a client's last command"));
  }
}

TEST(Scripts, AQuietClusterKeepsItsTime) {
  for (const uint64_t seed : {2, 3}) {
    const Report report = run_script(Pressure::quiet_time, seed);
    EXPECT_TRUE(report.ok) << seed << ": " << report.failure;
    EXPECT_TRUE(report.hits.contains("a quiet cluster lost its leader"));
  }
}

TEST(Scripts, AQueryThatReadsTheTimeTakesOneRoundTripAndDelaysNoOther) {
  for (const uint64_t seed : {2, 3}) {
    const Report report = run_script(Pressure::distant_reads, seed);
    EXPECT_TRUE(report.ok) << seed << ": " << report.failure;
    EXPECT_TRUE(report.hits.contains("the round trips of a query were counted"));
  }
}

TEST(Scripts, AWrongClockFiresNoTimerEarly) {
  for (const uint64_t seed : {2, 3}) {
    const Report report = run_script(Pressure::wrong_clock, seed);
    EXPECT_TRUE(report.ok) << seed << ": " << report.failure;
    EXPECT_TRUE(report.hits.contains("the leader's clock jumped"));
  }
}

}  // namespace
}  // namespace raftcs::sim
