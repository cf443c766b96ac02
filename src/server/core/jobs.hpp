// jobs.hpp: what the core hands to its lanes and what comes back (decision D8).
//
// The core loop never waits for a disk or a state machine. It hands jobs to three lanes,
// each serial and first-in first-out: log (append and sync), apply (sessions and plugins),
// snapshot (whole-file work). Results come back as inputs. The same jobs are run by threads
// in a real node (server.cpp) and by the simulator in virtual time.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/deadline.hpp"
#include "net/server_sockets.hpp"
#include "plugin/library.hpp"
#include "raft/node.hpp"
#include "rsm/idempotency_keys.hpp"
#include "rsm/machine.hpp"
#include "rsm/ops.hpp"
#include "checkpoints/checkpoint_store.hpp"
#include "checkpoints/home.hpp"
#include "storage/backup_format.hpp"
#include "storage/data_dir.hpp"
#include "storage/divergence_mark.hpp"
#include "wire/check_codec.hpp"
#include "wire/client_messages.hpp"
#include "wire/offers_codec.hpp"
#include "wire/replica_codec.hpp"

namespace raftcs::server {

// --- log lane -------------------------------------------------------------------------
struct ReadLog {
  raft::Effects::ReadEntries entries;
  uint64_t token = 0;  // not 0: for a backup, and for no peer
};
struct LogWasRead {
  ReadLog asked;
  storage::EntriesRead read;
};
struct LogJob {
  std::optional<ReadLog> read;  // then it has nothing else, and waits for no other job
  uint64_t write_seq = 0;       // 0: nothing to write
  storage::WriteBatch batch;
  std::optional<Index> compact_to;
  bool list_segments = false;         // for scrubbing (scrub_plan.hpp)
  std::optional<uint64_t> ask_about;  // is this segment still part of the log? ...
  bool leave = false;                 // ... then nothing more is written to it
  bool measures_space = false;
};
struct LogDone {
  std::optional<LogWasRead> read;  // then it has nothing else
  uint64_t write_seq = 0;          // this and all before are durable
  Status status;          // NO_SPACE: nothing was written, the job is tried again; else: final
  uint64_t hard_seq = 0;  // with NO_SPACE: yet the hard state of the writes up to here is durable
  Status space;           // NO_SPACE: little is left (disk_space.cpp)
  uint64_t log_file_bytes = 0;
  uint64_t first_segment = 0;  // older ones are gone
  uint64_t open_segment = 0;   // with asked_about: is written to
  std::optional<std::vector<storage::ScrubTarget>> listed;
  std::optional<uint64_t> asked_about;
  DurationNs took_ns = 0;  // of all that was written at once; 0: not measured, here and below
  std::optional<uint64_t> free_bytes{};  // with measures_space
};

// --- apply lane -----------------------------------------------------------------------
struct QueryItem {
  net::ConnId conn = 0;
  wire::Channel channel = 0;
  uint64_t correlation = 0;
  ServiceNum service;
  SessionNum session;
  Bytes payload;
  Mono since;              // accepted
  Index min_index;         // that it is to see
  bool elsewhere = false;  // the leader answers it, if this member cannot
  uint64_t epoch = 0;      // of the decoupled replica that ran it (service_jobs.hpp)
  uint8_t failures = 0;    // weighs the instances that were lost while it ran
  uint64_t status_token = 0;  // not 0: no client has sent it (services/status_queries.hpp)
  ServiceNum budget{};        // whose admission budget pays for it; 0: the shared one
  Bytes user{};               // for whom the client vouches; empty: the caller
  wire::WatchStep watch{};
  Mono deadline = Mono::never();
  bool may_move = false;  // its client follows a redirection
  bool skips_clock = false;  // it is linearizable, but its time may be old (query_clock.hpp)
  uint64_t early_round = 0;  // not 0: it runs during this read round (early_queries.hpp)
  LogTime log_time{};        // of the entries that precede it at a decoupled service
};
struct ApplyEntries {
  std::vector<raft::Entry> entries;
};
struct ApplyRestore {  // from the published snapshot at meta.index
  raft::SnapshotMeta meta;
  uint64_t backlog_memory_bytes = 0;  // as in Bounds; 0: no limit
};
struct ApplyQueries {
  std::vector<QueryItem> items;
  bool as_calls = false;  // none runs beside the lane
};
struct ApplyFetchPushes {
  SessionNum session;
  PushId after;
  uint64_t epoch = 0;  // of the binding it is for
};
struct ApplyBeginSnapshot {
  raft::Membership membership;  // in force at the last entry handed over
};
struct ApplyFindSilent {
  LogTime now;
};
struct ApplyList {  // for administration
  enum class What { sessions, services } what = What::sessions;
  uint64_t token = 0;
  SessionNum after;     // of sessions one page: those with higher numbers
  size_t rows_max = 0;  // of it; 0: as many as a page takes
};
struct ApplyHash {  // of the state at an index that was handed over (comparison.cpp)
  NodeId asker;
  Index index;
};
// Services, before they are proposed. The driver looks for new plugin files first: without any
// service that is all it is for. Runs ahead of entries. One that is to run apart is made on the
// lane of service 0, so that a plugin that hangs holds up none.
struct ApplyTryServices {
  uint64_t token = 0;
  std::vector<rsm::CreateService> wanted;
  bool in_own_process = false;
};
struct ApplyMeasure {  // the state of a service, for who wants to drop it
  uint64_t token = 0;
  ServiceNum service;
};
struct ApplyFiles {  // state files that come from another member (transfers/files_receiver.hpp)
  uint64_t round = 0;
  std::optional<files::ReceivePlan> begins;  // then `data` is the list, and otherwise an answer
  Bytes data;
  uint64_t window_bytes = 0;  // how much may be requested and not received
  bool is_engine_corrupt = false;  // at the sender, so the copy may be corrupt too
};
struct ApplyAdvance {  // a decoupled service has a new checkpoint
  ServiceNum service;
  Index at;
  Bytes base;
  bool replaces = false;  // also one at the same index: another member's directory has arrived
};
struct ApplyBacklogLimit {  // of a service with its own directory (lanes/backlog_files.hpp)
  ServiceNum service;
  uint64_t memory_bytes = 0;  // 0: the service was dropped
};
struct ApplyFindOffers {  // of plugins: which versions are here? Likewise
  uint64_t token = 0;
  std::vector<std::string> types;
};
struct ApplyLookup {  // which of these commands to a table service would run?
  ServiceNum service;
  uint64_t epoch = 0;
  std::vector<rsm::Command> commands;
};
using ApplyJob = std::variant<ApplyEntries, ApplyRestore, ApplyQueries, ApplyFetchPushes,
                              ApplyBeginSnapshot, ApplyFindSilent, ApplyList, ApplyHash,
                              ApplyTryServices, ApplyMeasure, ApplyFindOffers, ApplyAdvance,
                              ApplyLookup, ApplyBacklogLimit>;

struct LookedUp {
  ServiceNum service;
  uint64_t epoch = 0;
  std::vector<bool> will_run;
};
struct HashFound {
  NodeId asker;
  wire::ReplicaHash replica;
};

struct QueryDone {
  QueryItem item;
  rsm::QueryResult result;
  Index applied;  // when it ran
  bool is_shed = false;

