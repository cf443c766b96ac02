// raftcs_service_classes.hpp: what both kinds of typed service share, and the deterministic kind.
//
// Used by raftcs_service.hpp and raftcs_table_service.hpp. Header only, C++20.
#ifndef RAFTCS_SERVICE_CLASSES_HPP
#define RAFTCS_SERVICE_CLASSES_HPP

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "raftcs_detail/call_encoding.hpp"
#include "raftcs_detail/signatures.hpp"
#include "raftcs_plugin.hpp"
#include "raftcs_tables.h"

namespace raftcs {

struct ServiceInfo {
  const char* id = nullptr;
  uint32_t version = 1;           // the highest behaviour version; since() raises it too
  uint32_t snapshot_version = 1;  // the format that write_snapshot writes
  bool compare = true;            // replicas compare a hash of the whole state
  bool early_replies = false;     // RAFTCS_SM_EARLY_REPLIES
  uint32_t timeout_ms = 0;        // of each call of a table service; 0: 2000
  const char* doc = nullptr;      // for the users of a table service
  // The commands that the role `read` may send: "watch unwatch".
  const char* subscriptions = "";
};

// A method throws it to refuse a call, before it changes anything. The typed client rethrows it.
class Refused : public std::runtime_error {
 public:
  static constexpr int32_t kCodeMax = 999'999;  // of a method's own codes, which start at 1
  static constexpr int32_t kNoSuchMethod = 1'000'001;
  static constexpr int32_t kWrongArguments = 1'000'002;
  static constexpr int32_t kBadResult = 1'000'003;  // the command has taken effect
  static constexpr int32_t kOverQuota = 1'000'004;  // not a refusal: see Error::app_code

  Refused(int32_t app_code, const std::string& text) : std::runtime_error(text), code_(app_code) {}
  int32_t code() const noexcept { return code_; }

 private:
  int32_t code_;
};

template <class T>
class Service;
template <class T>
class TableService;  // raftcs_table_service.hpp

namespace detail::typed {

inline constexpr int64_t kNsPerMs = 1'000'000;
inline constexpr int64_t kDeadlineMaxMs = 9'000'000'000'000;

[[noreturn, gnu::cold]] inline void throw_failed(raftcs_status_t status) {
  throw raftcs_sm::Error(status, joined({"the call has failed"}));
}

// False for a missing row or a full push window. After any other status the call has failed.
inline bool check_txn(raftcs_status_t status) {
  if (status == RAFTCS_OK || status == RAFTCS_ERR_NOT_FOUND || status == RAFTCS_ERR_BUSY)
    return status == RAFTCS_OK;
  throw_failed(status);
}

// Rounds up, so that a task is never early. A span such as hours::max() must not wrap around.
template <class Rep, class Period>
int64_t timer_ms(std::chrono::duration<Rep, Period> span) {
  const double ms = std::chrono::duration<Deferred<double, Rep>, std::milli>(span).count();
  if (std::isnan(ms)) throw std::invalid_argument("the time of a task is not a number");
  if (ms >= static_cast<double>(kDeadlineMaxMs)) return kDeadlineMaxMs;
  return ms <= 0 ? 0 : std::chrono::ceil<std::chrono::milliseconds>(span).count();
}

// When a task is due: after a delay, or at a time of day.
struct DelayOrTime {
  template <class Rep, class Period>
  DelayOrTime(std::chrono::duration<Rep, Period> delay)  // NOLINT(google-explicit-constructor)
      : clock(RAFTCS_TIMER_AFTER), ms(typed::timer_ms(delay)) {}
  template <class Duration>
  DelayOrTime(std::chrono::sys_time<Duration> time)  // NOLINT(google-explicit-constructor)
      : clock(RAFTCS_TIMER_AT), ms(typed::timer_ms(time.time_since_epoch())) {}

  int32_t clock;
  int64_t ms;
};

// The timers of a deterministic service. They are virtual so that table services need not compile
// them.
class Timers {
 public:
  virtual void set(const std::string& name, int64_t deadline_ms) = 0;
  virtual void cancel(const std::string& name) = 0;

