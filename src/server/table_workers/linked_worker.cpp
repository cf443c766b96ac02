// linked_worker.cpp: see linked_worker.hpp.
#include "server/table_workers/linked_worker.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>

#include "base/check.hpp"
#include "sys/clock.hpp"
#include "sys/memory_file.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kCancelCheckNs = 100 * kNsPerMs;
constexpr DurationNs kWorkerExitNs = kNsPerSecond;  // its socket closes a moment before it exits
constexpr size_t kUnblockedBytesMax = 160 << 10;    // fits into the default buffer of a socket

Status worker_resource_error(const char* what) {
  const int error = errno;
  return {RAFTCS_ERR_RESOURCE_LIMIT, std::string("cannot create ") + what + " for a worker: " +
                                         std::generic_category().message(error) +
                                         sys::open_files_hint(error)};
}

}  // namespace

LinkedWorker::LinkedWorker(const WorkerSetup& setup, int socket) : setup_(setup), link_(socket) {}

Result<std::unique_ptr<StartingWorker>> LinkedWorker::start(
    const WorkerSetup& setup, const std::vector<std::string>& arguments, int file,
    uint64_t memory_bytes) {
  const sys::Descriptor page(sys::create_memory_file("raftcs-progress", sizeof(tables::Progress)));
  if (page.get() < 0) return worker_resource_error("memory");
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return worker_resource_error("a socket");
  const sys::Descriptor other_end(ends[1]);
  std::unique_ptr<LinkedWorker> worker(new LinkedWorker(setup, ends[0]));
  RCS_ASSIGN(progress, tables::map_progress(page.get()));
  worker->progress_ = std::move(progress);
  if (!worker->link_.send(Bytes::copy(setup.type), page.get()))
    return worker_resource_error("a message");
  const sys::ChildLimits limits{
      .memory_bytes = memory_bytes,
      .watcher = setup.watcher,
      .on_exit = std::bind_front(&LinkedWorker::report_loss, worker.get())};
  RCS_ASSIGN(process, sys::ChildProcess::start(arguments, file, other_end.get(), limits));
  worker->process_ = std::move(process);
  return std::unique_ptr<StartingWorker>(std::move(worker));
}

// Loggers flush when their program exits. Only a driver's threads end a worker that has run calls.
LinkedWorker::~LinkedWorker() {
  if (process_ == nullptr) return;
  report_if_ended();
  setup_.registry->remove(process_.get());
  if (batches_done_ == 0 || exchange_.phase != Exchange::Phase::none) return;
  ::shutdown(link_.fd(), SHUT_RDWR);
  const Mono until = sys::mono_now() + kWorkerExitNs;
  try {
    for (bool is_over = false; !is_over;) {
      pollfd ready[] = {{process_->end_fd(), POLLIN, 0},
                        {has_output_ ? process_->output_fd() : -1, POLLIN, 0}};
      ::poll(ready, 2, 10);
      is_over = process_->has_ended() || sys::mono_now() >= until;
      has_output_ = has_output_ && isolated::read_output(process_->output_fd(), &output_);
    }
    output_.end_line();
  } catch (const std::exception&) {
    return;  // Without memory, the last lines are lost.
  }
}

// [any thread] A worker is in the registry from its hello until it is lost or stopped.
void LinkedWorker::report_loss(const sys::ChildProcess& process, const sys::ChildExit& exit) const {
  const std::optional<WorkerProcess> worker = setup_.registry->remove(&process);
  if (!worker || !setup_.report_loss) return;
  setup_.report_loss({.worker = *worker,
                      .how = exit.text,
                      .may_lack_memory = exit.was_killed_externally || exit.is_outgrown});
}

void LinkedWorker::report_if_ended() {
  try {
    if (process_->has_ended()) report_loss(*process_, process_->ending());
  } catch (const std::exception&) {
    return;  // Without memory, the line is lost.
  }
}

bool LinkedWorker::read_output() {
  has_output_ = has_output_ && isolated::read_output(process_->output_fd(), &output_);
  const uint64_t late_errors = progress_->late_errors;
  if (std::exchange(late_errors_, late_errors) != late_errors && setup_.report_late_error)
    setup_.report_late_error();
  return has_output_;
}

bool LinkedWorker::wait(short events, Mono until) {
  for (Mono now = sys::mono_now();;) {
    pollfd ready[] = {{link_.fd(), events, 0},
                      {has_output_ ? process_->output_fd() : -1, POLLIN, 0}};
    const DurationNs wait_ns = std::clamp<DurationNs>(until - now, 0, kCancelCheckNs);
    ::poll(ready, 2, static_cast<int>((wait_ns + kNsPerMs - 1) / kNsPerMs));
    if (ready[1].revents != 0) read_output();
    if (ready[0].revents != 0) return true;
    now = sys::mono_now();
    if (now >= until || *setup_.is_cancelled || process_->has_ended()) return false;
  }
}

// A call that a debugger has held gets its whole time again.
bool LinkedWorker::wait_until_deadline(short events) {
  if (!setup_.waits_for_debugger) return wait(events, exchange_.deadline);
  while (!wait(events, std::min(exchange_.deadline, sys::mono_now() + kCancelCheckNs))) {
    if (*setup_.is_cancelled || process_->has_ended()) return false;
    if (process_->is_traced()) exchange_.deadline = sys::mono_now() + timeout_ns_;
    if (sys::mono_now() >= exchange_.deadline) return false;
  }
  return true;
}

