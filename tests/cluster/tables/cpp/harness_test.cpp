// harness_test.cpp: the C++ harness, value types and row contract; it runs in tests/cluster/tables.
// With a node's address, it calls that node's service `values` through a Proxy instead.
#include <cstdio>
#include <raftcs_harness.hpp>

#include "indexes.hpp"
#include "pages.hpp"
#include "row_copies.hpp"
#include "row_idioms.hpp"
#include "row_programs.hpp"
#include "row_references.hpp"
#include "task_cases.hpp"
#include "values.hpp"

namespace {

using namespace row_tests;
using namespace std::chrono;
using raftcs::Decimal;

enum class Unlisted : uint8_t { first, second };

struct Lease {
  system_clock::time_point since;
  seconds length{};
  sys_days day;
  Unlisted kind = Unlisted::second;
  std::set<double> weights;
  std::map<State, std::tuple<int32_t, std::optional<sys_seconds>>> history;
  RAFTCS_FIELDS(since, length, day, kind, weights, history)
  bool operator==(const Lease&) const = default;
};

struct Leases {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.leases"};
  raftcs::Table<std::pair<Decimal, State>, int64_t> counts;
  raftcs::Table<std::string, Lease> leases;
  RAFTCS_TABLES(counts, leases)

  Lease take(raftcs::Context& ctx, const Lease& lease) {
    if (!leases.empty()) throw raftcs::Refused(1, "taken");
    leases.put(std::string(ctx.user()), lease);
    ctx.after(milliseconds(lease.length).count(), std::string(ctx.user()));
    return leases.at(std::string(ctx.user()));
  }
  int64_t count(raftcs::Context&, const Decimal& a, const Decimal& b) {
    ++counts[{a, State::sold}];
    return ++counts[{b, State::sold}];
  }
  void on_timer(raftcs::Context& ctx, const std::string& name) {
    ctx.push(7, "expired", name, leases.at(name).length, State::sold);
    leases.erase(name);
  }
  void on_session_end(raftcs::Context& ctx) { ctx.push(ctx.session, "bye"); }

  static constexpr std::tuple kMethods{raftcs::Method<&Leases::take>("take", "lease"),
                                       raftcs::Method<&Leases::count>("count", "a @\"A\"", "b")};
};

// A later build, which fits the tables if Row is an integer.
template <class Row>
struct Counts {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.leases"};
  raftcs::Table<std::pair<Decimal, State>, Row> counts;
  RAFTCS_TABLES(counts)
  size_t size() const { return counts.size(); }
  static constexpr std::tuple kMethods{raftcs::Method<&Counts::size>("size")};
};

template <class Service>
void passes_values(Service& service) {
  Sample sample;
  sample.when = sys_days(year(1) / 1 / 1);
  sample.when.nanoseconds = 1;
  sample.day = year(2024) / 2 / 29;
  sample.span = nanoseconds::min();
  sample.id = raftcs::Uuid::random();
  sample.price = Decimal::from_units(-5, 3);
  sample.state = State::sold;
  sample.extra = {R"({"a":[1.10,null]})"};
  sample.ratio = 0.1F;
  sample.hash = {0, 255, 1, 2};
  sample.tags = {"b", "a"};
  sample.pair = {"x", -7};
  CHECK(service.template call<&Values::put>(sample) == sample);
  const auto keys = service.template call<&Values::keys>();
  CHECK(keys.at(0) == Values::Key{Decimal("-0.005"), sample.when, sample.id});
  sample.day = year(2023) / 2 / 29;
  CHECK(
      thrown<std::out_of_range>([&] { service.template call<&Values::put>(sample); }).has_value());
}

void converts_exactly() {
  CHECK(Decimal("-00.00").text() == "0.00" && Decimal("100.0").normalized().text() == "100");
  CHECK(Decimal("-10") < Decimal("-9.5") && Decimal("-0.1") < Decimal("0") &&
        Decimal("0.25") < Decimal("0.3") && Decimal("1.50") == Decimal("1.5"));
  CHECK(Decimal("-12.5").units(2) == -1250 && !Decimal("0.125").units(2) &&
        !Decimal("10").units(18));
  CHECK(Decimal::from_units(INT64_MIN, 2).units(2) == INT64_MIN);
  for (const char* wrong : {"", "-", "1.", ".5", "1.2.3", "1e3"})
    CHECK(thrown<std::invalid_argument>([&] { return Decimal(wrong); }).has_value());
  CHECK(!raftcs::Uuid::parse("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b7g"));
  for (const auto time : {system_clock::time_point::min(), system_clock::time_point::max()})
    CHECK(raftcs::Timestamp(time).to() == time && !raftcs::Timestamp(time).to<seconds>());
  CHECK(!raftcs::Timestamp(sys_days(year(9999) / 1 / 1)).to());

  using raftcs::detail::typed::packed;
  const raftcs::Push push{0, packed(std::tuple("n", milliseconds(1500)))};
  CHECK(push.values<microseconds>("n") && !push.values<seconds>("n"));
  CHECK(thrown<std::out_of_range>([] { packed(hours::max()); }).has_value());
  CHECK(thrown<std::out_of_range>([] { packed(static_cast<State>(5)); }).has_value());
}

void runs_timers_hooks_and_deployments() {
  raftcs::Harness<Leases> leases;
  leases.use_session(7, "gateway");
  leases.use_user("ann");
  Lease lease;
  lease.since = system_clock::now();
  lease.length = minutes(1);
  lease.day = year(1969) / 7 / 20;
  lease.weights = {0.5, -1};
  lease.history[State::sold] = {3, sys_seconds(seconds(-1))};
  CHECK(leases.call<&Leases::take>(lease) == lease);
  CHECK(thrown<raftcs::Refused>([&] { leases.call<&Leases::take>(lease); }).has_value());
  leases.advance(minutes(1) - milliseconds(1));
  CHECK(!leases.next_push());
  leases.advance(milliseconds(1));
  const raftcs::Push push = leases.next_push().value();
  CHECK(push.session == 7 && push.values<std::string, seconds, State>("expired") ==
                                 std::tuple("ann", minutes(1), State::sold));
  leases.end_session(7);
  CHECK(leases.next_push().value().values<>("bye").has_value());

  CHECK(leases.call<&Leases::count>(Decimal("1.50"), Decimal("1.5")) == 2);
  const auto failure = thrown<raftcs::Error>([&] {
    leases.use_session(8, std::string(2000, 'x'));  // too long for a key
    leases.call<&Leases::take>(lease);
  });
  CHECK(failure && failure->status() == RAFTCS_ERR_PLUGIN_FAILED &&
        failure->outcome() == raftcs::Outcome::kNotApplied);
  const auto misfit = thrown<raftcs::Error>([&] { leases.deploy<Counts<std::string>>(); });
  CHECK(misfit && misfit->status() == RAFTCS_ERR_VERSION_MISMATCH);
  CHECK(leases.deploy<Counts<int64_t>>().call<&Counts<int64_t>::size>() == 1);
  CHECK(leases.take_messages().size() == 3);  // the failure, and the two removed hooks
}

enum class FewerStates : uint8_t { open };
RAFTCS_ENUM(FewerStates, open)

struct Tallies {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.leases"};
  raftcs::Table<std::pair<Decimal, FewerStates>, int64_t> tallies;
  RAFTCS_TABLES(tallies)
  static constexpr raftcs::Renamed kRenamed[] = {{"tallies", "counts"}};
  static constexpr std::string_view kSkipUnreadable[] = {"tallies"};

