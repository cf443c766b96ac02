// local_queries_test.cpp: queries that run on the threads of their callers, on embedded nodes.
//
// Any query may take the usual way, for example during an election. So the checks wait until one
// has run here, and require the right result of all.
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <raftcs_proxy.hpp>
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>
#include <raftcs_test_cluster.hpp>
#include <thread>

namespace {

using namespace std::chrono_literals;

void check(bool condition, int line) {
  if (condition) return;
  std::fprintf(stderr, "local_queries_test.cpp:%d: the check has failed\n", line);
  std::_Exit(1);
}
#define CHECK(...) check((__VA_ARGS__), __LINE__)

template <class Condition>
void wait_until(const Condition& condition, int line) {
  const auto end = std::chrono::steady_clock::now() + 90s;
  while (!condition()) {
    check(std::chrono::steady_clock::now() < end, line);
    std::this_thread::sleep_for(1ms);
  }
}
#define WAIT_UNTIL(...) wait_until([&] { return (__VA_ARGS__); }, __LINE__)

const std::thread::id kMainThread = std::this_thread::get_id();
thread_local uint64_t runs_on_this_thread = 0;
std::atomic<raftcs::Client*> nested_client{nullptr};

// The rows add up to 0, and "to" counts the moves.
struct Pair {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.pair", .timeout_ms = 60'000};
  raftcs::Table<std::string, int64_t> rows;
  RAFTCS_TABLES(rows)

  int64_t move(raftcs::Context&) { return --rows["from"], ++rows["to"]; }
  std::tuple<uint64_t, int64_t> mark(raftcs::Context& ctx) { return {ctx.session, ctx.now_ms}; }
  std::tuple<uint64_t, int64_t> context(const raftcs::Context& ctx) const {
    ++runs_on_this_thread;
    return {ctx.session, ctx.now_ms};
  }
  int64_t moves() const {
    ++runs_on_this_thread;
    const int64_t from = rows.get("from").value_or(0);
    std::this_thread::yield();
    CHECK(from + rows.get("to").value_or(0) == 0);
    return -from;
  }
  int64_t misbehave(const std::string& how) const {
    ++runs_on_this_thread;
    if (how == "refuse") throw raftcs::Refused(7, "no");
    if (how == "nest") nested_client.load()->query_wait("pair", "");
    throw std::runtime_error(how);
  }
  static constexpr std::tuple kMethods{
      raftcs::Method<&Pair::move>("move"), raftcs::Method<&Pair::mark>("mark"),
      raftcs::Method<&Pair::context>("context"), raftcs::Method<&Pair::moves>("moves"),
      raftcs::Method<&Pair::misbehave>("misbehave", "how")};
};

struct Hasty {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.hasty", .timeout_ms = 20};
  raftcs::Table<std::string, int64_t> rows;
  RAFTCS_TABLES(rows)

