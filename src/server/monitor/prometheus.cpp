// prometheus.cpp: see prometheus.hpp. docs/operate/monitoring.md lists the metrics to watch.
#include "server/monitor/prometheus.hpp"

#include <charconv>
#include <concepts>

namespace raftcs::server {
namespace {

std::string number_text(double value) {  // independent of the locale
  char digits[400];                      // the largest double has 309 digits
  const auto end = std::to_chars(digits, digits + sizeof digits, value, std::chars_format::fixed);
  return {digits, end.ptr};
}
template <std::integral T>
std::string number_text(T value) {
  return std::to_string(value);
}

double seconds(DurationNs ns) { return static_cast<double>(ns) / kNsPerSecond; }

class Writer {
 public:
  void family(const char* name, const char* type, const char* help) {
    name_ = name;
    text_ += std::string("# HELP ") + name + " " + help + "\n# TYPE " + name + " " + type + "\n";
  }
  template <class T>
  void sample(const std::string& labels, T value, const char* suffix = "") {
    text_ += name_ + suffix + (labels.empty() ? "" : "{" + labels + "}") + " " +
             number_text(value) + "\n";
  }
  template <class T>
  void gauge(const char* name, const char* help, T value) {
    family(name, "gauge", help);
    sample("", value);
  }
  void counter(const char* name, const char* help, uint64_t value) {
    family(name, "counter", help);
    sample("", value);
  }
  void histogram(const char* name, const char* help, const Histogram& h) {
    family(name, "histogram", help);
    buckets("", h);
  }
  void buckets(const std::string& labels, const Histogram& h) {
    const std::string le = labels + (labels.empty() ? "le=\"" : ",le=\"");
    uint64_t up_to = 0;
    for (size_t i = 0; i < Histogram::kBounds.size(); ++i) {
      up_to += h.counts()[i];
      sample(le + number_text(seconds(Histogram::kBounds[i])) + "\"", up_to, "_bucket");
    }
    sample(le + "+Inf\"", h.count(), "_bucket");
    sample(labels, h.sum_seconds(), "_sum");
    sample(labels, h.count(), "_count");
  }
  std::string take() { return std::move(text_); }

