// Commands are delayed when state files change faster than checkpoints can write them.
#include "server/decoupled/throttle.hpp"

#include <gtest/gtest.h>

#include "server/decoupled/replicas.hpp"
#include "support/peer_bodies.hpp"
#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

TEST(Throttle, TheDelayGrowsWithTheChangedBytes) {  // kSlope, kMaxNs
  const Mono now{kNsPerSecond};
  const auto wait_ms = [now](uint64_t changed_bytes, int pieces = 1) {
    server::Throttle throttle(100);
    for (int i = 0; i < pieces; ++i) throttle.worked(10 * kNsPerMs, changed_bytes, now);
    return std::max<DurationNs>(throttle.until() - now, 0) / kNsPerMs;
  };
  EXPECT_EQ(wait_ms(200), 0);
  EXPECT_EQ(wait_ms(250), 20);
  EXPECT_EQ(wait_ms(400), 80);
  EXPECT_EQ(wait_ms(400, 3), 240);
  EXPECT_EQ(wait_ms(400, 100), 5000);
  EXPECT_EQ(wait_ms(UINT64_MAX), 5000);
}

TEST(Throttle, TheDelayGrowsWithTheBacklog) {
  const Mono now{kNsPerSecond};
  const auto wait_ms = [now](uint64_t kept_mib) {
    server::Throttle throttle(256 << 20);
    throttle.given(16 << 20, kept_mib << 20, now);
    return std::max<DurationNs>(throttle.until() - now, 0) / kNsPerMs;
  };
  EXPECT_EQ(wait_ms(64), 0);
  EXPECT_EQ(wait_ms(128), 250);
  EXPECT_EQ(wait_ms(192), 1000);
}

