// local_link.cpp: see local_link.hpp.
#include "net/local_link.hpp"

#include <utility>

namespace raftcs::net {
namespace {

constexpr size_t kLocalFramesMax = 40'000;           // in each queue
constexpr uint64_t kLocalReplyBytesMax = 256 << 20;  // more than a client requests at once
constexpr size_t kLocalCopyBytesMax = 8192;

// The receiver may keep a part of a frame for long. A small frame is copied, so that this does not
// keep a much larger buffer alive.
Bytes own_frame(const Bytes& frame) {
  const bool is_shared = frame.size() > kLocalCopyBytesMax && frame.owner();
  return is_shared ? frame : Bytes::copy(frame.data(), frame.size());
}

}  // namespace

void LocalListener::set_on_frame(OnFrame on_frame) {
  const std::lock_guard lock(on_frame_mutex_);
  on_frame_ = std::move(on_frame);
}

bool LocalListener::receive(size_t bytes_max, std::vector<Frame>* out) {
  const std::lock_guard lock(mutex_);
  for (size_t bytes = 0; !requests_.empty() && bytes < bytes_max; requests_.pop_front()) {
    bytes += requests_.front().bytes.size();
    out->push_back(std::move(requests_.front()));
  }
  return !requests_.empty();
}

bool LocalListener::send(uint64_t conn, const Bytes& frame) {
  Bytes owned = own_frame(frame);
  std::shared_ptr<Replies> replies;
  {
    const std::lock_guard lock(mutex_);
    const auto link = links_.find(conn);
    if (link == links_.end()) return false;
    replies = link->second;
    if (replies->frames.size() >= kLocalFramesMax || replies->bytes >= kLocalReplyBytesMax)
      return false;
    replies->bytes += owned.size();
    replies->frames.push_back(std::move(owned));
  }
  replies->waker.wake();  // without the lock, which the woken thread takes first
  return true;
}

void LocalListener::close() {
  set_on_frame(nullptr);
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  requests_.clear();
  for (const auto& [conn, replies] : std::exchange(links_, {})) replies->waker.wake();
}

std::unique_ptr<LocalLink> LocalLink::connect(std::shared_ptr<LocalListener> listener) {
  std::unique_ptr<LocalLink> link(new LocalLink(std::move(listener)));
  if (!link->replies_->waker.status().is_ok()) return nullptr;
  LocalListener& server = *link->listener_;
  const std::lock_guard lock(server.mutex_);
  link->conn_ = server.next_conn_++;
  server.links_[link->conn_] = link->replies_;
  return link;
}

LocalLink::~LocalLink() {
  const std::lock_guard lock(listener_->mutex_);
  listener_->links_.erase(conn_);
}

bool LocalLink::send(const Bytes& frame) {
  LocalListener& server = *listener_;
  Bytes owned = own_frame(frame);
  {
    const std::lock_guard lock(server.mutex_);
    if (server.is_closed_ || server.requests_.size() >= kLocalFramesMax) return false;
    server.requests_.push_back({conn_, std::move(owned)});
  }
  const std::lock_guard lock(server.on_frame_mutex_);
  if (server.on_frame_) server.on_frame_(frame.size());
  return true;
}

bool LocalLink::receive(std::vector<Bytes>* out) {
  replies_->waker.drain();
  out->clear();
  const std::lock_guard lock(listener_->mutex_);
  out->swap(replies_->frames);
  replies_->bytes = 0;
  return !listener_->is_closed_;
}

}  // namespace raftcs::net
