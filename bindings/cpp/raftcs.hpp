// raftcs.hpp: the C API with C++ lifetimes, for programs that like exceptions.
//
// Header-only, C++17, nothing beyond the standard library and raftcs.h. Handles are move-only
// objects; failed calls throw raftcs::Error, which carries status and outcome. Events come out
// of a Queue; a Pump takes them and hands each to the callback or future of its operation, on
// whatever thread runs the pump.
//
// What must hold
//  1 Callbacks run on the thread that runs the Pump, never on a thread of the library.
//  2 A callback is in the pump's table before its call is made, as its event may come first.
//  3 A Pump outlives the Clients and Servers made with it; ~Client waits for the library to let
//    go, so it does not belong in a wakeup callback.
//  4 An event that was taken from the queue is handed on, whatever the handlers before it throw.
//  5 No retry here: the library sends again, and an Error's outcome is the whole truth.
#ifndef RAFTCS_HPP
#define RAFTCS_HPP

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <future>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

// g++ takes a function that has the name of a struct for shadowing.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#include "raftcs.h"
#pragma GCC diagnostic pop
#include "raftcs_detail/direct_read.hpp"

namespace raftcs {

using Milliseconds = std::chrono::milliseconds;

inline constexpr Milliseconds kForever{-1};

enum class Outcome : int32_t {
  kNone = RAFTCS_OUTCOME_NONE,
  kApplied = RAFTCS_OUTCOME_APPLIED,
  kNotApplied = RAFTCS_OUTCOME_NOT_APPLIED,
  kUnknown = RAFTCS_OUTCOME_UNKNOWN,
};

// A status that is not OK, with what it means for the command.
class Error : public std::runtime_error {
 public:
  Error(raftcs_status_t status, const std::string& text, Outcome outcome,
        Milliseconds retry_after = Milliseconds{0}, int32_t app_code = 0)
      : std::runtime_error(std::string(raftcs_status_name(status)) + ": " + text),
        status_(status),
        outcome_(outcome),
        retry_after_(retry_after),
        app_code_(app_code) {}
  explicit Error(raftcs_status_t status)
      : Error(status, raftcs_status_text(status),
              static_cast<Outcome>(raftcs_status_outcome(status))) {}

  raftcs_status_t status() const noexcept { return status_; }
  Outcome outcome() const noexcept { return outcome_; }
  // The sentence without the name of the status, which what() begins with.
  std::string_view text() const noexcept {
    const std::string_view name = raftcs_status_name(status_);
    return std::string_view(what()).substr(name.size() + 2);
  }
  // With BUSY a hint, else 0.
  Milliseconds retry_after() const noexcept { return retry_after_; }
  // Refused::kOverQuota if the status is PLUGIN_FAILED because of the memory quota.
  int32_t app_code() const noexcept { return app_code_; }
  // May the command have happened?
  bool may_have_happened() const noexcept { return outcome_ == Outcome::kUnknown; }
  // May the same call succeed later without any change? Says nothing about what the first one did.
  bool retriable() const noexcept { return raftcs_status_is_retriable(status_) != 0; }
  // The call had no effect and never will, and the same call again may succeed.
  bool safe_to_retry() const noexcept { return outcome_ == Outcome::kNotApplied && retriable(); }
  bool fatal() const noexcept { return raftcs_status_is_fatal(status_) != 0; }

