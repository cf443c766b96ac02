// facts.cpp: collects monitoring data from the node's components (monitor/facts.hpp).
#include "server/node_impl.hpp"

namespace raftcs::server {

Facts Node::Impl::facts(Mono now) {
  const raft::NodeStatus s = node_.raft.status();
  Facts f;
  f.at = now;
  f.id = node_.identity.node;
  f.version = node_.options.version;
  f.version_commit = node_.options.version_commit;
  f.cluster = node_.identity.cluster.hex();
  f.role = node_.view.role;
  f.term = node_.view.term;
  f.leader = node_.view.leader;
  f.is_serving = node_.serving();
  f.has_quorum = node_.leads() ? node_.raft.has_quorum_contact(now) : node_.view.leader != NodeId();
  f.is_draining = node_.is_draining() || node_.stopping;
  f.needs_restart = node_.has(Trouble::failed) && !node_.is_duplicate();
  f.is_caught_up = caught_up_;
  f.has_loaded_files = services_.plugin_advice.has_loaded_files();
  f.has_awaited_replay = services_.plugin_advice.has_awaited_replay();
  f.lease_ns = node_.raft.membership().lease_ns;
  f.holds_lease = node_.can_take_part() && node_.raft.lease().is_held;
  f.commit = s.commit;
  f.applied = node_.applied;
  f.first = s.first;
  f.last = s.last;
  f.durable = s.durable;
  f.snapshot = s.snapshot;
  for (size_t i = 0; i < kTroubles; ++i) {
    const auto trouble = static_cast<Trouble>(i);
    f.troubles[i] = node_.has(trouble);
    if (!f.troubles[i]) continue;
    f.health = public_text(node_, trouble);
    if (trouble != Trouble::service && kind_of(trouble).severity == Severity::critical)
      f.unready = f.health;
  }
  f.severity = severity_of(node_);
  static_cast<MembersFacts&>(f) = members_.facts(now);
  static_cast<SessionFacts&>(f) = sessions_.facts();
  f.connections = clients_.count();
  f.relayed_connections = relays_.carrier.count();
  f.services = services_.facts(now);
  const std::map<ServiceNum, uint64_t> worker_bytes = worker_memory_by_service(node_);
  for (ServiceFacts& service : f.services) {
    if (service.fault) service.fault->status = {service.fault->status.code(), public_text(service)};
    const rsm::ServiceInfo& info = node_.services.at(service.name);
    service.num = info.num;
    // The status omits this size, because released tools recognize an inline service by that.
    if (!service.size_bytes && info.snapshot_bytes)
      service.size_bytes = info.snapshot_bytes->load();
    service.methods = sessions_.meter.facts(service.num);
    if (const TableService* hosted = services_.table_services.find(service.num)) {
      service.tables = hosted->table_facts();
      service.runs = sessions_.usage.facts(service.num, now);
      const auto workers = worker_bytes.find(service.num);
      service.worker_memory_bytes = workers == worker_bytes.end() ? 0 : workers->second;
    }
  }
  f.log_memory_bytes = node_.raft.log_memory_bytes();
  f.log_file_bytes = log_file_bytes_;
  f.snapshot_bytes = upkeep_.snapshots.bytes();
  f.counters = node_.counters;
  f.permission_refused = node_.access.refused();
  f.names = node_.names;
  f.table_quota = services_.quota.facts();
  f.memory = upkeep_.memory.usage();
  f.timings = node_.timings;
  return f;
}

void Node::Impl::review_failing_calls() {
  sessions_.meter.update_health([this](ServiceNum service) {
    const TableService* hosted = services_.table_services.find(service);
    return hosted == nullptr ? std::string() : hosted->code_facts().running;
  });
}

}  // namespace raftcs::server
