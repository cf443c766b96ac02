// raftcs_plugin.hpp: a state machine as a C++ class. Header only; not part of the ABI.
//
// Derive from raftcs_sm::StateMachine, describe the type in a static kType, and name the class in
// RAFTCS_PLUGIN: the macro makes the C descriptor and the entry function. No exception leaves the
// plugin: each function catches what it throws, logs it and gives the host a status. If a command,
// timer or hook fails, the replica halts; with an inline service, the whole node stops applying
// (docs/extend/plugin-guide.md). So throw only for what must never happen; refusals are replies
// with an app_code.
//
//   class Sum : public raftcs_sm::StateMachine {
//    public:
//     static constexpr raftcs_sm::Type kType{.id = "org.example.sum"};
//     ...
//   };
//   RAFTCS_PLUGIN("sum", "1.0.0", "example.org", "MIT", Sum)
#ifndef RAFTCS_PLUGIN_HPP
#define RAFTCS_PLUGIN_HPP

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <exception>
#include <memory>
#include <new>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "raftcs_detail/retry_prefix.hpp"
#include "raftcs_plugin.h"

namespace raftcs_sm {

// Ends the call with this status.
class Error : public std::runtime_error {
 public:
  Error(raftcs_status_t status, const std::string& text)
      : std::runtime_error(text), status_(status) {}
  raftcs_status_t status() const { return status_; }

 private:
  raftcs_status_t status_;
};

struct Type {
  const char* id = nullptr;
  uint32_t flags = 0;  // raftcs_sm_flags
  uint32_t snapshot_version_write = 1;
  uint32_t snapshot_version_read_min = 1;
  uint32_t apply_version_min = 1;
  uint32_t apply_version_max = 1;
  bool timers = false;              // next_timer_ns and timer are called
  bool presence = false;            // session_presence is called
  uint32_t host_minor_required = 0; // older hosts refuse the plugin with a clear sentence
  uint64_t digest_kind = 0;         // another number when digest() is made another way
  bool leaps = false;               // leap is called
  uint32_t call_timeout_ms = 0;     // the longest that a call may take; 0: plugins.timeout_ms
  const char* subscriptions = nullptr;  // commands that the role `read` may send: "watch unwatch"
  int32_t retry_code = 0;               // such a reply does not use up an idempotency key,
  RetryPrefix retry_prefix = {};        // if its bytes begin with these
};

struct Command {
  uint64_t index;
  uint64_t session;
  int64_t time_ns;  // cluster time
  uint32_t apply_version;
  std::string_view data;
  int64_t unix_time_ms = 0;  // with RAFTCS_SM_TIME_OF_DAY, as in Query and Timer
};

struct Query {
  uint64_t session;  // 0: asked outside a session
  int64_t time_ns;
  uint32_t apply_version;
  std::string_view data;
  int64_t unix_time_ms = 0;
};

using Capabilities = std::vector<std::pair<std::string_view, std::string_view>>;

struct SessionEvent {
  uint64_t session;
  int64_t time_ns;
  int32_t end_reason;  // raftcs_session_end; 0 at the beginning
  Capabilities capabilities;
  std::vector<std::string_view> undelivered;  // dead letters of this service, oldest first
  bool connected = true;
  uint32_t apply_version = 0;  // 0: the host does not say (it is older than minor 1)
  uint64_t index = 0;          // of the log entry; 0: the host is older than minor 7
};

struct LiveSession {  // the views live as long as the call into the state machine
  uint64_t session;
  bool connected;
  Capabilities capabilities;
};

struct Timer {
  int64_t time_ns;
  uint32_t apply_version;
  uint64_t index = 0;  // of the log entry; 0: the host is older than minor 7
  int64_t unix_time_ms = 0;
};

template <class Call>
int64_t unix_time_ms_of(const Call& call) {
  return call.struct_size > offsetof(Call, unix_time_ms) ? call.unix_time_ms : 0;
}

inline Query query_of(const raftcs_query_t& q) {
  return {q.session, q.cluster_time_ns, q.apply_version,
          {static_cast<const char*>(q.data), q.len}, unix_time_ms_of(q)};
}

struct Leap {
  uint64_t index;  // above each that was ever given
  uint32_t apply_version;
};

// Where one command's or query's answer goes. The bytes are copied.
class Answer {
 public:
  Answer(const raftcs_sink_t* sink, uint32_t entry) : sink_(sink), entry_(entry) {}