 protected:
  ~Timers() = default;
};

template <class Milliseconds>
class TimerQueue final : public Timers {
 public:
  void set(const std::string& name, int64_t deadline_ms) override {
    cancel(name);
    deadlines_.emplace(name, deadline_ms);
    order_.emplace(deadline_ms, name);
  }
  void cancel(const std::string& name) override {
    if (const auto timer = deadlines_.extract(name)) order_.erase({timer.mapped(), name});
  }
  int64_t next_ns() const { return order_.empty() ? INT64_MAX : order_.begin()->first * kNsPerMs; }
  std::string take_next() {
    std::string name = order_.begin()->second;
    cancel(name);
    return name;
  }
  const std::map<std::string, Milliseconds>& deadlines() const { return deadlines_; }

 private:
  std::map<std::string, Milliseconds> deadlines_;
  std::set<std::pair<Milliseconds, std::string>> order_;
};

}  // namespace detail::typed

// What a command or a hook knows and may do. Valid during that call only.
class Context {
 public:
  // Gives the session's number when it is called or converted, so that a table service can check
  // and note each read, as raftcs_session does. It throws where that function fails the call.
  class SessionAccessor {
   public:
    SessionAccessor(const SessionAccessor&) = delete;  // write `auto number = ctx.session()`

    uint64_t operator()() const {
      if (txn_ == nullptr) return number_;
      if (const char* const reason = raftcs_session_error(txn_)) throw std::runtime_error(reason);
      return raftcs_session(txn_);
    }
    operator uint64_t() const { return (*this)(); }  // NOLINT(google-explicit-constructor)

   private:
    friend Context;
    explicit SessionAccessor(raftcs_txn_t* txn) : txn_(txn) {}
    explicit SessionAccessor(uint64_t number) : number_(number) {}

    raftcs_txn_t* const txn_ = nullptr;  // of a table service
    const uint64_t number_ = 0;          // of a deterministic service
  };

  const uint64_t index;           // of the log entry, which several commands can share; 0 in hooks
  const SessionAccessor session;  // 0 in a task and in on_timer
  const int64_t now_ms;           // cluster time, not the time of day
  const uint32_t version;         // the behaviour version in force

  Context(const Context&) = delete;

  // Runs a task once, after a std::chrono duration or at a time of system_clock. The class that
  // declares the function lists it in kMethods, as a TaskMethod. Table services only.
  template <auto kTask, class... Values>
  void schedule(detail::typed::DelayOrTime when, Values&&... arguments) {
    schedule_call<kTask>({}, when, std::forward<Values>(arguments)...);
  }
  // As schedule(), but it replaces the timer `name`, and cancel() takes that name.
  template <auto kTask, class... Values>
  void schedule_named(const std::string& name, detail::typed::DelayOrTime when,
                      Values&&... arguments) {
    schedule_call<kTask>(name, when, std::forward<Values>(arguments)...);
  }
  // Sets or replaces a timer: on_timer(context, name) runs after the delay.
  void after(int64_t delay_ms, const std::string& name) {
    if (txn_ != nullptr) return set_timer(name, RAFTCS_TIMER_AFTER, delay_ms);
    if (!has_on_timer_) throw std::logic_error("after() needs a method on_timer(context, name)");
    constexpr int64_t kMax = detail::typed::kDeadlineMaxMs;
    timers_->set(name, std::min(now_ms + std::clamp<int64_t>(delay_ms, 1, kMax), kMax));
  }
  // As after(), for a time of day. Table services only.
  void at(std::chrono::system_clock::time_point when, const std::string& name) {
    if (txn_ == nullptr) throw std::logic_error("only a table service has at(); use after()");
    const auto unix_time = std::chrono::ceil<std::chrono::milliseconds>(when.time_since_epoch());
    set_timer(name, RAFTCS_TIMER_AT, unix_time.count());
  }
  void cancel(const std::string& name) {
    if (txn_ == nullptr) return timers_->cancel(name);
    detail::typed::check_txn(txn_->cancel_timer(txn_, name.data(), name.size()));
  }
  // The name of the caller's key; empty without keys. Table services only.
  std::string_view caller() const {
    if (txn_ == nullptr) throw std::logic_error("only a table service learns its caller's key");
    return txn_->caller;
  }
  // The user for whom a gateway vouches; otherwise the caller. Table services only.
  std::string_view user() const {
    if (txn_ == nullptr) throw std::logic_error("only a table service learns its user");
    return txn_->user;
  }
  // A copy of the session's capabilities, in on_session_start of a table service. It is a template
  // so that other services need not compile it.
  template <class Map = std::map<std::string, std::string>>
  Map capabilities() const {
    if (txn_ == nullptr || txn_->capabilities.data == nullptr)
      throw std::logic_error(
          "only on_session_start of a table service has capabilities; store them in a table there");
    const raftcs_packed_t packed = txn_->capabilities;
    detail::typed::Deferred<msgpack::zone, Map> zone;
    detail::typed::Deferred<detail::typed::Decoder<detail::typed::Use::call>, Map> decoder;
    const auto parsed =
        detail::typed::parse({static_cast<const char*>(packed.data), packed.len}, zone);
    Map all;
    if (!parsed || !decoder.get(*parsed, all))
      throw std::runtime_error("the session's capabilities are not a map of UTF-8 strings");
    return all;
  }
  // False: the session's window is full, or the push is too large.
  template <class... Values>
  bool push(uint64_t to_session, std::string_view name, const Values&... values) {
    detail::typed::Encoder<detail::typed::Use::call> out;
    const std::string& bytes = out.put(std::tie(name, values...)).bytes;
    if (txn_ == nullptr) return answer_->push(to_session, bytes);
    return detail::typed::check_txn(txn_->push(txn_, to_session, bytes.data(), bytes.size()));
  }

