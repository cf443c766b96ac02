// effects.hpp: a node's environment and the effects it requests: frames to send, jobs to run.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/call_watch.hpp"
#include "server/core/info.hpp"
#include "server/core/service_jobs.hpp"
#include "server/core/table_jobs.hpp"
#include "storage/divergence_mark.hpp"
#include "storage/healing.hpp"
#include "sys/memory_limit.hpp"
#include "sys/process_stats.hpp"
#include "sys/random.hpp"

namespace raftcs::server {

struct PluginFile {  // for administration
  std::string file;
  std::string name;
  std::string version;
  std::vector<std::string> types;
  std::string error;             // why the file was refused
  std::string state = "loaded";  // or refused, replaced, gone: plugin/registry.hpp
  bool isolated = false;
  uint64_t mark = 0;          // rsm::TypeOrigin
  bool is_duplicate = false;  // it is refused because another file offers its type
};

// Log entries that an earlier process ran with other code of the same behaviour version.
struct ChangedCode {
  std::string type;
  Index after, through;
  bool has_crashed = false;  // the earlier process crashed
};

struct NodeEnvironment {
  sys::RandomSource* random = nullptr;                                   // session ids
  std::function<std::vector<PluginFile>()> list_plugins;                 // may be empty
  std::function<std::vector<net::UnconnectedPeer>()> unconnected_peers;  // may be empty
  // Returns whether new services of a state machine type are decoupled. May be empty.
  std::function<bool(const std::string& type)> runs_apart;
  std::function<int64_t()> wall_ms;               // the time of day; may be empty
  CallWatch* calls = nullptr;                     // may be null
  Index last_skipped;                             // the last entry with a skipped call
  std::optional<storage::Healing> healing;        // DataDir::healing()
  Status lost_end;                                // told_lost_end(), in damage.hpp
  bool has_stale_feeds = false;                   // storage/stale_feeds_mark.hpp
  bool is_secured = false;                        // storage/secured_mark.hpp
  bool has_had_peers = false;                     // storage/shared_mark.hpp
  std::optional<storage::Divergence> divergence;  // recorded by an earlier process
  // Wall time minus Mono, for the log's timestamps. May be empty.
  std::function<DurationNs()> wall_offset_ns;
  std::function<sys::ProcessStats()> process_stats;  // may be empty
  std::vector<ChangedCode> changed_code;
  std::set<std::string> readable_types;  // that the embedding program may read directly
  // Does the deterministic type declare the command as a subscription? May be empty.
  std::function<bool(const std::string& type, std::string_view command)> is_subscription;
  std::function<bool(const std::string& type)> is_typed;  // RAFTCS_SM_TYPED; may be empty
  // What this node's code for the type declares. May be empty.
  std::function<rsm::ServiceCapabilities(const std::string& type)> capabilities_of;
  // The files that have appeared in the plugins directory, and are not loaded. May be empty.
  std::function<std::vector<PluginFile>()> list_new_plugins;
  // The memory that this node may use; nullopt if that is unknown at the moment. May be empty.
  std::function<std::optional<uint64_t>()> memory_limit_bytes;
  // What this node may still map under `ulimit -v`; nullopt if that is unknown. May be empty.
  std::function<std::optional<uint64_t>()> free_address_space_bytes;
  // Of the limit that the pages of the tables would reach first. May be empty.
  std::function<std::optional<sys::MemoryUsage>()> resident_usage;
  std::function<std::optional<sys::MemoryUsage>()> memory_usage;  // may be empty
  std::function<uint64_t()> unsent_bytes;                         // to all clients; may be empty
  std::function<std::vector<WorkerProcess>()> list_workers;       // of table services; may be empty
  std::function<void(int pid)> kill_worker;                       // a listed one; may be empty
};

struct NodeEffects {
  struct ClientFrame {
    net::ConnId conn;
    Bytes frame;
  };
  struct PeerFrame {
    NodeId peer;
    Bytes frame;
  };
  struct PeerAddress {  // connect, reconnect, or (empty) disconnect
    NodeId peer;
    std::string address;
  };
  struct LogLine {
    int level;
    std::string text;
  };
  struct LocalReply {  // to admin() with this token
    uint64_t token;
    AdminResult result;
  };
  std::vector<PeerAddress> peer_addresses;  // before the frames
  std::vector<ClientFrame> client_frames;
  std::vector<PeerFrame> peer_frames;
  std::vector<LogJob> log;
  std::vector<ApplyJob> apply;
  // A caller is waiting for the committed entries to be applied. Otherwise applying may be deferred
  // briefly, to batch it.
  bool awaits_applied = false;
  struct DecoupledJob {
    ServiceNum service;
    ServiceJob job;
  };
  std::vector<DecoupledJob> apart;  // a service's first job starts its worker thread
  std::vector<WriteCheckpoint> checkpoints;
  std::vector<TableJob> tables;
  std::vector<SnapshotJob> snapshot;
  std::vector<LogLine> lines;
  std::vector<std::string> states;  // JSON, for the observer
  std::vector<LocalReply> local_replies;
  bool stopped = false;  // shutdown is complete; no further effects follow
};

}  // namespace raftcs::server
