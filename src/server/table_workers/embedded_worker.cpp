// embedded_worker.cpp: see embedded_worker.hpp.
#include "server/table_workers/embedded_worker.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <new>
#include <utility>

#include "tables/worker/serve.hpp"

namespace raftcs::server {

EmbeddedWorker::EmbeddedWorker(const raftcs_sm_type_t& type, tables::Hello hello, std::string note)
    : hello_(std::move(hello)),
      note_(std::move(note)),
      runtime_(type.id, *tables::service_of(type)) {}

Result<std::unique_ptr<StartingWorker>> EmbeddedWorker::start(const raftcs_sm_type_t& type,
                                                              const std::string& version,
                                                              std::string note) {
  tables::Hello hello = tables::make_hello(*tables::service_of(type), version);
  if (!hello.error.empty()) return {RAFTCS_ERR_PLUGIN_ABI, hello.error};
  std::unique_ptr<EmbeddedWorker> worker(
      new EmbeddedWorker(type, std::move(hello), std::move(note)));
  const sys::Descriptor page(
      ::open(worker->note_.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  // With a full disk the service runs without its note.
  Result<std::shared_ptr<tables::Progress>> mapped = tables::clear_progress(page.get())
                                                         ? tables::map_progress(page.get())
                                                         : std::make_shared<tables::Progress>();
  RCS_ASSIGN(progress, std::move(mapped));
  worker->progress_ = std::move(progress);
  return std::unique_ptr<StartingWorker>(std::move(worker));
}

EmbeddedWorker::~EmbeddedWorker() {
  if (!note_.empty()) ::unlink(note_.c_str());
}

Result<tables::Hello> EmbeddedWorker::await_hello(const std::function<bool()>&) { return hello_; }

tables::BatchResult EmbeddedWorker::run(const tables::Batch& batch, const tables::Pinned& applied) {
  tables::Lease lease(applied);
  return run_leased(batch, lease);
}

tables::BatchResult EmbeddedWorker::run_leased(const tables::Batch& batch, tables::Lease& applied) {
  try {
    tables::BatchResult done{
        .results = tables::run_batch(runtime_, batch, applied.tree(), *progress_, &applied)};
    tables::read_run_times(*progress_, &done);
    return done;
  } catch (const std::bad_alloc&) {
    return {.loss = tables::BatchResult::Loss::crash,
            .reason = "the call crashed: its thread has run out of memory",
            .culprit = running_call(*progress_)};
  }
}

// The method may return much later, when the file's name belongs to another worker.
tables::BatchResult EmbeddedWorker::abandon() {
  ::unlink(std::exchange(note_, {}).c_str());
  return missed_deadline(timeout_ns(), running_call(*progress_));
}

}  // namespace raftcs::server
