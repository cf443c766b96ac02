// task_cases.hpp: tasks and capabilities of C++ services in the harness.
#pragma once

#include "row_support.hpp"

namespace task_tests {

using namespace std::chrono_literals;
using raftcs::Context;
using row_tests::Job;
using Capabilities = std::map<std::string, std::string>;
using Slot = std::pair<std::string, std::chrono::seconds>;
using Numbers = std::vector<int>;

// Its tasks push their arguments.
struct Agenda {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.agenda"};
  raftcs::Table<uint64_t, Capabilities> sessions;
  RAFTCS_TABLES(sessions)

  static inline void (*body)(Context&) = nullptr;
  void run(Context& ctx) { body(ctx); }
  void note(Context& ctx, uint8_t number) { ctx.push(1, "note", number); }
  void work(Context& ctx, const Job& job, const Slot& slot) { ctx.push(1, "work", job, slot); }
  void on_session_start(Context& ctx) { sessions.put(ctx.session, ctx.capabilities()); }
  Capabilities own(Context& ctx) { return sessions.at(ctx.session); }

  static constexpr std::tuple kMethods{raftcs::Method<&Agenda::run>("run"),
                                       raftcs::Method<&Agenda::own>("own"),
                                       raftcs::TaskMethod<&Agenda::note>("note", "number"),
                                       raftcs::TaskMethod<&Agenda::work>("work", "job", "slot")};
};

template <int kHours>
struct Periodic : Agenda {
  static constexpr std::tuple kMethods{
      raftcs::Method<&Agenda::run>("run"),
      raftcs::TaskMethod<&Agenda::note>("note", "number = 7").every(kHours * 1h)};
};

template <class T>
Numbers notes_within(raftcs::Harness<T>& agenda, std::chrono::milliseconds span) {
  agenda.advance(span);
  Numbers all;
  while (const std::optional<raftcs::Push> push = agenda.next_push())
    all.push_back(std::get<0>(push->values<int>("note").value()));
  return all;
}

inline bool fails_with(std::string_view words, void (*body)(Context&)) {
  raftcs::Harness<Agenda> agenda;
  const auto error = row_tests::thrown<raftcs::Error>([&] { row_tests::run(agenda, body); });
  return error && row_tests::mentions({error->what()}, words) && notes_within(agenda, 1h).empty();
}

inline void passes_records() {
  static const Job kJob{"paint", 5, {"sand", "prime"}};
  raftcs::Harness<Agenda> agenda;
  row_tests::run(agenda,
                 [](Context& ctx) { ctx.schedule<&Agenda::work>(1s, kJob, Slot("a", 2s)); });
  agenda.advance(1s);
  CHECK(agenda.next_push().value().values<Job, Slot>("work") == std::tuple(kJob, Slot("a", 2s)));
}

inline void replaces_and_cancels_by_name() {
  raftcs::Harness<Agenda> agenda;
  row_tests::run(agenda, [](Context& ctx) {
    ctx.schedule<&Agenda::note>(1s, 1);
    ctx.schedule<&Agenda::note>(1s, 1);
    ctx.schedule_named<&Agenda::note>("", 2s, 2);
    ctx.schedule_named<&Agenda::note>("", 3s, 3);
    ctx.schedule_named<&Agenda::note>("gone", 4s, 4);
    ctx.cancel("gone");
  });
  CHECK(notes_within(agenda, 1h) == Numbers{1, 1, 3});
}

inline void never_runs_early() {
  raftcs::Harness<Agenda> agenda;
  row_tests::run(agenda, [](Context& ctx) {
    ctx.schedule<&Agenda::note>(std::chrono::hours::min(), 1);
    ctx.schedule<&Agenda::note>(1001us, 2);
    ctx.schedule<&Agenda::note>(std::chrono::system_clock::now() + 2h, 3);
    ctx.schedule<&Agenda::note>(std::chrono::hours::max(), 4);
    ctx.schedule<&Agenda::note>(std::chrono::sys_seconds::max(), 5);
  });
  CHECK(notes_within(agenda, 1ms) == Numbers{1});
  CHECK(notes_within(agenda, 1h) == Numbers{2});
  CHECK(notes_within(agenda, 24h) == Numbers{3});
}

inline void refuses_wrong_arguments() {
  CHECK(fails_with("argument 1 of 'note'", [](Context& ctx) {
    ctx.schedule<&Agenda::note>(1s, 255);
    ctx.schedule<&Agenda::note>(1s, 256);
  }));
  CHECK(fails_with("wrong arguments",
                   [](Context& ctx) { ctx.schedule<&Agenda::work>(1s, Job{"\xff"}, Slot()); }));
  CHECK(fails_with("not a number",
                   [](Context& ctx) { ctx.schedule<&Agenda::note>(std::nan("") * 1s, 1); }));
}

inline void runs_periodically() {
  raftcs::Harness<Periodic<1>> agenda;
  CHECK(notes_within(agenda, 0ms) == Numbers{7});
  row_tests::run(agenda, [](Context& ctx) { ctx.schedule<&Agenda::note>(90min, 1); });
  CHECK(notes_within(agenda, 2h) == Numbers{7, 1, 7});
  const auto error = row_tests::thrown<raftcs::Error>([&] { agenda.deploy<Periodic<0>>(); });
  CHECK(error && row_tests::mentions({error->what()}, "the period of a task"));
}

inline void shows_capabilities_to_the_start_hook() {
  raftcs::Harness<Agenda> agenda;
  agenda.use_capabilities("zone=eu,gpu=a100");
  CHECK(agenda.call<&Agenda::own>() == Capabilities{{"gpu", "a100"}, {"zone", "eu"}});
  CHECK(row_tests::status_of([&] { agenda.use_capabilities("zone=us"); }) == RAFTCS_ERR_BAD_STATE);
  agenda.use_session(2);
  CHECK(agenda.call<&Agenda::own>().empty());
  CHECK(fails_with("only on_session_start", [](Context& ctx) { ctx.capabilities(); }));
}

inline void run_all() {
  passes_records();
  replaces_and_cancels_by_name();
  never_runs_early();
  refuses_wrong_arguments();
  runs_periodically();
  shows_capabilities_to_the_start_hook();
}

}  // namespace task_tests
