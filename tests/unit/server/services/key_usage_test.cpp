// key_usage_test.cpp: the health warning about idempotency keys, below feature level 9.
#include <gtest/gtest.h>

#include "server/monitor/facts.hpp"
#include "server/services/key_retention.hpp"
#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::test::TEST_FILE {

TEST(KeyUsage, WarnsBeforeTheLimitAndDoesNotFlap) {
  server::Part part;
  server::Admission admission{{}};
  server::Proposals proposals(part.node, admission);
  server::KeyRetention retention(part.node, part.clients, proposals);
  part.edit().names.count = 1;
  std::string severities;
  for (const uint64_t percent : {79u, 80u, 100u, 77u, 76u, 79u}) {
    part.edit().names.used_percent = percent;
    retention.applied({});
    severities += std::to_string(static_cast<int>(server::severity_of(part.node)));
  }
  EXPECT_EQ(severities, "011100");
}

}  // namespace raftcs::test::TEST_FILE
