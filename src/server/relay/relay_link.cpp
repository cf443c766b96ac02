// relay_link.cpp: see relay_link.hpp.
#include "server/relay/relay_link.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

constexpr size_t kPartBytes = 64 << 10;
constexpr uint64_t kFrameBytes = 256 << 10;  // no part is added once a frame has this size
constexpr uint64_t kWindowBytes = 1 << 20;   // limit of bytes in flight
constexpr uint64_t kPartFieldsBytes = 16;
constexpr DurationNs kAcknowledgeNs = 10 * kNsPerMs;
// This is short, because a member of an older release never answers and the client has to wait.
constexpr DurationNs kFirstAnswerNs = 500 * kNsPerMs;
constexpr DurationNs kSilenceNs = 2 * kNsPerSecond;

}  // namespace

void RelayLink::add(uint64_t connection, wire::RelayWhat what, const Bytes& data) {
  waiting_bytes_ += kPartFieldsBytes + data.size();
  waiting_.push_back({connection, what, data});
}

void RelayLink::add_frame(uint64_t connection, const Bytes& frame) {
  size_t at = 0;
  for (; frame.size() - at > kPartBytes; at += kPartBytes)
    add(connection, wire::RelayWhat::part, frame.slice(at, kPartBytes));
  add(connection, wire::RelayWhat::end, frame.slice(at, frame.size() - at));
}

std::optional<wire::PeerRelay> RelayLink::next(Mono now) {
  const bool may_send = !waiting_.empty() && in_flight_bytes_ < kWindowBytes;
  const bool must_acknowledge = owed_bytes_ >= kWindowBytes / 4 || now >= owed_at_;
  if (!may_send && !must_acknowledge) return std::nullopt;
  wire::PeerRelay frame{answers_, number_, false, 0, taken_, {}};
  uint64_t bytes = 0;
  while (may_send && !waiting_.empty() && bytes < kFrameBytes &&
         frame.parts.size() < wire::kRelayPartsMax) {
    wire::RelayPart& part = waiting_.front();
    bytes += kPartFieldsBytes + part.data.size();
    frame.parts.push_back(std::move(part));
    waiting_.pop_front();
  }
  if (bytes != 0) {
    frame.number = ++last_sent_;
    waiting_bytes_ -= bytes;
    if (in_flight_.empty()) progress_ = now;
    in_flight_.push_back({frame.number, bytes});
    in_flight_bytes_ += bytes;
  }
  owed_bytes_ = 0;
  owed_at_ = Mono::never();
  return frame;
}

wire::PeerRelay RelayLink::closing_frame() const {
  return {answers_, number_, true, 0, taken_, {}};
}

bool RelayLink::take(const wire::PeerRelay& frame, bool* is_news, Mono now) {
  *is_news = false;
  if (frame.taken > last_sent_) return false;
  if (frame.taken > acknowledged_) {
    acknowledged_ = frame.taken;
    progress_ = now;
  }
  while (!in_flight_.empty() && in_flight_.front().number <= acknowledged_) {
    in_flight_bytes_ -= in_flight_.front().bytes;
    in_flight_.pop_front();
  }
  if (frame.number <= taken_) return true;  // a bare acknowledgement, or a duplicate
  if (frame.number != taken_ + 1) return false;
  ++taken_;
  for (const wire::RelayPart& part : frame.parts)
    owed_bytes_ += kPartFieldsBytes + part.data.size();
  owed_at_ = std::min(owed_at_, now + kAcknowledgeNs);
  *is_news = true;
  return true;
}

Mono RelayLink::silent_at() const {
  if (in_flight_.empty()) return Mono::never();
  return progress_ + (was_answered() ? kSilenceNs : kFirstAnswerNs);
}

Mono RelayLink::due() const { return std::min(owed_at_, silent_at()); }

std::optional<Bytes> RelayParts::add(const wire::RelayPart& part) {
  if (part.what == wire::RelayWhat::end && parts_.empty()) return part.data;
  bytes_ += part.data.size();
  if (!part.data.empty()) parts_.push_back(part.data);
  if (part.what != wire::RelayWhat::end) return std::nullopt;
  std::string whole;
  whole.reserve(std::exchange(bytes_, 0));
  for (const Bytes& each : std::exchange(parts_, {})) whole += each.view();
  return Bytes::adopt(std::move(whole));
}

}  // namespace raftcs::server
