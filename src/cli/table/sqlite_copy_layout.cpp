// sqlite_copy_layout.cpp: see sqlite_copy_layout.hpp.
#include "cli/table/sqlite_copy_layout.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "tools/common/value_input.hpp"

namespace tools {
namespace {

// SQLite ignores the case of ASCII letters in names.
class SqliteNames {
 public:
  static std::string folded(std::string name) {
    for (char& c : name)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return name;
  }

  // Each name that is free stays as it is. The others get underscores, in their order.
  std::vector<std::string> take(std::vector<std::string> names) {
    std::vector<std::string*> clashing;
    for (std::string& name : names)
      if (!taken_.insert(folded(name)).second) clashing.push_back(&name);
    for (std::string* name : clashing)
      while (!taken_.insert(folded(*name)).second) *name += '_';
    return names;
  }

 private:
  std::set<std::string> taken_;
};

// A column's type makes SQLite convert values. An INTEGER one would round the digits of a number
// above its range, so such a column has no type.
std::string sqlite_column_type(const ValueType& declared) {
  using Kind = ValueType::Kind;
  const ValueType& type = without_optional(declared);
  if (type.kind == Kind::integer && type.max > INT64_MAX) return "";
  if (type.kind == Kind::integer || type.kind == Kind::boolean) return " INTEGER";
  if (type.kind == Kind::real) return " REAL";
  return type.kind == Kind::bytes ? " BLOB" : " TEXT";
}

void name_columns(std::vector<CopiedColumn>* columns, SqliteNames* names, CopiedTable* table) {
  std::vector<std::string> wanted;
  wanted.reserve(columns->size());
  for (const CopiedColumn& column : *columns) wanted.push_back(column.name);
  const std::vector<std::string> given = names->take(wanted);
  for (size_t i = 0; i < given.size(); ++i) {
    (*columns)[i].name = given[i];
    if (given[i] != wanted[i])
      table->notes.push_back("table " + table->name + " has two columns named " + wanted[i] +
                             ", so the " + (columns == &table->key ? "row's key" : "later field") +
                             " is in " + given[i]);
  }
}

CopiedTable copied_table(const std::set<std::string>& taken, const StoredTable& stored,
                         const std::string& name) {
  const FieldPath path(stored);
  CopiedTable table{.source = stored.name, .name = name};
  if (name != stored.name)
    table.notes.push_back("SQLite cannot use the name of table " + stored.name + ", so it is " +
                          name);
  table.has_fields = has_named_fields(stored.row);
  if (table.has_fields) {
    for (size_t i = 0; i < stored.row.parts.size(); ++i)
      if (const ValueType& field = stored.row.parts[i]; path.below(field).is_in(taken))
        table.values.push_back({field.name, field, i});
  } else if (stored.row.kind != ValueType::Kind::nil) {
    table.values.push_back({"value", stored.row});
  }
  for (CopiedColumn& column : table.values)
    column.is_narrowed =
        keep_only_fields(taken, table.has_fields ? path.below(column.type) : path, &column.type);
  table.has_tuple_key = stored.key.format == "tuple";
  if (table.has_tuple_key)
    for (const ValueType& element : stored.key.parts)
      table.key.push_back({"key_" + std::to_string(table.key.size()), element});
  else
    table.key.push_back({"key", stored.key});
  SqliteNames names;
  name_columns(&table.values, &names, &table);
  name_columns(&table.key, &names, &table);
  return table;
}

template <class Text>
std::string for_columns(const std::vector<CopiedColumn>& columns, std::string_view separator,
                        const Text& text) {
  std::vector<std::string> parts;
  parts.reserve(columns.size());
  for (const CopiedColumn& column : columns)
    parts.push_back(text(sqlite_identifier(column.name), column.type));
  return join(parts, separator);
}

std::string column_names(const std::vector<CopiedColumn>& columns) {
  return for_columns(columns, ", ", [](const std::string& name, const ValueType&) { return name; });
}

// Compares the columns with, or sets them to, the parameters after the first `skipped` ones.
std::string equal_to_parameters(const std::vector<CopiedColumn>& columns,
                                std::string_view separator, size_t skipped = 0) {
  return for_columns(columns, separator, [&skipped](const std::string& name, const ValueType&) {
    return name + " = ?" + std::to_string(++skipped);
  });
}

std::vector<CopiedColumn> all_columns(const CopiedTable& table) {
  std::vector<CopiedColumn> all = table.key;
  all.insert(all.end(), table.values.begin(), table.values.end());
  return all;
}

}  // namespace

std::string sqlite_identifier(const std::string& name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::string CopiedTable::create_statement() const {
  const auto declare = [](const std::string& column, const ValueType& type) {
    return column + sqlite_column_type(type);
  };
  return "CREATE TABLE " + sqlite_identifier(name) + " (" +
         for_columns(all_columns(*this), ", ", declare) + ", PRIMARY KEY (" + column_names(key) +
         "))";
}

// No statement has a conflict clause, because that would override those in the user's triggers.
std::string CopiedTable::insert_statement() const {
  const auto parameter = [](const std::string&, const ValueType&) { return std::string("?"); };
  const std::string table = sqlite_identifier(name);
  const std::string parameters = for_columns(all_columns(*this), ", ", parameter);
  if (!values.empty()) return "INSERT INTO " + table + " VALUES (" + parameters + ")";
  return "INSERT INTO " + table + " SELECT " + parameters + " WHERE NOT EXISTS (SELECT 1 FROM " +
         table + " WHERE " + equal_to_parameters(key, " AND ") + ")";
}

std::string CopiedTable::update_statement() const {
  return "UPDATE " + sqlite_identifier(name) + " SET " +
         equal_to_parameters(values, ", ", key.size()) + " WHERE " +
         equal_to_parameters(key, " AND ");
}

std::string CopiedTable::erase_statement() const {
  return "DELETE FROM " + sqlite_identifier(name) + " WHERE " + equal_to_parameters(key, " AND ");
}

std::vector<CopiedTable> copied_tables(const TableListing& listing,
                                       const std::set<std::string>& taken) {
  std::vector<const StoredTable*> sources;
  std::vector<std::string> wanted{"raftcs_copy"};
  for (const StoredTable& table : listing.tables) {
    if (!FieldPath(table).is_in(taken)) continue;
    sources.push_back(&table);
    wanted.push_back(SqliteNames::folded(table.name).starts_with("sqlite_") ? "_" + table.name
                                                                            : table.name);
  }
  const std::vector<std::string> names = SqliteNames().take(std::move(wanted));
  std::vector<CopiedTable> tables;
  tables.reserve(sources.size());
  for (const StoredTable* table : sources)
    tables.push_back(copied_table(taken, *table, names[tables.size() + 1]));
  return tables;
}

}  // namespace tools
