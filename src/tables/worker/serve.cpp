// serve.cpp: see serve.hpp.
#include "tables/worker/serve.hpp"

#include <fcntl.h>

#include "base/check_sink.hpp"
#include "sys/clock.hpp"

namespace raftcs::tables {
namespace {

Status link_closed() { return {RAFTCS_ERR_CLOSED, "the node has closed the worker's connection"}; }

Status serve_batches(WorkerLink& link, Runtime& runtime, Progress& progress) {
  // A failed check ends the worker before it sends results.
  const auto checks = std::make_shared<CheckSink>();
  const CheckScope scope(checks.get());
  std::shared_ptr<store::Memory> memory;
  for (Bytes message; link.receive(&message);) {
    if (const int fd = link.take_descriptor(); fd >= 0) memory = store::Memory::open_read_only(fd);
    Batch batch;
    if (!decode(Bytes::borrow(message.data(), message.size()), &batch) || memory == nullptr)
      return {RAFTCS_ERR_MALFORMED, "the worker has received a malformed batch"};
    RCS_TRY(memory->map_segments(batch.segments));
    const Bytes results = encode(run_batch(runtime, batch, {*memory, batch.root}, progress));
    RCS_TRY(checks->status());
    if (!link.send(results)) break;
  }
  return link_closed();
}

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
  const Mono until = sys::mono_now() + kBatchSliceNs;
  const auto may_start = [&](size_t i) {
    if (i > 0 && sys::mono_now() >= until) return false;
    progress.fingerprint.store(batch.calls[i].fingerprint, std::memory_order_relaxed);
    progress.checksum.store(~batch.calls[i].fingerprint, std::memory_order_relaxed);
    progress.call.store(i + 1, std::memory_order_relaxed);
    return true;
  };
  std::vector<CallResult> results = runtime.run(batch, applied, may_start, lease);
  progress.call = 0;
  return results;
}

Status serve(WorkerLink& link, std::span<const raftcs_sm_type_t* const> types,
             const std::string& version) {
  ::fcntl(link.fd(), F_SETFD, FD_CLOEXEC);  // a method may start other programs
  Bytes type_id;
  if (!link.receive(&type_id)) return link_closed();
  sys::Descriptor page(link.take_descriptor());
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
    link.send(encode(hello));
    return {RAFTCS_ERR_PLUGIN_ABI, hello.error};
  }
  Runtime runtime(type_id.str(), *service);
  return link.send(encode(hello)) ? serve_batches(link, runtime, *progress) : link_closed();
}

}  // namespace raftcs::tables
