// ipc_channel.hpp: an ordered IPC message channel between two processes of the same user.
//
// The listener binds in a directory that only this user can enter, and removes it once the peer has
// connected: no other process can connect, and a killed process leaves no files behind.
//
// Without a writable temporary directory it listens in Linux's abstract namespace, and accepts only
// processes of this user. That comes last because some ZeroMQ libraries do not support it.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "net/context.hpp"
#include "net/poller.hpp"
#include "net/stream_socket.hpp"

namespace raftcs::net {

class IpcChannel {
 public:
  static constexpr int64_t kFrameBytesMax = 256 << 20;  // longer frames are rejected

  // kPair is a ZeroMQ socket, ipc://PATH, which every language supports. kStream is a StreamSocket,
  // unix://PATH, for many short messages. kEither has the first address, but also listens at
  // unix://PATH-stream until a message arrives; connect_either() prefers that.
  enum class Kind { kPair, kStream, kEither };
  static Result<IpcChannel> listen(Kind kind = Kind::kPair);
  static Result<IpcChannel> connect(const std::string& address);
  static Result<IpcChannel> connect_either(const std::string& address);
  IpcChannel(IpcChannel&& o) noexcept
      : socket_(std::move(o.socket_)),
        stream_(std::move(o.stream_)),
        directory_(std::exchange(o.directory_, {})),
        address_(std::move(o.address_)) {}
  IpcChannel& operator=(IpcChannel&&) = delete;
  ~IpcChannel() { unlink_address(); }

  const std::string& address() const { return address_; }  // set only on the listener
  void unlink_address();  // removes the socket files; call once the peer has connected

  // A stream waits up to `timeout_ms` for buffer space (-1: no limit). A timeout makes it unusable.
  Status send(std::span<const Bytes> frames, int timeout_ms = 10'000);
  Status send(const Bytes& frame, int timeout_ms = 10'000) { return send({&frame, 1}, timeout_ms); }
  bool receive(Bytes* frame);  // does not wait
  // See Poller: call receive() until it returns false.
  int event_fd() const { return stream_ ? stream_->event_fd() : socket_->event_fd(); }
  void watch(Poller* poller) const;  // instead of event_fd(), also for kEither

 private:
  IpcChannel() = default;
  std::optional<Socket> socket_;
  std::unique_ptr<StreamSocket> stream_;  // after the first message, only this or socket_ is set
  std::string directory_, address_;
};

}  // namespace raftcs::net
