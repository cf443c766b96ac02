// ipc_channel.cpp: a PAIR socket over ipc.
#include "net/ipc_channel.hpp"

#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <zmq.h>

#include <cstdlib>
#include <cstring>

#include "sys/random.hpp"

namespace raftcs::net {
namespace {

const std::string kStreamScheme = "unix://";
const std::string kPairScheme = "ipc://", kStreamSuffix = "-stream";
constexpr size_t kFolderBytesMax = 64;  // so that the whole socket path fits in sun_path
constexpr size_t kFreeBlocksMin = 64;   // and as many inodes

// Empty: there is no writable directory with free space. A relative TMPDIR is skipped, because it
// would not survive a chdir.
std::string private_folder() {
  const char* const parents[] = {std::getenv("TMPDIR"), "/tmp", "/dev/shm"};
  for (const char* parent : parents) {
    struct statvfs space{};
    if (parent == nullptr || parent[0] != '/' || std::strlen(parent) > kFolderBytesMax ||
        ::statvfs(parent, &space) != 0)
      continue;
    // A total of 0 means no limit.
    if (space.f_blocks != 0 && space.f_bavail < kFreeBlocksMin) continue;
    if (space.f_files != 0 && space.f_favail < kFreeBlocksMin) continue;
    std::string folder = std::string(parent) + "/raftcs-XXXXXX";
    if (::mkdtemp(folder.data()) != nullptr) return folder;  // only the user may enter
  }
  return {};
}

Result<Socket> open_pair() {
  RCS_ASSIGN(socket, Socket::open(ZMQ_PAIR));
  RCS_TRY(socket.set(ZMQ_LINGER, 0));
  RCS_TRY(socket.set64(ZMQ_MAXMSGSIZE, IpcChannel::kFrameBytesMax));
  return socket;
}

}  // namespace

Result<IpcChannel> IpcChannel::listen(Kind kind) {
  IpcChannel line;
  line.directory_ = private_folder();
  const bool is_abstract = line.directory_.empty();
  const std::string folder =
      is_abstract ? "@raftcs-" + sys::os_random().uuid().hex() : line.directory_;
  if (kind == Kind::kStream) {
    line.address_ = kStreamScheme + folder + "/line";
    RCS_ASSIGN(stream, StreamSocket::listen(folder + "/line"));
    line.stream_ = std::move(stream);
    return line;
  }
  if (kind == Kind::kEither) {
    RCS_ASSIGN(stream, StreamSocket::listen(folder + "/line" + kStreamSuffix));
    line.stream_ = std::move(stream);
  }
  line.address_ = kPairScheme + folder + "/line";
  RCS_ASSIGN(socket, open_pair());
  if (is_abstract) RCS_TRY(socket.set(ZMQ_IPC_FILTER_UID, static_cast<int>(::geteuid())));
  RCS_TRY(socket.bind(line.address_));
  line.socket_.emplace(std::move(socket));
  return line;
}

Result<IpcChannel> IpcChannel::connect(const std::string& address) {
  IpcChannel line;
  if (address.rfind(kStreamScheme, 0) == 0) {
    RCS_ASSIGN(stream, StreamSocket::connect(address.substr(kStreamScheme.size())));
    line.stream_ = std::move(stream);
    return line;
  }
  RCS_ASSIGN(socket, open_pair());
  RCS_TRY(socket.connect(address));
  line.socket_.emplace(std::move(socket));
  return line;
}

Result<IpcChannel> IpcChannel::connect_either(const std::string& address) {
  if (!address.starts_with(kPairScheme)) return connect(address);
  auto line = connect(kStreamScheme + address.substr(kPairScheme.size()) + kStreamSuffix);
  return line ? std::move(line) : connect(address);  // an earlier release has no stream
}

void IpcChannel::watch(Poller* poller) const {
  if (stream_) poller->add(stream_->event_fd());
  if (socket_) poller->add(socket_->event_fd());
}

void IpcChannel::unlink_address() {
  if (directory_.empty()) return;
  ::unlink((directory_ + "/line").c_str());
  ::unlink((directory_ + "/line" + kStreamSuffix).c_str());
  ::rmdir(directory_.c_str());
  directory_.clear();
}

Status IpcChannel::send(std::span<const Bytes> frames, int timeout_ms) {
  if (stream_) return stream_->send(frames, timeout_ms);
  for (const Bytes& frame : frames)
    if (send_part(socket_->handle(), frame, false) != Sent::ok)
      return {RAFTCS_ERR_IO, "cannot send to the other process: " + zmq_error_text()};
  return Status::ok();
}

bool IpcChannel::receive(Bytes* frame) {
  if (stream_ && stream_->receive(frame)) {
    socket_.reset();
    return true;
  }
  if (!socket_) return false;
  bool more = false;
  if (receive_part(socket_->handle(), frame, &more) != Received::frame) return false;
  stream_.reset();
  while (more) {  // no peer sends multipart messages; keep only the last part
    if (receive_part(socket_->handle(), frame, &more) != Received::frame) return false;
  }
  return true;
}

}  // namespace raftcs::net
