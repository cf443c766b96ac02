// server_channel.cpp: the state machine's end of the plugin protocol, over a socket or a pipe.
#include <string_view>

#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/server_program.hpp"
#include "isolated/call_batcher.hpp"
#include "net/ipc_channel.hpp"

namespace raftcs::capi {

class ChannelTransport {
 public:
  virtual ~ChannelTransport() = default;
  virtual raftcs_status_t send(std::span<const Bytes> frames) = 0;
  virtual raftcs_status_t receive(Mono deadline, Bytes* frame) = 0;
};

namespace {

class PipeTransport final : public ChannelTransport {
 public:
  explicit PipeTransport(std::shared_ptr<Pipe> pipe) : pipe_(std::move(pipe)) {}
  ~PipeTransport() override { pipe_->close(); }
  raftcs_status_t send(std::span<const Bytes> frames) override {
    for (const Bytes& frame : frames)
      if (auto bad = pipe_->to_node.put(frame, Mono::never())) return bad;
    return RAFTCS_OK;
  }
  raftcs_status_t receive(Mono deadline, Bytes* frame) override {
    return pipe_->to_program.take(deadline, frame);
  }

 private:
  const std::shared_ptr<Pipe> pipe_;
};

// A ZeroMQ socket does not report a closed peer. The node kills the process instead.
class SocketTransport final : public ChannelTransport {
 public:
  explicit SocketTransport(net::IpcChannel line) : line_(std::move(line)) {}
  raftcs_status_t send(std::span<const Bytes> frames) override {
    return line_.send(frames, -1).is_ok() ? RAFTCS_OK : RAFTCS_ERR_CLOSED;
  }
  raftcs_status_t receive(Mono deadline, Bytes* frame) override {
    while (!line_.receive(frame)) {
      if (line_.event_fd() < 0) return RAFTCS_ERR_CLOSED;
      if (sys::mono_now() >= deadline) return RAFTCS_ERR_TIMED_OUT;
      net::Poller poller;
      poller.add(line_.event_fd());
      poller.wait(deadline);
    }
    return RAFTCS_OK;
  }

 private:
  net::IpcChannel line_;
};

// Recognises the shortest encoding. After any other, the call counts as over at the next receive.
bool is_done_message(const Bytes& frame) { return frame.view().substr(1).starts_with("\244done"); }

}  // namespace
}  // namespace raftcs::capi

struct raftcs_channel : raftcs::capi::Handle<0x6e6e616863736372> {  // "rcschann"
  std::unique_ptr<raftcs::capi::ChannelTransport> transport;
  raftcs::isolated::CallBatcher batcher;
  raftcs::Bytes message;  // lent to the caller
  bool in_call = false;

  void set_in_call(bool is_in) {
    if (std::exchange(in_call, is_in) != is_in) raftcs::capi::in_callback = is_in;
  }
};

using raftcs::capi::check_handle;
using raftcs::capi::deadline_after;
using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_channel_connect(const char* address, const void* hello, size_t hello_len,
                                       raftcs_channel_t** out_channel, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!address || !hello || hello_len == 0 || !out_channel) return RAFTCS_ERR_INVALID_ARGUMENT;
    const std::string where = address;
    if (!where.starts_with("ipc://") && !where.starts_with("unix://"))
      return fail({RAFTCS_ERR_INVALID_ARGUMENT,
                   "'" + where +
                       "' is not a node's plugin address: install this program as "
                       "NAME.run in the plugins directory, and the node starts it"},
                  out_error);
    auto line = raftcs::net::IpcChannel::connect_either(where);
    if (!line) return fail(line.status(), out_error);
    const auto amended =
        raftcs::isolated::CallBatcher::amend_hello(raftcs::Bytes::copy(hello, hello_len));
    if (auto bad = fail(line->send(amended), out_error)) return bad;
    auto channel = std::make_unique<raftcs_channel>();
    channel->transport = std::make_unique<raftcs::capi::SocketTransport>(std::move(*line));
    *out_channel = channel.release();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_program_accept(raftcs_program_t* program, int64_t timeout_ms,
                                      raftcs_channel_t** out_channel) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(program)) return bad;
    if (!out_channel || timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (timeout_ms != 0 && raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    const auto backlog = program->backlog;  // another thread may destroy the handle meanwhile
    auto channel = std::make_unique<raftcs_channel>();
    std::shared_ptr<raftcs::capi::Pipe> pipe;
    if (auto bad = backlog->take(deadline_after(timeout_ms), &pipe)) return bad;
    channel->transport = std::make_unique<raftcs::capi::PipeTransport>(std::move(pipe));
    *out_channel = channel.release();
    return RAFTCS_OK;
  });
}

void raftcs_program_destroy(raftcs_program_t* program) {
  raftcs::capi::guard_void([&] {
    if (check_handle(program) != RAFTCS_OK) return;  // after fork, the locks are the parent's
    raftcs::capi::close_backlog(*program->backlog);
    delete program;
  });
}

raftcs_status_t raftcs_channel_receive(raftcs_channel_t* channel, int64_t timeout_ms,
                                       const void** out_data, size_t* out_len) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(channel)) return bad;
    if (!out_data || !out_len || timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    channel->set_in_call(false);
    channel->message = {};
    if (auto local = channel->batcher.take_local()) {
      channel->message = std::move(*local);
    } else {
      raftcs::Bytes frame;
      if (auto bad = channel->transport->receive(deadline_after(timeout_ms), &frame)) return bad;
      channel->message = channel->batcher.from_node(std::move(frame), raftcs::sys::mono_now());
    }
    channel->set_in_call(true);
    *out_data = channel->message.data();
    *out_len = channel->message.size();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_channel_send(raftcs_channel_t* channel, const void* data, size_t len) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(channel)) return bad;
    if (!data || len == 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (len > size_t{raftcs::net::IpcChannel::kFrameBytesMax}) return RAFTCS_ERR_TOO_LARGE;
    const raftcs::Bytes frame = raftcs::Bytes::copy(data, len);
    if (raftcs::capi::is_done_message(frame)) channel->set_in_call(false);
    return channel->transport->send(channel->batcher.from_program(frame, raftcs::sys::mono_now()));
  });
}

void raftcs_channel_destroy(raftcs_channel_t* channel) {
  raftcs::capi::guard_void([&] {
    if (check_handle(channel) != RAFTCS_OK) return;  // after fork, the socket is the parent's
    channel->set_in_call(false);
    delete channel;
  });
}
