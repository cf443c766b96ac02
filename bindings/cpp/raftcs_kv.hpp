// raftcs_kv.hpp: the key-value store with its locks and elections, on top of raftcs.hpp.
//
// Each call waits for its answer without the pump. It throws raftcs::Error when it was not done, or
// nobody knows: outcome() says which. What the service answers with another code is no error where
// it can be told as a value: a key that is not there, a comparison that does not hold, a lock that
// somebody else has. plugins/kv/README.md says what each command means.
//
// A lock is held by who asked for it: a Lock, which waits for its turn in a session of its own, or
// one Kv of several. The Kv of one client share its session, and take turns at its place in line.
//
// What a Kv watches comes to its client's event handler. A Watcher has a stream of its own.
#ifndef RAFTCS_KV_HPP
#define RAFTCS_KV_HPP

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftcs.hpp"
#include "raftcs_kv.h"
#include "raftcs_kv_recipes.h"

namespace raftcs {

namespace detail {

// Whose turn it is among the Kv of one client at each lock. The cluster knows only their session:
// it has one place in line, and each of them would be given the same number.
//
// What must hold: only the owner of a turn asks the cluster. A turn ends with its session.
struct Turn {
  using Caller = std::shared_ptr<const char>;
  struct Place {
    std::weak_ptr<const char> caller;
    std::string value;  // in an election
  };

  std::weak_ptr<const char> owner;
  uint64_t session = 0;  // how many were lost before it
  uint64_t fence = 0;    // 0: it asks, or waits in line
  bool in_line = false;  // the cluster has said so
  bool over = false;     // but perhaps the cluster does not know it
  std::vector<Place> waiting;

  // A place in line whose owner is gone is for whoever asks next; a grant is for who has its
  // number.
  bool is_free(uint64_t now) const {
    return session != now || over || (fence == 0 && owner.expired());
  }
  bool stop_waiting(const Caller& caller) {
    auto is_callers = [&](const Place& place) { return place.caller.lock() == caller; };
    const auto end = std::remove_if(waiting.begin(), waiting.end(), is_callers);
    const bool found = end != waiting.end();
    waiting.erase(end, waiting.end());
    return found;
  }
};
struct Turns {
  std::mutex mutex;
  std::map<std::string, Turn> all;
};

}  // namespace detail

// The service refused the command; `code` is one of raftcs_kv_code.
class KvError : public Error {
 public:
  KvError(raftcs_status_t status, int32_t code, Outcome outcome)
      : Error(status, sentence(code), outcome), code_(code) {}
  int32_t code() const noexcept { return code_; }

  static std::string sentence(int32_t code) {
    const std::string known = raftcs_kv_code_text(code);
    return known.empty() ? "the service refused with code " + std::to_string(code) : known;
  }

 private:
  int32_t code_;
};

namespace detail {

// Owns a recipe of raftcs_kv_recipes.h.
class Recipe {
 public:
  static Recipe watcher(std::string_view key, bool prefix, std::optional<uint64_t> from_version,
                        uint64_t skip = 0) {
    const uint32_t flags = (prefix ? uint32_t{RAFTCS_KV_WATCHER_PREFIX} : 0) |
                           (from_version ? uint32_t{RAFTCS_KV_WATCHER_FROM_VERSION} : 0);
    const auto version = static_cast<int64_t>(from_version.value_or(0));
    raftcs_kv_recipe_t* made = nullptr;
    check(raftcs_kv_watcher_create(key.data(), key.size(), flags, version, skip, &made));
    return Recipe(made);
  }
  static Recipe lock(std::string_view name, uint32_t flags = 0, std::string_view value = {}) {
    raftcs_kv_recipe_t* made = nullptr;
    check(
        raftcs_kv_lock_create(name.data(), name.size(), flags, value.data(), value.size(), &made));
    return Recipe(made);
  }

  struct Step : raftcs_kv_step_t {
    std::string_view data_view() const { return {static_cast<const char*>(data), data_len}; }
    std::string_view key_view() const { return {static_cast<const char*>(key), key_len}; }
  };

