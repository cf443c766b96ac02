// linked_worker.cpp: see linked_worker.hpp.
#include "server/table_workers/linked_worker.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>
#include <thread>

#include "server/lanes/worker.hpp"
#include "tables/serve.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kCancelCheckNs = 100 * kNsPerMs;
constexpr DurationNs kWorkerExitNs = kNsPerSecond;  // its socket closes a moment before it exits

Status worker_resource_error(const char* what) {
  const int error = errno;
  return {RAFTCS_ERR_RESOURCE_LIMIT, std::string("cannot create ") + what + " for a worker: " +
                                         std::generic_category().message(error) +
                                         sys::open_files_hint(error)};
}

// Written, not truncated: a store into a hole of a full disk would kill the process.
bool fill_progress(int fd) {
  const char zeros[sizeof(tables::Progress)] = {};
  return fd >= 0 && ::write(fd, zeros, sizeof zeros) == sizeof zeros;
}

}  // namespace

struct LinkedWorker::Thread {
  std::string note;
  // What a call reads must stay pinned for as long as it runs, also when it is abandoned.
  std::shared_ptr<tables::Pinned> in_use = std::make_shared<tables::Pinned>();
  std::thread thread{};
};

LinkedWorker::LinkedWorker(const WorkerSetup& setup, int socket) : setup_(setup), link_(socket) {}

Result<std::unique_ptr<LinkedWorker>> LinkedWorker::connect(const WorkerSetup& setup, int page,
                                                            sys::Descriptor* other_end) {
  const sys::Descriptor in_memory(page >= 0 ? -1 : ::memfd_create("raftcs-progress", MFD_CLOEXEC));
  if (page < 0 && !fill_progress(page = in_memory.get())) return worker_resource_error("memory");
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return worker_resource_error("a socket");
  other_end->reset(ends[1]);
  std::unique_ptr<LinkedWorker> worker(new LinkedWorker(setup, ends[0]));
  RCS_ASSIGN(progress, tables::map_progress(page));
  worker->progress_ = std::move(progress);
  if (!worker->link_.send(Bytes::copy(setup.type), page)) return worker_resource_error("a message");
  return worker;
}

Result<std::unique_ptr<LinkedWorker>> LinkedWorker::start_process(
    const WorkerSetup& setup, const std::vector<std::string>& arguments, int file,
    uint64_t memory_bytes) {
  sys::Descriptor other_end(-1);
  RCS_ASSIGN(worker, connect(setup, -1, &other_end));
  RCS_ASSIGN(process, sys::ChildProcess::start(arguments, file, other_end.get(), {memory_bytes}));
  worker->process_ = std::move(process);
  return worker;
}

