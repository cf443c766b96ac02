// quota_plan.hpp: predicts what a setting of the memory quota would do to the present data. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.hpp"

namespace tools {

struct QuotaPlan {
  struct Use {
    uint64_t used_bytes = 0, limit_bytes = 0;
  };

  struct Needs {  // of each member, for the tables and keys at the quota
    uint64_t memory_bytes = 0, disk_bytes = 0;
  };

  std::string mode{};
  std::optional<Needs> needs{};          // present with `total`
  std::optional<Use> total{};            // nothing: no quota would be enforced
  std::optional<Use> keys{};             // present with `total`
  std::vector<std::string> shortages{};  // why calls would fail, at once or soon
  std::vector<std::string> doubts{};     // other warnings

  std::string describe() const;
  Json to_json() const;
};

// `setting` has the arguments of the verb table_quota_set, and `quota` the reply of table_quota.
bool enforces_quota(const Json& setting);
QuotaPlan plan_quota(const Json& quota, const Json& setting);

}  // namespace tools
