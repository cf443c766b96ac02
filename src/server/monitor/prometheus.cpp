// prometheus.cpp: see prometheus.hpp. docs/operate/monitoring.md names the ones to look at.
#include "server/monitor/prometheus.hpp"

#include <charconv>
#include <concepts>

namespace raftcs::server {
namespace {

std::string number_text(double value) {  // as every locale reads it
  char digits[400];                      // the largest there is has 309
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
    uint64_t up_to = 0;
    for (size_t i = 0; i < Histogram::kBounds.size(); ++i) {
      up_to += h.counts()[i];
      sample("le=\"" + number_text(seconds(Histogram::kBounds[i])) + "\"", up_to, "_bucket");
    }
    sample("le=\"+Inf\"", h.count(), "_bucket");
    sample("", h.sum_seconds(), "_sum");
    sample("", h.count(), "_count");
  }
  std::string take() { return std::move(text_); }

 private:
  std::string name_, text_;
};

std::string label(const char* name, const std::string& value) {
  return std::string(name) + "=\"" + value + "\"";
}

void write_state(Writer& w, const Facts& f, const Surroundings& around) {
  w.family("raftcs_build_info", "gauge", "Always 1; the labels say what runs.");
  w.sample(label("version", f.version) + "," + label("commit", f.version_commit), 1);
  w.gauge("raftcs_node_id", "The number of this member.", f.id.value);
  w.gauge("raftcs_live", "1: the process does its part; a restart would make nothing better.",
          int{around.is_live});
  w.gauge("raftcs_ready", "1: leads and serves, or follows a leader.", int{around.is_ready});
  w.gauge("raftcs_health_level", "0: good, 1: warning, 2: this member does not do its part.",
          static_cast<int>(f.severity));
  w.family("raftcs_trouble", "gauge", "1: this is wrong at the moment.");
  for (size_t i = 0; i < kTroubles; ++i)
    w.sample(label("kind", kind_of(static_cast<Trouble>(i)).name), int{f.troubles[i]});
  w.family("raftcs_role", "gauge", "1 for the role that this member has in consensus.");
  const std::pair<const char*, raft::Role> roles[] = {{"follower", raft::Role::follower},
                                                      {"pre_candidate", raft::Role::pre_candidate},
                                                      {"candidate", raft::Role::candidate},
                                                      {"leader", raft::Role::leader}};
  for (const auto& [name, role] : roles) w.sample(label("role", name), int{f.role == role});
  w.gauge("raftcs_serving", "1: this member leads and answers clients.", int{f.is_serving});
  w.gauge("raftcs_leader_id", "The member that leads, as this one knows it; 0: none.",
          f.leader.value);
  w.gauge("raftcs_quorum", "1: the leader hears a majority; elsewhere: a leader is known.",
          int{f.has_quorum});
  w.gauge("raftcs_term", "Term of consensus.", f.term.value);
  w.counter("raftcs_leader_changes_total", "How often another leader was found.",
            f.counters.leader_changes);
}

void write_members(Writer& w, const Facts& f) {
  uint64_t voters = 0;
  for (const MemberFacts& m : f.members) voters += m.role == raft::MemberRole::voter ? 1 : 0;
  w.gauge("raftcs_members", "Members of the cluster.", f.members.size());
  w.gauge("raftcs_voters", "Members that vote.", voters);
  w.gauge("raftcs_voters_to_spare",
          "How many more voters may be lost, as the leader knows it; 0 elsewhere.",
          f.voters_to_spare);
  w.family("raftcs_member_lag_entries", "gauge",
           "Log entries that a member lacks, as the leader knows it; 0 elsewhere.");
  for (const MemberFacts& m : f.members) w.sample(label("member", to_string(m.id)), m.lag);
  w.family("raftcs_member_silent_seconds", "gauge",
           "Since when the leader has not heard a member; 0: it is heard, and elsewhere.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), seconds(m.silent_ns));
  w.family("raftcs_member_unconnected_seconds", "gauge",
           "Since when this server cannot connect to a member; 0: it has a connection.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), seconds(m.unconnected_ns));
  w.family("raftcs_member_clock_offset_seconds", "gauge",
           "How far a member's time of day is ahead of the others'; 0: by less than 2 s, and "
           "where this one does not lead.");
  for (const MemberFacts& m : f.members)
    w.sample(label("member", to_string(m.id)), static_cast<double>(m.clock_ahead_ms) / 1e3);
}

void write_log(Writer& w, const Facts& f, const Surroundings& around) {
  w.gauge("raftcs_commit_index", "The last entry known to be committed.", f.commit.value);
  w.gauge("raftcs_applied_index", "The last entry that the state machines have run.",
          f.applied.value);
  w.gauge("raftcs_log_first_index", "The first entry in the log.", f.first.value);
  w.gauge("raftcs_log_last_index", "The last entry in the log.", f.last.value);
  w.gauge("raftcs_log_durable_index", "The last entry that is safe on the disk.", f.durable.value);
  w.gauge("raftcs_snapshot_index", "The last entry in the newest snapshot.", f.snapshot.value);
  w.gauge("raftcs_log_memory_bytes", "Size of the log in memory.", f.log_memory_bytes);
  w.gauge("raftcs_log_disk_bytes", "Size of the log's files.", f.log_file_bytes);
  w.gauge("raftcs_snapshot_disk_bytes", "Size of the newest snapshot.", f.snapshot_bytes);
  w.gauge("raftcs_disk_free_bytes", "Free space where the data directory is.",
          around.disk_free_bytes);
  w.counter("raftcs_entries_applied_total", "Log entries run by the state machines.",
            f.counters.entries_applied);
  w.counter("raftcs_entries_read_total", "Log entries read from the disk for members and backups.",
            f.counters.entries_read);
  w.counter("raftcs_timer_entries_total", "Log entries made because of timers.", f.counters.ticks);
  w.histogram("raftcs_log_write_duration_seconds",
              "To write and sync all that waited for the log at once.", f.timings.log_writes);
  w.histogram("raftcs_apply_duration_seconds", "To run all committed entries that waited at once.",
              f.timings.applies);
  w.histogram("raftcs_snapshot_duration_seconds", "To write a snapshot.", f.timings.snapshots);
  w.family("raftcs_service_busy_seconds_total", "counter",
           "Time that a service's state machine has worked on this member.");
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
           "Pages of a service's state files that changed since its state was last saved.");
  for (const auto& [service, files] : f.service_files())
    w.sample(label("service", service), files.changed_bytes);
}

void write_files(Writer& w, const Facts& f) {  // beside their sizes
  const auto each = [&](uint64_t FilesFacts::*value) {
    for (const auto& [service, files] : f.service_files())
      w.sample(label("service", service), files.*value);
  };
  w.family("raftcs_service_files_hits_total", "counter",
           "Pages of state files that were in the service's memory when it read them.");
  each(&FilesFacts::hits);
  w.family("raftcs_service_files_misses_total", "counter",
           "Pages of state files that it read from a file, which the system may have in memory.");
  each(&FilesFacts::misses);
  w.family("raftcs_service_files_pause_seconds", "gauge",
           "How long a service's commands waited when its last save began.");
  for (const auto& [service, files] : f.service_files())
    w.sample(label("service", service), seconds(files.pause_ns));
  w.family("raftcs_service_files_merges_total", "counter",
           "Saved states whose changed pages were brought to their places.");
  each(&FilesFacts::merges);
  w.family("raftcs_service_files_merge_bytes", "gauge",
           "Changed pages that are being brought to their places; 0: none.");
  each(&FilesFacts::merge_bytes);
  w.family("raftcs_service_files_merged_bytes", "gauge",
           "Bytes written so far by the state-file merge in progress.");
  each(&FilesFacts::merged_bytes);
  const auto each_copy = [&](uint64_t FilesCopy::*value) {
    for (const auto& [service, files] : f.service_files())
      for (const FilesCopy& copy : files.copies)
        w.sample(label("service", service) + "," +
                     label(copy.is_given ? "to" : "from", to_string(copy.member)),
                 copy.*value);
  };
  w.family("raftcs_service_files_copy_bytes", "gauge",
           "Size of state files that go to another member, or come from it.");
  each_copy(&FilesCopy::bytes_all);
  w.family("raftcs_service_files_copied_bytes", "gauge",
           "Bytes completed of each state-file transfer in progress.");
  each_copy(&FilesCopy::bytes_done);
}

// accepted, and each reason for telling a client to come again later.
void write_outcomes(Writer& w, const char* name, const char* help,
                    const Admission::Counts& counts) {
  w.family(name, "counter", help);
  for (size_t v = 0; v < kVerdicts; ++v)
    w.sample(label("outcome", verdict_name(static_cast<Verdict>(v))), counts[v]);
}

void write_clients(Writer& w, const Facts& f) {
  const Counters& c = f.counters;
  w.gauge("raftcs_sessions", "Client sessions of the cluster.", f.sessions);
  w.gauge("raftcs_connections", "Connections of clients to this member.", f.connections);
  w.gauge("raftcs_relayed_connections",
          "Connections of clients that this member carries to the leader.", f.relayed_connections);
  w.counter("raftcs_relayed_bytes_total", "What it has carried for them, both ways.",
            c.relayed_bytes);
  w.gauge("raftcs_services", "Services of the cluster.", f.services.size());
  write_outcomes(w, "raftcs_commands_total",
                 "Commands by what became of them at the door: accepted, or told to come again "
                 "because the cluster is full, the session has its share, or over its rate or "
                 "window.",
                 f.commands);
  write_outcomes(w, "raftcs_queries_total", "Queries, likewise.", f.queries);
  write_outcomes(w, "raftcs_session_opens_total", "Wishes for a new session, likewise.",
                 f.sessions_opened);
  w.family("raftcs_refusals_total", "counter", "Refused for another reason.");
  const std::pair<const char*, uint64_t> refusals[] = {{"too_large", c.too_large},
                                                       {"no_space", c.no_space},
                                                       {"sessions_limit", c.sessions_limit},
                                                       {"administration", c.admin_busy},
                                                       {"connections", c.connections_refused},
                                                       {"keys", c.keys_refused},
                                                       {"permission", f.permission_refused}};
  for (const auto& [reason, count] : refusals) w.sample(label("reason", reason), count);
  w.counter("raftcs_replies_total", "Answers to commands.", c.replies);
  w.counter("raftcs_server_requests_total", "Requests sent to clients.", c.pushes);
  w.counter("raftcs_server_requests_dropped_total", "Requests to sessions that were not there.",
            c.pushes_dropped);
  w.gauge("raftcs_names", "Commands with a name whose reply is known.", f.names.count);
  w.gauge("raftcs_name_bytes", "Their names and replies; 256 bytes more for each.", f.names.bytes);
  w.counter("raftcs_sessions_expired_total", "Sessions that ended because nobody was heard.",
            c.sessions_expired);
  w.family("raftcs_inflight_bytes", "gauge", "Accepted and not answered; 256 bytes more for each.");
  w.sample(label("class", "commands"), f.commands_inflight);
  w.sample(label("class", "queries"), f.queries_inflight);
  w.family("raftcs_inflight_budget_bytes", "gauge", "How much of that is let in at present.");
  w.sample(label("class", "commands"), f.commands_budget);
  w.sample(label("class", "queries"), f.queries_budget);
  w.histogram("raftcs_command_duration_seconds",
              "From letting a command in to its answer; all that share a log entry count as the "
              "first of them.",
              f.timings.commands);
  w.histogram("raftcs_query_duration_seconds", "From letting a query in to its answer.",
              f.timings.queries);
  w.family("raftcs_frames_dropped_total", "counter", "Messages that nobody should have sent.");
  const std::pair<const char*, uint64_t> frames[] = {{"malformed_client", c.malformed_client},
                                                     {"malformed_peer", c.malformed_peer},
                                                     {"foreign_peer", c.foreign_peer},
                                                     {"other", c.dropped_frames}};
  for (const auto& [reason, count] : frames) w.sample(label("reason", reason), count);
}

// Named as every exporter names them.
void write_process(Writer& w, const sys::ProcessStats& p) {
  w.family("process_cpu_seconds_total", "counter", "Processor time of this process.");
  w.sample("", p.cpu_seconds);
  w.gauge("process_start_time_seconds", "When it started, since 1970.", p.start_time_seconds);
  w.gauge("process_resident_memory_bytes", "Memory in use.", p.resident_bytes);
  w.gauge("process_virtual_memory_bytes", "Memory reserved.", p.virtual_bytes);
  w.gauge("process_open_fds", "Open file descriptors.", p.open_descriptors);
  w.gauge("process_max_fds", "Most of them that there may be.", p.descriptors_max);
}

}  // namespace

std::string prometheus_text(const Facts& facts, const Surroundings& around) {
  Writer w;
  write_state(w, facts, around);
  write_members(w, facts);
  write_log(w, facts, around);
  write_files(w, facts);
  write_clients(w, facts);
  write_process(w, around.process);
  return w.take();
}

}  // namespace raftcs::server