 private:
  std::string name_, text_;
};

std::string label(const char* name, const std::string& value) {
  return std::string(name) + "=\"" + value + "\"";
}

std::string labels_of(const ServiceFacts& service, const MethodFacts& method) {
  return label("service", service.name) + "," + label("kind", method.kind()) + "," +
         label("method", method.label());
}

void write_services(Writer& w, const Facts& f, const Surroundings& around) {
  w.family("raftcs_service_calls_total", "counter",
           "Calls that this member answered, by service, kind, method and outcome: ok, refused by "
           "the service, or failed.");
  for (const ServiceFacts& s : f.services)
    for (const MethodFacts& method : s.methods)
      for (size_t i = 0; i < kCallOutcomeNames.size(); ++i)
        w.sample(labels_of(s, method) + "," + label("outcome", kCallOutcomeNames[i]),
                 method.calls.outcomes[i]);
  w.family("raftcs_service_call_duration_seconds", "histogram",
           "Latency from admission to the reply, by service, kind and method.");
  for (const ServiceFacts& s : f.services)
    for (const MethodFacts& method : s.methods)
      w.buckets(labels_of(s, method), method.calls.latency);
  w.family("raftcs_service_deployment", "gauge",
           "Number of the active deployment of a table service; 0 if none is recorded.");
  for (const ServiceFacts& s : f.services)
    if (s.code) w.sample(label("service", s.name), s.code->deployment);
  w.family("raftcs_service_code_info", "gauge",
           "Always 1; the labels give the digests of a table service's active code and of the code "
           "that this member runs, and the state of its file.");
  for (const ServiceFacts& s : f.services)
    if (s.code)
      w.sample(label("service", s.name) + "," + label("active", s.code->active) + "," +
                   label("running", s.code->running) + "," + label("state", s.code->state),
               1);
  const auto each_timers = [&](const auto& value) {
    for (const ServiceFacts& s : f.services)
      if (s.timers) w.sample(label("service", s.name), value(*s.timers));
  };
  w.family("raftcs_service_timers", "gauge", "Timers that are set in a table service.");
  each_timers([](const TimerFacts& t) { return t.count; });
  w.family("raftcs_service_timer_lateness_seconds", "gauge",
           "Time since the deadline of a table service's most overdue timer; 0 if none is due.");
  each_timers([](const TimerFacts& t) { return static_cast<double>(t.lateness_ms) / 1000; });
  w.family("raftcs_service_timers_paused", "gauge", "1 if a table service's timers are paused.");
  each_timers([](const TimerFacts& t) { return uint64_t{t.are_paused}; });
  w.family("raftcs_service_hook_refusals_total", "counter",
           "Timers and session hooks that ended with a refusal while this member was the leader.");
  each_timers([](const TimerFacts& t) { return t.refusals; });
  const auto each_table = [&](uint64_t TableFacts::* value) {
    for (const ServiceFacts& s : f.services)
      for (const TableFacts& table : s.tables)
        w.sample(label("service", s.name) + "," + label("table", table.name), table.*value);
  };
  w.family("raftcs_table_rows", "gauge", "Rows in each table of a table service.");
  each_table(&TableFacts::rows);
  w.family("raftcs_table_bytes", "gauge",
           "Size of the keys and rows in each table of a table service.");
  each_table(&TableFacts::bytes);
  w.gauge("raftcs_table_quota_used_bytes", "Table data and idempotency keys under the quota.",
          f.table_quota.used_bytes);
  w.family("raftcs_table_quota_bytes", "gauge",
           "Memory quota of all table services together. Absent if the quota is off.");
  if (f.table_quota.quota_bytes) w.sample("", *f.table_quota.quota_bytes);
  w.gauge("raftcs_table_quota_enforced", "1 if calls that would exceed the table quota fail.",
          uint64_t{f.table_quota.is_enforced});
  w.family("raftcs_service_size_bytes", "gauge",
           "Size of a table service's keys and rows, of a decoupled service's checkpoint, backlog "
           "and state files, or of an inline service's last snapshot.");
  for (const ServiceFacts& s : f.services)
    if (s.size_bytes) w.sample(label("service", s.name), *s.size_bytes);
  w.family("raftcs_service_memory_bytes", "gauge",
           "Memory that the tables of a table service take, including free space and old versions "
           "that are still being read.");
  for (const ServiceFacts& s : f.services)
    if (s.memory_bytes) w.sample(label("service", s.name), *s.memory_bytes);
  w.family("raftcs_service_files_disk_bytes", "gauge",
           "Disk space of a service's state files, including checkpoints that are not merged yet.");
  for (const ServiceFacts& s : f.services)
    w.sample(label("service", s.name), around.disk_bytes_of(s.num));
  w.gauge("raftcs_plugin_processes", "Processes that descend from this one, such as plugins.",
          around.plugins.processes);
  w.gauge("raftcs_plugin_resident_memory_bytes",
          "Resident memory of plugin processes, without the tables that they share with the node.",
          around.plugins.resident_bytes);
  w.family("raftcs_memory_limit_bytes", "gauge",
           "The memory limit that this member is closest to: of its machine, a cgroup or ulimit.");
  if (f.memory) w.sample("", f.memory->limit_bytes);
  w.family("raftcs_memory_used_bytes", "gauge",
           "Memory that counts against raftcs_memory_limit_bytes, without the page cache.");
  if (f.memory) w.sample("", f.memory->used_bytes);
}

// A table service's definition may have any name for a method.
std::string escaped_label_value(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '\\' || c == '"' || c == '\n') escaped += '\\';
    escaped += c == '\n' ? 'n' : c;
  }
  return escaped;
}

void write_run_metrics(Writer& w, const Facts& f) {
  const auto each_method = [&](const auto& value) {
    for (const ServiceFacts& s : f.services)
      for (const RunFacts& runs : s.runs)
        w.sample(label("service", s.name) + "," + label("kind", text_of(runs.kind)) + "," +
                     label("method", escaped_label_value(runs.label())),
                 value(runs.total));
  };
  w.family("raftcs_service_runs_total", "counter",
           "Runs of each method of a table service on this member. The kind is command, query, "
           "live_query, task or hook.");
  each_method([](const tables::RunCounts& counts) { return counts.calls; });
  w.family("raftcs_service_failed_runs_total", "counter",
           "Runs of each method of a table service that failed, crashed or missed their deadline.");
  each_method([](const tables::RunCounts& counts) { return counts.failed; });
  w.family("raftcs_service_shed_calls_total", "counter",
           "Calls of each method of a table service that this member shed without running them.");
  each_method([](const tables::RunCounts& counts) { return counts.shed; });
  w.family("raftcs_service_run_seconds_total", "counter",
           "Running time of each method of a table service. Its rate is the share of a worker.");
  each_method([](const tables::RunCounts& counts) { return seconds(counts.run_ns); });
  w.family("raftcs_service_wait_seconds_total", "counter",
           "Time that the runs of each method of a table service waited, without their commit.");
  each_method([](const tables::RunCounts& counts) { return counts.wait_ns / kNsPerSecond; });
  w.family("raftcs_service_worker_memory_bytes", "gauge",
           "Private memory of a table service's worker processes, without its tables.");
  for (const ServiceFacts& s : f.services)
    if (s.worker_memory_bytes) w.sample(label("service", s.name), *s.worker_memory_bytes);
}

