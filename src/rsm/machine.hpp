// machine.hpp: the replicated state machine: sessions, exactly-once, services.
//
// Turns committed entries into effects on services and sessions, the same on every
// replica: everything that influences a decision is in here and in its snapshots (rule
// 10 of the catalogue): sessions with their last activity, cached replies and floors,
// undelivered pushes, services and their states. Pure but for the state machines it
// calls; no clock (entries carry time), no thread, no file.
//
// Exactly once (decision D6). (session, request id) -> cached reply. lowest_pending evicts
// below; an evicted duplicate is answered `evicted` and never run; a request of an unknown
// session is refused here and leaves nothing behind; the same id with another payload is
// `misuse` (SE-12). Refusals by the application are results and cached like any other.
//
// Threads: [apply lane], serial. A Snapshot may be written on another thread while apply
// goes on where all services allow it (RAFTCS_SM_CONCURRENT_SNAPSHOT).
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "raft/types.hpp"
#include "raftcs_plugin.h"
#include "rsm/backlog_entry.hpp"
#include "rsm/concurrent_queries.hpp"
#include "rsm/call_record.hpp"
#include "rsm/key_usage.hpp"
#include "rsm/legacy.hpp"
#include "rsm/ops.hpp"

namespace raftcs::store {
struct Version;
}  // namespace raftcs::store

namespace raftcs::rsm {

// The behaviour versions that this node has of a type.
struct TypeOffer {
  uint32_t min = 0, max = 0;  // 0: it does not have the type
  bool replaced = false;      // another file took the place of the loaded one: a restart may help
};

struct TypeNeeds {
  uint32_t apply_version = 0;                    // to behave so
  uint32_t snapshot_version = 0;                 // to read this format; 0: none
  const raftcs_sm_type_t* other_than = nullptr;  // which cannot go on
  bool are_met_by(const raftcs_sm_type_t& type) const {
    return &type != other_than && apply_version >= type.apply_version_min &&
           apply_version <= type.apply_version_max &&
           (snapshot_version == 0 || (snapshot_version >= type.snapshot_version_read_min &&
                                      snapshot_version <= type.snapshot_version_write));
  }
};

// The code behind a type.
struct TypeOrigin {
  std::string file, version;  // empty: of the program itself, not known
  uint64_t mark = 0;          // changes when another file takes its place
};

// Where state machine types come from (plugin/registry, tests).
class TypeSource {
 public:
  virtual ~TypeSource() = default;
  virtual const raftcs_sm_type_t* find(const std::string& type_id) = 0;  // nullptr: not here
  // For who cannot go on without them: looks for what is needed also in a file that took the place
  // of the loaded one. Gives the type as it is when there is no better one.
  virtual const raftcs_sm_type_t* find_for(const std::string& type_id, const TypeNeeds& /*needs*/) {
    return find(type_id);
  }
  // Why find() gives none of a type that is here; empty: it is not.
  virtual std::string why_none(const std::string& /*type_id*/) { return {}; }
  virtual TypeOffer offer(const std::string& type_id) {
    const raftcs_sm_type_t* type = find(type_id);
    if (type == nullptr) return {};
    return {type->apply_version_min, type->apply_version_max, false};
  }
  virtual TypeOrigin origin(const std::string& /*type_id*/) { return {}; }
  virtual CallRecord* calls() { return nullptr; }  // is told of calls into the types' instances
  virtual const raftcs_host_t* host() = 0;
};

// Equal on all nodes of a cluster: they decide who is refused. A restored machine goes on with
// the limits of the snapshot; nodes that began with different ones differ in state_hash().
struct Limits {
  // Ids a session may have open at once, from its floor: more than a client that resumes with an
  // old token leaves between its old and its new ids (client/connect.cpp).
  uint32_t replies_max = 65'536;
  uint64_t reply_bytes_max = 64 << 20;  // per session
  uint32_t pushes_max = 10'000;         // undelivered server-started requests per session
  uint64_t push_bytes_max = 64 << 20;   // per session
  uint32_t sessions_max = 1'000'000;    // servers admit fewer (limits.sessions)