  // A command's reply above 16 MiB is discarded: the command continues, and its client gets
  // EVICTED. Below feature level 12, this throws instead.
  void reply(int32_t app_code, std::string_view data = {}) {
    const raftcs_status_t s = sink_->reply(sink_, entry_, app_code, data.data(), data.size());
    if (s == RAFTCS_ERR_TOO_LARGE &&
        sink_->reply(sink_, entry_, RAFTCS_ERR_EVICTED, nullptr, 0) == RAFTCS_OK)
      return;
    if (s != RAFTCS_OK) throw Error(s, "the host did not take a reply");
  }
  // False: the session's window is full. (To a session that is gone: true, and dropped.)
  bool push(uint64_t session, std::string_view data) {
    const raftcs_status_t s = sink_->push(sink_, session, data.data(), data.size());
    if (s == RAFTCS_OK) return true;
    if (s == RAFTCS_ERR_BUSY || s == RAFTCS_ERR_TOO_LARGE) return false;
    throw Error(s, "the host did not take a push");
  }
  // The live sessions with a capability, by number; not in query. nullptr: of any name or value.
  template <class All = std::vector<LiveSession>>
  All sessions(const char* name = nullptr, const char* value = nullptr) const;

 private:
  const raftcs_sink_t* sink_;
  uint32_t entry_;
};

// The commands of one call. Members group them differently: that must not show in state or replies.
class CommandBatch {
 public:
  CommandBatch(const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink)
      : batch_(batch), sink_(sink) {}

  size_t size() const { return batch_->count; }
  Command command(size_t i) const {
    const auto* all = reinterpret_cast<const uint8_t*>(batch_->commands);
    const auto* c = reinterpret_cast<const raftcs_command_t*>(all + i * batch_->entry_stride);
    return {c->index, c->session, batch_->cluster_time_ns, batch_->apply_version,
            {static_cast<const char*>(c->data), c->len}, unix_time_ms_of(*batch_)};
  }
  Answer answer(size_t i) const { return Answer(sink_, static_cast<uint32_t>(i)); }

 private:
  const raftcs_apply_batch_t* batch_;
  const raftcs_sink_t* sink_;
};

// This and other functions here are templates only so that a plugin which does not use them, such
// as a table service, does not compile them.
template <class All = Capabilities>
All capabilities_of(uint32_t count, const char* const* names, const char* const* values) {
  All all;
  for (uint32_t i = 0; i < count; ++i) all.emplace_back(names[i], values[i]);
  return all;
}

template <class All>
All Answer::sessions(const char* name, const char* value) const {
  constexpr size_t kNeeded = offsetof(raftcs_sink_t, next_session) + sizeof sink_->next_session;
  if (sink_->struct_size < kNeeded)
    throw Error(RAFTCS_ERR_UNSUPPORTED, "the host is older than minor 1 of the plugin interface");
  All all;
  raftcs_live_session_t at{};
  at.struct_size = sizeof at;
  raftcs_status_t s = RAFTCS_OK;
  while ((s = sink_->next_session(sink_, at.session, name, value, &at)) == RAFTCS_OK)
    all.push_back({at.session, at.connected != 0,
                   capabilities_of(at.capability_count, at.capability_names,
                                   at.capability_values)});
  if (s != RAFTCS_ERR_NOT_FOUND) throw Error(s, "the host did not list the sessions");
  return all;
}

// Snapshot streams: little-endian, lengths before bytes. Failures throw Error.
class Writer {
 public:
  explicit Writer(const raftcs_writer_t* writer) : writer_(writer) {}
  void raw(const void* data, size_t size) {
    const raftcs_status_t s = writer_->write(writer_, data, size);
    if (s != RAFTCS_OK) throw Error(s, "the host stopped the snapshot");
  }
  void u64(uint64_t v) {
    uint8_t b[8];
    for (unsigned i = 0; i < 8; ++i) b[i] = static_cast<uint8_t>(v >> (8 * i));
    raw(b, sizeof b);
  }
  void bytes(std::string_view s) {
    u64(s.size());
    if (!s.empty()) raw(s.data(), s.size());
  }

