// raftcs_queue.hpp on a real server, whose endpoint comes from cluster.py.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <map>

#include "raftcs_queue.hpp"

namespace {

using raftcs::Job;
using raftcs::Jobs;
using raftcs::Milliseconds;
using raftcs::QueueError;
using raftcs::Worker;
using std::this_thread::sleep_for;

constexpr Milliseconds kIdle{1500};

struct Program {
  Program() { client.open().wait_connected(Milliseconds{30000}); }
  raftcs::Pump pump;
  raftcs::Client client{pump};
  Jobs jobs{client};
};

int32_t code_of(const std::function<void()>& call) {
  try {
    call();
  } catch (const QueueError& error) {
    EXPECT_EQ(error.outcome(), raftcs::Outcome::kApplied);
    return error.code();
  }
  return 0;
}

TEST(Queue, WhatOperatorsDo) {
  Program program;
  Jobs& jobs = program.jobs;
  Jobs::Settings once;
  once.attempts_max = 1;
  once.visibility = Milliseconds{7000};
  jobs.create("kept", once);
  jobs.create("kept", once);
  EXPECT_EQ(code_of([&] { jobs.create("kept"); }), QueueError::kExists);
  EXPECT_EQ(code_of([&] { jobs.put("none", "x"); }), QueueError::kNotFound);

  const uint64_t first = jobs.put("kept", std::string("\0a", 2), 3);
  const uint64_t second = jobs.put("kept", "b");
  jobs.put("kept", "c", 0, Milliseconds{60000});
  const Jobs::QueueInfo stats = jobs.stats("kept");
  EXPECT_EQ(stats.policy, "round_robin");
  EXPECT_EQ(stats.visibility, *once.visibility);
  EXPECT_EQ(stats.attempts_max, 1u);
  EXPECT_EQ(stats.waiting, 2u);
  EXPECT_EQ(stats.delayed, 1u);
  EXPECT_EQ(stats.enqueued, 3u);
  EXPECT_EQ(stats.purged, 0u);
  EXPECT_EQ(jobs.queues().size(), 1u);

  Jobs::Page<Jobs::JobInfo> page = jobs.jobs("kept", "waiting", 0, 1);
  ASSERT_EQ(page.rows.size(), 1u);
  EXPECT_TRUE(page.more);
  EXPECT_EQ(page.rows[0].job, first);
  EXPECT_EQ(page.rows[0].priority, 3);
  EXPECT_EQ(page.rows[0].payload, std::string("\0a", 2));
  page = jobs.jobs("kept", "waiting", first, 1, false);
  EXPECT_FALSE(page.more);
  EXPECT_EQ(page.rows.at(0).job, second);
  EXPECT_FALSE(page.rows.at(0).payload);

  jobs.pause("kept");
  EXPECT_TRUE(jobs.stats("kept").paused);
  jobs.resume("kept");
  EXPECT_FALSE(jobs.stats("kept").paused);
  EXPECT_EQ(code_of([&] { jobs.remove("kept"); }), QueueError::kNotEmpty);
  EXPECT_EQ(jobs.purge("kept"), 3u);
  EXPECT_EQ(jobs.purge_dead("kept"), 0u);
  jobs.configure("kept", {});
  EXPECT_EQ(jobs.stats("kept").attempts_max, 5u);
  jobs.remove("kept");
  EXPECT_TRUE(jobs.queues().empty());
}

TEST(Queue, AFailedJobBecomesADeadLetterAndCanBeRequeued) {  // kReasonBytesMax
  Program program;
  Jobs::Settings once;
  once.attempts_max = 1;
  program.jobs.create("bad", once);
  const uint64_t id = program.jobs.put("bad", "x");
  Worker worker(raftcs::Config(), "bad", 3);
  const std::string reason(2000, 'r');
  EXPECT_EQ(worker.work([&](const Job&) { throw std::runtime_error(reason); }, {1}), 1u);
  const Jobs::JobInfo dead = program.jobs.jobs("bad", "dead").rows.at(0);
  EXPECT_EQ(dead.reason, reason.substr(0, 1024));
  const Jobs::WorkerInfo info = program.jobs.workers().rows.at(0);
  EXPECT_TRUE(info.connected);
  EXPECT_EQ(info.capacity, 3u);
  EXPECT_EQ(info.queues, std::vector<std::string>{"bad"});
  EXPECT_FALSE(program.jobs.workers(info.session).more);

  EXPECT_EQ(program.jobs.requeue("bad", id), 1u);
  const std::optional<Job> job = worker.next(kIdle);
  ASSERT_TRUE(job);
  EXPECT_EQ(job->id, id);
  EXPECT_EQ(job->attempt, 2u);
  Jobs own(worker.client());
  own.extend(*job, Milliseconds{5000});
  own.done(*job);
  EXPECT_EQ(code_of([&] { own.done(*job); }), QueueError::kNotHeld);
  EXPECT_FALSE(worker.next(Milliseconds{0}));
}

TEST(Queue, ASlowJobCostsItsNeighboursNoAttempt) {
  Program program;
  Jobs::Settings brief;
  brief.visibility = Milliseconds{1000};
  brief.attempts_max = 2;
  program.jobs.create("slow", brief);
  Worker worker(raftcs::Config(), "slow", 2);
  for (const char* payload : {"slow", "quick"}) program.jobs.put("slow", payload);
  std::map<std::string, uint64_t> run;
  const auto handle = [&](const Job& job) {
    run[job.payload] += job.attempt;
    if (job.payload == "slow") sleep_for(Milliseconds{2500});
    EXPECT_TRUE(worker.is_held());
  };
  EXPECT_EQ(worker.work(handle, {0, kIdle}), 2u);
  EXPECT_EQ(run, (std::map<std::string, uint64_t>{{"quick", 1}, {"slow", 1}}));
  const Jobs::QueueInfo stats = program.jobs.stats("slow");
  EXPECT_EQ(stats.done, 2u);
  EXPECT_EQ(stats.timed_out, 0u);
}

TEST(Queue, AWaitingJobIsExtendedAtItsOwnQueuesInterval) {
  Program program;
  Jobs::Settings brief;
  brief.visibility = Milliseconds{600};
  program.jobs.create("patient");
  program.jobs.create("hasty", brief);
  program.jobs.put("patient", "x");
  Worker worker(raftcs::Config(), "patient+hasty", 2);
  uint64_t attempt = 0;
  const auto handle = [&](const Job& job) {
    if (job.queue == "hasty") attempt = job.attempt;
    if (job.queue != "patient") return;
    program.jobs.put("hasty", "y");
    sleep_for(Milliseconds{1500});
  };
  EXPECT_EQ(worker.work(handle, {2}), 2u);
  EXPECT_EQ(attempt, 1u);
}

TEST(Queue, ARevokedJobIsNotStartedAndItsHandlerIsNotified) {
  Program program;
  Jobs::Settings brief;
  brief.visibility = Milliseconds{600};
  program.jobs.create("taken", brief);
  std::vector<uint64_t> ids;
  for (const char* payload : {"first", "second", "third"})
    ids.push_back(program.jobs.put("taken", payload));
  Worker worker(raftcs::Config(), "taken", 2);
  std::vector<std::string> run;
  const auto handle = [&](const Job& job) {
    run.push_back(job.payload);
    if (job.payload != "first") return;
    for (const uint64_t id : {ids[0], ids[1]})  // an operator need not hold the jobs
      program.client.submit_wait("queue", raftcs::pack("done", id, std::nullopt));
    while (worker.is_held()) sleep_for(Milliseconds{10});
  };
  EXPECT_EQ(worker.work(handle, {0, kIdle}), 1u);
  EXPECT_EQ(run, (std::vector<std::string>{"first", "third"}));
}

// Pauses this process, as if its machine were suspended.
void nap(unsigned seconds) {
  const pid_t self = getpid();
  const pid_t waker = fork();
  if (waker == 0) {
    kill(self, SIGSTOP);
    sleep(seconds);
    kill(self, SIGCONT);
    _exit(0);
  }
  waitpid(waker, nullptr, 0);
}

TEST(Queue, AWorkerContinuesInANewSessionUntilItIsStopped) {
  Program program;
  program.jobs.create("lost");
  program.jobs.put("lost", "x");
  Worker worker(raftcs::Config{{"client.session_timeout_ms", "1000"}}, "lost");
  std::vector<uint64_t> attempts;
  const auto handle = [&](const Job& job) {
    attempts.push_back(job.attempt);
    if (job.attempt == 2) return worker.stop();
    nap(3);
    while (worker.is_held()) sleep_for(Milliseconds{10});
  };
  EXPECT_EQ(worker.work(handle), 1u);
  EXPECT_EQ(attempts, (std::vector<uint64_t>{1, 2}));
  EXPECT_EQ(worker.client().info().sessions_lost, 1u);
  EXPECT_FALSE(worker.next());
}

TEST(Queue, AWorkerStopsWhenItsSessionIsTakenOver) {
  Program program;
  program.jobs.create("theirs");
  program.jobs.put("theirs", "x");
  Worker worker(raftcs::Config(), "theirs");
  raftcs::Pump pump;
  raftcs::Client thief(pump);
  const auto handle = [&](const Job&) {
    thief.resume(worker.client().export_session()).wait_connected(Milliseconds{30000});
    while (worker.is_held()) sleep_for(Milliseconds{10});
  };
  EXPECT_THROW(worker.work(handle), raftcs::Error);
  EXPECT_THROW(worker.next(), raftcs::Error);
  thief.close();
}

}  // namespace
