// row_idioms.hpp: the cases of idioms.txt in C++, and the traps that only C++ has.
#pragma once

#include <fstream>

#include "row_support.hpp"

namespace row_tests {

using Body = void (*)(Jobs&);
using Messages = std::vector<std::string>;

inline const Job kAnn{
    .name = "ann", .cents = 10, .steps = {"a step that is too long to be inline"}};
inline const Job kBob{.name = "bob", .cents = 20};

struct TaggedJob : Job {
  std::string tag{};
  RAFTCS_FIELDS(name, cents, steps, tag)
};
struct JobWithId : Job {
  raftcs::Uuid id = raftcs::Uuid::random();
  RAFTCS_FIELDS(name, cents, steps, id)
};

struct Today {
  std::chrono::sys_days day = floor<std::chrono::days>(std::chrono::system_clock::now());
  RAFTCS_FIELDS(day)
};
struct JobWithTime : Job {
  int64_t made = std::time(nullptr);
  RAFTCS_FIELDS(name, cents, steps, made)
};
struct JobWithDay : Job {
  Today made;
  RAFTCS_FIELDS(name, cents, steps, made)
};
struct JobWithExpiry : Job {
  int64_t expires = std::time(nullptr) + 86'400;
  RAFTCS_FIELDS(name, cents, steps, expires)
};
struct JobWithDueDate : Job {
  std::chrono::year_month_day due = Today().day + std::chrono::days(14);
  RAFTCS_FIELDS(name, cents, steps, due)
};
// These constants look like times that are computed.
inline const int64_t kFixedExpiry = std::time(nullptr) + 86'400;
inline const int64_t kFixedStart = std::time(nullptr);
struct JobWithLimits : Job {
  int64_t start = kFixedStart, expires = kFixedExpiry, limit = 2'000'000'000;
  std::string since = "2020-01-01", until = "9999-12-31";
  RAFTCS_FIELDS(name, cents, steps, start, expires, limit, since, until)
};

inline int64_t slow_clock = 1;

struct Stamp {
  int64_t made = slow_clock;
  RAFTCS_FIELDS(made)
};
struct Order {
  raftcs::Uuid id = raftcs::Uuid::random();
  int64_t count = 0;
  Stamp stamp;
  RAFTCS_FIELDS(id, count, stamp)
};
struct ByLength {
  bool operator()(const std::string& a, const std::string& b) const { return a.size() < b.size(); }
};

struct Desk {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.desk"};
  raftcs::Table<int64_t, int64_t> counts;
  raftcs::Table<int64_t, bool> flags;
  // A query that writes to it fails. The library keeps a set in ascending order.
  mutable raftcs::Table<int64_t, std::set<int64_t, std::greater<>>> bids;
  RAFTCS_TABLES(counts, flags, bids)

