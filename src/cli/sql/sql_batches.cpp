// sql_batches.cpp: see sql_batches.hpp.
#include "cli/sql/sql_batches.hpp"

#include <algorithm>
#include <bit>
#include <iterator>
#include <numeric>
#include <utility>

namespace tools {

namespace {

constexpr size_t kCommandHeadBytes = 1024;  // room for what precedes the statements

size_t bytes_of(const std::vector<std::string>& statements) {
  return std::accumulate(
      statements.begin(), statements.end(), kCommandHeadBytes,
      [](size_t sum, const std::string& statement) { return sum + statement.size(); });
}

}  // namespace

std::vector<std::string> SqlBatches::take(const Source& source, size_t end, bool together) const {
  std::vector<std::string> statements;
  size_t bytes = kCommandHeadBytes;
  for (size_t i = begun_; i < end; ++i) {
    std::string next = source.statement(i, i == begun_);
    bytes += next.size();
    const bool is_full = bytes > bytes_max_ || statements.size() == count_max_;
    if (is_full && !together && !statements.empty()) break;
    statements.push_back(std::move(next));
  }
  return statements;
}

bool SqlBatches::make_smaller(int32_t why, const std::vector<std::string>& statements,
                              size_t count) {
  // The servers' limit is usually a power of two. Probing for it is free, because the client knows
  // the limit and rejects a larger command locally.
  if (why == SqlRefusal::kCommandTooLarge)
    bytes_max_ = std::bit_floor(std::min(bytes_of(statements), bytes_max_) - 1);
  else if (why == SqlRefusal::kTooMuchWork)
    count_max_ = count / 2;
  else
    return false;
  return true;
}

void SqlBatches::send(const Source& source, size_t first, size_t end, bool together) {
  for (begun_ = first; begun_ < end;) {
    std::vector<std::string> statements = take(source, end, together);
    const size_t count = statements.size();
    size_t before = 0;
    if (source.before) {
      std::vector<std::string> all = source.before(begun_, begun_ + count);
      before = all.size();
      std::move(statements.begin(), statements.end(), std::back_inserter(all));
      statements = std::move(all);
    }
    if (!source.after.empty()) statements.push_back(source.after);
    try {
      auto results = service_.run_command(statements.data(), statements.size());
      results.erase(results.begin(), results.begin() + static_cast<std::ptrdiff_t>(before));
      if (!source.after.empty()) results.pop_back();
      const size_t done = begun_;
      begun_ += count;
      source.on_done(done, results);
    } catch (const SqlRefusal& refusal) {
      if (!together && count > 1 && make_smaller(refusal.why(), statements, count)) continue;
      const bool is_too_large = refusal.why() == SqlRefusal::kCommandTooLarge;
      if (count == 1 && is_too_large && source.shorten && source.shorten(begun_)) continue;
      const size_t at = refusal.statement();
      const bool is_end = at == SqlRefusal::kEnd;
      throw SqlRefusal(refusal.why(), is_end ? at : begun_ + at - std::min(before, at),
                       refusal.what());
    }
  }
}

}  // namespace tools
