// stream_socket.cpp: see stream_socket.hpp.
#include "net/stream_socket.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstring>
#include <system_error>

#include "base/check.hpp"
#include "net/ipc_channel.hpp"

namespace raftcs::net {
namespace {

constexpr size_t kLengthBytes = 4;
constexpr size_t kReadBytes = 64 << 10;
constexpr size_t kKeptBytes = 1 << 20;  // a larger buffer is freed once it is empty

Status failed(const char* what, const std::string& path) {
  return {RAFTCS_ERR_IO,
          std::string(what) + " " + path + ": " + std::generic_category().message(errno)};
}

Result<int> open_at(const std::string& path, sockaddr_un* address) {
  *address = {};
  address->sun_family = AF_UNIX;
  if (path.size() >= sizeof address->sun_path)
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "the path of a socket is too long: " + path);
  std::memcpy(address->sun_path, path.c_str(), path.size());
  if (path.starts_with('@')) address->sun_path[0] = '\0';
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return failed("cannot create a socket for", path);
  return fd;
}

// Every byte of an abstract name counts, so the size must not include the padding.
socklen_t address_size(const std::string& path) {
  return static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
}

// An abstract socket has no file permissions.
bool is_of_this_user(int fd) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == ::geteuid();
}

void do_not_wait(int fd) { ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK); }

// Returns what remains of `parts` after `sent` bytes.
std::span<iovec> behind(std::span<iovec> parts, size_t sent) {
  for (; !parts.empty() && sent >= parts[0].iov_len; parts = parts.subspan(1))
    sent -= parts[0].iov_len;
  RCS_CHECK(!parts.empty() || sent == 0);
  if (parts.empty()) return parts;
  parts[0].iov_base = static_cast<uint8_t*>(parts[0].iov_base) + sent;
  parts[0].iov_len -= sent;
  return parts;
}

}  // namespace

Result<std::unique_ptr<StreamSocket>> StreamSocket::listen(const std::string& path) {
  sockaddr_un address;
  RCS_ASSIGN(fd, open_at(path, &address));
  std::unique_ptr<StreamSocket> socket(new StreamSocket(fd, -1));
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&address), address_size(path)) != 0 ||
      ::listen(fd, 1) != 0)
    return failed("cannot listen on", path);
  do_not_wait(fd);
  return socket;
}

Result<std::unique_ptr<StreamSocket>> StreamSocket::connect(const std::string& path) {
  sockaddr_un address;
  RCS_ASSIGN(fd, open_at(path, &address));
  std::unique_ptr<StreamSocket> socket(new StreamSocket(-1, fd));
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), address_size(path)) != 0)
    return failed("cannot connect to", path);
  do_not_wait(fd);
  return socket;
}

int StreamSocket::event_fd() const {
  if (is_over_) return -1;
  return connected_.get() >= 0 ? connected_.get() : listening_.get();
}

Status StreamSocket::send(std::span<const Bytes> frames, int timeout_ms) {
  std::vector<uint32_t> lengths(frames.size());
  std::vector<iovec> parts;
  parts.reserve(2 * frames.size());
  for (size_t i = 0; i < frames.size(); ++i) {
    lengths[i] = htonl(static_cast<uint32_t>(frames[i].size()));
    parts.push_back({&lengths[i], kLengthBytes});
    parts.push_back({const_cast<uint8_t*>(frames[i].data()), frames[i].size()});
  }
  for (std::span<iovec> left = parts; !left.empty();) {
    msghdr message{};
    message.msg_iov = left.data();
    message.msg_iovlen = std::min<size_t>(left.size(), IOV_MAX);
    const ssize_t sent = ::sendmsg(connected_.get(), &message, MSG_NOSIGNAL);
    if (sent >= 0) {
      left = behind(left, static_cast<size_t>(sent));
    } else if (errno != EINTR && (errno != EAGAIN || !wait_for_room(timeout_ms))) {
      is_over_ = true;
      return {RAFTCS_ERR_IO, "cannot send to the other process"};
    }
  }
  return Status::ok();
}

// The peer may read nothing until its own send completes, so keep receiving while waiting.
bool StreamSocket::wait_for_room(int timeout_ms) {
  const bool reads = !is_over_ && end_ - begin_ < static_cast<size_t>(IpcChannel::kFrameBytesMax);
  pollfd line{connected_.get(), static_cast<short>(reads ? POLLOUT | POLLIN : POLLOUT), 0};
  const int ready = ::poll(&line, 1, timeout_ms);
  if (ready > 0 && (line.revents & POLLIN) != 0) read_more();
  return ready > 0 || (ready < 0 && errno == EINTR);
}

bool StreamSocket::take_frame(Bytes* frame) {
  RCS_CHECK(begin_ <= end_ && end_ <= in_.size());
  if (end_ - begin_ < kLengthBytes) return false;
  size_t size = 0;
  for (size_t i = 0; i < kLengthBytes; ++i) size = size << 8 | in_[begin_ + i];
  if (size > static_cast<size_t>(IpcChannel::kFrameBytesMax)) {
    is_over_ = true;
    return false;
  }
  const size_t whole = kLengthBytes + size;
  if (end_ - begin_ < whole) {
    if (in_.size() - begin_ < whole) in_.resize(begin_ + whole);
    return false;
  }
  *frame = Bytes::copy(in_.data() + begin_ + kLengthBytes, size);
  begin_ += whole;
  if (begin_ == end_) begin_ = end_ = 0;
  if (end_ == 0 && in_.size() > kKeptBytes) in_ = {};
  return true;
}

bool StreamSocket::receive(Bytes* frame) {
  while (connected_.get() < 0) {
    const int fd = ::accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) return false;
    if (!is_of_this_user(fd)) {
      ::close(fd);
      continue;
    }
    connected_.reset(fd);
    listening_.reset(-1);
  }
  while (!take_frame(frame))
    if (is_over_ || !read_more()) return false;
  return true;
}

// Returns false if no data is available.
bool StreamSocket::read_more() {
  if (begin_ > 0) {
    std::memmove(in_.data(), in_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (in_.size() == end_) in_.resize(end_ + kReadBytes);
  RCS_CHECK(end_ < in_.size());  // a read of 0 bytes would look like a closed connection
  const ssize_t got = ::recv(connected_.get(), in_.data() + end_, in_.size() - end_, 0);
  if (got < 0 && (errno == EINTR || errno == EAGAIN)) return errno == EINTR;
  if (got <= 0) is_over_ = true;
  if (got > 0) end_ += static_cast<size_t>(got);
  return got > 0;
}

}  // namespace raftcs::net
