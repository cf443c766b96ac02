// settings.cpp: the table, the look-up of names and the reference page.
#include "config/settings.hpp"

#include <algorithm>
#include <numeric>

#include "base/uuid.hpp"
#include "config/moment.hpp"

namespace raftcs::config {
namespace {

Status check_listen(std::string_view v) { return check_endpoint(full_address(v), true); }
Status check_http_listen(std::string_view v) {
  if (v.empty() || check_endpoint("tcp://" + std::string(v), true).is_ok()) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "'" + std::string(v.substr(0, 200)) + "' is not HOST:PORT, such as 127.0.0.1:7201"};
}
Status check_advertise(std::string_view v) {
  const std::string address = full_address(v);
  return address.empty() ? Status::ok() : check_endpoint(address, false);
}
Status check_endpoints(std::string_view v) {
  for (const std::string& e : split_addresses(v)) RCS_TRY(check_endpoint(e, false));
  return {};
}
Status check_moment(std::string_view v) { return parse_moment(v).status(); }
Status check_cluster(std::string_view v) { return parse_cluster(v).status(); }

Status check_capabilities(std::string_view v) {
  RCS_ASSIGN(pairs, parse_pairs(v));
  if (pairs.empty()) return {RAFTCS_ERR_INVALID_ARGUMENT, "at least one name=value is needed"};
  if (pairs.size() > kCapabilitiesMax)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "at most " + std::to_string(kCapabilitiesMax) + " name=value are allowed"};
  for (const auto& [name, value] : pairs) {
    const bool good_name = std::all_of(name.begin(), name.end(), [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '_' || c == '-' || c == '.';
    });
    if (!good_name || name.size() > kCapabilityBytesMax)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "'" + name.substr(0, 80) + "': a name is 1 to 255 of letters, digits, '_', '-', '.'"};
    if (value.empty() || value.size() > kCapabilityBytesMax)
      return {RAFTCS_ERR_INVALID_ARGUMENT, "the value of '" + name + "' is not 1 to 255 bytes"};
  }
  return {};
}
Status check_client_name(std::string_view v) {
  if (v.size() <= kClientNameBytesMax) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "a name has at most " + std::to_string(kClientNameBytesMax) + " bytes"};
}
Status check_cluster_id(std::string_view v) {
  Uuid id;
  if (v.empty() || Uuid::parse(v, &id)) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT, "32 hexadecimal digits are expected"};
}

Status check_subdirectory(std::string_view v) {
  const std::string path = "/" + std::string(v) + (v.empty() || v.ends_with('/') ? "" : "/");
  for (const char* bad : {"//", "/./", "/../"})
    if (path.find(bad) != std::string::npos)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "a relative path without '.' and '..' is expected, such as db"};
  return {};
}

// Besides true and false.
Status check_first_services(std::string_view v) {
  constexpr std::string_view kNoNames[] = {"yes", "no", "on", "off"};
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789_-.";
  const std::vector<std::string> names = split_list(v);
  const bool good = !names.empty() && std::all_of(names.begin(), names.end(), [&](const auto& n) {
    return !n.empty() && n.find_first_not_of(kLetters) == std::string::npos &&
           std::find(std::begin(kNoNames), std::end(kNoNames), n) == std::end(kNoNames);
  });
  if (good) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "true, false or the names of services are expected, such as: kv, queue"};
}