  // From level kLevelServices on. No setting changes these two, so no snapshot has them.
  uint64_t all_reply_bytes_max = uint64_t{4} << 30;     // cached, of all sessions together
  uint64_t service_push_bytes_max = uint64_t{4} << 30;  // undelivered, of a service to all sessions

  // From level kLevelNames on; likewise.
  uint64_t names_max = 1'000'000;                // commands with a name that are known
  uint64_t name_bytes_max = uint64_t{512} << 20;  // of them and their replies
};

// The largest reply and push: any client can read so much, whatever the settings are.
constexpr uint64_t kAnswerBytesMax = 16 << 20;

enum class ReplyKind : uint8_t {
  applied = 1,
  duplicate = 2,        // applied before: the cached reply
  evicted = 3,          // applied before, reply given up; not run again
  unknown_session = 4,  // not applied
  misuse = 5,           // the id was used with another payload; not applied
  unknown_service = 6,  // not applied, and remembered: it stays so for this id
  // Not applied: the session must collect replies first. No final answer: nothing is kept of
  // it, and the same id runs when it comes again and there is room.
  too_many_replies = 7,
  service_stands = 8,  // not applied, and remembered: the decoupled service is stalled
  in_doubt = 9,        // given to a service apart that stands now: it may still run
  // Not applied, and remembered: ...
  name_misuse = 10,     // ... another command had the name
  too_many_names = 11,  // ... no further name can be known at the moment
  failed = 12,          // ... the method of a table service failed; `data` is the reason
};

// Why a reply is `unknown_service` or `misuse`. Only for the leader: neither hashed nor stored.
enum class RefusalCause : uint8_t {
  no_service,
  skipped,
  forgotten,  // a retry, which the reply cache answers
  // Misuse, or a retry whose service name has another number by now. A transaction lacks the
  // payload that decides this, so the leader proposes the plain command instead of answering.
  no_payload,
};

struct Reply {
  SessionNum session;
  RequestId id;
  ReplyKind kind = ReplyKind::applied;
  int32_t app_code = 0;
  Bytes data;
  Index index;         // of the entry that applied it (for a duplicate: the first time)
  ServiceNum apart{};  // the service apart that was given this very command
  uint64_t digest = 0;  // of the command
  RefusalCause cause = RefusalCause::no_service;
};

struct SessionStarted {
  SessionNum num;  // 0: refused, see `refused`
  Uuid id;
  Uuid proof;
  uint64_t timeout_ms = 0;
  Capabilities capabilities;
  bool existed = false;  // the proof had its session already
  std::string refused;   // why not (limit, invalid capabilities)
};
struct SessionEnded {
  SessionNum num;
  int32_t reason = 0;  // raftcs_session_end
};
struct Push {
  SessionNum session;
  PushId id;
  Bytes payload;
  LogTime created;
  ServiceNum service{};
};
struct PresenceChanged {
  SessionNum num;
  bool connected = false;
};
struct TakenOver {  // answers each TakeOver of a session that is there
  SessionNum session;
  HolderId holder;  // who holds it now
};
struct ServiceCreated {
  ServiceNum num;  // 0: refused
  std::string name;
  std::string type;
  std::string refused;
  bool existed = false;        // of this name and type, since an earlier operation
  uint32_t apply_version = 1;  // in force
  bool tables = false;
  std::optional<ServiceCapabilities> capabilities{};
  bool apart = false;
  std::shared_ptr<const std::atomic<uint64_t>> snapshot_bytes{};  // as in ServiceInfo
};
struct VersionRaised {  // answers each RaiseVersion of a service that is there
  ServiceNum service;
  uint32_t apply_version = 1;  // in force now, perhaps since an earlier operation
  Index index;                 // of the entry
  std::optional<ServiceCapabilities> capabilities{};  // likewise in force now
};
struct LevelRaised {  // answers each RaiseLevel
  uint32_t level = 1;
  Index index;
};
struct ServiceDropped {
  ServiceNum num;
  Index index;
};
struct ServiceRenamed {  // answers each RenameService of a service that is there
  ServiceNum num;
  std::string name;     // that it has now
  std::string refused;  // why it is not the one that was asked for
  Index index;
};

struct ReplyModeSet {  // answers each SetReplyMode of an existing service
  ServiceNum num;
  bool is_decoupled = false;  // otherwise nothing has changed
  Index index;
};

struct Asker {
  SessionNum session;
  RequestId id;
};
struct Work {  // for a service apart
  ServiceNum service;
  BacklogEntry entry;
  std::vector<Asker> askers{};  // of its commands
  bool early_replies = false;
};
struct AnswersTaken {
  ServiceNum service;
  Index entry;
  uint32_t part = 0;
  bool last = true;  // false for a skip from kLevelSkips on: the entry's pushes may still follow
  bool refused = false;
  uint64_t digest = 0;
  Index logged_at{};  // the entry that holds them, and its term
  Term term{};
};

enum class TransactionFate : uint8_t {
  accepted,  // or answered otherwise, and without writes that a later one may have read
  rejected,  // its command was answered otherwise, and its writes were discarded
  ignored    // its command has no answer
};
struct TransactionEnded {
  ServiceNum service;
  uint64_t number = 0;
  TransactionFate fate = TransactionFate::accepted;
  std::vector<SessionNum> full_sessions{};  // ignored, because these cannot take its pushes
  bool will_be_resent = false;              // its command was refused only for now
  SessionNum session{};                     // of its command
};
struct OrderedCommandEnded {  // a command with Command::after, outside a transaction
  SessionNum session;
  RequestId id;
  bool is_ignored = false;
};

// What one or more entries brought about, in order within each list.
struct ApplyOutput {
  std::vector<Reply> replies;
  std::vector<SessionStarted> sessions_started;
  std::vector<SessionEnded> sessions_ended;
  std::vector<Push> pushes;
  std::vector<ServiceCreated> services_created;
  std::vector<PresenceChanged> presence;
  uint64_t ticks = 0;  // Tick operations seen
  std::vector<TakenOver> takeovers;
  std::vector<NoteWriter> writers;
  std::vector<VersionRaised> versions_raised;
  std::vector<LevelRaised> levels_raised;
  std::vector<ServiceDropped> services_dropped;
  std::vector<ServiceRenamed> services_renamed;
  std::vector<ReplyModeSet> reply_modes_set;
  std::vector<Work> work;
  std::vector<AnswersTaken> answers_taken;
  std::vector<std::pair<ServiceNum, std::string>> written_keys;  // see store::list_key()
  std::vector<ServiceNum> refusals_in_vain;  // their entry was not the next to be answered
  std::vector<TransactionEnded> transactions;
  std::vector<OrderedCommandEnded> ordered_commands;
  std::vector<std::pair<SessionNum, ServiceNum>> first_table_uses;
  std::vector<SessionNum> sessions_relied_on;  // each appears once in its life
  std::vector<TableQuota> quota_changes;  // the state after each
  std::vector<std::pair<SetKeyRetention, uint64_t>> retentions_set;  // with the keys that ended
  void clear();
};

// What a machine of one service apart has made of its work of an entry; none: it said nothing.
std::vector<Answers> answers_of(const ApplyOutput& out, ServiceNum service, Index entry);
Bytes without_commands(const Bytes& work);  // what remains of a skipped entry
// Equal for answers that are equal.
uint64_t digest_of(const Answers& answers);

struct SessionInfo {
  SessionNum num;
  Uuid id;
  Uuid proof;
  HolderId holder;
  uint64_t timeout_ms = 0;
  LogTime created;
  LogTime last_active;
  bool connected = true;
  RequestId highest_request;  // highest id applied
  PushId last_push;           // highest id ever assigned
  PushId acked_push;          // everything up to here is acknowledged
  uint64_t replies_cached = 0;
  Capabilities capabilities;
  std::map<ServiceNum, std::string> writes_to{};  // see NoteWriter
  std::set<ServiceNum> table_services{};
  bool is_relied_on = false;
};
struct SilentSession {
  SessionNum num;
  DurationNs silent_ns = 0;  // cluster time since its last activity in the log
  bool operator==(const SilentSession&) const = default;
};
struct NamesView;  // idempotency_keys.hpp
struct NamesInfo {
  uint64_t count = 0, bytes = 0;  // of commands with a name, and their replies
  uint64_t used_percent = 0;      // of the nearer limit
  uint64_t bytes_max = 0;         // a limit of their number counts by their mean size
  std::vector<KeyUsage> services{};  // from kLevelKeyStore on
};
struct SessionBytes {
  uint64_t replies = 0, pushes = 0;
};
// At level 8, from here on, a shorter retention also applies to stored keys. Logs depend on this.
constexpr uint64_t kKeysScarcePercent = 80;
struct ServiceInfo {
  ServiceNum num;
  std::string name;
  std::string type;
  uint32_t apply_version = 1;
  bool apart = false;
  bool stands = false;  // apart, and does not answer
  bool early_replies = false;
  bool tables = false;
  std::optional<ServiceCapabilities> capabilities{};  // as the log has recorded them
  std::shared_ptr<const std::atomic<uint64_t>> snapshot_bytes{};  // see Service; may be null

