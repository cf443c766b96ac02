// reply_channel.cpp: see reply_channel.hpp.
#include "isolated/reply_channel.hpp"

#include <chrono>
#include <string>
#include <thread>

#include "base/check.hpp"
#include "net/poller.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {

// No reply is buffered while this blocks, so the flush thread does not need the channel.
Bytes ReplyChannel::wait_for_query() {
  const std::lock_guard lock(mutex_);
  if (next_) return *std::exchange(next_, std::nullopt);
  RCS_CHECK(held_.empty());
  Bytes frame;
  for (net::Poller poller; !ipc_.receive(&frame); poller.wait(Mono::never())) {
    poller.clear();
    poller.add(ipc_.event_fd());
  }
  return frame;
}

bool ReplyChannel::answer(Bytes frame) {
  std::unique_lock lock(mutex_);
  RCS_CHECK(!next_);  // else the next receive would drop a query
  held_bytes_ += frame.size();
  held_.push_back(std::move(frame));
  if (Bytes query; ipc_.receive(&query)) next_ = std::move(query);
  if (!next_ || held_bytes_ > kHeldBytesMax || !start_watching()) return send_held();
  const bool goes_on = !is_over_;
  if (held_.size() == 1) {
    due_ = sys::mono_now() + kHeldNs;
    lock.unlock();
    holds_.notify_one();
  }
  return goes_on;
}

bool ReplyChannel::send_held() {
  is_over_ = is_over_ || !ipc_.send(held_).is_ok();
  if (is_over_) holds_.notify_one();
  held_.clear();
  held_bytes_ = 0;
  return !is_over_;
}

// Starts the flush thread. If that fails, replies are not buffered.
bool ReplyChannel::start_watching() {
  if (is_watched_) return true;
  std::string ignored;
  (void)rsm::guarded(&ignored, [this] {
    std::thread([self = shared_from_this()] { self->watch(); }).detach();
    is_watched_ = true;
    return RAFTCS_OK;
  });
  return is_watched_;
}

void ReplyChannel::watch() {
  for (std::unique_lock lock(mutex_); !is_over_;) {
    if (held_.empty())
      holds_.wait(lock);
    else if (const DurationNs left = due_ - sys::mono_now(); left > 0)
      holds_.wait_for(lock, std::chrono::nanoseconds(left));
    else
      (void)send_held();
  }
}

}  // namespace raftcs::isolated