  // A worker's table accesses do not fail, so only the test's own thread may loop.
  bool dawdle(bool loops) const {
    if (std::this_thread::get_id() != kMainThread) return false;
    ++runs_on_this_thread;
    while (loops) rows.size();
    std::this_thread::sleep_for(30ms);
    return true;
  }
  static constexpr std::tuple kMethods{raftcs::Method<&Hasty::dawdle>("dawdle", "loops")};
};

const raftcs::CallOptions kStale{.stale = true};
const raftcs::TestCluster::Settings kPatient{{"client.request.timeout_ms", "90000"},
                                             {"client.session_timeout_ms", "120000"}};
const std::string kMoves = "\x91\xa5moves";

template <class Body>
bool runs_here(const Body& body) {
  const uint64_t before = runs_on_this_thread;
  body();
  return runs_on_this_thread > before;
}

// The error of a call that has run on this thread.
template <class Error, class Body>
Error error_here(const Body& body) {
  std::optional<Error> caught;
  WAIT_UNTIL(runs_here([&] {
    caught.reset();
    try {
      body();
    } catch (const Error& error) {
      caught = error;
    }
  }));
  CHECK(caught.has_value());
  return *caught;
}

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

uint32_t leader_of(raftcs::TestCluster& cluster) {
  uint32_t i = 0;
  WAIT_UNTIL(cluster[i = (i + 1) % 3].info().leads != 0);
  return i;
}

void test_failures(raftcs::Client& client) {
  const raftcs::Proxy<Pair> pair(client);
  CHECK(error_here<raftcs::Refused>([&] { pair.call<&Pair::misbehave>("refuse"); }).code() == 7);
  const auto failure = error_here<raftcs::Error>([&] { pair.call<&Pair::misbehave>("oops"); });
  CHECK(failure.status() == RAFTCS_ERR_PLUGIN_FAILED);
  CHECK(failure.outcome() == raftcs::Outcome::kNotApplied);
  CHECK(contains(failure.text(), "method 'misbehave' failed") && contains(failure.text(), "oops"));
  nested_client = &client;
  CHECK(contains(error_here<raftcs::Error>([&] { pair.call<&Pair::misbehave>("nest"); }).text(),
                 "WRONG_THREAD"));
  for (const bool loops : {false, true}) {
    const auto late = error_here<raftcs::Error>(
        [&] { raftcs::Proxy<Hasty>(client).with(kStale).call<&Hasty::dawdle>(loops); });
    CHECK(late.status() == RAFTCS_ERR_PLUGIN_FAILED && contains(late.text(), "deadline of 20 ms"));
  }
  const raftcs::Event beyond = client.query_event("pair", kMoves, {.min_index = uint64_t{1} << 50});
  CHECK(beyond.ok());  // as a linearizable query
}

raftcs_status_t query_only_here(raftcs::Client& client, const char* service) {
  raftcs_call_options_t options{};
  options.struct_size = sizeof options;
  options.flags = RAFTCS_CALL_ON_CALLER;
  options.consistency = RAFTCS_STALE;
  raftcs_event_t* event = nullptr;
  const raftcs_status_t status = raftcs_client_query_wait(client.handle(), service, kMoves.data(),
                                                          kMoves.size(), &options, &event);
  raftcs_event_destroy(event);
  return status;
}

void test_one_node() {
  raftcs::TestCluster cluster(1, {raftcs::service_type<Pair>(), raftcs::service_type<Hasty>()},
                              kPatient);
  raftcs::Client client = cluster[0].client();
  const raftcs::Proxy<Pair> pair(client);
  const auto [session, then_ms] = pair.call<&Pair::mark>();
  std::tuple<uint64_t, int64_t> seen;
  WAIT_UNTIL(runs_here([&] { seen = pair.call<&Pair::context>(); }));
  CHECK(std::get<0>(seen) == session && std::get<1>(seen) >= then_ms);

  constexpr int64_t kRounds = 50;
  for (int64_t i = 1; i <= kRounds; ++i) {
    const uint64_t written = client.submit_wait("pair", "\x91\xa4move").index();
    CHECK(client.query_wait("pair", kMoves, kStale).index() >= written);
    CHECK(pair.with(kStale).call<&Pair::moves>() == i);
  }
  CHECK(contains(cluster[0].admin_wait("metrics"),
                 R"(method=\"moves\",outcome=\"ok\"} )" + std::to_string(2 * kRounds) + "\\n"));
  CHECK(client.info().completed >= 3 * kRounds);
  test_failures(client);

  WAIT_UNTIL(query_only_here(client, "pair") == RAFTCS_OK);
  CHECK(query_only_here(client, "missing") == RAFTCS_ERR_UNSUPPORTED);
  raftcs::Client remote = cluster.client();
  CHECK(!runs_here([&] { raftcs::Proxy<Pair>(remote).call<&Pair::moves>(); }));
  const pid_t child = fork();
  if (child == 0) std::_Exit(query_only_here(client, "pair") == RAFTCS_ERR_FORKED ? 0 : 1);
  int ending = 1;
  CHECK(waitpid(child, &ending, 0) == child && ending == 0);
  client.close();
  CHECK(query_only_here(client, "pair") == RAFTCS_ERR_UNSUPPORTED);
}

// Each member has a reader of each kind, and they share its client.
void test_readers_under_writes(raftcs::TestCluster& cluster, std::vector<raftcs::Client>& clients) {
  std::atomic<int64_t> acknowledged{0};
  std::atomic<uint64_t> written{0};
  std::atomic<int> busy{0};
  const auto read = [&](raftcs::Client& client, int kind) {
    const raftcs::Proxy<Pair> pair(client);
    for (int64_t last = 0; runs_on_this_thread < 50 || last < 20;) {
      const int64_t floor = kind < 2 ? acknowledged.load() : 0;
      const raftcs::CallOptions kinds[] = {{}, {.min_index = written}, {.max_age = 200ms}, kStale};
      const int64_t moves = pair.with(kinds[kind]).call<&Pair::moves>();
      CHECK(moves >= floor && moves >= last);
      last = moves;
      std::this_thread::sleep_for(200us);
    }
    --busy;
  };
  std::vector<std::jthread> readers;
  for (raftcs::Client& client : clients)
    for (int kind = 0; kind < 4; ++kind) ++busy, readers.emplace_back(read, std::ref(client), kind);
  raftcs::Client writer = cluster.client();
  const auto write = [&] {
    written = writer.submit_wait("pair", "\x91\xa4move").index();
    ++acknowledged;
  };
  WAIT_UNTIL(write(), busy == 0);
}

// The event loop of a follower does not know whose query it runs, and the caller's thread does.
void test_sessions(std::vector<raftcs::Client>& clients) {
  size_t failures = 0;
  for (raftcs::Client& client : clients) {
    const raftcs::Proxy<Pair> pair(client);
    const uint64_t session = std::get<0>(pair.call<&Pair::mark>());
    const auto is_right = [&](const auto& ask) {
      try {
        CHECK(std::get<0>(ask()) == session);
        return true;
      } catch (const raftcs::Error& error) {
        CHECK(contains(error.text(), "ctx.session cannot be read"));
        return false;
      }
    };
    WAIT_UNTIL(is_right([&] { return pair.call<&Pair::context>(); }));
    if (!is_right([&] { return pair.watch<&Pair::context>().next(); })) ++failures;
  }
  CHECK(failures != 0);
}

void test_deposed_leader(raftcs::TestCluster& cluster, std::vector<raftcs::Client>& clients) {
  const uint32_t old = leader_of(cluster), next = (old + 1) % 3;
  const std::string target = R"({"to":)" + std::to_string(cluster[next].info().id) + "}";
  WAIT_UNTIL(clients[next].admin_event("transfer", target), cluster[old].info().leads == 0);
  int64_t moves = 0, seen = 0;
  WAIT_UNTIL(runs_here([&] {
    moves = raftcs::Proxy<Pair>(clients[next]).call<&Pair::move>();
    seen = raftcs::Proxy<Pair>(clients[old]).call<&Pair::moves>();
    CHECK(seen == moves);
  }));
}

// The lease lasts while the leader's followers answer, and then ends on callers' threads too.
void test_lease() {
  raftcs::TestCluster cluster(3, {raftcs::service_type<Pair>()}, kPatient);
  std::vector<raftcs::Client> clients;
  for (uint32_t i = 0; i < 3; ++i) clients.push_back(cluster[i].client());
  for (raftcs::Client& client : clients) raftcs::Proxy<Pair>(client).call<&Pair::moves>();
  WAIT_UNTIL(clients[0].admin_event("leader_lease", R"({"duration_ms":100})").ok());
  test_readers_under_writes(cluster, clients);
  test_deposed_leader(cluster, clients);
  uint32_t leader = 0;
  WAIT_UNTIL(leader = leader_of(cluster),
             runs_here([&] { clients[leader].query_wait("pair", kMoves); }) &&
                 !contains(cluster[leader].admin_wait("metrics"), "raftcs_lease_reads_total 0"));
  CHECK(contains(cluster[leader].admin_wait("metrics"), "raftcs_lease_seconds 0.1"));
  for (uint32_t i = 1; i < 3; ++i) cluster.stop((leader + i) % 3);
  std::this_thread::sleep_for(100ms);  // the lease lasts at most this long
  CHECK(!runs_here(
      [&] { CHECK(!clients[leader].query_event("pair", kMoves, {.timeout = 100ms}).ok()); }));
  for (raftcs::Client& client : clients) client.close(true);
}

// At first the leader does not know that it is alone.
void test_lonely_leader(raftcs::TestCluster& cluster, std::vector<raftcs::Client>& clients) {
  const uint32_t leader = leader_of(cluster);
  for (uint32_t i = 1; i < 3; ++i) cluster.stop((leader + i) % 3);
  raftcs::Client& client = clients[leader];
  CHECK(!runs_here([&] {
    CHECK(client.query_event("pair", kMoves, {.timeout = 100ms}).status() == RAFTCS_ERR_TIMED_OUT);
    CHECK(client.query_event("pair", kMoves, {.timeout = 100ms, .max_age = 50ms}).status() ==
          RAFTCS_ERR_TIMED_OUT);
  }));
  CHECK(runs_here([&] { client.query_wait("pair", kMoves, kStale); }));
}

void test_stop_during_reads() {
  raftcs::TestCluster cluster(1, {raftcs::service_type<Pair>()}, kPatient);
  raftcs::Client client = cluster[0].client();
  raftcs::Proxy<Pair>(client).call<&Pair::move>();
  std::atomic<int> reading{0};
  std::atomic<bool> has_stopped{false};
  const auto read = [&](bool is_stale) {
    const auto ask = [&] {
      return client.query_event("pair", kMoves, {.timeout = 100ms, .stale = is_stale}).status();
    };
    WAIT_UNTIL(runs_here(ask));
    ++reading;
    while (!has_stopped) ask();
    CHECK(!runs_here([&] { CHECK(ask() != RAFTCS_OK); }));
  };
  {
    const std::jthread readers[] = {std::jthread(read, true), std::jthread(read, false),
                                    std::jthread(read, false)};
    WAIT_UNTIL(reading == 3);
    cluster.stop(0);
    has_stopped = true;
  }
  client.close(true);
}

}  // namespace

int main() try {
  test_one_node();
  test_stop_during_reads();
  test_lease();
  raftcs::TestCluster cluster(3, {raftcs::service_type<Pair>()}, kPatient);
  std::vector<raftcs::Client> clients;
  for (uint32_t i = 0; i < 3; ++i) clients.push_back(cluster[i].client());
  for (raftcs::Client& client : clients) raftcs::Proxy<Pair>(client).call<&Pair::moves>();
  test_sessions(clients);
  test_readers_under_writes(cluster, clients);
  test_deposed_leader(cluster, clients);
  test_lonely_leader(cluster, clients);
  for (raftcs::Client& client : clients) client.close(true);
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
