// read_set.hpp: the stored keys on which the result of a query depends, present or not.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"

namespace raftcs::tables {

// Beyond either limit, neighbouring ranges are joined. More writes then cause a run, but none is
// missed.
constexpr size_t kReadRangesMax = 4096, kReadRangeBytesMax = 256 << 10;

class ReadSet {
 public:
  struct Range {
    std::string low, high;  // from `low` up to but not including `high`
  };

  void add(std::string low, std::string high);
  void add_key(std::string_view key) { add(std::string(key), std::string(key) + '\0'); }
  Bytes encode();
  // All keys, unless the bytes are valid.
  static ReadSet decode(const Bytes& bytes);

  // These require a decoded set, whose ranges are sorted and disjoint.
  const std::vector<Range>& ranges() const { return ranges_; }
  bool contains(std::string_view key) const;
  bool is_widened() const { return is_widened_; }
  size_t key_bytes() const { return key_bytes_; }

 private:
  void compact();

  std::vector<Range> ranges_;
  size_t key_bytes_ = 0;
  bool is_widened_ = false;
};

}  // namespace raftcs::tables
