// A revoked lease releases its pin as soon as nothing reads the store, and never earlier.
#include "tables/rows/lease.hpp"

#include <gtest/gtest.h>

#include <thread>

namespace raftcs::tables::TEST_FILE {
namespace {

TEST(Lease, EndsAtOnceWhileItIsPaused) {
  const auto tables = store::Store::create().value();
  Lease lease(tables->pin());
  lease.pause();
  lease.revoke();
  EXPECT_FALSE(tables->is_pinned());
  EXPECT_FALSE(lease.resume());
}

TEST(Lease, LetsAReadFinish) {
  const auto tables = store::Store::create().value();
  Lease lease(tables->pin());
  lease.revoke();
  lease.revoke();
  EXPECT_TRUE(tables->is_pinned());
  lease.pause();
  EXPECT_FALSE(tables->is_pinned());
  EXPECT_FALSE(lease.resume());
}

TEST(Lease, AnotherThreadMayUnmapTheStoreByRevokingIt) {
  for (int round = 0; round < 50; ++round) {
    auto tables = store::Store::create().value();
    ASSERT_TRUE(tables->put("k", "v").is_ok());
    Lease lease(tables->pin());
    tables.reset();
    std::thread standby([&lease] { lease.revoke(); });
    for (bool may_read = true; may_read; may_read = lease.resume()) {
      EXPECT_EQ(lease.tree().get("k"), "v");
      lease.pause();
    }
    standby.join();
  }
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
