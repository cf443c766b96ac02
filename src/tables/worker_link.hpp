// worker_link.hpp: the socket between a node and a worker, and the page on which the worker shows
// its progress.
//
// A message is its size (u32) and its bytes, and may carry one descriptor. The end of the socket
// means that the other side is gone.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::tables {

class WorkerLink {
 public:
  // Waits until the socket has one of these poll events. False: give up.
  using Wait = std::function<bool(short events)>;

  explicit WorkerLink(int fd) : socket_(fd) {}
  int fd() const { return socket_.get(); }

  // Without `wait` these block. False: the other side is gone, or `wait` gave up.
  bool send(const Bytes& message, int descriptor = -1, const Wait& wait = nullptr) const;
  bool receive(Bytes* message, const Wait& wait = nullptr);
  int take_descriptor();  // that came with the last message; -1: none

 private:
  sys::Descriptor socket_;
  std::unique_ptr<sys::Descriptor> received_;
};

// The call that a worker is running. In a file, it also survives a crash of the whole process.
struct Progress {
  std::atomic<uint64_t> call;  // 1 + its place in the batch; 0: none
  std::atomic<uint64_t> fingerprint;
  std::atomic<uint64_t> checksum;  // the fingerprint's complement, while a call runs
};
bool clear_progress(int fd);  // makes an empty file ready for map_progress()
Result<std::shared_ptr<Progress>> map_progress(int fd);

}  // namespace raftcs::tables
