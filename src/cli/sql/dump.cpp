// dump.cpp: see dump.hpp.
#include "cli/sql/dump.hpp"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cli/sql/sql_output.hpp"
#include "cli/sql/sql_service.hpp"
#include "tools/common/packing.hpp"

namespace tools {

namespace {

// The service creates sqlite_sequence itself, and does not support sqlite_stat4.
bool is_needless(const Statement& one) {
  for (const std::string_view begin :
       {"PRAGMA writable_schema", "CREATE TABLE IF NOT EXISTS sqlite_sequence(",
        "INSERT INTO sqlite_stat4 "})
    if (one.text.starts_with(begin)) return true;
  if (strcasecmp(one.text.c_str(), "vacuum") == 0) return true;
  return one.kind == StatementKind::kBegin || one.kind == StatementKind::kCommit;
}

// Returns the offset after the quoted string or name at `begin`. A doubled quote does not end it.
size_t end_of_quoted(std::string_view sql, size_t begin) {
  const char quote = sql[begin];
  size_t at = begin;
  do {
    at = std::min(sql.find(quote, at + 1), sql.size() - 1) + 1;
  } while (at < sql.size() && sql[at] == quote);
  return at;
}

// Decodes a dump's escapes for control characters and the backslash. Returns nullopt if the text
// has any other escape.
std::optional<std::string> unescaped(std::string_view text) {
  std::string out;
  for (size_t at = 0; (at = text.find('\\')) != std::string_view::npos;) {
    out += text.substr(0, at);
    text.remove_prefix(at);
    const bool is_doubled = text.starts_with("\\\\");
    int code = '\\';
    if (!is_doubled && (text.size() < 6 || text[1] != 'u' ||
                        std::from_chars(&text[2], &text[2] + 4, code, 16).ptr != &text[2] + 4 ||
                        code < 1 || code >= ' '))
      return std::nullopt;
    out += static_cast<char>(code);
    text.remove_prefix(is_doubled ? 2 : 6);
  }
  return out += text;
}

// Replaces calls such as unistr('a\u000ab') with plain string literals.
std::string without_unistr(std::string_view sql) {
  constexpr std::string_view kCall = "unistr(";
  std::string out;
  for (size_t at = 0; (at = sql.find_first_of("'\"")) != std::string_view::npos;) {
    const size_t end = end_of_quoted(sql, at);
    const bool is_call = sql.substr(0, at).ends_with(kCall) && sql.substr(end).starts_with(')');
    const auto plain = is_call ? unescaped(sql.substr(at, end - at)) : std::nullopt;
    out += sql.substr(0, plain ? at - kCall.size() : end);
    if (plain) out += *plain;
    sql.remove_prefix(plain ? end + 1 : end);
  }
  return out += sql;
}

// Returns the offset after the literal, quoted name, comment or single character at `at`.
size_t end_of_token(std::string_view sql, size_t at) {
  const std::string_view rest = sql.substr(at);
  if (rest.starts_with("X'") || rest.starts_with("x'")) return end_of_quoted(sql, at + 1);
  if (rest[0] == '\'' || rest[0] == '"' || rest[0] == '`') return end_of_quoted(sql, at);
  constexpr std::pair<std::string_view, std::string_view> kPairs[] = {
      {"[", "]"}, {"--", "\n"}, {"/*", "*/"}};
  for (const auto& [open, close] : kPairs)
    if (rest.starts_with(open))
      return std::min(sql.find(close, at + open.size()), sql.size() - close.size()) + close.size();
  return at + 1;
}

std::optional<std::string> bytes_of_literal(std::string_view token) {
  if (token.front() != '\'' || token.back() != '\'') return blob_of_literal(token);
  std::string bytes;
  for (size_t at = 1; at + 1 < token.size(); at += token[at] == '\'' ? 2 : 1) bytes += token[at];
  return bytes;
}

}  // namespace

bool has_virtual_table(const std::vector<Statement>& dump) {
  return std::any_of(dump.begin(), dump.end(), [](const Statement& one) {
    return one.text.starts_with("INSERT INTO sqlite_schema(") ||
           one.text.starts_with("INSERT INTO sqlite_master(");
  });
}

std::vector<Statement> for_the_service(std::vector<Statement> dump) {
  std::erase_if(dump, is_needless);
  for (Statement& one : dump)
    if (one.text.starts_with("INSERT ")) one.text = without_unistr(one.text);
  return dump;
}

std::vector<std::string> stage_literals(std::string& sql) {
  constexpr size_t kLongLiteralBytes = 1024, kLiteralPartBytes = 16 << 10;
  const auto begins = [&](const char* verb) { return strncasecmp(sql.c_str(), verb, 6) == 0; };
  if (!begins("insert") && !begins("replace") && !begins("update")) return {};
  const std::string table = "raftcs_literals";
  std::vector<std::string> staged{pack_sql("create table if not exists " + table +
                                           "(part integer primary key, bytes); delete from " +
                                           table)};
  std::string shorter;
  for (size_t at = 0, end = 0; at < sql.size(); at = end) {
    end = end_of_token(sql, at);
    const std::string_view token = std::string_view(sql).substr(at, end - at);
    const auto bytes = token.size() > kLongLiteralBytes ? bytes_of_literal(token) : std::nullopt;
    if (!bytes) {
      shorter += token;
      continue;
    }
    const size_t first = staged.size();  // parts are numbered from 1
    for (size_t from = 0; from < bytes->size(); from += kLiteralPartBytes) {
      std::string& packed = staged.emplace_back();
      put_array(packed, 2);
      put_text(packed, "insert into " + table + "(bytes) values(?)");
      put_array(packed, 1);
      put_blob(packed, std::string_view(*bytes).substr(from, kLiteralPartBytes));
    }
    shorter += "(select cast(group_concat(bytes, '') as " +
               std::string(token[0] == '\'' ? "text" : "blob") + ") from " + table +
               " where part between " + std::to_string(first) + " and " +
               std::to_string(staged.size() - 1) + ")";
  }
  if (staged.size() == 1) return {};
  sql = shorter + "; drop table " + table;
  return staged;
}

}  // namespace tools
