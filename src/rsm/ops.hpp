// ops.hpp: what an ops entry of the log can say, and its bytes.
//
// An entry's payload is a sequence of operations, each `kind(u8) length(varint) body`,
// applied in order. Only what must be agreed is here (decision D4): sessions, commands,
// cumulative acknowledgements, who was heard of, services. Keep-alives, continues,
// queries and redelivery are not. An unknown kind stops applying (RC-08): a replica never
// guesses. The format is described in README.md; kinds are never renumbered.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/byte_io.hpp"
#include "base/bytes.hpp"
#include "base/holder.hpp"
#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "base/uuid.hpp"
#include "rsm/service_capabilities.hpp"
#include "rsm/table_quota.hpp"
#include "rsm/time_of_day.hpp"

namespace raftcs::rsm {

using Capabilities = std::vector<std::pair<std::string, std::string>>;  // sorted by name, unique

// The capability that names the key that opened a session. Servers add it, so it is in the log.
constexpr const char* kKeyCapability = "raftcs.key";

// The id of the session that stands for a bootstrap that still waits for an initial member.
Uuid bootstrap_session_id();

// Answered by SessionStarted. The same proof again gives the same session (idempotent
// create, SE-08); the leader chose the id.
struct CreateSession {
  Uuid id;
  Uuid proof;  // the client's secret; continuing the session takes it
  uint64_t timeout_ms = 0;
  Capabilities capabilities;
};
struct CloseSession {
  SessionNum session;
};
// Identifies a call that has several encodings. Two calls are the same if either half is equal, so
// a deployment that changes the meaning of the bytes cannot refuse an unchanged retry. The halves
// share the 64 bits that a key has always stored, and so they also match a key of a lower level.
struct CallFingerprint {
  uint32_t bytes = 0;   // the upper half of a hash of the call as it was sent
  uint32_t values = 0;  // the lower half of a hash of its arguments in their canonical form

