// Commands wait when state files change faster than they are saved.
#include "server/services/throttle.hpp"

#include <gtest/gtest.h>

#include "part_fixture.hpp"
#include "server/services/aparts.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

TEST(Throttle, WaitsTheLongerTheMoreHasChanged) {  // kSlope, kMaxNs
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

TEST(Throttle, LetsTheFewerBytesInTheMoreAreKept) {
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

// They stay in memory until a save has all that they did.
TEST(Throttle, CommandsThatCameDuringASaveCountForTheNextOne) {
  server::Options options;
  options.bounds.changed_bytes = 4'000;
  options.bounds.apart_work_bytes = 100;
  server::Part part(options);
  part.lead();
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Aparts aparts(part.node, proposals);
  const ServiceNum apart(2);
  uint64_t index = 1;
  const auto is_throttled_by = [&](size_t bytes) {
    server::ApplyDone given, done;
    given.output.work.push_back({apart, {}});
    given.output.work.back().entry.payload = Bytes::copy(std::string(bytes, 'x'));
    given.output.work.back().entry.index = done.applied = Index(++index);
    aparts.applied(given, part.now);
    done.epoch = done.files.bytes = 1;
    aparts.worked(apart, done, part.now);
    return part.node.throttled.contains(apart);
  };
  const auto save_is_done = [&] {
    server::ServiceSaved done;
    done.job.service = apart;
    done.job.epoch = 1;
    aparts.saved(std::move(done));
  };
  EXPECT_FALSE(is_throttled_by(500));  // begins a save
  EXPECT_FALSE(is_throttled_by(500));
  EXPECT_TRUE(is_throttled_by(300));
  save_is_done();
  EXPECT_FALSE(is_throttled_by(150));  // begins the next one, with 950 kept
  EXPECT_TRUE(is_throttled_by(100));
}

TEST(Throttle, AServiceIsThrottledWhileItsSaveLags) {
  server::Part part;
  part.lead();
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Aparts aparts(part.node, proposals);
  const ServiceNum apart(2);
  uint64_t index = 1;
  const auto is_throttled_with = [&](uint64_t layers) {
    server::ApplyDone given, done;
    given.output.work.push_back({apart, {}});
    given.output.work.back().entry.index = done.applied = Index(++index);
    aparts.applied(given, part.now);
    done.epoch = 1;
    done.took_ns = 10 * kNsPerMs;
    done.files.changed_bytes = layers * part.node.options.bounds.changed_bytes;
    aparts.worked(apart, done, part.now);
    return part.node.throttled.contains(apart);
  };
  EXPECT_FALSE(is_throttled_with(9)) << "one large command, and no save was under way";
  EXPECT_FALSE(is_throttled_with(2));
  EXPECT_TRUE(is_throttled_with(3));
  EXPECT_EQ(aparts.next(), part.now + 40 * kNsPerMs);
  aparts.tick(aparts.next());
  EXPECT_FALSE(part.node.throttled.contains(apart));

  server::ApplyDone stands;
  stands.epoch = 1;
  stands.took_ns = kNsPerSecond;
  stands.files.changed_bytes = 3 * part.node.options.bounds.changed_bytes;
  stands.halted = {RAFTCS_ERR_PLUGIN_FAILED, "it tries again"};
  aparts.worked(apart, stands, part.now + kNsPerSecond);
  EXPECT_FALSE(part.node.throttled.contains(apart)) << "its clients are to hear the real cause";
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
