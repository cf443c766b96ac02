// sim_tables.hpp: the table services of a simulated cluster: their calls, faults and workers.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "sim/sim_changes.hpp"
#include "sim/sim_feed.hpp"
#include "sim/sim_node.hpp"
#include "sim/sim_watches.hpp"
#include "sim/table_oracle.hpp"

namespace raftcs::sim {

class Cluster;
struct OpRecord;

std::string chain_name(uint64_t number);

class SimTables {
 public:
  explicit SimTables(Cluster& cluster);

  // Clients.
  void redirect(OpRecord* r);  // turns some operations into calls of a table service
  void prepare(OpRecord* r, const std::string& service, const ChainCall& call) const;
  void replied(const OpRecord& r, const client::Event& e);
  bool check_push(const Bytes& payload);  // false: no table service sent it

  // Faults, and their end.
  void change_code(SimNode& n);
  void heal();
  void deploy_hooks();            // on every member
  size_t add_periodic_release();  // the wanted one with a periodic task
  size_t deploy(size_t release);  // on every member; returns the release before it
  std::string undeployed();
  void accept_without_frozen_nodes();
  std::string unfinished();  // empty: all tasks have run, and all workers have started
  bool has_paused_timers() { return oracle_.has_paused_timers(); }
  void end_workload();  // the phases that follow expect no watches or duplicates
  void check_end();

  // Workers (sim_table_workers.cpp).
  void take_jobs(SimNode& n);
  void process_ended(const SimNode& n) {
    hosts_.erase(n.id);
    changes_.process_ended(n);
  }

  ChainWorld& world() { return world_; }
  SimWatches& watches() { return watches_; }
  SimFeed& feed() { return feed_; }
  SimChanges& changes() { return changes_; }

 private:
  struct Worker {
    tables::WorkerSlot slot;
    bool has_failed_start = false;
    Mono busy_since, busy_until;
    std::vector<DurationNs> call_ends_ns;  // from `busy_since`
  };
  struct Hosted {
    std::map<tables::WorkerId, Worker> workers;
    Mono told;
  };
  struct Host {
    std::map<ServiceNum, Hosted> services;
    bool has_new_file = false;         // since the process started
    std::map<Index, Mono> applied_at;  // when the event loop learned of it
  };

  enum class Packaging : uint8_t { one_file, embedded, own_builds, several_files };
  struct Machine {
    std::optional<size_t> release = 0;  // in its plugins directory; none: a corrupt file
    Uuid incarnation;                   // of the data directory with these copies
    std::map<ServiceNum, server::KeepCode> copies;
  };

  // sim_deployments.cpp
  Machine& machine_of(const SimNode& n);
  std::shared_ptr<tables::Code> build(const SimNode& n, size_t release);
  void report_code(SimNode& n, ServiceNum service, const server::CodeEvent& event);
  void keep_code(SimNode& n, ServiceNum service, const server::KeepCode& request);
  bool is_surely_usable(size_t release) const;
  void install(SimNode& n, std::optional<size_t> release);
  void roll_out(SimNode& n);
  void deploy_everywhere();
  void load_code(SimNode& n, ServiceNum service);

  bool may_lack_code(ServiceNum service) const;
  ChainIndexes draw_indexes();
  ChainCall draw_call();
  void operate_second_service(OpRecord* r);
  void run_batch(SimNode& n, ServiceNum service, const server::RunTables& run);
  void probe_worker(SimNode& n, ServiceNum service, tables::WorkerId id);
  void report_at(Mono when, SimNode& n, const server::TableDone& done);
  void check_batch(const SimNode& n, ServiceNum service, const tables::Batch& batch);
  void check_index_use(const SimNode& n, ServiceNum service, const server::TablesRan& ran);
  void check_run(const SimNode& n, const ChainRun& run);

  Cluster& cluster_;
  ChainWorld world_;
  TableOracle oracle_;
  SimWatches watches_{cluster_, oracle_, world_.random};
  SimFeed feed_{cluster_, oracle_, world_};
  SimChanges changes_{cluster_};
  std::map<NodeId, Host> hosts_;
  std::map<NodeId, Machine> machines_;
  Packaging packaging_ = Packaging::one_file;
  std::vector<ChainVersion> releases_;
  bool is_healed_ = false;
  Mono next_accept_at_{};
  size_t wanted_ = 0;    // the release that is being rolled out
  int64_t told_ms_ = 0;  // the highest now_ms of a command or linearizable query that has ended
};

}  // namespace raftcs::sim
