// kv.cpp: a key-value store with versions, compare-and-set, counters, ranges and watches; from
// behaviour version 2 on with locks, elections, and keys that go with a session or at a time; from
// version 3 on with watches that begin in the past; from version 4 on who has lost a watch is told
// though nobody writes; from version 5 on no two commands share a version.
//
// The codec is in README.md. Keys and values are byte strings. Each key has the version of
// its last change: see version_after().
//
// Values are immutable, and shared with snapshots as the map is (raftcs_cow_map.hpp): to begin one
// takes no longer with millions of keys, and it is written beside apply.
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "../common/msgpack_lite.hpp"
#include "locks.hpp"
#include "raftcs_plugin.hpp"
#include "store.hpp"
#include "watches.hpp"

namespace {

using kv::Binding;
using kv::Grant;
using kv::LockName;
using kv::number;
using kv::Value;
using kv::Watch;
using msgpack_lite::Reader;
using msgpack_lite::Writer;
using raftcs_sm::Answer;
using enum kv::AppCode;

constexpr size_t kKeyBytesMax = 4096;
constexpr size_t kValueBytesMax = 8u << 20;
constexpr uint32_t kRangeMax = 10'000;       // keys of one answer
constexpr size_t kRangeBytesMax = 4u << 20;  // of one answer, about
// What the end of one session may have to remove, in one entry of the log.
constexpr size_t kBoundKeysMax = 10'000;
constexpr size_t kClaimsMax = 10'000;
constexpr size_t kEndedAtOnceMax = 1'000;      // keys whose time is over, in one entry
constexpr size_t kDeletedAtOnceMax = 10'000;   // keys of a prefix, by one command
constexpr size_t kTransactionMax = 1'000;      // comparisons, and as many changes
constexpr int64_t kTellAgainNs = 100'000'000;  // a grant that had no room in the window
constexpr uint32_t kUniqueVersionsFrom = 5;    // a behaviour version

// A snapshot begins with the number of keys, or with one of these: then what version 2 added comes
// first, and what versions 3 and 4 added last.
constexpr uint64_t kSince2 = UINT64_MAX;
constexpr uint64_t kSince3 = UINT64_MAX - 1;
constexpr uint64_t kSince4 = UINT64_MAX - 2;

// What behaviour version 2 added to the state, but for the bindings, which are with their values.
struct Since2 {
  uint64_t latest = 0;  // the version of the last command or hook; 0: none came yet
  kv::Locks locks;
  std::set<std::pair<uint64_t, LockName>> untold;  // sessions that hold a lock and do not know
  int64_t tell_again_ns = 0;

  void write(const kv::Values& values, raftcs_sm::Writer& out) const;
};

void Since2::write(const kv::Values& values, raftcs_sm::Writer& out) const {
  out.u64(latest);
  locks.write(out);
  out.u64(untold.size());
  for (const auto& [session, lock] : untold) {
    out.u64(session);
    out.u64(lock.election ? 1 : 0);
    out.bytes(lock.name);
  }
  out.u64(static_cast<uint64_t>(tell_again_ns));
  uint64_t bound = 0;
  for (const auto& [key, value] : values) bound += value->binding == Binding{} ? 0 : 1;
  out.u64(bound);
  for (const auto& [key, value] : values) {
    if (value->binding == Binding{}) continue;
    out.bytes(key);
    out.u64(value->binding.session);
    out.u64(static_cast<uint64_t>(value->binding.end_ns));
  }
}

class KvSnapshot : public raftcs_sm::Snapshot {
 public:
  KvSnapshot(kv::Values values, kv::WatchState watches, Since2 since_2)
      : values_(std::move(values)), watches_(std::move(watches)), since_2_(std::move(since_2)) {}
  void write(raftcs_sm::Writer& out) override {
    const bool since_3 = watches_.history.has_begun();
    const bool since_4 = watches_.tell_lost_ns != 0;
    if (since_2_.latest != 0) {
      out.u64(since_4 ? kSince4 : since_3 ? kSince3 : kSince2);
      since_2_.write(values_, out);
      watches_.write_since_2(out);
    }
    out.u64(values_.size());
    for (const auto& [key, value] : values_) {
      out.bytes(key);
      out.u64(value->version);
      out.bytes(value->bytes);
    }
    watches_.write(out);
    if (since_3) watches_.write_since_3(values_, out);
    if (since_4) watches_.write_since_4(out);
  }

