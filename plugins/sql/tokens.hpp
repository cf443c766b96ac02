// tokens.hpp: a tokenizer that is just good enough to take an INSERT statement apart.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>

namespace sql {

// Words, names and signs of a statement, without blanks and comments.
class Tokens {
 public:
  explicit Tokens(std::string_view sql) : sql_(sql) { next(); }
  std::string_view now() const { return now_; }
  size_t begin() const { return at_ - now_.size(); }
  size_t end() const { return at_; }
  bool is(const char* word) const {
    return now_.size() == std::char_traits<char>::length(word) &&
           sqlite3_strnicmp(now_.data(), word, static_cast<int>(now_.size())) == 0;
  }
  bool skip(const char* word) {
    const bool found = is(word);
    if (found) next();
    return found;
  }
  void next() {
    while (at_ < sql_.size() && is_blank()) {
    }
    const size_t begin = at_;
    if (at_ < sql_.size()) {
      const char first = sql_[at_++];
      if (first == '\'' || first == '"' || first == '`' || first == '[')
        quoted(first == '[' ? ']' : first);
      else
        while (at_ < sql_.size() && is_letter(first) && is_letter(sql_[at_])) ++at_;
    }
    now_ = sql_.substr(begin, at_ - begin);
  }
  // The current name as it is in the schema.
  std::string name() const {
    if (now_.empty() || is_letter(now_[0])) return std::string(now_);
    std::string name;
    for (size_t i = 1; i + 1 < now_.size(); ++i) {
      name += now_[i];
      if (now_[i] == now_[0]) ++i;  // "a""b"
    }
    return name;
  }
  bool is_name() const {
    return !now_.empty() &&
           (is_letter(now_[0]) || now_[0] == '"' || now_[0] == '`' || now_[0] == '[');
  }
  // Skips from '(' past its ')'. Returns false if there is none.
  bool skip_parentheses() {
    if (!is("(")) return false;
    for (int depth = 0; !now_.empty(); next()) {
      if (is("(")) ++depth;
      if (is(")") && --depth == 0) return true;
    }
    return false;
  }

 private:
  static bool is_letter(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '$' || (c & 0x80) != 0;
  }
  void quoted(char end) {
    while (at_ < sql_.size()) {
      if (sql_[at_++] != end) continue;
      if (end == ']' || at_ == sql_.size() || sql_[at_] != end) return;
      ++at_;
    }
  }
  // Skips whitespace or a comment, and returns whether there was any.
  bool is_blank() {
    const std::string_view rest = sql_.substr(at_);
    if (rest.find_first_of(" \t\r\n\f") == 0) return ++at_, true;
    const std::string_view end = rest.starts_with("--") ? "\n" : rest.starts_with("/*") ? "*/" : "";
    if (end.empty()) return false;
    const size_t found = rest.find(end, 2);
    at_ = found == std::string_view::npos ? sql_.size() : at_ + found + end.size();
    return true;
  }

  std::string_view sql_, now_;
  size_t at_ = 0;
};

}  // namespace sql
