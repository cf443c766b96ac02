// deployment_outlook.hpp: tells an operator what a deployment is waiting for.
#pragma once

#include "tables/deploy/deployment_plan.hpp"

namespace raftcs::tables {

// One sentence. Requires: no file has won, so the active code stays unless something changes.
std::string describe_outlook(const store::Tree& applied, const DeploymentRecord& record,
                             const std::vector<MemberView>& members);

// Each member's recorded file, or nothing if all are equal.
std::string describe_different_files(const DeploymentRecord& record);

}  // namespace raftcs::tables
