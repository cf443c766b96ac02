// statements.cpp: see statements.hpp.
#include "sql/statements.hpp"

#include <algorithm>
#include <charconv>
#include <initializer_list>

namespace raftcs::sql {
namespace {

bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
char small(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }
bool is_in_word(char c) {
  return (small(c) >= 'a' && small(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '$' ||
         static_cast<unsigned char>(c) >= 0x80;
}

// Yields words, quoted strings and single characters, and skips blanks and comments.
class Tokens {
 public:
  explicit Tokens(std::string_view text) : text_(text) {}

  // False at the end.
  bool next() {
    skip_blanks();
    begin_ = at_;
    if (at_ == text_.size()) return false;
    const char c = text_[at_];
    if (text_.substr(at_, 2) == "/*") {
      at_ = text_.size();  // an unterminated comment: the statement is incomplete
    } else if (is_in_word(c)) {
      while (at_ < text_.size() && is_in_word(text_[at_])) ++at_;
    } else {
      const bool is_quote = c == '\'' || c == '"' || c == '`' || c == '[';
      at_ = is_quote ? behind(c == '[' ? "]" : std::string_view(&text_[at_], 1), at_ + 1) : at_ + 1;
      while (is_quote && c != '[' && at_ < text_.size() && text_[at_] == c)  // a doubled quote
        at_ = behind(text_.substr(at_, 1), at_ + 1);
    }
    return true;
  }

  size_t begin() const { return begin_; }
  size_t end() const { return at_; }
  bool is(char c) const { return at_ == begin_ + 1 && text_[begin_] == c; }
  bool is(std::string_view word) const {
    return at_ - begin_ == word.size() &&
           std::equal(word.begin(), word.end(), text_.begin() + static_cast<std::ptrdiff_t>(begin_),
                      [](char a, char b) { return a == small(b); });
  }
  bool is_any(std::initializer_list<std::string_view> words) const {
    return std::any_of(words.begin(), words.end(), [&](std::string_view word) { return is(word); });
  }
  std::string_view name() const {
    const std::string_view found = text_.substr(begin_, at_ - begin_);
    const bool is_quoted = found.size() > 1 && !is_in_word(found[0]);
    return is_quoted ? found.substr(1, found.size() - 2) : found;
  }

 private:
  size_t behind(std::string_view mark, size_t from) const {
    const size_t found = text_.find(mark, from);
    return found == std::string_view::npos ? text_.size() : found + mark.size();
  }
  void skip_blanks() {
    while (at_ < text_.size()) {
      if (is_blank(text_[at_]))
        ++at_;
      else if (text_.substr(at_, 3) == "\xef\xbb\xbf")  // a byte order mark, as in SQLite
        at_ += 3;
      else if (text_.substr(at_, 2) == "--")
        at_ = behind("\n", at_);
      else if (text_.substr(at_, 2) == "/*" && text_.find("*/", at_ + 2) != text_.npos)
        at_ = behind("*/", at_ + 2);
      else
        return;
    }
  }

  std::string_view text_;
  size_t begin_ = 0;
  size_t at_ = 0;
};

// Finds the end of a statement. CREATE TRIGGER continues until "; END ;".
class StatementEnd {
 public:
  // True when the token, a semicolon, ends the statement.
  bool add(const Tokens& token) {
    if (!token.is(';')) {
      place_ = after(token);
      return false;
    }
    if (place_ == Place::kTrigger || place_ == Place::kSemicolon) {
      place_ = Place::kSemicolon;
      return false;
    }
    return true;
  }

 private:
  enum class Place { kBegin, kPlain, kExplain, kCreate, kTrigger, kSemicolon, kEnd };

  Place after(const Tokens& token) const {
    switch (place_) {
      case Place::kBegin:
        if (token.is("explain")) return Place::kExplain;
        return token.is("create") ? Place::kCreate : Place::kPlain;
      case Place::kExplain:  // also EXPLAIN QUERY PLAN
        return token.is("create") ? Place::kCreate : Place::kExplain;
      case Place::kCreate:
        if (token.is_any({"temp", "temporary"})) return Place::kCreate;
        return token.is("trigger") ? Place::kTrigger : Place::kPlain;
      case Place::kSemicolon:
        return token.is("end") ? Place::kEnd : Place::kTrigger;
      case Place::kTrigger:
      case Place::kEnd:
        return Place::kTrigger;
      case Place::kPlain:
        break;
    }
    return Place::kPlain;
  }

  Place place_ = Place::kBegin;
};

// Classifies a WITH statement by its first verb outside parentheses.
Kind kind_after_with(Tokens& tokens) {
  for (int depth = 0; tokens.next();) {
    if (tokens.is('(')) ++depth;
    if (tokens.is(')')) --depth;
    if (depth != 0) continue;
    if (tokens.is_any({"select", "values"})) return Kind::kQuery;
    if (tokens.is_any({"insert", "replace", "update", "delete"})) break;
  }
  return Kind::kCommand;
}

// `tokens` is at the sign before the value. Anything but a plain number is left to the service.
void read_busy_timeout(Tokens& tokens, Statement& statement) {
  if (!(tokens.is('=') || tokens.is('(')) || !tokens.next()) return;
  const std::string_view digits = tokens.name();
  int32_t ms = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), ms).ec != std::errc()) return;
  if (tokens.next() && (!tokens.is(')') || tokens.next())) return;
  statement.is_busy_timeout = true;
  statement.busy_timeout_ms = std::max(ms, 0);
}

// `tokens` is at the sign before the value. A connection would keep a malformed setting, and every
// later statement would fail with it.
bool is_one_value(Tokens& tokens) {
  const bool has_parentheses = tokens.is('(');
  if (!(has_parentheses || tokens.is('=')) || !tokens.next()) return false;
  if ((tokens.is('-') || tokens.is('+')) && !tokens.next()) return false;
  if (tokens.is('?') || (has_parentheses && !(tokens.next() && tokens.is(')')))) return false;
  return !tokens.next();
}

// PRAGMA [schema .] name [= value], or the value in parentheses
void read_pragma(Tokens& tokens, Statement& statement) {
  tokens.next();
  const std::string_view name = tokens.name();
  const auto is_any = [lower = folded(name)](std::initializer_list<std::string_view> names) {
    return std::find(names.begin(), names.end(), lower) != names.end();
  };
  const bool is_setting = is_any({"foreign_keys", "recursive_triggers", "legacy_alter_table",
                                  "ignore_check_constraints", "case_sensitive_like"});
  const bool only_asks =
      is_any({"table_info", "table_xinfo", "table_list", "index_list", "index_info", "index_xinfo",
              "foreign_key_list", "foreign_key_check", "integrity_check", "quick_check"});
  if (!tokens.next() || only_asks) {
    statement.is_busy_timeout = is_any({"busy_timeout"});
    statement.kind = Kind::kQuery;
  } else if (tokens.is('.')) {
    read_pragma(tokens, statement);
  } else if (is_any({"busy_timeout"})) {
    read_busy_timeout(tokens, statement);
  } else if (is_setting && is_one_value(tokens)) {
    statement.kind = Kind::kSetting;
    statement.name = name;
  }
}

// [SAVEPOINT] name
void read_savepoint(Tokens& tokens, Statement& statement) {
  if (!tokens.next()) return;
  statement.name = tokens.name();
  if (tokens.is("savepoint") && tokens.next()) statement.name = tokens.name();
}

void read_kind(Statement& statement) {
  Tokens tokens(statement.text);
  if (!tokens.next()) return;
  if (tokens.is_any({"select", "values", "explain"})) {
    statement.kind = Kind::kQuery;
  } else if (tokens.is("with")) {
    statement.kind = kind_after_with(tokens);
  } else if (tokens.is("pragma")) {
    read_pragma(tokens, statement);
  } else if (tokens.is("begin")) {
    const bool is_locked = tokens.next() && tokens.is_any({"immediate", "exclusive"});
    statement.kind = is_locked ? Kind::kBeginLocked : Kind::kBegin;
  } else if (tokens.is_any({"commit", "end"})) {
    statement.kind = Kind::kCommit;
  } else if (tokens.is("savepoint")) {
    if (!tokens.next()) return;  // the service reports the syntax error
    statement.kind = Kind::kSavepoint;
    statement.name = tokens.name();
  } else if (tokens.is("release")) {
    statement.kind = Kind::kRelease;
    read_savepoint(tokens, statement);
  } else if (tokens.is("rollback")) {
    statement.kind = Kind::kRollback;
    while (tokens.next()) {
      if (!tokens.is("to")) continue;
      statement.kind = Kind::kRollbackTo;
      read_savepoint(tokens, statement);
      break;
    }
  }
}

}  // namespace

