// definition.hpp: what the code of a table service declares: its tables and methods.
//
// The text has one declaration on each line (docs/extend/table-interface.md). The stored schema is
// the same text, with only tables and the additions of stored_schema.hpp.
#pragma once

#include <string>
#include <vector>

#include "raftcs_tables.h"
#include "table_store/layout.hpp"
#include "tables/types/index_layout.hpp"
#include "tables/types/type.hpp"

namespace raftcs::tables {

struct Table {
  std::string name;
  Type key{}, row{};
  store::Space space{};              // set by bind()
  bool has_unknown_choices = false;  // set by bind(): the code lacks a stored enum value
  Type schema_row{};  // set by bind() if `row.has_unknown`: the type with all stored fields
  std::vector<std::string> other_names{};
  bool skips_unreadable = false;  // scans pass over rows with an enum value that the code lacks
  bool is_dropped = false;        // only in a stored schema, where it keeps its space

  bool is_named(std::string_view wanted) const;  // a dropped table has given up its names
};

struct TableIndex {
  std::string name;
  std::string table_name{};
  std::vector<std::string> fields{};  // their paths
  // Set by index_fields.hpp.
  uint32_t table = 0;         // its place among the tables of the code
  std::vector<Type> types{};  // of the fields
  IndexLayout layout{};
};

struct Method {
  enum class Kind : uint8_t { command, query, timer, session_start, session_end, task };
  Kind kind = Kind::command;
  std::string name{};
  std::vector<Field> arguments{};
  Type result{};
  std::string doc{};
  bool is_subscription = false;  // a command that the role `read` may send
  int64_t period_ms = 0;         // of a periodic task
  std::string task_signature{};  // stored with each of its calls, so that other code can adapt them
};

struct Definition {
  std::vector<Table> tables;
  std::vector<Method> methods;
  std::string doc{};
  std::vector<std::string> warnings{};
  std::vector<std::string> hazards{};  // set by bind(): how this code would misread stored rows
  bool loads_files = false;            // RAFTCS_TABLES_LOADS_FILES
  bool has_old_binding = false;        // its struct is too short to report `loads_files`
  std::vector<TableIndex> indexes{};   // methods number them after the tables

  const Method* find(Method::Kind kind, std::string_view name = {}) const;
  bool is_subscription(std::string_view name) const {
    const Method* method = find(Method::Kind::command, name);
    return method != nullptr && method->is_subscription;
  }
  bool has_hooks() const {
    return find(Method::Kind::session_start) != nullptr ||
           find(Method::Kind::session_end) != nullptr;
  }
};

Result<Definition> parse_definition(std::string_view text);
// The name and the values of a push, which are declared as those of a method: "NAME(ARGUMENTS)".
Result<Method> parse_message(std::string_view declaration);
bool is_key_type(const Type& type);
// A type without parts, or the outline of one with parts, such as "list".
std::optional<Type> type_named(std::string_view name);
// The defaults of a stored schema are in their stored form, so they are not checked.
Result<std::vector<Table>> parse_schema(std::string_view text, std::string* doc = nullptr);

// The service of a type with RAFTCS_SM_TABLES. Null for any other type, and for the stand-in of a
// type that another process has loaded.
const raftcs_table_service_t* service_of(const raftcs_sm_type_t& type);
std::string definition_text(const raftcs_table_service_t& service);
uint32_t timeout_ms_of(const raftcs_table_service_t& service);
Status check_service(const raftcs_table_service_t& service);

}  // namespace raftcs::tables
