// sending.cpp: see sending.hpp.
#include "server/sending.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

// Estimates the size of a message in a frame.
uint64_t size_of(const raft::Message& message) {
  constexpr uint64_t kFieldsBytes = 64;
  uint64_t bytes = kFieldsBytes;
  if (auto* append = std::get_if<raft::AppendRequest>(&message.body))
    for (const raft::Entry& e : append->entries) bytes += kFieldsBytes + e.payload.size();
  if (auto* chunk = std::get_if<raft::SnapshotChunk>(&message.body)) bytes += chunk->data.size();
  return bytes;
}

}  // namespace

bool Sending::is_durable(const raft::Outgoing& o) const {
  return o.after_write <= durable_seq_ || (o.hard_state_only && o.after_write <= hard_durable_seq_);
}

void Sending::send(raft::Outgoing&& o) {
  if (!is_durable(o)) return held_.push_back(std::move(o));
  const NodeId to = o.message.to;
  ready_[to].push_back(std::move(o.message));
}

void Sending::durable(uint64_t write_seq, Mono now) {
  durable_seq_ = std::max(durable_seq_, write_seq);
  node_.raft.persisted(write_seq, now);
  release(false);
}

void Sending::hard_state_durable(uint64_t write_seq) {
  hard_durable_seq_ = std::max(hard_durable_seq_, write_seq);
  node_.raft.hard_state_persisted(hard_durable_seq_);
  release(true);
}

// With `all`, also releases messages that are queued after one that still waits.
void Sending::release(bool all) {
  std::deque<raft::Outgoing> still;
  while (!held_.empty() && (all || held_.front().after_write <= durable_seq_)) {
    raft::Outgoing o = std::move(held_.front());
    held_.pop_front();
    if (is_durable(o))
      send(std::move(o));
    else
      still.push_back(std::move(o));
  }
  if (!still.empty()) held_ = std::move(still);  // only with `all`, so held_ is empty
}

// Sends one frame per peer and iteration, or several if one would be too large.
void Sending::take_frames(Mono now) {
  const bool has_failed = node_.has(Trouble::failed);
  for (auto& [peer, messages] : ready_) {
    if (!standing_.takes_frames()) messages.clear();
    if (messages.empty()) continue;
    if (!has_failed) contacts_.greet(peer, now);
    const wire::PeerEnvelope envelope = node_.envelope(peer);
    std::vector<raft::Message> part;
    uint64_t bytes = 0;
    for (size_t i = 0; i < messages.size() && !has_failed; ++i) {
      bytes += size_of(messages[i]);
      part.push_back(std::move(messages[i]));
      if (i + 1 < messages.size() && bytes < node_.options.bounds.peer_frame_bytes) continue;
      node_.out.peer_frames.push_back({peer, wire::encode_peer_frame(envelope, part)});
      part.clear();
      bytes = 0;
    }
    messages.clear();
  }
}

void Sending::drop_all() {
  held_.clear();
  ready_.clear();
}

}  // namespace raftcs::server
