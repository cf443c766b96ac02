// node_process.hpp: the contents of a server process, without threads, sockets or clock: a node,
// its workers and their queued jobs, on an in-memory disk. The owner runs the workers, and passes
// results between them and the node.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "base/check_sink.hpp"
#include "base/prng.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/log_lane.hpp"
#include "server/lanes/service_executor.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "server/node.hpp"
#include "sim/ledger_machine.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::test {

class SeededRandom final : public sys::RandomSource {
 public:
  explicit SeededRandom(uint64_t seed) : prng_(seed) {}
  uint64_t next_u64() override { return prng_.next(); }

 private:
  Prng prng_;
};

struct NodeProcess {
  void begin();  // forgets the failed checks of the previous process
  // Requires: `dir` has been opened on `files`.
  void begin_lanes(std::unique_ptr<sim::LedgerTypes> with, const rsm::Limits& limits);
  void begin_node(raft::BootImage image, server::NodeEnvironment environment, Mono now);
  // As the event loop does with the first of `apply_jobs`. The node must get the result at once.
  std::optional<server::ApplyDone> apply_in_loop(bool is_awaited);
  void take_jobs(server::NodeEffects* effects);
  void end();  // the disk keeps what was written

  server::Options options;
  sim::SimDisk disk;
  std::unique_ptr<SeededRandom> random;
  uint32_t plugin = 1;  // the highest behaviour version of the ledger's file on the disk

  // The owner calls the node and its workers in a CheckScope of `checks`.
  std::shared_ptr<CheckSink> checks;
  std::unique_ptr<sys::FileSystem> files;  // `disk`, until a check fails

  // These are null while the process is not running.
  std::unique_ptr<storage::DataDir> dir;
  std::unique_ptr<sim::LedgerTypes> types;
  std::unique_ptr<server::LogLane> log_lane;
  std::unique_ptr<server::ApplyWatch> watch;
  std::unique_ptr<server::ApplyLane> apply_lane;
  std::unique_ptr<server::SnapshotLane> snapshot_lane;
  struct Apart {  // the worker of a decoupled service
    std::unique_ptr<server::ServiceExecutor> lane;
    std::vector<server::ServiceJob> jobs;
    std::vector<server::WriteCheckpoint> checkpoints;
    // Scheduling state, which the owner maintains.
    bool busy = false;
    Mono told, retry_at, fails_until, slow_until;
  };
  std::map<ServiceNum, Apart> aparts;
  std::unique_ptr<server::Node> node;
  std::vector<server::LogJob> log_jobs;
  std::vector<server::ApplyJob> apply_jobs;
  std::deque<server::SnapshotJob> snapshot_jobs;
  std::vector<server::TableJob> table_jobs;

 private:
  rsm::Limits limits_;
};

}  // namespace raftcs::test
