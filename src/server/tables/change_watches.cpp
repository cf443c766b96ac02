// change_watches.cpp: see change_watches.hpp.
#include "server/tables/change_watches.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "table_store/store.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::server {
namespace {

// The place of a key's table in the schema. It is beyond the end for any other key space.
uint64_t table_place_of(std::string_view stored_key) {
  return store::number_in(stored_key.substr(0, store::kSpaceBytes)) -
         std::to_underlying(store::Space::first_table);
}

// During a rollout, this member's code may read a table by a name that is not stored yet.
void add_names_of_code(const tables::Definition& code, tables::Table* stored) {
  const auto is_stored = [stored](const std::string& name) { return stored->is_named(name); };
  for (const tables::Table& declared : code.tables) {
    if (!is_stored(declared.name) && std::ranges::none_of(declared.other_names, is_stored))
      continue;
    stored->other_names.push_back(declared.name);
    stored->other_names.append_range(declared.other_names);
    return;
  }
}

WatchedTables apply_filter(const ChangeFilter& filter, const NamedService& service) {
  WatchedTables watched{filter};
  if (service.kind != NamedService::Kind::tables) return watched;
  auto schema = tables::read_schema(service.applied->tree().get(store::kSchemaKey).value_or(""));
  if (!schema) return watched;  // then no query can read these tables either
  watched.schema = std::move(*schema);
  for (tables::Table& table : watched.schema) {
    if (service.code != nullptr) add_names_of_code(*service.code, &table);
    watched.is_watched.push_back(filter.includes(table));
  }
  return watched;
}

const tables::Table* find_named_table(const WatchedTables& watched, std::string_view name) {
  const auto found = std::ranges::find_if(
      watched.schema, [name](const tables::Table& each) { return each.is_named(name); });
  return found != watched.schema.end() ? &*found : nullptr;
}

}  // namespace

bool ChangeFilter::includes(std::string_view table) const {
  return !tables || std::ranges::contains(*tables, table);
}

bool ChangeFilter::includes(const tables::Table& table) const {
  if (!tables) return !table.is_dropped;
  return std::ranges::any_of(*tables, [&](const auto& name) { return table.is_named(name); });
}

bool WatchedTables::includes_key(std::string_view stored_key) const {
  const uint64_t place = table_place_of(stored_key);
  return place < is_watched.size() && is_watched[place];
}

// Sorting and decoding are left to the reader's thread.
Result<TableChanges::Keys> TableChanges::keys_of(std::string_view name) const {
  if (kind != Kind::listed)
    return {RAFTCS_ERR_BAD_STATE, "the event lists no keys, because anything may have changed"};
  const tables::Table* table = find_named_table(*watched, name);
  if (table != nullptr ? !watched->filter.includes(*table) : !watched->filter.includes(name))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            std::format("the watch does not include table '{}'; add it to the watch", name)};
  Keys keys{tables::Type(tables::Type::Kind::list, "list"), {}};
  keys.type.parts.push_back(table != nullptr ? table->key : tables::Type());
  std::vector<std::string_view> found;
  if (table != nullptr) {
    const std::string space = store::key_in(table->space);
    store::for_each_listed_key(stored_keys, [&](std::string_view key) {
      if (key.starts_with(space)) found.push_back(key);
      return true;
    });
  }
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  tables::Out out(&keys.packed);
  out.array(found.size());
  for (const std::string_view key : found) tables::decode_key(*table, key, &out);
  return keys;
}

void ChangeWatches::add(std::shared_ptr<ChangeReader> reader, ChangeFilter filter,
                        Index first_index) {
  watches_.push_back({.reader = std::move(reader),
                      .first_index = first_index,
                      .watched = std::make_shared<WatchedTables>(std::move(filter))});
}

void ChangeWatches::remove(const ChangeReader* reader) {
  std::erase_if(watches_, [reader](const Watch& each) { return each.reader.get() == reader; });
}

void ChangeWatches::Watch::outdate() {
  if (phase == Phase::listing) phase = Phase::outdated;
  std::string().swap(keys);
}

void ChangeWatches::Watch::collect(std::string_view written) {
  const bool is_complete = store::for_each_listed_key(written, [&](std::string_view key) {
    if (!watched->includes_key(key)) return key != store::kSchemaKey;
    if (keys.empty()) keys.reserve(std::min(written.size(), watched->filter.key_bytes_max));
    store::list_key(&keys, key);
    return keys.size() <= watched->filter.key_bytes_max;
  });
  if (!is_complete && !RCS_MUTANT("T34")) outdate();
}

void ChangeWatches::applied(const rsm::ApplyOutput& output) {
  for (Watch& watch : watches_)
    for (const auto& [service, written] : output.written_keys)
      if (watch.phase == Watch::Phase::listing && service == watch.service) watch.collect(written);
}

void ChangeWatches::restored() {
  for (Watch& watch : watches_) watch.outdate();
}

void ChangeWatches::report(Index applied) {
  for (Watch& watch : watches_) {
    const NamedService service = lookup_(watch.watched->filter.service);
    if (service.kind == NamedService::Kind::unreadable) continue;
    if (watch.phase == Watch::Phase::starting &&
        (applied < watch.first_index || service.kind == NamedService::Kind::not_known))
      continue;
    // Other code may give other results for the same rows.
    if (service.num != watch.service || service.code != watch.code) watch.outdate();
    if ((watch.phase == Watch::Phase::listing && watch.keys.empty()) || !watch.reader->is_ready())
      continue;
    if (watch.phase == Watch::Phase::listing)
      watch.reader->receive(
          {TableChanges::Kind::listed, applied, watch.watched, std::exchange(watch.keys, {})});
    else
      report_unlisted(&watch, service, applied);
  }
}

void ChangeWatches::report_unlisted(Watch* watch, const NamedService& service, Index applied) {
  RCS_CHECK(watch->keys.empty());
  const std::shared_ptr<const WatchedTables> before =
      std::exchange(watch->watched,
                    std::make_shared<WatchedTables>(apply_filter(watch->watched->filter, service)));
  const WatchedTables& watched = *watch->watched;
  const auto lacks = [](const WatchedTables& all, const std::string& name) {
    return !all.schema.empty() && find_named_table(all, name) == nullptr;
  };
  for (const std::string& name : watched.filter.tables.value_or({}))
    if (lacks(watched, name) && !lacks(*before, name))
      warn_(
          std::format("this program watches table '{}' of service '{}', which has no such "
                      "table. Correct the name, unless a later deployment adds the table",
                      name, watched.filter.service));
  if (watch->phase == Watch::Phase::starting && service.kind == NamedService::Kind::missing)
    warn_(
        std::format("this program watches the tables of service '{}', which does not exist. "
                    "Correct the name, unless the service is created later",
                    watched.filter.service));
  watch->phase = Watch::Phase::listing;
  watch->service = service.num;
  watch->code = service.code;
  const bool is_supported = service.kind != NamedService::Kind::deterministic;
  watch->reader->receive(
      {is_supported ? TableChanges::Kind::unlisted : TableChanges::Kind::unsupported, applied,
       watch->watched});
}

}  // namespace raftcs::server
