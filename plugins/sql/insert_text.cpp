// insert_text.cpp: see insert_text.hpp.
#include "insert_text.hpp"

#include <algorithm>

#include "statement.hpp"
#include "tokens.hpp"

namespace sql {
namespace {

// Nothing for a schema other than main, which SQLite refuses.
std::string read_table_name(Tokens& at) {
  std::string name = at.name();
  at.next();
  if (!at.skip(".")) return name;
  name = sqlite3_stricmp(name.c_str(), "main") == 0 ? at.name() : "";
  at.next();
  return name;
}

bool read_row(std::string_view sql, Tokens& at, std::vector<std::string_view>* values) {
  if (!at.skip("(")) return false;
  do {
    const size_t begin = at.begin();
    size_t end = begin;
    // A function accepts these as its argument, but VALUES does not.
    if (at.is("distinct") || at.is("all")) return false;
    for (; !at.is(",") && !at.is(")"); at.next()) {
      if (at.now().empty() || (at.is("(") && !at.skip_parentheses())) return false;
      end = at.end();
    }
    if (end == begin) return false;
    values->push_back(sql.substr(begin, end - begin));
  } while (at.skip(","));
  return at.skip(")");
}

}  // namespace

std::vector<std::string> insert_targets(std::string_view sql) {
  std::vector<std::string> names;
  for (Tokens at(sql); !at.now().empty();)
    at.skip("into") ? names.push_back(read_table_name(at)) : at.next();
  return names;
}

std::string plain_insert_target(std::string_view sql) {
  std::string name;
  for (Tokens at(sql); !at.now().empty();) {
    if (at.is("update")) return "";
    if (at.skip("into"))
      name = read_table_name(at);
    else
      at.next();
  }
  return name;
}

std::string_view first_change(std::string_view sql) {
  Tokens at(sql);
  while (at.skip(";")) {
  }
  if (!at.is("insert") && !at.is("replace") && !at.is("update") && !at.is("delete") &&
      !at.is("with"))
    return {};
  while (!at.now().empty() && !at.is(";")) at.next();
  return sql.substr(0, at.begin());
}

std::optional<InsertText> InsertText::parse(std::string_view sql) {
  Tokens at(sql);
  while (at.skip(";")) {
  }
  if (!at.skip("replace") && !at.skip("insert")) return std::nullopt;
  if (at.skip("or")) at.next();
  if (!at.skip("into")) return std::nullopt;
  InsertText out;
  out.table_ = read_table_name(at);
  if (at.skip("as")) at.next();
  out.head_ = sql.substr(0, at.begin());
  if (at.skip("(")) {
    do {
      if (!at.is_name()) return std::nullopt;
      out.columns_.push_back(at.name());
      at.next();
    } while (at.skip(","));
    if (!at.skip(")")) return std::nullopt;
  }
  const bool has_defaults = at.skip("default");
  if (!at.skip("values")) return std::nullopt;
  do {
    const size_t before = out.values_.size();
    if (!has_defaults && !read_row(sql, at, &out.values_)) return std::nullopt;
    if (out.rows_++ == 0) out.width_ = out.values_.size();
    if (out.values_.size() - before != out.width_) return std::nullopt;
  } while (!has_defaults && at.skip(","));
  const bool is_upsert = at.is("on") && !has_defaults;
  if (!at.now().empty() && !at.is(";") && !is_upsert && !at.is("returning")) return std::nullopt;
  out.tail_ = sql.substr(at.begin());
  return out;
}

bool InsertText::resolve(const std::vector<std::string>& columns, const std::string& id) {
  if (columns_.empty() && width_ > 0) columns_ = columns;
  if (columns_.size() != width_) return false;
  id_at_ = width_;
  for (size_t i = 0; i < width_; ++i) {
    const auto is = [&](const std::string& name) {
      return sqlite3_stricmp(columns_[i].c_str(), name.c_str()) == 0;
    };
    const bool is_alias = (is("rowid") || is("oid") || is("_rowid_")) &&
                          std::none_of(columns.begin(), columns.end(), is);
    if (is(id) || is_alias) id_at_ = i;
  }
  if (id_at_ == width_) columns_.push_back(id);
  return true;
}

std::string InsertText::rewritten() const {
  std::string sql(head_);
  for (size_t i = 0; i < columns_.size(); ++i) (sql += i == 0 ? '(' : ',') += quoted(columns_[i]);
  sql += ") values ";
  auto next = values_.begin();
  for (int64_t row = 0; row < rows_; ++row) {
    for (size_t i = 0; i < columns_.size(); ++i) {
      sql += i == 0 ? '(' : ',';
      if (i == id_at_) (sql += kRowIdFunction) += '(';
      sql += i < width_ ? *next++ : "null";
      if (i == id_at_) sql += ')';
    }
    sql += row + 1 < rows_ ? ")," : ") ";
  }
  return sql.append(tail_);
}

}  // namespace sql
