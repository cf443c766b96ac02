// stream_socket.hpp: a Unix stream socket for messages between two processes, without an I/O
// thread. A message costs one wake-up; through ZeroMQ it would cost three.
//
// Each message has a 4-byte big-endian length prefix.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::net {

class StreamSocket {
 public:
  static Result<std::unique_ptr<StreamSocket>> listen(const std::string& path);  // accepts one peer
  static Result<std::unique_ptr<StreamSocket>> connect(const std::string& path);

  Status send(std::span<const Bytes> frames, int timeout_ms);  // waits for room (ipc_channel.hpp)
  bool receive(Bytes* frame);                                  // does not wait
  int event_fd() const;  // readable when receive() may succeed; -1: the peer is gone

 private:
  StreamSocket(int listening, int connected) : listening_(listening), connected_(connected) {}
  bool wait_for_room(int timeout_ms);
  bool read_more();
  bool take_frame(Bytes* frame);

  sys::Descriptor listening_;  // open until the peer connects
  sys::Descriptor connected_;
  std::vector<uint8_t> in_;  // [begin_, end_) was received but not yet returned
  size_t begin_ = 0, end_ = 0;
  bool is_over_ = false;
};

}  // namespace raftcs::net
