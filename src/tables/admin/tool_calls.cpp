// tool_calls.cpp: see tool_calls.hpp.
#include "tables/admin/tool_calls.hpp"

#include "tables/rows/tasks.hpp"
#include "tables/schema/schema.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {
namespace {

// Each field is at its own slot, and gets its default in the form that a caller would write.
void bind_to_itself(Type* type) {
  for (Type& part : type->parts) bind_to_itself(&part);
  set_slots(type->fields, type);
  for (size_t slot = 0; slot < type->fields.size(); ++slot) type->fields[slot].slot = slot;
  std::erase_if(type->fields, [](const Field& field) { return field.is_dropped; });
  for (Field& field : type->fields) {
    bind_to_itself(&field.type);
    if (!field.fallback) continue;
    Out out(&field.fallback.emplace());
    if (!from_stored(field.type, type->slot_defaults[field.slot], &out)) field.fallback.reset();
  }
  summarize(type);
}

}  // namespace

std::string_view tool_verb(std::string_view tool_call) {
  In in(tool_call.substr(kToolMark.size()));
  in.array();
  return in.text();
}

std::string_view tool_arguments(std::string_view tool_call) {
  In in(tool_call.substr(kToolMark.size()));
  in.array();
  in.text();
  return in.rest();
}

Result<std::vector<Table>> stored_tables(const store::Tree& tree) {
  return stored_tables(tree.get(store::kSchemaKey).value_or(""));
}

Result<std::vector<Table>> stored_tables(std::string_view schema) {
  RCS_ASSIGN(all, read_schema(schema));
  std::erase_if(all, [](const Table& table) { return table.is_dropped; });
  for (Table& table : all) bind_to_itself(&table.row);
  return all;
}

Result<const Table*> find_table(const std::vector<Table>& tables, std::string_view name) {
  for (const Table& table : tables)
    if (table.is_named(name)) return &table;
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no table '" + message_of(name, 200) + "'"};
}

uint64_t stored_row_count(const store::Tree& tree, const Table& table) {
  Overlay rows;
  rows.rebase(tree, 0);
  return count_rows(rows, table.space);
}

CallResult tool_count(uint64_t count, Bytes writes) {
  std::string reply;
  Out(&reply).natural(count);
  return {.reply = Bytes::adopt(std::move(reply)), .writes = std::move(writes)};
}

Status malformed_tool_call() {
  return {RAFTCS_ERR_MALFORMED, "the call is malformed; use the raftcs command of this release"};
}

CallResult tool_refusal(const Status& why, uint64_t number) {
  std::string reply;
  Out(&reply).array(2).natural(number).text(message_of(why.text(), 2000));
  return {.app_code = -why.code(), .reply = Bytes::adopt(std::move(reply))};
}

}  // namespace raftcs::tables