  static QueryDone too_late(QueryItem&& query) {
    return {std::move(query), {{RAFTCS_ERR_TIMED_OUT, std::string(kTooLateText)}, 0, {}}, {}, true};
  }
};
struct ReadBeside {  // a query that runs beside the lane
  QueryItem item;
  rsm::QueryBeside run;
};
struct PushesFetched {
  SessionNum session;
  uint64_t epoch = 0;
  PushId acked;  // everything up to here is acknowledged and gone
  std::vector<rsm::Push> pushes;
};
struct Restored {
  raft::SnapshotMeta meta;
  std::vector<rsm::SessionInfo> sessions;
  std::vector<rsm::ServiceInfo> services;
  uint64_t services_made = 0;  // ever
  bool services_changed = false;
  uint32_t level = 1;
  std::vector<rsm::Beginning> beginnings;
  rsm::TableQuota table_quota{};
};
struct SessionRow {
  SessionNum num;
  std::string json;  // an object that lacks "connected_here" and its end: the core knows that
};
struct Listed {
  uint64_t token = 0;
  std::vector<SessionRow> sessions;
  bool more = false;  // sessions than these
  std::vector<rsm::ServiceInfo> services;
};
struct ServicesTried {
  uint64_t token = 0;
  bool in_own_process = false;
  struct Tried {
    rsm::CreateService op;  // as it is to be proposed ...
    Status status;          // ... or why it must not be
  };
  std::vector<Tried> tried;
};
struct Measured {
  uint64_t token = 0;
  Status status;
  uint64_t bytes = 0;  // at least
  bool whole = true;   // no more than that
};
struct OffersFound {
  uint64_t token = 0;
  std::vector<wire::TypeOffer> types;
};
struct FilesTaken : files::CheckpointReceiver::State {
  uint64_t round = 0;
  Status status;
  std::vector<Bytes> asks;  // what is wanted next
};
// Of a service's state files, as its lane has them.
struct FilesState : files::Sizes {
  std::shared_ptr<const files::Activity> activity;  // of any thread; null: nobody has them open
  DurationNs pause_ns = 0;                          // of commands, when their last save began
  files::CheckpointKind kind = files::CheckpointKind::pages;
  std::string engine_marker{};  // the file's path, if the engine has reported corrupt data
  Status hard_links{};          // not OK: it needs them, and the file system has none
};
// What state machines want of the leader.
struct Wishes {
  LogTime next_timer = LogTime::never();
  bool presence = false;  // to hear of sessions that come and go
};
// The outcome of one or more jobs, in their order; every list is in order too.
struct ApplyDone {
  rsm::ApplyOutput output;
  std::vector<QueryDone> queries;
  std::vector<PushesFetched> pushes_fetched;
  std::optional<Restored> restored;
  std::vector<rsm::SilentSession> silent;
  bool silent_found = false;  // an ApplyFindSilent was done; its outcome is in `silent`
  std::vector<Listed> listed;
  std::vector<ServicesTried> services_tried;
  std::vector<Measured> measured;
  std::vector<OffersFound> offers_found;
  std::vector<QueryItem> apart_queries;  // of decoupled services
  std::vector<QueryItem> table_queries;
  std::vector<LookedUp> looked_up;
  std::map<ServiceNum, Status> backlog_writes;  // the last one of each service in this run
  rsm::TableVersions tables;  // at `applied`, of the services that have changed
  rsm::NamesView idempotency_keys;  // at `applied`, if one of `table_queries` begins an export
  std::vector<HashFound> hashes;               // none for an index that is too long ago
  std::shared_ptr<rsm::Snapshot> snapshot;     // to be written by the snapshot lane ...
  raft::SnapshotMeta snapshot_meta;            // ... under this description
  std::map<ServiceNum, Index> snapshot_bases;  // of the services apart in it
  DurationNs snapshot_pause_ns = 0;            // the part of took_ns that began it
  Status snapshot_failed;                      // not OK: none could be begun, and why
  Status halted;              // not OK: the lane stands at an entry it cannot apply, and why
  uint64_t result_bytes = 0;  // about what the answers and pushes in here take
  Index applied;
  LogTime applied_time;
  uint64_t state_hash = 0;                // at `applied`
  LogTime next_timer = LogTime::never();  // what the state machines want of time ...
  bool wants_presence = false;            // ... and of sessions, at `applied`
  DurationNs took_ns = 0;
  uint64_t pushes_dropped = 0;  // since index 1: to sessions that were not there
  rsm::NamesInfo names;
  rsm::SessionBytes session_bytes;
  // `tables` has outlines (Machine::drop_tables), and no row may be read until a restore.
  bool has_dropped_tables = false;
  bool awaits_memory = false;  // a restore waits for the readers of old tables

