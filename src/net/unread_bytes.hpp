// unread_bytes.hpp: counts the bytes queued in this process for sending on each connection.
//
// libzmq limits the number of queued frames, not their size. It frees a frame when the kernel has
// it or the connection closes, and the count is decremented then.
//
// Threads: one. Any thread may free a frame.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>

#include "base/bytes.hpp"
#include "base/check.hpp"

namespace raftcs::net {

class UnreadBytes {
 public:
  static constexpr uint64_t kAllBytesMax = uint64_t{1} << 30;

  uint64_t bytes() const { return *of_all_; }
  void set_limit(uint64_t bytes_max) { all_bytes_max_ = std::min(bytes_max, kAllBytesMax); }

  // Returns the frame, which is counted until libzmq frees it. Returns nullopt if the connection
  // has too many bytes queued.
  std::optional<Bytes> count(uint32_t conn, const Bytes& frame) {
    std::weak_ptr<Total>& place = totals_[conn];
    std::shared_ptr<Total> total = place.lock();
    if (total == nullptr) place = total = std::make_shared<Total>(0);
    const uint64_t all = *of_all_;
    if (*total >= (all < all_bytes_max_ / 2 ? kUnreadBytesMax
                   : all < all_bytes_max_   ? kScarceUnreadBytesMax
                                            : kFullUnreadBytesMax))
      return std::nullopt;
    *total += frame.size();
    *of_all_ += frame.size();
    if (totals_.size() > 2 * tracked_) forget_idle();
    const auto waits = std::make_shared<const Waiting>(frame, std::move(total), of_all_);
    return Bytes(waits, frame.data(), frame.size());
  }

 private:
  // More than the largest replies that a client requests at once.
  static constexpr uint64_t kUnreadBytesMax = 256 << 20;
  // Beyond half of the limit for all connections, only those that keep up get more.
  static constexpr uint64_t kScarceUnreadBytesMax = 4 << 20, kFullUnreadBytesMax = 64 << 10;
  static constexpr size_t kTrackedMin = 1000;

  using Total = std::atomic<uint64_t>;
  struct Waiting {
    Waiting(const Bytes& f, std::shared_ptr<Total> t, std::shared_ptr<Total> all)
        : frame(f), total(std::move(t)), of_all(std::move(all)) {}
    ~Waiting() {
      *of_all -= frame.size();
      const uint64_t before = total->fetch_sub(frame.size());
      RCS_CHECK(before >= frame.size());
    }
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;
    const Bytes frame;
    const std::shared_ptr<Total> total, of_all;
  };
  void forget_idle() {
    std::erase_if(totals_, [](const auto& each) { return each.second.expired(); });
    tracked_ = std::max(kTrackedMin, totals_.size());
  }

  // Absent or expired: nothing is queued.
  std::unordered_map<uint32_t, std::weak_ptr<Total>> totals_;
  const std::shared_ptr<Total> of_all_ = std::make_shared<Total>(0);
  uint64_t all_bytes_max_ = kAllBytesMax;
  size_t tracked_ = kTrackedMin;
};

}  // namespace raftcs::net