  uint64_t unreadable() const {
    uint64_t count = tallies.size();
    for ([[maybe_unused]] const auto& entry : tallies.scan()) --count;
    return count;
  }
  static constexpr auto kMethods = std::tuple{raftcs::Method<&Tallies::unreadable>("unreadable")};
};

void skips_unreadable_rows_of_a_renamed_table() {
  raftcs::Harness<Leases> leases;
  leases.call<&Leases::count>(Decimal("1"), Decimal("2"));
  CHECK(leases.deploy<Tallies>().call<&Tallies::unreadable>() == 2);
  CHECK(leases.take_messages().size() == 3);  // the enum and two hooks
}

struct Logins {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.logins"};
  raftcs::Table<uint64_t, std::string> names;
  RAFTCS_TABLES(names)

  void login(raftcs::Context& ctx, const std::string& name) { names.put(ctx.session(), name); }
  std::string who(const raftcs::Context& ctx) const { return names.at(ctx.session); }
  static constexpr std::tuple kMethods{raftcs::Method<&Logins::login>("login", "name"),
                                       raftcs::Method<&Logins::who>("who")};
};

void hides_a_session_that_users_share() {
  raftcs::Harness<Logins> logins;
  logins.call<&Logins::login>("Ann");
  CHECK(logins.call<&Logins::who>() == "Ann");
  logins.use_user("bob");
  const auto failure = thrown<raftcs::Error>([&] { logins.call<&Logins::who>(); });
  CHECK(failure && failure->status() == RAFTCS_ERR_PLUGIN_FAILED);
  CHECK(thrown<raftcs::Error>([&] { logins.call<&Logins::login>("Bob"); }).has_value());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1) {
    raftcs::PumpThread pump;
    raftcs::Client client({{"client.endpoints", argv[1]}, {"client.request.timeout_ms", "90000"}},
                          pump);
    raftcs::Proxy<Values> values(client.open());
    passes_values(values);
  } else {
    raftcs::Harness<Values> values;
    passes_values(values);
    converts_exactly();
    runs_timers_hooks_and_deployments();
    skips_unreadable_rows_of_a_renamed_table();
    hides_a_session_that_users_share();
    keeps_the_idioms();
    keeps_references_valid();
    treats_a_copy_as_an_optional();
    drops_changes_to_copies();
    accepts_stored_changes();
    follows_copies_after_a_rollback();
    inserts_alike_around_a_scan();
    follows_a_renamed_row();
    outlives_temporaries();
    keeps_the_values_of_snapshots();
    fails_under_an_old_library();
    encodes_every_width();
    index_tests::run_all();
    page_tests::run_all();
    task_tests::run_all();
    for (uint32_t seed = 1; seed <= 10; ++seed) behaves_like_a_map(seed);
  }
  return failures == 0 ? 0 : 1;
}