 private:
  raftcs_status_t status_;
  Outcome outcome_;
  Milliseconds retry_after_;
  int32_t app_code_;
};

namespace detail {

// For calls whose status is not an event's: what is refused did not happen, also where the status
// means something else in an event (CLOSED). Only INTERNAL may come from behind the refusals.
inline void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  Outcome outcome = status == RAFTCS_ERR_INTERNAL ? Outcome::kUnknown : Outcome::kNotApplied;
  throw Error(status, raftcs_status_text(status), outcome);
}

// Takes the error object, if any, and throws for a status that is not OK. A reference, as the call
// that gives the status sets the error and arguments are evaluated in any order.
inline void check(raftcs_status_t status, raftcs_error_t* const& error) {
  if (status == RAFTCS_OK) return;
  std::string text = error != nullptr ? raftcs_error_text(error) : raftcs_status_text(status);
  raftcs_error_destroy(error);
  throw Error(status, text, static_cast<Outcome>(raftcs_status_outcome(status)));
}

// Refuses a library that is too old. A client, a server and a harness all begin with this check.
inline void check_library_version(uint32_t oldest_minor = 10, const char* who = "this program") {
  const uint32_t major = raftcs_version() >> 24, minor = raftcs_version() >> 16 & 255;
  if (major == RAFTCS_VERSION_MAJOR && minor >= oldest_minor) return;
  throw Error(RAFTCS_ERR_VERSION_MISMATCH,
              "libraftcs has version " + std::to_string(major) + "." + std::to_string(minor) +
                  "; " + who + " needs " + std::to_string(RAFTCS_VERSION_MAJOR) + "." +
                  std::to_string(oldest_minor) + " or a later minor",
              Outcome::kNotApplied);
}

template <auto destroy>
struct Destroy {
  template <class Handle>
  void operator()(Handle* handle) const noexcept {
    destroy(handle);
  }
};

template <class Handle, auto destroy>
using Owner = std::unique_ptr<Handle, Destroy<destroy>>;

}  // namespace detail

// ---- settings

class Config {
 public:
  // Until others are given, the servers that a client looks for are those of the variable
  // RAFTCS_ENDPOINTS.
  Config() : Config(nullptr) {
    const char* endpoints = std::getenv("RAFTCS_ENDPOINTS");
    if (endpoints != nullptr && *endpoints != '\0') set("client.endpoints", endpoints);
  }
  // Text alone is the addresses of servers: "host:7001,host2:7001".
  template <class Text,
            std::enable_if_t<std::is_convertible_v<const Text&, std::string_view>, int> = 0>
  Config(const Text& endpoints) : Config() {
    set("client.endpoints", std::string(std::string_view(endpoints)));
  }
  Config(std::initializer_list<std::pair<const char*, std::string>> values) : Config() {
    for (const auto& [name, value] : values) set(name, value);
  }
  // Without the servers of that variable.
  static Config defaults() { return Config(nullptr); }
  // The same settings, to change some of them.
  Config(const Config& other) {
    raftcs_config_t* made = nullptr;
    detail::check(raftcs_config_copy(other.handle(), &made));
    handle_.reset(made);
  }
  Config(Config&& other) noexcept = default;
  Config& operator=(Config other) noexcept {
    handle_ = std::move(other.handle_);
    return *this;
  }
  ~Config() = default;

  Config& set(const std::string& name, const std::string& value) {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_config_set(handle_.get(), name.c_str(), value.c_str(), &error), error);
    return *this;
  }
  Config& load(const std::string& path) {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_config_load_file(handle_.get(), path.c_str(), &error), error);
    return *this;
  }
  std::string get(const std::string& name) const {
    const char* value = nullptr;
    detail::check(raftcs_config_get(handle_.get(), name.c_str(), &value));
    return value;
  }
  const raftcs_config_t* handle() const noexcept { return handle_.get(); }

 private:
  friend class TestCluster;
  explicit Config(std::nullptr_t) {
    detail::check_library_version();
    raftcs_config_t* made = nullptr;
    detail::check(raftcs_config_create(&made));
    handle_.reset(made);
  }

  detail::Owner<raftcs_config_t, raftcs_config_destroy> handle_;
};

// ---- events

// One event; the views live as long as it does.
class Event {
 public:
  explicit Event(raftcs_event_t* handle) : handle_(handle) {
    info_.struct_size = sizeof info_;
    detail::check(raftcs_event_info(handle, &info_));
  }
  Event(Event&& other) noexcept
      : handle_(std::move(other.handle_)),
        info_(other.info_),
        told_(std::move(other.told_)),
        moves_(std::exchange(other.moves_, 0)) {
    if (moves_ > 0 && --moves_ == 0) give();
  }
  Event& operator=(Event&&) noexcept = default;

