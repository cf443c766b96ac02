// explain.cpp: `raftcs explain`: why is there no leader, why does a session wait, why does a member
// not catch up?
//
// Gathers the facts: the status of all servers twice, to detect progress; the result of opening a
// session; the row of the session in question. explanation.hpp diagnoses them.
#include <time.h>

#include <algorithm>
#include <charconv>

#include "cli/cluster/cluster_view.hpp"
#include "cli/cluster/health_check.hpp"
#include "cli/cluster/status_poll.hpp"
#include "cli/cluster/usage_poll.hpp"
#include "cli/context.hpp"
#include "cli/explain/explanation.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr int64_t kBetweenMs = 1'000;     // between the two status polls
constexpr int64_t kSessionTryMs = 3'000;  // long enough for an election
constexpr int64_t kLockLookMs = 2'000, kBetweenLockLooksMs = 300;
constexpr uint64_t kSessionPageRows = 1'000;

struct Question {
  std::string about;  // leader, session or member; empty to report any fault
  std::string which;
};

// Tries to open a session, as an application would.
SessionTry try_session(const Context& context) {
  const int64_t most_ms = std::min(context.left_ms(), kSessionTryMs);
  Session session(context.endpoint_list(), most_ms);
  SessionTry tried;
  tried.is_hurried = most_ms < kSessionTryMs;
  const int64_t begun = mono_ms();
  session.begin();
  while (!tried.connected && (tried.took_ms = mono_ms() - begun) < most_ms) {
    const std::optional<raftcs::Event> event = session.next(50);
    if (!event || event->kind() != RAFTCS_EVENT_CLIENT_STATE) continue;
    tried.connected = event->app_code() == RAFTCS_CLIENT_CONNECTED;
    tried.took_ms = mono_ms() - begun;
    if (event->ok()) continue;
    tried.status = raftcs_status_name(event->status());
    tried.text = event->text();
  }
  return tried;
}

// Returns the write lock's lease. Returns 0 if the lock is free, or if the service is too old to
// report it, times out or denies access.
uint64_t write_lease_ms(Session& session, const std::string& service) {
  const raftcs::Event reply = session.query(service, "\x91\xa8writable");
  if (!reply.ok() || reply.app_code() != 0) return 0;
  const std::optional<Json> state = json_of_msgpack(reply.data());  // [writable, ms]
  const bool is_held = state && state->is_array() && state->size() == 2 &&
                       state->front() == false && state->back().is_number_integer();
  return is_held ? state->back().get<uint64_t>() : 0;
}

// The service counts a lease from its last entry. Without that time, the lease may be long over.
uint64_t lease_left_ms(Session& session, const std::string& service) {
  const uint64_t lease_ms = write_lease_ms(session, service);
  const Json status = parse_reply(session.admin({}, "status"), "status");
  for (const Json& each : status.value("services", Json::array()))
    if (field_or<std::string>(each, "name", "") == service)
      return lease_ms - std::min(lease_ms, field_or(each, "idle_ms", lease_ms));
  return 0;
}

// Short transactions take the lock too, so it counts only if it is still held a moment later.
std::vector<WriteLock> find_write_locks(const Context& context, const ClusterView& view) {
  std::vector<WriteLock> locks;
  for (const Json& service : view.leader->status.value("services", Json::array()))
    if (field_or<std::string>(service, "type", "") == "org.raftcs.sql" &&
        !service.contains("fault"))
      locks.push_back({field_or<std::string>(service, "name", ""), 0});
  if (locks.empty()) return locks;
  try {
    Session session(context.endpoint_list(), std::min(context.left_ms(), kLockLookMs));
    session.open();
    for (WriteLock& lock : locks) {
      if (context.left_ms() <= 1 || write_lease_ms(session, lock.service) == 0) continue;
      const timespec pause{0, kBetweenLockLooksMs * 1'000'000};
      nanosleep(&pause, nullptr);
      lock.lease_ms = lease_left_ms(session, lock.service);
    }
  } catch (const Failure&) {  // the other facts explain why there is no session
  }
  std::erase_if(locks, [](const WriteLock& lock) { return lock.lease_ms == 0; });
  return locks;
}

uint64_t number_of(const Json& row) { return field_or(row, "number", uint64_t{0}); }

