// monitor.cpp: see monitor.hpp.
#include "server/monitor/monitor.hpp"

#include <algorithm>
#include <utility>

#include "server/monitor/page.hpp"
#include "server/monitor/prometheus.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kPublishNs = 200 * kNsPerMs;
// Collecting the facts of many services would take too much of the event loop.
constexpr DurationNs kPublishPerServiceNs = 2 * kNsPerMs, kPublishMaxNs = 2 * kNsPerSecond;

http::Answer answer_of(const Probe& probe) {
  http::Answer answer;
  answer.status = probe.good ? 200 : 503;
  answer.body = probe.reason + "\n";
  return answer;
}

}  // namespace

Monitor::Monitor(const Options& options, sys::FileSystem& files)
    : data_dir_(options.data_dir), files_(files) {
  auto facts = std::make_shared<Facts>();  // a placeholder until the log is read
  facts->id = options.id;
  facts->members.push_back({options.id, raft::MemberRole::voter, options.client_advertise, 0, 0});
  facts_ = std::move(facts);
}

Result<std::unique_ptr<Monitor>> Monitor::listen(const Options& options, sys::FileSystem& files) {
  std::unique_ptr<Monitor> monitor(new Monitor(options, files));
  Monitor* self = monitor.get();
  auto http = http::GetServer::listen(options.http_listen,
                                      [self](std::string_view path) { return self->answer(path); });
  if (!http) return http.status().with_context("server.http_listen");
  monitor->http_ = std::move(*http);
  return monitor;
}

void Monitor::publish(Facts&& facts) {
  next_ = facts.at + std::clamp<DurationNs>(std::ssize(facts.services) * kPublishPerServiceNs,
                                            kPublishNs, kPublishMaxNs);
  auto copy = std::make_shared<const Facts>(std::move(facts));
  std::lock_guard lock(mutex_);
  history_.add(*copy);
  facts_.swap(copy);  // the old copy is freed after unlocking
  phase_ = Phase::running;
}

void Monitor::stopped() {
  std::lock_guard lock(mutex_);
  phase_ = Phase::stopped;
}

http::Answer Monitor::answer(std::string_view path) {
  std::shared_ptr<const Facts> facts;
  Phase phase;
  {
    std::lock_guard lock(mutex_);
    facts = facts_;
    phase = phase_;
  }
  const Mono now = sys::mono_now();
  if (path == "/healthz") return answer_of(is_live(phase, *facts, now));
  if (path == "/startupz") return answer_of(has_started(phase, *facts, now));
  if (path == "/readyz") return answer_of(is_ready(phase, *facts, now));
  if (constexpr std::string_view kOfService = "/readyz/"; path.starts_with(kOfService))
    return answer_of(is_service_ready(phase, *facts, path.substr(kOfService.size()), now));
  http::Answer answer;
  if (path == "/") {
    answer.type = "text/html; charset=utf-8";
    answer.body = page_html();
  } else if (path == "/state") {
    History history;
    {
      std::lock_guard lock(mutex_);
      history = history_;
    }
    answer.type = "application/json";
    answer.body = page_json(*facts, is_ready(phase, *facts, now), history,
                            measure_surroundings(files_, data_dir_));
  } else if (path == "/metrics") {
    Surroundings around = measure_surroundings(files_, data_dir_);
    around.is_live = is_live(phase, *facts, now).good;
    around.is_ready = is_ready(phase, *facts, now).good;
    answer.type = "text/plain; version=0.0.4; charset=utf-8";
    answer.body = prometheus_text(*facts, around);
  } else {
    answer.status = 404;
    answer.body =
        "available paths: /, /metrics, /startupz, /healthz, /readyz and /readyz/SERVICE\n";
  }
  return answer;
}

}  // namespace raftcs::server