  Step run(Client& client, const std::string& service, Milliseconds timeout) {
    Step step = Step();
    step.struct_size = sizeof(raftcs_kv_step_t);
    if (timeout != kForever) timeout = std::max(timeout, Milliseconds{0});
    const raftcs_status_t status =
        raftcs_kv_recipe_run(handle_.get(), client.handle(), client.pump().queue().handle(),
                             service.c_str(), timeout.count(), &step);
    if (status == RAFTCS_OK) return step;
    if (step.app_code != 0)
      throw KvError(status, step.app_code, static_cast<Outcome>(step.outcome));
    throw Error(status, step.text, static_cast<Outcome>(step.outcome));
  }
  Step next(uint64_t sessions_lost = 0) {
    Step step = Step();
    step.struct_size = sizeof(raftcs_kv_step_t);
    check(raftcs_kv_recipe_next(handle_.get(), sessions_lost, &step));
    return step;
  }
  raftcs_status_t answer(int32_t app_code, std::string_view reply) {
    return raftcs_kv_recipe_answer(handle_.get(), app_code, reply.data(), reply.size());
  }
  void heard(std::string_view push) {
    check(raftcs_kv_recipe_heard(handle_.get(), push.data(), push.size()));
  }
  void lost() { check(raftcs_kv_recipe_lost(handle_.get())); }

 private:
  explicit Recipe(raftcs_kv_recipe_t* made) : handle_(made) {}
  Owner<raftcs_kv_recipe_t, raftcs_kv_recipe_destroy> handle_;
};

}  // namespace detail

class Kv {
 public:
  struct Entry {
    std::string key, value;
    uint64_t version = 0;
  };
  struct Comparison {
    std::string what;  // "value", "version", "lock" or "election"
    std::string name;
    std::optional<std::string> value;  // nothing: no such key
    uint64_t number = 0;               // version or fencing number
  };
  struct Write {
    std::string key;
    std::optional<std::string> value;  // nothing: delete
  };
  struct Holder {
    uint64_t fence = 0;
    std::string value;  // of an election
    uint64_t waiting = 0;
  };
  // What a watch tells, and that it is this session's turn (raftcs_kv_change_kind).
  struct Change {
    int32_t kind = 0;
    std::string key;
    std::optional<std::string> value;
    uint64_t number = 0;  // version or fencing number
    bool prefix = false;  // RAFTCS_KV_LOST: which watch
  };

  // Requires: the client outlives it. Used by one thread at a time. With a name in the options it
  // is for one command.
  explicit Kv(Client& client, std::string service = "kv", CallOptions options = {})
      : client_(client), service_(std::move(service)), options_(std::move(options)) {}

