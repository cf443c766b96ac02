// deployment_plan.hpp: the leader's rules for which code of a service is active.
//
// docs/internals/deployments.md explains them. No I/O, clock or thread.
#pragma once

#include <string>
#include <vector>

#include "tables/deploy/deployment_record.hpp"
#include "tables/deploy/review.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

struct MemberView {  // of a member that holds tables
  NodeId id{};
  bool is_voter = true;
  bool is_down = false;     // or it must not lead, so that its code is of no use for commands
  bool is_drained = false;  // it counts as down, but leads if no other voter has the active code
  std::string incarnation{};
  std::optional<CodeReport> report{};  // only a recent one, about the applied revision
  bool operator==(const MemberView&) const = default;
};

struct LeaderView {
  std::string cluster{};
  int64_t wall_ms = 0;
  std::vector<MemberView> members{};  // the leader first
  const Code* file = nullptr;         // the leader's file, unless that is refused or held
  const Code* running = nullptr;      // in the leader's workers
  std::string accepted{};             // by an admin, and not yet recorded
  // The leader lacks the active code of some service, and its own may need a new index.
  bool awaits_any_index = false;
  uint32_t level = rsm::kLevelMax;  // the cluster's feature level
};

struct DeploymentPlan {
  Bytes writes{};
  // Only a leader that has the code can activate it. These voters would do so.
  std::vector<NodeId> activators{};
  // The leader lacks the active code, and may activate its own once all voters have reported.
  bool awaits_reports = false;
  std::string next{};  // what happens next, in one sentence for an operator
};

DeploymentPlan plan_deployment(const store::Tree& applied, const LeaderView& view);

// Requires: the code fits the schema.
Definition bound_to(const store::Tree& applied, const Code& code);
// Compares the code with the recorded deployments. Requires: it fits the schema.
Review review_code(const store::Tree& applied, const Code& code, uint32_t level = rsm::kLevelMax);

// Whether a leader with this code may run commands, once it has recorded that.
bool may_run_commands(const store::Tree& applied, const DeploymentRecord& record, NodeId member,
                      const std::string& digest);

enum class FileState : uint8_t { loading, refused, held, pending, superseded, active };
const char* text_of(FileState state);
FileState state_of_file(const store::Tree& applied, const DeploymentRecord& record, NodeId member,
                        const CodeReport& report);

}  // namespace raftcs::tables
