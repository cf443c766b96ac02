// counter.cpp: the smallest useful state machine: a total, and what each session added.
//
// Shows the whole life of a plugin: commands, queries, sessions that end, snapshots. The
// codec is in README.md. A session's own count goes when the session ends; the total
// stays.
#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

#include <cmath>
#include <map>
#include <msgpack.hpp>
#include <optional>

#include "raftcs_plugin.hpp"

namespace {

enum AppCode : int32_t { kOk = 0, kOverflow = 3, kMalformed = 4 };

using Counts = std::map<uint64_t, int64_t>;  // ordered: snapshots must not depend on history

std::optional<int64_t> integer_of(const msgpack::object& value, bool accepts_floats) {
  if (value.type == msgpack::type::NEGATIVE_INTEGER) return value.via.i64;
  if (value.type == msgpack::type::POSITIVE_INTEGER && value.via.u64 <= INT64_MAX)
    return static_cast<int64_t>(value.via.u64);
  const bool is_real = value.type == msgpack::type::FLOAT32 || value.type == msgpack::type::FLOAT64;
  if (!accepts_floats || !is_real) return std::nullopt;
  const double real = value.via.f64;
  if (real != std::trunc(real) || real < -0x1p63 || real >= 0x1p63) return std::nullopt;
  return static_cast<int64_t>(real);
}

class Counter : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.raftcs.counter",
      .flags = RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_HAS_DIGEST | RAFTCS_SM_BEGIN_HIGHEST |
               RAFTCS_SM_EARLY_REPLIES,
      .apply_version_max = 2};  // since 2 a whole number may be a float, as JavaScript writes it

  // ["add", n] -> [total, own]
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const msgpack::object* call = parse(command.data, "add", 2);
    if (call == nullptr) return answer.reply(kMalformed);
    const std::optional<int64_t> n = integer_of(call[1], command.apply_version >= 2);
    if (!n) return answer.reply(kMalformed);
    const auto it = counts_.find(command.session);
    int64_t own = it == counts_.end() ? 0 : it->second;
    int64_t total = total_;
    // Everything is checked before anything is changed: a refusal leaves no trace.
    if (__builtin_add_overflow(total, *n, &total) || __builtin_add_overflow(own, *n, &own))
      return answer.reply(kOverflow);
    total_ = total;
    counts_[command.session] = own;
    reply_counts(own, answer);
  }

  // ["get"] -> [total, own]
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    if (parse(query.data, "get", 1) == nullptr) return answer.reply(kMalformed);
    const auto it = counts_.find(query.session);
    reply_counts(it == counts_.end() ? 0 : it->second, answer);
  }

  void session_ended(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer&) override {
    counts_.erase(event.session);
  }

  class Copy : public raftcs_sm::Snapshot {
   public:
    Copy(int64_t total, Counts counts) : total_(total), counts_(std::move(counts)) {}
    void write(raftcs_sm::Writer& out) override {
      out.u64(static_cast<uint64_t>(total_));
      out.u64(counts_.size());
      for (const auto& [session, n] : counts_) {
        out.u64(session);
        out.u64(static_cast<uint64_t>(n));
      }
    }

   private:
    int64_t total_;
    Counts counts_;
  };
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<Copy>(total_, counts_);
  }

  void restore(uint32_t, raftcs_sm::Reader& in) override {
    total_ = static_cast<int64_t>(in.u64());
    for (uint64_t n = in.u64(); n > 0; --n) {
      const uint64_t session = in.u64();
      const auto count = static_cast<int64_t>(in.u64());
      if (!counts_.empty() && counts_.rbegin()->first >= session)
        throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "sessions are not in order");
      counts_.emplace_hint(counts_.end(), session, count);
    }
    in.end();
  }

  uint64_t digest() override {
    uint64_t h = static_cast<uint64_t>(total_);
    for (const auto& [session, n] : counts_)
      h = (h ^ session) * 0x100000001b3ull + static_cast<uint64_t>(n);
    return h;
  }

 private:
  // The items of an array of `size` that begins with `name`, or null. Valid until the next call.
  const msgpack::object* parse(std::string_view data, std::string_view name, uint32_t size) {
    // Without limits, five bytes could make it allocate gigabytes.
    const msgpack::unpack_limit limit(size, 0, name.size(), name.size(), 0, 1);
    zone_.clear();
    try {
      size_t end = 0;
      const msgpack::object call =
          msgpack::unpack(zone_, data.data(), data.size(), end, nullptr, nullptr, limit);
      if (end != data.size() || call.type != msgpack::type::ARRAY || call.via.array.size != size)
        return nullptr;
      return call.via.array.ptr[0].as<std::string_view>() == name ? call.via.array.ptr : nullptr;
    } catch (const msgpack::unpack_error&) {
      return nullptr;
    } catch (const msgpack::type_error&) {
      return nullptr;
    }
  }

  void reply_counts(int64_t own, raftcs_sm::Answer& answer) {
    reply_.clear();
    msgpack::pack(reply_, std::pair(total_, own));
    answer.reply(kOk, {reply_.data(), reply_.size()});
  }

  int64_t total_ = 0;
  Counts counts_;
  msgpack::zone zone_;
  msgpack::sbuffer reply_;
};

}  // namespace

RAFTCS_PLUGIN("counter", "1.0.0", "raftcs", "same as raftcs", Counter)