TEST(Throttle, AFollowerNeverStopsTheCluster) {  // kFollowerFreesMax
  const Mono now{kNsPerSecond};
  const auto wait_ms = [now](uint64_t kept_mib) {
    server::Throttle throttle(256 << 20);
    throttle.given_to_follower(4 << 20, kept_mib << 20, now);
    return std::max<DurationNs>(throttle.until() - now, 0) / kNsPerMs;
  };
  EXPECT_EQ(wait_ms(64), 0);
  EXPECT_EQ(wait_ms(192), 250);
  EXPECT_EQ(wait_ms(320), 1000);
  EXPECT_EQ(wait_ms(100'000), 1000);
}

// One service with state files, on a leader that checkpoints after 100 bytes of commands.
class ThrottledService : public testing::Test {
 protected:
  static constexpr uint64_t kDueBytes = 4'000;
  static server::Options options() {
    server::Options small;
    small.bounds.changed_bytes = kDueBytes;
    small.bounds.apart_work_bytes = 100;
    return small;
  }
  ThrottledService() { part_.lead(); }

  bool is_throttled() const { return part_.node.throttled.contains(service_); }
  // Gives the service a command that takes 10 ms. Returns whether the service is then throttled.
  bool is_throttled_after(size_t command_bytes, uint64_t changed_bytes) {
    server::ApplyDone given;
    server::ServiceDone done;
    given.output.work.push_back({service_, {}});
    given.output.work.back().entry.payload = Bytes::copy(std::string(command_bytes, 'x'));
    given.output.work.back().entry.index = done.applied = Index(++index_);
    part_.set_time(part_.now);
    replicas_.applied(given);
    done.epoch = done.files.bytes = 1;
    done.took_ns = 10 * kNsPerMs;
    done.files.changed_bytes = changed_bytes;
    part_.set_time(part_.now);
    replicas_.executed(service_, done);
    return is_throttled();
  }

  server::Part part_{options()};
  server::Admission admission_{{}};
  server::Proposals proposals_{part_.node, admission_};
  server::Replicas replicas_{part_.node, proposals_};
  const ServiceNum service_{2};
  uint64_t index_ = 1;
};

// Commands stay in memory until a checkpoint covers them.
TEST_F(ThrottledService, CommandsDuringACheckpointCountForTheNextOne) {
  EXPECT_FALSE(is_throttled_after(500, 0));  // starts a checkpoint
  EXPECT_FALSE(is_throttled_after(500, 0));
  EXPECT_TRUE(is_throttled_after(300, 0));
  server::CheckpointWritten saved;
  saved.service = service_;
  saved.epoch = 1;
  saved.checkpoint.at = Index(2);
  replicas_.checkpoint_written(std::move(saved));
  EXPECT_FALSE(is_throttled_after(150, 0));  // starts the next, with a backlog of 950
  EXPECT_TRUE(is_throttled_after(100, 0));
}

class ThrottledByFollower : public ThrottledService {
 protected:
  ThrottledByFollower() {
    part_.edit().view.role = raft::Role::leader;
    is_throttled_after(1, 0);
  }
  void hear(const std::string& text, NodeId from = NodeId(1)) {  // the only member
    replicas_.save_lags_at(from, {"", wire::ContactReason::save_lags, Index(), text}, part_.now);
  }
};

TEST_F(ThrottledByFollower, EndsWhenTheFollowersCheckpointCompletes) {
  hear("2 3000");
  EXPECT_TRUE(is_throttled_after(10, 0));
  hear("2 0");
  EXPECT_FALSE(is_throttled());
  EXPECT_FALSE(is_throttled_after(10, 0));
}

TEST_F(ThrottledByFollower, EndsWhenTheFollowerFallsSilent) {
  hear("2 3000");
  part_.now = part_.now + (server::kReportLifetimeNs - 1);
  EXPECT_TRUE(is_throttled_after(1, 0));
  part_.now = part_.now + 10 * kNsPerMs;
  EXPECT_FALSE(is_throttled_after(10, 0));
}

TEST_F(ThrottledByFollower, IgnoresNonMembersAndMalformedReports) {
  hear("2 3000", NodeId(9));
  for (const char* text : {"", "2", "2 ", "3 3000", "x 3000", "2 -1", "2 99999999999999999999"})
    hear(text);
  EXPECT_FALSE(is_throttled_after(10, 0));
}

TEST_F(ThrottledService, AFollowerReportsALargeBacklogToItsLeader) {  // kTellLagNs
  part_.edit().view.role = raft::Role::follower;
  part_.edit().view.leader = NodeId(2);
  const auto told = [this] {
    std::string texts;
    for (const auto& sent : std::exchange(part_.node.out.peer_frames, {})) {
      wire::PeerEnvelope envelope;
      wire::PeerContact contact;
      wire::DecodeError error;
      EXPECT_TRUE(wire::decode_peer_as(sent.frame, {}, &envelope, &contact, &error));
      EXPECT_EQ(envelope.to, NodeId(2));
      EXPECT_EQ(contact.reason, wire::ContactReason::save_lags);
      texts += contact.text + ";";
    }
    return texts;
  };
  is_throttled_after(1000, 0);  // starts a checkpoint
  EXPECT_EQ(told(), "");
  is_throttled_after(300, 0);
  is_throttled_after(200, 0);
  EXPECT_EQ(told(), "2 1300;");
  part_.set_time(part_.now + 99 * kNsPerMs);
  replicas_.tick();
  EXPECT_EQ(told(), "");
  part_.set_time(part_.now + 100 * kNsPerMs);
  replicas_.tick();
  EXPECT_EQ(told(), "2 1500;");
  server::CheckpointWritten saved;
  saved.service = service_;
  saved.epoch = 1;
  saved.checkpoint.at = Index(2);
  replicas_.checkpoint_written(std::move(saved));
  part_.set_time(part_.now + 200 * kNsPerMs);
  replicas_.tick();
  part_.set_time(part_.now + 300 * kNsPerMs);
  replicas_.tick();
  EXPECT_EQ(told(), "2 0;");
}

TEST_F(ThrottledService, ChangedPagesCountWhileACheckpointLags) {
  EXPECT_FALSE(is_throttled_after(0, 9 * kDueBytes)) << "no save was under way";
  EXPECT_FALSE(is_throttled_after(0, 2 * kDueBytes));
  EXPECT_TRUE(is_throttled_after(0, 3 * kDueBytes));
  EXPECT_EQ(replicas_.next(), part_.now + 40 * kNsPerMs);
  part_.set_time(replicas_.next());
  replicas_.tick();
  EXPECT_FALSE(is_throttled());

  server::ServiceDone stands;
  stands.epoch = 1;
  stands.took_ns = kNsPerSecond;
  stands.files.changed_bytes = 3 * kDueBytes;
  stands.failure = {server::FaultCode::call_failed, {RAFTCS_ERR_PLUGIN_FAILED, "it tries again"}};
  part_.set_time(part_.now + kNsPerSecond);
  replicas_.executed(service_, stands);
  EXPECT_FALSE(is_throttled()) << "its clients are to hear the real cause";
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
