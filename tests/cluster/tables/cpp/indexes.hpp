// indexes.hpp: indexes and watches in the C++ harness.
#pragma once

#include <random>

#include "row_support.hpp"

namespace index_tests {

using row_tests::run, row_tests::status_of, row_tests::thrown;

// It counts its comparisons, which measures their cost without a clock.
enum class Due : int64_t {};
inline size_t comparisons = 0;
inline bool operator!=(Due a, Due b) {
  ++comparisons;
  return !(a == b);
}

enum class Phase { draft, ready };
RAFTCS_ENUM(Phase, draft, ready)

struct Task {
  Due due{};
  std::optional<int64_t> code{};
  int64_t visits = 0;
  RAFTCS_FIELDS(due, code, visits)
  bool operator==(const Task&) const = default;
};
struct Offer {
  Phase phase{};
  std::chrono::sys_seconds since{};
  raftcs::Decimal price{};
  std::optional<Task> task{};
  RAFTCS_FIELDS(phase, since, price, task)
};

struct Planner {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.planner"};
  raftcs::Table<int64_t, Task> tasks;
  raftcs::TableIndex<&Planner::tasks, "due"> by_due;
  raftcs::UniqueTableIndex<&Planner::tasks, "code"> by_code;
  raftcs::Table<std::tuple<std::string, int8_t>, Offer> offers;
  raftcs::UniqueTableIndex<&Planner::offers, "phase", "since", "price"> by_phase;
  raftcs::TableIndex<&Planner::offers, "task.visits", "$key.1"> by_task;
  RAFTCS_TABLES(by_due, tasks, by_code, offers, by_phase, by_task)

  static inline std::function<void(Planner&)> body;
  void run(raftcs::Context&) { body(*this); }
  int64_t find(int64_t code) const {
    if (const auto found = by_code.get(code)) return found->first;
    throw raftcs::Refused(1, "no such task");
  }
  static constexpr std::tuple kMethods{raftcs::Method<&Planner::run>("run"),
                                       raftcs::Method<&Planner::find>("find", "code")};
};

inline void converts_values_to_the_types_of_fields() {
  raftcs::Harness<Planner> planner;
  run(planner, [](Planner& s) {
    using namespace std::chrono;
    const auto names = [](const auto& scan) {
      std::string all;
      for (const auto& [key, offer] : scan) all += std::get<0>(key);
      return all;
    };
    const sys_days day = year(2024) / 2 / 29;
    Offer& first = s.offers[{"a", 2}] = {Phase::ready, day, raftcs::Decimal("1.50")};
    s.offers.put({"b", 1}, {Phase::ready, day + 1s});
    const auto& [key, offer] = *s.by_phase.get(Phase::ready, day, raftcs::Decimal("1.5"));
    CHECK(std::get<0>(key) == "a" && offer.price.text() == "1.50");
    CHECK(names(s.by_phase.scan().from(Phase::ready, day + 1ms)) == "b");
    CHECK(names(s.by_task.scan().prefix(std::nullopt)) == "ba");
    CHECK(names(s.by_task.scan().from(std::nullopt, 1, std::tuple("b", 2))) == "a");
    first.task.emplace();
    CHECK(names(s.by_task.scan().prefix(0)) == "a");
    s.tasks[1];
    CHECK(!s.by_code.get(std::nullopt));
    CHECK(thrown<std::out_of_range>([&] { s.by_code.get(7).value(); }).has_value());
  });
  CHECK(planner.take_messages().empty());
}

inline void reports_duplicates_and_watches() {
  raftcs::Harness<Planner> planner;
  auto found = planner.watch<&Planner::find>(7);
  CHECK(thrown<raftcs::Refused>([&] { found.next(); }).has_value());
  run(planner, [](Planner& s) { s.tasks[1].code = 7; });
  CHECK(found.next() == 1);
  const auto error =
      thrown<raftcs::Error>([&] { run(planner, [](Planner& s) { s.tasks[2].code = 7; }); });
  CHECK(error && error->status() == RAFTCS_ERR_ALREADY_EXISTS &&
        error->outcome() == raftcs::Outcome::kNotApplied);
  CHECK(status_of([&] { found.next(); }) == RAFTCS_ERR_TIMED_OUT);
  run(planner, [](Planner& s) { s.tasks.rename(1, 3); });
  CHECK(found.next() == 3);
}

inline void repeats_an_equal_result_on_request() {
  raftcs::Harness<Planner> planner;
  run(planner, [](Planner& s) { s.tasks[1].code = 7; });
  auto plain = planner.watch<&Planner::find>(7);
  auto repeating = planner.watch<&Planner::find>(7);
  repeating.repeat();
  CHECK(plain.next() == 1 && repeating.next() == 1);
  run(planner, [](Planner& s) { ++s.tasks.at(1).visits; });
  CHECK(repeating.next() == 1);
  CHECK(status_of([&] { plain.next(); }) == RAFTCS_ERR_TIMED_OUT);
  CHECK(status_of([&] { repeating.next(); }) == RAFTCS_ERR_TIMED_OUT);
}

struct WithOwner {
  std::string owner;
  RAFTCS_FIELDS(owner)
};
struct WithHolder {
  std::string holder;
  RAFTCS_FIELDS(holder)
  static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
};
template <class Row>
struct Accounts {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.accounts"};
  raftcs::Table<int64_t, Row> accounts;
  RAFTCS_TABLES(accounts)

