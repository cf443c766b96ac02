// scrubbing.hpp: rereads a running node's files and repairs corruption (scrubbing.cpp).
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/scrubbing/scrub_plan.hpp"

namespace raftcs::server {

class Scrubbing {
 public:
  Scrubbing(NodeState& node, Mono now)
      : node_(node),
        scrub_(node.options.scrub_bytes_per_second, node.options.scrub_period_ns, now) {}

  // Each of these returns true if a snapshot is needed now to replace corrupt data.
  bool wants_snapshot() const;
  bool tick(Mono now);
  bool scrubbed(const Scrubbed& done, Mono now);
  bool found(const storage::ScrubFinding& finding, Mono now);  // reported by any reader
  bool log_done(const LogDone& done, Mono now);
  bool snapshot_published(Index index, bool written, Mono now);

  // Findings of FilesScrubbing, for health and status.
  void files_corrupt(ServiceNum service, const std::string& text);
  void files_repaired(ServiceNum service);

  Mono next() const;
  nlohmann::json to_json() const;

 private:
  void damage_is_known(const storage::ScrubFinding& found);
  std::string files_remedy() const;
  void update_health();
  void mended(const std::vector<MendPlan::Damage>& gone);
  MendPlan::View view() const;
  bool mend(Mono now);

  NodeState& node_;
  ScrubPlan scrub_;
  MendPlan mend_;
  std::map<ServiceNum, std::string> corrupt_files_;
  uint64_t found_ = 0, mended_ = 0;
};

}  // namespace raftcs::server
