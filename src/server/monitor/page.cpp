// page.cpp: see page.hpp.
#include "server/monitor/page.hpp"

#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

json history_json(const History& history) {
  json j = json::object();
  const std::pair<const char*, double History::Point::*> series[] = {
      {"commands_per_s", &History::Point::commands_per_s},
      {"queries_per_s", &History::Point::queries_per_s},
      {"entries_per_s", &History::Point::entries_per_s},
      {"command_p50_ms", &History::Point::command_p50_ms},
      {"command_p99_ms", &History::Point::command_p99_ms},
      {"query_p99_ms", &History::Point::query_p99_ms},
      {"log_write_p99_ms", &History::Point::log_write_p99_ms}};
  for (const auto& [name, field] : series) {
    json values = json::array();
    for (const History::Point& point : history.points()) values.push_back(point.*field);
    j[name] = std::move(values);
  }
  return j;
}

json methods_json(const ServiceFacts& service) {
  json all = json::array();
  for (const MethodFacts& method : service.methods) {
    const Histogram& latency = method.calls.latency;
    if (latency.count() == 0) continue;
    json one{{"name", method.label()},
             {"kind", method.kind()},
             {"mean_ms", 1000 * latency.sum_seconds() / static_cast<double>(latency.count())},
             {"p99_ms", 1000 * quantile(0.99, {}, latency)}};
    for (size_t i = 0; i < kCallOutcomeNames.size(); ++i)
      one[kCallOutcomeNames[i]] = method.calls.outcomes[i];
    all.push_back(std::move(one));
  }
  return all;
}

json page_service_json(const ServiceFacts& service, const Surroundings& around) {
  json one = service_json(service);
  if (service.fault) one["fault"]["warning"] = service.fault->is_warning();
  one["files_disk_bytes"] = around.disk_bytes_of(service.num);
  one["methods"] = methods_json(service);
  one["runs"] = json::array();
  for (const RunFacts& runs : service.runs)
    if (runs.is_recent()) one["runs"].push_back(recent_runs_json(runs));
  if (service.worker_memory_bytes) one["worker_memory_bytes"] = *service.worker_memory_bytes;
  one["tables"] = json::array();
  for (const TableFacts& table : service.tables)
    one["tables"].push_back({{"name", table.name}, {"rows", table.rows}, {"bytes", table.bytes}});
  return one;
}

}  // namespace

std::string page_json(const Facts& f, const Probe& ready, const History& history,
                      const Surroundings& around) {
  json members = json::array(), services = json::array();
  for (const MemberFacts& m : f.members)
    members.push_back({{"id", m.id.value},
                       {"role", m.witness ? "witness" : role_text(m.role)},
                       {"address", m.client_address},
                       {"leads", m.id == f.leader},
                       {"lag", m.lag},
                       {"silent_ms", m.silent_ns / kNsPerMs},
                       {"unconnected_ms", m.unconnected_ns / kNsPerMs},
                       {"clock_ahead_ms", m.clock_ahead_ms}});
  for (const ServiceFacts& service : f.services)
    services.push_back(page_service_json(service, around));
  return text_of({{"id", f.id.value},
                  {"cluster", f.cluster},
                  {"role", role_text(f.role)},
                  {"term", f.term.value},
                  {"leader", f.leader.value},
                  {"ready", ready.good},
                  {"reason", ready.reason},
                  {"health", f.health},
                  {"health_level", static_cast<int>(f.severity)},
                  {"voters_to_spare", f.voters_to_spare},
                  {"commit", f.commit.value},
                  {"applied", f.applied.value},
                  {"sessions", f.sessions},
                  {"connections", f.connections},
                  {"log_file_bytes", f.log_file_bytes},
                  {"snapshot_bytes", f.snapshot_bytes},
                  {"memory_bytes", around.process.resident_bytes},
                  {"plugin_memory_bytes", around.plugins.resident_bytes},
                  {"members", std::move(members)},
                  {"services", std::move(services)},
                  {"history", history_json(history)}});
}

}  // namespace raftcs::server
