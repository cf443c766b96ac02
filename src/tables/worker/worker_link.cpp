// worker_link.cpp: see worker_link.hpp.
#include "tables/worker/worker_link.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace raftcs::tables {
namespace {

constexpr uint32_t kMessageBytesMax = 1 << 30;
constexpr size_t kFirstReadBytes = 4096;
// Above the standard streams and the other numbers that a plugin may close or redirect blindly.
constexpr int kLowestKeptDescriptor = 10;

struct Control {
  alignas(cmsghdr) char bytes[CMSG_SPACE(sizeof(int))] = {};
};

// The event loop of a worker may have made its socket non-blocking.
bool await_socket(int fd, short events) {
  pollfd ready{fd, events, 0};
  return ::poll(&ready, 1, -1) >= 0 || errno == EINTR;
}

}  // namespace

bool WorkerLink::send(const Bytes& message, int descriptor, const Wait& wait) {
  auto size = static_cast<uint32_t>(message.size());
  for (size_t& done = sent_bytes_; done < sizeof size + size;) {
    const size_t of_head = std::min(done, sizeof size), of_body = done - of_head;
    iovec parts[] = {{reinterpret_cast<char*>(&size) + of_head, sizeof size - of_head},
                     {const_cast<uint8_t*>(message.data()) + of_body, size - of_body}};
    msghdr header{};
    header.msg_iov = parts;
    header.msg_iovlen = 2;
    Control control;
    if (descriptor >= 0 && done == 0) {
      header.msg_control = control.bytes;
      header.msg_controllen = sizeof control.bytes;
      cmsghdr* rights = CMSG_FIRSTHDR(&header);
      rights->cmsg_level = SOL_SOCKET;
      rights->cmsg_type = SCM_RIGHTS;
      rights->cmsg_len = CMSG_LEN(sizeof descriptor);
      std::memcpy(CMSG_DATA(rights), &descriptor, sizeof descriptor);
    }
    const ssize_t n = ::sendmsg(fd(), &header, MSG_NOSIGNAL | (wait ? MSG_DONTWAIT : 0));
    if (n >= 0)
      done += static_cast<size_t>(n);
    else if (errno != EINTR &&
             (errno != EAGAIN || !(wait ? wait(POLLOUT) : await_socket(fd(), POLLOUT))))
      return false;
  }
  sent_bytes_ = 0;
  return true;
}

void WorkerLink::Incoming::grow(size_t bytes) {
  auto larger = std::make_shared_for_overwrite<uint8_t[]>(bytes);
  if (done > 0) std::memcpy(larger.get(), block.get(), done);
  block = std::move(larger);
  room = bytes;
}

// The two sides take turns, so a read never gets a part of the next message.
bool WorkerLink::receive(Bytes* message, const Wait& wait) {
  auto& [block, room, done, size] = incoming_;
  while (done < sizeof size + size) {
    if (size > kMessageBytesMax || (wait && !wait(POLLIN))) return false;
    if (room < sizeof size + size) incoming_.grow(std::max(sizeof size + size, kFirstReadBytes));
    iovec part{block.get() + done, room - done};
    Control control;
    msghdr header{};
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control.bytes;
    header.msg_controllen = sizeof control.bytes;
    const ssize_t n = ::recvmsg(fd(), &header, MSG_CMSG_CLOEXEC | (wait ? MSG_DONTWAIT : 0));
    if (n < 0 && (errno == EINTR || (errno == EAGAIN && (wait || await_socket(fd(), POLLIN)))))
      continue;
    if (n <= 0) return false;
    if (const cmsghdr* rights = CMSG_FIRSTHDR(&header)) {
      int descriptor = -1;
      std::memcpy(&descriptor, CMSG_DATA(rights), sizeof descriptor);
      received_ = std::make_unique<sys::Descriptor>(descriptor);
    }
    done += static_cast<size_t>(n);
    if (done >= sizeof size) std::memcpy(&size, block.get(), sizeof size);
  }
  if (done != sizeof size + size) return false;
  const uint8_t* body = block.get() + sizeof size;
  *message = Bytes(std::shared_ptr<const void>(std::move(block), body), body, size);
  incoming_ = {};
  return true;
}

int WorkerLink::take_descriptor() {
  const std::unique_ptr<sys::Descriptor> taken = std::move(received_);
  return taken == nullptr ? -1 : ::fcntl(taken->get(), F_DUPFD_CLOEXEC, kLowestKeptDescriptor);
}

// A worker can write anything to its page, so each time is limited to a plausible one.
void read_run_times(const Progress& progress, BatchResult* done) {
  constexpr uint64_t kRunMaxNs = uint64_t{24} * 3600 * kNsPerSecond;
  const std::atomic<int64_t>* next = progress.began_ns.data();
  auto began = static_cast<uint64_t>(next->load(std::memory_order_relaxed));
  if (began == 0 || done->results.size() > kBatchCallsMax) return;
  for (CallResult& result : done->results) {
    const auto ended = static_cast<uint64_t>((++next)->load(std::memory_order_relaxed));
    if (ended - began > kRunMaxNs) return;
    result.run_ns = static_cast<DurationNs>(ended - began);
    began = ended;
  }
  done->is_timed = true;
}

// Written, not truncated: a store into a hole of a full disk would kill the process.
bool clear_progress(int fd) {
  const char zeros[sizeof(Progress)] = {};
  return fd >= 0 && ::write(fd, zeros, sizeof zeros) == sizeof zeros;
}

Result<std::shared_ptr<Progress>> map_progress(int fd) {
  void* page = ::mmap(nullptr, sizeof(Progress), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (page == MAP_FAILED)
    return {RAFTCS_ERR_RESOURCE_LIMIT,
            "cannot map a worker's progress: " + std::generic_category().message(errno)};
  return std::shared_ptr<Progress>(static_cast<Progress*>(page),
                                   [](Progress* mapped) { ::munmap(mapped, sizeof *mapped); });
}

}  // namespace raftcs::tables
