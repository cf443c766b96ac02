// snapshot_sender.cpp: see snapshot_sender.hpp.
#include "isolated/snapshot_sender.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "base/check_sink.hpp"
#include "net/ipc_channel.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {
namespace {

constexpr size_t kSavedPartBytes = 512 << 10;        // fits the buffer that the node's socket keeps
constexpr DurationNs kAnswerNs = 60 * kNsPerSecond;  // then the snapshot is abandoned

// Sends a snapshot in chunks. The node acknowledges each one, so at most one is in flight.
class Parts {
 public:
  explicit Parts(net::IpcChannel line) : ipc_(std::move(line)) {}

  raftcs_status_t write(const void* data, size_t size) {
    const char* at = static_cast<const char*>(data);
    while (size > 0) {
      const size_t n = std::min(size, kSavedPartBytes - part_.size());
      part_.append(at, n);
      at += n;
      size -= n;
      if (part_.size() == kSavedPartBytes && !send()) return RAFTCS_ERR_CANCELLED;
    }
    return RAFTCS_OK;
  }
  void end(raftcs_status_t status, const std::string& reason) {
    if (status == RAFTCS_OK && !part_.empty() && !send()) return;
    wire::ProgramDone done;
    done.status = status;
    done.reason = reason;
    (void)ipc_.send(wire::encode_program(done));
    (void)is_answered();  // keeps the channel open until the node has the message
  }

 private:
  bool send() {
    const bool sent = ipc_.send(wire::encode_program(wire::ProgramWrite{part_})).is_ok();
    part_.clear();
    return sent && is_answered();
  }
  bool is_answered() {
    const Mono until = sys::mono_now() + kAnswerNs;
    Bytes frame;
    for (net::Poller poller; !ipc_.receive(&frame); poller.wait(until)) {
      if (sys::mono_now() >= until) return false;
      poller.clear();
      poller.add(ipc_.event_fd());
    }
    return true;
  }

  net::IpcChannel ipc_;
  std::string part_;
};

template <class Out>
raftcs_writer_t writer_to(Out* out) {
  raftcs_writer_t writer{};
  writer.struct_size = sizeof writer;
  writer.ctx = out;
  writer.write = [](const raftcs_writer_t* w, const void* data, size_t size) {
    return static_cast<Out*>(w->ctx)->write(data, size);
  };
  return writer;
}

struct Memory {
  std::string bytes;
  raftcs_status_t write(const void* data, size_t size) {
    bytes.append(static_cast<const char*>(data), size);
    return RAFTCS_OK;
  }
};

// The thread is detached, because this process is killed and never joins its threads.
void write_in_thread(const raftcs_sm_type_t& type, void* sm, void* snapshot,
                     std::optional<Memory> copy, net::IpcChannel line) {
  std::thread(inherit_checks([&type, sm, snapshot, copy = std::move(copy),
                              parts = std::make_unique<Parts>(std::move(line))] {
    std::string what;
    const raftcs_status_t status = rsm::guarded(&what, [&] {
      if (copy) return parts->write(copy->bytes.data(), copy->bytes.size());
      const raftcs_writer_t writer = writer_to(parts.get());
      return type.snapshot_write(sm, snapshot, &writer);
    });
    const Status check = current_check_status();
    check.is_ok() ? parts->end(status, what) : parts->end(check.code(), check.text());
    if (copy) return;
    (void)rsm::guarded(&what, [&] {  // this can be slow if it merges state files
      type.snapshot_end(sm, snapshot);
      return RAFTCS_OK;
    });
  })).detach();
}

}  // namespace

raftcs_status_t send_snapshot_concurrently(const raftcs_sm_type_t& type, void* sm, void* snapshot,
                                           const std::string& address) {
  std::optional<Memory> copy;
  if ((type.flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) == 0) {
    const raftcs_writer_t writer = writer_to(&copy.emplace());
    const raftcs_status_t status = type.snapshot_write(sm, snapshot, &writer);
    type.snapshot_end(sm, snapshot);
    if (status != RAFTCS_OK) return status;
  }
  const bool is_open = !copy;
  std::string no_thread;
  const raftcs_status_t begun = rsm::guarded(&no_thread, [&]() -> raftcs_status_t {
    auto line = net::IpcChannel::connect(address);
    if (!line) return line.status().code();
    write_in_thread(type, sm, snapshot, std::move(copy), std::move(*line));
    return RAFTCS_OK;
  });
  if (begun != RAFTCS_OK && is_open) type.snapshot_end(sm, snapshot);
  return begun;
}

}  // namespace raftcs::isolated
