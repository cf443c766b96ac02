// proxy_test.cpp: the forms of a Proxy's calls and watches, on an embedded node.
#include <unistd.h>

#include <filesystem>
#include <raftcs_proxy.hpp>
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

#include "row_support.hpp"

namespace {

using raftcs::Method, raftcs::TypedReply;
using row_tests::failures, row_tests::status_of, row_tests::thrown;

constexpr raftcs::Milliseconds kPatience{60'000};

struct Point {
  int64_t x = 0, y = 0;
  RAFTCS_FIELDS(x, y)
};

struct Tally {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.tally", .timeout_ms = 60'000};
  raftcs::Table<std::string, int64_t> totals;
  RAFTCS_TABLES(totals)

  int64_t add(raftcs::Context&, const std::string& name, int64_t n) {
    if (n < 0) throw raftcs::Refused(7, "negative");
    return totals[name] += n;
  }
  void touch(raftcs::Context&) {}
  int64_t get(const std::string& name) const { return totals.at(name); }
  bool has(const std::string& name) const { return totals.contains(name); }
  Point echo(Point point) const { return point; }

  static constexpr std::tuple kMethods{
      Method<&Tally::add>("add", "name", "n"), Method<&Tally::touch>("touch"),
      Method<&Tally::get>("get", "name"), Method<&Tally::has>("has", "name"),
      Method<&Tally::echo>("echo", "point")};
};

struct Swapped {
  int64_t y = 0, x = 0;
  RAFTCS_FIELDS(y, x)
};

// A client whose declarations differ from those of the service.
struct Other {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.tally"};
  std::string add(raftcs::Context&, const std::string&, int64_t) { return {}; }
  Swapped echo(Swapped point) const { return point; }
  static constexpr std::tuple kMethods{Method<&Other::add>("add", "name", "n"),
                                       Method<&Other::echo>("echo", "point")};
};

// The test's thread runs the pump, so it sees what a callback throws.
struct Node {
  raftcs::Pump pump;
  raftcs::Server server;
  raftcs::Client client;
  const raftcs::Proxy<Tally> tally;

  explicit Node(const std::string& data)
      : server({{"server.id", "1"},
                {"server.data", data},
                {"server.client_listen", "127.0.0.1:0"},
                {"server.peer_listen", "127.0.0.1:0"}},
               pump),
        client(server.register_sm(raftcs::service_type<Tally>()).start().client()),
        tally(raftcs::Proxy<Tally>(client).with({.timeout = kPatience})) {}

  template <class Condition>
  void pump_until(const Condition& condition) {
    while (!condition()) pump.run_once(raftcs::Milliseconds{100});
  }
  template <auto kFunction, class T, class... Values>
  auto reply_of(const raftcs::Proxy<T>& proxy, Values... arguments) {
    using Result = decltype(proxy.template call<kFunction>(arguments...));
    std::optional<TypedReply<Result>> kept;
    proxy.template start<kFunction>(arguments..., [&kept](auto reply) { kept = std::move(reply); });
    pump_until([&] { return kept.has_value(); });
    return std::move(*kept);
  }
};

void callbacks_get_results_in_order(Node& node) {
  std::vector<int64_t> totals;
  const auto record = [&totals](const TypedReply<int64_t>& reply) {
    totals.push_back(reply.get());
  };
  for (int i = 0; i < 3; ++i) node.tally.start<&Tally::add>("a", 2, record);
  node.pump_until([&] { return totals.size() == 3; });
  CHECK(totals == std::vector<int64_t>{2, 4, 6});
  CHECK(node.reply_of<&Tally::get>(node.tally, std::string_view("a")).get() == 6);
  CHECK(node.reply_of<&Tally::get>(node.tally.with({.stale = true}), "a").get() == 6);
  const auto nothing = node.reply_of<&Tally::touch>(node.tally);
  nothing.get();
  CHECK(nothing.ok() && nothing.event().index() > 0);
}

void callbacks_get_refusals_and_failures(Node& node) {
  const auto refused = node.reply_of<&Tally::add>(node.tally, "a", -1);
  CHECK(!refused.ok() && thrown<raftcs::Refused>([&] { refused.get(); }).value().code() == 7);
  const auto failed = node.reply_of<&Tally::get>(node.tally, "missing");
  CHECK(!failed.ok());
  CHECK(thrown<raftcs::Error>([&] { failed.get(); }).value().status() == RAFTCS_ERR_PLUGIN_FAILED);
  const auto mistyped = node.reply_of<&Other::add>(raftcs::Proxy<Other>(node.client), "b", 1);
  const raftcs::Error error = thrown<raftcs::Error>([&] { mistyped.get(); }).value();
  CHECK(error.status() == RAFTCS_ERR_MALFORMED && error.outcome() == raftcs::Outcome::kApplied);
}

void the_quota_has_a_code(Node& node) {
  node.client.admin_event("table_quota_set", R"({"mode": "fixed", "bytes": 1})").check();
  const auto failed = node.reply_of<&Tally::add>(node.tally, "no room", 1);
  const raftcs::Error error = thrown<raftcs::Error>([&] { failed.get(); }).value();
  CHECK(error.status() == RAFTCS_ERR_PLUGIN_FAILED);
  CHECK(error.app_code() == raftcs::Refused::kOverQuota);
  node.client.admin_event("table_quota_set", R"({"mode": "auto"})").check();
}

void callbacks_have_the_options_of_the_proxy(Node& node) {
  const auto once = node.tally.with({.timeout = kPatience, .name = "once"});
  for (int i = 0; i < 2; ++i) CHECK(node.reply_of<&Tally::add>(once, "c", 5).get() == 5);
}

void a_callback_may_be_move_only_and_start_a_call(Node& node) {
  int64_t total = 0;
  node.tally.start<&Tally::add>("d", 1, [&, more = std::make_unique<int>(2)](auto) {
    node.tally.start<&Tally::add>("d", *more, [&](auto reply) { total = reply.get(); });
  });
  node.pump_until([&] { return total != 0; });
  CHECK(total == 3);
}

void an_exception_of_a_callback_leaves_the_pump_and_loses_no_reply(Node& node) {
  bool has_ended = false;
  node.tally.start<&Tally::add>("e", -1, [](auto reply) { reply.get(); });
  node.tally.start<&Tally::touch>([&](auto) { has_ended = true; });
  CHECK(thrown<raftcs::Refused>([&] { node.pump_until([&] { return has_ended; }); }).has_value());
  node.pump_until([&] { return has_ended; });
}

void futures_become_ready(Node& node) {
  std::future<int64_t> added = node.tally.start<&Tally::add>("f", 4);
  std::future<int64_t> refused = node.tally.start<&Tally::add>("f", -1);
  std::future<void> touched = node.tally.start<&Tally::touch>();
  node.pump_until(
      [&] { return touched.wait_for(raftcs::Milliseconds{0}) != std::future_status::timeout; });
  CHECK(touched.wait_for(raftcs::Milliseconds{0}) == std::future_status::ready);
  CHECK(added.get() == 4);
  CHECK(thrown<raftcs::Refused>([&] { refused.get(); }).has_value());
}

void an_export_names_a_command_until_its_result_is_taken(Node& node) {
  const size_t idle_bytes = node.client.export_session().size();
  std::future<int64_t> added = node.tally.start<&Tally::add>("g", 1);
  node.pump_until(
      [&] { return added.wait_for(raftcs::Milliseconds{0}) != std::future_status::timeout; });
  CHECK(node.client.export_session().size() > idle_bytes);
  added.get();
  CHECK(node.client.export_session().size() == idle_bytes);
}

void fields_are_matched_by_name(Node& node) {
  const Point same = node.tally.call<&Tally::echo>(Point{1, 2});
  CHECK(same.x == 1 && same.y == 2);
  const Swapped swapped = raftcs::Proxy<Other>(node.client).call<&Other::echo>(Swapped{2, 1});
  CHECK(swapped.x == 1 && swapped.y == 2);
}

void a_watch_continues_after_errors(Node& node) {
  auto total = node.tally.watch<&Tally::get>("w");
  CHECK(status_of([&] { total.next(); }) == RAFTCS_ERR_PLUGIN_FAILED);
  const auto added = node.tally.call_reply<&Tally::add>("w", 1);
  const TypedReply<int64_t> first = total.next_reply();
  CHECK(first.get() == 1 && added.index() > 0 && first.index() >= added.index());
  CHECK(status_of([&] { total.next(raftcs::Milliseconds{20}); }) == RAFTCS_ERR_TIMED_OUT);
  CHECK(status_of([&] { total.next(raftcs::Milliseconds{0}); }) == RAFTCS_ERR_INVALID_ARGUMENT);
  raftcs_status_t ended = RAFTCS_OK;
  const uint64_t step = total.start([&](auto reply) { ended = reply.event().status(); });
  CHECK(status_of([&] { total.next(); }) == RAFTCS_ERR_BAD_STATE);
  node.client.cancel(step);
  node.pump_until([&] { return ended != RAFTCS_OK; });
  node.tally.call<&Tally::add>("w", 1);
  CHECK(ended == RAFTCS_ERR_CANCELLED && total.next() == 2);
}

void a_watch_can_repeat_an_equal_result(Node& node) {
  node.tally.call<&Tally::add>("repeated", 1);
  auto total = node.tally.with({.repeat = true}).watch<&Tally::has>("repeated");
  CHECK(total.next());
  node.tally.call<&Tally::add>("repeated", 1);
  CHECK(total.next(raftcs::Milliseconds{60'000}));
}

void another_thread_ends_a_loop_over_a_watch(Node& node) {
  auto totals = node.tally.with({.min_index = node.tally.call_reply<&Tally::add>("x", 1).index()})
                    .watch<&Tally::get>("x");
  std::thread closer;
  for (const int64_t total : totals) {
    if (total < 3)
      node.tally.call<&Tally::add>("x", 1);
    else
      closer = std::thread([&] { totals.close(); });
  }
  closer.join();
  CHECK(status_of([&] { totals.next(); }) == RAFTCS_ERR_CANCELLED);
}

void a_subscriber_may_throw_and_destroy_its_watch(Node& node) {
  std::optional totals = node.tally.watch<&Tally::get>("y");
  const auto token = std::make_shared<int>();
  totals->subscribe(
      [&, token](auto reply) {
        if (reply.get() == 1) totals.reset();
      },
      [](auto) { CHECK(false); });
  const auto pump = [&] { node.pump_until([&] { return token.use_count() == 1; }); };
  CHECK(status_of(pump) == RAFTCS_ERR_PLUGIN_FAILED);
  node.tally.call<&Tally::add>("y", 1);
  pump();
  CHECK(!totals);
}

void a_subscriber_learns_that_its_client_has_closed(Node& node) {
  raftcs::Client client = node.server.client();
  auto points = raftcs::Proxy<Tally>(client).watch<&Tally::echo>(Point{});
  raftcs_status_t ended = RAFTCS_OK;
  points.subscribe([&](auto) { client.close(); }, [&](auto error) { ended = error.status(); });
  node.pump_until([&] { return ended != RAFTCS_OK; });
  CHECK(ended == RAFTCS_ERR_CLOSED);
}

void invalid_utf8_is_found_at_any_position() {
  for (size_t at = 0; at < 20; ++at) {
    CHECK(!raftcs::detail::is_utf8(std::string(20, 'a').replace(at, 1, "\xff")));
    CHECK(raftcs::detail::is_utf8(std::string(20, 'a').replace(at, 1, "\xc3\xa9")));
  }
}

void a_call_that_is_not_accepted_throws(Node& node) {
  const auto token = std::make_shared<int>();
  node.client.close();
  const auto error = thrown<raftcs::Error>(
      [&] { node.tally.start<&Tally::touch>([token](auto) { CHECK(false); }); });
  CHECK(error.value().outcome() == raftcs::Outcome::kNotApplied && token.use_count() == 1);
}

}  // namespace

int main() {
  std::string data = std::filesystem::temp_directory_path() / "raftcs-proxy-XXXXXX";
  if (mkdtemp(data.data()) == nullptr) return 1;
  {
    Node node(data);
    callbacks_get_results_in_order(node);
    callbacks_get_refusals_and_failures(node);
    the_quota_has_a_code(node);
    callbacks_have_the_options_of_the_proxy(node);
    a_callback_may_be_move_only_and_start_a_call(node);
    an_exception_of_a_callback_leaves_the_pump_and_loses_no_reply(node);
    futures_become_ready(node);
    an_export_names_a_command_until_its_result_is_taken(node);
    fields_are_matched_by_name(node);
    a_watch_continues_after_errors(node);
    a_watch_can_repeat_an_equal_result(node);
    another_thread_ends_a_loop_over_a_watch(node);
    a_subscriber_may_throw_and_destroy_its_watch(node);
    a_subscriber_learns_that_its_client_has_closed(node);
    invalid_utf8_is_found_at_any_position();
    a_call_that_is_not_accepted_throws(node);
  }
  std::filesystem::remove_all(data);
  return failures == 0 ? 0 : 1;
}