 private:
  const raftcs_writer_t* writer_;
};

class Reader {
 public:
  explicit Reader(const raftcs_reader_t* reader) : reader_(reader) {}
  void raw(void* out, size_t size) {
    auto* p = static_cast<uint8_t*>(out);
    while (size > 0) {
      const size_t n = some(p, size);
      if (n == 0) throw Error(RAFTCS_ERR_CORRUPT, "the snapshot ends too early");
      p += n;
      size -= n;
    }
  }
  uint64_t u64() {
    uint8_t b[8];
    raw(b, sizeof b);
    uint64_t v = 0;
    for (unsigned i = 0; i < 8; ++i) v |= static_cast<uint64_t>(b[i]) << (8 * i);
    return v;
  }
  // Memory grows with the bytes that are really there.
  std::string bytes() {
    uint64_t left = u64();
    std::string out;
    while (left > 0) {
      const size_t at = out.size();
      const size_t n = left < kPiece ? static_cast<size_t>(left) : kPiece;
      out.resize(at + n);
      raw(&out[at], n);
      left -= n;
    }
    return out;
  }
  // To be called last: nothing may follow.
  void end() {
    uint8_t more;
    if (some(&more, 1) != 0) throw Error(RAFTCS_ERR_CORRUPT, "the snapshot goes on too long");
  }

 private:
  static constexpr size_t kPiece = 64 * 1024;
  size_t some(void* out, size_t size) {
    size_t n = 0;
    const raftcs_status_t s = reader_->read(reader_, out, size, &n);
    if (s != RAFTCS_OK) throw Error(s, "the host could not read the snapshot");
    return n;
  }
  const raftcs_reader_t* reader_;
};

// A point in time. With RAFTCS_SM_CONCURRENT_SNAPSHOT write() runs beside apply, so it must
// not look at the state machine.
class Snapshot {
 public:
  virtual ~Snapshot() = default;
  virtual void write(Writer& out) = 0;  // the bytes: a function of the state alone
};

// Files that follow the log (RAFTCS_FILES_EXTENSION). What cannot be read or written ends the call.
class File {
 public:
  File(const raftcs_files_t* files, uint32_t file) : files_(files), file_(file) {}

  // Gives fewer bytes only at the end of the file.
  size_t read(uint64_t offset, void* out, size_t size) const {
    size_t n = 0;
    check(files_->read(files_, file_, offset, out, size, &n));
    return n;
  }
  std::string read(uint64_t offset, size_t size) const {
    std::string bytes(size, '\0');
    bytes.resize(read(offset, bytes.data(), size));
    return bytes;
  }
  void write(uint64_t offset, std::string_view data) {
    check(files_->write(files_, file_, offset, data.data(), data.size()));
  }
  void truncate(uint64_t size) { check(files_->truncate(files_, file_, size)); }
  uint64_t size() const {
    uint64_t size = 0;
    check(files_->size(files_, file_, &size));
    return size;
  }
  void remove() { check(files_->remove(files_, file_)); }

 private:
  static void check(raftcs_status_t s) {
    if (s != RAFTCS_OK) throw Error(s, "a state file could not be used");
  }
  const raftcs_files_t* files_;
  uint32_t file_;
};

class Files {
 public:
  explicit Files(const raftcs_files_t* files) : files_(files) {
    if (files == nullptr) throw Error(RAFTCS_ERR_UNSUPPORTED, "the host has no files for it");
  }
  File open(const char* name) { return *open(name, true); }  // makes it if there is none
  std::optional<File> find(const char* name) { return open(name, false); }
  // undo makes all files as they were at the last mark, or at the beginning of the call.
  void mark() { (void)files_->mark(files_); }
  void undo() { (void)files_->undo(files_); }
  const raftcs_files_t* c() const { return files_; }

