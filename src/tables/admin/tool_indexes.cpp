// tool_indexes.cpp: see tool_indexes.hpp.
#include "tables/admin/tool_indexes.hpp"

#include <algorithm>

#include "tables/rows/index_build.hpp"
#include "tables/types/description.hpp"
#include "tables/types/index_fields.hpp"

namespace raftcs::tables {
namespace {

// The index has no types if the stored schema lacks its fields under those names.
ReadableIndex resolve_stored_index(const StoredIndex& stored, const std::vector<Table>& tables) {
  ReadableIndex found{
      .index = {.name = stored.name, .fields = stored.fields, .layout = stored.layout},
      .prefix = stored.prefix};
  const auto table = std::ranges::find(tables, stored.layout.table, &Table::space);
  if (table == tables.end()) return found;
  found.table = &*table;
  if (!resolve_index(*table, &found.index).is_ok() || !stored.serves(found.index))
    found.index.types.clear();
  return found;
}

// A pending index may have the name of the one that it is to replace, which comes first.
Result<const StoredIndex*> index_named(const IndexCatalog& catalog, std::string_view name) {
  for (const StoredIndex& index : catalog.all())
    if (index.name == name) return &index;
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "there is no index " + quoted_name(name) + "; see 'raftcs table list'"};
}

Result<CallResult> drop_index(IndexCatalog catalog, In* in) {
  const std::string_view name = in->text();
  const bool is_dry_run = (*in)->read_bool("");
  if (!(*in)->at_end()) return malformed_tool_call();
  RCS_ASSIGN(index, index_named(catalog, name));
  if (index->owner != StoredIndex::Owner::former)
    return Status(RAFTCS_ERR_BAD_STATE, "cannot drop index " + quoted_name(name) + ": the " +
                                            text_of(index->owner) +
                                            " code declares it. First deploy code without it");
  if (is_dry_run) return tool_count(1);
  catalog.remove_if(
      [prefix = index->prefix](const StoredIndex& each) { return each.prefix == prefix; });
  return tool_count(1, catalog.writes());
}

bool reads_dropped_field(const IndexColumn& column, const Type* type) {
  for (const IndexColumn::Step& step : column.steps) {
    if (type->kind == Type::Kind::optional) type = type->parts.data();
    if (step.slot < type->parts.size()) {
      type = &type->parts[step.slot];
      continue;
    }
    if (step.slot >= type->fields.size()) return false;
    if (type->fields[step.slot].is_dropped) return true;
    type = &type->fields[step.slot].type;
  }
  return false;
}

}  // namespace

void list_indexes(const store::Tree& tree, const std::vector<Table>& tables, Out* out) {
  const IndexCatalog catalog = IndexCatalog::of(tree);
  out->array(catalog.all().size());
  for (const StoredIndex& stored : catalog.all()) {
    const ReadableIndex found = resolve_stored_index(stored, tables);
    const BuildProgress progress = build_progress_of(tree, stored);
    out->map(10).text("name").text(stored.name);
    out->text("table").text(found.table != nullptr ? found.table->name : "");
    out->text("unique").boolean(stored.layout.is_unique);
    out->text("state").text(text_of(stored.state)).text("declared_by").text(text_of(stored.owner));
    out->text("rows_done").natural(progress.rows_done).text("rows").natural(progress.rows);
    out->text("failure").text(stored.failure).text("fields").array(stored.fields.size());
    for (const std::string& field : stored.fields) out->text(field);
    out->text("types").array(found.index.types.size());
    for (const Type& type : found.index.types) describe_with_formats(type, out);
  }
}

Result<ReadableIndex> find_ready_index(const store::OldTree& tree, const std::vector<Table>& tables,
                                       std::string_view name) {
  const IndexCatalog catalog(tree.get(kIndexCatalogKey).value_or(""));
  RCS_ASSIGN(stored, index_named(catalog, name));
  ReadableIndex found = resolve_stored_index(*stored, tables);
  if (stored->state != StoredIndex::State::ready)
    return Status(RAFTCS_ERR_BAD_STATE,
                  "index " + quoted_name(name) + " is not ready; see 'raftcs table list'");
  if (found.index.types.empty())
    return Status(RAFTCS_ERR_BAD_STATE, "the stored tables lack the fields of index " +
                                            quoted_name(name) +
                                            ". First deploy code that declares it");
  return found;
}

bool is_index_command(std::string_view verb) {
  return verb == "drop_index" || verb == "retry_indexes";
}

// Code that still needs a forgotten index starts its build again.
CallResult run_index_command(const store::Tree& applied, std::string_view tool_call) {
  IndexCatalog catalog = IndexCatalog::of(applied);
  if (tool_verb(tool_call) == "retry_indexes") {
    const size_t count = catalog.forget_failures();
    return tool_count(count, catalog.writes());
  }
  In in(tool_arguments(tool_call));
  Result<CallResult> dropped = drop_index(std::move(catalog), &in);
  return dropped ? std::move(*dropped) : tool_refusal(dropped.status());
}

bool covers_dropped_data(const IndexLayout& layout, const Table& table) {
  if (layout.table != table.space) return false;
  return table.is_dropped || std::ranges::any_of(layout.columns, [&](const IndexColumn& column) {
           return reads_dropped_field(column, &table.row);
         });
}

}  // namespace raftcs::tables
