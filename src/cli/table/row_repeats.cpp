// row_repeats.cpp: see row_repeats.hpp.
#include "cli/table/row_repeats.hpp"

#include <algorithm>

#include "cli/csv/text_window.hpp"

namespace tools {

void RowRepeats::refuse(const std::string& what) {
  std::sort(values_.begin(), values_.end());
  size_t count = 0;
  std::pair<size_t, size_t> lines{SIZE_MAX, 0};  // the later line, and the earlier one
  for (size_t i = 1; i < values_.size(); ++i) {
    if (values_[i - 1].first != values_[i].first) continue;
    ++count;
    lines = std::min(lines, {values_[i].second, values_[i - 1].second});
  }
  if (count == 0) return;
  refuse_line(lines.first, (count > 1 ? " (and " + std::to_string(count - 1) + " more)" : "") +
                               ": it repeats " + what + " of line " + std::to_string(lines.second) +
                               "; only one of these rows can be stored, so correct or remove one");
}

}  // namespace tools
