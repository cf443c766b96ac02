// local_link.hpp: connections between a server and the clients in its own process.
//
// Frames pass through two queues in memory, without ZeroMQ. Like a TCP connection, a link keeps
// its frames in order, delivers those that were sent before it closed, and is bounded.
//
// Threads: a LocalListener [any]; a LocalLink one at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "net/poller.hpp"

namespace raftcs::net {

// The numbers of local connections. Those of sockets and of relayed clients are lower.
constexpr uint64_t kLocalConnMin = uint64_t{1} << 62;

class LocalListener {
 public:
  struct Frame {
    uint64_t conn;
    Bytes bytes;
  };
  // Called on the client's thread after each frame. It must not block or throw.
  using OnFrame = std::function<void(size_t frame_bytes)>;

  // Frames wait until this is set.
  void set_on_frame(OnFrame on_frame);
  // Appends frames until they have `bytes_max` bytes. Returns true if more are waiting.
  bool receive(size_t bytes_max, std::vector<Frame>* out);
  bool send(uint64_t conn, const Bytes& frame);  // false: the client is gone or does not read
  // Closes all links. When it returns, `on_frame` is not running and is never called again.
  void close();

 private:
  friend class LocalLink;

  struct Replies {
    Waker waker;
    std::vector<Bytes> frames;
    uint64_t bytes = 0;
  };

  std::mutex on_frame_mutex_;  // taken before `mutex_`
  OnFrame on_frame_;
  std::mutex mutex_;
  std::deque<Frame> requests_;
  std::unordered_map<uint64_t, std::shared_ptr<Replies>> links_;
  uint64_t next_conn_ = kLocalConnMin;
  bool is_closed_ = false;
};

class LocalLink {
 public:
  // Returns null if the process has no free descriptor.
  static std::unique_ptr<LocalLink> connect(std::shared_ptr<LocalListener> listener);
  ~LocalLink();
  LocalLink(const LocalLink&) = delete;
  LocalLink& operator=(const LocalLink&) = delete;

  int fd() const { return replies_->waker.fd(); }  // readable when receive() has something new
  bool send(const Bytes& frame);                   // false: the server is gone or does not read
  // Replaces `*out` with the frames that have arrived. Returns false if no more will follow.
  bool receive(std::vector<Bytes>* out);

 private:
  explicit LocalLink(std::shared_ptr<LocalListener> listener) : listener_(std::move(listener)) {}

  const std::shared_ptr<LocalListener> listener_;
  uint64_t conn_ = 0;
  // Its frames are guarded by the listener's mutex.
  const std::shared_ptr<LocalListener::Replies> replies_ =
      std::make_shared<LocalListener::Replies>();
};

}  // namespace raftcs::net
