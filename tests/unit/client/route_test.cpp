// route_test.cpp: the order in which a session tries the servers' addresses.
#include "client/route.hpp"

#include <gtest/gtest.h>

namespace raftcs::client::TEST_FILE {

TEST(Route, AHintDoesNotDelayTheNextRound) {
  const std::string names[] = {"a", "b", "c", "d"};
  Addresses all;
  for (const std::string& name : names) all.push_back(&name);
  Route route(0);
  std::string tried = route.choose(all, {}).address;
  route.target = {"b"};
  for (int i = 0; i < 7; ++i) tried += route.choose(all, {}).address;
  EXPECT_EQ(tried, "abcdabcd");
}

}  // namespace raftcs::client::TEST_FILE