constexpr Setting kSettings[] = {
    {"server.id", Type::integer, "0", "0..18446744073709551615", "",
     "This member's id, from 1, unique over the cluster's lifetime. Required for a server.",
     nullptr},
    {"server.data", Type::text, "", "", "",
     "Directory for the log and snapshots; created if missing. Required for a server.", nullptr},
    {"server.client_listen", Type::text, "tcp://127.0.0.1:7001", "", "",
     "Listen address for clients; port 0 or * picks a free port.", check_listen},
    {"server.peer_listen", Type::text, "tcp://127.0.0.1:7101", "", "",
     "Listen address for other members; port 0 or * picks a free port.", check_listen},
    {"server.client_advertise", Type::text, "", "", "",
     "Address advertised to clients. Empty: the one in server.cluster, else the listen address.",
     check_advertise},
    {"server.peer_advertise", Type::text, "", "", "",
     "Address advertised to members. Empty: the one in server.cluster, else the listen address.",
     check_advertise},
    {"server.http_listen", Type::text, "", "", "",
     "HOST:PORT for /metrics, /healthz, /readyz and the status page. Host * is all addresses, port "
     "0 a free port. Empty: off.",
     check_http_listen},
    {"server.plugins", Type::text, "", "", "",
     "Directory of state machine plugins. Empty: none are loaded.", nullptr},
    {"server.cluster", Type::text, "", "", "",
     "Comma-separated initial members, ID=PEER_ADDRESS/CLIENT_ADDRESS, the same on all of them; "
     "one may end in /witness. Empty: a new data directory bootstraps a single-node cluster.",
     check_cluster},
    {"server.bootstrap_needs_all", Type::boolean, "true", "", "",
     "Has no effect: a cluster always needs all its initial members to form.",
     nullptr},
    {"server.join", Type::text, "", "", "",
     "Comma-separated client addresses of a running cluster. A server with an empty data directory "
     "adopts that cluster's id and waits to be added.",
     check_endpoints},
    {"server.witness", Type::boolean, "false", "", "",
     "Initialize an empty data directory as a witness, which votes but stores no data.", nullptr},
    {"server.restore", Type::text, "", "", "",
     "Backup file, or archive of raftcs backup --follow, to restore into an empty data directory "
     "as a new single-node cluster.",
     nullptr},
    {"server.restore_pauses_timers", Type::boolean, "true", "", "",
     "Every restore pauses the timers of table services until raftcs timer resume, so this cannot "
     "be false.",
     nullptr},
    {"server.restore_until", Type::text, "", "", "",
     "Recovery target for an archive in server.restore: a log index, or a time such as 2026-12-20 "
     "14:03:10 (UTC) or 2026-12-20T15:03:10+01:00. Empty: the whole archive.",
     check_moment},
    {"server.import", Type::text, "", "", "",
     "Directory of a closed database to copy into an empty data directory, as the only service of "
     "a new single-node cluster.",
     nullptr},
    {"server.import_service", Type::text, "", "", "",
     "Name of the service that server.import creates.", nullptr},
    {"server.import_type", Type::text, "", "", "",
     "State machine type of the service that server.import creates; a type with its own directory.",
     nullptr},
    {"server.import_into", Type::text, "", "", "",
     "Subdirectory of the service's directory that receives the files of server.import, such as "
     "db. Empty: the directory itself.",
     check_subdirectory},
    {"server.log_level", Type::text, "debug", "debug|info|warning|error", "",
     "Minimum level that raftcs-server logs. Reloaded on SIGHUP.", nullptr},
    {"server.log_format", Type::text, "text", "text|json", "",
     "Log format of raftcs-server; JSON lines have time, level and message. Reloaded on SIGHUP.",
     nullptr},
    {"server.auto_services", Type::boolean, "true", "", "",
     "Create a service for each state machine type in a new cluster. Also accepts a list of "
     "service names, such as: kv, queue.",
     check_first_services},
    {"cluster.name", Type::text, "raftcs", "", "",
     "Part of a new cluster's id; servers with different names reject each other.", nullptr},

    {"plugins.isolated", Type::text, "", "", "",
     "Comma-separated *.so files in server.plugins, or *, whose services each run in a child "
     "process on this member. On the leader, it also makes new services decoupled.",
     nullptr},
    {"plugins.in_node", Type::text, "*", "", "",
     "Comma-separated *.so files in server.plugins, or *, whose new services run inline: faster, "
     "but a failure halts all services. The leader's setting decides. Existing decoupled services, "
     "such as SQL, run in-process if this member lists them. Empty by default in raftcs-server.",
     nullptr},
    {"plugins.timeout_ms", Type::duration_ms, "60000", "100..86400000", "ms",
     "Timeout of a call to a plugin process, after which the process is killed and replaced.",
     nullptr},
    {"plugins.query_timeout_ms", Type::duration_ms, "60000", "100..86400000", "ms",
     "Timeout of a query that runs concurrently with commands.", nullptr},
    {"plugins.blocking_query_ms", Type::duration_ms, "5000", "100..86400000", "ms",
     "Time after which a query that delays other calls of its deterministic service is aborted.",
     nullptr},
    {"plugins.files_memory_bytes", Type::bytes, "67108864", "65536..1099511627776", "bytes",
     "Memory limit per service for dirty pages of state files; the rest spill to disk. Applies "
     "separately to the old page versions that concurrent queries need.",
     nullptr},
    {"plugins.query_workers", Type::integer, "4", "1..64", "",
     "Maximum number of queries that each service runs at once: the query workers of a table "
     "service, or the query threads of a type with RAFTCS_SM_CONCURRENT_QUERY. All but the first "
     "are used only when queries keep waiting.",
     nullptr},
    {"plugins.build_id", Type::text, "", "", "",
     "Identifies the code of embedded table services, such as by a commit hash. With it, "
     "superseded code never runs commands.",
     nullptr},
    {"plugins.protect_deployments", Type::boolean, "true", "", "",
     "Run commands only with the active code of a table service. Set it to false on all members if "
     "they need different builds.",
     nullptr},
    {"plugins.hold_deployments", Type::boolean, "true", "", "",
     "Hold a deployment that would misread calls or rows until it is accepted. If false, it only "
     "gets a warning.",
     nullptr},
    {"plugins.wait_for_debugger", Type::boolean, "false", "", "",
     "Suspend the deadline of a table service's call while a debugger is attached to its worker "
     "process. 'raftcs dev' sets it.",
     nullptr},
    {"plugins.memory_bytes", Type::bytes, "0", "0..1099511627776", "bytes",
     "Limit of the private memory that a plugin process uses; it is replaced if it uses more. "
     "0: no limit.",
     nullptr},

    {"security.key", Type::text, "", "", "",
     "Secret key file from 'raftcs keygen'. On a server, it enables encryption and requires a key "
     "from every client and member. Empty: no encryption or authentication.",
     nullptr},
    {"security.server_keys", Type::text, "", "", "",
     "Comma-separated public keys of trusted servers, or files that contain them. A server also "
     "trusts the keys with the role peer in security.allow. A client reads the files again after "
     "a failed handshake.",
     nullptr},
    {"security.allow", Type::text, "", "", "",
     "Allow list file, with lines PUBLIC_KEY NAME ROLE[,ROLE...]. The roles are read, write, "
     "admin, peer and vouch. Required for a server with a key.",
     nullptr},
    {"security.open", Type::boolean, "false", "", "",
     "The network is trusted: a node that requires no keys may listen beyond loopback, and may "
     "serve the data of a secured cluster. RAFTCS_SECURITY_OPEN=1 has the same effect.",
     nullptr},
    {"security.stage", Type::text, "done", "prepare|switch|done", "",
     "Stage of enabling keys in a running cluster: prepare (servers require no keys yet) or switch "
     "(they do). Both still trust servers without a key.",
     nullptr},

    {"network.io_threads", Type::integer, "0", "0..16", "",
     "Number of ZeroMQ I/O threads for the client connections of the whole process. 0: 1 for a "
     "client; for a server, half of the cores that it may use, from 1 to 4.",
     nullptr},

    {"raft.heartbeat_ms", Type::duration_ms, "50", "1..60000", "ms",
     "Interval between the heartbeats of an idle leader.", nullptr},
    {"raft.election_timeout_ms", Type::duration_ms, "500", "10..600000", "ms",
     "Time without a leader before a follower starts an election; randomized up to twice this.",
     nullptr},
    {"raft.spare_interval_ms", Type::duration_ms, "10", "0..1000", "ms",
     "Batching interval for voters that the last commit did not need; saves CPU time and syncs. "
     "Adds at most this latency when another member stalls. 0: no batching.",
     nullptr},
    {"raft.append_bytes", Type::bytes, "1048576", "4096..67108864", "bytes",
     "Maximum size of the entries in one message to a follower.", nullptr},
    {"batch.bytes", Type::bytes, "1048576", "4096..67108864", "bytes",
     "Maximum size of the commands batched into one log entry.", nullptr},
    {"batch.commands", Type::integer, "4096", "1..1000000", "",
     "Maximum number of commands batched into one log entry.", nullptr},
    {"log.segment_bytes", Type::bytes, "67108864", "65536..4294967296", "bytes",
     "Size of a log segment file.", nullptr},
    {"log.direct_io", Type::boolean, "true", "", "",
     "Write the log with direct I/O on ext4 and XFS, which saves memory and CPU time. The log is "
     "synced either way.",
     nullptr},
    {"log.disk_reserve_bytes", Type::bytes, "33554432", "0..1099511627776", "bytes",
     "Free disk space below which commands are refused. Queries continue.", nullptr},
    {"storage.on_damage", Type::text, "heal", "heal|refuse", "",
     "Action on a corrupt log or snapshot at startup: set the data aside and copy it from other "
     "members (heal), or do not start (refuse).",
     nullptr},
    {"storage.accept_loss", Type::text, "", "", "",
     "Start a single node although its log is truncated. The node's refusal gives the value, which "
     "accepts only that loss.",
     nullptr},
    {"storage.reseed", Type::boolean, "false", "", "",
     "Set this member's data aside and copy it from the others. Use it for one start of a diverged "
     "member.",
     nullptr},
    {"storage.scrub_mib_per_s", Type::integer, "1", "0..1024", "MiB/s",
     "Rate limit for background verification of the log, snapshots and state files. 0: off.",
     nullptr},
    {"storage.scrub_period_ms", Type::duration_ms, "3600000", "10..2592000000", "ms",
     "Interval between verifications of all files, subject to storage.scrub_mib_per_s.", nullptr},
    {"snapshot.entries", Type::integer, "100000", "1..1000000000000", "",
     "Take a snapshot after this many log entries. Unless it is set, it grows in proportion to the "
     "last snapshot once that exceeds 64 MiB.",
     nullptr},
    {"snapshot.log_bytes", Type::bytes, "268435456", "65536..1099511627776", "bytes",
     "Take a snapshot after this many log bytes. Unless it is set, it is at least four times the "
     "size of the last snapshot.",
     nullptr},
    {"snapshot.work_ms", Type::duration_ms, "5000", "1..86400000", "ms",
     "Take a snapshot when commands have run this long, and ten times as long as the last snapshot "
     "took. Limits the replay time of a restart.",
     nullptr},
    {"snapshot.trailing_entries", Type::integer, "1024", "0..1000000000", "",
     "Log entries before a snapshot that compaction keeps for lagging followers.", nullptr},
    {"snapshot.absent_bytes", Type::bytes, "0", "0..1099511627776", "bytes",
     "Log that an unreachable member may miss and still catch up without a snapshot. Unless it is "
     "set, it is the size of the checkpoints of all services with their own directory.",
     nullptr},

    {"limits.payload_bytes", Type::bytes, "1048576", "1..67108864", "bytes",
     "Maximum size of a command or query. Query results may have this size or 16 MiB, whichever is "
     "larger; replies and pushes 16 MiB.",
     nullptr},
    {"limits.frame_bytes", Type::bytes, "67108864", "65536..1073741824", "bytes",
     "Maximum size of a network message.", nullptr},
    {"limits.sessions", Type::integer, "100000", "1..10000000", "",
     "Maximum number of client sessions in the cluster.", nullptr},
    {"limits.requests_per_session", Type::integer, "1024", "1..1000000", "",
     "Maximum number of requests in flight per session.", nullptr},
    {"limits.inflight_bytes", Type::bytes, "67108864", "65536..68719476736", "bytes",
     "Maximum size of all commands in flight, and separately of all queries; further requests get "
     "BUSY. Each request counts 256 extra bytes.",
     nullptr},
    {"limits.queue_delay_ms", Type::duration_ms, "250", "0..60000", "ms",
     "Target queueing delay; requests that would wait longer get BUSY. 0: only "
     "limits.inflight_bytes applies.",
     nullptr},
    {"limits.commands_per_second", Type::integer, "0", "0..10000000", "",
     "Rate limit for the commands of each session. 0: no limit.", nullptr},
    {"limits.queries_per_second", Type::integer, "0", "0..10000000", "",
     "Rate limit for the queries of each session. 0: no limit.", nullptr},
    {"limits.sessions_per_second", Type::integer, "0", "0..10000000", "",
     "Rate limit for new sessions at each server. 0: no limit.", nullptr},
    {"limits.name_keep_ms", Type::duration_ms, "86400000", "1000..31622400000", "ms",
     "Retention of idempotency keys and their replies; the leader's setting applies. 'raftcs "
     "service keys' overrides it for a service.",
     nullptr},
    {"limits.uncommitted_bytes", Type::bytes, "67108864", "65536..68719476736", "bytes",
     "Maximum size of the leader's uncommitted log entries.", nullptr},
    {"session.timeout_min_ms", Type::duration_ms, "1000", "10..3600000", "ms",
     "Minimum session timeout of a client.", nullptr},
    {"session.timeout_max_ms", Type::duration_ms, "600000", "10..86400000", "ms",
     "Maximum session timeout of a client.", nullptr},

    {"client.endpoints", Type::text, "", "", "",
     "Comma-separated client addresses of some or all servers. Required for a client.",
     check_endpoints},
    {"client.name", Type::text, "", "", "", "Label shown in session lists.", check_client_name},
    {"client.capabilities", Type::text, "client=raftcs", "", "",
     "Comma-separated name=value pairs that state machines see when the session opens.",
     check_capabilities},
    {"client.session_timeout_ms", Type::duration_ms, "10000", "10..86400000", "ms",
     "Time without contact after which the session expires.", nullptr},
    {"client.connect_timeout_ms", Type::duration_ms, "2000", "10..600000", "ms",
     "Time to wait for one server before trying the next. When resuming a session, at most a "
     "quarter of the session timeout times the attempt number.",
     nullptr},
    {"client.close_timeout_ms", Type::duration_ms, "2000", "0..600000", "ms",
     "Time to wait for a leader when closing the session.", nullptr},
    {"client.request.timeout_ms", Type::duration_ms, "30000", "-1..86400000", "ms",
     "Default deadline of an operation. -1 or 0: none.", nullptr},
    {"client.request.outstanding_max", Type::integer, "10000", "1..10000000", "",
     "Maximum number of operations whose event has not been taken; further calls return BUSY.",
     nullptr},
    {"client.request.window", Type::integer, "1024", "1..1000000", "",
     "Maximum number of requests in flight; the rest queue in the client.", nullptr},
    {"client.backoff.min_ms", Type::duration_ms, "20", "1..600000", "ms",
     "Initial delay between attempts to reach the cluster.", nullptr},
    {"client.backoff.max_ms", Type::duration_ms, "1000", "1..600000", "ms",
     "Maximum delay between attempts to reach the cluster.", nullptr},
    {"client.push.ack", Type::text, "auto", "auto|manual", "",
     "Acknowledge a push when the next is requested (auto), or with raftcs_client_ack (manual).",
     nullptr},
    {"client.expiry", Type::text, "auto", "auto|report|renew|renew_any", "",
     "Action on session loss: only report it (report), or also open a new session (renew). "
     "auto renews a session that nothing relies on. renew_any also accepts a new cluster id, as "
     "after a restore.",
     nullptr},
    {"client.reads", Type::text, "leader", "leader|nearest", "",
     "Send queries to the leader, or to the member with the shortest round-trip time. Both are "
     "linearizable.",
     nullptr},
    {"client.reads_from", Type::text, "", "", "",
     "Client address of the one member that answers all queries; overrides client.reads. Queries "
     "wait while that member is down.",
     check_advertise},
    {"client.cluster_id", Type::text, "", "", "",
     "Expected cluster id, 32 hexadecimal digits; other clusters are rejected. Empty: the first "
     "cluster reached.",
     check_cluster_id},
};

