// dump.cpp: see dump.hpp.
#include "raftcs/sql/dump.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace tools {

namespace {

// The service makes the table of sequences by itself, and has no samples of indexes.
bool is_needless(const Statement& one) {
  for (const std::string_view begin :
       {"PRAGMA writable_schema", "CREATE TABLE IF NOT EXISTS sqlite_sequence(",
        "INSERT INTO sqlite_stat4 "})
    if (one.text.starts_with(begin)) return true;
  return one.kind == StatementKind::kBegin || one.kind == StatementKind::kCommit;
}

// Behind the text or name that begins there with a quote. A doubled quote is part of it.
size_t end_of_quoted(std::string_view sql, size_t begin) {
  const char quote = sql[begin];
  size_t at = begin;
  do {
    at = std::min(sql.find(quote, at + 1), sql.size() - 1) + 1;
  } while (at < sql.size() && sql[at] == quote);
  return at;
}

// A dump escapes control characters and the backslash. Nothing: this has other escapes.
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

// unistr('a\u000ab') is as the text with the line break in it.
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

}  // namespace tools