std::string LinkedWorker::how_it_ended() {
  for (const Mono until = sys::mono_now() + kWorkerExitNs;
       !process_->has_ended() && !*setup_.is_cancelled && sys::mono_now() < until;) {
    pollfd gone{process_->end_fd(), POLLIN, 0};
    ::poll(&gone, 1, 10);
  }
  const bool has_ended = process_->has_ended();
  if (has_ended)
    report_if_ended();
  else
    report_loss(*process_, {.text = "broke the worker protocol, so the node killed it (signal 9)"});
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
    for (Mono slice = sys::mono_now();
         slice < until && sys::mono_now() >= slice && !*setup_.is_cancelled && is_wanted();)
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
  if (!hello.is_supported())
    return {RAFTCS_ERR_PLUGIN_ABI,
            "its libraftcs speaks worker protocol " + std::to_string(hello.protocol) +
                ", and this node only " + std::to_string(tables::kWorkerProtocol) +
                ". Let it load the node's library, or rebuild it with the node's release"};
  if (!hello.error.empty()) return {RAFTCS_ERR_PLUGIN_ABI, hello.error};
  timeout_ns_ = hello.timeout_ms * kNsPerMs;
  setup_.registry->add(process_.get(), setup_.service);
  return hello;
}

// Every call starts within the batch's first slice, so each has at least its whole deadline.
void LinkedWorker::begin(const tables::Batch& batch, const tables::Pinned& applied) {
  RCS_CHECK(exchange_.phase == Exchange::Phase::none);
  exchange_ = {.phase = Exchange::Phase::sending,
               .deadline = sys::mono_now() + timeout_ns_ + tables::kBatchSliceNs,
               .request = tables::encode(batch),
               .memory_fd = memory_.lock() == applied->memory ? -1 : applied->memory->fd()};
  memory_ = applied->memory;
  output_.forget();
}

bool LinkedWorker::send(const tables::WorkerLink::Wait& may_continue) {
  if (exchange_.phase == Exchange::Phase::sending &&
      link_.send(exchange_.request, exchange_.memory_fd, may_continue))
    exchange_ = {.phase = Exchange::Phase::receiving, .deadline = exchange_.deadline};
  return exchange_.phase == Exchange::Phase::receiving;
}

std::optional<tables::BatchResult> LinkedWorker::receive(
    const tables::Batch& batch, const tables::WorkerLink::Wait& may_continue) {
  RCS_CHECK(exchange_.phase == Exchange::Phase::receiving);
  Bytes message;
  if (!link_.receive(&message, may_continue)) return std::nullopt;
  tables::BatchResult done;
  const auto fits = [&](const tables::CallResult& each) {
    return each.bytes() <= batch.limits.transaction_bytes;
  };
  if (!tables::decode(message, &done.results) || done.results.empty() ||
      done.results.size() > batch.calls.size() || !std::ranges::all_of(done.results, fits)) {
    exchange_.phase = Exchange::Phase::malformed;
    return std::nullopt;
  }
  tables::read_run_times(*progress_, &done);
  exchange_ = {};
  ++batches_done_;
  return done;
}

bool LinkedWorker::try_send(const tables::Batch& batch, const tables::Pinned& applied) {
  size_t bytes = 0;
  for (const tables::Call& call : batch.calls) bytes += call.payload.size();
  if (bytes > kUnblockedBytesMax) return false;
  begin(batch, applied);
  return send([](short) { return false; });
}

bool LinkedWorker::try_receive(const tables::Batch& batch,
                               std::optional<tables::BatchResult>* result) {
  const size_t before = link_.received_bytes();
  int reads = 0;  // The first one finds the size.
  *result = receive(
      batch, [&](short) { return ++reads <= 2 && link_.incoming_bytes() <= kUnblockedBytesMax; });
  return result->has_value() ||
         (link_.received_bytes() > before && link_.received_bytes() < link_.incoming_bytes() &&
          link_.incoming_bytes() <= kUnblockedBytesMax);
}

std::vector<int> LinkedWorker::other_fds() const {
  std::vector<int> all{process_->end_fd()};
  if (has_output_) all.push_back(process_->output_fd());
  return all;
}

tables::BatchResult LinkedWorker::run(const tables::Batch& batch, const tables::Pinned& applied) {
  if (exchange_.phase == Exchange::Phase::none) begin(batch, applied);
  const tables::WorkerLink::Wait in_time = [&](short events) {
    return wait_until_deadline(events);
  };
  if (send(in_time)) {
    if (std::optional<tables::BatchResult> done = receive(batch, in_time)) return std::move(*done);
  }
  std::optional<size_t> culprit = running_call(*progress_);
  if (culprit >= batch.calls.size()) culprit.reset();  // the worker can write anything there
  if (sys::mono_now() >= exchange_.deadline) {
    report_if_ended();
    report_loss(*process_, {.text = "missed a call's deadline, so the node killed it (signal 9)"});
    return missed_deadline(timeout_ns_, culprit);
  }
  return {.loss = tables::BatchResult::Loss::crash,
          .reason = "the call crashed: " + how_it_ended(),
          .culprit = culprit};
}

}  // namespace raftcs::server
