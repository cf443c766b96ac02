// service_export.cpp: see service_export.hpp.
#include "tables/admin/service_export.hpp"

#include <algorithm>

#include "rsm/moved_keys.hpp"
#include "table_store/imported.hpp"
#include "table_store/imported_keys.hpp"
#include "tables/admin/timers.hpp"
#include "tables/deploy/argument_order.hpp"
#include "tables/deploy/deployment_record.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// A page is made in the event loop, so it must take no longer than a batch of commands.
constexpr size_t kExportPageBytes = 256 << 10;
constexpr uint64_t kExportPageKeys = 20'000;
// The cluster's keys are in no store. A position among them is this, and the number of a record.
constexpr std::string_view kKeysPosition("\0\0", 2);

template <class Write>
void append_export_record(std::string* stream, ExportRecord kind, const Write& write) {
  std::string record;
  Out out(&record);
  write(out.natural(static_cast<uint8_t>(kind)));
  store::append_number(stream, record.size(), kExportRecordHeadBytes);
  stream->append(record);
}

// The sessions that the service has seen start and not end.
SessionKeys unended_sessions(const store::Tree& tree, const SessionKeys& open) {
  SessionKeys all;
  if (tree.get(store::kHooksKey)) {
    const auto aliases = store::SessionAliases::of(tree);
    for (const auto& [session, key] : open) all.emplace(aliases.in_service(session), key);
  }
  std::vector<SessionNum> unstarted;
  const auto note = [&](const Task& hook) {
    if (hook.kind == store::TaskKind::session_end)
      all.emplace(SessionNum(hook.session), hook.name);
    else if (hook.attempts == 0)
      unstarted.emplace_back(hook.session);
    return true;
  };
  visit_prefix(tree, store::key_in(store::Space::hooks),
               [&](const store::Row& row) { return note(hook_of(row)); });
  visit_prefix(tree, task_prefix(store::TaskKind::session_end),
               [&](const store::Row& row) { return note(scheduled_task_of(row)); });
  std::ranges::for_each(deferred_hooks(tree), note);
  for (const SessionNum session : unstarted) all.erase(session);
  if (const std::optional<uint64_t> first = first_hookless_session(tree))
    all.erase(all.lower_bound(SessionNum(*first)), all.end());
  return all;
}

void append_exported_timer(const store::OldTree& tree, const store::Row& row, std::string* stream) {
  const Timer timer = timer_of(row);
  const std::string_view call = tree.get(due_key_of(row)).value_or("");
  append_export_record(stream, call.empty() ? ExportRecord::timer : ExportRecord::task,
                       [&](Out& out) {
                         out.text(timer.name).integer(timer.clock).integer(timer.deadline_ms);
                         if (!call.empty()) out.bytes(call);
                       });
}

void append_exported_key(const store::ImportedKey& key, int64_t now_ms, std::string* stream) {
  if (key.until_ms <= now_ms) return;
  // An earlier release would never find a hashed key, so it must refuse the record.
  const bool is_hashed = key.name.starts_with(store::kHashedKeyMark);
  append_export_record(stream, is_hashed ? ExportRecord::hashed_key : ExportRecord::idempotency_key,
                       [&](Out& out) {
                         out.bytes(key.name).integer(key.until_ms).natural(key.fingerprint);
                         out.integer(key.app_code).bytes(key.reply);
                       });
}

void append_exported_row(const Table& table, const store::Row& row, std::string* stream) {
  append_export_record(stream, ExportRecord::row, [&](Out& out) {
    decode_key(table, row.key, &out.natural(static_cast<uint16_t>(table.space)));
    clear_dropped_fields(table.row, row.value, &out);
  });
}

}  // namespace

ServiceExport::ServiceExport(const store::Tree& tree, const SessionKeys& open, int64_t cluster_ms,
                             IdempotencyKeys keys)
    : clock_offset_ms_(store::ImportState::of(tree).clock_offset_ms),
      now_ms_(cluster_ms + clock_offset_ms_),
      service_(keys.service),
      keys_(keys.of_cluster != nullptr ? *keys.of_cluster : rsm::NamesView()) {
  append_export_record(&prologue_, ExportRecord::schema,
                       [&](Out& out) { out.text(tree.get(store::kSchemaKey).value_or("")); });
  const auto add_rows = [&](ExportRecord kind, std::string_view prefix) {
    visit_prefix(tree, prefix, [&](const store::Row& row) {
      append_export_record(&prologue_, kind, [&](Out& out) {
        out.text(row.key.substr(prefix.size())).bytes(row.value);
      });
      return true;
    });
  };
  add_rows(ExportRecord::methods, kInterfaceKey);
  add_rows(ExportRecord::layout, layout_key(""));
  add_rows(ExportRecord::superseded, superseded_key(""));
  add_rows(ExportRecord::argument_order, kArgumentOrderPrefix);
  for (const auto& session : unended_sessions(tree, open))
    append_export_record(&prologue_, ExportRecord::session,
                         [&](Out& out) { out.natural(session.first.value).text(session.second); });
}

