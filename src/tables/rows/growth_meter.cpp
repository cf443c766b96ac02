// growth_meter.cpp: see growth_meter.hpp.
#include "tables/rows/growth_meter.hpp"

#include <string>

#include "table_store/layout.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {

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
  store::for_each_write(writes, [&](std::string_view key, Overlay::Value value) {
    tables.set(key, value);
    return true;
  });
  return tables.adds_table_rows();
}

void omit_further_reason(Overlay* tables, const std::string& key) {
  const std::string low = store::key_in(store::Space::failures);
  if (tables->first(low, key) || tables->first(key + '\0', after_prefix(low)))
    tables->set(key, std::nullopt);
}

}  // namespace raftcs::tables