void write_index_metrics(Writer& w, const Facts& f) {
  // A pending index may have the name of the active one that it is to replace.
  const auto each_index = [&](const auto& write) {
    for (const ServiceFacts& s : f.services)
      for (const IndexFacts& index : s.indexes)
        write(index, label("service", s.name) + "," + label("index", index.name) + "," +
                         label("declared_by", index.declared_by));
  };
  w.family("raftcs_service_index_state", "gauge",
           "1 for the state of each index of a table service, and otherwise 0: building, ready or "
           "failed. The label declared_by is active, pending or former code.");
  each_index([&](const IndexFacts& index, const std::string& labels) {
    for (const std::string state : {"building", "ready", "failed"})
      w.sample(labels + "," + label("state", state), uint64_t{state == index.state});
  });
  w.family("raftcs_service_index_rows", "gauge", "Rows in the table of each index.");
  each_index([&](const IndexFacts& index, const auto& labels) { w.sample(labels, index.rows); });
  w.family("raftcs_service_index_built_rows", "gauge",
           "Rows that the build of each index has visited; all rows once the index is ready.");
  each_index(
      [&](const IndexFacts& index, const auto& labels) { w.sample(labels, index.rows_done); });
}

void write_watch_metrics(Writer& w, const Facts& f) {
  const auto each_service = [&](uint64_t WatchFacts::* value) {
    for (const ServiceFacts& s : f.services)
      if (s.watches) w.sample(label("service", s.name), *s.watches.*value);
  };
  w.family("raftcs_service_watchers", "gauge",
           "Live queries of a table service that wait for a result on this member.");
  each_service(&WatchFacts::watchers);
  w.family("raftcs_service_watch_calls", "gauge",
           "Distinct calls that are watched on this member. Watchers of one call share its runs.");
  each_service(&WatchFacts::calls);
  w.family("raftcs_service_watch_ranges", "gauge",
           "Keys and ranges that the watched calls on this member have read.");
  each_service(&WatchFacts::ranges);
  w.family("raftcs_service_watch_bytes", "gauge",
           "Memory of the watched calls on this member, with their ranges and cached results.");
  each_service(&WatchFacts::bytes);
  w.family("raftcs_service_watch_runs_total", "counter", "Runs of watched calls on this member.");
  each_service(&WatchFacts::runs);
  w.family("raftcs_service_watch_widened_runs_total", "counter",
           "Runs of watched calls that read too many keys and ranges to record each, so that "
           "unrelated writes cause further runs.");
  each_service(&WatchFacts::widened_runs);
}

