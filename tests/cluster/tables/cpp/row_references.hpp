// row_references.hpp: what a C++ reference to a row means while the table changes.
#pragma once

#include "row_idioms.hpp"

namespace row_tests {

// Comes between a [] and the end of its command.
inline void (*interlude)(raftcs::Table<int64_t, Job>&) = nullptr;

inline void inserts_alike_around_a_scan() {
  const decltype(interlude) interludes[] = {
      [](auto&) {}, [](auto& table) { CHECK(table.size() > 0); },
      [](auto& table) { table.scan().from(1000).begin(); },
      [](auto& table) { CHECK(std::ranges::distance(table.scan()) == std::ssize(table)); }};
  const Body inserts = [](Jobs& jobs) {
    if (jobs.open.at(1).cents == 0) jobs.open.erase(1);
    jobs.open[9].name = "cat";
    interlude(jobs.open);
  };
  const Body moves = [](Jobs& jobs) {
    jobs.done[1] = jobs.open.at(1);
    jobs.open.erase(1);
    interlude(jobs.done);
  };
  const Body moves_later = [](Jobs& jobs) {
    Job& job = jobs.done[1];
    interlude(jobs.done);
    job = jobs.open.at(1);
    jobs.open.erase(1);
  };
  const Body reinserts = [](Jobs& jobs) {
    const Job job = jobs.open.at(1);
    jobs.open.erase(1);
    jobs.open[1] = job;
    interlude(jobs.open);
  };
  const Body is_invalid_at_first = [](Jobs& jobs) {
    Job& job = jobs.open[3] = {.name = "\xff", .cents = jobs.open.at(1).cents};
    interlude(jobs.open);
    job.name = "cat";
  };
  for (const auto each : interludes) {
    interlude = each;
    CHECK(after_rollback(inserts, Job{}) == "bobB cat |!");
    for (const Body body : {moves, moves_later}) {
      CHECK(after_rollback(body) == "bobB | annA");
      CHECK(after_rollback(body, Job{}) == "bobB | A");
    }
    CHECK(after_rollback(reinserts) == "annA bobB |");
    CHECK(after_rollback(is_invalid_at_first) == "annA bobB cat |");
    run_quietly({is_invalid_at_first});
  }
  const Body renumbers = [](Jobs& jobs) {
    for (const auto& [key, job] : jobs.open.scan().until(100)) {
      jobs.open[key + 100] = job;
      jobs.open.erase(key);
    }
  };
  CHECK(after_rollback(renumbers) == "annA bobB |");
  CHECK(after_rollback(renumbers, Job{}) == "A bobB |");
}

inline void follows_a_renamed_row() {
  const Body renames = [](Jobs& jobs) {
    Job& job = jobs.open.at(1);
    jobs.open.rename(1, 3);
    jobs.open.rename(3, 4);
    job.name = "anna";
    jobs.open[1].name = "cat";
    CHECK(&job == &jobs.open.at(4) && jobs.open.size() == 3);
  };
  run_quietly({renames, [](Jobs& jobs) { CHECK(jobs.open.at(4).name == "anna"); }});
  CHECK(after_rollback(renames) == "cat bobB annaA |");
  const Body archives_the_replaced_row = [](Jobs& jobs) {
    Job& job = jobs.open.at(1);
    Job& replaced = jobs.open.at(2);
    jobs.open.rename(1, 2);
    job.name = "anna";
    replaced.name += "by";
    jobs.done.put(2, replaced);
  };
  CHECK(after_rollback(archives_the_replaced_row) == "annaA | bobbyB");
  const Body changes_the_replaced_row = [](Jobs& jobs) {
    Job& replaced = jobs.open.at(2);
    jobs.open.rename(1, 2);
    replaced.cents += 1;
  };
  run_quietly({changes_the_replaced_row, [](Jobs& jobs) { CHECK(jobs.open.at(2) == kAnn); }});
  const Body swaps = [](Jobs& jobs) {
    Job& first = jobs.open.at(1);
    jobs.open.swap(1, 2);
    first.name += "by";
  };
  CHECK(after_rollback(swaps) == "bobbyB annA |");
}

inline void read_through_temporaries(Jobs& jobs) {
  const auto& [key, first] = *std::as_const(jobs.open).scan().begin();
  const Job& last = jobs.open.scan().reversed().begin()->second;
  const Job& value = jobs.open.get(1).value();
  const Job& dereferenced = *jobs.open.get(1);
  const std::vector<std::string>& steps = jobs.open.get(1)->steps;
  CHECK(jobs.open.get(2)->name == "bob");
  CHECK(key == 1 && first == kAnn && last == kBob);
  CHECK(value == kAnn && dereferenced == kAnn && steps == kAnn.steps);
  // Programs for release 0.5 may rely on this exact type.
  static_assert(
      std::is_same_v<decltype(std::as_const(jobs.open).get(1)), const std::optional<Job>>);
}

struct Counted {
  static inline int alive = 0;
  Counted() { ++alive; }
  Counted(const Counted& other) : text(other.text) { ++alive; }
  Counted& operator=(const Counted&) = default;
  ~Counted() { --alive; }
  std::string text;
  RAFTCS_FIELDS(text)
};

inline void outlives_temporaries() {
  run_quietly({read_through_temporaries});
  const Body copies = [](Jobs& jobs) {
    const auto& [key, first] = *jobs.open.scan().begin();
    jobs.done.put(key, first);
    jobs.done.put(2, *jobs.open.get(2));
  };
  CHECK(after_rollback(copies) == "annA bobB | annA bobB");
  raftcs::Harness<Shelf<Counted>> harness;
  run(harness, [](Shelf<Counted>& shelf) {
    Counted large;
    large.text.assign(100'000, 'x');
    shelf.open.put(1, large);
    const Counted& early = *shelf.open.get(1);
    for (int i = 0; i < 300; ++i) {
      const std::string& text = shelf.open.get(1)->text;
      CHECK(shelf.open.scan().begin()->second.text == text);
    }
    CHECK(early.text == large.text && Counted::alive < 300);
  });
  CHECK(Counted::alive == 0);
}

struct Till : Jobs {
  const Job& job(int64_t key) const { return open.at(key); }
  int64_t pay(raftcs::Context&, int64_t cents) {
    const Job& payer = job(1);
    open.at(1).cents -= cents;
    return payer.cents;
  }
  static constexpr std::tuple kMethods{raftcs::Method<&Till::run>("run"),
                                       raftcs::Method<&Till::pay>("pay", "cents")};
};

inline const Job& snapshot_of(const Jobs& jobs) { return jobs.open.at(1); }

inline void keeps_the_values_of_snapshots() {
  const Body funds = [](Jobs& jobs) { jobs.open[1].cents = 500; };
  const Body logs_the_old_value = [](Jobs& jobs) {
    const Job& job = snapshot_of(jobs);
    jobs.open.at(1).cents -= 100;
    jobs.done[1].cents = job.cents;
    CHECK(job.cents == 500);
  };
  const Body stores_the_old_row = [](Jobs& jobs) {
    const Job& job = snapshot_of(jobs);
    jobs.open.put(1, {.name = "ann", .cents = 7});
    jobs.open.put(3, job);
    CHECK(jobs.open.at(3).cents == 500);
  };
  run_quietly({funds, logs_the_old_value, funds, stores_the_old_row});
  raftcs::Harness<Till> till;
  run(till, funds);
  CHECK(till.call<&Till::pay>(100) == 500);
  CHECK(till.call<&Till::pay>(400) == 400 && till.take_messages().empty());
  const Body transfers = [](Jobs& jobs) {
    if (snapshot_of(jobs).cents < 480) return;
    jobs.open.at(1).cents -= 480;
    jobs.open.at(2).cents += 480;
    jobs.done[1] = snapshot_of(jobs);
  };
  const Body archives_first = [](Jobs& jobs) {
    Job& job = jobs.open.at(1);
    jobs.done.put(1, snapshot_of(jobs));
    job.cents -= 100;
  };
  const Body archives_a_copy = [](Jobs& jobs) {
    const Job copy = snapshot_of(jobs);
    jobs.open.at(1).cents -= 100;
    jobs.done.put(1, copy);
  };
  const Body archives_an_erased_row = [](Jobs& jobs) {
    const Job& job = snapshot_of(jobs);
    jobs.open.erase(1);
    jobs.open[1].cents = 1;
    jobs.done.put(1, job);
  };
  for (const Body body : {transfers, archives_first, archives_a_copy, archives_an_erased_row})
    run_quietly({funds, body});
}

}  // namespace row_tests
