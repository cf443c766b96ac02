// worker.cpp: see worker.hpp.
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

BatchResult WorkerSlot::run(const BatchJob& job,
                            const std::function<BatchResult(Worker&)>& run_batch) {
  if (job.code != code_) worker_.reset();
  code_ = job.code;
  if (code_ == nullptr) return {};
  BatchResult result;
  if (worker_ == nullptr) {
    Result<std::unique_ptr<Worker>> started = code_->start_worker();
    if (started)
      worker_ = std::move(*started);
    else
      result = {.loss = BatchResult::Loss::no_start, .reason = started.status().text()};
  }
  if (job.batch.calls.empty()) return result;
  if (worker_ != nullptr)
    result = run_batch ? run_batch(*worker_) : worker_->run(job.batch, job.tables);
  if (result.loss != BatchResult::Loss::none) worker_.reset();
  return result;
}

Bytes failure_after(const BatchResult& lost, uint8_t* crashes) {
  if (lost.loss == BatchResult::Loss::crash && ++*crashes < 2) return {};
  return Bytes::copy(lost.reason);
}

}  // namespace raftcs::tables
