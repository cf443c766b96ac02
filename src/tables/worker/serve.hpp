// serve.hpp: the main loop of a worker process, and the steps that embedded workers share.
//
// The node sends the type id with the progress page, and the worker replies with a Hello. Then the
// node sends batches, each with the tables' memory if that is new, and the worker sends results.
#pragma once

#include <span>
#include <string>

#include "raftcs_plugin.h"
#include "tables/worker/runtime.hpp"
#include "tables/worker/worker_link.hpp"

namespace raftcs::tables {

// The address that tells a plugin's process to be a worker, and the descriptor that it then has.
constexpr std::string_view kWorkerAddress = "tables:4";
constexpr int kWorkerDescriptor = 4;

Hello make_hello(const raftcs_table_service_t& service, const std::string& version);
// Starts calls for one slice of time, and shows the running one in `progress`.
std::vector<CallResult> run_batch(Runtime& runtime, const Batch& batch, const store::Tree& applied,
                                  Progress& progress, Lease* lease = nullptr);

// Returns when the node closes the link, or on an error.
Status serve(WorkerLink& link, std::span<const raftcs_sm_type_t* const> types,
             const std::string& version);

}  // namespace raftcs::tables