  int32_t kind() const noexcept { return info_.kind; }
  raftcs_status_t status() const noexcept { return info_.status; }
  bool ok() const noexcept { return info_.status == RAFTCS_OK; }
  Outcome outcome() const noexcept { return static_cast<Outcome>(info_.outcome); }
  // The state machine's code, 0 is success.
  int32_t app_code() const noexcept { return info_.app_code; }
  uint64_t tag() const noexcept { return info_.tag; }
  uint64_t op_id() const noexcept { return info_.op_id; }
  uint64_t index() const noexcept { return info_.index; }
  std::string_view text() const noexcept { return info_.text; }
  std::string_view data() const noexcept {
    return {static_cast<const char*>(info_.data), info_.data_len};
  }
  // The operation had no effect and never will, and the same call again may succeed.
  bool safe_to_retry() const noexcept { return raftcs_event_is_retriable(handle_.get()) != 0; }
  // Throws the Error of an operation that did not end well.
  const Event& check() const {
    if (!ok())
      throw Error(status(), info_.text, outcome(), Milliseconds{info_.retry_after_ms},
                  kind() == RAFTCS_EVENT_REPLY ? app_code() : 0);
    return *this;
  }
  const raftcs_event_t* handle() const noexcept { return handle_.get(); }

  // Whoever it is for has it now: an exported session does not name its command any more.
  void give() noexcept { raftcs_event_give(handle_.get()); }
  // It moves into a future, and to its owner when that one gets it out.
  void give_by_future(int moves = 2) noexcept { moves_ = moves; }

  // For raftcs_kv.hpp: an answer that goes to the client's own handler, as what the servers ask
  // does. `told` is what it says there.
  void make_request(std::shared_ptr<const void> told) noexcept {
    told_ = std::move(told);
    info_.kind = RAFTCS_EVENT_SERVER_REQUEST;
    info_.op_id = 0;  // there is nothing to acknowledge
  }
  const void* told() const noexcept { return told_.get(); }

 private:
  detail::Owner<raftcs_event_t, raftcs_event_destroy> handle_;
  raftcs_event_info_t info_{};
  std::shared_ptr<const void> told_;
  int moves_ = 0;  // until it is given; 0: somebody else says so
};

class Queue {
 public:
  // `flags`: raftcs_queue_flags.
  explicit Queue(uint32_t flags = 0) {
    raftcs_queue_options_t options{};
    options.struct_size = sizeof options;
    options.flags = flags;
    raftcs_queue_t* made = nullptr;
    detail::check(raftcs_queue_create(&options, &made));
    handle_.reset(made);
  }

  // The next event, or none after the time or an interrupt.
  std::optional<Event> next(Milliseconds timeout = kForever) {
    raftcs_event_t* event = nullptr;
    detail::check(raftcs_queue_next(handle_.get(), timeout.count(), &event));
    if (event == nullptr) return std::nullopt;
    return std::optional<Event>(std::in_place, event);
  }
  std::vector<Event> next_batch(Milliseconds timeout = kForever) {
    std::array<raftcs_event_t*, 64> handles{};
    std::vector<Event> events;
    events.reserve(handles.size());  // before the take, as memory may run out
    size_t count = 0;
    detail::check(raftcs_queue_next_batch(handle_.get(), timeout.count(), handles.data(),
                                          handles.size(), &count));
    for (size_t i = 0; i < count; ++i) events.emplace_back(handles[i]);
    return events;
  }
  void interrupt() noexcept { raftcs_queue_interrupt(handle_.get()); }
  // A descriptor to poll; the caller closes it and neither reads nor writes it.
  int open_fd(int32_t kind = RAFTCS_FD_DEFAULT) {
    int fd = -1;
    detail::check(raftcs_queue_open_fd(handle_.get(), kind, &fd));
    return fd;
  }
  size_t length() const noexcept { return raftcs_queue_length(handle_.get()); }
  raftcs_queue_t* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owner<raftcs_queue_t, raftcs_queue_destroy> handle_;
};

using EventHandler = std::function<void(Event)>;

