// table_workers.hpp: runs the table jobs of a NodeHarness, with the service of bench/tables.cpp.
#pragma once

#include <map>
#include <memory>
#include <tuple>

#include "support/node_harness.hpp"

namespace raftcs::costs {

class TableWorkers {
 public:
  TableWorkers();
  void run(test::NodeHarness& cluster);  // until no node has a job

 private:
  void run_job(test::NodeHarness& cluster, uint64_t node, const server::TableJob& job);

  const std::shared_ptr<tables::Code> code_;
  std::map<std::tuple<uint64_t, ServiceNum, tables::WorkerId>, tables::WorkerSlot> slots_;
};

}  // namespace raftcs::costs
