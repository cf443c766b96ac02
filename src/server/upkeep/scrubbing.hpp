// scrubbing.hpp: the running node reads its files again and mends what it finds (scrubbing.cpp).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/upkeep/scrub_plan.hpp"

namespace raftcs::server {

class Scrubbing {
 public:
  Scrubbing(NodeState& node, Mono now)
      : node_(node),
        scrub_(node.options.scrub_bytes_per_second, node.options.scrub_period_ns, now) {}

  // Each of these is true when a snapshot is wanted now, to take the place of damage.
  bool wants_snapshot() const;
  bool tick(Mono now);
  bool scrubbed(const Scrubbed& done, Mono now);
  bool found(const storage::ScrubFinding& finding, Mono now);  // by whoever read the file
  bool log_done(const LogDone& done, Mono now);
  bool snapshot_published(Index index, bool written, Mono now);

  Mono next() const;
  nlohmann::json to_json() const;

 private:
  void damage_is_known(const storage::ScrubFinding& found);
  void update_health();
  void mended(const std::vector<MendPlan::Damage>& gone);
  MendPlan::View view() const;
  bool mend(Mono now);

  NodeState& node_;
  ScrubPlan scrub_;
  MendPlan mend_;
  uint64_t found_ = 0, mended_ = 0;
};

}  // namespace raftcs::server
