// effects.hpp: the query `effects`, which compares what the variants of a statement do.
#pragma once

#include <vector>

#include "steps.hpp"

namespace sql {

// Runs each step on the query's state, and adds [changes, digest] for it, or nil if SQLite refuses
// it. The digest covers the old and new values of all changed rows, in any order, and the
// result. A text that is a number counts as that number, so '007' and 7 in a cell are the same.
void add_effects(const Host& host, const raftcs_sm::Query& query, const std::vector<Step>& steps,
                 Packer* out);

}  // namespace sql
