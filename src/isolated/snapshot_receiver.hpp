// snapshot_receiver.hpp: a snapshot that a program streams over a separate channel while it handles
// calls.
//
// Threads: any; a dedicated thread receives the chunks.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "net/ipc_channel.hpp"
#include "raftcs_plugin.h"
#include "sys/descriptors.hpp"

namespace raftcs::isolated {

// A snapshot, in the chunks in which it was received.
struct Image {
  std::vector<Bytes> parts;
  uint64_t bytes = 0;
  uint32_t snapshot_version = 1;
  uint64_t index = 0;
  void add(Bytes part) {
    bytes += part.size();
    parts.push_back(std::move(part));
  }
};

class SnapshotReceiver {
 public:
  // Each chunk must arrive within `timeout_ns`. `end_fd` becomes readable when the program's
  // process exits; it is -1 if there is no process.
  static Result<std::shared_ptr<SnapshotReceiver>> begin(net::IpcChannel::Kind kind, Image about,
                                                         DurationNs timeout_ns, int end_fd);
  ~SnapshotReceiver();

  const std::string& address() const { return address_; }  // where the program is to write it
  // Call this when the program has exited. A snapshot that is still incomplete then fails.
  void give_up();
  bool is_over() const;
  std::shared_ptr<const Image> image() const;  // null unless the snapshot is complete
  // Writes all chunks as they arrive. `is_cancelled` may be empty. Unless `keeps_parts` is set,
  // written chunks are dropped from image().
  raftcs_status_t write(const raftcs_writer_t* writer, const std::function<bool()>& is_cancelled,
                        bool keeps_parts) const;
  bool found_corruption() const { return found_corruption_; }

 private:
  SnapshotReceiver(net::IpcChannel line, Image about, DurationNs timeout_ns, int end_fd);
  void run();
  bool take(const Bytes& frame);  // returns false after the last frame
  void end(bool complete);

  const std::string address_;
  const DurationNs timeout_ns_;
  net::IpcChannel ipc_;
  const sys::Descriptor end_;
  net::Waker waker_;
  std::atomic<bool> found_corruption_{false};
  mutable std::mutex mutex_;  // guards the members below
  mutable std::condition_variable news_;
  std::shared_ptr<Image> image_;
  bool over_ = false, complete_ = false;
  std::string reason_ = "the plugin process wrote an incomplete snapshot";  // used on failure
  std::thread thread_;
};

}  // namespace raftcs::isolated
