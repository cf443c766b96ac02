// watcher.cpp: see watcher.hpp, and "Watches from a version" in plugins/kv/README.md.
#include "kv/watcher.hpp"

#include <string_view>
#include <utility>
#include <vector>

#include "raftcs_detail/kv_codes.h"
#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::kv {
namespace {

// The service refuses a future version like a compacted one, and replies with its latest version.
// So a new watcher starts in the same way as one that has fallen too far behind.
constexpr Position kFuture{INT64_MAX, 0};
constexpr int64_t kPageKeys = 1000;
// Version 3 of the service reports a dropped watch only when it applies a command, so the watch
// command, which is idempotent, is repeated after this many changes or KiB.
constexpr uint64_t kRefreshAfter = 1000;

std::string_view read_string(wire::MsgpackIn& in, const char* what) {
  return in.next_is_str() ? in.read_str(what, UINT32_MAX) : in.read_bin_view(what, UINT32_MAX);
}

int64_t read_version(wire::MsgpackIn& in) { return in.read_int("version", 0, INT64_MAX); }

// Returns the number of extra fields, which later versions of the service may add.
uint32_t read_tuple(wire::MsgpackIn& in, uint32_t fields) {
  const uint32_t count = in.read_array("tuple");
  if (count >= fields) return count - fields;
  in.fail("tuple", "is too short");
  return 0;
}

// Returns nullopt if the range has no upper bound.
std::optional<std::string> range_end(std::string key, bool is_prefix) {
  if (!is_prefix) return key + '\0';
  while (!key.empty() && key.back() == '\xff') key.pop_back();
  if (key.empty()) return std::nullopt;
  key.back() = static_cast<char>(static_cast<unsigned char>(key.back()) + 1);
  return key;
}

}  // namespace

Watcher::Watcher(std::string key, bool is_prefix, std::optional<Position> from)
    : key_(std::move(key)),
      is_prefix_(is_prefix),
      start_(from.value_or(kFuture)),
      position_(start_),
      needs_reset_(from.has_value()) {}

Step Watcher::next(uint64_t /*sessions_lost*/) {
  if (is_ready_ && !results_.empty()) {
    Step result = std::move(results_.front());
    results_.pop_front();
    if (result.next != RAFTCS_KV_STEP_READY) needs_reset_ = true;
    return result;
  }
  if (state_ == State::kStreaming) return {.next = RAFTCS_KV_STEP_WAIT, .resume = position_};
  if (state_ == State::kListing) {
    return {.next = RAFTCS_KV_STEP_QUERY,
            .data = range_query(),
            .number = position_.version,
            .resume = kFuture};
  }
  state_ = State::kSubscribing;
  return {.next = RAFTCS_KV_STEP_COMMAND,
          .data = watch_command(),
          .resume = is_ready_ ? position_ : start_};
}

std::string Watcher::watch_command() const {
  wire::OutBuffer buffer;
  wire::Packer out(buffer);
  wire::pack_text(out.pack_array(4), "watch");
  wire::pack_blob(out, key_.data(), key_.size());
  is_prefix_ ? out.pack_true() : out.pack_false();
  out.pack_int64(position_.version);
  return std::string(buffer.take(0).view());
}

std::string Watcher::range_query() const {
  wire::OutBuffer buffer;
  wire::Packer out(buffer);
  wire::pack_text(out.pack_array(4), "range");
  wire::pack_blob(out, next_key_.data(), next_key_.size());
  if (const auto end = range_end(key_, is_prefix_))
    wire::pack_blob(out, end->data(), end->size());
  else
    out.pack_nil();
  out.pack_int64(kPageKeys);
  return std::string(buffer.take(0).view());
}

raftcs_status_t Watcher::answer(int32_t app_code, const Bytes& reply) {
  if (state_ == State::kStreaming) return RAFTCS_ERR_MISUSE;
  if (app_code == RAFTCS_KV_CODE_FORGOTTEN) return start_listing(reply);
  if (app_code != 0) return RAFTCS_ERR_APPLY_REJECTED;
  if (state_ == State::kListing) return read_page(reply);
  become_ready();
  since_refresh_ = 0;
  if (state_ == State::kSubscribing) state_ = State::kStreaming;
  return RAFTCS_OK;
}

raftcs_status_t Watcher::start_listing(const Bytes& reply) {
  wire::MsgpackIn in(reply);
  read_tuple(in, 2);
  in.skip("oldest");
  const int64_t latest = read_version(in);
  if (in.failed()) return RAFTCS_ERR_MALFORMED;
  if (needs_reset_)
    results_.push_back({.next = RAFTCS_KV_STEP_RESET, .key = key_, .resume = kFuture});
  next_key_ = key_;
  state_ = State::kListing;
  position_ = {latest, 0};
  received_ = 0;
  listed_.clear();
  return RAFTCS_OK;
}

raftcs_status_t Watcher::read_page(const Bytes& reply) {
  wire::MsgpackIn in(reply);
  read_tuple(in, 2);
  const bool has_more = in.read_bool("more");
  std::vector<Step> page;
  for (uint32_t left = in.read_array("entries"); left > 0 && !in.failed(); --left) {
    Step entry{.next = RAFTCS_KV_STEP_PUT, .resume = kFuture};
    uint32_t extra = read_tuple(in, 3);
    entry.key = read_string(in, "key");
    entry.data = read_string(in, "value");
    entry.number = read_version(in);
    for (; extra > 0; --extra) in.skip("field");
    page.push_back(std::move(entry));
  }
  if (in.failed()) return RAFTCS_ERR_MALFORMED;
  become_ready();
  for (Step& entry : page) {
    if (entry.number >= position_.version) listed_[entry.key] = entry.number;
    next_key_ = entry.key + '\0';
    results_.push_back(std::move(entry));
  }
  if (!has_more || page.empty()) state_ = State::kSubscribing;
  return RAFTCS_OK;
}

void Watcher::become_ready() {
  if (!is_ready_) results_.push_front({.next = RAFTCS_KV_STEP_READY, .resume = start_});
  is_ready_ = true;
}

void Watcher::heard(const Bytes& push) {
  since_refresh_ += 1 + push.size() / 1024;
  if (state_ == State::kStreaming && since_refresh_ >= kRefreshAfter) state_ = State::kSubscribing;

  wire::MsgpackIn in(push);
  read_tuple(in, 4);
  const std::string_view event = read_string(in, "event");
  if (event == "lost") return lost();
  if (event != "put" && event != "del") return;  // from another service
  Step change{.next = event == "put" ? RAFTCS_KV_STEP_PUT : RAFTCS_KV_STEP_DELETE};
  change.key = read_string(in, "key");
  if (!in.take_nil()) change.data = read_string(in, "value");
  change.number = read_version(in);
  if (in.failed() || !advance(change)) return;
  change.resume = position_;
  results_.push_back(std::move(change));
}

void Watcher::lost() {
  if (state_ != State::kListing) state_ = State::kInterrupted;
  received_ = 0;  // the next watch repeats all changes of position_.version
}

bool Watcher::advance(const Step& change) {
  if (change.number < position_.version) return false;
  if (change.number > position_.version) {
    position_ = {change.number, 0};
    received_ = 0;
  }
  if (++received_ <= position_.skip) return false;
  position_.skip = received_;
  const auto listed = listed_.find(change.key);
  if (listed == listed_.end()) return true;
  if (change.number < listed->second) return false;
  if (change.number == listed->second && change.next == RAFTCS_KV_STEP_PUT) return false;
  listed_.erase(listed);
  return true;
}

}  // namespace raftcs::kv
