// runtime.hpp: the logic of a worker: dispatches the calls of a batch to the user's methods.
//
// Its only state is the overlay of the transactions that it has produced. No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <string>

#include "tables/rows/overlay.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"
#include "tables/worker/method_run.hpp"

namespace raftcs::tables {

using rsm::kNoSuchMethod;
using rsm::kWrongArguments;

class Runtime {
 public:
  // Requires: check_service() has passed.
  Runtime(std::string type_id, const raftcs_table_service_t& service);

  // Asks `may_start` before each call, and returns the results of those that ran. If `lease`
  // ends meanwhile, there are none, and the runtime is of no further use.
  std::vector<CallResult> run(const Batch& batch, const store::Tree& applied,
                              const std::function<bool(size_t call)>& may_start,
                              Lease* lease = nullptr);
  // One query, without the costs of a batch. `batch` has no calls. Do not mix this with run().
  CallResult run_query(const Batch& batch, const store::Tree& applied, const Call& call,
                       CallDeadline deadline);

  // Calls reuse these buffers, which keep the size of the largest value. Use them between batches.
  bool has_buffer_above(size_t bytes) {
    return std::ranges::any_of(
        value_buffers(), [bytes](const std::string* each) { return each->capacity() > bytes; });
  }
  void free_buffers() {
    for (std::string* each : value_buffers()) std::string().swap(*each);
  }

 private:
  std::array<std::string*, 6> value_buffers() {
    const auto [canonical, stored, replaced] = buffers_.writer.buffers();
    return {&argument_array_, &buffers_.key, &buffers_.row, canonical, stored, replaced};
  }
  bool has_lost_tables() const {
    return deadline_.lease != nullptr && deadline_.lease->has_ended();
  }
  void bind_schema();
  CallResult run_call(const Batch& batch, const Call& call, uint64_t number);
  CallResult run_task(const Batch& batch, const Call& call, uint64_t number);
  CallResult invoke(const Batch& batch, const Method& method, uint64_t number, uint64_t session,
                    const std::string& caller, const std::string& user = {},
                    const Bytes& capabilities = {});

  const std::string type_id_;
  const raftcs_table_service_t& service_;
  Definition definition_;
  std::optional<std::string> schema_;  // that `definition_` is bound to
  Status binding_;
  std::optional<uint64_t> query_head_;  // of the tables that the last query read
  CallDeadline deadline_;
  size_t expected_write_bytes_ = 0;  // of a call, from the previous batch; only for reserving
  Allowance allowance_;              // what the running batch has left
  Overlay tables_;
  MethodRun::Buffers buffers_;
  std::string argument_array_;
  std::vector<raftcs_packed_t> arguments_;
};

}  // namespace raftcs::tables