 private:
  kv::Values values_;
  kv::WatchState watches_;
  Since2 since_2_;
};

bool parse_number(std::string_view s, int64_t* out) {
  if (s.empty() || s.size() > 20) return false;
  const bool negative = s[0] == '-';
  if (negative) s.remove_prefix(1);
  if (s.empty()) return false;
  int64_t v = 0;
  for (char c : s) {
    if (c < '0' || c > '9') return false;
    const int64_t digit = c - '0';
    if (__builtin_mul_overflow(v, 10, &v) ||
        (negative ? __builtin_sub_overflow(v, digit, &v) : __builtin_add_overflow(v, digit, &v)))
      return false;
  }
  *out = v;
  return true;
}

class Kv : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.raftcs.kv",
                                         .flags = RAFTCS_SM_CONCURRENT_SNAPSHOT |
                                                  RAFTCS_SM_HAS_DIGEST | RAFTCS_SM_BEGIN_HIGHEST |
                                                  RAFTCS_SM_EARLY_REPLIES,
                                         .apply_version_max = kUniqueVersionsFrom,
                                         .timers = true,
                                         .host_minor_required = 7,
                                         .leaps = true,
                                         .subscriptions = "watch unwatch"};

  // Most commands are puts, and those that follow each other are stored together.
  [[gnu::flatten]] void apply_batch(const raftcs_sm::CommandBatch& batch) override {
    for (size_t at = 0; at < batch.size();) {
      const size_t most = std::min(puts_.size(), batch.size() - at);
      size_t count = 0;
      while (count < most && read_put(batch.command(at + count), &puts_[count])) ++count;
      if (count == 0) {
        Answer answer = batch.answer(at);
        apply(batch.command(at++), answer);
        continue;
      }
      store_puts(batch, at, std::span(puts_).first(count));
      at += count;
    }
  }

  [[gnu::noinline]] void apply(const raftcs_sm::Command& command, Answer& answer) override {
    before_each(command, answer);
    Reader in(command.data, command.apply_version >= 2);
    const uint32_t size = in.array();
    const std::string_view op = in.bytes();
    if (size == 3 && op == "put") return put(command, in, answer);
    apply_other(command, op, size, in, answer);
  }

  void query(const raftcs_sm::Query& query, Answer& answer) override {
    Reader in(query.data, query.apply_version >= 2);
    const uint32_t size = in.array();
    const std::string_view op = in.bytes();
    if (query.apply_version >= 2 && (op == "holder" || op == "leader") && size == 2)
      return tell_holder(op == "leader", in, answer);
    if (query.apply_version >= 3 && op == "version" && size == 1)
      return in.done() ? answer.reply(kOk, watches_.versions(since_2_.latest))
                       : answer.reply(kMalformed);
    if (query.apply_version >= kUniqueVersionsFrom && op == "changes" && size == 2) {
      const int64_t from = in.integer();
      if (!in.done() || from < 0) return answer.reply(kMalformed);
      return watches_.list_changes(static_cast<uint64_t>(from), since_2_.latest, answer);
    }
    if (op == "get" && size == 2) {
      const std::string_view key = in.bytes();
      if (!in.done()) return answer.reply(kMalformed);
      const Value* value = find(key);
      if (value == nullptr) return answer.reply(kNotFound);
      return answer.reply(
          kOk, Writer().array(2).bytes(value->bytes).integer(number(value->version)).str());
    }
    if (op == "range" && size == 4) return range(in, answer);
    answer.reply(kMalformed);
  }

  void session_ended(const raftcs_sm::SessionEvent& event, Answer& answer) override {
    watches_.session_ended(event.session);
    if (store_.bindings().count_of(event.session) + since_2_.locks.count_of(event.session) > 0)
      begin_hook_version(event.index, event.apply_version);
    for (const std::string& key : store_.bindings().keys_of(event.session)) remove(key, answer);
    for (const LockName& lock : since_2_.locks.claims_of(event.session))
      give_up(lock, event.session, event.time_ns, answer);
  }

  int64_t next_timer_ns() override {
    const int64_t end_ns = std::min(store_.bindings().next_end_ns(), watches_.next_timer_ns());
    return since_2_.untold.empty() ? end_ns : std::min(end_ns, since_2_.tell_again_ns);
  }
  void timer(const raftcs_sm::Timer& timer, Answer& answer) override {
    const kv::Bindings& bindings = store_.bindings();
    if (bindings.next_end_ns() <= timer.time_ns)
      begin_hook_version(timer.index, timer.apply_version);
    for (size_t n = 0; n < kEndedAtOnceMax && bindings.next_end_ns() <= timer.time_ns; ++n)
      remove(std::string(bindings.next_to_end()), answer);
    watches_.timer(timer.time_ns, since_2_.latest, answer);
    if (since_2_.untold.empty() || since_2_.tell_again_ns > timer.time_ns) return;
    const auto untold = std::exchange(since_2_.untold, {});
    for (const auto& [session, lock] : untold)
      tell_grant(*since_2_.locks.holder(lock), timer.time_ns, answer);
  }

  // Version 1 has no numbers but the index, and no place for them.
  void leap(const raftcs_sm::Leap& to) override {
    if (to.apply_version < 2) return;
    since_2_.latest = to.apply_version >= kUniqueVersionsFrom
                          ? kv::number_after_leap(since_2_.latest, to.index)
                          : to.index;
    since_2_.locks.leap(to.index);
    watches_.forget_before(since_2_.latest);
  }

  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<KvSnapshot>(store_.values(), watches_.copy_for_snapshot(), since_2_);
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override;
  uint64_t digest() override {
    return store_.digest() ^ since_2_.locks.digest() ^ watches_.state().history.digest();
  }

 private:
  const Value* find(std::string_view key) const { return store_.find(key); }

  // The reply to most changes. It is kept for the commands that share a version.
  std::string_view changed_at(uint64_t version) {
    if (version != replied_version_) write_reply(version);
    return reply_;
  }
  [[gnu::noinline]] void write_reply(uint64_t version) {
    reply_ = Writer().array(1).integer(number(version)).str();
    replied_version_ = version;
  }

  // The commands of a log entry must not share a version, or a comparison of versions would miss a
  // change. A version is never below its command's index, so that it can serve as a minimum index.
  static uint64_t version_after(uint64_t previous, uint64_t index, uint32_t apply_version) {
    return apply_version >= kUniqueVersionsFrom ? std::max(index, previous + 1) : index;
  }
  // Behaviour version 1 does not store the latest version.
  uint64_t version_of(const raftcs_sm::Command& running) const {
    return running.apply_version >= 2 ? since_2_.latest : running.index;
  }
  // In earlier behaviour versions, a hook's changes have the version of the last command.
  // Hosts pass the index from minor 7 on, which kType requires.
  void begin_hook_version(uint64_t index, uint32_t apply_version) {
    if (apply_version < kUniqueVersionsFrom) return;
    since_2_.latest = version_after(since_2_.latest, index, apply_version);
  }

  void before_each(const raftcs_sm::Command& command, Answer& answer) {
    if (command.apply_version >= 4) watches_.tell_lost_in_time(command.time_ns);
    if (watches_.owes_word_of_loss()) watches_.tell_next_lost(answer);
    if (command.apply_version >= 2)
      since_2_.latest = version_after(since_2_.latest, command.index, command.apply_version);
    if (command.apply_version >= 3) watches_.remember(since_2_.latest);
  }

  // Those of the batch from `first` on. In one piece, without calls for each step.
  [[gnu::flatten, gnu::noinline]] void store_puts(const raftcs_sm::CommandBatch& batch,
                                                  size_t first, std::span<kv::Put> puts) {
    const uint32_t apply_version = batch.command(first).apply_version;
    uint64_t version = since_2_.latest;
    for (kv::Put& put : puts)
      put.version = version = version_after(version, put.version, apply_version);
    // With nobody to tell, before_each() leaves nothing but what the first and the last one do.
    const bool is_quiet = watches_.is_quiet();
    if (is_quiet) {
      before(batch, first);
      if (puts.back().version != puts.front().version) before(batch, first + puts.size() - 1);
    }
    store_.set_all(puts, [&](size_t i, const kv::ValuePtr& value) {
      if (is_quiet) return watches_.remember_put(puts[i].key, value);
      Answer answer = before(batch, first + i);
      watches_.tell_put(puts[i].key, value, answer);
    });
    if (apply_version >= 2) since_2_.latest = version;
    // Last, as the host's locks would wait for each new value to reach memory.
    for (const kv::Put& put : puts) batch.answer(first++).reply(kOk, changed_at(put.version));
  }
  [[gnu::noinline]] Answer before(const raftcs_sm::CommandBatch& batch, size_t at) {
    Answer answer = batch.answer(at);
    before_each(batch.command(at), answer);
    return answer;
  }

  // True for a put that succeeds and begins as the bindings write it. put() takes any other.
  // Its version is the log index until store_puts() numbers it.
  bool read_put(const raftcs_sm::Command& c, kv::Put* put) const {
    constexpr std::string_view kBegin = "\x93\xa3put";
    if (!c.data.starts_with(kBegin)) return false;
    Reader in(c.data.substr(kBegin.size()));
    *put = {in.bytes(), in.bytes(), c.index};
    return in.done() && put->key.size() <= kKeyBytesMax && put->value.size() <= kValueBytesMax &&
           !is_election(put->key);
  }

  void put(const raftcs_sm::Command& c, Reader& in, Answer& answer) {
    const std::string_view key = in.bytes();
    if (in.failed()) return answer.reply(kMalformed);
    if (key.size() > kKeyBytesMax) return answer.reply(kTooLarge);
    if (c.apply_version >= 2 && is_election(key)) return answer.reply(kElection);
    const std::string_view value = in.bytes();
    if (!in.done()) return answer.reply(kMalformed);
    store(c, key, value, answer);
  }

  [[gnu::noinline]] void apply_other(const raftcs_sm::Command& command, std::string_view op,
                                     uint32_t size, Reader in, Answer& answer) {
    const bool since_2 = command.apply_version >= 2;
    const bool since_3 = command.apply_version >= 3;
    if (since_2 && op == "txn" && size == 3) return transact(command, in, answer);
    const std::string_view key = in.bytes();
    if (in.failed()) return answer.reply(kMalformed);
    if (key.size() > kKeyBytesMax) return answer.reply(kTooLarge);
    if (since_2 && apply_since_2(command, op, size, key, in, answer)) return;
    if (op == "del" && size == 2) return del(command, key, in, answer);
    if (op == "cas" && size == 4) return cas(command, key, in, answer);
    if (op == "incr" && size == 3) return incr(command, key, in, answer);
    if (op == "append" && size == 3) return append(command, key, in, answer);
    if (since_3 && op == "watch" && size == 4) return watch_from(command, key, in, answer);
    const bool watching = op == "watch";
    if ((watching || op == "unwatch") && (size == 2 || size == 3)) {
      const bool prefix = size == 3 && in.boolean();
      if (!in.done()) return answer.reply(kMalformed);
      const Watch w{prefix, std::string(key)};
      return watching ? watches_.watch(command, w, answer)
                      : watches_.unwatch(command.session, w, answer);
    }
    answer.reply(kMalformed);
  }

  void del(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    if (!in.done()) return answer.reply(kMalformed);
    if (find(key) == nullptr) return answer.reply(kNotFound);
    erase(c, key, answer);
  }

  // Expected nil: the key must not exist. Value nil: delete.
  void cas(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    const bool absent = in.nil();
    const std::string_view expected = absent ? std::string_view() : in.bytes();
    const bool remove = in.nil();
    const std::string_view value = remove ? std::string_view() : in.bytes();
    if (!in.done()) return answer.reply(kMalformed);
    const Value* now = find(key);
    if (absent ? now != nullptr : now == nullptr || now->bytes != expected) {
      Writer w;
      w.array(2);
      now == nullptr ? w.nil().integer(0) : w.bytes(now->bytes).integer(number(now->version));
      return answer.reply(kCompareFailed, w.str());
    }
    if (!remove) return store(c, key, value, answer);
    if (now == nullptr) return answer.reply(kOk, Writer().array(1).integer(0).str());
    erase(c, key, answer);
  }

  void incr(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    const int64_t delta = in.integer();
    if (!in.done()) return answer.reply(kMalformed);
    int64_t v = 0;
    if (const Value* now = find(key); now != nullptr && !parse_number(now->bytes, &v))
      return answer.reply(kNotANumber);
    if (__builtin_add_overflow(v, delta, &v)) return answer.reply(kNotANumber);
    const auto& set = store_.set(key, std::to_string(v), version_of(c), store_.binding_of(key));
    answer.reply(kOk, Writer().array(2).integer(v).integer(number(set->version)).str());
    watches_.tell_put(key, set, answer);
  }

  void append(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    const std::string_view more = in.bytes();
    if (!in.done()) return answer.reply(kMalformed);
    const Value* now = find(key);
    const std::string_view value = now == nullptr ? std::string_view() : now->bytes;
    store(c, key, value, answer, store_.binding_of(key), more);
  }

  void range(Reader& in, Answer& answer) const {
    const std::string_view from = in.bytes();
    const bool open = in.nil();
    const std::string_view to = open ? std::string_view() : in.bytes();
    const int64_t limit = in.integer();
    if (!in.done() || limit < 0) return answer.reply(kMalformed);
    const size_t most = limit == 0 ? kRangeMax : std::min<size_t>(kRangeMax, limit);
    const kv::Values& values = store_.values();
    auto it = values.lower_bound(from);
    Writer rows;
    uint32_t count = 0;
    const auto more = [&] { return it != values.end() && (open || it->key < to); };
    for (; more() && count < most && rows.str().size() < kRangeBytesMax; ++it, ++count)
      rows.array(3).bytes(it->key).bytes(it->value->bytes).integer(number(it->value->version));
    Writer w;
    w.array(2).boolean(more()).array(count);
    answer.reply(kOk, w.str() + rows.str());
  }

  void store(const raftcs_sm::Command& c, std::string_view key, std::string_view value,
             Answer& answer, const Binding& binding = {}, std::string_view more = {}) {
    if (value.size() + more.size() > kValueBytesMax) return answer.reply(kTooLarge);
    const auto& set = store_.set(key, value, version_of(c), binding, more);
    answer.reply(kOk, changed_at(version_of(c)));
    watches_.tell_put(key, set, answer);
  }

  void erase(const raftcs_sm::Command& c, std::string_view key, Answer& answer) {
    store_.erase(key);
    answer.reply(kOk, changed_at(version_of(c)));
    watches_.tell_deleted(key, version_of(c), answer);
  }

  // ---- since behaviour version 2 ----

  // ["watch", key, prefix, version]
  void watch_from(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    const bool prefix = in.boolean();
    const int64_t version = in.integer();
    if (!in.done() || version < 0) return answer.reply(kMalformed);
    watches_.watch_from(static_cast<uint64_t>(version), version_of(c), c,
                        {prefix, std::string(key)}, answer);
  }

  // The deletion has the version of the running command or hook.
  void remove(const std::string& key, Answer& answer) {
    store_.erase(key);
    watches_.tell_deleted(key, since_2_.latest, answer);
  }

  bool apply_since_2(const raftcs_sm::Command& c, std::string_view op, uint32_t size,
                     std::string_view key, Reader& in, Answer& answer) {
    if (op == "lock" && (size == 2 || size == 3)) {
      claim(c, {false, std::string(key)}, size == 3, in, answer);
    } else if (op == "campaign" && (size == 3 || size == 4)) {
      claim(c, {true, std::string(key)}, size == 4, in, answer);
    } else if ((op == "unlock" || op == "resign") && (size == 2 || size == 3)) {
      release(c, {op == "resign", std::string(key)}, size == 3, in, answer);
    } else if (op == "del" && size == 3) {
      del_prefix(c, key, in, answer);
    } else if (is_election(key) && op != "watch" && op != "unwatch") {
      answer.reply(kElection);
    } else if (op == "put" && size == 5) {
      put_bound(c, key, in, answer);
    } else {
      return false;
    }
    return true;
  }

  // The keys of elections stay: they go when nobody leads.
  void del_prefix(const raftcs_sm::Command& c, std::string_view prefix, Reader& in,
                  Answer& answer) {
    if (!in.boolean() || !in.done()) return answer.reply(kMalformed);
    const kv::Values& values = store_.values();
    std::vector<std::string> keys;
    auto it = values.lower_bound(prefix);
    const auto more = [&] { return it != values.end() && it->key.starts_with(prefix); };
    for (; more() && keys.size() < kDeletedAtOnceMax; ++it)
      if (!is_election(it->key)) keys.push_back(it->key);
    Writer w;
    w.array(3).integer(number(version_of(c))).integer(number(keys.size())).boolean(more());
    answer.reply(kOk, w.str());
    for (const std::string& key : keys) remove(key, answer);
  }

  // [..., bound, ttl_ms]: with the session, and after a time; false and 0 for neither.
  void put_bound(const raftcs_sm::Command& c, std::string_view key, Reader& in, Answer& answer) {
    const std::string_view value = in.bytes();
    const bool bound = in.boolean();
    const int64_t ttl_ms = in.integer();
    if (!in.done() || ttl_ms < 0) return answer.reply(kMalformed);
    Binding binding{bound ? c.session : 0, 0};
    if (ttl_ms > 0 && (__builtin_mul_overflow(ttl_ms, 1'000'000, &binding.end_ns) ||
                       __builtin_add_overflow(binding.end_ns, c.time_ns, &binding.end_ns)))
      return answer.reply(kTooLarge);
    if (bound && store_.binding_of(key).session != c.session &&
        store_.bindings().count_of(c.session) >= kBoundKeysMax)
      return answer.reply(kTooLarge);
    store(c, key, value, answer, binding);
  }

  // While anybody stands for an election its key says who leads, and nothing else.
  bool is_election(std::string_view key) const {
    return !since_2_.locks.empty() && has_leader(key);
  }
  [[gnu::noinline]] bool has_leader(std::string_view election) const {
    return since_2_.locks.holder({true, std::string(election)}).has_value();
  }

  void claim(const raftcs_sm::Command& c, const LockName& lock, bool says_wait, Reader& in,
             Answer& answer) {
    std::string value(lock.election ? in.bytes() : std::string_view());
    const bool wait = !says_wait || in.boolean();
    if (!in.done()) return answer.reply(kMalformed);
    if (value.size() > kValueBytesMax) return answer.reply(kTooLarge);
    const bool again = since_2_.locks.has_claim(lock, c.session);
    const auto holder = since_2_.locks.holder(lock);
    if (lock.election && !holder && find(lock.name) != nullptr) return answer.reply(kElection);
    if (!wait && holder && holder->session != c.session) return answer.reply(kNotHeld);
    if (!again && since_2_.locks.count_of(c.session) >= kClaimsMax) return answer.reply(kTooLarge);
    const Grant mine = since_2_.locks.claim(lock, c.session, std::move(value));
    answer.reply(kOk, Writer().array(1).integer(number(mine.fence)).str());
    const bool changed = holder ? holder->value != mine.value : true;
    if (mine.fence != 0 && lock.election && changed) publish(mine, answer);
  }

  // With the number of the grant it is only this one that ends: one that comes late ends no other.
  void release(const raftcs_sm::Command& c, const LockName& lock, bool numbered, Reader& in,
               Answer& answer) {
    const int64_t fence = numbered ? in.integer() : 0;
    if (!in.done()) return answer.reply(kMalformed);
    const auto holder = since_2_.locks.holder(lock);
    const bool held = holder && holder->session == c.session;
    if (numbered ? !held || number(holder->fence) != fence
                 : !since_2_.locks.has_claim(lock, c.session))
      return answer.reply(kNotHeld);
    answer.reply(kOk);
    give_up(lock, c.session, c.time_ns, answer);
  }

  void give_up(const LockName& lock, uint64_t session, int64_t time_ns, Answer& answer) {
    since_2_.untold.erase({session, lock});
    const auto next = since_2_.locks.give_up(lock, session);
    if (next && lock.election) publish(*next, answer);
    if (next) tell_grant(*next, time_ns, answer);
    if (lock.election && !is_election(lock.name)) remove(lock.name, answer);
  }

  void publish(const Grant& leader, Answer& answer) {
    const auto& set = store_.set(leader.lock.name, leader.value, since_2_.latest);
    watches_.tell_put(leader.lock.name, set, answer);
  }

  void tell_grant(const Grant& grant, int64_t time_ns, Answer& answer) {
    Writer event;
    event.array(4).text(grant.lock.election ? "elected" : "locked").bytes(grant.lock.name).nil();
    if (answer.push(grant.session, event.integer(number(grant.fence)).str())) return;
    since_2_.untold.insert({grant.session, grant.lock});
    since_2_.tell_again_ns = time_ns + kTellAgainNs;
  }

  void tell_holder(bool election, Reader& in, Answer& answer) const {
    const LockName lock{election, std::string(in.bytes())};
    if (!in.done()) return answer.reply(kMalformed);
    const auto holder = since_2_.locks.holder(lock);
    if (!holder) return answer.reply(kNotFound);
    Writer w;
    w.array(3).integer(number(holder->fence)).bytes(holder->value);
    w.integer(number(since_2_.locks.waiting(lock)));
    answer.reply(kOk, w.str());
  }

  // True when it holds; what is malformed shows in the reader.
  bool compare(Reader& in) const {
    if (in.array() != 3) in.refuse();
    const std::string_view what = in.bytes();
    const std::string_view key = in.bytes();
    if (what == "value") {
      const bool absent = in.nil();
      const std::string_view expected = absent ? std::string_view() : in.bytes();
      const Value* now = find(key);
      return absent ? now == nullptr : now != nullptr && now->bytes == expected;
    }
    const int64_t expected = in.integer();
    if (what == "version") {
      const Value* now = find(key);
      return expected == (now == nullptr ? 0 : number(now->version));
    }
    if (what != "lock" && what != "election") in.refuse();
    const auto holder = since_2_.locks.holder({what == "election", std::string(key)});
    return holder && number(holder->fence) == expected;
  }

  // ["txn", comparisons, changes]: all comparisons see one state, and all changes are made or none.
  void transact(const raftcs_sm::Command& c, Reader& in, Answer& answer) {
    const uint32_t comparisons = in.array();
    if (comparisons > kTransactionMax) return answer.reply(kTooLarge);
    int64_t failed = -1;
    for (uint32_t i = 0; i < comparisons && !in.failed(); ++i)
      if (!compare(in) && failed < 0) failed = i;

    const uint32_t count = in.array();
    if (count > kTransactionMax) return answer.reply(kTooLarge);
    std::map<std::string_view, std::optional<std::string_view>> changes;
    int32_t refusal = kOk;
    for (uint32_t i = 0; i < count && !in.failed(); ++i) {
      const uint32_t size = in.array();
      const std::string_view op = in.bytes();
      const std::string_view key = in.bytes();
      const bool put = op == "put" && size == 3;
      if (!put && (op != "del" || size != 2)) in.refuse();
      const auto value = put ? std::optional(in.bytes()) : std::nullopt;
      if (!changes.emplace(key, value).second) in.refuse();  // each key once
      if (key.size() > kKeyBytesMax || (value && value->size() > kValueBytesMax))
        refusal = kTooLarge;
      else if (refusal == kOk && is_election(key))
        refusal = kElection;
    }
    if (!in.done()) return answer.reply(kMalformed);
    if (refusal != kOk) return answer.reply(refusal);
    if (failed >= 0) return answer.reply(kCompareFailed, Writer().array(1).integer(failed).str());
    answer.reply(kOk, changed_at(version_of(c)));
    for (const auto& [key, value] : changes) {
      if (value) {
        watches_.tell_put(key, store_.set(key, *value, version_of(c)), answer);
      } else if (find(key) != nullptr) {
        store_.erase(key);
        watches_.tell_deleted(key, version_of(c), answer);
      }
    }
  }

  kv::Store store_;
  kv::Watches watches_{store_};
  Since2 since_2_;
  std::array<kv::Put, kv::kPutsAtOnceMax> puts_;  // within apply_batch()
  uint64_t replied_version_ = 0;
  std::string reply_ = Writer().array(1).integer(0).str();
};

