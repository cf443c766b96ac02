// snapshot_receiver.cpp: see snapshot_receiver.hpp.
#include "isolated/snapshot_receiver.hpp"

#include <fcntl.h>
#include <pthread.h>

#include <csignal>
#include <utility>

#include "base/check.hpp"
#include "base/check_sink.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"
#include "sys/signals.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {

Result<std::shared_ptr<SnapshotReceiver>> SnapshotReceiver::begin(net::IpcChannel::Kind kind,
                                                                  Image about,
                                                                  DurationNs timeout_ns,
                                                                  int end_fd) {
  RCS_ASSIGN(line, net::IpcChannel::listen(kind));
  std::shared_ptr<SnapshotReceiver> saving(
      new SnapshotReceiver(std::move(line), std::move(about), timeout_ns, end_fd));
  RCS_TRY(saving->waker_.status());
  std::string what;  // creating a thread can fail
  const raftcs_status_t status = rsm::guarded(&what, [&] {
    const sys::BlockedSignals blocked;
    saving->thread_ = std::thread(inherit_checks([raw = saving.get()] { raw->run(); }));
    return RAFTCS_OK;
  });
  if (status != RAFTCS_OK) return Status(status, what);
  return saving;
}

SnapshotReceiver::SnapshotReceiver(net::IpcChannel line, Image about, DurationNs timeout_ns,
                                   int end_fd)
    : address_(line.address()),
      timeout_ns_(timeout_ns),
      ipc_(std::move(line)),
      end_(::fcntl(end_fd, F_DUPFD_CLOEXEC, 0)),
      image_(std::make_shared<Image>(std::move(about))) {}

SnapshotReceiver::~SnapshotReceiver() {
  if (!thread_.joinable()) return;
  give_up();
  thread_.join();
}

void SnapshotReceiver::give_up() {
  end(false);
  waker_.wake();
}

void SnapshotReceiver::run() {
  pthread_setname_np(pthread_self(), "rcs-saving");
  net::Poller poller;
  Mono until = sys::mono_now() + timeout_ns_;
  for (bool has_ended = false; !is_over() && sys::mono_now() < until;) {
    Bytes frame;
    while (ipc_.receive(&frame)) {
      ipc_.unlink_address();
      if (!take(frame)) return;
      until = sys::mono_now() + timeout_ns_;
    }
    if (has_ended) break;  // nothing more will come
    poller.clear();
    poller.add(ipc_.event_fd());
    poller.add(waker_.fd());
    if (end_.get() >= 0) poller.add(end_.get());
    poller.wait(until);
    has_ended = poller.readable_from(2);
  }
  end(false);
}

bool SnapshotReceiver::take(const Bytes& frame) {
  const Result<wire::ProgramMessage> message = wire::decode_program(frame);
  const auto* part = message ? std::get_if<wire::ProgramWrite>(&*message) : nullptr;
  if (part == nullptr) {
    const auto* done = message ? std::get_if<wire::ProgramDone>(&*message) : nullptr;
    (void)ipc_.send(wire::encode_program(wire::ProgramStatus{}));  // lets the sender close
    found_corruption_ = done != nullptr && done->status == RAFTCS_ERR_CORRUPT;
    if (done != nullptr && !done->reason.empty()) {
      const std::lock_guard lock(mutex_);
      reason_ = done->reason;
    }
    end(done != nullptr && done->status == RAFTCS_OK);
    return false;
  }
  {
    const std::lock_guard lock(mutex_);
    RCS_CHECK(!complete_);  // a complete image is shared, and never changes
    image_->add(Bytes(frame.owner(), part->data.data(), part->data.size()));
  }
  news_.notify_all();
  if (ipc_.send(wire::encode_program(wire::ProgramStatus{})).is_ok()) return true;
  end(false);
  return false;
}

void SnapshotReceiver::end(bool complete) {
  {
    const std::lock_guard lock(mutex_);
    if (over_) return;  // the first outcome is final: a caller may have acted on it
    over_ = true;
    complete_ = complete;
  }
  news_.notify_all();
}

bool SnapshotReceiver::is_over() const {
  const std::lock_guard lock(mutex_);
  return over_;
}

std::shared_ptr<const Image> SnapshotReceiver::image() const {
  const std::lock_guard lock(mutex_);
  return complete_ ? image_ : nullptr;
}

raftcs_status_t SnapshotReceiver::write(const raftcs_writer_t* writer,
                                        const std::function<bool()>& is_cancelled,
                                        bool keeps_parts) const {
  for (size_t at = 0;; ++at) {
    Bytes part;
    {
      std::unique_lock lock(mutex_);
      const auto has_news = [&] { return over_ || at < image_->parts.size(); };
      while (!news_.wait_for(lock, std::chrono::milliseconds(100), has_news))
        if (is_cancelled && is_cancelled()) return RAFTCS_ERR_CANCELLED;
      if (over_ && !complete_) {
        rsm::words_of_failure() = reason_;
        return RAFTCS_ERR_PLUGIN_FAILED;
      }
      if (at == image_->parts.size()) return RAFTCS_OK;
      part = keeps_parts ? image_->parts[at] : std::exchange(image_->parts[at], {});
    }
    if (const raftcs_status_t status = writer->write(writer, part.data(), part.size());
        status != RAFTCS_OK)
      return status;
  }
}

}  // namespace raftcs::isolated