 private:
  std::optional<File> open(const char* name, bool create) {
    uint32_t file = 0;
    const raftcs_status_t s = files_->open(files_, name, create ? 1 : 0, &file);
    if (s == RAFTCS_ERR_NOT_FOUND && !create) return std::nullopt;
    if (s != RAFTCS_OK) throw Error(s, "a state file could not be opened");
    return File(files_, file);
  }
  const raftcs_files_t* files_;
};

class StateMachine {
 public:
  virtual ~StateMachine() = default;
  virtual void apply(const Command& command, Answer& answer) = 0;
  // For who can do several commands at once for less.
  virtual void apply_batch(const CommandBatch& batch) {
    for (size_t i = 0, n = batch.size(); i < n; ++i) {
      Answer answer = batch.answer(i);
      apply(batch.command(i), answer);
    }
  }
  virtual void query(const Query& query, Answer& answer) = 0;
  virtual void session_started(const SessionEvent&, Answer& /*pushes only*/) {}
  virtual void session_ended(const SessionEvent&, Answer& /*pushes only*/) {}
  // With Type::timers: the cluster time from which on timer() is wanted; a function of the state.
  virtual int64_t next_timer_ns() { return INT64_MAX; }
  virtual void timer(const Timer&, Answer& /*pushes only*/) {}
  // With Type::presence: event.connected says whether the client is there.
  virtual void session_presence(const SessionEvent&, Answer& /*pushes only*/) {}
  // With Type::leaps: the cluster begins with old data, so the numbers that this gives go on at
  // leap.index. Values may change, the form of the state may not (raftcs_leap_functions_t).
  virtual void leap(const Leap&) {}
  virtual std::unique_ptr<Snapshot> snapshot() = 0;
  virtual void restore(uint32_t snapshot_version, Reader& in) = 0;
  virtual uint64_t digest() { return 0; }  // called with RAFTCS_SM_HAS_DIGEST only

  void log(int32_t level, std::string_view text) const {
    if (host_ != nullptr) host_->log(host_, level, text.data(), text.size());
  }
  // The name of this instance, "orders"; not known yet in the constructor.
  const std::string& service() const { return service_; }
  void attach(const raftcs_host_t* host, const char* service = "") {
    host_ = host;
    service_ = service;
  }
  const raftcs_host_t* host() const { return host_; }
  uint32_t host_minor() const { return host_ != nullptr ? host_->abi_minor : 0; }
  raftcs_status_t* value_status() { return &value_status_; }

 private:
  const raftcs_host_t* host_ = nullptr;
  std::string service_;
  raftcs_status_t value_status_ = RAFTCS_OK;  // of the last next_timer_ns or digest
};

// Has its state in files of the host, with the flag RAFTCS_SM_ON_DISK in kType. snapshot() and
// restore() are for what it keeps elsewhere; mostly that is nothing.
class FilesMachine : public StateMachine {
 public:
  // The files are there, as they were at the last snapshot; not yet in the constructor.
  virtual void begin() {}
  Files files() const {
    return Files(static_cast<const raftcs_files_t*>(
        host()->extension(host(), RAFTCS_FILES_EXTENSION)));
  }
  std::unique_ptr<Snapshot> snapshot() override {
    struct Nothing final : Snapshot {
      void write(Writer&) override {}
    };
    return std::unique_ptr<Snapshot>(new Nothing);
  }
  void restore(uint32_t, Reader& in) override { in.end(); }
};

// Has its state in a storage engine of its own (RAFTCS_DIRECTORY_EXTENSION), with the flag
// RAFTCS_SM_OWN_DIRECTORY in kType. Hosts before minor 6 refuse its plugin.
//
// With RAFTCS_SM_CONCURRENT_QUERY, query() runs on several threads concurrently with all other
// calls. Nothing that it can reach in this header changes after begin().
class DirectoryMachine : public StateMachine {
 public:
  // The state at one point in time. write() and the destructor run concurrently with commands.
  class Checkpoint {
   public:
    virtual ~Checkpoint() = default;
    virtual void write(const std::string& directory) = 0;
  };