std::map<std::string, Binding> read_since_2(raftcs_sm::Reader& in, Since2* state) {
  std::map<std::string, Binding> bindings;
  state->latest = in.u64();
  state->locks.read(in);
  for (uint64_t n = in.u64(); n > 0; --n) {
    const uint64_t session = in.u64();
    const bool election = in.u64() != 0;
    const LockName lock{election, in.bytes()};
    const auto holder = state->locks.holder(lock);
    if (!holder || holder->session != session)
      throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "word of a lock is owed to who does not hold it");
    state->untold.insert({session, lock});
  }
  state->tell_again_ns = static_cast<int64_t>(in.u64());
  for (uint64_t n = in.u64(); n > 0; --n) {
    Binding& binding = bindings[in.bytes()];
    binding.session = in.u64();
    binding.end_ns = static_cast<int64_t>(in.u64());
  }
  if (state->latest == 0) throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "locks without a command");
  return bindings;
}

void Kv::restore(uint32_t, raftcs_sm::Reader& in) {
  uint64_t count = in.u64();
  kv::WatchState watches;
  std::map<std::string, Binding> bindings;
  const bool since_4 = count == kSince4;
  const bool since_3 = count == kSince3 || since_4;
  if (count == kSince2 || since_3) {
    bindings = read_since_2(in, &since_2_);
    watches.read_since_2(in);
    count = in.u64();
  }
  std::string last;
  for (uint64_t n = count; n > 0; --n) {
    std::string key = in.bytes();
    const uint64_t version = in.u64();
    if (!store_.values().empty() && last >= key)
      throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "keys are not in order");
    const auto bound = bindings.find(key);
    store_.set(key, in.bytes(), version, bound == bindings.end() ? Binding{} : bound->second);
    last = std::move(key);
  }
  watches.read(in);
  if (since_3) watches.read_since_3(store_, in);
  if (since_4) watches.read_since_4(in);
  in.end();
  watches_.restore(std::move(watches));
}

}  // namespace

RAFTCS_PLUGIN("kv", "5.0.0", "raftcs", "same as raftcs", Kv)
