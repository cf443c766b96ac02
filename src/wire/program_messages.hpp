// program_messages.hpp: messages between a node and an out-of-process state machine
// (docs/extend/plugin-protocol.md).
//
// Each message is a msgpack array that begins with its name. The rest are its fields, listed once
// in fields(), which writes and reads them. Fields are only ever added at the end: a reader skips
// those that it does not know, and missing ones keep the defaults below.
//
// Strings and payloads are views: of the caller's memory when written, of the frame when read.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "raftcs_plugin.h"

namespace raftcs::wire {

constexpr uint32_t kProgramProtocol = 1;

using Texts = std::vector<std::pair<std::string_view, std::string_view>>;

// --- the program's first message  ---------------------------------------------------------------

enum ProgramCalls : uint32_t {  // optional functions that a type has
  kHasSessionStarted = 1,
  kHasSessionEnded = 2,
  kHasSessionPresence = 4,
  kHasTimer = 8,
  kHasLeap = 16,
  kHasSave = 32,
  kHasBeside = 64,
  kHasStreams = 128,  // knows unix:// addresses
  kHasQueries = 256,
  kHasLevel = 512,      // knows ProgramLevel; a node of release 0.10 requires it
  kHasSettings = 1024,  // passes ProgramCreate::settings on
};

struct ProgramType {
  std::string_view id;
  uint32_t calls = 0;  // ProgramCalls
  uint32_t flags = 0;  // raftcs_sm_flags
  uint32_t apply_version_min = 1, apply_version_max = 1;
  uint32_t snapshot_version_read_min = 1, snapshot_version_write = 1;
  uint64_t digest_kind = 0;
  uint32_t call_timeout_ms = 0;      // 0: the node's default
  std::string_view subscriptions{};  // as in raftcs_sm_type_t, like the next two
  int32_t retry_code = 0;
  std::string_view retry_prefix{};
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.text("id", v.id);
    io.number("calls", v.calls);
    io.number("flags", v.flags);
    io.number("apply_version_min", v.apply_version_min);
    io.number("apply_version_max", v.apply_version_max);
    io.number("snapshot_version_read_min", v.snapshot_version_read_min);
    io.number("snapshot_version_write", v.snapshot_version_write);
    io.number("digest_kind", v.digest_kind);
    io.number("call_timeout_ms", v.call_timeout_ms);
    io.text("subscriptions", v.subscriptions);
    io.number("retry_code", v.retry_code);
    io.data("retry_prefix", v.retry_prefix);
  }
};

struct ProgramHello {
  static constexpr char kName[] = "hello";
  uint32_t protocol = 0;
  std::string_view name, version;
  std::vector<ProgramType> types;
  std::string_view vendor, license;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("protocol", v.protocol);
    io.text("name", v.name);
    io.text("version", v.version);
    io.list("types", v.types);
    io.text("vendor", v.vendor);
    io.text("license", v.license);
  }
};

// --- calls by the node: each is answered by ProgramDone ------------------------------------------

// The location of the state files and the checkpoint to open, for types that use them.
struct ProgramFiles {
  std::string_view directory, prefix;  // empty: the host has no directory for them
  uint64_t index = 0, part = 0;
  uint64_t pages_in_memory = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.text("directory", v.directory);
    io.text("prefix", v.prefix);
    io.number("index", v.index);
    io.number("part", v.part);
    io.number("pages_in_memory", v.pages_in_memory);
  }
};

struct ProgramCreate {
  static constexpr char kName[] = "create";
  std::string_view type, service;
  uint32_t apply_version = 1;
  std::vector<ProgramFiles> files;  // one or none
  Texts settings{};                 // not written if there are none
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.text("type", v.type);
    io.text("service", v.service);
    io.number("apply_version", v.apply_version);
    io.list("files", v.files);
    if (!std::is_const_v<V> || !v.settings.empty()) io.texts("settings", v.settings);
  }
};

struct ProgramRestore {
  static constexpr char kName[] = "restore";
  uint32_t snapshot_version = 1;
  uint64_t index = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("snapshot_version", v.snapshot_version);
    io.number("index", v.index);
  }
};

// The last field of a call, which is written only for types with RAFTCS_SM_TIME_OF_DAY.
template <class V, class Io>
void unix_time_field(V& v, Io& io) {
  if (!std::is_const_v<V> || v.unix_time_ms != 0) io.number("unix_time_ms", v.unix_time_ms);
}

struct ProgramCommand {
  uint64_t index = 0, session = 0;
  std::string_view data;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("index", v.index);
    io.number("session", v.session);
    io.data("data", v.data);
  }
};