 private:
  template <class>
  friend class Service;
  template <class>
  friend class TableService;
  explicit Context(raftcs_txn_t* txn)
      : index(txn->index), session(txn), now_ms(txn->now_ms), version(1), txn_(txn) {}
  Context(const raftcs_sm::Command& call, raftcs_sm::Answer& answer, detail::typed::Timers& timers,
          bool has_on_timer)
      : index(call.index),
        session(call.session),
        now_ms(call.time_ns / detail::typed::kNsPerMs),
        version(call.apply_version),
        answer_(&answer),
        timers_(&timers),
        has_on_timer_(has_on_timer) {}

  void set_timer(const std::string& name, int32_t clock, int64_t ms) {
    detail::typed::check_txn(txn_->set_timer(txn_, name.data(), name.size(), clock, ms));
  }
  // The library names the timer if name.data() is null.
  template <auto kTask, class... Values>
  void schedule_call(std::string_view name, detail::typed::DelayOrTime when, Values&&... arguments);

  raftcs_txn_t* const txn_ = nullptr;  // of a table service, which has none of the rest
  raftcs_sm::Answer* const answer_ = nullptr;
  detail::typed::Timers* const timers_ = nullptr;
  const bool has_on_timer_ = false;
};

namespace detail::typed {

template <bool kQuery, class R, class... As>
struct Shape {
  static constexpr bool kIsQuery = kQuery;
  using Result = std::decay_t<R>;
  using Arguments = std::tuple<std::decay_t<As>...>;
};
// A command takes a Context first. A query is const and takes none.
template <class T, class R, class... As>
Shape<false, R, As...> command_or_query(R (T::*)(Context&, As...));
template <class T, class R, class... As>
Shape<true, R, As...> command_or_query(R (T::*)(As...) const);
template <class T, class R, class... As>  // in a table service, it may
Shape<true, R, As...> command_or_query(R (T::*)(const Context&, As...) const);
template <auto kFunction>
using ShapeOf = decltype(command_or_query(kFunction));

// Identifiers, each of them once.
template <size_t kCount>
constexpr bool are_valid_names(const std::array<std::string_view, kCount>& names) {
  const auto is_letter = [](char c) {
    return c == '_' || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
  };
  for (const std::string_view name : names) {
    if (name.empty() || !is_letter(name[0])) return false;
    for (const char c : name)
      if (!is_letter(c) && (c < '0' || c > '9')) return false;
    if (std::count(names.begin(), names.end(), name) > 1) return false;
  }
  return true;
}

}  // namespace detail::typed

// An entry of kMethods: the name of a method, then the names of its arguments.
template <auto kFunction>
class Method {
  static constexpr size_t kCount =
      std::tuple_size_v<typename detail::typed::ShapeOf<kFunction>::Arguments>;

