// receiving_connections.hpp: finds connections that are in the middle of receiving a large frame.
//
// A ROUTER reports only whole frames. So a client that sends a large one over a slow link seems
// silent until the frame is complete. The kernel counts the bytes that arrive, and these are a sign
// of life.
//
// To read that count costs a system call for each connection. So only connections that have
// delivered no frame for a while are checked, and only so many at a time.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "base/time.hpp"

namespace raftcs::net {

class IncomingLines {
 public:
  // Records a whole frame. Returns true if the connection's descriptor is not known yet.
  bool frame_came(uint32_t conn, Mono now);
  void has_descriptor(uint32_t conn, int fd, Mono now);
  // Appends the connections that have received part of a frame since they were last checked.
  void look(Mono now, std::vector<uint32_t>* moving);

 private:
  struct Line {
    uint32_t conn = 0;
    int fd = -1;
    uint64_t socket = 0;  // the inode, which reveals whether `fd` was reused
    uint64_t received = 0;
    Mono quiet_since;
  };
  std::unordered_map<uint32_t, size_t> places_;
  std::vector<Line> tracked_;
  size_t next_ = 0;
  Mono looked_at_;
};

}  // namespace raftcs::net