// Takes the events of one queue and hands each to whom it belongs. One thread runs it (or an
// event loop calls drain() when fd() is readable); every other function is for any thread.
class Pump {
 public:
  // Hands on what comes within the time; true if there was something. What a handler throws comes
  // out; the events after it are handed on by the next call.
  bool run_once(Milliseconds timeout) {
    if (rest_.empty()) {
      rest_ = queue_.next_batch(timeout);
      std::reverse(rest_.begin(), rest_.end());
    }
    bool found = !rest_.empty();
    while (!rest_.empty()) {
      Event event = std::move(rest_.back());
      rest_.pop_back();
      const uint64_t tag = event.tag();
      hand_on(tag, std::move(event));
    }
    return found;
  }
  // The loop rule: until nothing is left. After an exception call it again: the descriptor does
  // not tell of events that were taken.
  void drain() {
    while (run_once(Milliseconds{0})) {
    }
  }
  // Until stop().
  void run() {
    while (!stopped_.load()) run_once(kForever);
  }
  void stop() {
    stopped_.store(true);
    queue_.interrupt();
  }
  int open_fd(int32_t kind = RAFTCS_FD_DEFAULT) { return queue_.open_fd(kind); }
  Queue& queue() noexcept { return queue_; }

  // A tag whose next event (`once`) or every event goes to the handler; `gives`: which then has it.
  uint64_t add(EventHandler handler, bool once, bool gives = true) {
    std::lock_guard lock(mutex_);
    uint64_t tag = ++last_tag_;
    entries_.emplace(tag, Entry{std::make_shared<EventHandler>(std::move(handler)), once, gives});
    return tag;
  }
  void remove(uint64_t tag) {
    // Dies after the lock: what the handler holds may be the last of another client of this pump.
    decltype(entries_)::node_type entry;
    std::lock_guard lock(mutex_);
    entry = entries_.extract(tag);
  }
  // Calls the tag's handler; for the thread that runs the pump.
  void hand_on(uint64_t tag, Event event) {
    const Entry entry = find(tag);
    if (entry.handler == nullptr || !*entry.handler) return;
    if (entry.gives) event.give();
    (*entry.handler)(std::move(event));
  }

 private:
  struct Entry {
    std::shared_ptr<EventHandler> handler;
    bool once = true;
    bool gives = true;
  };

  Entry find(uint64_t tag) {
    std::lock_guard lock(mutex_);
    auto found = entries_.find(tag);
    if (found == entries_.end()) return {};
    Entry entry = found->second;
    if (entry.once) entries_.erase(found);
    return entry;
  }

  Queue queue_{RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED};
  std::vector<Event> rest_;  // taken and not handed on, the next one last; of the running thread
  std::mutex mutex_;
  std::unordered_map<uint64_t, Entry> entries_;
  uint64_t last_tag_ = 0;
  std::atomic<bool> stopped_{false};
};

// A Pump with a thread that runs it.
class PumpThread {
 public:
  PumpThread() : thread_([this] { pump_.run(); }) {}
  ~PumpThread() {
    pump_.stop();
    thread_.join();
  }
  PumpThread(const PumpThread&) = delete;
  PumpThread& operator=(const PumpThread&) = delete;
  operator Pump&() noexcept { return pump_; }
  Pump* operator->() noexcept { return &pump_; }

 private:
  Pump pump_;
  std::thread thread_;
};

// ---- client

struct CallOptions {
  Milliseconds timeout{0};  // 0: the setting client.request.timeout_ms
  bool stale = false;       // queries: what the server that answers has applied
  // Commands: runs once under this name, whoever submits it; see raftcs_call_options in raftcs.h.
  std::string name{};
  std::optional<std::string> same{};  // what must be equal then, if not the whole command
  // Queries: with either of these the answer need not be linearizable, only no older than so long
  // and with all up to this index, which an event gave. Any server where that holds answers.
  Milliseconds max_age{0};
  uint64_t min_index = 0;
  std::string user{};  // for whom a gateway makes the call; needs a key with the role `vouch`
  bool repeat = false;  // watches: also give an equal result, after a write to what was read
  bool own_writes = false;  // queries: stale, but with all that replies and pushes have shown
};