struct ProgramApply {
  static constexpr char kName[] = "apply";
  uint32_t apply_version = 1;
  int64_t time_ns = 0;
  std::vector<ProgramCommand> commands;
  int64_t unix_time_ms = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("apply_version", v.apply_version);
    io.number("time_ns", v.time_ns);
    io.list("commands", v.commands);
    unix_time_field(v, io);
  }
};

// Several queries, listed like commands. The program may answer only the first few.
struct ProgramQueries : ProgramApply {
  static constexpr char kName[] = "queries";
};

struct ProgramQuery {
  static constexpr char kName[] = "query";
  uint32_t apply_version = 1;
  int64_t time_ns = 0;
  uint64_t session = 0;
  std::string_view data;
  uint64_t timeout_ms = 0;  // on a query channel: the node stops waiting after this time
  int64_t unix_time_ms = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("apply_version", v.apply_version);
    io.number("time_ns", v.time_ns);
    io.number("session", v.session);
    io.data("data", v.data);
    io.number("timeout_ms", v.timeout_ms);
    unix_time_field(v, io);
  }
};

// Announces further channels at these addresses, whose queries run concurrently with all calls.
struct ProgramBeside {
  static constexpr char kName[] = "beside";
  std::vector<std::string_view> addresses;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.payloads("addresses", v.addresses);
  }
};

struct ProgramSessionEvent {
  uint32_t apply_version = 1;
  int64_t time_ns = 0;
  uint64_t session = 0;
  uint32_t connected = 0;
  Texts capabilities;
  int32_t end_reason = 0;
  std::vector<std::string_view> undelivered;
  uint64_t index = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("apply_version", v.apply_version);
    io.number("time_ns", v.time_ns);
    io.number("session", v.session);
    io.number("connected", v.connected);
    io.texts("capabilities", v.capabilities);
    io.number("end_reason", v.end_reason);
    io.payloads("undelivered", v.undelivered);
    io.number("index", v.index);
  }
};
struct ProgramSessionStarted : ProgramSessionEvent {
  static constexpr char kName[] = "session_started";
};
struct ProgramSessionEnded : ProgramSessionEvent {
  static constexpr char kName[] = "session_ended";
};
struct ProgramSessionPresence : ProgramSessionEvent {
  static constexpr char kName[] = "session_presence";
};

struct ProgramTimer {
  static constexpr char kName[] = "timer";
  uint32_t apply_version = 1;
  int64_t time_ns = 0;
  uint64_t index = 0;
  int64_t unix_time_ms = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("apply_version", v.apply_version);
    io.number("time_ns", v.time_ns);
    io.number("index", v.index);
    unix_time_field(v, io);
  }
};

struct ProgramLeap {  // done with UNSUPPORTED: the type has no monotonic counters
  static constexpr char kName[] = "leap";
  uint32_t apply_version = 1;
  uint64_t index = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("apply_version", v.apply_version);
    io.number("index", v.index);
  }
};

// The cluster's feature level. Sent only for types with state files, from rsm::kLevelFileCount on.
struct ProgramLevel {
  static constexpr char kName[] = "level";
  uint32_t level = 1;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("level", v.level);
  }
};

// The checkpoint that this snapshot references, and the latest that the node references durably.
struct ProgramState {
  uint64_t index = 0, part = 0, durable_index = 0, durable_part = 0;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("index", v.index);
    io.number("part", v.part);
    io.number("durable_index", v.durable_index);
    io.number("durable_part", v.durable_part);
  }
};

struct ProgramSnapshot {
  static constexpr char kName[] = "snapshot";
  std::vector<ProgramState> files;  // one or none
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.list("files", v.files);
  }
};

// Requests a snapshot of the current state, which the program writes to `address` concurrently with
// further calls.
struct ProgramSave {
  static constexpr char kName[] = "save";
  std::string_view address;
  std::vector<ProgramState> files;  // one or none
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.text("address", v.address);
    io.list("files", v.files);
  }
};

struct ProgramDigest {
  static constexpr char kName[] = "digest";
  template <class V, class Io>
  static void fields(V&, Io&) {}
};

// --- messages from the program during a call -----------------------------------------------------

struct ProgramReply {
  static constexpr char kName[] = "reply";  // answered by ProgramStatus
  uint32_t entry = 0;
  int32_t app_code = 0;
  std::string_view data;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("entry", v.entry);
    io.number("app_code", v.app_code);
    io.data("data", v.data);
  }
};