  // Opens the engine in directory(), which is empty or has the files of the last checkpoint.
  virtual void begin() = 0;
  // Fills the empty `directory` with the current state, between two commands. It may hard-link
  // files that never change, and must copy the others.
  virtual void checkpoint(const std::string& /*directory*/) {}
  // Takes the place of checkpoint() with RAFTCS_SM_CONCURRENT_SNAPSHOT. It should be quick.
  virtual std::unique_ptr<Checkpoint> begin_checkpoint() { return nullptr; }
  // Loads a snapshot that an earlier version of the type streamed into the empty engine.
  void restore(uint32_t, Reader&) override {
    throw Error(RAFTCS_ERR_UNSUPPORTED, "the snapshot is a stream; override restore to migrate it");
  }

  // These two work from begin() on, not yet in the constructor.
  const char* directory() const {
    const void* const own = host()->extension(host(), RAFTCS_DIRECTORY_EXTENSION);
    if (own == nullptr) throw Error(RAFTCS_ERR_UNSUPPORTED, "the host offers no directory");
    return static_cast<const raftcs_directory_t*>(own)->path;
  }
  // This node's value for the service. Members may differ, so it must not affect results.
  std::optional<std::string_view> setting(std::string_view name) const {
    const auto* all = static_cast<const raftcs_service_settings_t*>(
        host()->extension(host(), RAFTCS_SETTINGS_EXTENSION));
    for (uint32_t i = 0; all != nullptr && i < all->count; ++i)
      if (name == all->names[i]) return all->values[i];
    return std::nullopt;
  }