// A durable session with a cluster. submit and query come as callback, future and blocking
// call; the first two need somebody to run the pump.
//
// The destructor ends the session, and what belongs to it, such as locks: it tells the cluster, for
// client.close_timeout_ms at most. It keeps a session that somebody may go on with: one that was
// exported or resumed.
class Client {
 public:
  // `on_event` gets what belongs to no operation: server requests, states, CLOSED.
  Client(const Config& config, Pump& pump, EventHandler on_event = {})
      : Client(&raftcs_client_create, config.handle(), pump, std::move(on_event)) {}
  // The servers are those of the variable RAFTCS_ENDPOINTS.
  explicit Client(Pump& pump, EventHandler on_event = {})
      : Client(Config(), pump, std::move(on_event)) {}
  Client(Client&& other) noexcept = default;
  Client& operator=(Client&&) = delete;
  ~Client() {
    if (handle_ == nullptr) return;
    raftcs_client_close(handle(), may_go_on_ ? 1 : 0);  // changes nothing after close()
    handle_.reset();
    pump_->remove(tag_);
  }

  // Again after SESSION_LOST: a new session.
  Client& open() {
    detail::check(raftcs_client_open(handle()));
    return *this;
  }
  Client& resume(std::string_view token) {
    detail::check(raftcs_client_resume(handle(), token.data(), token.size()));
    let_go_on();
    return *this;
  }
  // Throws why there is no session in time: NO_LEADER, UNREACHABLE, BUSY, TIMED_OUT.
  Client& wait_connected(Milliseconds timeout) {
    detail::check(raftcs_client_wait_connected(handle(), timeout.count()));
    return *this;
  }

  // The operation's number. Throws when the library does not accept it: no callback then.
  uint64_t submit(const std::string& service, std::string_view command, EventHandler done,
                  CallOptions options = {}) {
    return start(raftcs_client_submit, service, command, std::move(done), options);
  }
  uint64_t query(const std::string& service, std::string_view query, EventHandler done,
                 CallOptions options = {}) {
    return start(raftcs_client_query, service, query, std::move(done), options);
  }
  // The future throws the Error of an operation that did not end well.
  std::future<Event> submit(const std::string& service, std::string_view command,
                            CallOptions options = {}) {
    return start_future(raftcs_client_submit, service, command, options);
  }
  std::future<Event> query(const std::string& service, std::string_view query,
                           CallOptions options = {}) {
    return start_future(raftcs_client_query, service, query, options);
  }
  // These wait without the pump, and throw like the future.
  Event submit_wait(const std::string& service, std::string_view command,
                    CallOptions options = {}) {
    return checked(submit_event(service, command, options));
  }
  Event query_wait(const std::string& service, std::string_view query, CallOptions options = {}) {
    return checked(query_event(service, query, options));
  }
  // The JSON document of an administration verb; an empty endpoint is the leader.
  std::string admin_wait(const std::string& verb, const std::string& args_json = "{}",
                         const std::string& endpoint = "", CallOptions options = {}) {
    return std::string(admin_event(verb, args_json, endpoint, options).check().data());
  }
  // The same three for who looks at how it ended: an Error is thrown only when the library does not
  // accept the call, so that nothing was sent.
  Event submit_event(const std::string& service, std::string_view command,
                     CallOptions options = {}) {
    return ended(raftcs_client_submit_wait, service, command, options);
  }
  Event query_event(const std::string& service, std::string_view query, CallOptions options = {}) {
    return ended(raftcs_client_query_wait, service, query, options);
  }
  Event admin_event(const std::string& verb, const std::string& args_json = "{}",
                    const std::string& endpoint = "", CallOptions options = {}) {
    raftcs_call_options_t raw = raw_options(options);
    raftcs_event_t* event = nullptr;
    detail::check(raftcs_client_admin_wait(handle(), endpoint.empty() ? nullptr : endpoint.c_str(),
                                           verb.c_str(), args_json.c_str(), &raw, &event));
    return Event(event);
  }
  // With a callback, as submit() and query(): several servers can be asked at once.
  uint64_t admin(const std::string& verb, const std::string& args_json, const std::string& endpoint,
                 EventHandler done, CallOptions options = {}) {
    const auto call = [&](uint64_t tag, const raftcs_call_options_t* raw, uint64_t* op_id) {
      return raftcs_client_admin(handle(), endpoint.empty() ? nullptr : endpoint.c_str(), tag,
                                 verb.c_str(), args_json.c_str(), raw, op_id);
    };
    return start(call, std::move(done), options);
  }
  // False when the operation had ended.
  bool cancel(uint64_t op_id) { return raftcs_client_cancel(handle(), op_id) == RAFTCS_OK; }
  void ack(uint64_t request_id) { detail::check(raftcs_client_ack(handle(), request_id)); }