void write_state(Writer& w, const Facts& f, const Surroundings& around) {
  w.family("raftcs_build_info", "gauge", "Always 1; the labels identify the build.");
  w.sample(label("version", f.version) + "," + label("commit", f.version_commit), 1);
  w.gauge("raftcs_node_id", "This member's id.", f.id.value);
  w.gauge("raftcs_live", "1 if the liveness probe passes; 0 if the process needs a restart.",
          int{around.is_live});
  w.gauge("raftcs_ready", "1 if this member is a serving leader or follows a leader.",
          int{around.is_ready});
  w.gauge("raftcs_health_level", "Health of this member: 0 healthy, 1 warning, 2 critical.",
          static_cast<int>(f.severity));
  w.family("raftcs_trouble", "gauge", "1 for each active health condition.");
  for (size_t i = 0; i < kTroubles; ++i)
    w.sample(label("kind", kind_of(static_cast<Trouble>(i)).name), int{f.troubles[i]});
  w.family("raftcs_role", "gauge", "1 for this member's Raft role.");
  const std::pair<const char*, raft::Role> roles[] = {{"follower", raft::Role::follower},
                                                      {"pre_candidate", raft::Role::pre_candidate},
                                                      {"candidate", raft::Role::candidate},
                                                      {"leader", raft::Role::leader}};
  for (const auto& [name, role] : roles) w.sample(label("role", name), int{f.role == role});
  w.gauge("raftcs_serving", "1 if this member is the leader and serves clients.",
          int{f.is_serving});
  w.gauge("raftcs_leader_id", "Id of the known leader; 0 if there is none.", f.leader.value);
  w.gauge("raftcs_quorum", "1 if this leader reaches a majority, or this follower knows a leader.",
          int{f.has_quorum});
  w.gauge("raftcs_term", "Current Raft term.", f.term.value);
  w.counter("raftcs_leader_changes_total", "Leader changes seen by this member.",
            f.counters.leader_changes);
  w.gauge("raftcs_lease_seconds", "Duration of the leader lease; 0 if it is off.",
          seconds(f.lease_ns));
  w.gauge("raftcs_lease_held", "1 if this leader can serve reads by its lease.",
          int{f.holds_lease});
  w.counter("raftcs_lease_reads_total",
            "Reads that the leader lease confirmed; a follower's batch counts as one.",
            f.counters.lease_reads);
}