Result<std::unique_ptr<LinkedWorker>> LinkedWorker::start_thread(const WorkerSetup& setup,
                                                                 const raftcs_sm_type_t& type,
                                                                 const std::string& version,
                                                                 const std::string& note) {
  const sys::Descriptor page(::open(note.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  sys::Descriptor other_end(-1);
  RCS_ASSIGN(worker, connect(setup, fill_progress(page.get()) ? page.get() : -1, &other_end));
  const auto link = std::make_shared<tables::Link>(::fcntl(other_end.get(), F_DUPFD_CLOEXEC, 0));
  if (link->fd() < 0) return worker_resource_error("a socket");
  worker->thread_ = std::make_unique<Thread>(Thread{note});
  try {
    worker->thread_->thread =
        std::thread([link, served = &type, version, in_use = worker->thread_->in_use] {
          prepare_thread("rcs-method");
          try {
            (void)tables::serve(*link, {&served, 1}, version);
          } catch (const std::bad_alloc&) {  // the node sees the socket close
          }
          ::shutdown(link->fd(), SHUT_RDWR);
        });
  } catch (const std::system_error& error) {
    return {RAFTCS_ERR_RESOURCE_LIMIT, std::string("cannot start a worker: ") + error.what()};
  }
  return worker;
}

LinkedWorker::~LinkedWorker() {
  if (thread_ == nullptr) return;
  ::shutdown(link_.fd(), SHUT_RDWR);
  if (thread_->thread.joinable())
    *thread_->in_use != nullptr ? thread_->thread.detach() : thread_->thread.join();
  ::unlink(thread_->note.c_str());
}

void LinkedWorker::read_output() {
  has_output_ = has_output_ && isolated::read_output(process_->output_fd(), &output_);
}

// A thread cannot be killed, so it gets the rest of its time even when the server stops.
bool LinkedWorker::wait(short events, Mono until) {
  for (Mono now = sys::mono_now();;) {
    pollfd ready[] = {{link_.fd(), events, 0},
                      {process_ && has_output_ ? process_->output_fd() : -1, POLLIN, 0}};
    const DurationNs wait_ns = std::clamp<DurationNs>(until - now, 0, kCancelCheckNs);
    ::poll(ready, 2, static_cast<int>((wait_ns + kNsPerMs - 1) / kNsPerMs));
    if (ready[1].revents != 0) read_output();
    if (ready[0].revents != 0) return true;
    now = sys::mono_now();
    if (now >= until || (process_ && (*setup_.is_cancelled || process_->has_ended()))) return false;
  }
}

std::string LinkedWorker::how_it_ended() {
  if (process_ == nullptr) return "its thread has run out of memory";
  for (const Mono until = sys::mono_now() + kWorkerExitNs;
       !process_->has_ended() && !*setup_.is_cancelled && sys::mono_now() < until;) {
    pollfd gone{process_->end_fd(), POLLIN, 0};
    ::poll(&gone, 1, 10);
  }
  const bool has_ended = process_->has_ended();
  process_->end();
  read_output();
  output_.end_line();
  return "its process " + (has_ended ? process_->how_it_ended() : "broke the worker protocol") +
         output_.summary();
}

Result<tables::Hello> LinkedWorker::await_hello(const std::function<bool()>& is_wanted) {
  const Mono until = sys::mono_now() + setup_.start_timeout_ns;
  Bytes message;
  tables::Hello hello;
  const auto in_time = [&](short events) {
    for (Mono slice = sys::mono_now(); slice < until && sys::mono_now() >= slice && is_wanted();)
      if (wait(events, slice = std::min(until, sys::mono_now() + kCancelCheckNs))) return true;
    return false;
  };
  if (!link_.receive(&message, in_time) || !tables::decode(message, &hello))
    return {RAFTCS_ERR_PLUGIN_LOAD, !is_wanted() ? "its file was replaced while it started"
                                    : sys::mono_now() < until
                                        ? "before it served any table service, " + how_it_ended()
                                        : "it did not start within " +
                                              std::to_string(setup_.start_timeout_ns / kNsPerMs) +
                                              " ms (plugins.timeout_ms)"};
  if (hello.protocol != tables::kWorkerProtocol)
    return {RAFTCS_ERR_PLUGIN_ABI,
            "it has loaded a libraftcs of another release; it needs the library of this node"};
  if (!hello.error.empty()) return {RAFTCS_ERR_PLUGIN_ABI, hello.error};
  timeout_ns_ = hello.timeout_ms * kNsPerMs;
  return hello;
}

// Every call starts within the batch's first slice, so each has at least its whole deadline.
tables::BatchResult LinkedWorker::run(const tables::Batch& batch, const tables::Pinned& applied) {
  const Mono until = sys::mono_now() + timeout_ns_ + tables::kBatchSliceNs;
  const tables::Link::Wait in_time = [&](short events) { return wait(events, until); };
  const int memory = memory_.lock() == applied->memory ? -1 : applied->memory->fd();
  memory_ = applied->memory;
  output_.forget();
  if (thread_ != nullptr) *thread_->in_use = applied;
  Bytes message;
  tables::BatchResult done;
  if (link_.send(tables::encode(batch), memory, in_time) && link_.receive(&message, in_time) &&
      tables::decode(message, &done.results) && !done.results.empty() &&
      done.results.size() <= batch.calls.size() &&
      std::all_of(done.results.begin(), done.results.end(), [&](const tables::CallResult& each) {
        return each.bytes() <= batch.limits.transaction_bytes;
      })) {
    if (thread_ != nullptr) thread_->in_use->reset();
    return done;
  }
  const uint64_t call = progress_->call;
  if (sys::mono_now() >= until)
    done = {{},
            tables::BatchResult::Loss::timeout,
            "the call did not finish within its deadline of " +
                std::to_string(timeout_ns_ / kNsPerMs) + " ms (the service's timeout_ms)"};
  else
    done = {{}, tables::BatchResult::Loss::crash, "the call crashed: " + how_it_ended()};
  if (call > 0 && call <= batch.calls.size()) done.culprit = call - 1;
  return done;
}

}  // namespace raftcs::server