  raftcs_client_info_t info() const {
    raftcs_client_info_t info{};
    info.struct_size = sizeof info;
    detail::check(raftcs_client_info(handle(), &info));
    return info;
  }
  // Secret: who holds the token holds the session.
  std::string export_session() const {
    size_t length = 0;
    detail::check(raftcs_client_export_session(handle(), nullptr, 0, &length));
    let_go_on();
    for (size_t room = length + 256;; room *= 2) {
      std::string token(room, '\0');
      raftcs_status_t status = raftcs_client_export_session(handle(), token.data(), room, &length);
      if (status == RAFTCS_ERR_TOO_LARGE) continue;
      detail::check(status);
      token.resize(length);
      return token;
    }
  }
  // Starts to close, and does not wait for the end as the destructor does; the CLOSED event comes
  // last.
  void close(bool keep_session = false) {
    detail::check(raftcs_client_close(handle(), keep_session ? 1 : 0));
  }
  raftcs_client_t* handle() const noexcept { return handle_.get(); }
  Pump& pump() const noexcept { return *pump_; }
  uint64_t tag() const noexcept { return tag_; }  // of the client's own handler
  // For raftcs_kv.hpp: what all its objects share that use this client. One type only.
  template <class Shared>
  Shared& shared() const {
    std::lock_guard lock(*shared_mutex_);
    if (shared_ == nullptr) shared_ = std::make_shared<Shared>();
    return *static_cast<Shared*>(shared_.get());
  }

 private:
  using StartCall = raftcs_status_t (*)(raftcs_client_t*, const char*, uint64_t, const void*,
                                        size_t, const raftcs_call_options_t*, uint64_t*);
  using WaitCall = raftcs_status_t (*)(raftcs_client_t*, const char*, const void*, size_t,
                                       const raftcs_call_options_t*, raftcs_event_t**);

  friend class Server;
  template <class>
  friend class Proxy;
  template <class Create>
  Client(const Create& create, const raftcs_config_t* config, Pump& pump, EventHandler on_event)
      : pump_(&pump) {
    tag_ = pump.add(std::move(on_event), false);
    raftcs_client_t* made = nullptr;
    raftcs_error_t* error = nullptr;
    raftcs_status_t status = create(config, pump.queue().handle(), tag_, &made, &error);
    if (status != RAFTCS_OK) pump.remove(tag_);
    detail::check(status, error);
    handle_.reset(made);
  }

