// api.cpp: see api.hpp.
#include "tools/common/api.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <ctime>

#include "tools/common/connection_monitor.hpp"
#include "raftcs_detail/byte_order_mark.hpp"

namespace tools {
namespace {
struct KeySetting {
  const char* variable;
  const char* setting;
};
constexpr KeySetting kKeySettings[] = {{"RAFTCS_KEY", "security.key"},
                                       {"RAFTCS_SERVER_KEY", "security.server_keys"},
                                       {"RAFTCS_STAGE", "security.stage"}};
}  // namespace

std::string describe(raftcs_status_t status, std::string_view text) {
  return std::string(raftcs_status_name(status)) + ": " +
         (text.empty() ? raftcs_status_text(status) : std::string(text));
}

std::string take_error(raftcs_error_t* error, raftcs_status_t status) {
  if (error == nullptr) return describe(status);
  std::string text = raftcs_error_text(error);
  raftcs_error_destroy(error);
  return text.empty() ? describe(status) : text;
}

namespace {
bool about_reaching(raftcs_status_t status) { return status <= -200 && status > -300; }
}  // namespace

int exit_code_of_refusal(raftcs_status_t status) {
  if (about_reaching(status)) return kUnavailable;
  return status == RAFTCS_ERR_INVALID_ARGUMENT || status == RAFTCS_ERR_UNKNOWN_OPTION ? kUsage
                                                                                      : kFailed;
}

int exit_code_of(raftcs_status_t status, raftcs::Outcome outcome) {
  if (status == RAFTCS_OK) return kDone;
  if (outcome == raftcs::Outcome::kUnknown) return kUnknown;
  return about_reaching(status) || status == RAFTCS_ERR_NOT_LEADER ? kUnavailable : kFailed;
}

void fail(const std::string& what, raftcs_status_t status, raftcs::Outcome outcome,
          std::string_view text) {
  const char* also = outcome == raftcs::Outcome::kUnknown
                         ? " (outcome unknown: it may have been applied, at most once)"
                         : "";
  const std::string message = what + ": " + describe(status, text) + also;
  if (status == RAFTCS_ERR_PERMISSION_DENIED) throw Denied(exit_code_of(status, outcome), message);
  throw Failure(exit_code_of(status, outcome), message);
}

void expect_ok(const raftcs::Event& event, const std::string& what) {
  if (!event.ok()) fail(what, event.status(), event.outcome(), event.text());
}

void set(raftcs::Config& config, const std::string& name, const std::string& value) {
  expect(kUsage, "setting " + name + ": ", [&] { config.set(name, value); });
}

void load_file(raftcs::Config& config, const std::string& path) {
  try {
    config.load(path);
  } catch (const raftcs::Error& error) {
    std::string text(error.text());
    if (text.find(path) == std::string::npos) text = path + ": " + text;
    throw Failure(kUsage, "reading the settings file: " + text);
  }
}

// The text is never quoted: without its '=', or before the padding of base64, it has the secret.
static void check_pair(const std::string& pair, const std::string& place) {
  const size_t end = pair.find_first_not_of(
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");
  if (end != std::string::npos && pair[end] == '=' && pair.find('.') < end) return;
  throw Failure(kUsage, place + " is not key=value with a key such as server.id; "
                                "raftcs-server --print-settings lists the keys");
}

void check_pairs(const std::vector<std::string>& pairs) {
  for (size_t i = 0; i < pairs.size(); ++i)
    check_pair(pairs[i], "value " + std::to_string(i + 1) + " of --set");
}

void set_pair(raftcs::Config& config, const std::string& pair) {
  check_pair(pair, "a setting");
  const size_t equal = pair.find('=');
  set(config, pair.substr(0, equal), pair.substr(equal + 1));
}

void use_keys(const std::string& key, const std::string& server_keys, const std::string& stage) {
  const std::string* values[] = {&key, &server_keys, &stage};
  for (size_t i = 0; i < std::size(kKeySettings); ++i)
    if (!values[i]->empty()) setenv(kKeySettings[i].variable, values[i]->c_str(), 1);
}

void use_reads(const std::string& where) {
  if (!where.empty()) setenv("RAFTCS_READS", where.c_str(), 1);
}

void set_keys(raftcs::Config& config) {
  for (const KeySetting& each : kKeySettings)
    if (const char* value = getenv(each.variable); value != nullptr && *value != '\0')
      set(config, each.setting, value);
}

std::vector<std::string> parse_endpoints(const std::string& text) {
  std::vector<std::string> endpoints;
  std::string one;
  for (size_t i = 0; i <= text.size(); ++i) {
    if (i < text.size() && std::string_view(", \t\r\n\v\f").find(text[i]) == std::string::npos) {
      one += text[i];
      continue;
    }
    one = std::string(raftcs::detail::without_utf8_mark(one));
    if (!one.empty()) {
      endpoints.push_back(one.find("://") == std::string::npos ? "tcp://" + one : one);
    }
    one.clear();
  }
  if (endpoints.empty()) {
    throw Failure(kUsage,
                  "no endpoint given: use -e HOST:PORT[,HOST:PORT...] or set "
                  "RAFTCS_ENDPOINTS");
  }
  return endpoints;
}

std::string join(const std::vector<std::string>& parts, std::string_view separator) {
  std::string out;
  for (const std::string& part : parts) {
    if (!out.empty()) out += separator;
    out += part;
  }
  return out;
}

uint64_t mono_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000u + static_cast<uint64_t>(now.tv_nsec);
}
int64_t mono_ms() { return static_cast<int64_t>(mono_ns() / 1'000'000); }

bool was_still_connecting(const raftcs::Event& reply) {
  return reply.status() == RAFTCS_ERR_TIMED_OUT && reply.data() == R"({"connecting":true})";
}

std::string version_text() {
  const std::string commit = raftcs_version_commit();
  return std::to_string(RAFTCS_VERSION_MAJOR) + "." + std::to_string(RAFTCS_VERSION_MINOR) + "." +
         std::to_string(RAFTCS_VERSION_PATCH) + " (libraftcs " + raftcs_version_string() +
         (commit.empty() ? "" : ", commit " + commit) + ")";
}

// ---- Session ---------------------------------------------------------------------------

// What is sent at the end of the time gets so much all the same, or its outcome were unknown.
constexpr int64_t kLeastMs = 300;
constexpr int64_t kConnectMinMs = 1'000;
constexpr int64_t kConnectMaxMs = 2'000;

raftcs::Config client_config(const std::vector<std::string>& endpoints, int64_t timeout_ms,
                             const std::vector<std::string>& settings) {
  raftcs::Config config = raftcs::Config::defaults();
  set(config, "client.endpoints", join(endpoints, ","));
  set(config, "client.request.timeout_ms", std::to_string(timeout_ms));
  set(config, "client.close_timeout_ms", "500");
  set(config, "client.name", program_invocation_short_name);
  // Several servers are to have their turn, also when the first is silent.
  set(config, "client.connect_timeout_ms",
      std::to_string(std::clamp(timeout_ms / 3, kConnectMinMs, kConnectMaxMs)));
  set_keys(config);
  if (const char* where = getenv("RAFTCS_READS"); where != nullptr && *where != '\0')
    set(config, "client.reads", where);
  for (const std::string& pair : settings) set_pair(config, pair);
  return config;
}

namespace {
struct SearchReport {
  std::string text;  // empty if the library has said nothing
  bool is_refused = false;
};

// What the library told last about its search. A refusal outranks the silence of other servers.
SearchReport why_not_connected(raftcs::Client& client) {
  SearchReport report;
  while (const auto told = client.pump().queue().next(raftcs::Milliseconds{0})) {
    if (told->kind() != RAFTCS_EVENT_CLIENT_STATE || told->text().empty()) continue;
    if (!report.is_refused) report.text = std::string(told->text()) + ".";
    report.is_refused = told->data().find(R"("refused":true)") != std::string_view::npos;
  }
  return report;
}

// The wait for the session can end just before the event with the server's reason is queued.
std::string why_rejected(raftcs::Client& client) {
  constexpr raftcs::Milliseconds kWait{2'000};
  while (const auto event = client.pump().queue().next(kWait))
    if (event->kind() == RAFTCS_EVENT_SESSION_LOST) return std::string(event->text());
  return {};
}
}  // namespace

// A cluster that has no room for another session answers queries without one.
static void wait_for_queries(raftcs::Client& client, int64_t timeout_ms) {
  constexpr int64_t kStepMs = 50;
  for (const int64_t end_ms = mono_ms() + timeout_ms;;) {
    try {
      client.wait_connected(raftcs::Milliseconds{kStepMs});
      return;
    } catch (const raftcs::Error& error) {
      const auto info = client.info();
      if (info.trouble == RAFTCS_ERR_RESOURCE_LIMIT) return;
      const bool is_waiting =
          error.status() == RAFTCS_ERR_TIMED_OUT || info.state != RAFTCS_CLIENT_DISCONNECTED;
      if (!is_waiting || mono_ms() >= end_ms) throw;
    }
  }
}

static void wait_for_cluster(raftcs::Client& client, const std::vector<std::string>& endpoints,
                             int64_t timeout_ms, bool only_queries) {
  ConnectionMonitor monitor(client, endpoints);
  try {
    if (only_queries)
      wait_for_queries(client, timeout_ms);
    else
      client.wait_connected(raftcs::Milliseconds{timeout_ms});
    monitor.throw_if_unresolvable();
  } catch (const raftcs::Error& error) {
    monitor.throw_if_unresolvable();
    if (error.status() == RAFTCS_ERR_SESSION_REJECTED)
      throw Denied(exit_code_of_refusal(error.status()),
                   describe(error.status(), why_rejected(client)));
    const SearchReport report = why_not_connected(client);
    std::string text = "no session with the cluster within " + std::to_string(timeout_ms) +
                       " ms: " + describe(error.status(), report.text) +
                       " To diagnose it: raftcs explain";
    if (report.is_refused) throw HandshakeRefused(kUnavailable, text);
    // Nothing was sent, and the library would go on trying: only a refusal for good has failed.
    const bool later = error.status() == RAFTCS_ERR_TIMED_OUT || error.retriable();
    throw Failure(later ? kUnavailable : exit_code_of_refusal(error.status()), text);
  }
}

void wait_connected(raftcs::Client& client, const std::vector<std::string>& endpoints,
                    int64_t timeout_ms) {
  wait_for_cluster(client, endpoints, timeout_ms, false);
}

static KeptConnections* kept_connections = nullptr;

KeptConnections::KeptConnections() { kept_connections = this; }
KeptConnections::~KeptConnections() { kept_connections = nullptr; }

Session::Session(const std::vector<std::string>& endpoints, int64_t timeout_ms,
                 const std::vector<std::string>& settings)
    : timeout_ms_(timeout_ms),
      endpoints_(endpoints),
      client_(expect(kUsage, "", [&] {
        return raftcs::Client(client_config(endpoints, timeout_ms, settings), pump_);
      })) {
  if (kept_connections == nullptr) return;
  std::call_once(kept_connections->once_, [&] {
    kept_connections->client_.emplace(client_config(endpoints, timeout_ms, settings),
                                      kept_connections->pump_.emplace());
  });
}

void Session::begin() {
  try {
    client_.open();
  } catch (const raftcs::Error& error) {
    throw Failure(exit_code_of_refusal(error.status()), error.what());
  }
  opened_ = true;
}

void Session::open() {
  begin();
  const int64_t began = mono_ms();
  wait_connected(client_, endpoints_, timeout_ms_);
  waited_ms_ += mono_ms() - began;
}

void Session::open_for(const Freshness& fresh) {
  begin();
  if (!fresh.needs_leader()) return;
  const int64_t began = mono_ms();
  wait_for_cluster(client_, endpoints_, timeout_ms_, true);
  waited_ms_ += mono_ms() - began;
}

raftcs::Event Session::wait_for_answer(const std::string& what, bool stale, const Ask& ask) {
  const int64_t left_ms = std::max(timeout_ms_ - waited_ms_, std::min(timeout_ms_, kLeastMs));
  const int64_t began = mono_ms();
  std::optional<ConnectionMonitor> monitor;
  if (!opened_ || stale) monitor.emplace(client_, endpoints_);  // nobody has been reached yet
  try {
    raftcs::Event event = ask({raftcs::Milliseconds{left_ms}, stale});
    if (monitor) monitor->throw_if_unresolvable();
    waited_ms_ = event.ok() ? 0 : waited_ms_ + mono_ms() - began;
    return event;
  } catch (const raftcs::Error& refusal) {
    if (monitor) monitor->throw_if_unresolvable();
    throw Failure(exit_code_of_refusal(refusal.status()), what + ": " + refusal.what());
  }
}

raftcs::Event Session::submit(const std::string& service, std::string_view command,
                              const std::string& name, const std::optional<std::string>& same) {
  return wait_for_answer("submitting a command", false, [&](raftcs::CallOptions options) {
    options.name = name;
    if (!name.empty()) options.same = same;
    return client_.submit_event(service, command, options);
  });
}

raftcs::Event Session::query(const std::string& service, std::string_view query,
                             const Freshness& fresh) {
  const bool is_alone = !fresh.needs_leader();
  return wait_for_answer("asking a query", is_alone, [&](raftcs::CallOptions options) {
    options.stale = fresh.stale;
    options.max_age = raftcs::Milliseconds{fresh.max_age_ms};
    options.min_index = fresh.min_index;
    return client_.query_event(service, query, options);
  });
}

raftcs::Event Session::admin(const std::string& endpoint, const std::string& verb,
                             const std::string& args) {
  return wait_for_answer(verb, false, [&](const raftcs::CallOptions& options) {
    return client_.admin_event(verb, args, endpoint, options);
  });
}

std::optional<raftcs::Event> Session::next(int64_t timeout_ms) {
  return client_.pump().queue().next(raftcs::Milliseconds{timeout_ms});
}

}  // namespace tools
