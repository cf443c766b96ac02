// sim_watches.hpp: every session watches a query of the first table service (T22 to T25).
#pragma once

#include <map>
#include <optional>

#include "client/engine.hpp"
#include "sim/table_oracle.hpp"

namespace raftcs::sim {

class Cluster;

class SimWatches {
 public:
  SimWatches(Cluster& cluster, TableOracle& oracle, Prng& random)
      : cluster_(cluster), oracle_(oracle), random_(random) {}

  void step();                        // repeats until stop()
  bool take(const client::Event& e);  // false: it does not end a step of a watch
  std::string unfinished();           // empty: each watcher has the current result
  void stop();

 private:
  struct Watcher {
    uint32_t client = 0;
    uint64_t life = 0;
    client::SessionHandle handle = 0;
    uint32_t who = 0;
    uint64_t what = 0;
    std::shared_ptr<client::Watch> watch{};
    uint64_t op_id = 0;  // 0: it is not waiting
    Index index{};       // that its next result must not be older than
    std::optional<std::pair<uint64_t, uint64_t>> result{};  // nothing after an error
  };

  bool is_cut_off(const Watcher& watcher) const;
  bool is_alive(const Watcher& watcher) const;
  void ask(Watcher& watcher);
  void check_result(Watcher& watcher, const client::Event& e);
  std::optional<uint64_t> expected_at(const Watcher& watcher, Index index);

  Cluster& cluster_;
  TableOracle& oracle_;
  Prng& random_;
  std::map<std::tuple<uint32_t, uint32_t, uint64_t>, Watcher>
      watchers_;                         // by client, who and number
  std::map<uint64_t, Watcher*> steps_;   // by operation
  std::map<uint64_t, uint32_t> owners_;  // of the sessions that results have named
  bool is_stopped_ = false;
};

}  // namespace raftcs::sim
