// worker.cpp: the functions of raftcs_worker.h.
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/handle.hpp"
#include "raftcs_worker.h"
#include "tables/worker/serve.hpp"

struct raftcs_worker : raftcs::capi::Handle<0x726b726f77736372> {  // "rcsworkr"
  raftcs::tables::WorkerLink link{raftcs::tables::kWorkerDescriptor};
  raftcs::tables::BatchServer server{link};
};

raftcs_status_t raftcs_worker_open(const char* address, const raftcs_sm_type_t* const* types,
                                   size_t count, const char* version, raftcs_worker_t** out_worker,
                                   raftcs_error_t** out_error) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (!address || !types || !out_worker) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_worker = nullptr;
    if (address != raftcs::tables::kWorkerAddress) return RAFTCS_ERR_UNSUPPORTED;
    auto worker = std::make_unique<raftcs_worker>();
    const raftcs::Status greeted = worker->server.greet({types, count}, version ? version : "");
    if (greeted.is_ok()) *out_worker = worker.release();
    return raftcs::capi::fail(greeted, out_error);
  });
}

void raftcs_worker_close(raftcs_worker_t* worker) {
  if (raftcs::capi::is_handle(worker)) delete worker;
}

int raftcs_worker_fd(const raftcs_worker_t* worker) {
  return raftcs::capi::is_handle(worker) ? worker->link.fd() : -1;
}

raftcs_status_t raftcs_worker_step(raftcs_worker_t* worker, raftcs_error_t** out_error) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (const raftcs_status_t bad = raftcs::capi::check_handle(worker)) return bad;
    return raftcs::capi::fail(worker->server.serve_batch(), out_error);
  });
}

void raftcs_worker_report_late_error(raftcs_worker_t* worker) {
  if (raftcs::capi::is_handle(worker)) worker->server.report_late_error();
}
