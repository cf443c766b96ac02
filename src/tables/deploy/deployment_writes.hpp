// deployment_writes.hpp: what code adds to the stored schema, indexes and hooks.
#pragma once

#include "table_store/tree.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

// An activation also retries failed indexes, and ends any pending deployment.
enum class Occasion : uint8_t { running, activation };
// The writes that must be applied before this code runs, or why it cannot run on these tables.
Result<Bytes> deployment_writes(const store::Tree& applied, Definition definition,
                                const Limits& limits, Occasion occasion = Occasion::running);

}  // namespace raftcs::tables
