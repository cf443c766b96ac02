// kept_strings.hpp: the terminated strings that a method has read in scans, until it returns.
//
// A library cannot tell whether a C program still has a pointer. So these strings are never freed
// early: they are packed tightly, and the call fails at a limit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace raftcs::tables::values {

class KeptStrings {
 public:
  static constexpr uint64_t kWarningBytes = 16 << 20, kBytesMax = 64 << 20;
  static constexpr const char* kAdvice =
      "If the method uses no string after the next step of its scan, pass RAFTCS_SCAN_TRANSIENT "
      "to raftcs_scan_range";

  // Nested scans read the same strings many times, so a large call looks for an earlier copy.
  const char* keep(std::string_view text) {
    if (bytes_ < kCachingFromBytes || text.size() >= kSharedBytesMax) return copy_of(text).data();
    recent_.resize(kRecentStrings);
    std::string_view& recent = recent_[std::hash<std::string_view>()(text) % kRecentStrings];
    if (recent.data() == nullptr || recent != text) recent = copy_of(text);
    return recent.data();
  }
  uint64_t bytes() const { return bytes_; }

 private:
  static constexpr size_t kSharedBytesMax = 1 << 10, kBlockBytesMax = 64 << 10;
  static constexpr size_t kCachingFromBytes = 4 << 20, kRecentStrings = 1 << 17;

  std::string_view copy_of(std::string_view text) {
    char* const copy = allocate(text.size() + 1);
    text.copy(copy, text.size());
    copy[text.size()] = '\0';
    bytes_ += text.size() + 1;
    return {copy, text.size()};
  }
  char* add_block(size_t size) {
    return blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(size)).get();
  }
  char* allocate(size_t size) {
    if (size > kSharedBytesMax) return add_block(size);
    if (size > free_bytes_) {
      const size_t block_bytes = std::clamp<size_t>(bytes_, kSharedBytesMax, kBlockBytesMax);
      free_ = add_block(block_bytes);
      free_bytes_ = block_bytes;
    }
    free_bytes_ -= size;
    return std::exchange(free_, free_ + size);
  }

  std::vector<std::unique_ptr<char[]>> blocks_;
  std::vector<std::string_view> recent_;  // by their hashes
  char* free_ = nullptr;
  size_t free_bytes_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace raftcs::tables::values