  bool is_blocked() const { return !halted.is_ok() || awaits_memory; }  // run again after a pause
};

// --- snapshot lane --------------------------------------------------------------------
struct SnapshotWrite {
  std::shared_ptr<rsm::Snapshot> snapshot;
  raft::SnapshotMeta meta;
};
struct SnapshotReadChunk {
  raft::Effects::ReadChunk read;
};
struct SnapshotWriteChunk {
  raft::Effects::WriteChunk write;
  std::map<ServiceNum, Index> staying;  // with the last one: see Replicas::staying()
  std::set<ServiceNum> fetched;         // likewise: services whose files came for this snapshot
};
struct ScrubRead {  // a slice: so many bytes at most, for others wait behind it
  storage::ScrubTarget target;
  uint64_t bytes = 0;
};
struct MarkReseed {  // the directory begins anew at its next start, or not
  bool on = true;
  uint64_t token = 0;  // of who waits
};
struct MarkDivergence {
  std::optional<storage::Divergence> divergence;  // none: remove the marker
};
struct StoreFence {  // core/read_fence.hpp
  NodeId leader;
  wire::PeerSkip consent;  // for the leader, once the fence is durable
};
struct UnmarkStaleFeeds {};  // storage/stale_feeds_mark.hpp
struct BackupRead {  // for a client (backup/backups.hpp)
  uint64_t token = 0;
  ServiceNum service;  // of its files alone, as they were at `index`; 0 bytes: which they are
  Index index;         // of the snapshot; 0: the newest is opened, and only its head is told
  uint64_t offset = 0;
  uint64_t bytes_max = 0;
  storage::BackupOrigin origin;
  bool with_libraries = false;  // the client reads format 3
  std::string engine_plugin;    // its version on this node
  uint64_t reader = 0;          // chosen by the client
  bool releases = false;        // the client reads no more
  bool is_raw = false;          // the client takes the data without base64
  files::ListFormat format = files::ListFormat::plain;
};
struct FilesRead {  // state files of a service apart, for another member
  uint64_t token = 0;
  ServiceNum service;
  files::CheckpointId id;
  Bytes ask;  // of a files::CheckpointReceiver; empty: the list
  uint64_t bytes_max = 1 << 20;
  files::ListFormat format = files::ListFormat::plain;
};
struct FilesScrub {  // state files are read again, from a page on
  ServiceNum service;
  files::CheckpointId id;
  files::ScrubCursor cursor;
  uint64_t bytes = 0;     // it ends with the page or block that reaches this number
  bool is_check = false;  // for scrubbing/directory_checks.hpp
};
struct FilesSweep {  // of services that are not there any more; also closes all state files
  std::set<ServiceNum> there;
  bool only_trash = false;  // of services with their own directory
  ServiceNum last{};        // the highest number that any service had then
};
using SnapshotJob =
    std::variant<SnapshotWrite, SnapshotReadChunk, SnapshotWriteChunk, ScrubRead, MarkReseed,
                 BackupRead, FilesRead, FilesScrub, FilesSweep, UnmarkStaleFeeds, MarkDivergence,
                 StoreFence>;

struct SnapshotWritten {
  Status status;
  Status storage;  // not OK: storage has stopped for good (S21), or tables are corrupt
  raft::SnapshotMeta meta;
  DurationNs took_ns = 0;
};
struct SnapshotChunkRead {
  raft::Effects::ReadChunk read;
  Status status;
  storage::DataDir::Chunk chunk;
  std::map<ServiceNum, Index> files;  // states that whoever gets the snapshot will ask for
};
struct SnapshotChunkWritten {
  NodeId from;
  raft::SnapshotMeta meta;
  Status status;
  Status storage;  // as above
  storage::DataDir::ChunkWritten written;
  // The snapshot is whole but for its last chunk, and names these states of files, which are not
  // here. So the chunk was not written: that comes when they are.
  std::map<ServiceNum, files::CheckpointId> lacks;
  std::optional<SnapshotWriteChunk> later;
};
struct Scrubbed {
  storage::ScrubSlice slice;
};
struct ReseedMarked {
  Status status;
  MarkReseed job;
};
struct DivergenceMarked {
  Status status;
};
struct FenceStored {
  Status status;
  StoreFence job;
};
struct StaleFeedsUnmarked {
  Status status;
};
struct BackupPart {
  uint64_t token = 0;
  Status status;
  std::string json;                   // the answer
  std::map<ServiceNum, Index> files;  // states that whoever reads it still needs
  enum class Step : uint8_t { first, middle, last } step = Step::middle;
  uint64_t reader = 0;
  ServiceNum unreadable;  // `status` is about its state files
};
struct FilesWereRead {
  uint64_t token = 0;
  Status status;
  Bytes data;
  uint64_t bytes_done = 0, bytes_all = 0;  // up to there, whoever asks has them
};
struct FilesScrubbed {
  FilesScrub next;
  uint64_t bytes = 0;
  Status status;  // CORRUPT: damaged, and which page
  bool is_over = false;
};
enum class FilesSwept : uint8_t { done, has_more_trash, failed };
using SnapshotDone = std::variant<SnapshotWritten, SnapshotChunkRead, SnapshotChunkWritten,
                                  Scrubbed, ReseedMarked, BackupPart, FilesWereRead, FilesScrubbed,
                                  FilesSwept, StaleFeedsUnmarked, DivergenceMarked, FenceStored>;

}  // namespace raftcs::server