  static inline void (*body)(Desk&) = nullptr;
  void run(raftcs::Context&) { body(*this); }
  int64_t best() const { return *bids.at(1).begin(); }
  Order order(const Order& given) const { return given; }
  void prices(const std::map<raftcs::Decimal, int64_t>&) const {}
  void words(const std::map<std::string, int64_t, ByLength>&) const {}
  void numbers(int32_t, std::optional<double>, std::pair<float, std::chrono::nanoseconds>) const {}
  static constexpr std::tuple kMethods{raftcs::Method<&Desk::run>("run"),
                                       raftcs::Method<&Desk::best>("best"),
                                       raftcs::Method<&Desk::order>("order", "given"),
                                       raftcs::Method<&Desk::prices>("prices", "given"),
                                       raftcs::Method<&Desk::words>("words", "given"),
                                       raftcs::Method<&Desk::numbers>("numbers", "a", "b", "c")};
};

// Its harness calls a Desk with arguments that the types of Desk cannot express.
struct Caller {
  using Map = std::map<std::string, int64_t>;
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.desk"};
  RAFTCS_TABLES()
  Order order(const Map&) const { return {}; }
  void prices(const Map&) const {}
  void words(const Map&) const {}
  static constexpr std::tuple kMethods{raftcs::Method<&Caller::order>("order", "given"),
                                       raftcs::Method<&Caller::prices>("prices", "given"),
                                       raftcs::Method<&Caller::words>("words", "given")};
};

struct Deterministic {
  void set(raftcs::Context&, int32_t, bool) {}
  static constexpr std::tuple kMethods{raftcs::Method<&Deterministic::set>("set", "n", "flag")};
};

struct Padded {
  std::optional<int64_t> first;
  int32_t listed = 0;
  bool omitted = false;
  RAFTCS_FIELDS(first, listed)
};
struct Cached {
  int64_t listed = 0, omitted = 0;
  RAFTCS_FIELDS(listed)
  static constexpr bool kHasUnstoredMembers = true;
};
template <class Name>
struct Constructed {
  Constructed() = default;
  Name name{};
  int32_t cents = 0;
  RAFTCS_FIELDS(name, cents)
};
struct ByRemainder {
  int64_t divisor = 10;
  bool operator()(int64_t a, int64_t b) const { return a % divisor < b % divisor; }
};
struct Careful {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.careful"};
  raftcs::Table<int64_t, Cached> cached;
  raftcs::Table<int64_t, std::set<int64_t, ByRemainder>> sorted;
  raftcs::Table<int64_t, Constructed<std::string>> complete;
  raftcs::Table<int64_t, Constructed<int64_t>> trivial;
  const std::map<std::string, int64_t> fees{{"wire", 3}};
  int64_t scratch = 0;
  RAFTCS_TABLES(cached, sorted, complete, trivial)
  int64_t fee(raftcs::Context&) { return scratch += fees.at("wire"); }
  static constexpr std::tuple kMethods{raftcs::Method<&Careful::fee>("fee")};
};

inline raftcs::Harness<Caller> caller_of_desk() {
  raftcs::Harness<Caller> caller;
  caller.deploy<Desk>();
  return caller;
}

inline raftcs::Harness<Jobs> with_two_jobs() {
  raftcs::Harness<Jobs> harness;
  run(harness, [](Jobs& jobs) {
    jobs.open.put(1, kAnn);
    jobs.open.put(2, kBob);
  });
  return harness;
}

// Runs each body as a command, on the rows kAnn and kBob.
inline Messages messages_of(std::initializer_list<Body> bodies) {
  auto harness = with_two_jobs();
  for (const Body body : bodies) run(harness, body);
  return harness.take_messages();
}
inline void run_quietly(std::initializer_list<Body> bodies) { CHECK(messages_of(bodies).empty()); }

// Runs older code on rows with the tags A and B. Returns all names and tags, and "!" if it warns.
inline std::string after_rollback(Body body, const Job& first = kAnn) {
  using Newer = Shelf<TaggedJob>;
  static Job seed;
  seed = first;
  raftcs::Harness<Newer> newer;
  run(newer, [](Newer& jobs) {
    jobs.open.put(1, {seed, "A"});
    jobs.open.put(2, {kBob, "B"});
  });
  auto older = newer.deploy<Jobs>();
  run(older, body);
  older.deploy<Newer>();
  static std::string rows;
  rows.clear();
  run(newer, [](Newer& jobs) {
    for (const auto& [key, job] : jobs.open.scan()) rows += job.name + job.tag + " ";
    rows += '|';
    for (const auto& [key, job] : jobs.done.scan()) rows.append(" ").append(job.name + job.tag);
  });
  return older.take_messages().empty() ? rows : rows + "!";
}

inline void change_in_place() {
  run_quietly({[](Jobs& jobs) { jobs.open.at(1).steps[0] = "new"; },
               [](Jobs& jobs) { CHECK(jobs.open.at(1).steps[0] == "new"); }});
  const Body changes_a_copy = [](Jobs& jobs) {
    if (auto job = jobs.open.get(1)) job->cents += 5;
    jobs.open.at(2).cents -= 5;
  };
  run_quietly({changes_a_copy, [](Jobs& jobs) { CHECK(jobs.open.at(1) == kAnn); }});
}

inline void read_twice() {
  run_quietly({[](Jobs& jobs) {
    Job& first = jobs.open.at(1);
    jobs.open[1].cents += 1;
    CHECK(++first.cents == 12 && jobs.open.get(1)->cents == 12);
  }});
}

inline void keep_old_row() {
  run_quietly({[](Jobs& jobs) {
    const auto copy = jobs.open.get(1);
    const Job& snapshot = std::as_const(jobs.open).at(1);
    const Job& reference = jobs.open.at(1);
    jobs.open.put(1, kBob);
    jobs.open.erase(1);
    jobs.open[1].name = "cat";
    CHECK(copy == kAnn && snapshot == kAnn && reference == kBob);
  }});
}

inline void swap_rows() {
  run_quietly({[](Jobs& jobs) { std::swap(jobs.open.at(1), jobs.open.at(2)); },
               [](Jobs& jobs) { CHECK(jobs.open.at(1) == kBob && jobs.open.at(2) == kAnn); }});
}

inline void move_erased_row(Jobs& jobs) {
  Job& job = jobs.open.at(1);
  jobs.open.erase(1);
  job.name = "anna";
  jobs.done.put(3, job);
}

inline void move_row() {
  run_quietly({move_erased_row, [](Jobs& jobs) { CHECK(jobs.done.at(3).steps == kAnn.steps); }});
}

inline void read_only() {
  raftcs::Harness<Desk> harness;
  run(harness, [](Desk& desk) { desk.bids.put(1, {1, 2, 3}); });
  CHECK(harness.call<&Desk::best>() == 3 && harness.take_messages().empty());
}

inline void fill(Jobs& jobs) {
  for (int64_t key = 0; key < 200; ++key) {
    jobs.open.put(key, {.cents = 1});
    jobs.done.put(key, {.cents = key});
  }
}

inline void write_during_scan() {
  const Body scan = [](Jobs& jobs) {
    int64_t sum = 0;
    for (const auto& [key, job] : jobs.open.scan()) {
      sum += job.cents;
      if (key == 20) jobs.open.at(21).cents += 1000;
      if (key == 50) jobs.open.erase(51);
      if (key == 100) jobs.open.put(101, {.cents = 20'001});
      if (key == 199) jobs.open[200].cents = 300'000;
    }
    CHECK(sum == 321'199);
  };
  run_quietly({fill, scan});
}

inline void nested_scans() {
  const Body scan = [](Jobs& jobs) {
    int64_t sum = 0;
    for (const auto& [key, outer] : jobs.done.scan().until(20))
      for (const auto& [other, inner] : jobs.done.scan().until(20).reversed())
        sum += outer.cents * inner.cents * jobs.open.get(other)->cents;
    CHECK(sum == 36'100);
  };
  run_quietly({fill, scan});
}

inline void pop_in_turn() {
  const Body pop = [](Jobs& jobs) {
    for (int64_t key = 0; key < 200; ++key)
      for (auto* table : {&jobs.open, &jobs.done})
        CHECK(table->scan().begin()->first == key && table->erase(key));
  };
  run_quietly({fill, pop, [](Jobs& jobs) { CHECK(jobs.open.empty() && jobs.done.empty()); }});
}

inline void fail_halfway(Jobs& jobs) {
  jobs.open.at(1).cents = 0;
  jobs.open.erase(2);
  try {
    jobs.open.at(3);
  } catch (const std::out_of_range&) {
    std::throw_with_nested(std::runtime_error("no payee"));
  }
}

inline void failure_discards_all() {
  auto harness = with_two_jobs();
  CHECK(thrown<raftcs::Error>([&] { run(harness, fail_halfway); }).has_value());
  run(harness, [](Jobs& jobs) { CHECK(jobs.open.at(1) == kAnn && jobs.open.at(2) == kBob); });
}

inline void failure_details() {
  auto harness = with_two_jobs();
  const auto error = thrown<raftcs::Error>([&] { run(harness, fail_halfway); });
  CHECK(error && mentions({error->what()}, "no payee") && !mentions({error->what()}, "caused by"));
  CHECK(mentions(harness.take_messages(), "caused by std::out_of_range: table 'open' has no"));
}

inline void service_state() {
  raftcs::Harness<Careful> harness;
  for (int i = 0; i < 2; ++i) CHECK(harness.call<&Careful::fee>() == 3);
  CHECK(harness.take_messages().empty());
  static_assert(!std::is_move_assignable_v<decltype(Jobs::open)>, "`open = {}` erases nothing");
}

// test_compile_errors.py shows that such a row does not compile.
inline void undeclared_field() {
  static_assert(!raftcs::detail::typed::ListsAllMembers<Padded>);
  CHECK(raftcs::Harness<Careful>().take_messages().empty());  // it declares its unstored members
}

inline void inexact_number() {
  raftcs::Harness<Desk> desk;
  const auto fits = [&](int64_t a, int64_t b, double c, int64_t hours) {
    const std::pair both(c, std::chrono::hours(hours));
    return !thrown<std::out_of_range>([&] { desk.call<&Desk::numbers>(a, b, both); });
  };
  CHECK(fits(INT32_MIN, int64_t{1} << 53, 0.1, 24));
  CHECK(!fits(5'000'000'000, 0, 0, 0) && !fits(0, (int64_t{1} << 53) + 1, 0, 0));
  CHECK(!fits(0, 0, 16'777'217, 0) && !fits(0, 0, 0, 3'000'000));
  const auto is_sent = [](const auto& n) {
    using raftcs::detail::typed::encode_call;
    return !thrown<std::out_of_range>(
        [&] { encode_call<Deterministic, &Deterministic::set>(n, 4); });
  };
  CHECK(is_sent(5L) && !is_sent(5'000'000'000) && !is_sent(std::atomic(5'000'000'000)));
}

inline void equal_map_keys() {
  auto caller = caller_of_desk();
  const Caller::Map prices{{"1.5", 1}, {"1.50", 2}};
  CHECK(thrown<raftcs::Refused>([&] { caller.call<&Caller::prices>(prices); }).has_value());
  const Caller::Map words{{"ann", 1}, {"bob", 2}};
  CHECK(thrown<raftcs::Error>([&] { caller.call<&Caller::words>(words); }).has_value());
  raftcs::Harness<Shelf<std::set<std::string>>> older;
  run(older, [](auto& sets) { sets.open.put(1, {"ann", "bob"}); });
  auto newer = older.deploy<Shelf<std::set<std::string, ByLength>>>();
  const auto insert = [](auto& sets) { sets.open.at(1).insert("carl"); };
  CHECK(thrown<raftcs::Error>([&] { run(newer, insert); }).has_value());
}

inline void computed_argument() {
  auto caller = caller_of_desk();
  const Order first = caller.call<&Caller::order>(Caller::Map{{"count", 7}});
  ++slow_clock;
  const Order second = caller.call<&Caller::order>(Caller::Map{});
  CHECK(first.count == 7 && first.id != second.id && first.stamp.made + 1 == second.stamp.made);
}

inline void computed_new_field() {
  const auto error = thrown<raftcs::Error>([] { with_two_jobs().deploy<Shelf<JobWithId>>(); });
  CHECK(error && error->status() == RAFTCS_ERR_VERSION_MISMATCH);
  CHECK(thrown<raftcs::Error>([] { with_two_jobs().deploy<Shelf<JobWithTime>>(); }).has_value());
  CHECK(thrown<raftcs::Error>([] { with_two_jobs().deploy<Shelf<JobWithExpiry>>(); }).has_value());
  auto daily = with_two_jobs();
  daily.deploy<Shelf<JobWithDay>>();
  CHECK(daily.take_messages().empty());
  auto dated = with_two_jobs();
  dated.deploy<Shelf<JobWithDueDate>>();
  CHECK(dated.take_messages().empty());
  auto limited = with_two_jobs();
  limited.deploy<Shelf<JobWithLimits>>();
  CHECK(limited.take_messages().empty());
}

inline void rollback_update() {
  const Body update = [](Jobs& jobs) {
    jobs.open.at(1).name = "anna";
    jobs.open.put(2, {.name = "bert"});
  };
  CHECK(after_rollback(update) == "annaA bertB |");
}

inline void rollback_move() {
  CHECK(after_rollback(move_erased_row) == "bobB | annaA");
  CHECK(after_rollback([](Jobs& jobs) { jobs.open.rename(1, 2); }) == "annA |");
  const Body by_assignment = [](Jobs& jobs) {
    jobs.open[3] = jobs.open.at(1);
    jobs.open.erase(1);
  };
  CHECK(after_rollback(by_assignment) == "bobB annA |");
  const Body from_a_scan = [](Jobs& jobs) {
    for (const auto& [key, job] : jobs.open.scan()) jobs.done.put(key, job);
  };
  CHECK(after_rollback(from_a_scan) == "annA bobB | annA bobB");
}

inline void rollback_swap() {
  const Body by_method = [](Jobs& jobs) {
    jobs.open.swap(1, 2);
    jobs.open.at(1).cents += 1;
  };
  const Body by_copies = [](Jobs& jobs) {
    auto first = jobs.open.get(1);
    auto second = jobs.open.get(2);
    jobs.open.put(1, *second);
    jobs.open.put(2, *first);
  };
  const Body by_variable = [](Jobs& jobs) {
    const Job first = jobs.open.at(1);
    jobs.open.put(1, jobs.open.at(2));
    jobs.open.put(2, first);
  };
  for (const Body body : {by_method, by_copies, by_variable})
    CHECK(after_rollback(body) == "bobB annA |");
  const Body with_a_new_row = [](Jobs& jobs) {
    jobs.open[3].name = "cat";
    jobs.open.swap(1, 3);
  };
  CHECK(after_rollback(with_a_new_row) == "cat bobB annA |");
  const Body by_value = [](Jobs& jobs) { std::swap(jobs.open.at(1), jobs.open.at(2)); };
  CHECK(after_rollback(by_value) == "bobA annB |!");
}

inline void rollback_new_row() {
  const Body replace = [](Jobs& jobs) {
    jobs.open.erase(1);
    jobs.open[1].name = "cat";
  };
  CHECK(after_rollback(replace) == "cat bobB |");
  const Body reads_first = [](Jobs& jobs) {
    if (jobs.open.get(1)) jobs.open.erase(1);
    jobs.open[1].name = "cat";
  };
  CHECK(after_rollback(reads_first) == "catA bobB |!");
}

inline void swapped_bounds() {
  const Body scan = [](Jobs& jobs) {
    CHECK(jobs.open.scan().from(5).until(1).reversed().begin() == std::default_sentinel);
  };
  CHECK(mentions(messages_of({scan}), "lower bound first"));
}

inline void keeps_the_idioms() {
  const std::map<std::string, void (*)()> cases = {{"change_in_place", change_in_place},
                                                   {"read_twice", read_twice},
                                                   {"keep_old_row", keep_old_row},
                                                   {"swap", swap_rows},
                                                   {"move", move_row},
                                                   {"read_only", read_only},
                                                   {"write_during_scan", write_during_scan},
                                                   {"nested_scans", nested_scans},
                                                   {"pop_in_turn", pop_in_turn},
                                                   {"failure_discards_all", failure_discards_all},
                                                   {"service_state", service_state},
                                                   {"undeclared_field", undeclared_field},
                                                   {"inexact_number", inexact_number},
                                                   {"equal_map_keys", equal_map_keys},
                                                   {"computed_argument", computed_argument},
                                                   {"computed_new_field", computed_new_field},
                                                   {"rollback_update", rollback_update},
                                                   {"rollback_move", rollback_move},
                                                   {"rollback_swap", rollback_swap},
                                                   {"rollback_new_row", rollback_new_row},
                                                   {"swapped_bounds", swapped_bounds},
                                                   {"failure_details", failure_details}};
  std::ifstream list("idioms.txt");
  size_t count = 0;
  for (std::string line; std::getline(list, line);) {
    if (line.empty() || line[0] == '#') continue;
    const auto found = cases.find(line.substr(0, line.find(' ')));
    if (found == cases.end()) throw std::logic_error("this idiom has no case: " + line);
    found->second();
    ++count;
  }
  CHECK(count == cases.size());
}

inline void keeps_references_valid() {
  run_quietly({[](Jobs& jobs) {
    const auto& table = jobs.open;
    static_assert(std::ranges::input_range<decltype(table.scan())>);
    const std::string& step = table.at(1).steps.front();
    auto first = table.scan().from(1).begin();
    auto second = first;
    CHECK((++second)->second == kBob && first->second == kAnn && (++first)->second == kBob);
    CHECK(step == kAnn.steps[0] && &step == &table.at(1).steps.front());
    static auto outlives_the_call = jobs.open.get(1);
    outlives_the_call->cents = 0;
  }});
}

inline void fails_under_an_old_library() {
  const auto* service = static_cast<const raftcs_table_service_t*>(
      raftcs::service_type<Jobs>().extension(nullptr, RAFTCS_TABLES_EXTENSION));
  Messages reasons;
  raftcs_txn_t txn{};
  txn.struct_size = offsetof(raftcs_txn_t, get_row);
  txn.host = &reasons;
  txn.fail = [](raftcs_txn_t* failed, const char* text, size_t size) -> raftcs_status_t {
    static_cast<Messages*>(failed->host)->emplace_back(text, size);
    return RAFTCS_OK;
  };
  service->methods[0].run(&txn);
  CHECK(mentions(reasons, "upgrade the library"));
}

}  // namespace row_tests
