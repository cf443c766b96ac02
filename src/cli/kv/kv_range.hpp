// kv_range.hpp: reads one state of a key range, across as many replies as needed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tools/common/api.hpp"

namespace tools {

struct KvRange {
  std::string service;
  std::string from;
  std::optional<std::string> to;  // without it: to the end
  uint64_t limit = UINT64_MAX;
  Freshness fresh{};
};

struct KvListing {
  struct Entry {
    std::string value;
    uint64_t version = 0;
  };
  std::map<std::string, Entry> entries;
  bool has_more = false;  // the limit has ended the listing
};

// Returns the keys as they were at one moment during the call. Throws Failure if concurrent writes
// prevent that until the session's timeout.
KvListing read_range(Session& session, const KvRange& range);

}  // namespace tools