  std::optional<Entry> get(std::string_view key) {
    Call call(*this);
    if (!call.found(raftcs_kv_get(&call.kv, bytes(key)))) return std::nullopt;
    return Entry{std::string(key), text(call.kv.value), call.kv.version};
  }
  // Gives the version, as all that change a key.
  uint64_t put(std::string_view key, std::string_view value) {
    Call call(*this);
    call.done(raftcs_kv_put(&call.kv, bytes(key), bytes(value)));
    return call.kv.version;
  }
  // It goes with this session (`bound`), or after a ttl above 0.
  uint64_t put_passing(std::string_view key, std::string_view value, bool bound,
                       Milliseconds ttl = Milliseconds{0}) {
    Call call(*this);
    call.done(
        raftcs_kv_put_passing(&call.kv, bytes(key), bytes(value), bound ? 1 : 0, ttl.count()));
    return call.kv.version;
  }
  bool erase(std::string_view key) {  // false: it was not there
    Call call(*this);
    return call.found(raftcs_kv_del(&call.kv, bytes(key)));
  }
  uint64_t erase_prefix(std::string_view prefix) {  // how many
    Call call(*this);
    uint64_t count = 0;
    std::string name;
    for (int part = 2;; ++part) {
      call.done(raftcs_kv_del_prefix(&call.kv, bytes(prefix)));
      count += static_cast<uint64_t>(call.kv.number);
      if (call.kv.more == 0) return count;
      name = options_.name + "/" + std::to_string(part);  // each command has its own
      if (!options_.name.empty()) call.kv.name = name.c_str();
    }
  }
  // Nothing: there is no such key, and delete it. False: `expected` does not hold.
  bool compare_and_set(std::string_view key, const std::optional<std::string>& expected,
                       const std::optional<std::string>& value) {
    Call call(*this);
    return call.holds(raftcs_kv_cas(&call.kv, bytes(key), bytes(expected), bytes(value)));
  }
  int64_t increment(std::string_view key, int64_t delta = 1) {
    Call call(*this);
    call.done(raftcs_kv_incr(&call.kv, bytes(key), delta));
    return call.kv.number;
  }
  uint64_t append(std::string_view key, std::string_view value) {
    Call call(*this);
    call.done(raftcs_kv_append(&call.kv, bytes(key), bytes(value)));
    return call.kv.version;
  }
  // All keys that begin so, however many; not all of one moment.
  std::vector<Entry> list(std::string_view prefix) {
    Call call(*this);
    std::vector<Entry> entries;
    std::string from(prefix);
    const std::optional<std::string> to = end_of(from);
    do {
      call.done(raftcs_kv_range(&call.kv, bytes(from), bytes(to), 0));
      raftcs_bytes_t key;
      while (raftcs_kv_next(&call.kv, &key) != 0)
        entries.push_back({text(key), text(call.kv.value), call.kv.version});
      if (!entries.empty()) from = entries.back().key + '\0';
    } while (call.kv.more != 0);
    return entries;
  }
  // All keys of a range one after the other, however many; it asks for more as they are read.
  //
  //     for (const raftcs::Kv::Entry& entry : kv.scan_prefix("user/")) ...
  class Scan;
  // From `first` to before `end`; nothing: to the last.
  Scan scan(std::string first, std::optional<std::string> end = std::nullopt);
  Scan scan_prefix(std::string prefix);
  // All writes, if all comparisons hold; false: none.
  bool transact(const std::vector<Comparison>& comparisons, const std::vector<Write>& writes) {
    std::vector<raftcs_kv_comparison_t> ifs;
    std::vector<raftcs_kv_write_t> thens;
    for (const Comparison& c : comparisons)
      ifs.push_back({c.what.c_str(), bytes(c.name), bytes(c.value), c.number});
    for (const Write& w : writes) thens.push_back({bytes(w.key), bytes(w.value)});
    Call call(*this);
    return call.holds(raftcs_kv_txn(&call.kv, ifs.data(), ifs.size(), thens.data(), thens.size()));
  }

  // The fencing number. 0: somebody else has it, also another Kv of this client. With `wait` this
  // one stands in line, and a change of kind RAFTCS_KV_LOCKED comes when it is its turn: ask again
  // then. After an Error that may_have_happened(), unlock(name) gives up what there may be.
  uint64_t lock(std::string_view name, bool wait = false) {
    return claim({false, std::string(name)}, "", wait);
  }
  // False: this one does not hold it, or not under this number. 0: any, and a place in line.
  bool unlock(std::string_view name, uint64_t fence = 0) {
    return give_up({false, std::string(name)}, fence);
  }
  // As a lock; while this one leads, the key `name` has the value.
  uint64_t campaign(std::string_view name, std::string_view value, bool wait = false) {
    return claim({true, std::string(name)}, value, wait);
  }
  bool resign(std::string_view name, uint64_t fence = 0) {
    return give_up({true, std::string(name)}, fence);
  }
  std::optional<Holder> holder(std::string_view lock) {
    Call call(*this);
    return call.holder(raftcs_kv_holder(&call.kv, bytes(lock)));
  }
  std::optional<Holder> leader(std::string_view election) {
    Call call(*this);
    return call.holder(raftcs_kv_leader(&call.kv, bytes(election)));
  }

  // Changes come to the client's event handler from now on, what is there first.
  void watch(std::string_view key, bool prefix = false) {
    Call call(*this);
    call.done(raftcs_kv_watch(&call.kv, bytes(key), prefix ? 1 : 0));
  }
  // Instead of what is there, each change that has this version or a later one. False: not all of
  // them are remembered any more, and nothing has begun. Since version 3 of the service.
  bool watch(std::string_view key, bool prefix, uint64_t from_version) {
    Call call(*this);
    return call.is(raftcs_kv_watch_from(&call.kv, bytes(key), prefix ? 1 : 0, from_version),
                   kForgotten);
  }
  // The service's latest. Keys that are read after this are at least as new: watch from it.
  uint64_t version() {
    Call call(*this);
    call.done(raftcs_kv_latest(&call.kv));
    return call.kv.version;
  }
  void unwatch(std::string_view key, bool prefix = false) {
    Call call(*this);
    call.done(raftcs_kv_unwatch(&call.kv, bytes(key), prefix ? 1 : 0));
  }
  // Nothing: the event is none of this service.
  static std::optional<Change> change(const Event& event) {
    if (event.told() != nullptr) return *static_cast<const Change*>(event.told());
    raftcs_kv_change_t raw;
    if (raftcs_kv_change(event.handle(), &raw) != RAFTCS_OK) return std::nullopt;
    Change change{raw.kind, text(raw.key), std::nullopt, raw.number, raw.prefix != 0};
    if (raw.value.data != nullptr) change.value = text(raw.value);
    return change;
  }