  bool has(ServiceCapabilities::Flag flag) const {
    return (capabilities ? *capabilities : legacy::capabilities(type)).has(flag);
  }
};
using TableVersions = std::vector<std::pair<ServiceNum, std::shared_ptr<const store::Version>>>;
struct TablesTrimmed {
  bool has_more = false;        // now, or once old pins are released
  bool needs_new_pins = false;  // the latest TableVersions keep memory that could be freed
};

// From where a copy of a service apart begins.
struct Beginning {
  ServiceNum service;
  Index at;
  Bytes base;
  std::vector<BacklogEntry> work;
  Index answered;  // the log has what it said up to here
  std::vector<EngineChange> engines{};
  Index early_until{};
  // The logged replies to `work`, oldest first, without skips. Incomplete if the state comes from a
  // snapshot below kLevelDigests.
  std::vector<AnswersTaken> logged{};
};

// Over the digests of all services. Only those of equal kind can be compared: the kind follows from
// those of the services, and is 0 where all of them have kind 0.
struct Digest {
  uint64_t value = 0;
  uint64_t kind = 0;
  bool operator==(const Digest&) const = default;
};

constexpr size_t kServicesMax = 4096;  // of a cluster

struct QueryResult {
  Status status;  // not OK: unknown service, or the state machine failed
  int32_t app_code = 0;
  Bytes data;
};

// Streams. write gives false to stop (cancelled, disk error); read gives 0 at the end and
// a status when the source failed.
using WriteFn = std::function<bool(const void* data, size_t size)>;
using ReadFn = std::function<Result<size_t>(void* out, size_t size)>;

class Snapshot {
 public:
  virtual ~Snapshot() = default;
  virtual Index index() const = 0;
  virtual Status write(const WriteFn& write) = 0;  // [snapshot lane] or [apply lane]
  virtual bool concurrent() const = 0;             // may be written beside apply
};

struct Service;

// A query for another thread. BUSY: it must be asked with Machine::query().
class QueryBeside {
 public:
  QueryBeside() = default;
  QueryBeside(std::shared_ptr<Beside> beside, std::shared_ptr<const Service> about, Bytes data,
              const raftcs_query_t& query)
      : beside_(std::move(beside)),
        about_(std::move(about)),
        data_(std::move(data)),
        query_(query) {}
  explicit operator bool() const { return beside_ != nullptr; }
  QueryResult operator()(const Patience& patience) const;

