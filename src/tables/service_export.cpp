// service_export.cpp: see service_export.hpp.
#include "tables/service_export.hpp"

#include <algorithm>

#include "store/imported.hpp"
#include "tables/deferred_hooks.hpp"
#include "tables/deployment_record.hpp"
#include "tables/keys.hpp"
#include "tables/stored_rows.hpp"
#include "tables/stored_schema.hpp"
#include "tables/timers.hpp"

namespace raftcs::tables {
namespace {

// A page is made in the event loop, so it must take no longer than a batch of commands.
constexpr size_t kExportPageBytes = 256 << 10;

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

void append_exported_timer(const store::Row& row, std::string* stream) {
  const Timer timer = timer_of(row);
  append_export_record(stream, ExportRecord::timer, [&](Out& out) {
    out.text(timer.name).integer(timer.clock).integer(timer.deadline_ms);
  });
}

void append_exported_row(const Table& table, const store::Row& row, std::string* stream) {
  append_export_record(stream, ExportRecord::row, [&](Out& out) {
    decode_key(table, row.key, &out.natural(static_cast<uint16_t>(table.space)));
    clear_dropped_fields(table.row, row.value, &out);
  });
}

}  // namespace

ServiceExport::ServiceExport(const store::Tree& tree, const SessionKeys& open, int64_t cluster_ms)
    : now_ms_(cluster_ms + store::ImportState::of(tree).clock_offset_ms) {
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
  for (const auto& session : unended_sessions(tree, open))
    append_export_record(&prologue_, ExportRecord::session,
                         [&](Out& out) { out.natural(session.first.value).text(session.second); });
}

Result<ExportPage> ServiceExport::read(const store::Tree& tree, uint64_t offset,
                                       std::string_view key) const {
  if (offset < prologue_.size())
    return ExportPage{.bytes = prologue_.substr(offset, kExportPageBytes), .next_key = ""};
  RCS_ASSIGN(tables, read_schema(tree.get(store::kSchemaKey).value_or("")));
  ExportPage page;
  uint64_t visited_bytes = 0;
  const auto add_range = [&](std::string_view prefix, const Table* table) {
    if (page.next_key) return;
    tree.for_each_from(std::max(prefix, key), [&](const store::Row& row) {
      if (!row.key.starts_with(prefix)) return false;
      if (visited_bytes >= kExportPageBytes)
        page.next_key = row.key;
      else if (table != nullptr)
        append_exported_row(*table, row, &page.bytes);
      else
        append_exported_timer(row, &page.bytes);
      visited_bytes += kExportRecordHeadBytes + row.key.size() + row.value.size();
      return !page.next_key;
    });
  };
  add_range(task_prefix(store::TaskKind::timer), nullptr);
  for (const Table& table : tables)
    if (!table.is_dropped) add_range(store::key_in(table.space), &table);
  if (!page.next_key)
    append_export_record(&page.bytes, ExportRecord::end,
                         [&](Out& out) { out.integer(now_ms_).boolean(are_timers_paused(tree)); });
  return page;
}

}  // namespace raftcs::tables