size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({row[j] + 1, row[j - 1] + 1, replaced});
    }
  }
  return row[b.size()];
}

}  // namespace

const char* type_name(Type type) {
  switch (type) {
    case Type::integer:
      return "int";
    case Type::boolean:
      return "bool";
    case Type::text:
      return "string";
    case Type::duration_ms:
      return "duration_ms";
    case Type::bytes:
      return "bytes";
  }
  return "";
}

std::span<const Setting> settings() { return kSettings; }

const Setting* find(std::string_view name) {
  for (const Setting& s : kSettings) {
    if (name == s.name) return &s;
  }
  return nullptr;
}

std::string_view nearest_name(std::string_view name) {
  if (name.size() > 100) return "";
  std::string_view best;
  size_t best_distance = std::max<size_t>(3, name.size() / 3) + 1;
  for (const Setting& s : kSettings) {
    size_t d = edit_distance(name, s.name);
    // A name without its group ("endpoints") is as near as a slip of one letter.
    std::string_view full = s.name;
    if (!name.empty() && full.size() > name.size() + 1 && full.ends_with(name) &&
        full[full.size() - name.size() - 1] == '.') {
      d = std::min<size_t>(d, 1);
    }
    if (d < best_distance) {
      best_distance = d;
      best = s.name;
    }
  }
  return best;
}