Statement first_statement(std::string_view text) {
  Statement statement;
  Tokens tokens(text);
  StatementEnd end;
  size_t begin = 0, until = 0;
  while (!statement.is_complete && tokens.next()) {
    const bool is_end = end.add(tokens);
    if (is_end && until == 0) continue;  // a semicolon without a statement
    if (is_end) {
      statement.is_complete = true;
      continue;
    }
    if (until == 0) begin = tokens.begin();
    until = tokens.end();
  }
  statement.text = text.substr(begin, until - begin);
  statement.behind = tokens.end();
  read_kind(statement);
  return statement;
}

std::optional<Statement> whole_text(std::string_view text, bool within) {
  std::vector<Statement> all;
  for (size_t at = 0;;) {
    Statement next = first_statement(text.substr(at));
    if (next.text.empty()) break;
    at += next.behind;
    all.push_back(next);
  }
  const auto begins = [](Kind kind) { return kind == Kind::kBegin || kind == Kind::kBeginLocked; };
  const bool is_block =
      all.size() > 1 && !within && begins(all.front().kind) && all.back().kind == Kind::kCommit;
  if (is_block) {
    all.erase(all.begin());
    all.pop_back();
  }
  if (all.empty()) return Statement{};
  if (all.size() == 1) return all.front();
  Statement whole;
  whole.is_several = true;
  whole.is_block = is_block;
  const auto is = [&](Kind kind) {
    return [kind](const Statement& one) { return one.kind == kind; };
  };
  if (std::any_of(all.begin(), all.end(),
                  [](const Statement& one) { return is_transaction_control(one.kind); }))
    return {};
  if (std::all_of(all.begin(), all.end(), is(Kind::kQuery))) whole.kind = Kind::kQuery;
  const char* const end = all.back().text.data() + all.back().text.size();
  whole.text = {all.front().text.data(), static_cast<size_t>(end - all.front().text.data())};
  return whole;
}

