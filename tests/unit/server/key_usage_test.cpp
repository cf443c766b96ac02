// key_usage_test.cpp: the health warning about idempotency keys.
#include "server/upkeep/key_usage.hpp"

#include <gtest/gtest.h>

#include "part_fixture.hpp"
#include "server/monitor/facts.hpp"

namespace raftcs::test::TEST_FILE {

TEST(KeyUsage, WarnsBeforeTheLimitAndDoesNotFlap) {
  server::Part part;
  std::string severities;
  for (const uint64_t percent : {79u, 80u, 100u, 77u, 76u, 79u}) {
    part.edit().names.used_percent = percent;
    server::check_key_usage(part.node);
    severities += std::to_string(static_cast<int>(server::severity_of(part.node)));
  }
  EXPECT_EQ(severities, "011100");
}

}  // namespace raftcs::test::TEST_FILE
