// worker_usage_report.cpp: what WorkerUsage gives to the metrics and to the verb `usage`.
#include <algorithm>

#include "server/core/admin_json.hpp"
#include "server/metering/worker_usage.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kReportedCallersMax = 10;
constexpr DurationNs kReportedDelayNs = 30 * kNsPerSecond;

// A long call is counted when it ends, so it can exceed the window.
double share_of_window(DurationNs run_ns, const tables::RunMeter& meter) {
  return static_cast<double>(run_ns) /
         static_cast<double>(std::max(meter.window_ns(), kNsPerSecond));
}

json caller_id_json(tables::CallerId id) {
  const auto conn = static_cast<uint32_t>(id);
  return id == Admission::asker_of_connection(conn) ? json{{"connection", conn}}
                                                    : json{{"session", id}};
}

json workers_json(const std::vector<WorkerProcess>& workers, ServiceNum service) {
  json all = json::array();
  for (const WorkerProcess& worker : workers)
    if (worker.service == service)
      all.push_back({{"pid", worker.pid},
                     {"role", worker.role ? text_of(*worker.role) : "spare"},
                     {"memory_bytes", worker.memory_bytes}});
  return all;
}

}  // namespace

json recent_runs_json(const RunFacts& runs) {
  return {{"name", runs.label()},
          {"kind", text_of(runs.kind)},
          {"calls", runs.recent.calls},
          {"failed", runs.recent.failed},
          {"shed", runs.recent.shed},
          {"share", runs.share},
          {"run_ms", static_cast<double>(runs.recent.run_ns) / kNsPerMs},
          {"wait_ms", runs.recent.wait_ns / kNsPerMs}};
}

std::vector<RunFacts> WorkerUsage::facts(ServiceNum service, Mono now) {
  const auto found = services_.find(service);
  if (found == services_.end() || found->second.meter.rows().empty()) return {};
  tables::RunMeter& meter = found->second.meter;
  meter.set_time(std::max(now, node_.now));
  std::vector<RunFacts> all;
  for (const tables::RunMeter::Row& row : meter.rows()) {
    const tables::RunCounts recent = row.counts.recent();
    double share = share_of_window(recent.run_ns, meter);
    if (role_of(row.kind) == tables::WorkerRole::commands) share = std::min(share, 1.0);
    all.push_back({row.kind, row.name, row.counts.total, recent, share});
  }
  return all;
}

json WorkerUsage::callers_json(Service& service, double total_share) {
  const auto callers = service.meter.callers();
  std::vector<size_t> places;
  for (size_t place = 0; place < callers.size(); ++place)
    if (callers[place].counts.recent().calls > 0) places.push_back(place);
  std::ranges::sort(places, std::greater(),
                    [&](size_t place) { return callers[place].counts.recent().run_ns; });
  places.resize(std::min(places.size(), kReportedCallersMax));
  json all = json::array();
  for (const size_t place : places) {
    name_caller(service, place);
    const tables::RunMeter::CallerCounts recent = callers[place].counts.recent();
    // The share of a long command is cut to one worker, so that of its caller must be too.
    const double share = std::min(share_of_window(recent.run_ns, service.meter), total_share);
    all.emplace_back(caller_id_json(callers[place].id))
        .update({{"name", service.names[place].client},
                 {"key", service.names[place].key},
                 {"calls", recent.calls},
                 {"share", share},
                 {"run_ms", static_cast<double>(recent.run_ns) / kNsPerMs}});
  }
  return all;
}

json WorkerUsage::delay_json(const Service& service) const {
  const Delay& delay = service.delay.value();
  const tables::RunMeter::Row& row = service.meter.row(delay.blocker.row);
  json cause{{"kind", text_of(row.kind)}, {"name", method_label(row.name)}};
  if (delay.blocker.caller != tables::kNoCaller) cause.update(caller_id_json(delay.blocker.caller));
  return {{"service", name_of(delay.service)},           {"kind", text_of(delay.kind)},
          {"name", method_label(delay.method)},          {"wait_ms", delay.wait_ns / kNsPerMs},
          {"age_ms", (node_.now - delay.at) / kNsPerMs}, {"cause", std::move(cause)}};
}

Result<std::string> WorkerUsage::report(const std::string& only_service) {
  const std::vector<WorkerProcess> workers = node_.environment.list_workers
                                                 ? node_.environment.list_workers()
                                                 : std::vector<WorkerProcess>();
  json all = json::array();
  for (const auto& [name, info] : node_.services) {
    Service* service = only_service.empty() || name == only_service ? find(info.num) : nullptr;
    if (service == nullptr) continue;
    json methods = json::array();
    double total_share = 0;
    for (const RunFacts& runs : facts(info.num, node_.now)) {
      if (runs.is_recent()) methods.push_back(recent_runs_json(runs));
      total_share += runs.share;
    }
    json& one = all.emplace_back(json{{"name", name},
                                      {"window_ms", service->meter.window_ns() / kNsPerMs},
                                      {"methods", std::move(methods)},
                                      {"callers", callers_json(*service, total_share)},
                                      {"workers", workers_json(workers, info.num)}});
    if (service->delay && node_.now - service->delay->at < kReportedDelayNs)
      one["delay"] = delay_json(*service);
  }
  if (all.empty() && !only_service.empty())
    return Status(RAFTCS_ERR_NOT_FOUND,
                  "there is no table service '" + only_service + "'; see: raftcs service list");
  return text_of(all);
}

}  // namespace raftcs::server
