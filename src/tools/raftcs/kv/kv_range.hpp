// kv_range.hpp: reads a key range across as many replies as needed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "common/api.hpp"

namespace tools {

using KvRow = std::tuple<std::string, std::string, uint64_t>;  // key, value, version

struct KvRange {
  std::string service;
  std::string from;
  std::optional<std::string> to;  // without it: to the end
  uint64_t limit = UINT64_MAX;
  Freshness fresh{};
};

// Passes each page to the callback. Returns true if keys remain after the limit. Each page is a
// separate query, so a later page may include concurrent writes.
bool read_range(Session& session, const KvRange& range,
                const std::function<void(const std::vector<KvRow>&)>& take);

}  // namespace tools
