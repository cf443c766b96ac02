// row_repeats.hpp: finds repeated keys and unique values among all rows of an import.
//
// The leader sees one batch at a time, so the tool keeps hashes of the others. No I/O.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace tools {

class RowRepeats {
 public:
  using Hash = std::array<uint64_t, 2>;

  // Rows arrive in the order of the file. `spelling` is a hash of the key as it is written there.
  void add_row(size_t line, const Hash& key, uint64_t spelling);
  void add_unique_value(const std::string& index, const Hash& value);  // of the latest row
  void end_batch() { batch_ends_.push_back(rows_.size()); }

  struct Findings {
    std::string warning, refusal;  // either may be empty
  };
  Findings compare();

 private:
  struct Row {
    size_t line;
    uint64_t spelling;
    size_t replaced_by = SIZE_MAX;  // the next row with the same key
  };
  struct Occurrence {
    Hash hash;
    size_t row;
    auto operator<=>(const Occurrence&) const = default;
  };
  struct UniqueIndex {
    std::string name;
    std::deque<Occurrence> values;
  };
  class Pairs;

  Pairs duplicates_in(std::deque<Occurrence>& values) const;

  // Unlike a vector, a deque needs no second copy while it grows.
  std::deque<Row> rows_;
  std::deque<Occurrence> keys_;
  std::vector<UniqueIndex> indexes_;
  std::vector<size_t> batch_ends_;
};

}  // namespace tools