std::vector<std::string> parameters_of(std::string_view statement) {
  std::vector<std::string> names;
  Tokens tokens(statement);
  char sign = 0;  // the parameter prefix just before the token, if any
  size_t sign_end = 0;
  const auto add = [&](std::string_view name) {
    if (std::find(names.begin(), names.end(), name) == names.end()) names.emplace_back(name);
  };
  const auto add_number = [&](std::string_view digits) {  // the digits after a question mark
    size_t number = 0;
    const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (read.ec != std::errc() || number == 0 || number > kParametersMax)
      names.emplace_back();
    else if (names.size() < number)
      names.resize(number);
  };
  while (tokens.next()) {
    const std::string_view token = statement.substr(tokens.begin(), tokens.end() - tokens.begin());
    const bool is_near = sign != 0 && tokens.begin() == sign_end;
    if (sign == '?')
      add_number(is_near ? token : std::string_view());
    else if (is_near && is_in_word(token[0]))
      add(statement.substr(sign_end - 1, tokens.end() - sign_end + 1));
    if (token[0] == '$' && token.size() > 1) add(token);
    sign = token == "?" || token == ":" || token == "@" ? token[0] : '\0';
    sign_end = tokens.end();
  }
  if (sign == '?') names.emplace_back();
  return names;
}

std::string folded(std::string_view name) {
  std::string out(name);
  std::transform(out.begin(), out.end(), out.begin(), small);
  return out;
}

bool mentions(std::string_view statement, std::string_view word) {
  return std::search(statement.begin(), statement.end(), word.begin(), word.end(),
                     [](char a, char b) { return small(a) == b; }) != statement.end();
}

}  // namespace raftcs::sql