  static CallFingerprint of(uint64_t bytes_hash, uint64_t values_hash) {
    return {static_cast<uint32_t>(bytes_hash >> 32), static_cast<uint32_t>(values_hash)};
  }
  uint64_t stored() const { return uint64_t{bytes} << 32 | values; }
  bool matches(uint64_t other) const {
    return bytes == other >> 32 || values == static_cast<uint32_t>(other);
  }
};
// Whose idempotency key a command has, in a cluster with access keys.
enum class KeyScope : uint8_t {  // stored: do not renumber
  owner = 0,
  securing = 1,  // a key is found with its owner or without any, and stored without
  secured = 2,   // a key is found with its owner or without any, and stored with the owner
};
// Makes a command run once, whoever sends it again (idempotency_keys.hpp).
struct CommandName {
  Bytes owner;  // the name of the key that it came with; empty where none are asked for
  Bytes name;
  uint64_t keep_ms = 0;  // how long its reply is known
  uint64_t same = 0;     // a hash of what must be equal when the name comes again; 0: the payload
  // These three require kLevelKeyMatching.
  KeyScope scope = KeyScope::owner;
  std::optional<CallFingerprint> fingerprint{};  // is stored instead of `same`; either may match
  // A hash of the vouched user's name. It is combined with the stored hash by XOR, so another
  // user's command does not match. A key that was stored without a user matches for any user.
  std::optional<uint64_t> user{};
};
struct Command {
  SessionNum session;
  RequestId id;
  RequestId lowest_pending;  // replies below it are collected and may be given up
  ServiceNum service;
  Bytes payload;
  std::shared_ptr<const CommandName> name{};  // null: it has none
  // These two require kLevelPipelining. The log ignores the command unless it has answered the
  // session's command `after`. A late command fails without running.
  RequestId after{};
  bool is_late = false;
};
struct Transaction;
// A command while it is applied. It owns nothing.
struct CommandView {
  SessionNum session;
  RequestId id;
  RequestId lowest_pending;
  ServiceNum service;
  std::span<const uint8_t> payload;
  const CommandName* name = nullptr;
  uint64_t digest = 0;  // of service and payload (SE-12)
  const Transaction* transaction = nullptr;  // its result, if it has run on the leader
  bool is_late = false;
};
// Frees the cached replies that idle clients have collected. Requires kLevelIdleReplies.
struct ReleaseReplies {
  std::vector<std::pair<SessionNum, RequestId>> lowest_pending;
};
struct Acknowledge {  // cumulative: server-started requests up to here are done
  SessionNum session;
  PushId up_to;
};
// The leader heard of these sessions since the touch before: replicated liveness, written a
// few times per session timeout and only for sessions without commands in between.
struct Touch {
  std::vector<SessionNum> sessions;
};
// The leader's proposal; a session ends only if, by the entry's time, it has been silent in
// the log for its timeout (D5). Otherwise the proposal has no effect.
struct Expire {
  std::vector<SessionNum> sessions;
};
// The table service that a new one continues (table_store/imported.hpp).
struct ExportedService {
  uint64_t id = 0;
  uint64_t head = 0;          // the number of its last transaction
  SessionNum next_session{};  // above all that it has seen
};
struct CreateService {
  std::string name;
  std::string type;            // id of a raftcs_sm_type_t
  uint32_t apply_version = 1;  // the behaviour it begins with (plugin ABI: apply_version)
  bool apart = false;          // on a lane of its own (decoupled_state.hpp)
  bool early_replies = false;  // requires `apart` and kLevelReplyModes
  bool tables = false;         // a table service; requires kLevelTables, and excludes `apart`
  std::optional<ServiceCapabilities> capabilities{};  // requires kLevelCapabilities
  std::optional<ExportedService> exported{};          // requires `tables` and kLevelImports
  bool has_directory = false;  // the result of a trial, and not stored; requires kLevelDirectories
};
// Raises the behaviour version of a service on every replica at the same entry. A replica whose
// plugin does not cover it stops there and says so (D10). Never lowers.
struct RaiseVersion {
  ServiceNum service;
  uint32_t apply_version = 0;
  // Requires kLevelCapabilities. They replace the service's, even if its version stays the same.
  std::optional<ServiceCapabilities> capabilities{};
};
// Another process takes the session. Has an effect only if its holder's generation is higher than
// that of the present one, so the order in the log decides between several (decision 0021).
struct TakeOver {
  SessionNum session;
  HolderId holder;
};
// Precedes a session's first write to a service, if keys are required. Every later leader can then
// tell whether the session may hold something that its key no longer allows.
struct NoteWriter {
  SessionNum session;
  ServiceNum service;
  std::string name;  // of the service at that time
};

// The leader's cluster time has reached the earliest timer of some service. Which timers run is
// decided by the entry's time (decision 0018); without one that is due it has no effect.
struct Tick {};
// The leader's clients came or went for longer than a moment: replicated, so that state machines
// can act on it. Written only while a service asks for it (decision 0019).
struct Presence {
  std::vector<SessionNum> connected;
  std::vector<SessionNum> gone;
};

// The operations that the log may hold. Who does not know one stops there, so the leader proposes
// those of a level only when it is in force, and raises it only when every member knows it.
struct RaiseLevel {
  uint32_t level = 0;  // never lowers
};
constexpr uint32_t kLevelServices = 2;  // what is below; snapshots have format 3
constexpr uint32_t kLevelNames = 3;     // commands with a name; snapshots have format 4
constexpr uint32_t kLevelWitness = 4;   // configurations with a witness; snapshots have format 5
constexpr uint32_t kLevelEarly = 5;     // replies that leave before their answers are in the log
constexpr uint32_t kLevelWriters = 6;   // Apart::writers; snapshots have format 6
constexpr uint32_t kLevelReplyModes = 6;  // Apart::early_until
constexpr uint32_t kLevelDigests = 7;     // snapshots have format 7, with Apart::logged
constexpr uint32_t kLevelSkips = 7;       // a skip keeps the pushes of timers and session hooks
constexpr uint32_t kLevelTables = 7;      // table services
constexpr uint32_t kLevelCapabilities = 7;  // service_capabilities.hpp
constexpr uint32_t kLevelOrder = 8;  // no command overtakes one that the reply cache has refused
constexpr uint32_t kLevelQuota = 8;  // the memory quota of table services
constexpr uint32_t kLevelArgumentNames = 8;  // wire/named_call.hpp
constexpr uint32_t kLevelUnusedKeys = 8;  // a table call that reaches no method uses up no key
constexpr uint32_t kLevelKeyRetention = 8;  // see kKeysScarcePercent
constexpr uint32_t kLevelDeployments = 8;  // recorded deployments, and schemas that also shrink
constexpr uint32_t kLevelImports = 8;      // of whole table services
constexpr uint32_t kLevelPausedTimers = 8;
constexpr uint32_t kLevelHeadFloor = 9;  // store::kHeadFloorKey
constexpr uint32_t kLevelPermissions = 9;  // NoteWriter
constexpr uint32_t kLevelDeadlines = 9;    // every member sheds late calls
constexpr uint32_t kLevelKeyStore = 9;     // key_store.hpp, and the MemoryBudget
constexpr uint32_t kLevelPipelining = 10;   // Command::after and Command::is_late
constexpr uint32_t kLevelIdleReplies = 10;  // ReleaseReplies, and kReplyAllowanceBytes
constexpr uint32_t kLevelTableUse = 10;     // Session::table_services; snapshots have format 10
constexpr uint32_t kLevelFeeds = 10;        // table_store/feed.hpp
constexpr uint32_t kLevelFileCount = 11;    // only existing state files count against their limit
constexpr uint32_t kLevelDirectories = 11;  // RAFTCS_SM_OWN_DIRECTORY
constexpr uint32_t kLevelQuotaShare = 11;   // QuotaShare::third
constexpr uint32_t kLevelLease = 11;        // configurations with a leader lease
constexpr uint32_t kLevelKeyMatching = 12;  // KeyScope, CallFingerprint and CommandName::user
constexpr uint32_t kLevelSecuredBackups = 12;  // backups have format 4 in a secured cluster
constexpr uint32_t kLevelSessionReads = 12;    // Transaction::relies_on_session
constexpr uint32_t kLevelFeedHistory = 13;     // each leadership gives a change feed a new id
constexpr uint32_t kLevelFloor = 12;  // no leader serves below it; every member applies all levels
constexpr uint32_t kLevelMax = 13;

// The codes with which a table service refuses a call before any method runs.
constexpr int32_t kNoSuchMethod = 1'000'001, kWrongArguments = 1'000'002;
// Tells a client that a table command has failed at the memory quota, and not in its method.
constexpr int32_t kOverQuota = 1'000'004;
// The code of a failed transaction that would have violated a unique index.
constexpr int32_t kFailedAsDuplicate = 1;
constexpr int32_t kFailedAsLate = 2;  // it has not run, because its deadline was near
constexpr int32_t kFailedAsLateCopy = 3;  // likewise, but its idempotency key may be in use
// Members tell the levels that they know as the versions of this type.
constexpr const char* kLevelType = "raftcs.level";

// Its state is gone, and its number is never given again.
struct DropService {
  ServiceNum service;
};
struct RenameService {
  ServiceNum service;
  std::string name;
};
struct SetReplyMode {  // of a decoupled service
  ServiceNum service;
  bool early_replies = false;
};

// A decoupled service continues under the engine of this plugin (server/core/engine_plan.hpp). Like
// a command, the change can be skipped until the log has its (empty) Answers.
struct ChangeEngine {
  ServiceNum service;
  uint32_t apply_version = 0;  // of the service at that time
  std::string plugin;          // the plugin's version string
};
struct EngineChange {  // one that has been applied
  Index at;
  uint32_t apply_version = 0;
  std::string plugin;
};
constexpr uint32_t kLevelEngines = 6;
constexpr size_t kEngineChangesMax = 1'000;  // in the life of a service
// The change in this entry of a backlog, where it is always the first operation.
std::optional<EngineChange> engine_change_of(Index at, const Bytes& work);

// What a service apart has made of its commands of an entry, as the leader's copy of it says. In
// parts, so that an entry of the log is no larger than members take.
struct Answers {
  ServiceNum service;
  Index entry;
  uint32_t part = 0;
  bool last = true;
  bool refused = false;  // in the place of answers: the commands are not run any more
  struct Reply {
    int32_t app_code = 0;
    Bytes data;
  };
  std::vector<Reply> replies;  // in the order of the commands
  struct Push {
    SessionNum session;
    Bytes payload;
  };
  std::vector<Push> pushes;
};

// What one call of a table service has done when it ran on the leader (table_ops.cpp).
struct Transaction {
  enum class Result : uint8_t {  // stored: do not renumber
    replied = 0,
    failed = 1,  // `reply` is the reason, and the idempotency key stays unused
    not_run = 2  // the leader took the command for a duplicate
  };
  ServiceNum service;
  uint64_t number = 0;  // one more than that of the transaction whose state it has read
  Command command{};    // without its payload; no session: a timer, a hook or a new schema
  uint64_t digest = 0;  // of the command
  Result result = Result::replied;
  int32_t app_code = 0;
  Bytes reply{};
  Bytes writes{};  // table_store/layout.hpp
  std::vector<Answers::Push> pushes{};
  bool relies_on_session = false;  // the method has read the number of the command's session

