// dialer_test.cpp: which address is tried when, without sockets and name servers.
#include "net/dialer.hpp"

#include <gtest/gtest.h>

#include <string>

namespace raftcs::net::TEST_FILE {
namespace {

using Do = Dialer::Do;

// Stands in for the network and the clock, and returns the dialer's steps as a string.
class DialerTest : public testing::Test {
 protected:
  std::string steps(int64_t at_ms) {
    dialer.tick(at(at_ms));
    std::string text;
    for (const Dialer::Step& step : dialer.take_steps()) {
      const char* const names[] = {"look_up", "open", "close", "connected", "slow", "failed"};
      text += (text.empty() ? "" : "; ") + std::string(names[static_cast<int>(step.what)]);
      if (step.what == Do::close) text += " " + std::to_string(step.attempt);
      if (!step.text.empty()) text += " " + step.text;
    }
    return text;
  }
  void found(int64_t at_ms, const Dialer::Addresses& addresses) {
    dialer.found("host", addresses, at(at_ms));
  }
  static Mono at(int64_t ms) { return Mono() + (1'000'000 + ms) * kNsPerMs; }

  Dialer dialer;
};

TEST_F(DialerTest, ANumericAddressIsDialledWithoutALookup) {
  dialer.begin(1, "tcp://10.0.0.1:7", at(0));
  EXPECT_EQ(steps(0), "open tcp://10.0.0.1:7");
  dialer.answered(1);
  EXPECT_EQ(steps(1), "connected tcp://10.0.0.1:7");
  EXPECT_EQ(dialer.due(), Mono::never());
}

TEST_F(DialerTest, DialingWaitsForItsStartTime) {
  dialer.begin(1, "tcp://10.0.0.1:7", at(200));
  EXPECT_EQ(steps(199), "");
  EXPECT_EQ(dialer.due(), at(200));
  EXPECT_EQ(steps(200), "open tcp://10.0.0.1:7");
}

TEST_F(DialerTest, AConnectionIsReplacedOnlyWhenItsNameHasLostTheAddress) {
  const auto check = [&](int64_t at_ms, const Result<Dialer::Addresses>& addresses) {
    dialer.begin(1, "tcp://host:7", at(at_ms), "tcp://10.0.0.1:7");
    EXPECT_EQ(steps(at_ms), "look_up host");
    dialer.found("host", addresses, at(at_ms));
    return steps(at_ms);
  };
  EXPECT_TRUE(check(0, Dialer::Addresses{"10.0.0.2", "10.0.0.1"}).starts_with("failed"));
  EXPECT_TRUE(check(5000, Status(RAFTCS_ERR_UNREACHABLE, "no DNS")).starts_with("failed"));
  EXPECT_EQ(check(10000, Dialer::Addresses{"10.0.0.2"}), "open tcp://10.0.0.2:7");
}

TEST_F(DialerTest, AddressFamiliesAlternateWithAShortDelay) {  // kNextAddressNs
  dialer.begin(1, "tcp://host:7", at(0));
  EXPECT_EQ(steps(0), "look_up host");
  found(5, {"::1", "::2", "10.0.0.1"});
  EXPECT_EQ(steps(5), "open tcp://[::1]:7");
  EXPECT_EQ(steps(254), "");
  EXPECT_EQ(steps(255), "open tcp://10.0.0.1:7");
  dialer.failed(2, "", at(260));
  EXPECT_EQ(steps(260), "open tcp://[::2]:7") << "a failure is not waited for";
  dialer.answered(3);
  EXPECT_EQ(steps(261), "connected tcp://[::2]:7; close 1");
}

TEST_F(DialerTest, TheAddressThatAnsweredComesFirstTheNextTime) {
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  found(1, {"10.0.0.1", "10.0.0.2"});
  steps(1);
  steps(300);
  dialer.answered(2);
  steps(300);
  dialer.begin(2, "tcp://host:7", at(500));
  EXPECT_EQ(steps(500), "open tcp://10.0.0.2:7") << "kFreshNs: it is not looked up again";
  dialer.end(2);
  steps(500);
  dialer.begin(3, "tcp://host:7", at(2000));
  EXPECT_EQ(steps(2000), "look_up host");
}

TEST_F(DialerTest, CachedAddressesAreTriedWhileALookupIsPending) {  // kNamePatienceNs
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  found(1, {"10.0.0.1"});
  steps(1);
  dialer.answered(1);
  steps(1);
  dialer.begin(2, "tcp://host:7", at(5000));
  EXPECT_EQ(steps(5000), "look_up host");
  EXPECT_EQ(steps(5299), "");
  EXPECT_EQ(steps(5300), "open tcp://10.0.0.1:7");
}

TEST_F(DialerTest, ASlowLookupIsReportedOnceAndAwaited) {
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  EXPECT_NE(steps(300).find("slow the name 'host' is still being looked up"), std::string::npos);
  EXPECT_EQ(steps(20'000), "");
  found(20'001, {"10.0.0.1"});
  EXPECT_EQ(steps(20'001), "open tcp://10.0.0.1:7");
}

TEST_F(DialerTest, AFailureHasACode) {
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  dialer.found("host", Status(RAFTCS_ERR_UNREACHABLE, "unknown"), at(1));
  dialer.tick(at(1));
  EXPECT_EQ(dialer.take_steps().at(0).cause, ConnectCause::name_not_resolved);
  dialer.begin(2, "tcp://10.0.0.1:7", at(1));
  steps(1);
  dialer.failed(1, "it speaks HTTP", at(2), ConnectCause::other_protocol);
  dialer.tick(at(2));
  EXPECT_EQ(dialer.take_steps().at(0).cause, ConnectCause::other_protocol);
}

TEST_F(DialerTest, AFailureReportsItsCause) {
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  dialer.found("host", Status(RAFTCS_ERR_UNREACHABLE, "unknown"), at(1));
  EXPECT_EQ(steps(1), "failed the name 'host' cannot be resolved: unknown");
  dialer.begin(2, "tcp://host:7", at(500));
  EXPECT_EQ(steps(500), "failed the name 'host' cannot be resolved: unknown") << "it is not asked";
  dialer.begin(3, "tcp://host:7", at(1500));
  EXPECT_EQ(steps(1500), "look_up host");
  found(1501, {"10.0.0.1", "10.0.0.2"});
  dialer.failed(1, "", at(1501));
  dialer.failed(2, "", at(1501));
  EXPECT_EQ(steps(1501),
            "open tcp://10.0.0.1:7; open tcp://10.0.0.2:7; failed nothing answers at 10.0.0.1, "
            "10.0.0.2");
}

TEST_F(DialerTest, AnAddressThatNeverAnswersIsGivenUp) {  // kAnswerNs
  dialer.begin(1, "tcp://10.0.0.1:7", at(0));
  steps(0);
  EXPECT_EQ(steps(4999), "");
  EXPECT_EQ(steps(5000), "close 1; failed");
}

TEST_F(DialerTest, AtMostSixteenAddressesOfANameAreTried) {  // kAddressesMax
  dialer.begin(1, "tcp://host:7", at(0));
  steps(0);
  Dialer::Addresses many;
  for (int i = 0; i < 40; ++i) many.push_back("10.0.0." + std::to_string(i));
  found(1, many);
  int opened = 0;
  for (int ms = 1; ms < 5000; ms += 10) opened += steps(ms).starts_with("open");
  EXPECT_EQ(opened, 16);
}

TEST_F(DialerTest, UnusedNamesAreEvictedFromTheCache) {  // kNamesMax
  for (uint32_t id = 1; id <= 1100; ++id) {
    const std::string name = "host" + std::to_string(id);
    dialer.begin(id, "tcp://" + name + ":7", at(0));
    steps(0);
    dialer.found(name, Dialer::Addresses{"10.0.0.1"}, at(0));
    dialer.end(id);
    steps(0);
  }
  dialer.begin(2000, "tcp://host1:7", at(0));
  EXPECT_EQ(steps(0), "look_up host1");
  dialer.begin(2001, "tcp://host1100:7", at(0));
  EXPECT_EQ(steps(0), "open tcp://10.0.0.1:7");
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
