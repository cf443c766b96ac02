// outcome_test.cpp: the HTTP response for each outcome, and which calls may be retried.
#include "gateway/outcome.hpp"

#include <gtest/gtest.h>

#include "requests.hpp"

namespace gateway::TEST_FILE {
namespace {

using raftcs::Outcome;

Reply reply(raftcs_status_t status, Outcome outcome) {
  return {.status = status, .outcome = outcome};
}

TEST(Outcomes, EachOutcomeMapsToItsOwnHttpStatus) {
  const auto answer = [](raftcs_status_t status, Outcome outcome, Repetition repetition) {
    return summary(failure(reply(status, outcome), repetition));
  };
  const auto doubled = Repetition::doubled;
  EXPECT_EQ(answer(RAFTCS_ERR_NO_LEADER, Outcome::kNotApplied, doubled), "503 not_applied");
  EXPECT_EQ(answer(RAFTCS_ERR_TIMED_OUT, Outcome::kNotApplied, doubled), "503 not_applied");
  EXPECT_EQ(answer(RAFTCS_ERR_TIMED_OUT, Outcome::kUnknown, doubled), "504 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_TIMED_OUT, Outcome::kUnknown, Repetition::named), "504 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_TIMED_OUT, Outcome::kUnknown, Repetition::harmless),
            "503 not_applied");
  EXPECT_EQ(answer(RAFTCS_ERR_MISUSE, Outcome::kNotApplied, Repetition::named), "422 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_NOT_FOUND, Outcome::kNotApplied, doubled), "404 refused");
  EXPECT_EQ(answer(RAFTCS_ERR_TOO_LARGE, Outcome::kNotApplied, doubled), "413 refused");
  EXPECT_EQ(answer(RAFTCS_ERR_PERMISSION_DENIED, Outcome::kNotApplied, doubled), "403 refused");
  EXPECT_EQ(answer(RAFTCS_ERR_EVICTED, Outcome::kUnknown, Repetition::named), "504 unknown");
}

TEST(Outcomes, ARefusalBeforeTheLookupOfAKeyLeavesEarlierAttemptsUnknown) {
  const auto answer = [](raftcs_status_t status) {
    return summary(failure(reply(status, Outcome::kNotApplied), Repetition::named));
  };
  EXPECT_EQ(answer(RAFTCS_ERR_NOT_FOUND), "404 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_PERMISSION_DENIED), "403 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_PLUGIN_FAILED), "500 unknown");
  EXPECT_EQ(answer(RAFTCS_ERR_WRONG_CLUSTER), "504 unknown");
}

TEST(Outcomes, RetryIsAdvisedOnlyWithAnIdempotencyKey) {
  const Reply late = reply(RAFTCS_ERR_TIMED_OUT, Outcome::kUnknown);
  const std::string advice = "with the same Idempotency-Key";
  EXPECT_NE(failure(late, Repetition::named).body.find(advice), std::string::npos);
  EXPECT_EQ(failure(late, Repetition::doubled).body.find(advice), std::string::npos);
}

TEST(Outcomes, OnlyWhatCannotTakeEffectTwiceIsRepeated) {
  const Reply lost = reply(RAFTCS_ERR_SESSION_EXPIRED, Outcome::kUnknown);
  EXPECT_FALSE(may_repeat(lost, Repetition::doubled));
  EXPECT_TRUE(may_repeat(lost, Repetition::named));
  EXPECT_TRUE(may_repeat(lost, Repetition::harmless));
  EXPECT_TRUE(may_repeat(reply(RAFTCS_ERR_BUSY, Outcome::kNotApplied), Repetition::doubled));
  EXPECT_FALSE(may_repeat(reply(RAFTCS_ERR_MISUSE, Outcome::kNotApplied), Repetition::named));
  EXPECT_FALSE(may_repeat(reply(RAFTCS_OK, Outcome::kApplied), Repetition::harmless));
}

TEST(Outcomes, RetryAfterIsRoundedUpToSeconds) {
  Reply busy = reply(RAFTCS_ERR_BUSY, Outcome::kNotApplied);
  EXPECT_EQ(failure(busy, Repetition::doubled).retry_after_s, 1);
  busy.retry_after_ms = 2001;
  EXPECT_EQ(failure(busy, Repetition::doubled).retry_after_s, 3);
}

TEST(Outcomes, ARefusalCarriesTheServicesCodeAndReply) {
  const Json json = Json::parse(refusal(409, "no", 7, "\xff").body);
  EXPECT_EQ(json["code"], 7);
  EXPECT_EQ(json["reply"], "/w==");
  EXPECT_EQ(json["reply_encoding"], "base64");
}

}  // namespace
}  // namespace gateway::TEST_FILE
