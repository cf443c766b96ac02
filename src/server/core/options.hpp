// options.hpp: what a node is started with.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "base/uuid.hpp"
#include "config/moment.hpp"
#include "config/service_settings.hpp"
#include "isolated/options.hpp"
#include "plugin/library.hpp"
#include "server/core/bounds.hpp"
#include "storage/bounds.hpp"

namespace raftcs::server {

struct ClusterMember {
  NodeId id;
  std::string peer_address;
  std::string client_address;
  bool witness = false;  // it votes and keeps no data (raft/witness.cpp)
};

// The addresses at which other members and clients reach a node.
struct Place {
  std::string peer_address, client_address;
  bool operator==(const Place&) const = default;
};

// The settings security.*; start/security.hpp reads what they name.
struct SecurityFiles {
  std::string key;  // empty disables authentication
  std::string allow;
  std::string server_keys;
  bool asks = true;             // false: the node only uses its key with members that require one
  bool allows_keyless = false;  // also accept members that require no key
  bool is_open = false;         // the operator accepts that the node requires no keys

  bool is_done() const { return !key.empty() && !allows_keyless; }  // with the stage `done`
};

// The settings server.import*: a closed database that becomes a service of a new cluster.
struct Import {
  std::string source;  // empty: there is no import
  std::string service, type;
  std::string into;  // the source's path within the service's directory; may be empty
};

struct Options {
  std::string version, version_commit;  // the library version that is reported
  NodeId id;
  std::string data_dir;
  std::string client_listen = "tcp://127.0.0.1:7001";  // port 0 or * picks a free one
  std::string peer_listen = "tcp://127.0.0.1:7101";
  // Advertised to clients; default: from `cluster`, else the bound one.
  std::string client_advertise;
  std::string peer_advertise;
  // The next four fields are not settings. Earlier runs stored them
  // (start/advertised_addresses.hpp).
  Place other_place;                      // alternative addresses of this node; may be empty
  std::vector<std::string> left_clients;  // client addresses that are no longer advertised
  std::map<ServiceNum, plugin::Edition> known_libraries;  // core/library_record.hpp
  bool has_directories = false;                           // a service has its own directory
  std::string http_listen;  // HOST:PORT of metrics, probes and a page; empty: none
  std::string plugins_dir;  // empty: no plugins
  DurationNs query_timeout_ns = 60 * kNsPerSecond;  // limits a concurrent query
  uint64_t files_memory_bytes = 64 << 20;           // memory for one service's changed pages
  uint32_t query_workers_max = 4;                   // or query threads, of each service
  std::string build_id;                             // of embedded table services; may be empty
  bool protects_deployments = true;                 // else no code counts as identified
  bool holds_deployments = true;                    // else hazardous changes only get warnings
  bool waits_for_debugger = false;                  // a traced worker has no deadline
  isolated::Options isolated;                       // which plugins run out of process
  std::string cluster_name = "raftcs";              // part of a new cluster's identity
  std::vector<ClusterMember> cluster;  // empty in a new directory means a one-node cluster
  std::vector<std::string> join;       // client addresses of the cluster a new node is to join
  Uuid join_cluster;                   // its id (join.hpp), or that of a cluster that has called
  bool witness = false;                // for an empty directory; `cluster` decides for its members
  std::string restore;                 // a backup or archive to restore into an empty directory
  config::Moment restore_until;        // the point in the archive; by default its end
  Import import;

  SecurityFiles security;
  config::SettingsByService service_settings;

  DurationNs heartbeat_ns = 50 * kNsPerMs;
  DurationNs election_timeout_ns = 500 * kNsPerMs;
  DurationNs spare_interval_ns = 10 * kNsPerMs;
  uint64_t append_bytes_max = 1 << 20;
  uint64_t batch_bytes_max = 1 << 20;  // commands gathered into one entry
  uint32_t batch_commands_max = 4096;
  uint64_t uncommitted_bytes_max = 64 << 20;
  uint64_t segment_bytes = 64 << 20;
  bool direct_io = true;
  uint64_t disk_reserve_bytes = 32 << 20;  // below this much free space commands are refused
  bool heal_damage = true;    // recover corrupt data from other members; false: refuse to start
  std::string accepted_loss;  // names the truncation that a single node may start with
  uint64_t scrub_bytes_per_second = 1 << 20;         // the read rate of scrubbing; 0 disables it
  DurationNs scrub_period_ns = 3600 * kNsPerSecond;  // the interval between scrub passes
  bool reseed = false;                  // treat the data as corrupt; for a node that has diverged
  uint64_t snapshot_entries = 100'000;  // snapshot after this many entries ...
  uint64_t snapshot_log_bytes = 256 << 20;                              // ... or this much log
  bool snapshot_entries_grow = false, snapshot_log_bytes_grow = false;  // with the snapshot's size
  DurationNs snapshot_work_ns = 5 * kNsPerSecond;  // ... or this much work (replay_time.hpp)
  uint64_t trailing_entries = 1'024;
  std::optional<uint64_t> absent_bytes;  // nullopt: the size of the directories' checkpoints
  uint64_t payload_bytes_max = 1 << 20;
  uint64_t name_keep_ms = 24 * 3600 * 1000;  // retention of idempotency keys and their replies
  uint64_t frame_bytes_max = 64 << 20;
  uint32_t sessions_max = 100'000;
  uint32_t requests_per_session_max = 1'024;   // outstanding
  uint64_t inflight_bytes_max = 64 << 20;      // requests accepted and not yet answered
  DurationNs queue_delay_ns = 250 * kNsPerMs;  // target queueing delay; 0: unlimited
  uint32_t commands_per_second_max = 0;        // of one session; 0: any number
  uint32_t queries_per_second_max = 0;         // of one session; 0: any number
  uint32_t sessions_per_second_max = 0;        // opened at this node; 0: any number
  uint64_t session_timeout_ms_min = 1'000;
  uint64_t session_timeout_ms_max = 600'000;
  bool auto_services = true;  // a new cluster gets one service per state machine type found
  std::vector<std::string> first_services;  // only these; empty: all
  Bounds bounds;                            // not configurable
  LaneBounds lane_bounds;                   // not configurable
  storage::Bounds storage_bounds;
};

}  // namespace raftcs::server
