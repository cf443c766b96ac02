// status.cpp: `raftcs status` asks every endpoint given and then every member these know, all at
// once, and shows them side by side.
//
// The JSON form has the fields of the first node that answered at the top and all nodes, also
// those that did not answer, in "nodes". --caught-up waits until the next member of a rolling
// restart may be taken down, and --converged also until all members are at the same index.
#include <time.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"
#include "cli/cluster/status_poll.hpp"
#include "cli/cluster/health_check.hpp"
#include "cli/cluster/leader_lease.hpp"
#include "cli/context.hpp"
#include "cli/table/index_builds.hpp"

namespace tools {

namespace {

using Node = NodeAnswer;

constexpr int64_t kElectionMs = 3'000;  // what passes in this time is no reason to wake anybody
constexpr int64_t kLockQueryMs = 500;   // a busy service must not delay the status for long
constexpr uint64_t kLongestLeaseMs = 60'000;

std::string hash_cell(const Json& status) {
  if (!status.contains("state_hash") || !status["state_hash"].is_object()) return "-";
  const Json& hash = status["state_hash"];
  return cell_of(hash.value("hash", Json())) + "@" + cell_of(hash.value("index", Json()));
}

std::string field(const Json& status, const char* name) {
  return status.contains(name) ? cell_of(status[name]) : "-";
}

std::string sessions_cell(const Json& status) {
  if (!status.contains("sessions")) return "-";
  const Json& sessions = status["sessions"];
  return sessions.is_array() ? std::to_string(sessions.size()) : cell_of(sessions);
}

std::string role_cell(const Json& status) {
  return field_or(status, "witness", false) ? "witness" : field(status, "role");
}

void print_table(const std::vector<Node>& nodes) {
  Table table({"ID", "ENDPOINT", "ROLE", "TERM", "LEADER", "COMMIT", "APPLIED", "LOG", "SNAPSHOT",
               "SESSIONS", "VERSION", "HEALTH", "STATE HASH"});
  for (const Node& node : nodes) {
    const Json& s = node.status;
    if (!node.reachable) {
      table.row({"-", node.endpoint, node.is_denied ? "denied" : "no answer"});
      std::fprintf(stderr, "raftcs: %s: %s\n", node.endpoint.c_str(),
                   escape_controls(node.error).c_str());
      continue;
    }
    const auto of_data = [&](const std::string& cell) {
      return field_or(s, "witness", false) ? "-" : cell;
    };
    table.row({field(s, "id"), node.endpoint, role_cell(s), field(s, "term"), field(s, "leader"),
               field(s, "commit"), of_data(field(s, "applied")),
               of_data(field(s, "first_index") + ".." + field(s, "last_index")),
               of_data(field(s, "snapshot_index")), of_data(sessions_cell(s)), field(s, "version"),
               field(s, "health"), of_data(hash_cell(s))});
  }
  write_out(table.text());
}

bool is_relayed(const std::vector<Node>& nodes) {
  return std::any_of(nodes.begin(), nodes.end(), [](const Node& n) { return n.relayed; });
}

// Only a service that has had an entry within the longest lease can be locked.
bool may_be_locked(const Json& service) {
  return field_or<std::string>(service, "type", "") == "org.raftcs.sql" &&
         field_or<std::string>(service, "phase", "") == "running" && !service.contains("fault") &&
         field_or(service, "idle_ms", uint64_t{0}) < kLongestLeaseMs;
}

// Empty if the lock is free, or if the server is too old or too slow to say.
Json write_lock_of(const Context& context, const std::string& endpoint, const std::string& name) {
  try {
    Session session(context.endpoint_list(), std::min(context.left_ms(), kLockQueryMs));
    const raftcs::Event reply =
        session.admin(endpoint, "service_status", Json{{"name", name}}.dump());
    if (reply.ok()) return parse_reply(reply, "service_status").value("write_lock", Json::object());
  } catch (const Failure&) {  // the rest of the status is still worth showing
  }
  return Json::object();
}

// Asks the leader who holds the write locks of the SQL services.
Json write_locks_of(const Context& context, const std::vector<Node>& nodes) {
  Json locks = Json::array();
  const auto leader = std::ranges::find_if(nodes, [](const Node& node) {
    return node.reachable && field_or(node.status, "serving", false);
  });
  if (leader == nodes.end() || sessions_cell(leader->status) == "0") return locks;
  for (const Json& service : leader->status.value("services", Json::array())) {
    if (!may_be_locked(service) || context.left_ms() <= 1) continue;
    const std::string name = field_or<std::string>(service, "name", "");
    Json lock = write_lock_of(context, leader->endpoint, name);
    const auto lease_ms = field_or(lock, "lease_ms", uint64_t{0});
    const auto idle_ms = field_or(service, "idle_ms", uint64_t{0});
    if (lease_ms <= idle_ms) continue;
    lock["service"] = name;
    lock["lease_ms"] = lease_ms - idle_ms;
    locks.push_back(std::move(lock));
  }
  return locks;
}

void print_write_lock(const Json& lock) {
  const std::string session = field(lock, "session");
  std::fprintf(stderr,
               "raftcs: %s holds the write lock of '%s', with %s ms of its lease left and %s "
               "waiting; see: raftcs session list\n",
               session == "0" ? "a client" : ("session " + session).c_str(),
               field(lock, "service").c_str(), field(lock, "lease_ms").c_str(),
               field(lock, "waiters").c_str());
}

// Members that have the same file give the same advice, which is printed once.
void print_unused_plugins(const std::vector<Node>& nodes) {
  std::set<std::string> printed;
  for (const Node& node : nodes) {
    if (!node.reachable) continue;
    for (const Json& plugin : node.status.value("unused_plugins", Json::array()))
      if (const std::string advice = field(plugin, "advice"); printed.insert(advice).second)
        std::fprintf(stderr, "raftcs: %s\n", escape_controls(advice).c_str());
  }
}

// Builds are replicated, so the member that has applied the most knows best.
void print_index_builds(const std::vector<Node>& nodes) {
  const auto newest = std::ranges::max_element(nodes, {}, [](const Node& node) {
    const bool has_data = node.reachable && !field_or(node.status, "witness", false);
    return has_data ? field_or(node.status, "applied", uint64_t{0}) : 0;
  });
  if (newest == nodes.end() || !newest->reachable) return;
  std::string text;
  for (const Json& service : newest->status.value("services", Json::array()))
    text += describe_index_builds(field(service, "name"), indexes_in(service), "raftcs: ");
  std::fputs(text.c_str(), stderr);
}

void print_as_json(const std::vector<Node>& nodes, const Json& write_locks) {
  Json document = Json::object();
  for (const Node& node : nodes) {
    if (node.reachable && document.empty()) document = node.status;
  }
  document["converged"] = converged(nodes);
  document["relayed"] = is_relayed(nodes);
  if (!write_locks.empty()) document["write_locks"] = write_locks;
  Json list = Json::array();
  for (const Node& node : nodes) {
    Json one = node.reachable ? node.status : Json::object();
    one["endpoint"] = node.endpoint;
    one["reachable"] = node.reachable;
    if (node.relayed) one["relayed"] = true;
    if (!node.error.empty()) one["error"] = node.error;
    list.push_back(std::move(one));
  }
  document["nodes"] = std::move(list);
  print_json(document);
}

bool reachable(const std::vector<Node>& nodes) {
  return std::any_of(nodes.begin(), nodes.end(), [](const Node& n) { return n.reachable; });
}

enum class StatusWait : uint8_t { none, caught_up, converged };

int run_status(const Context& context, StatusWait wait) {
  std::vector<std::string> endpoints = context.endpoint_list();
  Session session(endpoints, context.timeout_ms);
  // Half of the time for the endpoints given, half for the members that these know.
  auto each_ms = [&] { return std::clamp<int64_t>(context.left_ms() / 2, 300, 2'000); };
  std::vector<Node> nodes = ask_all(session, endpoints, each_ms());
  CatchUp catch_up;
  bool has_caught_up = false;
  const auto is_done = [&] {
    if (wait == StatusWait::none) return true;
    has_caught_up = catch_up.is_complete(nodes, mono_ms()) || has_caught_up;
    return wait == StatusWait::caught_up ? has_caught_up : converged(nodes);
  };
  bool has_timed_out = false;
  while (!is_done()) {
    has_timed_out = context.left_ms() <= 1;
    if (has_timed_out) break;
    timespec pause{0, 100'000'000};
    nanosleep(&pause, nullptr);
    nodes = ask_all(session, endpoints, each_ms());
  }
  const Json write_locks = write_locks_of(context, nodes);
  if (context.json()) {
    print_as_json(nodes, write_locks);
  } else {
    print_table(nodes);
    for (const Json& lock : write_locks) print_write_lock(lock);
    for (const Node& node : nodes)
      if (node.reachable) print_lease_of_leader(node.status);
    print_unused_plugins(nodes);
    print_index_builds(nodes);
    if (const std::string advice = level_advice(nodes); !advice.empty())
      std::fprintf(stderr, "raftcs: %s\n", advice.c_str());
    if (is_relayed(nodes))
      std::fprintf(stderr, "raftcs: commands go to the leader through another member\n");
    for (const Node& node : nodes)
      if (const std::string endurance = endurance_of(nodes, node.status); !endurance.empty())
        std::fprintf(stderr, "raftcs: %s\n", endurance.c_str());
    for (const Finding& finding : judge(nodes).findings)
      if (finding.level == Level::critical && reachable(nodes))
        std::fprintf(stderr, "raftcs: %s\n", escape_controls(finding.text).c_str());
  }
  if (!reachable(nodes)) {
    if (has_denial(nodes)) throw Denied(kUnavailable, kStatusDenied);
    throw Failure(kUnavailable, "no server answers at " + join(endpoints, ", ") +
                                    "; start one, or give other addresses with -e");
  }
  if (has_timed_out) {
    std::string why = escape_controls(convergence_obstacle(nodes));
    if (why.empty())
      why = has_caught_up ? "if clients keep writing, use --caught-up instead"
                          : "a member lags or has another state; see: raftcs explain";
    throw Failure(kFailed, (wait == StatusWait::converged
                                ? "the members did not reach one state under one leader in time"
                                : "the members did not all catch up with one leader in time") +
                               ("; " + why));
  }
  return kDone;
}

// One line; the exit code is the level.
int run_check(const Context& context) {
  std::vector<std::string> endpoints = context.endpoint_list();
  Session session(endpoints, context.timeout_ms);
  const int64_t patience_ends = mono_ms() + kElectionMs;
  Judgement judgement;
  for (;;) {
    const int64_t each_ms = std::clamp<int64_t>(context.left_ms() / 2, 300, 2'000);
    judgement = judge(ask_all(session, endpoints, each_ms));
    if (!judgement.may_pass || mono_ms() >= patience_ends || context.left_ms() <= 1) break;
    timespec pause{0, 300'000'000};
    nanosleep(&pause, nullptr);
  }
  if (context.json()) {
    Json findings = Json::array();
    for (const Finding& finding : judgement.findings)
      findings.push_back({{"level", static_cast<int>(finding.level)}, {"text", finding.text}});
    print_json({{"level", static_cast<int>(judgement.level)}, {"findings", std::move(findings)}});
  } else {
    write_out(judgement.line() + "\n");
  }
  return static_cast<int>(judgement.level);
}

}  // namespace

void add_status_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("status", "show the status of all nodes");
  auto wait = std::make_shared<bool>(false);
  command->add_flag("--converged", *wait,
                    "wait up to --timeout until all members follow one leader and have the same "
                    "state at the same index, in every service");
  auto caught_up = std::make_shared<bool>(false);
  command->add_flag("--caught-up", *caught_up,
                     "as --converged, but while clients write: a member may lag by up to 2 s")
          ->excludes("--converged");
  auto check = std::make_shared<bool>(false);
  command
      ->add_flag("--check", *check,
                 "print one line for monitoring; exit code 0: healthy, 1: warning, 2: critical")
      ->excludes("--converged", "--caught-up");
  command->callback([&context, wait, caught_up, check] {
    StatusWait until = *wait ? StatusWait::converged : StatusWait::none;
    if (*caught_up) until = StatusWait::caught_up;
    context.action = [&context, until, check] {
      return *check ? run_check(context) : run_status(context, until);
    };
  });
}

}  // namespace tools