// The position counts the bytes of the service's queues, one after the other.
void ServiceExport::read_hashed_keys(uint64_t position, ExportPage* page) const {
  uint64_t passed = 0;
  for (const auto& [lifetime, records] : keys_.stored.at(service_).queues) {
    const uint64_t size = records.end - records.begin;
    uint64_t at = records.begin + std::min(position - std::min(position, passed), size);
    while (at < records.end) {
      if (page->bytes.size() >= kExportPageBytes)
        return store::append_number(&page->next_key.emplace(kKeysPosition),
                                    passed + at - records.begin);
      const rsm::KeyRecord known = records.read(&at);
      append_exported_key(
          {.name = store::hashed_key_name(known.hash),
           .until_ms = lifetime.end_of(known.time).ns / kNsPerMs + 1 + clock_offset_ms_,
           .fingerprint = known.fingerprint,
           .app_code = known.app_code,
           .reply = known.reply},
          now_ms_, &page->bytes);
    }
    passed += size;
  }
}

void ServiceExport::read_keys(uint64_t first, ExportPage* page) const {
  if (keys_.stored.contains(service_)) return read_hashed_keys(first, page);
  first = std::max(first, keys_.first);
  for (uint64_t num = first; num < keys_.next; ++num) {
    if (num - first == kExportPageKeys || page->bytes.size() >= kExportPageBytes) {
      store::append_number(&page->next_key.emplace(kKeysPosition), num);
      return;
    }
    const rsm::NamedReply& known = keys_.at(num);
    if (known.state != rsm::NamedReply::State::answered) continue;
    if (const std::optional<std::string_view> name = rsm::key_within(service_, *known.key))
      append_exported_key({.name = *name,
                           .until_ms = known.until.ns / kNsPerMs + 1 + clock_offset_ms_,
                           .fingerprint = known.same,
                           .app_code = known.app_code,
                           .reply = known.data.view()},
                          now_ms_, &page->bytes);
  }
}

Result<ExportPage> ServiceExport::read(const store::OldTree& tree, uint64_t offset,
                                       std::string_view key) const {
  if (offset < prologue_.size())
    return ExportPage{.bytes = prologue_.substr(offset, kExportPageBytes), .next_key = ""};
  RCS_ASSIGN(tables, read_schema(tree.get(store::kSchemaKey).value_or("")));
  ExportPage page;
  if (key.empty() || key.starts_with(kKeysPosition)) read_keys(store::number_in(key), &page);
  uint64_t visited_bytes = page.bytes.size();
  const auto add_range = [&](std::string_view prefix, const auto& append) {
    if (page.next_key) return;
    tree.for_each_from(std::max(prefix, key), [&](const store::Row& row) {
      if (!row.key.starts_with(prefix)) return false;
      if (std::max<uint64_t>(visited_bytes, page.bytes.size()) >= kExportPageBytes)
        page.next_key = row.key;
      else
        append(row);
      visited_bytes += kExportRecordHeadBytes + row.key.size() + row.value.size();
      return !page.next_key;
    });
  };
  add_range(task_prefix(store::TaskKind::timer),
            [&](const store::Row& row) { append_exported_timer(tree, row, &page.bytes); });
  add_range(store::key_in(store::Space::imported_keys), [&](const store::Row& row) {
    append_exported_key(store::ImportedKey::of(row), now_ms_, &page.bytes);
  });
  for (const Table& table : tables)
    if (!table.is_dropped)
      add_range(store::key_in(table.space),
                [&](const store::Row& row) { append_exported_row(table, row, &page.bytes); });
  if (!page.next_key)
    append_export_record(&page.bytes, ExportRecord::end,
                         [&](Out& out) { out.integer(now_ms_).boolean(are_timers_paused(tree)); });
  return page;
}

}  // namespace raftcs::tables
