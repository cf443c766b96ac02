// script.cpp: see script.hpp.
#include "sql/script.hpp"

#include "sql/steps.hpp"

namespace raftcs::sql {

Script::Script(std::string_view text) : text_(text) {
  for (std::string_view rest = text_;;) {
    const Statement statement = first_statement(rest);
    // SQLite ends an unterminated comment at the end of the text.
    if (statement.text.empty() || statement.text.starts_with("/*")) break;
    statements_.push_back(statement);
    rest.remove_prefix(statement.behind);
  }
}

Bytes Script::next(bool in_transaction, bool has_set_keys) {
  const size_t first = next_, size = statements_.size();
  if (at_end()) return batch(first, first);
  const auto is = [&](size_t at, Kind kind) { return at < size && statements_[at].kind == kind; };
  if (!in_transaction && (is(first, Kind::kBegin) || is(first, Kind::kBeginLocked))) {
    size_t end = next_control(first + 1);
    if (is(end, Kind::kCommit)) {  // one command is atomic, and cannot conflict
      whole_block_end_ = next_ = end + 1;
      return batch(first + 1, end, has_set_keys);
    }
    while (end < size && !is(end, Kind::kCommit) && !is(end, Kind::kRollback)) ++end;
    if (end < size) block_end_ = end;
  }
  size_t work = first;
  while (is(work, Kind::kSetting)) ++work;
  next_ = next_control(work);
  if (next_ == work) next_ = first + 1;  // settings alone need no message
  return batch(first, next_);
}

size_t Script::next_control(size_t from) const {
  while (from < statements_.size() && !is_transaction_control(statements_[from].kind)) ++from;
  return from;
}

Bytes Script::batch(size_t first, size_t end, bool skips_keys) const {
  std::vector<std::string_view> texts;
  for (size_t i = first; i < end; ++i) {
    const Statement& one = statements_[i];
    if (!skips_keys || one.kind != Kind::kSetting || folded(one.name) != "foreign_keys")
      texts.push_back(one.text);
  }
  if (texts.empty()) texts.emplace_back("");
  Message out;
  out.array(texts.size());
  for (const std::string_view text : texts) out.array(2).text(text).array(0);
  return out.take();
}

}  // namespace raftcs::sql