  void set_command(const Command& whole);
};

// Both require kLevelQuota.
struct SetQuota {
  QuotaSetting setting{};
  std::optional<QuotaShare> share{};  // from kLevelQuotaShare on; none: it stays
};
struct SetMemoryLimit {
  NodeId member{};
  uint64_t bytes = 0;  // 0: the member was removed
};

// Both require kLevelKeyStore.
struct SetMemoryBudget {
  MemoryBudget budget{};
};
struct SetKeyRetention {
  ServiceNum service{};
  uint64_t keep_ms = 0;  // also of stored keys; 0: new keys get the default again
  bool operator==(const SetKeyRetention&) const = default;
};

struct SetTimeOfDay {  // requires kLevelTimeOfDay
  TimeOfDay time{};
};

// Only in the work of a service apart, never in the log.
struct MeetSessions {
  struct Met {
    SessionNum session;
    bool connected = true;
    Capabilities capabilities;
    uint64_t pushes = 0;  // of the service, that it has not acknowledged
  };
  std::vector<Met> sessions;
  bool are_all = false;  // whoever else it knows has gone, and the numbers of pushes count
};
struct PartSession {
  SessionNum session;
  int32_t reason = 0;  // raftcs_session_end
};
struct TakePushes {  // so many of its pushes are acknowledged
  SessionNum session;
  uint64_t count = 0;
};
struct LeapNumbers {  // those that it gives go on there (Machine::leap)
  Index to;
};

using Op = std::variant<CreateSession, CloseSession, Command, Acknowledge, Touch, Expire,
                        CreateService, RaiseVersion, Tick, Presence, TakeOver, RaiseLevel,
                        DropService, RenameService, Answers, MeetSessions, PartSession, TakePushes,
                        LeapNumbers, SetReplyMode, ChangeEngine, Transaction, SetQuota,
                        SetMemoryLimit, NoteWriter, SetMemoryBudget, SetKeyRetention,
                        ReleaseReplies, SetTimeOfDay>;

// Appends operations to one payload. `command` takes the payload as a slice: this is the
// one copy a command's bytes make on a leader.
class OpsWriter {
 public:
  explicit OpsWriter(size_t reserve = 0) : out_(reserve) {}
  void add(const Op& op);
  void add(const Transaction& op);
  void add_command(SessionNum session, RequestId id, RequestId lowest_pending, ServiceNum service,
                   const void* payload, size_t size);
  size_t size() const { return out_.size(); }
  bool empty() const { return out_.size() == 0; }
  Bytes take() { return out_.take_bytes(); }
  // The same in no more memory than it needs; that of the writer is for what comes next.
  Bytes take_copy() {
    Bytes copy = Bytes::copy(out_.data(), out_.size());
    out_.clear();
    return copy;
  }

 private:
  void add_extended(const Command& op);

  ByteWriter out_;
  ByteWriter tail_;  // what follows the writes of the latest transaction
};

// Passes over one operation, and reads only these two fields. False: it is no transaction.
bool skim_transaction(ByteReader* in, ServiceNum* service, Bytes* writes);

// Walks a payload; slices share its owner. next() is false at the end or when the bytes are
// not what they should be: then failed() is true.
class OpsReader {
 public:
  explicit OpsReader(Bytes payload, size_t offset = 0);
  bool next(Op* op);
  // As next(), but quicker, for commands without a name: nearly all operations are. Gives those
  // that it has put into `room`, where it leaves names and digests alone. None: next() must be
  // asked.
  std::span<CommandView> next_plain(std::span<CommandView> room);
  // Likewise for a transaction, whose bytes then only borrow from the payload. False: next() must
  // be asked.
  bool next_transaction(Transaction* op);
  bool failed() const { return failed_; }
  // Offset of the next operation; after a failure, of the one that failed.
  size_t position() const { return base_ + (failed_ ? failed_at_ : in_.position()); }

 private:
  ByteReader in_;
  size_t base_ = 0;
  size_t failed_at_ = 0;
  bool failed_ = false;
};

}  // namespace raftcs::rsm
