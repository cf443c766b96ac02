// sim_reads.hpp: direct reads of engines and their barriers (DR), and the time of day (TD).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/reads/direct_reads.hpp"
#include "sim/engine_machine.hpp"
#include "sim/sim_node.hpp"

namespace raftcs::sim {

class Cluster;

// Plays the part of QueryBoard, and of a program that reads on many threads.
class SimReads {
 public:
  explicit SimReads(Cluster& cluster);

  void describe(server::NodeEnvironment* environment) const;
  void read_repeatedly();  // until the cluster has healed
  void begin_iteration(SimNode& n);
  void publish(SimNode& n);
  void read_during_command(SimNode& n, ServiceNum service);
  void process_ended(const SimNode& n) { boards_.erase(n.id); }
  // Requires: the cluster is healthy. Each engine must be readable on each member.
  void check_progress();
  void check_history();

 private:
  struct Board {
    server::LocalView view;
    server::LocalNews news;
    server::ReadBarriers barriers;
    uint64_t tickets = 0;
    Mono wakes_at = Mono::never();
    std::map<ServiceNum, EngineReading> latest;  // of the reads that have ended
  };
  struct Request {
    std::string service;
    bool is_stale = true;
    server::ReadBounds bounds{};
    Index must_see{};
    int64_t min_unix_ms = 0;
  };
  struct Seen {
    ServiceNum service;
    EngineReading reading;
  };

  Request draw_request();
  Index committed_at(Mono at) const;
  void add_barrier(SimNode& n, const Request& request);
  void begin(SimNode& n, const Request& request);
  // `earlier`: the result of the reads that had ended when this one began.
  void run(SimNode& n, const Request& request, const server::ReadPermit& permit,
           const EngineReading& earlier);
  void check(SimNode& n, const Request& request, const Seen& seen, const EngineReading& earlier);
  void later(SimNode& n, std::function<void()> what);

  Cluster& cluster_;
  Prng random_;
  std::map<NodeId, Board> boards_;
  std::map<Mono, Index> commits_;
  std::vector<Seen> history_;
  int64_t latest_unix_ms_ = 0;  // that a read on any node has seen
  size_t pending_ = 0;          // of check_progress()
};

}  // namespace raftcs::sim