 private:
  friend class Lock;
  enum Code : int32_t { kCompareFailed = 2, kNotHeld = 6, kForgotten = 8 };

  struct Call {
    explicit Call(const Kv& owner) {
      kv.client = owner.client_.handle();
      kv.service = owner.service_.c_str();
      kv.timeout_ms = owner.options_.timeout.count();
      kv.consistency = owner.options_.stale ? RAFTCS_STALE : RAFTCS_LINEARIZABLE;
      if (owner.options_.own_writes) {
        detail::check_library_version(11, "own_writes");
        kv.consistency = RAFTCS_OWN_WRITES;
      }
      if (!owner.options_.name.empty()) kv.name = owner.options_.name.c_str();
      kv.max_age_ms = owner.options_.max_age.count();
      kv.min_index = owner.options_.min_index;
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call() { raftcs_kv_end(&kv); }

    void done(raftcs_status_t status) const {
      if (status == RAFTCS_OK) return;
      const auto outcome = static_cast<Outcome>(kv.outcome);
      if (kv.code != 0) throw KvError(status, kv.code, outcome);
      throw Error(status, kv.text, outcome);
    }
    bool is(raftcs_status_t status, int32_t code) const {
      if (kv.code == code) return false;
      done(status);
      return true;
    }
    bool found(raftcs_status_t status) const { return is(status, 1); }
    bool holds(raftcs_status_t status) const { return is(status, kCompareFailed); }
    bool held(raftcs_status_t status) const { return is(status, kNotHeld); }
    uint64_t granted(raftcs_status_t status) const { return held(status) ? kv.fence : 0; }
    std::optional<Holder> holder(raftcs_status_t status) const {
      if (!found(status)) return std::nullopt;
      return Holder{kv.fence, text(kv.value), static_cast<uint64_t>(kv.number)};
    }
    raftcs_kv_t kv{};
  };

  struct LockName {
    bool election;
    std::string name;
  };

  detail::Turns& turns() const { return client_.shared<detail::Turns>(); }
  std::string key_of(const LockName& lock) const {
    return service_ + (lock.election ? " e " : " l ") + lock.name;
  }
  raftcs_status_t ask(Call& call, const LockName& lock, std::string_view value, bool wait) const {
    return lock.election
               ? raftcs_kv_campaign(&call.kv, bytes(lock.name), bytes(value), wait ? 1 : 0)
               : raftcs_kv_lock(&call.kv, bytes(lock.name), wait ? 1 : 0);
  }
  bool release(const LockName& lock, uint64_t fence) const {
    Call call(*this);
    return call.held(lock.election ? raftcs_kv_resign(&call.kv, bytes(lock.name), fence)
                                   : raftcs_kv_unlock(&call.kv, bytes(lock.name), fence));
  }