  void let_go_on() const {
    std::lock_guard lock(*shared_mutex_);
    may_go_on_ = true;
  }
  static Event checked(Event event) {
    event.check();
    return event;
  }
  static raftcs_call_options_t raw_options(const CallOptions& options) {
    if (std::char_traits<char>::length(options.name.c_str()) > 128)
      throw Error(RAFTCS_ERR_INVALID_ARGUMENT,
                  "an idempotency key has 1 to 128 bytes; "
                  "replace a longer one with its hash in hex",
                  Outcome::kNotApplied);
    raftcs_call_options_t raw{};
    raw.struct_size = sizeof raw;
    raw.timeout_ms = options.timeout.count();
    raw.consistency = options.stale ? RAFTCS_STALE : RAFTCS_LINEARIZABLE;
    if (options.own_writes) detail::check_library_version(11, "own_writes");
    if (options.own_writes) raw.consistency = RAFTCS_OWN_WRITES;
    if (!options.name.empty()) raw.name = options.name.c_str();
    if (options.same) raw.same = options.same->data();
    if (options.same) raw.same_len = options.same->size();
    if (!options.user.empty()) raw.user = options.user.c_str();
    // A NUL would shorten the name to that of another user. The library refuses an empty name.
    if (options.user.find('\0') != std::string::npos) raw.user = "";
    raw.max_age_ms = options.max_age.count();
    raw.min_index = options.min_index;
    return raw;
  }
  uint64_t start(StartCall call, const std::string& service, std::string_view bytes,
                 EventHandler done, const CallOptions& options, bool gives = true,
                 const char* declaration = nullptr) {
    const auto begin = [&](uint64_t tag, raftcs_call_options_t* raw, uint64_t* op_id) {
      raw->declaration = declaration;
      return call(handle(), service.c_str(), tag, bytes.data(), bytes.size(), raw, op_id);
    };
    return start(begin, std::move(done), options, gives);
  }
  template <class Call>
  uint64_t start(const Call& call, EventHandler done, const CallOptions& options,
                 bool gives = true) {
    raftcs_call_options_t raw = raw_options(options);
    uint64_t tag = pump_->add(std::move(done), true, gives);
    uint64_t op_id = 0;
    raftcs_status_t status = call(tag, &raw, &op_id);
    if (status == RAFTCS_OK) return op_id;
    pump_->remove(tag);
    throw Error(status, raftcs_status_text(status), Outcome::kNotApplied);
  }
  std::future<Event> start_future(StartCall call, const std::string& service,
                                  std::string_view bytes, const CallOptions& options) {
    // The future's state keeps the event of an error, so that tokens list the command until get().
    auto task = std::make_shared<std::packaged_task<Event(Event&)>>(
        [kept = std::optional<Event>()](Event& event) mutable {
          if (!event.ok()) kept.emplace(std::move(event)).check();
          event.give_by_future(3);  // out of this function too
          return std::move(event);
        });
    std::future<Event> future = task->get_future();
    auto settle = [task = std::move(task), exports = shared_mutex_](Event event) mutable {
      const std::lock_guard lock(*exports);  // An export after get() waits for the reset.
      (*task)(event);
      task.reset();
    };
    start(call, service, bytes, std::move(settle), options, false);
    return future;
  }
  Event ended(WaitCall call, const std::string& service, std::string_view bytes,
              const CallOptions& options, const char* declaration = nullptr) {
    raftcs_call_options_t raw = raw_options(options);
    raw.declaration = declaration;
    raftcs_event_t* made = nullptr;
    detail::check(call(handle(), service.c_str(), bytes.data(), bytes.size(), &raw, &made));
    return Event(made);
  }

  Pump* pump_;
  uint64_t tag_ = 0;
  mutable bool may_go_on_ = false;  // somebody else, with the session
  std::shared_ptr<std::mutex> shared_mutex_ = std::make_shared<std::mutex>();
  mutable std::shared_ptr<void> shared_;
  detail::Owner<raftcs_client_t, raftcs_client_destroy> handle_;
};

// ---- server

// A node of a cluster inside this process. The destructor stops it and waits.
class Server {
 public:
  using LeaderHandler = std::function<void(uint64_t term, bool leads)>;

  Server(const Config& config, Pump& pump, EventHandler on_event = {}) : pump_(&pump) {
    const auto route = [leader = on_leader_, other = std::move(on_event)](Event event) {
      if (event.kind() == RAFTCS_EVENT_LEADERSHIP && *leader)
        (*leader)(event.op_id(), event.app_code() != 0);
      else if (other)
        other(std::move(event));
    };
    tag_ = pump.add(route, false);
    raftcs_server_t* made = nullptr;
    raftcs_error_t* error = nullptr;
    raftcs_status_t status =
        raftcs_server_create(config.handle(), pump.queue().handle(), tag_, &made, &error);
    if (status != RAFTCS_OK) pump.remove(tag_);
    detail::check(status, error);
    handle_.reset(made);
  }
  Server(Server&& other) noexcept = default;
  Server& operator=(Server&&) = delete;
  ~Server() {
    if (handle_ == nullptr) return;
    handle_.reset();
    pump_->remove(tag_);
  }

