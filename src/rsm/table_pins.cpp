// table_pins.cpp: see table_pins.hpp.
#include "rsm/table_pins.hpp"

#include <algorithm>

#include "rsm/table_state.hpp"
#include "table_store/feed.hpp"

namespace raftcs::rsm {
namespace {

constexpr uint64_t kQuickBytesPerRow = 1024;  // bounds values, replies and pushes

// Once keys are scarce, a command may shorten the retention of all of them.
bool are_keys_quick(const State& state, LogTime now, uint64_t commands) {
  const Limits& limits = state.limits;
  return state.names.can_advance_quickly(now, commands) &&
         (state.level >= kLevelKeyStore ||
          state.names.used_percent(limits.names_max, limits.name_bytes_max) + 1 <
              kKeysScarcePercent);
}

// Requires: the entries contain only transactions.
[[gnu::noinline]] store::WriteSizes with_feed(store::WriteSizes sizes, ServiceNum service,
                                              std::span<const raft::Entry> entries) {
  ServiceNum num;
  Bytes writes;
  for (const raft::Entry& entry : entries) {
    ByteReader in(Bytes::borrow(entry.payload.data(), entry.payload.size()));
    while (!in.at_end() && skim_transaction(&in, &num, &writes))
      if (num == service) store::add_feed_sizes(writes, &sizes);
  }
  return sizes;
}

}  // namespace

void compact_changed(State& state) {
  for (const ServiceNum num : state.changed_tables)
    if (const Service* service = state.service(num)) store_of(*service).keep_pace();
}

void pin_changed(State& state, TableVersions* out) {
  for (const ServiceNum num : state.changed_tables) {
    const Service* service = state.service(num);
    if (service == nullptr) continue;
    out->emplace_back(num, store_of(*service).pin());
    if (store_of(*service).may_need_trim()) state.untrimmed_tables.insert(num);
  }
  state.changed_tables.clear();
}

void advance_reads_of(State& state, const TableVersions& pinned, uint64_t kept_bytes_max) {
  for (const auto& [num, version] : pinned)
    if (const Service* service = state.service(num); service != nullptr && service->has_tables)
      if (store::Store& tables = store_of(*service); tables.has_long_reads())
        tables.advance_long_reads(kept_bytes_max);
}

void advance_reads_of_changed(State& state, uint64_t kept_bytes_max) {
  for (const ServiceNum num : state.untrimmed_tables)
    if (const Service* service = state.service(num))
      store_of(*service).advance_long_reads(kept_bytes_max);
}

TablesTrimmed trim_changed(State& state) {
  TablesTrimmed trimmed;
  std::erase_if(state.untrimmed_tables, [&state](ServiceNum num) {
    const Service* service = state.service(num);
    if (service == nullptr) return true;
    store::Store& tables = store_of(*service);
    const bool has_more = tables.trim() || tables.has_old_pins() || tables.has_long_reads();
    if (!tables.is_pinned()) state.changed_tables.insert(num);
    return !has_more;
  });
  trimmed.has_more = !state.untrimmed_tables.empty();
  trimmed.needs_new_pins = !state.changed_tables.empty();
  return trimmed;
}

[[gnu::flatten]] std::vector<ServiceNum> find_quick_writers(const State& state,
                                                            std::span<const raft::Entry> entries,
                                                            uint64_t rows_max) {
  std::vector<ServiceNum> writers;
  store::WriteSizes sizes;
  const auto add = [&](std::string_view key, std::optional<std::string_view> value) {
    sizes.add(key, value);
    // Enabling hooks or the feed causes further writes.
    return sizes.rows <= rows_max && key != store::kHooksKey && key != store::kFeedKey;
  };
  uint64_t bytes = 0, transactions = 0;
  LogTime now = state.time;
  for (const raft::Entry& entry : entries) {
    bytes += entry.payload.size();
    now = std::max(now, entry.time);
    if (entry.type != raft::EntryType::ops || bytes > rows_max * kQuickBytesPerRow) return {};
    ServiceNum num;
    Bytes writes;
    for (ByteReader in(Bytes::borrow(entry.payload.data(), entry.payload.size())); !in.at_end();) {
      if (++transactions > rows_max || !skim_transaction(&in, &num, &writes) ||
          !store::for_each_write(writes, add))
        return {};
      if (std::ranges::find(writers, num) == writers.end()) writers.push_back(num);
    }
  }
  if (!are_keys_quick(state, now, transactions)) return {};
  for (const ServiceNum num : writers) {
    const Service* service = state.service(num);
    if (service == nullptr || !service->has_tables) return {};
    const store::Store& tables = store_of(*service);
    const bool may_have_feed = tables.space_bytes(store::Space::feed) != 0;
    if (!tables.can_write_quickly(may_have_feed ? with_feed(sizes, num, entries) : sizes))
      return {};
  }
  return writers;
}

}  // namespace raftcs::rsm
