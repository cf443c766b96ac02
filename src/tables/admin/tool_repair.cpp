// tool_repair.cpp: see tool_repair.hpp.
#include "tables/admin/tool_repair.hpp"

#include <algorithm>

#include "tables/rows/row_access.hpp"

namespace raftcs::tables {
namespace {

// `before` is canonical. A record keeps the fields that `given` omits, at any depth. Any other
// value is replaced. The caller checks the result against the type.
Status merge_given_fields(const Type& type, std::string_view before, std::string_view given,
                          Out* out) {
  if (type.kind == Type::Kind::optional && before != kNil)
    return merge_given_fields(type.parts[0], before, given, out);
  In changes(given);
  if (type.kind != Type::Kind::record || !changes.next_is_map()) {
    out->raw(given);
    return Status::ok();
  }
  std::vector<std::string_view> values(type.fields.size());
  for (uint32_t left = changes.map(); left > 0; --left) {
    const std::string_view name = changes.text();
    if (changes.failed()) return malformed_tool_call();
    const auto field = std::ranges::find_if(
        type.fields, [name](const Field& each) { return each.is_named(name); });
    if (field == type.fields.end())
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "there is no field " + quoted_name(name) + "; see 'raftcs table list'"};
    std::string_view& value = values[static_cast<size_t>(field - type.fields.begin())];
    if (!value.empty())
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "field '" + field->name + "' has two values; keep one of them"};
    value = changes.value();
  }
  In stored(before);
  out->map(stored.map());
  for (size_t i = 0; i < values.size(); ++i) {
    out->raw(stored.value());
    const std::string_view kept = stored.value();
    const Field& field = type.fields[i];
    if (values[i].empty())
      out->raw(kept);
    else
      RCS_TRY(merge_given_fields(field.type, kept, values[i], out)
                  .with_context("field '" + field.name + "'"));
  }
  return Status::ok();
}

struct RepairRequest {
  std::string_view table, key;
  bool is_dry_run = false;
  std::optional<std::string_view> fields{};  // nothing: the row is deleted
};

Result<CallResult> repair_row(const store::Tree& applied, const RepairRequest& request,
                              const Limits& limits) {
  RCS_ASSIGN(tables, stored_tables(applied));
  RCS_ASSIGN(table, find_table(tables, request.table));
  std::string key, before;
  RCS_TRY(canonicalize(table->key, request.key, &key).with_context("key"));
  RCS_ASSIGN(stored_key, encode_key(*table, key, KeyUse::whole));
  const std::optional<std::string_view> stored = applied.get(stored_key);
  if (!stored)
    return {RAFTCS_ERR_NOT_FOUND, "table '" + table->name + "' has no row with this key" +
                                      (request.fields ? ". To add a row, import it" : "")};
  RCS_TRY(append_row(*table, {stored_key, *stored}, Layout::by_name, &before));

  Overlay rows;
  rows.rebase(applied, 0);
  rows.begin(1);
  RowWriter writer(IndexWriter::Writer::import);
  writer.indexes.load(rows);
  if (request.fields) {
    std::string after;
    Out merged(&after);
    RCS_TRY(merge_given_fields(table->row, before, *request.fields, &merged));
    const RowWrite write{.stored_key = stored_key, .row = after, .source = Source::other};
    RCS_TRY(writer.put(*table, write, limits, &rows).status());
  } else {
    RCS_TRY(writer.erase(*table, stored_key, *stored, &rows));
  }
  RCS_ASSIGN(note, writer.indexes.finish(&rows));
  CallResult result{.reply = Bytes::adopt(std::move(before)), .growth_bytes = rows.growth_bytes()};
  ByteWriter writes;
  rows.commit(&writes);
  result.writes = writes.take_bytes();
  result.note = Bytes::adopt(std::move(note));
  return result;
}

}  // namespace

Repair run_repair(const store::Tree& applied, std::string_view tool_call, const Limits& limits) {
  In in(tool_arguments(tool_call));
  RepairRequest request{.table = in.text(), .key = in.value(), .is_dry_run = in->read_bool("")};
  if (tool_verb(tool_call) == "set") request.fields = in.value();
  if (in.failed() || !in->at_end()) return {tool_refusal(malformed_tool_call())};
  Result<CallResult> result = repair_row(applied, request, limits);
  return {result ? std::move(*result) : tool_refusal(result.status()), request.is_dry_run};
}

}  // namespace raftcs::tables
