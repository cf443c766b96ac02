// queue_limits_test.cpp: the queue plugin's limits, tested at their real values.
#include "queue_rig.hpp"

namespace raftcs::plugin::queue_test::TEST_FILE {

// kDurationMsMax, kJobsMaxLimit, kNameBytesMax, kQueuesMax
TEST(QueueLimits, QueueSettingsNamesAndCountAreLimited) {
  Rig r;
  Rig::Settings most;
  most.visibility_ms = most.grace_ms = 7ll * 24 * 3600 * 1000;
  most.jobs_max = 1'000'000;
  const std::string longest(128, 'q');
  EXPECT_EQ(r.create(longest, most), kOk);
  EXPECT_EQ(r.create(longest + "q", most), kMalformed);
  for (int64_t Rig::Settings::* field :
       {&Rig::Settings::visibility_ms, &Rig::Settings::grace_ms, &Rig::Settings::jobs_max}) {
    Rig::Settings over = most;
    ++(over.*field);
    EXPECT_EQ(r.create("over", over), kMalformed);
  }
  for (int i = 2; i <= 1000; ++i) ASSERT_EQ(r.create(std::to_string(i)), kOk);
  EXPECT_EQ(r.create("one more"), kMalformed);
  EXPECT_EQ(r.create("1001"), kFull);
  EXPECT_EQ(r.snapshot(), r.copy()->snapshot());
}

// kPayloadBytesMax, kPriorityMax, kReasonBytesMax, kCapacityMax
TEST(QueueLimits, PayloadPriorityReasonAndCapacityAreLimited) {
  Rig r;
  r.create("q");
  r.worker("q", "10000");
  const std::string largest(1 << 20, 'p');
  EXPECT_GT(r.put("q", largest, 9), 0);
  EXPECT_EQ(r.put("q", largest + "p"), -kTooLarge);
  EXPECT_EQ(r.put("q", "p", 10), -kMalformed);
  ASSERT_EQ(r.got.size(), 1u);
  EXPECT_EQ(r.got[0].payload, largest);
  const std::string reason(1024, 'r');
  EXPECT_EQ(r.fail(r.got[0], reason + "r"), kTooLarge);
  EXPECT_EQ(r.fail(r.got[0], reason), kOk);
  r.got.clear();
  Rig::Settings many;
  many.jobs_max = 20'000;
  r.create("many", many);
  const uint64_t w = r.worker("many", "10000");
  for (int i = 0; i < 10'001; ++i) {
    r.put("many", "");
    if (i % 5'000 == 0) r.acknowledge(w);
  }
  EXPECT_EQ(r.stats("many")["assigned"], 10'000);
  EXPECT_EQ(r.stats("many")["waiting"], 1);
}

// A queue is limited in bytes as well as in jobs.
TEST(QueueLimits, TheBytesOfAQueueAreLimited) {  // kQueueBytesMax
  Rig r;
  r.create("q");
  const std::string largest(1 << 20, 'p');
  for (int i = 0; i < 256; ++i) ASSERT_GT(r.put("q", largest), 0) << i;
  EXPECT_EQ(r.put("q", "x"), -kFull);
  EXPECT_EQ(r.about("purge", "q"), kOk);
  EXPECT_GT(r.put("q", "x"), 0);
}

// More jobs than one timer handles come back at one moment.
TEST(QueueLimits, MoreJobsThanOneTimerHandlesCanBecomeDueAtOnce) {  // kDuePerTimer
  Rig r;
  Rig::Settings many;
  many.jobs_max = 5'000;
  r.create("q", many);
  for (int i = 0; i < 2'500; ++i) r.put("q", "", 0, 1'000);
  EXPECT_EQ(r.stats("q")["delayed"], 2'500);
  r.pass(1'000);
  EXPECT_EQ(r.stats("q")["delayed"], 0);
  EXPECT_EQ(r.stats("q")["waiting"], 2'500);
}

// Returns the number of rows in the reply, and whether more follow.
std::pair<uint32_t, bool> page(Rig& r, const Writer& query) {
  const auto answer = r.ask(query);
  EXPECT_EQ(answer.app_code, kOk);
  Reader in(answer.data.view());
  in.array();
  const bool more = in.boolean();
  return {in.array(), more};
}

TEST(QueueLimits, JobListsArePagedByCountAndBytes) {  // kRowsMax, kRowsBytesMax
  Rig r;
  Rig::Settings many;
  many.jobs_max = 5'000;
  r.create("q", many);
  std::vector<int64_t> ids;
  for (int i = 0; i < 1'001; ++i) ids.push_back(r.put("q", "", i % 10));
  const auto jobs = [&](int64_t after, bool payloads) {
    Writer w;
    w.array(6).text("jobs").bytes("q").text("waiting").integer(after).nil().boolean(payloads);
    return page(r, w);
  };
  EXPECT_EQ(jobs(0, false), std::pair(1'000u, true));
  EXPECT_EQ(jobs(ids[999], false), std::pair(1u, false)) << "pages follow each other by id";
  for (int i = 0; i < 6; ++i) r.put("q", std::string(1 << 20, 'p'));
  EXPECT_EQ(jobs(ids.back(), true), std::pair(4u, true));
}

// Checks the defaults of visibility_ms, grace_ms, attempts_max and jobs_max.
TEST(QueueLimits, DefaultsApplyToAQueueWithoutSettings) {
  Rig r;
  Writer create;
  create.array(7).text("create").bytes("q").nil().nil().nil().nil().nil();
  ASSERT_EQ(r.call(r.boss, create), kOk);
  const uint64_t w = r.worker("q");
  r.put("q", "job");
  for (int attempt = 1; attempt <= 5; ++attempt) {
    r.pass(29'999);
    EXPECT_EQ(r.stats("q")["timed_out"], attempt - 1);
    r.pass(1);
    EXPECT_EQ(r.stats("q")["timed_out"], attempt);
    r.acknowledge(w);
  }
  EXPECT_EQ(r.stats("q")["dead"], 1);
  r.put("q", "another");
  r.acknowledge(w);
  r.presence(w, false);
  r.pass(4'999);
  EXPECT_EQ(r.stats("q")["assigned"], 1);
  r.pass(1);
  EXPECT_EQ(r.stats("q")["assigned"], 0);
  for (int i = 2; i < 100'000; ++i) ASSERT_GT(r.put("q", ""), 0) << i;
  EXPECT_EQ(r.put("q", ""), -kFull);
}

}  // namespace raftcs::plugin::queue_test::TEST_FILE