 private:
  std::unique_ptr<Snapshot> snapshot() final { return nullptr; }  // is not in the descriptor
};

namespace detail {

template <class F>
raftcs_status_t guard(const StateMachine* sm, const char* where, F&& call) noexcept {
  const char* what = "something that is no exception";
  raftcs_status_t status = RAFTCS_ERR_PLUGIN_FAILED;
  try {
    try {
      call();
      return RAFTCS_OK;
    } catch (const Error& e) {
      status = e.status() == RAFTCS_OK ? RAFTCS_ERR_PLUGIN_FAILED : e.status();
      if (sm && status != RAFTCS_ERR_CANCELLED)
        sm->log(RAFTCS_LOG_ERROR, std::string(where) + ": " + e.what());
    } catch (const std::bad_alloc&) {
      status = RAFTCS_ERR_NO_MEMORY;
    } catch (const std::exception& e) {
      if (sm) sm->log(RAFTCS_LOG_ERROR, std::string(where) + ": " + e.what());
    } catch (...) {
      if (sm) sm->log(RAFTCS_LOG_ERROR, std::string(where) + ": " + what);
    }
  } catch (...) {  // the logging itself had no memory
  }
  return status;
}

inline std::string_view view(const void* data, size_t size) {
  return {static_cast<const char*>(data), size};
}

template <class Event = SessionEvent>
Event event_of(const raftcs_session_event_t& e) {
  Event event{e.session, e.cluster_time_ns, e.end_reason, {}, {}};
  event.capabilities =
      capabilities_of(e.capability_count, e.capability_names, e.capability_values);
  for (uint32_t i = 0; i < e.undelivered_count; ++i)
    event.undelivered.push_back(view(e.undelivered[i], e.undelivered_len[i]));
  if (e.struct_size >= offsetof(raftcs_session_event_t, connected) + sizeof e.connected) {
    event.connected = e.connected != 0;
    event.apply_version = e.apply_version;
  }
  if (e.struct_size > offsetof(raftcs_session_event_t, index)) event.index = e.index;
  return event;
}

inline StateMachine* of(void* sm) { return static_cast<StateMachine*>(sm); }

// There is no instance yet that could say what its constructor threw.
template <class T>
std::unique_ptr<T> make(const raftcs_host_t* host) {
  try {
    return std::make_unique<T>();
  } catch (const std::exception& e) {
    const std::string text = std::string("create: ") + e.what();
    if (host != nullptr && host->log != nullptr)
      host->log(host, RAFTCS_LOG_ERROR, text.data(), text.size());
    throw;
  }
}
template <class T>
raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  return guard(nullptr, "create", [&] {
    auto sm = make<T>(host);
    sm->attach(host, args->service);
    if constexpr (std::is_base_of_v<FilesMachine, T>) sm->begin();
    if constexpr (std::is_base_of_v<DirectoryMachine, T>) {
      DirectoryMachine& engine = *sm;
      const raftcs_status_t status = guard(&engine, "begin", [&] { engine.begin(); });
      if (status != RAFTCS_OK) throw Error(status, "begin");
    }
    *out = static_cast<StateMachine*>(sm.release());
  });
}
inline void destroy(void* sm) { delete of(sm); }

template <class = void>
raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* b, const raftcs_sink_t* sink) {
  return guard(of(sm), "apply", [&] { of(sm)->apply_batch(CommandBatch(b, sink)); });
}
template <class = void>
raftcs_status_t query(void* sm, const raftcs_query_t* q, const raftcs_sink_t* sink) {
  return guard(of(sm), "query", [&] {
    Answer answer(sink, 0);
    of(sm)->query(query_of(*q), answer);
  });
}
template <class = void>
raftcs_status_t session_started(void* sm, const raftcs_session_event_t* e,
                                const raftcs_sink_t* sink) {
  return guard(of(sm), "session_started", [&] {
    Answer answer(sink, 0);
    of(sm)->session_started(event_of(*e), answer);
  });
}
template <class = void>
raftcs_status_t session_ended(void* sm, const raftcs_session_event_t* e,
                              const raftcs_sink_t* sink) {
  return guard(of(sm), "session_ended", [&] {
    Answer answer(sink, 0);
    of(sm)->session_ended(event_of(*e), answer);
  });
}
template <class = void>
raftcs_status_t session_presence(void* sm, const raftcs_session_event_t* e,
                                 const raftcs_sink_t* sink) {
  return guard(of(sm), "session_presence", [&] {
    Answer answer(sink, 0);
    of(sm)->session_presence(event_of(*e), answer);
  });
}
template <class = void>
int64_t next_timer_ns(void* sm) {
  int64_t at = INT64_MAX;
  *of(sm)->value_status() = guard(of(sm), "next_timer_ns", [&] { at = of(sm)->next_timer_ns(); });
  return at;
}
template <class = void>
raftcs_status_t timer(void* sm, const raftcs_timer_t* t, const raftcs_sink_t* sink) {
  return guard(of(sm), "timer", [&] {
    Answer answer(sink, 0);
    const uint64_t index = t->struct_size > offsetof(raftcs_timer_t, index) ? t->index : 0;
    of(sm)->timer({t->cluster_time_ns, t->apply_version, index, unix_time_ms_of(*t)}, answer);
  });
}
template <class = void>
raftcs_status_t snapshot_begin(void* sm, void** out) {
  return guard(of(sm), "snapshot_begin", [&] { *out = of(sm)->snapshot().release(); });
}
template <class = void>
raftcs_status_t snapshot_write(void* sm, void* snapshot, const raftcs_writer_t* writer) {
  return guard(of(sm), "snapshot_write", [&] {
    Writer out(writer);
    static_cast<Snapshot*>(snapshot)->write(out);
  });
}
inline void snapshot_end(void*, void* snapshot) { delete static_cast<Snapshot*>(snapshot); }
template <class = void>
raftcs_status_t restore(void* sm, const raftcs_snapshot_info_t* info,
                        const raftcs_reader_t* reader) {
  return guard(of(sm), "restore", [&] {
    Reader in(reader);
    of(sm)->restore(info->snapshot_version, in);
  });
}
// A host before minor 2 would compare it with digests of all kinds: it gets those of kind 0 only.
template <class T>
uint64_t digest(void* sm) {
  uint64_t value = 0;
  if (T::kType.digest_kind != 0 && of(sm)->host_minor() < 2) {
    *of(sm)->value_status() = RAFTCS_ERR_UNSUPPORTED;
    return value;
  }
  *of(sm)->value_status() = guard(of(sm), "digest", [&] { value = of(sm)->digest(); });
  return value;
}
template <class = void>
raftcs_status_t leap(void* sm, const raftcs_leap_t* to) {
  return guard(of(sm), "leap", [&] { of(sm)->leap({to->index, to->apply_version}); });
}

