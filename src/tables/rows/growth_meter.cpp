// growth_meter.cpp: see growth_meter.hpp.
#include "tables/rows/growth_meter.hpp"

#include <string>

#include "table_store/layout.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

void repeat_writes(const Bytes& writes, Overlay* tables) {
  store::for_each_write(writes, [tables](std::string_view key, Overlay::Value value) {
    tables->set(key, value);
    return true;
  });
}

// The key of the row in which a failed task has stored its reason, or an empty string.
std::string reason_key_in(const Bytes& writes) {
  const std::string space = store::key_in(store::Space::failures);
  std::string found;
  store::for_each_write(writes, [&](std::string_view key, Overlay::Value value) {
    if (value && key.starts_with(space)) found = key;
    return true;
  });
  return found;
}

}  // namespace

Batch GrowthMeter::shorten(const Batch& batch) {
  const uint64_t growth_bytes_max =
      kGrowthPerWrittenByteMax * (kResultBytesMax + batch.limits.transaction_bytes);
  Batch shortened = batch;
  if (batch.allowance.room_bytes < growth_bytes_max && batch.calls.size() > 1)
    shortened.calls.resize(1);
  return shortened;
}

void GrowthMeter::measure(const Batch& batch, const store::Tree& applied,
                          std::vector<CallResult>* results) {
  if (batch.first_number <= batch.head + 1) tables_.clear();
  tables_.rebase(applied, batch.head);
  Allowance allowance = batch.allowance;
  uint64_t number = batch.first_number;
  for (CallResult& result : *results) {
    tables_.begin(number++);
    if (result.writes.empty()) continue;
    repeat_writes(result.writes, &tables_);
    if (result.has_failed && tables_.growth_bytes() > allowance.reserved_bytes) {
      const std::string key = reason_key_in(result.writes);
      if (!key.empty()) omit_further_reason(&tables_, key);
    }
    result.growth_bytes = tables_.growth_bytes();
    allowance.spend(result.growth_bytes);
    ByteWriter writes(result.writes.size());
    tables_.commit(&writes);
    result.writes = writes.take_bytes();
  }
}

uint64_t growth_bytes_of(const Bytes& writes, const store::Tree& applied) {
  Overlay tables;
  tables.rebase(applied, 0);
  const std::string meta = store::key_in(store::Space::meta);
  store::for_each_write(writes, [&](std::string_view key, Overlay::Value value) {
    if (!key.starts_with(meta)) tables.set(key, value);
    return true;
  });
  return tables.growth_bytes();
}

bool adds_table_rows(const Bytes& writes, const store::Tree& applied) {
  Overlay tables;
  tables.rebase(applied, 0);
  repeat_writes(writes, &tables);
  return tables.adds_table_rows();
}

void omit_further_reason(Overlay* tables, const std::string& key) {
  const std::string low = store::key_in(store::Space::failures);
  if (tables->first(low, key) || tables->first(key + '\0', after_prefix(low)))
    tables->set(key, std::nullopt);
}

}  // namespace raftcs::tables