  // An in-process state machine type (raftcs_plugin.h), before start.
  Server& register_sm(const raftcs_sm_type& type) {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_server_register_sm(handle(), &type, &error), error);
    return *this;
  }
  // With a context for `create`, and the version of the code: see raftcs_server_register_sm_with.
  Server& register_sm(const raftcs_sm_type& type, void* context, const char* version) {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_server_register_sm_with(handle(), &type, context, version, &error), error);
    return *this;
  }
  // The pump calls the handler when this node starts and stops leading. Set it once. This is not a
  // lock: a deposed leader learns of it late, so fence external work with the term.
  Server& on_leader(LeaderHandler handler) {
    if (*on_leader_ || !handler) throw Error(RAFTCS_ERR_BAD_STATE);
    *on_leader_ = std::move(handler);
    detail::check(raftcs_server_watch_leadership(handle()));
    return *this;
  }
  Server& start() {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_server_start(handle(), &error), error);
    return *this;
  }
  void stop() { detail::check(raftcs_server_stop(handle())); }
  // Reads again what may change while it serves, as the keys.
  void reload() {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_server_reload(handle(), &error), error);
  }
  // An administration verb at this node; the event's data is a JSON document.
  void admin(const std::string& verb, const std::string& args_json, EventHandler done) {
    uint64_t tag = pump_->add(std::move(done), true);
    raftcs_status_t status = raftcs_server_admin(handle(), tag, verb.c_str(), args_json.c_str());
    if (status != RAFTCS_OK) pump_->remove(tag);
    detail::check(status);
  }
  // Waits without the pump, and returns the JSON document.
  std::string admin_wait(const std::string& verb, const std::string& args_json = "{}") {
    raftcs_event_t* event = nullptr;
    detail::check(raftcs_server_admin_wait(handle(), verb.c_str(), args_json.c_str(), &event));
    return std::string(Event(event).check().data());
  }
  // Makes this node a voter of the cluster in server.join, with raftcs_join_flags. Safe to repeat.
  Server& join(Milliseconds timeout = Milliseconds{60'000}, uint32_t flags = 0) {
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_server_join(handle(), flags, timeout.count(), &error), error);
    return *this;
  }
  // An open client whose queries this node's replica answers; by default with the node's settings.
  Client client(EventHandler on_event = {}, const Config* config = nullptr) {
    const auto create = [this](auto... rest) { return raftcs_server_client(handle(), rest...); };
    const raftcs_config_t* settings = config != nullptr ? config->handle() : nullptr;
    return std::move(Client(create, settings, *pump_, std::move(on_event)).open());
  }
  // raftcs_server_read of the registered class T: returns reader(T&, const Query&), or rethrows.
  template <class T, class Reader>
  auto read(const std::string& service, Reader&& reader, const CallOptions& options = {}) {
    return detail::read_result<T>(reader, [&, raw = Client::raw_options(options)](auto&& run) {
      detail::check(detail::read<T>(handle(), service, raw, 0, run));
    });
  }
  // As read() with RAFTCS_CALL_NO_WAIT. False means BUSY: discard what the reader has produced.
  template <class T, class Reader>
  bool try_read(const std::string& service, Reader&& reader, const CallOptions& options = {}) {
    const raftcs_call_options_t raw = Client::raw_options(options);
    const auto status = detail::read<T>(handle(), service, raw, RAFTCS_CALL_NO_WAIT, reader);
    if (status != RAFTCS_ERR_BUSY) detail::check(status);
    return status == RAFTCS_OK;
  }
  // The event's index is the min_index for requests that arrived before this call.
  void read_barrier(const std::string& name, EventHandler done, const CallOptions& options = {}) {
    const raftcs_call_options_t raw = Client::raw_options(options);
    const uint64_t tag = pump_->add(std::move(done), true);
    const raftcs_status_t status = raftcs_server_read_barrier(handle(), name.c_str(), tag, &raw);
    if (status != RAFTCS_OK) pump_->remove(tag);
    detail::check(status);
  }
  raftcs_server_info_t info() const {
    raftcs_server_info_t info{};
    info.struct_size = sizeof info;
    detail::check(raftcs_server_info(handle(), &info));
    return info;
  }
  raftcs_server_t* handle() const noexcept { return handle_.get(); }
  Pump& pump() const noexcept { return *pump_; }

 private:
  Pump* pump_;
  uint64_t tag_ = 0;
  std::shared_ptr<LeaderHandler> on_leader_ = std::make_shared<LeaderHandler>();
  detail::Owner<raftcs_server_t, raftcs_server_destroy> handle_;
};

}  // namespace raftcs

#endif