inline DirectoryMachine* engine_of(void* sm) { return static_cast<DirectoryMachine*>(of(sm)); }

template <class = void>
raftcs_status_t checkpoint_begin(void* sm, void** out) {
  return guard(of(sm), "begin_checkpoint", [&] {
    *out = engine_of(sm)->begin_checkpoint().release();
    if (*out == nullptr) throw Error(RAFTCS_ERR_PLUGIN_FAILED, "it returned null");
  });
}
template <class = void>
raftcs_status_t checkpoint_write(void* sm, void* begun, const char* directory) {
  return guard(of(sm), "checkpoint", [&] {
    if (begun == nullptr) return engine_of(sm)->checkpoint(directory);
    static_cast<DirectoryMachine::Checkpoint*>(begun)->write(directory);
  });
}
inline void checkpoint_end(void*, void* begun) {
  delete static_cast<DirectoryMachine::Checkpoint*>(begun);
}

// An override has another type than the inherited function, or is not accessible.
template <class Result, class... Arguments>
std::true_type is_inherited(Result (DirectoryMachine::*)(Arguments...));
template <class T, bool kConcurrent>
auto lacks_checkpoint(int)
    -> std::enable_if_t<!kConcurrent, decltype(is_inherited(&T::checkpoint))>;
template <class T, bool kConcurrent>
auto lacks_checkpoint(int)
    -> std::enable_if_t<kConcurrent, decltype(is_inherited(&T::begin_checkpoint))>;
template <class T, bool kConcurrent>
std::false_type lacks_checkpoint(long);

struct SnapshotFunctions {
  decltype(raftcs_sm_type_t::snapshot_begin) begin = nullptr;
  decltype(raftcs_sm_type_t::snapshot_write) write = nullptr;
  decltype(raftcs_sm_type_t::snapshot_end) end = nullptr;
};

template <class T>
constexpr SnapshotFunctions snapshot_functions() {
  constexpr bool kHasDirectory = (T::kType.flags & RAFTCS_SM_OWN_DIRECTORY) != 0;
  constexpr bool kConcurrent = (T::kType.flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) != 0;
  static_assert(kHasDirectory == std::is_base_of_v<DirectoryMachine, T>,
                "derive from DirectoryMachine and set RAFTCS_SM_OWN_DIRECTORY, or do neither");
  if constexpr (kHasDirectory) {
    static_assert(!decltype(lacks_checkpoint<T, kConcurrent>(0))::value,
                  "override checkpoint, or with RAFTCS_SM_CONCURRENT_SNAPSHOT begin_checkpoint");
    if (kConcurrent) return {&checkpoint_begin<>, nullptr, &checkpoint_end};
    return {};
  } else {
    return {&snapshot_begin<>, &snapshot_write<>, &snapshot_end};
  }
}

template <class T>
const void* extension(void* sm, const char* id) {
  if constexpr (std::is_base_of_v<DirectoryMachine, T>) {
    static constexpr raftcs_checkpoint_functions_t kCheckpoint = {
        sizeof(raftcs_checkpoint_functions_t), 0, &checkpoint_write<>};
    if (std::strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0) return &kCheckpoint;
  }
  static constexpr raftcs_leap_functions_t kLeap = {sizeof(raftcs_leap_functions_t), 0, &leap<>};
  if (T::kType.leaps && std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0) return &kLeap;
  return std::strcmp(id, RAFTCS_SM_STATUS_EXTENSION) == 0 ? of(sm)->value_status() : nullptr;
}

}  // namespace detail