 public:
  template <class... Names>
  constexpr explicit Method(std::string_view method_name, Names... argument_names)
      : name_(method_name), arguments_{argument_names...} {
    static_assert(sizeof...(Names) == kCount, "name the method and each of its arguments");
  }
  // The method exists from this behaviour version on.
  constexpr Method since(uint32_t version) const {
    Method later = *this;
    later.since_ = version;
    return later;
  }
  // A doc comment for the description of a table service.
  constexpr Method doc(std::string_view text) const {
    Method documented = *this;
    documented.doc_ = text;
    return documented;
  }
  constexpr std::string_view name() const { return name_; }

 private:
  template <class>
  friend class Service;
  template <class>
  friend class TableService;
  std::string_view name_;
  std::array<std::string_view, kCount> arguments_;
  uint32_t since_ = 1;
  std::string_view doc_{};
};

// An entry of kMethods for a task: a command that clients cannot call. See Context::schedule.
template <auto kFunction>
class TaskMethod : Method<kFunction> {
  static_assert(!detail::typed::ShapeOf<kFunction>::kIsQuery &&
                    std::is_void_v<typename detail::typed::ShapeOf<kFunction>::Result>,
                "a task takes a raftcs::Context& first, returns void and is not const");

 public:
  using Method<kFunction>::Method;
  using Method<kFunction>::name;

  // The task also runs periodically. Each of its arguments then needs a default.
  constexpr TaskMethod every(std::chrono::milliseconds period) const {
    TaskMethod periodic = *this;
    periodic.is_periodic_ = true;
    periodic.period_ms_ = period.count();
    return periodic;
  }

 private:
  template <class>
  friend class Service;
  template <class>
  friend class TableService;
  bool is_periodic_ = false;
  int64_t period_ms_ = 0;
};

namespace detail::typed {

template <class Entries, class Entry>
inline constexpr bool kHasEntry = false;
template <class... Entries, class Entry>
inline constexpr bool kHasEntry<const std::tuple<Entries...>, Entry> =
    (std::is_same_v<Entries, Entry> || ...);
template <class T, class Entry>
inline constexpr bool kListsEntry =
    requires { requires kHasEntry<const std::remove_cvref_t<decltype(T::kMethods)>, Entry>; };

template <class Entry>
inline constexpr bool kIsTask = false;
template <auto kFunction>
inline constexpr bool kIsTask<TaskMethod<kFunction>> = true;

template <class T, class Function>
T class_of_method(Function T::*);

}  // namespace detail::typed

template <auto kTask, class... Values>
void Context::schedule_call(std::string_view name, detail::typed::DelayOrTime when,
                            Values&&... arguments) {
  using Class = decltype(detail::typed::class_of_method(kTask));
  static_assert(detail::typed::kListsEntry<Class, TaskMethod<kTask>>,
                "only a task can be scheduled: list the function as a raftcs::TaskMethod in "
                "kMethods of the class that declares it");
  if (txn_ == nullptr) throw std::logic_error("only a table service has tasks; use after()");
  // Reading kMethods at run time would make it a symbol which plugins share.
  constexpr std::string_view kName = std::get<TaskMethod<kTask>>(Class::kMethods).name();
  detail::typed::Encoder<detail::typed::Use::call> call;
  detail::typed::put_call<typename detail::typed::ShapeOf<kTask>::Arguments>(
      call, kName, std::forward<Values>(arguments)...);
  detail::typed::check_txn(txn_->schedule(txn_, name.data(), name.size(), when.clock, when.ms,
                                          call.bytes.data(), call.bytes.size()));
}

// The state machine of the class T, for RAFTCS_PLUGIN.
template <class T>
class Service final : public raftcs_sm::StateMachine {
  using Use = detail::typed::Use;
  template <Use kUse>
  using Decoder = detail::typed::Deferred<detail::typed::Decoder<kUse>, T>;
  template <Use kUse>
  using Encoder = detail::typed::Deferred<detail::typed::Encoder<kUse>, T>;
  using CallEncoder = Encoder<Use::call>;
  using Timers = detail::typed::TimerQueue<detail::typed::Deferred<int64_t, T>>;