  uint64_t claim(const LockName& lock, std::string_view value, bool wait) {
    uint64_t session = 0, fence = 0;
    try {
      do {  // a session that was lost meanwhile may have taken the grant along
        session = client_.info().sessions_lost;
        if (!take_turn(lock, value, wait, session)) return 0;
        Call call(*this);
        fence = call.granted(ask(call, lock, value, wait));
      } while (client_.info().sessions_lost != session);
    } catch (...) {
      if (!in_line(lock)) end_turn(lock, 0, true);
      throw;
    }
    {
      std::lock_guard guard(turns().mutex);
      detail::Turn& turn = turns().all[key_of(lock)];
      turn.fence = fence;
      turn.in_line = fence == 0 && (wait || turn.in_line);
    }
    if (fence == 0 && !in_line(lock)) end_turn(lock, 0, false);
    return fence;
  }
  bool in_line(const LockName& lock) const {
    std::lock_guard guard(turns().mutex);
    const auto found = turns().all.find(key_of(lock));
    return found != turns().all.end() && found->second.in_line;
  }
  // False: it is another's.
  bool take_turn(const LockName& lock, std::string_view value, bool wait, uint64_t session) {
    std::unique_lock guard(turns().mutex);
    detail::Turn& turn = turns().all[key_of(lock)];
    turn.stop_waiting(self_);
    if (!turn.is_free(session) && turn.owner.lock() != self_) {
      if (wait) turn.waiting.push_back({self_, std::string(value)});
      return false;
    }
    const bool unheard = turn.over && turn.session == session;
    const uint64_t fence = turn.fence;
    if (turn.is_free(session)) {
      turn.in_line = turn.in_line && turn.session == session;
      turn.fence = 0;
    }
    turn.owner = self_;
    turn.session = session;
    turn.over = false;
    guard.unlock();
    if (unheard) release(lock, fence);
    return true;
  }
  bool give_up(const LockName& lock, uint64_t fence) {
    {
      std::lock_guard guard(turns().mutex);
      const auto found = turns().all.find(key_of(lock));
      if (found != turns().all.end()) {
        detail::Turn& turn = found->second;
        const auto owner = turn.owner.lock();
        if (fence == 0 && owner != nullptr && owner != self_) return turn.stop_waiting(self_);
        if (fence == 0) fence = turn.fence;
      }
    }
    try {
      const bool held = release(lock, fence);
      end_turn(lock, fence, false);
      return held;
    } catch (...) {
      end_turn(lock, fence, true);
      throw;
    }
  }
  // `unheard`: perhaps the cluster does not know it. Then the next owner tells it.
  void end_turn(const LockName& lock, uint64_t fence, bool unheard) {
    std::unique_lock guard(turns().mutex);
    const auto found = turns().all.find(key_of(lock));
    if (found == turns().all.end() || found->second.fence != fence) return;
    detail::Turn& turn = found->second;
    const auto owner = turn.owner.lock();
    if (fence == 0 && owner != nullptr && owner != self_) return;
    turn.owner.reset();
    turn.in_line = false;
    turn.over = unheard;
    if (!unheard) turn.fence = 0;
    if (turn.waiting.empty()) {
      if (!unheard) turns().all.erase(found);
      return;
    }
    const std::string value = turn.waiting.front().value;
    if (turn.waiting.front().caller.expired()) turn.waiting.erase(turn.waiting.begin());
    guard.unlock();
    ask_for_next(lock, value);
  }
  // The cluster tells those whose turn comes later. When it comes at once, the answer tells it.
  void ask_for_next(const LockName& lock, std::string_view value) {
    Pump& pump = client_.pump();
    auto tell = [&pump, lock, tag = client_.tag()](Event event) {
      const std::string_view data = event.data();
      const auto* at = reinterpret_cast<const unsigned char*>(data.data());
      const unsigned char* end = at + data.size();
      if (!event.ok() || event.app_code() != 0 || raftcs_kv_read_(&at, end).type != 'a') return;
      const auto fence = static_cast<uint64_t>(raftcs_kv_read_(&at, end).number);
      if (fence == 0) return;
      const int32_t kind = lock.election ? RAFTCS_KV_ELECTED : RAFTCS_KV_LOCKED;
      event.make_request(
          std::make_shared<Change>(Change{kind, lock.name, std::nullopt, fence, false}));
      pump.hand_on(tag, std::move(event));
    };
    Call call(*this);
    call.kv.tag = pump.add(std::move(tell), true);
    if (ask(call, lock, value, true) != RAFTCS_OK) pump.remove(call.kv.tag);
  }

  static raftcs_bytes_t bytes(std::string_view s) { return raftcs_bytes(s.data(), s.size()); }
  static raftcs_bytes_t bytes(const std::optional<std::string>& s) {
    return s ? bytes(std::string_view(*s)) : raftcs_nil();
  }
  static raftcs_bytes_t bytes(const std::string& s) { return bytes(std::string_view(s)); }
  static std::string text(raftcs_bytes_t b) {
    return b.len == 0 ? std::string() : std::string(static_cast<const char*>(b.data), b.len);
  }
  // The first key behind all that begin so; nothing: there is none.
  static std::optional<std::string> end_of(std::string prefix) {
    while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
    if (prefix.empty()) return std::nullopt;
    prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
    return prefix;
  }

