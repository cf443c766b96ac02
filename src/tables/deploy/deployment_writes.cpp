// deployment_writes.cpp: see deployment_writes.hpp.
#include "tables/deploy/deployment_writes.hpp"

#include <algorithm>

#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/index_catalog.hpp"
#include "tables/schema/schema.hpp"

namespace raftcs::tables {

Result<Bytes> deployment_writes(const store::Tree& applied, Definition definition,
                                const Limits& limits, Occasion occasion) {
  const std::string_view stored = applied.get(store::kSchemaKey).value_or("");
  RCS_ASSIGN(schema, bind(stored, &definition, limits.transaction_bytes));
  ByteWriter writes;
  if (schema != stored) store::append_write(&writes, store::kSchemaKey, schema);
  IndexCatalog indexes = IndexCatalog::of(applied);
  if (occasion == Occasion::activation) indexes.forget_failures();
  indexes.set_active(definition);
  if (occasion == Occasion::activation) indexes.cancel_pending();
  const Bytes of_indexes = indexes.writes();
  writes.raw(of_indexes.data(), of_indexes.size());
  if (definition.has_hooks() && !applied.get(store::kHooksKey))
    store::append_write(&writes, store::kHooksKey, "");
  if (writes.size() == 0 && definition.find(Method::Kind::session_end) != nullptr)
    resume_deferred_hooks(applied, std::min<uint64_t>(limits.transaction_bytes / 2, kBatchBytesMax),
                          &writes);
  const CallResult result{.writes = writes.take_bytes()};
  if (can_be_applied(result, limits)) return result.writes;
  return {RAFTCS_ERR_TOO_LARGE, "the schema would have " + std::to_string(schema.size()) +
                                    " bytes, which members cannot store; use smaller defaults"};
}

}  // namespace raftcs::tables
