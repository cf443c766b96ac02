// levels.hpp: the cluster feature level, which limits the operations in the log (rsm/ops.hpp).
// Above its floor, it is raised by an administrator, or automatically in a new cluster.
#pragma once

#include <algorithm>
#include <nlohmann/json_fwd.hpp>

#include "server/core/waiting_calls.hpp"
#include "server/services/level_floor.hpp"
#include "server/services/offers.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class Levels {
 public:
  Levels(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers);

  void began_serving();
  // The verb level_raise. Requires: serving.
  void raise(const AdminOrigin& origin, const nlohmann::json& args);
  void restored(uint32_t level) { node_.edit(Owner<Levels>()).cluster_level = level; }
  void raised(const rsm::LevelRaised& raised);
  void lost();  // this node has lost leadership
  void tick();
  Mono next() const { return std::min(ask_again_at_, floor.next()); }

  LevelFloor floor;

 private:
  struct LevelRequest {
    uint32_t from = 0;
    bool dry_run = false;
    MemberOffers offers;
  };
  void ask_for_new_cluster();
  using Call = WaitingCalls<LevelRequest>::Call;
  void told(const Call& call);
  void answer(const Call& call, const Status& status, uint32_t level, Index index = {});

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  Offers& offers_;
  WaitingCalls<LevelRequest> asked_, proposed_;
  Mono ask_again_at_ = Mono::never();  // when to poll the members that were silent at bootstrap
};

}  // namespace raftcs::server
