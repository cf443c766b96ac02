// difference.hpp: finds the rows in which two pinned versions differ.
//
// It skips the subtrees that both share, so the work is proportional to the pages that have
// changed. Versions of different stores share none.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "table_store/store.hpp"

namespace raftcs::store {

struct Difference {
  std::string_view key;
  std::optional<std::string_view> old_value{};  // none: the row is new
  bool follows_equal_row = false;               // since the previous difference
};

// Visits the differences from the key `from` on, in order, until `visit` fails.
Status for_each_difference(const Version& older, const Version& newer, std::string_view from,
                           const std::function<Status(const Difference&)>& visit);

}  // namespace raftcs::store
