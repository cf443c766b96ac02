// resolver_test.cpp: slow lookups, and the addresses of this machine.
#include "sys/resolver.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace raftcs::sys::TEST_FILE {
namespace {

// A name server that answers only once `g_answers` is set. Lookups may outlive their test.
std::atomic<int> g_asked;
std::atomic<bool> g_answers;

Result<Addresses> slow_find(const std::string& host) {
  ++g_asked;
  while (!g_answers) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  return Addresses{"address of " + host};
}

template <class Condition>
bool comes_true(Condition&& condition) {
  for (int n = 0; n < 10'000 && !condition(); ++n)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  return condition();
}

TEST(Names, AtMost32LookupsRunConcurrently) {  // kThreadsMax
  g_asked = 0;
  g_answers = false;
  std::atomic<int> wakes{0};
  Resolver finder([&] { ++wakes; }, slow_find);
  for (int n = 0; n < 40; ++n) finder.ask("host" + std::to_string(n));
  EXPECT_TRUE(comes_true([] { return g_asked == 32; }));
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  EXPECT_EQ(g_asked, 32);
  EXPECT_TRUE(finder.take().empty());
  g_answers = true;
  EXPECT_TRUE(comes_true([&] { return wakes == 40; }));
  const auto found = finder.take();
  ASSERT_EQ(found.size(), 40u);
  for (const Resolver::Found& each : found)
    EXPECT_EQ(each.addresses->front(), "address of " + each.host);
}

TEST(Names, DestroyingTheResolverDoesNotWaitForLookups) {
  g_asked = 0;
  g_answers = false;
  std::atomic<int> wakes{0};
  {
    Resolver finder([&] { ++wakes; }, slow_find);
    finder.ask("host");
    EXPECT_TRUE(comes_true([] { return g_asked == 1; }));
  }
  g_answers = true;
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  EXPECT_EQ(wakes, 0);
}

TEST(Names, LocalhostResolvesToLoopbackAddresses) {
  const auto found = find_addresses("localhost");
  ASSERT_TRUE(found) << found.status().text();
  ASSERT_FALSE(found->empty());
  for (const std::string& address : *found) EXPECT_TRUE(is_loopback(address)) << address;
  EXPECT_TRUE(is_own_address("127.0.0.1"));
  EXPECT_FALSE(is_own_address("192.0.2.1"));  // reserved for documentation
  for (const std::string& address : own_addresses()) {
    EXPECT_TRUE(is_own_address(address)) << address;
    EXPECT_FALSE(is_loopback(address)) << address;
  }
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