  Client& client_;
  const std::string service_;
  const CallOptions options_;
  const detail::Turn::Caller self_ = std::make_shared<const char>();  // who asks; copies are one
};

class Kv::Scan {
 public:
  // Nothing: that was all.
  std::optional<Entry> next() {
    raftcs_bytes_t key;
    if (raftcs_kv_scan(&scan_, &key) != 0)
      return Entry{text(key), text(call_->kv.value), call_->kv.version};
    call_->done(scan_.status);
    return std::nullopt;
  }

  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const Entry*;
    using reference = const Entry&;

    Iterator() = default;
    explicit Iterator(Scan& scan) : scan_(&scan), entry_(scan.next()) {}
    const Entry& operator*() const { return *entry_; }
    const Entry* operator->() const { return &*entry_; }
    Iterator& operator++() {
      entry_ = scan_->next();
      return *this;
    }
    void operator++(int) { ++*this; }
    // Only with the end.
    bool operator==(const Iterator& other) const {
      return entry_.has_value() == other.entry_.has_value();
    }
    bool operator!=(const Iterator& other) const { return !(*this == other); }

   private:
    Scan* scan_ = nullptr;
    std::optional<Entry> entry_;
  };
  Iterator begin() { return Iterator(*this); }
  Iterator end() { return {}; }

 private:
  friend class Kv;
  Scan(const Kv& kv, std::string first, std::optional<std::string> end, bool prefix)
      : first_(std::make_unique<const std::string>(std::move(first))),
        end_(std::make_unique<const std::optional<std::string>>(std::move(end))),
        call_(std::make_unique<Call>(kv)) {
    scan_.kv = &call_->kv;
    scan_.from = bytes(*first_);
    scan_.to = bytes(*end_);
    scan_.prefix = prefix ? 1 : 0;
  }

  // On the heap, as `scan_` points to them.
  std::unique_ptr<const std::string> first_;
  std::unique_ptr<const std::optional<std::string>> end_;
  std::unique_ptr<Call> call_;
  raftcs_kv_scan_t scan_{};
};

inline Kv::Scan Kv::scan(std::string first, std::optional<std::string> end) {
  return {*this, std::move(first), std::move(end), false};
}
inline Kv::Scan Kv::scan_prefix(std::string prefix) {
  return {*this, std::move(prefix), std::nullopt, true};
}

// The changes of one key, or of all that begin alike, as a stream of their own:
//
//     raftcs::Watcher changes(config, "config/", true);
//     while (const auto change = changes.next()) ...
//
// What is there comes first, as RAFTCS_KV_PUT; or with `from_version` each change that has it or a
// later one. RAFTCS_KV_LOST: some changes are not remembered any more, and what is there comes
// next. Since version 3 of the service.
//
// It has a session of its own, and resumes when that session is lost. Used by one thread at a time.
class Watcher {
 public:
  // From now on no change is missed.
  explicit Watcher(const Config& config, std::string key, bool prefix = false,
                   std::optional<uint64_t> from_version = std::nullopt, std::string service = "kv")
      : service_(std::move(service)),
        prefix_(prefix),
        recipe_(detail::Recipe::watcher(key, prefix, from_version)),
        client_(config, pump_) {
    recipe_.run(client_.open(), service_, kForever);
  }
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // Nothing: no change came in time.
  std::optional<Kv::Change> next(Milliseconds timeout = kForever) {
    do {
      try {
        return change_of(recipe_.run(client_, service_, timeout));
      } catch (const Error& error) {
        if (error.status() != RAFTCS_ERR_TIMED_OUT) throw;
      }
    } while (timeout == kForever);
    return std::nullopt;
  }

 private:
  Kv::Change change_of(const detail::Recipe::Step& step) const {
    const std::string key(step.key_view());
    if (step.next == RAFTCS_KV_STEP_RESET) return {RAFTCS_KV_LOST, key, std::nullopt, 0, prefix_};
    if (step.next == RAFTCS_KV_STEP_DELETE) return {RAFTCS_KV_DEL, key, std::nullopt, step.number};
    return {RAFTCS_KV_PUT, key, std::string(step.data_view()), step.number};
  }

