// row_repeats.cpp: see row_repeats.hpp.
#include "raftcs/table/row_repeats.hpp"

#include <algorithm>

namespace tools {

// Counts pairs of rows, and keeps the pair that a reader of the file meets first.
class RowRepeats::Pairs {
 public:
  void add(const Row& earlier, const Row& later) {
    if (count_++ > 0 && later_line_ <= later.line) return;
    earlier_line_ = earlier.line;
    later_line_ = later.line;
  }

  // The result is empty if there is no pair.
  std::string describe(const std::string& relation, const std::string& rest) const {
    if (count_ == 0) return {};
    return "line " + std::to_string(later_line_) +
           (count_ > 1 ? " (and " + std::to_string(count_ - 1) + " more)" : "") + ": " + relation +
           " line " + std::to_string(earlier_line_) + rest;
  }

 private:
  size_t count_ = 0, earlier_line_ = 0, later_line_ = 0;
};

void RowRepeats::add_row(size_t line, const Hash& key, uint64_t spelling) {
  keys_.push_back({.hash = key, .row = rows_.size()});
  rows_.push_back({.line = line, .spelling = spelling});
}

void RowRepeats::add_unique_value(const std::string& index, const Hash& value) {
  auto found = std::ranges::find(indexes_, index, &UniqueIndex::name);
  if (found == indexes_.end()) found = indexes_.insert(found, {.name = index, .values = {}});
  found->values.push_back({.hash = value, .row = rows_.size() - 1});
}

// Values must be unique at the end of each batch. A row that is replaced by then holds no value.
RowRepeats::Pairs RowRepeats::duplicates_in(std::deque<Occurrence>& values) const {
  std::sort(values.begin(), values.end());
  Pairs duplicates;
  const Occurrence* holder = nullptr;
  for (const Occurrence& each : values) {
    const size_t end = *std::upper_bound(batch_ends_.begin(), batch_ends_.end(), each.row);
    if (rows_[each.row].replaced_by < end) continue;
    if (holder != nullptr && holder->hash == each.hash && rows_[holder->row].replaced_by >= end)
      duplicates.add(rows_[holder->row], rows_[each.row]);
    else
      holder = &each;
  }
  return duplicates;
}

RowRepeats::Findings RowRepeats::compare() {
  std::sort(keys_.begin(), keys_.end());
  Pairs repeated, merged;
  for (size_t i = 1; i < keys_.size(); ++i) {
    if (keys_[i - 1].hash != keys_[i].hash) continue;
    Row& earlier = rows_[keys_[i - 1].row];
    const Row& later = rows_[keys_[i].row];
    earlier.replaced_by = keys_[i].row;
    (earlier.spelling == later.spelling ? repeated : merged).add(earlier, later);
  }
  Findings found{
      .warning = repeated.describe("it repeats the key of", ", and only the last such row stays"),
      .refusal = merged.describe("its row would replace that of",
                                 ", although their keys are written differently. Give --exact to "
                                 "keep the blanks and apostrophes of text, or correct one key")};
  for (UniqueIndex& index : indexes_) {
    if (!found.refusal.empty()) break;
    found.refusal =
        duplicates_in(index.values)
            .describe("duplicate in unique index '" + index.name + "': it has the same value as",
                      "; correct one of them");
  }
  return found;
}

}  // namespace tools