// Looks up a session by its number or its id.
std::optional<Json> find_session(const Context& context, const std::string& which) {
  Session session(context.endpoint_list(), context.left_ms());
  for (uint64_t after = 0;;) {
    const Json args{{"after", after}, {"limit", kSessionPageRows}};
    const Json page = parse_reply(session.admin({}, "sessions", args.dump()), "sessions");
    if (!page.is_array() || page.empty() || number_of(page.front()) <= after) return std::nullopt;
    for (const Json& row : page)
      if (std::to_string(number_of(row)) == which || field_or<std::string>(row, "id", "") == which)
        return row;
    after = number_of(page.back());
  }
}

uint64_t member_of(const Question& question) {
  uint64_t id = 0;
  const char* end = question.which.data() + question.which.size();
  const auto [stop, error] = std::from_chars(question.which.data(), end, id);
  if (error != std::errc() || stop != end || id == 0)
    throw Failure(kUsage, "a member id is required, for example: raftcs explain member 3");
  return id;
}

int run_explain(const Context& context, const Question& question) {
  const uint64_t member = question.about == "member" ? member_of(question) : 0;
  if (question.about == "leader" && !question.which.empty())
    throw Failure(kUsage, "there is one leader at most: raftcs explain leader");
  Facts facts;
  const std::vector<std::string> endpoints = context.endpoint_list();
  Session session(endpoints, context.timeout_ms);
  const auto each_ms = [&] { return std::clamp<int64_t>(context.left_ms() / 4, 300, 1'500); };
  facts.before = ask_all(session, endpoints, each_ms());
  const int64_t looked = mono_ms();
  const bool any = std::any_of(facts.before.begin(), facts.before.end(),
                               [](const NodeAnswer& node) { return node.reachable; });
  const int64_t pause_ms = any ? std::min(kBetweenMs, context.left_ms() / 4) : 0;
  timespec pause{pause_ms / 1'000, pause_ms % 1'000 * 1'000'000};
  nanosleep(&pause, nullptr);
  facts.nodes = any ? ask_all(session, endpoints, each_ms()) : facts.before;
  facts.seconds = static_cast<double>(mono_ms() - looked) / 1'000;

  Explanation explanation;
  if (question.about == "leader") {
    explanation = why_no_leader(facts);
  } else if (question.about == "member") {
    explanation = why_member_lags(facts, member);
  } else {
    if (why_no_leader(facts).is_healthy) {
      if (question.which.empty())
        facts.session_try = try_session(context);
      else if (!(facts.session = find_session(context, question.which)))
        throw Failure(kFailed, "there is no session " + question.which +
                                   ": it has ended or never existed; see: raftcs session list");
      if (facts.session || facts.session_try->connected)
        facts.write_locks = find_write_locks(context, ClusterView(facts.nodes));
    }
    explanation = question.about.empty() ? what_is_wrong(facts) : why_session_waits(facts);
    facts.usage = ask_usage(session, facts.nodes, each_ms());
    add_worker_usage(explanation, facts);
    if (std::string advice = level_advice(facts.nodes); question.about.empty() && !advice.empty())
      explanation.facts.push_back(std::move(advice));
  }

  if (context.json()) {
    print_json({{"well", explanation.is_healthy},
                {"answer", explanation.answer},
                {"facts", explanation.facts},
                {"command", explanation.command},
                {"where", explanation.where}});
  } else {
    std::string text = escape_controls(explanation.answer) + "\n";
    for (size_t i = 0; i < explanation.facts.size(); ++i)
      text += "  " + std::to_string(i + 1) + ". " + escape_controls(explanation.facts[i]) + "\n";
    if (!explanation.command.empty())
      text += (explanation.where.empty() ? "run: " : "run on " + explanation.where + ": ") +
              escape_controls(explanation.command) + "\n";
    write_out(text);
  }
  return any ? kDone : kUnavailable;
}

}  // namespace

void add_explain_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "explain", "diagnose a missing leader, a blocked session or a lagging member");
  auto question = std::make_shared<Question>();
  command->add_option("ABOUT", question->about, "leader, session or member; default: all")
      ->check(CLI::IsMember({"leader", "session", "member"}));
  command->add_option("WHICH", question->which,
                      "member id, or session number or id; default: a new session");
  command->callback([&context, question] {
    context.action = [&context, question] { return run_explain(context, *question); };
  });
}

}  // namespace tools
