// worker_link.hpp: the socket between a node and a worker, and the page on which the worker shows
// its progress.
//
// A message is its size (u32) and its bytes, and may carry one descriptor. The end of the socket
// means that the other side is gone.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "sys/descriptors.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

class WorkerLink {
 public:
  // Waits until the socket has one of these poll events. False: give up.
  using Wait = std::function<bool(short events)>;

  explicit WorkerLink(int fd) : socket_(fd) {}
  int fd() const { return socket_.get(); }

  // Without `wait` these block. False: the other side is gone, or `wait` gave up. Repeating the
  // call then continues the same message.
  bool send(const Bytes& message, int descriptor = -1, const Wait& wait = nullptr);
  bool receive(Bytes* message, const Wait& wait = nullptr);
  size_t received_bytes() const { return incoming_.done; }  // of an unfinished message
  size_t incoming_bytes() const {
    return sizeof incoming_.size + incoming_.size;
  }  // its size, once that is known
  int take_descriptor();  // that came with the last message; -1: none

 private:
  struct Incoming {
    std::shared_ptr<uint8_t[]> block;  // begins with the size
    size_t room = 0, done = 0;
    uint32_t size = 0;

    void grow(size_t bytes);
  };

  sys::Descriptor socket_;
  size_t sent_bytes_ = 0;
  Incoming incoming_;
  std::unique_ptr<sys::Descriptor> received_;
};

// The call that a worker is running. In a file, it also survives a crash of the whole process.
struct Progress {
  std::atomic<uint64_t> call;  // 1 + its place in the batch; 0: none
  std::atomic<uint64_t> fingerprint;
  std::atomic<uint64_t> checksum;     // the fingerprint's complement, while a call runs
  std::atomic<uint64_t> late_errors;  // of code that has run outside of a call
  // When each call of the last batch began, and then when the last one ended, on the monotonic
  // clock. The first is 0 until the worker has timed a batch.
  std::array<std::atomic<int64_t>, kBatchCallsMax + 1> began_ns;
};
// Whatever the size of the node's file, only its first page is certain to be writable.
static_assert(sizeof(Progress) <= 4096);

void read_run_times(const Progress& progress, BatchResult* done);
bool clear_progress(int fd);  // makes an empty file ready for map_progress()
Result<std::shared_ptr<Progress>> map_progress(int fd);

}  // namespace raftcs::tables