  // May be asked together with this one.
  bool goes_with(const QueryBeside& other) const { return beside_ == other.beside_; }
  size_t together_max() const { return beside_->together_max(); }
  // Those that go with each other; see Beside::query_all. Nothing: ask again.
  using Answered = std::function<void(size_t i, std::optional<QueryResult>&& result)>;
  static void run_all(std::span<const QueryBeside* const> all, const Patience& patience,
                      const Answered& answered);

 private:
  QueryResult with(const Status& status, QueryResult&& result) const;

  std::shared_ptr<Beside> beside_;
  std::shared_ptr<const Service> about_;  // for words: the instance may be gone by then
  Bytes data_;                            // of the query
  raftcs_query_t query_{};
};

class Machine {
 public:
  // alone: of one service apart, for its work.
  Machine(TypeSource& types, const Limits& limits, bool alone = false);
  ~Machine();

  // Applies the next entry (index == applied() + 1), appending to *out. On an error the
  // machine is halted at this entry: nothing after the failing operation has happened,
  // and the same entry may be given again when the cause is gone (a plugin that was
  // missing): it goes on with the failing operation (D10). After RAFTCS_ERR_PLUGIN_FAILED from
  // apply or a hook of a state machine its state is in doubt: every later apply, query and
  // begin_snapshot fails with the same sentence, until restore (RC-05).
  Status apply(const raft::Entry& entry, ApplyOutput* out);
  QueryResult query(ServiceNum service, SessionNum session, const Bytes& data);
  // The results of the first few queries, if the type answers several in one call. query() has to
  // run the next one, which may be one that fails.
  std::vector<QueryResult> query_batch(ServiceNum service,
                                       const std::vector<std::pair<SessionNum, Bytes>>& queries);
  // A query for another thread, beside further calls, on this state or a later one. Empty: the type
  // has no such queries.
  QueryBeside query_beside(ServiceNum service, SessionNum session, const Bytes& data) const;
  // For direct reads. The pointer keeps the instance alive. Null: the service offers none.
  std::shared_ptr<Readable> readable(ServiceNum service) const;
  QueryContext query_context(ServiceNum service) const;  // requires: the service exists
  // A decoupled service's machine hears of few entries, but its queries need the time of day of the
  // latest one. Requires: it has applied all its entries up to that time.
  void set_log_time(LogTime time);