void write_members(Writer& w, const Facts& f) {
  uint64_t voters = 0;
  for (const MemberFacts& m : f.members) voters += m.role == raft::MemberRole::voter ? 1 : 0;
  w.gauge("raftcs_members", "Members of the cluster.", f.members.size());
  w.gauge("raftcs_voters", "Members that vote.", voters);
  w.gauge("raftcs_voters_to_spare",
          "Further voter failures that the cluster tolerates; 0 except on the leader.",
          f.voters_to_spare);
  w.family("raftcs_member_lag_entries", "gauge",
           "Replication lag of each member; 0 except on the leader.");
  for (const MemberFacts& m : f.members) w.sample(label("member", to_string(m.id)), m.lag);
  w.family("raftcs_member_silent_seconds", "gauge",
           "Time for which each member has been unreachable; 0 except on the leader.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), seconds(m.silent_ns));
  w.family("raftcs_member_unconnected_seconds", "gauge",
           "Time for which this server has been unable to connect to each member.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), seconds(m.unconnected_ns));
  w.family("raftcs_member_clock_offset_seconds", "gauge",
           "Clock skew of each member, positive if ahead; 0 below 2 s and on followers.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), static_cast<double>(m.clock_ahead_ms) / 1e3);
}

void write_log(Writer& w, const Facts& f, const Surroundings& around) {
  w.gauge("raftcs_commit_index", "Highest log index known to be committed.", f.commit.value);
  w.gauge("raftcs_applied_index", "Highest log index applied.", f.applied.value);
  w.gauge("raftcs_log_first_index", "The first entry in the log.", f.first.value);
  w.gauge("raftcs_log_last_index", "The last entry in the log.", f.last.value);
  w.gauge("raftcs_log_durable_index", "Highest log index synced to disk.", f.durable.value);
  w.gauge("raftcs_snapshot_index", "The last entry in the newest snapshot.", f.snapshot.value);
  w.gauge("raftcs_log_memory_bytes", "Size of the log in memory.", f.log_memory_bytes);
  w.gauge("raftcs_log_disk_bytes", "Size of the log's files.", f.log_file_bytes);
  w.gauge("raftcs_snapshot_disk_bytes", "Size of the newest snapshot.", f.snapshot_bytes);
  w.gauge("raftcs_disk_free_bytes", "Free space on the data directory's file system.",
          around.disk_free_bytes);
  w.counter("raftcs_entries_applied_total", "Log entries applied.", f.counters.entries_applied);
  w.counter("raftcs_entries_read_total", "Log entries read from the disk for members and backups.",
            f.counters.entries_read);
  w.counter("raftcs_timer_entries_total", "Log entries proposed for timers.", f.counters.ticks);
  w.gauge("raftcs_longest_iteration_seconds",
          "Longest iteration of the event loop in the last one to two minutes.",
          static_cast<double>(f.longest_iteration_ns) / kNsPerSecond);
  w.histogram("raftcs_log_write_duration_seconds", "Time to write and sync a batch of log entries.",
              f.timings.log_writes);
  w.histogram("raftcs_apply_duration_seconds", "Time to apply a batch of committed entries.",
              f.timings.applies);
  w.histogram("raftcs_snapshot_duration_seconds", "Time to write a snapshot.", f.timings.snapshots);
  w.family("raftcs_service_busy_seconds_total", "counter",
           "Time spent in a service's state machine or methods on this member.");
  for (const ServiceFacts& s : f.services) w.sample(label("service", s.name), seconds(s.busy_ns));
  w.family("raftcs_service_phase", "gauge",
           "1 for the phase of a service's replica on this member.");
  for (const ServiceFacts& s : f.services)
    for (const std::string phase : kReplicaPhaseNames)
      w.sample(label("service", s.name) + "," + label("phase", phase),
               int{phase == text_of(s.phase)});
  w.family("raftcs_service_fault", "gauge",
           "1 for the fault of each unhealthy replica on this member.");
  for (const ServiceFacts& s : f.services)
    for (const std::string code : kFaultCodeNames)
      w.sample(label("service", s.name) + "," + label("code", code),
               int{s.fault && code == text_of(s.fault->code)});
  w.family("raftcs_service_lag_entries", "gauge",
           "Committed entries that a service's replica on this member has yet to apply.");
  for (const ServiceFacts& s : f.services) w.sample(label("service", s.name), s.lag_entries);
  w.family("raftcs_service_files_bytes", "gauge", "Size of a service's state files.");
  for (const auto& [service, files] : f.service_files())
    w.sample(label("service", service), files.bytes);
  w.family("raftcs_service_files_changed_bytes", "gauge",
           "Size of the state-file pages changed since the last checkpoint.");
  for (const auto& [service, files] : f.service_files())
    w.sample(label("service", service), files.changed_bytes);
}

void write_files(Writer& w, const Facts& f) {  // write_log() has their sizes
  const auto each = [&](uint64_t FilesFacts::* value) {
    for (const auto& [service, files] : f.service_files())
      w.sample(label("service", service), files.*value);
  };
  w.family("raftcs_service_files_hits_total", "counter",
           "State-file pages read from the service's memory.");
  each(&FilesFacts::hits);
  w.family("raftcs_service_files_misses_total", "counter",
           "State-file pages read from disk or the system's page cache.");
  each(&FilesFacts::misses);
  w.family("raftcs_service_files_pause_seconds", "gauge",
           "Time for which the last checkpoint paused a service's commands.");
  for (const auto& [service, files] : f.service_files())
    w.sample(label("service", service), seconds(files.pause_ns));
  w.family("raftcs_service_files_merges_total", "counter",
           "Checkpoints merged into the state files.");
  each(&FilesFacts::merges);
  w.family("raftcs_service_files_merge_bytes", "gauge",
           "Total size of the state-file merge in progress; 0 if there is none.");
  each(&FilesFacts::merge_bytes);
  w.family("raftcs_service_files_merged_bytes", "gauge",
           "Bytes written so far by the state-file merge in progress.");
  each(&FilesFacts::merged_bytes);
  const auto each_copy = [&](uint64_t FilesCopy::* value) {
    for (const auto& [service, files] : f.service_files())
      for (const FilesCopy& copy : files.copies)
        w.sample(label("service", service) + "," +
                     label(copy.is_given ? "to" : "from", to_string(copy.member)),
                 copy.*value);
  };
  w.family("raftcs_service_files_copy_bytes", "gauge",
           "Total size of each state-file transfer in progress.");
  each_copy(&FilesCopy::bytes_all);
  w.family("raftcs_service_files_copied_bytes", "gauge",
           "Bytes completed of each state-file transfer in progress.");
  each_copy(&FilesCopy::bytes_done);
}

// Writes one series for accepted requests, and one for each reason to ask a client to retry.
void write_outcomes(Writer& w, const char* name, const char* help,
                    const Admission::Counts& counts) {
  w.family(name, "counter", help);
  for (size_t v = 0; v < kVerdicts; ++v)
    w.sample(label("outcome", verdict_name(static_cast<Verdict>(v))), counts[v]);
}

void write_clients(Writer& w, const Facts& f) {
  const Counters& c = f.counters;
  w.counter("raftcs_calls_shed_total",
            "Calls that failed without running, because they could not start in time.",
            c.calls_shed);
  w.gauge("raftcs_sessions", "Client sessions of the cluster.", f.sessions);
  w.gauge("raftcs_connections", "Connections of clients to this member.", f.connections);
  w.gauge("raftcs_relayed_connections", "Client connections that this member relays to the leader.",
          f.relayed_connections);
  w.counter("raftcs_relayed_bytes_total", "Bytes relayed between clients and the leader.",
            c.relayed_bytes);
  w.gauge("raftcs_services", "Services of the cluster.", f.services.size());
  write_outcomes(w, "raftcs_commands_total",
                 "Commands, by admission result: accepted, or refused because the cluster is full "
                 "or the session exceeds its share, rate or window.",
                 f.commands);
  write_outcomes(w, "raftcs_queries_total", "Queries, by admission result.", f.queries);
  write_outcomes(w, "raftcs_session_opens_total",
                 "Requests to open a session, by admission result.", f.sessions_opened);
  w.family("raftcs_refusals_total", "counter",
           "Requests and connections refused outside admission control, by reason.");
  const std::pair<const char*, uint64_t> refusals[] = {{"too_large", c.too_large},
                                                       {"no_space", c.no_space},
                                                       {"sessions_limit", c.sessions_limit},
                                                       {"administration", c.admin_busy},
                                                       {"connections", c.connections_refused},
                                                       {"keys", c.keys_refused},
                                                       {"permission", f.permission_refused}};
  for (const auto& [reason, count] : refusals) w.sample(label("reason", reason), count);
  w.counter("raftcs_replies_total", "Replies to commands.", c.replies);
  w.counter("raftcs_server_requests_total", "Pushes sent to clients.", c.pushes);
  w.counter("raftcs_server_requests_dropped_total",
            "Pushes dropped because their session did not exist.", c.pushes_dropped);
  w.gauge("raftcs_names", "Idempotency keys retained.", f.names.count);
  w.gauge("raftcs_name_bytes", "Memory of the idempotency keys and their replies.", f.names.bytes);
  w.counter("raftcs_sessions_expired_total", "Sessions that timed out.", c.sessions_expired);
  w.family("raftcs_inflight_bytes", "gauge",
           "Size of the requests in flight, plus 256 bytes each.");
  w.sample(label("class", "commands"), f.commands_inflight);
  w.sample(label("class", "queries"), f.queries_inflight);
  w.family("raftcs_inflight_budget_bytes", "gauge", "Current admission limit for bytes in flight.");
  w.sample(label("class", "commands"), f.commands_budget);
  w.sample(label("class", "queries"), f.queries_budget);
  w.histogram("raftcs_command_duration_seconds", "Command latency, from admission to the reply.",
              f.timings.commands);
  w.histogram("raftcs_query_duration_seconds", "Query latency, from admission to the reply.",
              f.timings.queries);
  w.family("raftcs_frames_dropped_total", "counter",
           "Malformed or unexpected messages dropped, by reason.");
  const std::pair<const char*, uint64_t> frames[] = {{"malformed_client", c.malformed_client},
                                                     {"malformed_peer", c.malformed_peer},
                                                     {"foreign_peer", c.foreign_peer},
                                                     {"other", c.dropped_frames}};
  for (const auto& [reason, count] : frames) w.sample(label("reason", reason), count);
}

// These use the standard names of Prometheus client libraries.
void write_process(Writer& w, const sys::ProcessStats& p) {
  w.family("process_cpu_seconds_total", "counter", "CPU time of this process.");
  w.sample("", p.cpu_seconds);
  w.gauge("process_start_time_seconds", "Start time of this process, in Unix time.",
          p.start_time_seconds);
  w.gauge("process_resident_memory_bytes", "Resident memory size.", p.resident_bytes);
  w.gauge("process_virtual_memory_bytes", "Virtual memory size.", p.virtual_bytes);
  w.gauge("process_open_fds", "Open file descriptors.", p.open_descriptors);
  w.gauge("process_max_fds", "Maximum number of open file descriptors.", p.descriptors_max);
}

}  // namespace

std::string prometheus_text(const Facts& facts, const Surroundings& around) {
  Writer w;
  write_state(w, facts, around);
  write_services(w, facts, around);
  write_run_metrics(w, facts);
  write_index_metrics(w, facts);
  write_watch_metrics(w, facts);
  write_members(w, facts);
  write_log(w, facts, around);
  write_files(w, facts);
  write_clients(w, facts);
  write_process(w, around.process);
  return w.take();
}

}  // namespace raftcs::server
