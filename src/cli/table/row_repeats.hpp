// row_repeats.hpp: finds repeated keys and unique values among all rows of an import.
//
// The leader sees one batch at a time, so the tool keeps hashes of the others. No I/O.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

namespace tools {

class RowRepeats {
 public:
  using Hash = std::array<uint64_t, 2>;

  void add(size_t line, const Hash& value) { values_.emplace_back(value, line); }
  // Throws Failure(kUsage) for the first line that repeats a value. `what` is such as "the key".
  void refuse(const std::string& what);

 private:
  // Unlike a vector, a deque needs no second copy while it grows.
  std::deque<std::pair<Hash, size_t>> values_;
};

}  // namespace tools
