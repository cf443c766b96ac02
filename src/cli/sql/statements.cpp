// statements.cpp: see statements.hpp.
#include "cli/sql/statements.hpp"

#include <strings.h>

#include <algorithm>
#include <memory>

#include "raftcs_sql.h"
#include "tools/common/api.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"

namespace tools {

namespace {

raftcs_sql_text_t first_of(std::string_view text) {
  raftcs_sql_text_t found = {};
  found.struct_size = sizeof found;
  const raftcs_status_t status = raftcs_sql_first_statement(text.data(), text.size(), &found);
  if (status != RAFTCS_OK) throw Failure(kFailed, describe(status));
  return found;
}

std::string name_in(const raftcs_sql_text_t& found) {
  std::string name(found.name, found.name_len);
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return name;
}

StatementKind kind_of(const raftcs_sql_text_t& found) {
  if (busy_timeout_ms_of({found.text, found.text_len})) return StatementKind::kSetting;
  switch (found.kind) {
    case RAFTCS_SQL_KIND_QUERY:
      return StatementKind::kQuery;
    case RAFTCS_SQL_KIND_SETTING:
      return StatementKind::kSetting;
    case RAFTCS_SQL_KIND_BEGIN:
    case RAFTCS_SQL_KIND_BEGIN_LOCKED:
      return StatementKind::kBegin;
    case RAFTCS_SQL_KIND_COMMIT:
      return StatementKind::kCommit;
    case RAFTCS_SQL_KIND_ROLLBACK:
      return StatementKind::kRollback;
    default:  // savepoints, too
      return StatementKind::kCommand;
  }
}

}  // namespace

Script split_statements(std::string_view text) {
  Script script;
  const char* counted = text.data();
  size_t line = 1;
  for (std::string_view rest = text;;) {
    const raftcs_sql_text_t found = first_of(rest);
    if (found.text_len == 0) return script;
    line += static_cast<size_t>(std::count(counted, found.text, '\n'));
    counted = found.text;
    Statement one{{found.text, found.text_len}, line, kind_of(found)};
    if (found.is_complete == 0) {
      script.rest = std::move(one);
      return script;
    }
    script.statements.push_back(std::move(one));
    rest.remove_prefix(found.behind);
  }
}

StatementKind kind_of_statement(std::string_view statement) { return kind_of(first_of(statement)); }

// The library does the parsing: this is the only PRAGMA that its protocol answers locally with a
// row.
std::optional<int32_t> busy_timeout_ms_of(std::string_view statement) {
  constexpr std::string_view kPragma = "pragma";
  if (statement.size() < kPragma.size() ||
      strncasecmp(statement.data(), kPragma.data(), kPragma.size()) != 0 ||
      first_of(statement).kind != RAFTCS_SQL_KIND_COMMAND)
    return std::nullopt;
  std::string packed;
  put_array(packed, 1);
  put_array(packed, 2);
  put_text(packed, statement);
  put_array(packed, 0);
  raftcs_sql_protocol_t* protocol = nullptr;
  raftcs_status_t status = raftcs_sql_protocol_create(nullptr, &protocol);
  const std::unique_ptr<raftcs_sql_protocol_t, decltype(&raftcs_sql_protocol_destroy)> owner(
      protocol, raftcs_sql_protocol_destroy);
  raftcs_sql_turn_t turn = {};
  turn.struct_size = sizeof turn;
  if (status == RAFTCS_OK)
    status = raftcs_sql_protocol_run(protocol, packed.data(), packed.size(), &turn);
  if (status != RAFTCS_OK) throw Failure(kFailed, describe(status));
  if (turn.next != RAFTCS_SQL_NEXT_DONE || turn.code != RAFTCS_SQL_OK) return std::nullopt;
  const auto result = json_of_msgpack({static_cast<const char*>(turn.data), turn.data_len});
  return result.value().at(1).at(0).at(0).get<int32_t>();  // [columns, rows, ...]
}

std::string setting_of(std::string_view statement) {
  if (busy_timeout_ms_of(statement)) return "busy_timeout";
  const raftcs_sql_text_t found = first_of(statement);
  if (found.kind != RAFTCS_SQL_KIND_SETTING) return {};
  return name_in(found);
}

bool is_about_savepoint(std::string_view statement) {
  const auto kind = first_of(statement).kind;
  return kind == RAFTCS_SQL_KIND_SAVEPOINT || kind == RAFTCS_SQL_KIND_RELEASE ||
         kind == RAFTCS_SQL_KIND_ROLLBACK_TO;
}

bool makes_table_of_sqlite(std::string_view statement) {
  return statement.starts_with("CREATE TABLE sqlite_sequence(") ||
         statement.starts_with("CREATE TABLE sqlite_stat");
}

std::string quoted_name(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) out += c == '"' ? "\"\"" : std::string(1, c);
  return out + '"';
}

}  // namespace tools