// The C descriptor of a class; also for raftcs_server_register_sm. Hidden, however the plugin is
// built: else the static in it is a unique symbol, one for all plugins of a process that have a
// class of this name.
template <class T>
__attribute__((visibility("hidden"))) const raftcs_sm_type_t* type_of() {
  constexpr Type d = T::kType;
  constexpr detail::SnapshotFunctions snapshot = detail::snapshot_functions<T>();
  static const raftcs_sm_type_t type = {
      sizeof(raftcs_sm_type_t),
      d.flags,
      d.id,
      d.snapshot_version_write,
      d.snapshot_version_read_min,
      d.apply_version_min,
      d.apply_version_max,
      &detail::create<T>,
      &detail::destroy,
      &detail::apply<>,
      &detail::query<>,
      &detail::session_started<>,
      &detail::session_ended<>,
      snapshot.begin,
      snapshot.write,
      snapshot.end,
      &detail::restore<>,
      (d.flags & RAFTCS_SM_HAS_DIGEST) != 0 ? &detail::digest<T> : nullptr,
      &detail::extension<T>,
      d.timers ? &detail::next_timer_ns<> : nullptr,
      d.timers ? &detail::timer<> : nullptr,
      d.presence ? &detail::session_presence<> : nullptr,
      d.digest_kind,
      d.call_timeout_ms,
      d.subscriptions,
      d.retry_code,
      static_cast<uint32_t>(d.retry_prefix.size()),
      d.retry_prefix.data(),
      nullptr,
  };
  return &type;
}

namespace detail {

// A table service (raftcs_table_service.hpp) makes its own descriptor.
template <class T>
auto descriptor_of(int) -> decltype(T::table_type()) {
  return T::table_type();
}
template <class T>
const raftcs_sm_type_t* descriptor_of(long) {
  return type_of<T>();
}

}  // namespace detail

// For raftcs::Server::read: calls `read` with the instance, as a query is called.
template <class T, class Read>
raftcs_status_t read_instance(StateMachine* sm, const raftcs_query_t& query, Read& read) {
  return detail::guard(sm, "read", [&] { read(dynamic_cast<T&>(*sm), query_of(query)); });
}

template <class... Ts>
const raftcs_sm_type_t* type_at(uint32_t i) {
  const raftcs_sm_type_t* types[] = {detail::descriptor_of<Ts>(0)...};
  return i < sizeof...(Ts) ? types[i] : nullptr;
}
template <class... Ts>
constexpr uint32_t count_of() {
  return static_cast<uint32_t>(sizeof...(Ts));
}
template <class... Ts>
constexpr uint32_t host_minor_required() {
  uint32_t most = (std::is_base_of_v<DirectoryMachine, Ts> || ...) ? 6 : 0;
  if ((((Ts::kType.flags & RAFTCS_SM_TIME_OF_DAY) != 0) || ...)) most = 7;
  for (uint32_t minor : {Ts::kType.host_minor_required...}) most = minor > most ? minor : most;
  return most;
}

}  // namespace raftcs_sm

// Defines the entry function of a plugin that offers these classes (one at least).
#define RAFTCS_PLUGIN(name_, version_, vendor_, license_, ...)                                  \
  extern "C" RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {   \
    static const raftcs_plugin_entry_t entry = {sizeof(raftcs_plugin_entry_t),                  \
                                                RAFTCS_PLUGIN_MAGIC,                            \
                                                RAFTCS_PLUGIN_ABI_MINOR,                        \
                                                raftcs_sm::host_minor_required<__VA_ARGS__>(),  \
                                                RAFTCS_PLUGIN_TARGET_64LE,                      \
                                                raftcs_sm::count_of<__VA_ARGS__>(),             \
                                                name_,                                          \
                                                version_,                                       \
                                                vendor_,                                        \
                                                license_,                                       \
                                                &raftcs_sm::type_at<__VA_ARGS__>,               \
                                                nullptr,                                        \
                                                nullptr,                                        \
                                                nullptr};                                       \
    return &entry;                                                                              \
  }

#endif