  // Hooks are found by name alone, so that one with a wrong signature fails to compile.
  static constexpr bool kHasTimers = requires { &T::on_timer; };
  static constexpr bool kHasStartHook = requires { &T::on_session_start; };
  static constexpr bool kHasEndHook = requires { &T::on_session_end; };
  static constexpr bool kHasJumpHook = requires { &T::on_index_jump; };
  static constexpr bool kHasOwnSnapshot = requires { &T::write_snapshot; };
  static_assert(kHasOwnSnapshot || detail::typed::Record<T>,
                "list the state with RAFTCS_FIELDS, or define write_snapshot and read_snapshot");

  static constexpr uint64_t layout_hash() {
    if constexpr (kHasOwnSnapshot)
      return 0;
    else
      return (detail::typed::layout_hash<T>() & 0x7fffff) | 1;
  }
  template <class... Methods>
  static constexpr uint32_t highest_version(const std::tuple<Methods...>& all) {
    return std::max({T::kService.version, std::get<Methods>(all).since_...});
  }
  template <class... Methods>
  static constexpr bool has_valid_names(const std::tuple<Methods...>& all) {
    return detail::typed::are_valid_names(std::array{std::get<Methods>(all).name_...}) &&
           (detail::typed::are_valid_names(std::get<Methods>(all).arguments_) && ...);
  }
  template <class... Methods>
  static constexpr bool has_tasks(const std::tuple<Methods...>&) {
    return (detail::typed::kIsTask<Methods> || ...);
  }
  static_assert(!has_tasks(T::kMethods),
                "only a table service has tasks; use after() and on_timer");
  static_assert(T::kService.timeout_ms == 0, "only a table service has timeout_ms");
  static_assert(has_valid_names(T::kMethods), "names in kMethods must be distinct identifiers");

 public:
  static constexpr raftcs_sm::Type kType{
      .id = T::kService.id,
      .flags = RAFTCS_SM_TYPED | RAFTCS_SM_BEGIN_HIGHEST |
               (T::kService.compare ? RAFTCS_SM_HAS_DIGEST : 0) |
               (T::kService.early_replies ? RAFTCS_SM_EARLY_REPLIES : 0) |
               (kHasOwnSnapshot ? 0 : RAFTCS_SM_CONCURRENT_SNAPSHOT),
      .snapshot_version_write = T::kService.snapshot_version,
      .apply_version_max = highest_version(T::kMethods),
      .timers = kHasTimers,
      .host_minor_required = 2,
      .digest_kind = layout_hash() << 40 | uint64_t{1} << 32 | T::kService.snapshot_version,
      .leaps = kHasJumpHook,
      .subscriptions = T::kService.subscriptions};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    dispatch(false, command, answer);
  }
  void query(const raftcs_sm::Query& call, raftcs_sm::Answer& answer) override {
    dispatch(true, {0, call.session, call.time_ns, call.apply_version, call.data}, answer);
  }

