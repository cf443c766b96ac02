// connection_monitor.cpp: probes the endpoints with the verb "status" while a client waits.
#include "tools/common/connection_monitor.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <system_error>
#include <utility>

#include "tools/common/api.hpp"

namespace tools {

namespace {

constexpr int64_t kNamesAfterMs = 300;  // time for the library to resolve them
constexpr int64_t kNameProbeMs = 100;
constexpr int64_t kWarnAfterMs = 1'000;
constexpr int64_t kWarningProbeMs = 300;
constexpr size_t kProbedEndpointsMax = 8;

bool has_host_name(const std::string& endpoint) {
  std::string host = endpoint.substr(endpoint.find("://") + 3);
  host.resize(std::min(host.rfind(':'), host.size()));
  in_addr address{};
  return !host.starts_with('[') && inet_pton(AF_INET, host.c_str(), &address) != 1;
}

bool is_connected(const raftcs::Client& client) {
  return client.info().state == RAFTCS_CLIENT_CONNECTED;
}

bool is_unresolved(const NoAnswer& probe) {
  return probe.cause == NoAnswer::Cause::name_not_resolved;
}

std::string join_reasons(const std::vector<NoAnswer>& probes) {
  std::string text;
  for (const NoAnswer& probe : probes) text.append(text.empty() ? "" : "; ").append(probe.reason);
  return text;
}

}  // namespace

ConnectionMonitor::ConnectionMonitor(raftcs::Client& client, std::vector<std::string> endpoints)
    : client_(client), endpoints_(std::move(endpoints)) {
  try {
    thread_ = std::thread([this] {
      try {
        monitor();
      } catch (const std::exception&) {  // the warning is optional
      }
    });
  } catch (const std::system_error&) {  // no thread, so no warning
  }
}

ConnectionMonitor::~ConnectionMonitor() { stop(); }

void ConnectionMonitor::throw_if_unresolvable() {
  stop();
  if (why_closed_) throw Failure(kUnavailable, *why_closed_);
}

void ConnectionMonitor::stop() {
  {
    std::lock_guard hold(mutex_);
    is_stopped_ = true;
    stopped_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

bool ConnectionMonitor::sleep_unless_stopped(int64_t duration_ms) {
  std::unique_lock hold(mutex_);
  return !stopped_.wait_for(hold, std::chrono::milliseconds(duration_ms),
                            [this] { return is_stopped_; });
}

bool ConnectionMonitor::is_stopped() {
  std::lock_guard hold(mutex_);
  return is_stopped_;
}

void ConnectionMonitor::monitor() {
  if (!sleep_unless_stopped(kNamesAfterMs) || close_if_unresolvable()) return;
  if (sleep_unless_stopped(kWarnAfterMs - kNamesAfterMs)) warn_of_unreachable();
}

bool ConnectionMonitor::close_if_unresolvable() {
  if (!std::ranges::all_of(endpoints_, has_host_name) || is_connected(client_)) return false;
  const std::vector<NoAnswer> probes = probe_endpoints(kNameProbeMs);
  if (probes.size() < endpoints_.size() || !std::ranges::all_of(probes, is_unresolved))
    return false;
  std::lock_guard hold(mutex_);
  if (is_stopped_) return false;  // the command no longer waits, and may still use the client
  why_closed_ = join_reasons(probes);
  client_.close();
  return true;
}

void ConnectionMonitor::warn_of_unreachable() {
  if (is_connected(client_)) return;
  const std::vector<NoAnswer> probes = probe_endpoints(kWarningProbeMs);
  if (probes.empty() || is_stopped() || is_connected(client_)) return;
  std::fprintf(stderr, "raftcs: %s; still trying\n", join_reasons(probes).c_str());
}

std::vector<NoAnswer> ConnectionMonitor::probe_endpoints(int64_t timeout_ms) {
  std::vector<NoAnswer> probes;
  for (size_t i = 0; i < std::min(endpoints_.size(), kProbedEndpointsMax) && !is_stopped(); ++i) {
    const raftcs::Event reply =
        client_.admin_event("status", "{}", endpoints_[i], {raftcs::Milliseconds{timeout_ms}});
    if (reply.status() != RAFTCS_ERR_TIMED_OUT) continue;
    // A server that is in its handshake, or has got the call, is only too far for a short probe.
    if (was_still_connecting(reply) || reply.outcome() == raftcs::Outcome::kUnknown) return {};
    probes.push_back(parse_no_answer(reply.data())
                         .value_or(NoAnswer{.reason = endpoints_[i] + " does not answer"}));
  }
  return probes;
}

}  // namespace tools
