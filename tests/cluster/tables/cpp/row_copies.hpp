// row_copies.hpp: what becomes of the copies that a C++ command makes of rows.
#pragma once

#include <thread>

#include "row_idioms.hpp"

namespace row_tests {

// Release 0.5 returned a plain std::optional.
inline void treats_a_copy_as_an_optional() {
  const Body uses_copies = [](Jobs& jobs) {
    auto stored = jobs.open.get(2);
    stored->cents += 1;
    jobs.open[2] = std::move(*stored);
    auto pattern = jobs.open.get(1);
    pattern->name = "cat";
    jobs.done.put(1, *pattern);
    auto returned = jobs.open.get(1);
    CHECK(returned->cents == 10);
    const std::optional<Job> result = std::move(returned);
    auto absent = jobs.open.get(9);
    absent = Job{};
    absent = {kBob};
    absent = {};
    CHECK(result == kAnn && !absent);
  };
  run_quietly({uses_copies, [](Jobs& jobs) { CHECK(jobs.open.at(1) == kAnn); }});
  raftcs::Harness<Desk> harness;
  run(harness, [](Desk& desk) {
    desk.flags.put(1, false);
    CHECK(std::optional<bool>(desk.flags.get(1)) == false);
    desk.counts.put(1, 5);
    const std::optional<int64_t> none;
    auto count = desk.counts.get(1);
    CHECK(count == 5 && count > 4 && count != std::nullopt && count > desk.counts.get(2));
    CHECK(desk.counts.get(2) == none && none < count && *desk.counts.get(1) == count.value());
    CHECK((count ? desk.counts.get(1) : std::nullopt) == (count ? desk.counts.get(1) : none));
    CHECK((count ? desk.counts.get(1) : std::optional<int64_t>()) == (count ? count : 0));
    CHECK(count != desk.counts.get(2) && count == desk.counts.get(1));
    static_assert(std::is_same_v<decltype(*desk.counts.get(1)), const int64_t&>);
    const std::optional deduced = desk.counts.get(2);
    CHECK(!deduced.has_value());
    if (!(count != desk.counts.get(2))) CHECK(false);
    CHECK(std::hash<decltype(count)>()(count) == std::hash<std::optional<int64_t>>()(5));
    count = 7;
    count = none;
    count = desk.counts.get(1);
    CHECK(count.value_or(0) == 5);
  });
  CHECK(harness.take_messages().empty());
}

inline void drops_changes_to_copies() {
  const auto total_after = [](Body body) {
    static int64_t total = 0;
    run_quietly({body, [](Jobs& jobs) { total = jobs.open.at(1).cents + jobs.open.at(2).cents; }});
    return total;
  };
  CHECK(30 == total_after([](Jobs& jobs) {
          std::vector copies{jobs.open.get(1), jobs.open.get(2)};
          copies[1]->cents += 5;
        }));
  CHECK(30 == total_after([](Jobs& jobs) {
          auto job = jobs.done.get(1);
          if (!job) job = jobs.open.get(1);
          job->cents += 5;
        }));
  CHECK(30 == total_after([](Jobs& jobs) {
          auto job = jobs.open.get(1);
          job->cents += 5;
          job = jobs.open.get(2);
        }));
  CHECK(35 == total_after([](Jobs& jobs) {
          auto job = jobs.open.get(1);
          job->cents += 5;
          jobs.open.put(1, *job);
          job->cents += 5;
        }));
  CHECK(30 == total_after([](Jobs& jobs) {
          auto job = jobs.open.get(1);
          job->cents += 5;
          jobs.open.at(1).steps.emplace_back("paid");
        }));
}

inline std::optional<Job> credited(Jobs& jobs) {
  auto job = jobs.open.get(1);
  job->cents += 5;
  return job;
}

inline void accepts_stored_changes() {
  const auto is_quiet = [](Body body) { return messages_of({body}).empty(); };
  CHECK(is_quiet([](Jobs& jobs) { jobs.open.put(1, credited(jobs).value_or(kBob)); }));
  CHECK(is_quiet([](Jobs& jobs) {
    auto job = jobs.open.get(1);
    job->cents += 5;
    jobs.done[1] = *job;
  }));
  CHECK(is_quiet([](Jobs& jobs) {
    for (int i = 0; i < 2; ++i) {
      auto job = jobs.open.get(1);
      job->cents += 5;
      jobs.open[1] = std::move(*job);
    }
  }));
  // Another thread must not use the call.
  CHECK(is_quiet([](Jobs& jobs) {
    std::thread([job = jobs.open.get(1)]() mutable { job->cents = 0; }).join();
  }));
}

inline void follows_copies_after_a_rollback() {
  const Body swaps_copies = [](Jobs& jobs) {
    auto first = jobs.open.get(1);
    auto second = jobs.open.get(2);
    first.swap(second);
    jobs.open.put(1, *first);
    jobs.open.put(2, *second);
  };
  CHECK(after_rollback(swaps_copies) == "bobB annA |");
  const Body replaces_an_unread_row = [](Jobs& jobs) {
    CHECK(jobs.open.scan().begin()->first == 1);
    jobs.open.erase(2);
    jobs.open.put(2, kBob);
  };
  CHECK(after_rollback(replaces_an_unread_row) == "annA bob |");
  const Body moves_twice = [](Jobs& jobs) {
    jobs.open.put(3, Job(jobs.open.at(1)));
    jobs.open.erase(1);
    jobs.open.rename(3, 4);
  };
  CHECK(after_rollback(moves_twice) == "bobB ann |!");
  const Body fills_a_vacated_key = [](Jobs& jobs) {
    Job job = jobs.open.at(1);
    job.cents += 5;
    jobs.open.erase(1);
    jobs.open.rename(2, 3);
    jobs.open.put(2, job);
  };
  CHECK(after_rollback(fills_a_vacated_key) == "ann bobB |!");
  const Body reads_again = [](Jobs& jobs) {
    const Job job = *jobs.open.get(1);
    jobs.open.put(1, {.name = "cat"});
    jobs.done.put(1, job);
    CHECK(jobs.open.get(1)->name == "cat");
  };
  CHECK(after_rollback(reads_again) == "catA bobB | ann!");
}

}  // namespace row_tests