  void session_started(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer& answer) override {
    [[maybe_unused]] Context context = hook_context(event.session, event, answer);
    if constexpr (kHasStartHook) state_.on_session_start(context);
  }
  void session_ended(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer& answer) override {
    [[maybe_unused]] Context context = hook_context(event.session, event, answer);
    if constexpr (kHasEndHook) state_.on_session_end(context);
  }
  void leap([[maybe_unused]] const raftcs_sm::Leap& to) override {
    if constexpr (kHasJumpHook) state_.on_index_jump(to.index);
  }
  int64_t next_timer_ns() override { return timers_.next_ns(); }
  void timer(const raftcs_sm::Timer& event, raftcs_sm::Answer& answer) override {
    [[maybe_unused]] Context context = hook_context(0, event, answer);
    if constexpr (kHasTimers)
      for (int n = 0; n < kTimersPerCallMax && timers_.next_ns() <= event.time_ns; ++n)
        state_.on_timer(context, timers_.take_next());
  }

  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<Checkpoint>(state_, timers_, detail::typed::Form::snapshot);
  }
  void restore([[maybe_unused]] uint32_t snapshot_version, raftcs_sm::Reader& in) override {
    const std::string bytes = in.bytes();
    msgpack::zone zone;
    auto header = detail::typed::parse(bytes, zone, SIZE_MAX);
    if (!header || detail::typed::take_name(*header) != kStateMarker || header->via.array.size != 2)
      corrupt("its header is malformed");
    restore_timers(header->via.array.ptr[0]);
    if (const msgpack::object& fields = header->via.array.ptr[1]; !fields.is_nil())
      restore_fields(fields);
    else if constexpr (kHasOwnSnapshot)
      state_.read_snapshot(in, snapshot_version);
    else
      corrupt("the service needs read_snapshot to read it");
    in.end();
  }
  uint64_t digest() override {
    uint64_t hash = 0xcbf29ce484222325;
    const auto add = [](const raftcs_writer_t* writer, const void* data, size_t size) {
      uint64_t sum = *static_cast<uint64_t*>(writer->ctx);
      for (size_t i = 0; i < size; ++i)
        sum = (sum ^ static_cast<const uint8_t*>(data)[i]) * 0x100000001b3;
      *static_cast<uint64_t*>(writer->ctx) = sum;
      return raftcs_status_t{RAFTCS_OK};
    };
    const raftcs_writer_t hasher{sizeof(raftcs_writer_t), 0, &hash, add};
    raftcs_sm::Writer out(&hasher);
    Checkpoint(state_, timers_, detail::typed::Form::digest).write(out);
    return hash;
  }

 private:
  static constexpr std::string_view kStateMarker = "raftcs.state/1";
  static constexpr int kTimersPerCallMax = 1000;
  static constexpr size_t kResultBytesMax = size_t{16} << 20;
  static constexpr size_t kSentenceBytesMax = 65'536;

  class Checkpoint final : public raftcs_sm::Snapshot {
   public:
    Checkpoint(const T& state, const Timers& timers, detail::typed::Form form)
        : source_(state), header_(form) {
      header_.array(3).put(kStateMarker).put(timers.deadlines());
      if constexpr (kHasOwnSnapshot)
        header_.nil();
      else
        header_.put_state(state);
    }
    void write(raftcs_sm::Writer& out) override {
      out.bytes(header_.bytes);
      if constexpr (kHasOwnSnapshot) source_.write_snapshot(out);  // commands wait meanwhile
    }

   private:
    const T& source_;
    Encoder<Use::state> header_;
  };

  template <class Event>
  Context hook_context(uint64_t session, const Event& event, raftcs_sm::Answer& answer) {
    return Context({0, session, event.time_ns, event.apply_version, {}}, answer, timers_,
                   kHasTimers);
  }

  void dispatch(bool is_query, const raftcs_sm::Command& call, raftcs_sm::Answer& answer) {
    zone_.clear();
    msgpack::object arguments =
        detail::typed::parse(call.data, zone_).value_or(detail::typed::nil_object());
    const std::string_view name = detail::typed::take_name(arguments).value_or("");
    if (is_query && name == "$methods" && arguments.via.array.size == 0)
      return answer.reply(0, describe(call.apply_version));
    const auto run = [&](const auto&... method) {
      return ((name == method.name() && this->invoke(method, is_query, arguments, call, answer)) ||
              ...);
    };
    if (!std::apply(run, T::kMethods)) answer.reply(Refused::kNoSuchMethod, "no such method");
  }

  // False: the method is of the other kind, or of a later version.
  template <auto kFunction>
  bool invoke(const Method<kFunction>& method, bool is_query, const msgpack::object& encoded,
              const raftcs_sm::Command& call, raftcs_sm::Answer& answer) {
    using Shape = detail::typed::ShapeOf<kFunction>;
    if (Shape::kIsQuery != is_query || method.since_ > call.apply_version) return false;
    typename Shape::Arguments arguments{};
    if (!Decoder<Use::call>().get(encoded, arguments)) {
      answer.reply(Refused::kWrongArguments,
                   std::string("wrong arguments: expected ").append(signature(method).text));
      return true;
    }
    Context context(call, answer, timers_, kHasTimers);
    const auto run = [&](auto&... argument) -> decltype(auto) {
      if constexpr (Shape::kIsQuery)
        return (state_.*kFunction)(std::move(argument)...);
      else
        return (state_.*kFunction)(context, std::move(argument)...);
    };
    try {
      if constexpr (std::is_void_v<typename Shape::Result>) {
        std::apply(run, arguments);
        reply(CallEncoder().nil(), answer);
      } else {
        reply(CallEncoder().put(std::apply(run, arguments)), answer);
      }
    } catch (const Refused& refusal) {
      if (refusal.code() < 1 || refusal.code() > Refused::kCodeMax)
        throw std::logic_error("the code of Refused must be from 1 to 999999");
      answer.reply(refusal.code(), std::string_view(refusal.what()).substr(0, kSentenceBytesMax));
    }
    return true;
  }

  static void reply(const CallEncoder& result, raftcs_sm::Answer& answer) {
    if (result.is_valid && result.bytes.size() <= kResultBytesMax)
      return answer.reply(0, result.bytes);
    answer.reply(Refused::kBadResult,
                 "the method ran, but its result is too large or not of the declared type");
  }

  template <auto kFunction>
  static detail::typed::TypeWriter signature(const Method<kFunction>& method) {
    detail::typed::TypeWriter out;
    out.text.append(method.name_) += '(';
    out.encoded.array(method.arguments_.size());
    [[maybe_unused]] auto name = method.arguments_.begin();
    std::apply([&]<class... As>(const As&...) { (out.field<As>(*name++), ...); },
               typename detail::typed::ShapeOf<kFunction>::Arguments{});
    out.text += ')';
    return out;
  }

  using Descriptions = std::map<std::string_view, CallEncoder>;

  template <auto kFunction>
  static void describe(const Method<kFunction>& method, uint32_t version, Descriptions& all) {
    using Shape = detail::typed::ShapeOf<kFunction>;
    if (method.since_ > version) return;
    detail::typed::TypeWriter result;
    result.type<typename Shape::Result>();
    CallEncoder& out = all[method.name_];
    out.map(4).put("name").put(method.name_).put("kind").put(Shape::kIsQuery ? "query" : "command");
    out.put("arguments").bytes += signature(method).encoded.bytes;
    out.put("result").bytes += result.encoded.bytes;
  }

  static std::string describe(uint32_t version) {
    Descriptions all;
    std::apply([&](const auto&... method) { (describe(method, version, all), ...); }, T::kMethods);
    CallEncoder out;
    out.array(2).put("raftcs.methods/1").map(3).put("type").put(T::kService.id);
    out.put("version").put(version).put("methods").array(all.size());
    for (const auto& entry : all) out.bytes += entry.second.bytes;
    return out.bytes;
  }

  [[noreturn]] static void corrupt(const std::string& reason) {
    throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "cannot restore the snapshot: " + reason);
  }

  void restore_timers(const msgpack::object& encoded) {
    std::map<std::string, detail::typed::Deferred<int64_t, T>> deadlines;
    if (!Decoder<Use::state>().get(encoded, deadlines)) corrupt("its timers are malformed");
    for (const auto& [name, at_ms] : deadlines) {
      if (at_ms < 0 || at_ms > detail::typed::kDeadlineMaxMs) corrupt("its timers are malformed");
      timers_.set(name, at_ms);
    }
  }

  void restore_fields([[maybe_unused]] const msgpack::object& encoded) {
    if constexpr (detail::typed::Record<T>) {
      Decoder<Use::state> decoder;
      if (decoder.get_state(encoded, state_)) return;
      if (decoder.unknown_field.empty()) corrupt("a field has another type in this build");
      corrupt("this build has no field '" + decoder.unknown_field + "'");
    }
    corrupt("the service needs RAFTCS_FIELDS to read it");
  }

  T state_{};
  Timers timers_;
  msgpack::zone zone_;  // of the current call
};

// The descriptor of the class T, for Server::register_sm.
template <class T>
__attribute__((visibility("hidden"))) const raftcs_sm_type_t& service_type() {
  if constexpr (requires { T::raftcs_table_names(); })
    return *TableService<T>::table_type();
  else
    return *raftcs_sm::type_of<Service<T>>();
}

}  // namespace raftcs

#endif
