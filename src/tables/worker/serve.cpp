// serve.cpp: see serve.hpp.
#include "tables/worker/serve.hpp"

#include <fcntl.h>
#include <poll.h>

#include "sys/clock.hpp"
#include "sys/free_memory.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kLargeCallBytes = 256 << 10;
constexpr int kWorkerIdleMs = 5;  // a worker with a queue of calls gets the next batch sooner

Status link_closed() { return {RAFTCS_ERR_CLOSED, "the node has closed the worker's connection"}; }

}  // namespace

Hello make_hello(const raftcs_table_service_t& service, const std::string& version) {
  Hello hello{kWorkerProtocol, check_service(service).text(), version};
  if (!hello.error.empty()) return hello;
  hello.definition = definition_text(service);
  hello.timeout_ms = timeout_ms_of(service);
  return hello;
}

std::vector<CallResult> run_batch(Runtime& runtime, const Batch& batch, const store::Tree& applied,
                                  Progress& progress, Lease* lease) {
  const Mono began = sys::mono_now(), until = began + kBatchSliceNs;
  const auto note_time = [&progress](size_t i, Mono at) {
    if (i <= kBatchCallsMax) progress.began_ns[i].store(at.ns, std::memory_order_relaxed);
  };
  const auto may_start = [&](size_t i) {
    const Mono now = i == 0 ? began : sys::mono_now();
    if (now >= until) return false;
    note_time(i, now);
    progress.fingerprint.store(batch.calls[i].fingerprint, std::memory_order_relaxed);
    progress.checksum.store(~batch.calls[i].fingerprint, std::memory_order_relaxed);
    progress.call.store(i + 1, std::memory_order_relaxed);
    return true;
  };
  std::vector<CallResult> results = runtime.run(batch, applied, may_start, lease);
  note_time(results.size(), sys::mono_now());
  progress.call = 0;
  return results;
}

Status BatchServer::greet(std::span<const raftcs_sm_type_t* const> types,
                          const std::string& version) {
  ::fcntl(link_.fd(), F_SETFD, FD_CLOEXEC);  // a method may start other programs
  Bytes type_id;
  if (!link_.receive(&type_id)) return link_closed();
  sys::Descriptor page(link_.take_descriptor());
  RCS_ASSIGN(progress, map_progress(page.get()));
  page.reset(-1);
  const raftcs_table_service_t* service = nullptr;
  for (const raftcs_sm_type_t* type : types)
    if (type_id.view() == type->id) service = service_of(*type);
  const Hello hello =
      service != nullptr
          ? make_hello(*service, version)
          : Hello{kWorkerProtocol, "it has no table service of type '" + type_id.str() + "'"};
  if (service == nullptr || !hello.error.empty()) {
    link_.send(encode(hello));
    return {RAFTCS_ERR_PLUGIN_ABI, hello.error};
  }
  progress_ = std::move(progress);
  runtime_.emplace(type_id.str(), *service);
  return link_.send(encode(hello)) ? Status::ok() : link_closed();
}

// A node may have hundreds of workers, so an idle one must not keep the memory of a large call.
Status BatchServer::serve_batch() {
  RCS_ASSIGN(result_bytes, answer_batch());
  if (result_bytes <= kLargeCallBytes && !runtime_->has_buffer_above(kLargeCallBytes))
    return Status::ok();
  if (pollfd next{link_.fd(), POLLIN, 0}; ::poll(&next, 1, kWorkerIdleMs) > 0) return Status::ok();
  runtime_->free_buffers();
  sys::return_free_memory();
  return Status::ok();
}

Result<size_t> BatchServer::answer_batch() {
  const CheckScope scope(checks_.get());
  Bytes message;
  if (!link_.receive(&message)) return link_closed();
  if (const int fd = link_.take_descriptor(); fd >= 0) memory_ = store::Memory::open_read_only(fd);
  Batch batch;
  if (!decode(Bytes::borrow(message.data(), message.size()), &batch) || memory_ == nullptr)
    return {RAFTCS_ERR_MALFORMED, "the worker has received a malformed batch"};
  RCS_TRY(memory_->map_segments(batch.segments));
  const Bytes results =
      encode(run_batch(*runtime_, batch, {*memory_, batch.root}, *progress_), batch.cluster_level);
  RCS_TRY(checks_->status());
  if (!link_.send(results)) return link_closed();
  return results.size();
}

Status serve(WorkerLink& link, std::span<const raftcs_sm_type_t* const> types,
             const std::string& version) {
  BatchServer server(link);
  RCS_TRY(server.greet(types, version));
  for (;;) RCS_TRY(server.serve_batch());
}

}  // namespace raftcs::tables
