// quota_plan.hpp: predicts what a setting of the memory quota would do to the present data. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raftcs/context.hpp"

namespace tools {

struct QuotaPlan {
  struct Use {
    uint64_t used_bytes = 0, limit_bytes = 0;
  };

  bool is_possible = true;  // at the cluster's feature level
  std::string mode{};
  std::optional<Use> total{};            // nothing: no quota would be enforced
  std::optional<Use> keys{};             // nothing: they would keep their fixed limits
  std::vector<std::string> shortages{};  // why calls would fail, at once or soon
  std::vector<std::string> doubts{};     // other warnings

  std::string describe() const;
  Json to_json() const;
};

// `setting` has the arguments of the verb table_quota_set, and `quota` the reply of table_quota.
bool enforces_quota(const Json& setting);
QuotaPlan plan_quota(const Json& quota, const Json& setting, uint32_t cluster_level);

}  // namespace tools
