// receiving_connections.cpp: see receiving_connections.hpp.
#include "net/receiving_connections.hpp"

#include <netinet/in.h>
// Not <netinet/tcp.h>: its tcp_info lacks the counts of bytes.
#include <linux/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>

#include "base/check.hpp"

namespace raftcs::net {
namespace {

constexpr DurationNs kQuietNs = 300 * kNsPerMs;  // time without a whole frame; most take less
constexpr DurationNs kLookAgainNs = 100 * kNsPerMs;
constexpr size_t kCheckedAtOnceMax = 1'000;
constexpr uint64_t kPartBytes = 256;  // more than heartbeats account for

uint64_t inode_of(int fd) {
  struct stat about{};
  return ::fstat(fd, &about) == 0 ? about.st_ino : 0;
}

uint64_t received_by(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_bytes_received : 0;
}

}  // namespace

bool IncomingLines::frame_came(uint32_t conn, Mono now) {
  const auto place = places_.find(conn);
  if (place == places_.end()) return true;
  RCS_CHECK(place->second < tracked_.size() && tracked_[place->second].conn == conn);
  Line& line = tracked_[place->second];
  line.quiet_since = now;
  line.received = 0;
  return false;
}

void IncomingLines::has_descriptor(uint32_t conn, int fd, Mono now) {
  const uint64_t socket = inode_of(fd);
  if (socket == 0) return;
  places_[conn] = tracked_.size();
  tracked_.push_back({conn, fd, socket, 0, now});
}

void IncomingLines::look(Mono now, std::vector<uint32_t>* moving) {
  if (now - looked_at_ < kLookAgainNs) return;
  looked_at_ = now;
  for (size_t n = std::min(tracked_.size(), kCheckedAtOnceMax); n > 0 && !tracked_.empty(); --n) {
    if (next_ >= tracked_.size()) next_ = 0;
    Line& line = tracked_[next_];
    if (now - line.quiet_since < kQuietNs) {
      ++next_;
      continue;
    }
    if (inode_of(line.fd) != line.socket) {  // the connection has closed
      places_.erase(line.conn);
      if (next_ + 1 != tracked_.size()) {
        line = tracked_.back();
        places_[line.conn] = next_;
      }
      tracked_.pop_back();
      continue;
    }
    const uint64_t received = received_by(line.fd);
    if (line.received != 0 && received >= line.received + kPartBytes) moving->push_back(line.conn);
    if (line.received == 0 || received >= line.received + kPartBytes) line.received = received;
    ++next_;
  }
}

}  // namespace raftcs::net