  void open(raftcs::Context&) { accounts.put(1, {"ann"}); }
  Row first() const { return accounts.at(1); }
  static constexpr std::tuple kMethods{raftcs::Method<&Accounts::open>("open"),
                                       raftcs::Method<&Accounts::first>("first")};
};

inline void gives_an_older_handle_a_renamed_field() {
  using Older = Accounts<WithOwner>;
  using Newer = Accounts<WithHolder>;
  raftcs::Harness<Older> older;
  older.call<&Older::open>();
  auto newer = older.deploy<Newer>();
  CHECK(older.call<&Older::first>().owner == "ann");
  CHECK(newer.call<&Newer::first>().holder == "ann");
  CHECK(older.watch<&Older::first>().next().owner == "ann");
}

// One random command, on the table and on a std::map.
struct Program {
  Planner& s;
  std::map<int64_t, Task>& model;
  std::mt19937& random;
  std::map<int64_t, Task*> held{};

  int64_t below(uint32_t limit) { return static_cast<int64_t>(random() % limit); }
  void change() {
    const int64_t key = below(20), other = below(20), action = below(10);
    const Due due{below(8)};
    if (action == 0) {
      s.tasks.put(key, model[key] = {due});
    } else if (action == 1) {
      CHECK(s.tasks.erase(key) == (model.erase(key) == 1));
      if (const auto old = held.extract(key)) old.mapped()->due = due;
    } else if (action == 2 && model.contains(key) && key != other) {
      held[other] = &s.tasks.at(key);
      held.erase(key);
      s.tasks.rename(key, other);
      model[other] = model.extract(key).mapped();
    } else if (action == 3 && model.contains(key) && model.contains(other)) {
      s.tasks.swap(key, other);
      std::swap(model[key], model[other]);
    } else if (!held.contains(key)) {
      held[key] = &s.tasks[key];
      model[key];
    } else if (action == 4) {
      held[key]->visits = ++model[key].visits;
    } else {
      held[key]->due = model[key].due = due;
    }
  }
  // Each step gives the first row after the position of the scan that it has not yielded.
  void scan_while_changing() {
    using Place = std::pair<Due, int64_t>;
    std::set<int64_t> passed;
    Place position{Due{-1}, 0};
    const auto expected = [&] {
      std::optional<Place> next;
      for (const auto& [key, task] : model) {
        const Place place{task.due, key};
        if (place > position && !passed.contains(key) && (!next || place < *next)) next = place;
      }
      return next;
    };
    for (const auto& [key, task] : s.by_due.scan()) {
      CHECK(expected() == Place{task.due, key} && task == model.at(key));
      position = {task.due, key};
      passed.insert(key);
      if (below(3) == 0) change();
    }
    CHECK(!expected());
  }
};

inline void behaves_like_a_sorted_map(uint32_t seed) {
  raftcs::Harness<Planner> planner;
  std::map<int64_t, Task> model;
  std::mt19937 random(seed);
  for (int command = 0; command < 10; ++command) {
    run(planner, [&](Planner& s) {
      Program program{s, model, random};
      for (int step = 0; step < 60; ++step)
        program.below(8) == 0 ? program.scan_while_changing() : program.change();
    });
  }
}

inline void changes_many_rows_at_a_linear_cost() {
  constexpr int64_t kRows = 20'000;
  raftcs::Harness<Planner> planner;
  run(planner, [](Planner& s) {
    for (int64_t id = 0; id < kRows; ++id) s.tasks.put(id, {Due{id}, id});
    comparisons = 0;
    std::vector<Task*> all;
    for (const auto& [id, task] : s.by_due.scan())
      all.emplace_back(&s.tasks.at(id))->due = Due{kRows + id};
    CHECK(all.size() == kRows);
    all[500]->due = Due{-1};
    CHECK(s.by_due.scan().begin()->first == 500);
    CHECK(comparisons > 0 && comparisons < 3 * kRows);
  });
  run(planner, [](Planner& s) {
    for (int64_t id = 0; id < kRows; ++id) s.tasks.put(s.by_code.get(id)->first, {{}, id + kRows});
  });
  CHECK(planner.take_messages().empty());
  CHECK(planner.call<&Planner::find>(kRows + 9) == 9);
}

inline void sees_a_brief_change_among_many_rows() {
  raftcs::Harness<Planner> planner;
  run(planner, [](Planner& s) {
    std::vector<Task*> all(3200);
    for (size_t id = 0; id < all.size(); ++id) all[id] = &s.tasks[static_cast<int64_t>(id)];
    for (size_t id = 0; id < all.size(); ++id) {
      all[id]->code = 7;
      CHECK(s.by_code.get(7)->first == static_cast<int64_t>(id));
      all[id]->code.reset();
    }
  });
  CHECK(row_tests::mentions(planner.take_messages(), "use put()"));
}

inline void run_all() {
  converts_values_to_the_types_of_fields();
  reports_duplicates_and_watches();
  repeats_an_equal_result_on_request();
  gives_an_older_handle_a_renamed_field();
  for (uint32_t seed = 1; seed <= 10; ++seed) behaves_like_a_sorted_map(seed);
  changes_many_rows_at_a_linear_cost();
  sees_a_brief_change_among_many_rows();
}

}  // namespace index_tests
