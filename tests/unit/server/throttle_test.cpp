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
    server::Throttle throttle;
    for (int i = 0; i < pieces; ++i) throttle.worked(10 * kNsPerMs, changed_bytes, 100, now);
    return std::max<DurationNs>(throttle.until() - now, 0) / kNsPerMs;
  };
  EXPECT_EQ(wait_ms(200), 0);
  EXPECT_EQ(wait_ms(250), 20);
  EXPECT_EQ(wait_ms(400), 80);
  EXPECT_EQ(wait_ms(400, 3), 240);
  EXPECT_EQ(wait_ms(400, 100), 1000);
  EXPECT_EQ(wait_ms(UINT64_MAX), 1000);
}

TEST(Throttle, AServiceIsBehindWhileItsSaveLags) {
  server::Part part;
  part.lead();
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::Aparts aparts(part.node, proposals);
  const ServiceNum apart(2);
  uint64_t index = 1;
  const auto is_behind_with = [&](uint64_t layers) {
    server::ApplyDone given, done;
    given.output.work.push_back({apart, {}});
    given.output.work.back().entry.index = done.applied = Index(++index);
    aparts.applied(given, part.now);
    done.epoch = 1;
    done.took_ns = 10 * kNsPerMs;
    done.files.changed_bytes = layers * part.node.options.bounds.changed_bytes;
    aparts.worked(apart, done, part.now);
    return part.node.catching_up.contains(apart);
  };
  EXPECT_FALSE(is_behind_with(9)) << "one large command, and no save was under way";
  EXPECT_FALSE(is_behind_with(2));
  EXPECT_TRUE(is_behind_with(3));
  EXPECT_EQ(aparts.next(), part.now + 40 * kNsPerMs);
  aparts.tick(aparts.next());
  EXPECT_FALSE(part.node.catching_up.contains(apart));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