  const std::string service_;
  const bool prefix_;
  detail::Recipe recipe_;
  Pump pump_;
  Client client_;
};

// A lock that this object holds, from its constructor to unlock() or its end:
//
//     raftcs::Lock lock(config, "report", std::chrono::seconds(5));
//     write(page, lock.fence());
//
// It has a client, and so a session, of its own: all exclude each other, also in one process. Used
// by one thread at a time.
class Lock {
 public:
  // Waits for its turn. Throws TIMED_OUT when that does not come in time, also when no server
  // answers.
  explicit Lock(const Config& config, std::string name, Milliseconds timeout = kForever,
                std::string service = "kv")
      : Lock(config, Kv::LockName{false, std::move(name)}, "", timeout, std::move(service)) {}
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  virtual ~Lock() {
    if (client_.handle() != nullptr) raftcs_client_close(client_.handle(), 0);
  }

  // Higher than those of all grants before it: let what is written to refuse lower ones.
  uint64_t fence() const noexcept { return fence_; }
  // As far as is known here: after a pause it may be wrong for a moment.
  bool held() const { return fence_ != 0 && client_.info().sessions_lost == session_; }
  // Throws SESSION_EXPIRED when the lock was lost before.
  void unlock() {
    if (!kv_.release(name_, std::exchange(fence_, 0))) throw lost();
  }

 protected:
  Lock(const Config& config, Kv::LockName name, std::string value, Milliseconds timeout,
       std::string service)
      : name_(std::move(name)), client_(config, pump_), kv_(client_, std::move(service)) {
    try {
      client_.open();
      wait(value, timeout);
    } catch (...) {
      raftcs_client_close(client_.handle(), 0);  // and the place in line with it
      throw;
    }
  }
  static Kv::LockName election(std::string name) { return {true, std::move(name)}; }
  static Error lost() {
    return {RAFTCS_ERR_SESSION_EXPIRED, "the lock was lost", Outcome::kNotApplied};
  }
  uint64_t ask(std::string_view value, Milliseconds timeout) {
    Kv::Call call(kv_);
    call.kv.timeout_ms = timeout.count();
    return call.granted(kv_.ask(call, name_, value, true));
  }

 private:
  static constexpr Milliseconds kAnswer{5000};  // for who does not want to wait for his turn

  void wait(std::string_view value, Milliseconds timeout) {
    const bool tries = timeout == Milliseconds{0};
    const uint32_t flags = (name_.election ? uint32_t{RAFTCS_KV_LOCK_ELECTION} : 0) |
                           (tries ? uint32_t{RAFTCS_KV_LOCK_NO_WAIT} : 0);
    try {
      auto recipe = detail::Recipe::lock(name_.name, flags, value);
      const auto grant = recipe.run(client_, kv_.service_, tries ? kAnswer : timeout);
      fence_ = grant.number;
      session_ = grant.sessions_lost;
    } catch (const KvError& error) {
      if (error.code() == RAFTCS_KV_CODE_NOT_HELD) throw late();
      throw;
    } catch (const Error& error) {
      if (error.status() == RAFTCS_ERR_TIMED_OUT) throw late();
      throw;
    }
  }
  static Error late() {
    return {RAFTCS_ERR_TIMED_OUT, "the lock was not granted in time", Outcome::kNotApplied};
  }

  const Kv::LockName name_;
  uint64_t session_ = 0;  // how many were lost before the grant
  uint64_t fence_ = 0;
  Pump pump_;
  Client client_;
  Kv kv_;
};

// A Lock whose holder says who it is: meanwhile the key `name` has the value.
class Election : public Lock {
 public:
  Election(const Config& config, std::string name, std::string value,
           Milliseconds timeout = kForever, std::string service = "kv")
      : Lock(config, election(std::move(name)), std::move(value), timeout, std::move(service)) {}
  // Another value. Throws SESSION_EXPIRED when it does not lead any more.
  void proclaim(std::string_view value) {
    if (!held() || ask(value, Milliseconds{0}) != fence()) throw lost();
  }
};

}  // namespace raftcs

#endif  // RAFTCS_KV_HPP