struct ProgramPush {
  static constexpr char kName[] = "push";  // answered by ProgramStatus
  uint64_t session = 0;
  std::string_view data;
  uint64_t ordinal = 0;  // among the pushes of the call; if given, ProgramCredit may answer
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("session", v.session);
    io.data("data", v.data);
    io.number("ordinal", v.ordinal);
  }
};

struct ProgramPost : ProgramPush {         // a push within the credit
  static constexpr char kName[] = "post";  // not answered
};

struct ProgramNextSession {
  static constexpr char kName[] = "next_session";  // answered by ProgramSessions
  uint64_t after = 0;
  std::string_view name, value;  // empty: any
  uint32_t count_max = 1;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("after", v.after);
    io.text("name", v.name);
    io.text("value", v.value);
    io.number("count_max", v.count_max);
  }
};

struct ProgramRead {                       // reads from the snapshot being restored
  static constexpr char kName[] = "read";  // answered by ProgramData
  template <class V, class Io>
  static void fields(V&, Io&) {}
};

struct ProgramWrite {                       // writes to the snapshot being taken
  static constexpr char kName[] = "write";  // answered by ProgramStatus
  std::string_view data;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.data("data", v.data);
  }
};

struct ProgramLog {
  static constexpr char kName[] = "log";  // not answered
  int32_t level = RAFTCS_LOG_INFO;
  std::string_view text;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("level", v.level);
    io.text("text", v.text);
  }
};

struct ProgramDone {
  static constexpr char kName[] = "done";
  int32_t status = RAFTCS_OK;
  std::vector<ProgramReply> replies;  // those not already sent as separate messages
  int64_t next_timer_ns = INT64_MAX;
  uint64_t digest = 0;
  std::string_view reason;   // a human-readable reason for a failure
  int32_t value_status = 0;  // whether next_timer_ns, or the digest asked for, is known
  uint32_t files_lost = 0;   // 1: the checkpoint's files are missing; 2: they are corrupt
  uint64_t files_bytes = 0, files_changed_bytes = 0;  // files::Sizes
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("status", v.status);
    io.list("replies", v.replies);
    io.timer("next_timer_ns", v.next_timer_ns);
    io.hash("digest", v.digest);
    io.text("reason", v.reason);
    io.number("value_status", v.value_status);
    io.number("files_lost", v.files_lost);
    io.number("files_bytes", v.files_bytes);
    io.number("files_changed_bytes", v.files_changed_bytes);
  }
};

// --- replies from the node -----------------------------------------------------------------------

struct ProgramStatus {
  static constexpr char kName[] = "status";
  int32_t status = RAFTCS_OK;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("status", v.status);
  }
};

struct ProgramCredit {
  static constexpr char kName[] = "credit";
  int32_t status = RAFTCS_OK;
  uint64_t pushes = 0, bytes = 0;  // this much can still be pushed in this call, to any sessions
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("status", v.status);
    io.number("pushes", v.pushes);
    io.number("bytes", v.bytes);
  }
};

struct ProgramData {
  static constexpr char kName[] = "data";
  std::string_view data;  // empty: the end
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.data("data", v.data);
  }
};

struct ProgramSession {
  uint64_t session = 0;
  uint32_t connected = 0;
  Texts capabilities;
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("session", v.session);
    io.number("connected", v.connected);
    io.texts("capabilities", v.capabilities);
  }
};

struct ProgramSessions {
  static constexpr char kName[] = "sessions";
  int32_t status = RAFTCS_OK;
  std::vector<ProgramSession> sessions;  // fewer than asked for: there are no more
  template <class V, class Io>
  static void fields(V& v, Io& io) {
    io.number("status", v.status);
    io.list("sessions", v.sessions);
  }
};

using ProgramMessage =
    std::variant<ProgramHello, ProgramCreate, ProgramRestore, ProgramApply, ProgramQuery,
                 ProgramSessionStarted, ProgramSessionEnded, ProgramSessionPresence, ProgramTimer,
                 ProgramLeap, ProgramSnapshot, ProgramSave, ProgramDigest, ProgramBeside,
                 ProgramReply, ProgramPush, ProgramNextSession, ProgramRead, ProgramWrite,
                 ProgramLog, ProgramDone, ProgramStatus, ProgramData, ProgramSessions,
                 ProgramQueries, ProgramPost, ProgramCredit, ProgramLevel>;

Bytes encode_program(const ProgramMessage& message);
// The message's views point into `frame`.
Result<ProgramMessage> decode_program(const Bytes& frame);

}  // namespace raftcs::wire
