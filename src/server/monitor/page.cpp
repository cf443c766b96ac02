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

}  // namespace

std::string page_json(const Facts& f, const Probe& ready, const History& history) {
  json members = json::array(), services = json::array();
  for (const MemberFacts& m : f.members)
    members.push_back({{"id", m.id.value},
                       {"role", m.witness ? "witness" : role_text(m.role)},
                       {"address", m.client_address},
                       {"leads", m.id == f.leader},
                       {"lag", m.lag},
                       {"silent_ms", m.silent_ns / kNsPerMs},
                       {"clock_ahead_ms", m.clock_ahead_ms}});
  for (const ServiceFacts& service : f.services) services.push_back(service_json(service));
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
                  {"members", std::move(members)},
                  {"services", std::move(services)},
                  {"history", history_json(history)}});
}

}  // namespace raftcs::server