std::string settings_page() {
  std::string page =
      "# Settings\n\n"
      "Printed from the table in `src/config/settings.cpp`; a test compares the two.\n\n"
      "A setting is given by `raftcs_config_set`, by `--set NAME=VALUE` of the programs, or in a "
      "TOML file, where a\ntable `[client.request]` with the key `timeout_ms` is the setting "
      "`client.request.timeout_ms`. Sizes may end in\n`KiB`, `MiB` or `GiB`.\n\n"
      "A relative path is resolved once, against the working directory: when a server starts, or "
      "a client is\ncreated. If that directory has a comma in its path, the files of "
      "`security.server_keys` stay relative.\n"
      "All paths do if the process may not search its parents; then do not change the "
      "directory.\n\n"
      "| name | type | default | range | unit | meaning |\n"
      "|---|---|---|---|---|---|\n";
  for (const Setting& s : kSettings) {
    std::string range = s.range;
    for (size_t at = range.find('|'); at != std::string::npos; at = range.find('|', at + 2)) {
      range.insert(at, "\\");
    }
    std::string value = *s.default_value ? "`" + std::string(s.default_value) + "`" : "";
    page += "| `" + std::string(s.name) + "` | " + type_name(s.type) + " | " + value + " | " +
            range + " | " + s.unit + " | " + s.text + " |\n";
  }
  return page +
         "\n## I/O threads\n\n"
         "One thread carries all traffic of a client connection, and encrypts it. So more "
         "`network.io_threads` help a\nserver with many busy connections and idle cores, but not a "
         "single client. Each takes two file descriptors. Traffic\nbetween members always has one "
         "thread of its own.\n\n"
         "- The default counts the cores of the CPU affinity, or the cgroup's CPU quota if that is "
         "lower. A server starts 2\n  threads from 4 cores, 3 from 6, and 4 from 8.\n"
         "- All clients and servers of a process share the threads. The first client that is "
         "created, or server that is\n  started, fixes their number until the last is destroyed.\n"
         "- With 0, a later client or server uses the threads that exist. Another number than "
         "theirs fails with\n  `INVALID_ARGUMENT`. So if your program creates a client before it "
         "starts a server, set the number on that client.\n"
         "\n## Settings of a service\n\n"
         "`services.NAME.KEY` passes a value to the state machine of the service `NAME` on this "
         "node, such as the size of\na cache. A deterministic service in C or C++ reads it through "
         "`RAFTCS_SETTINGS_EXTENSION`, in every execution\nmode. Members may have different "
         "values, so a value must not affect results.\n\n"
         "```toml\n[services.store]\ncache_bytes = \"512MiB\"\n```\n\n"
         "- A key has 1 to 128 letters, digits, `_` or `-`. A service has at most 128 keys.\n"
         "- A value is a string of at most 64 KiB, which the node neither interprets nor logs. "
         "A TOML integer becomes its\n  decimal digits. A float, date or time stays as you wrote "
         "it, without `_`.\n"
         "- A list is joined with commas, so `[\"\", \"\", \"lz4\"]` is `,,lz4`. An item with a "
         "comma, `[\"\"]`, a nested list\n  and an inline table are errors.\n"
         "- A change takes effect when the node restarts.\n"
         "- Settings belong to the name. They also apply to the trial of `raftcs service create`, "
         "and a renamed service gets\n  those of its new name.\n"
         "- The node logs a warning if no service has the name, or if the service cannot read "
         "settings: a table service, or one\n  in another language.\n";
}

}  // namespace raftcs::config
