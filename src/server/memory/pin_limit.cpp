// pin_limit.cpp: see pin_limit.hpp.
#include "server/memory/pin_limit.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr uint64_t kPinReserveBytesMin = 32 << 20, kLimitPerPinReserveByte = 20;
constexpr uint64_t kEndingsPerReserve = 8;
constexpr uint64_t kGrowthBytesPerMsMax = 2 << 20;  // above the rate of page faults of one thread
constexpr uint64_t kPinReviewMsMin = 10, kPinReviewMsMax = 1000;

}  // namespace

uint64_t MemoryRoom::reserve_bytes() const {
  return std::max(kPinReserveBytesMin, limit_bytes / kLimitPerPinReserveByte);
}

DurationNs review_interval_ns(uint64_t spare_bytes) {
  const uint64_t interval_ms =
      std::clamp(spare_bytes / kGrowthBytesPerMsMax, kPinReviewMsMin, kPinReviewMsMax);
  return static_cast<DurationNs>(interval_ms) * kNsPerMs;
}

PinLimit::Verdict PinLimit::review(MemoryRoom room, uint64_t kept_bytes) {
  const uint64_t reserve_bytes = room.reserve_bytes();
  const uint64_t spare_bytes = room.free_bytes - std::min(room.free_bytes, reserve_bytes);
  warns_ = kept_bytes > (warns_ ? spare_bytes / 2 : spare_bytes);

  // If something else has filled the memory, ending a reader that keeps little would not help.
  const bool ends_oldest =
      kept_bytes > room.free_bytes && room.free_bytes < std::min(ends_below_bytes_, reserve_bytes);
  const uint64_t step_bytes = reserve_bytes / kEndingsPerReserve;
  const uint64_t next_bytes = std::max(room.free_bytes, reserve_bytes / 2) - step_bytes;
  ends_below_bytes_ = ends_oldest ? next_bytes : std::max(ends_below_bytes_, next_bytes);

  return {
      .warns = warns_, .ends_oldest = ends_oldest, .review_in_ns = review_interval_ns(spare_bytes)};
}

}  // namespace raftcs::server