  // What a leader asks before it proposes: an operation that fails is one that no replica gets
  // past. An operation of version 0 gets the lowest of the type here. Makes an instance and drops
  // it. NOT_FOUND: the type is not here.
  Status try_service(CreateService* op, bool makes_apart = false) const;
  TypeOffer offer(const std::string& type_id) const;

  Index applied() const;
  Term applied_term() const;
  LogTime time() const;  // of the last applied entry

  // A running hash over (index, operation, reply) since index 1: equal on replicas at equal
  // index; part of snapshots. The first alarm for nondeterminism (RC-08).
  uint64_t state_hash() const;
  // Of the services whose type offers one, at this moment; nothing: none does, or one failed. May
  // take as long as the plugins take.
  std::optional<Digest> digest() const;
  // The earliest cluster time at which a service wants its timer; LogTime::never(): none does.
  LogTime next_timer() const;
  // Does a service follow the presence of sessions?
  bool wants_presence() const;
  // Server-started requests for sessions that were not there.
  uint64_t pushes_dropped() const;

  std::optional<SessionInfo> session(SessionNum num) const;
  std::vector<SessionInfo> sessions() const;                       // ordered by number
  std::optional<SessionInfo> session_after(SessionNum num) const;  // the next higher number
  std::vector<ServiceInfo> services() const;                       // ordered by number
  bool services_changed() const;  // was one ever dropped or renamed?
  uint64_t services_made() const;  // ever, those that were dropped too
  uint32_t level() const;         // of operations (ops.hpp)
  NamesInfo names() const;
  SessionBytes session_bytes() const;
  NamesView idempotency_keys() const;
  const TableQuota& table_quota() const;
  // For tools that run the services apart themselves, on `work`: each of their commands has a reply
  // `in_doubt` at its place, and their logged replies only free idempotency keys.
  void replay();
  bool is_apart(ServiceNum service) const;
  bool has_tables(ServiceNum service) const;
  TableVersions pin_tables();  // of all table services; none while failed
  void pin_changed_tables(TableVersions* out);  // appends only those changed since its last call
  // The table services that the entries write, if applying them runs no code of a user, cannot
  // fail, and changes at most `rows_max` rows. Otherwise empty.
  std::vector<ServiceNum> quick_writers(std::span<const raft::Entry> entries,
                                        uint64_t rows_max) const;
  // For such entries, after the caller has released its pins of the writers. Appends new ones.
  void write_in_place(std::span<const ServiceNum> writers,
                      const std::function<void()>& apply_entries, TableVersions* out);
  // Bypasses the log, so it is only for the initial state of a new cluster. Requires: has_tables().
  Status put_table_row(ServiceNum service, std::string_view key, std::string_view value);
  bool may_need_trim() const;
  void advance_long_reads(uint64_t kept_bytes_max); // as that of Store, for all of them
  void advance_long_reads(const TableVersions& pinned, uint64_t kept_bytes_max);  // only for these
  TablesTrimmed trim_tables(); // as Store::trim(), for all of them
  std::vector<bool> forecast(const std::vector<Command>& commands) const;  // see forecast.hpp
  // Back to how it was made.
  void clear();
  // Of the services apart: all, or one.
  std::vector<Beginning> beginnings(ServiceNum only = {}) const;
  std::map<ServiceNum, Index> bases() const;  // likewise, where each begins
  // Its copy has done all of its work up to here, and the log has its answers.
  void advance(ServiceNum service, Index at, Bytes base, bool replaces = false);
  void set_backlog_store(BacklogStore* store);  // without one, backlogs stay in memory
  // What a snapshot of the service takes, counted up to about bytes_max.
  Result<uint64_t> state_bytes(ServiceNum num, uint64_t bytes_max) const;
  // Undelivered pushes of a session with ids above `after`, oldest first, bounded.
  // The first is given even if it alone is over bytes_max.
  std::vector<Push> pushes_after(SessionNum session, PushId after, size_t count_max,
                                 size_t bytes_max) const;
  // Sessions silent in the log for their timeout at `now`: what a leader may propose to expire.
  // Ordered by number.
  std::vector<SilentSession> silent_sessions(LogTime now, size_t count_max) const;

  // For a cluster that begins with old data: the log goes on behind this index, and so do the
  // numbers of sessions and those that services give. Gives the services whose type knows nothing
  // of that. Requires: applied() < to. On an error the machine is good for nothing but restore.
  // The services in `except` are not called, as if their type knew nothing of it.
  Result<std::vector<ServiceInfo>> leap(Index to, const std::vector<ServiceNum>& except = {});

  // BAD_STATE while halted in the middle of an entry. The snapshot may outlive the machine.
  Result<std::unique_ptr<Snapshot>> begin_snapshot();
  // Into a machine in any state: all or nothing (on an error the state before stays).
  Status restore(const ReadFn& read);
  // Makes room for a restore, which is then the only valid call. Each store is replaced by its
  // outline, which has the schema, the deployments and the settings, but no rows or timers. Returns
  // the outlines' pins. On an error nothing has changed.
  Result<TableVersions> drop_tables();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace raftcs::rsm
