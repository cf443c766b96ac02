// tool_drop.cpp: see tool_drop.hpp.
#include "tables/admin/tool_drop.hpp"

#include <algorithm>

#include "tables/admin/tool_indexes.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/schema/schema.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/schema/stored_schema.hpp"

namespace raftcs::tables {
namespace {

// A dropped field's default only helps to recognize older code, which is not worth more room.
constexpr size_t kDroppedDefaultBytesMax = 64;

struct DropRequest {
  std::string_view table;
  std::optional<std::string_view> path{};
  bool is_dry_run = false;

  std::string label() const {
    return (path ? "field " + quoted_name(*path) + " of table " : "table ") + quoted_name(table);
  }
};

struct DroppedFields {
  size_t count = 0;  // the records of one tuple can have fields of the same name
  bool is_declared = false;
};

// A path has only the names of fields, and passes through containers. `code` is the same type in
// the bound code, or null if that lacks it.
void drop_fields(Type* stored, const Type* code, std::string_view path, DroppedFields* dropped) {
  for (size_t i = 0; i < stored->parts.size(); ++i)
    drop_fields(&stored->parts[i], code != nullptr ? &code->parts[i] : nullptr, path, dropped);
  const std::string_view name = path.substr(0, path.find('.'));
  const auto field = std::ranges::find_if(
      stored->fields, [name](const Field& each) { return each.is_named(name); });
  if (field == stored->fields.end()) return;
  const Type* declared = nullptr;
  if (code != nullptr)
    for (const Field& each : code->fields)
      if (field->is_named(each.name)) declared = &each.type;
  std::optional<std::string>& fallback = field->fallback;
  if (name.size() == path.size()) {
    field->is_dropped = true;
    if (fallback && fallback->size() > kDroppedDefaultBytesMax) fallback.reset();
    ++dropped->count;
    dropped->is_declared |= declared != nullptr;
    return;
  }
  drop_fields(&field->type, declared, path.substr(name.size() + 1), dropped);
  if (!fallback) return;
  // A swept value that was equal to the default must stay so.
  std::string cleared;
  Out out(&cleared);
  clear_dropped_fields(field->type, *fallback, &out);
  fallback = std::move(cleared);
}

Status mark_dropped(Table* stored, const Definition& code, const DropRequest& request) {
  const auto table = std::ranges::find(code.tables, stored->space, &Table::space);
  bool is_declared = table != code.tables.end();
  if (request.path) {
    DroppedFields dropped;
    drop_fields(&stored->row, is_declared ? &table->row : nullptr, *request.path, &dropped);
    if (dropped.count == 0)
      return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no such field; see 'raftcs table list'"};
    is_declared = dropped.is_declared;
  } else {
    stored->is_dropped = true;
  }
  if (!is_declared) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, "the active code declares it. First deploy code without it"};
}

Result<CallResult> drop_result(const store::Tree& applied, const DropRequest& request,
                               const DropConditions& conditions) {
  if (conditions.code == nullptr)
    return Status(RAFTCS_ERR_BAD_STATE,
                  "the leader does not run the service's code, which may still use it. See "
                  "'raftcs status'");
  const std::string_view before = applied.get(store::kSchemaKey).value_or("");
  Definition code = *conditions.code;
  RCS_ASSIGN(bound, bind(before, &code));
  RCS_ASSIGN(tables, read_schema(bound));
  const auto table =
      std::ranges::find_if(tables, [&](const Table& each) { return each.is_named(request.table); });
  if (table == tables.end())
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "there is no such table; see 'raftcs table list'");
  RCS_TRY(mark_dropped(&*table, code, request));
  RCS_ASSIGN(after, write_schema(tables, before, conditions.limits.transaction_bytes));
  RCS_TRY(tables::bind(after, &code).status());  // a drop must not stop the service
  std::string reply;
  Out(&reply).natural(stored_row_count(applied, *table));
  CallResult result{.reply = Bytes::adopt(std::move(reply))};
  if (request.is_dry_run) return result;
  ByteWriter writes;
  store::append_write(&writes, store::kSchemaKey, after);
  start_sweep(store::key_in(table->space), &writes);
  IndexCatalog indexes = IndexCatalog::of(applied);
  indexes.remove_if(
      [&](const StoredIndex& each) { return covers_dropped_data(each.layout, *table); });
  const Bytes of_indexes = indexes.writes();
  writes.raw(of_indexes.data(), of_indexes.size());
  result.writes = writes.take_bytes();
  result.note = Bytes::adopt("an admin drops " + request.label());
  return result;
}

}  // namespace

CallResult run_drop(const store::Tree& applied, std::string_view tool_call,
                    const DropConditions& conditions) {
  In in(tool_call.substr(kToolMark.size()));
  in.array();
  in.text();
  DropRequest request{.table = in.text()};
  if (!in->take_nil()) request.path = in.text();
  request.is_dry_run = in->read_bool("");
  if (in.failed() || !in->at_end()) return tool_refusal(malformed_tool_call());
  Result<CallResult> result = drop_result(applied, request, conditions);
  if (result) return std::move(*result);
  return tool_refusal(result.status().with_context("cannot drop " + request.label()));
}

}  // namespace raftcs::tables
