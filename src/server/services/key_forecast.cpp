// key_forecast.cpp: see key_forecast.hpp.
#include "server/services/key_forecast.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr uint64_t kForecastHours = 12, kForecastHourS = 3600;
constexpr uint64_t kSafeKeysPercent = 75;

}  // namespace

std::optional<KeyShortage> forecast_keys(const rsm::NamesInfo& keys, uint64_t default_keep_ms,
                                         uint64_t percent) {
  const auto keep_s = [&](const rsm::KeyUsage& of) {
    return (of.keep_ms != 0 ? of.keep_ms : default_keep_ms) / 1000;
  };
  // Old keys may expire meanwhile, but no service exceeds what its rate brings within its
  // retention.
  const auto bytes_after = [&](const rsm::KeyUsage& of, uint64_t hours) {
    const uint64_t rate = of.lasting_bytes_per_second;
    return std::max(of.bytes,
                    std::min(of.bytes + rate * hours * kForecastHourS, rate * keep_s(of)));
  };
  const auto total_after = [&](uint64_t hours) {
    uint64_t sum = 0;
    for (const rsm::KeyUsage& each : keys.services) sum += bytes_after(each, hours);
    return sum;
  };
  const uint64_t room_bytes = keys.bytes_max * percent / 100;
  if (total_after(kForecastHours) <= room_bytes) return std::nullopt;
  uint64_t hours = 0;
  while (total_after(hours) <= room_bytes) ++hours;
  const rsm::KeyUsage& largest = *std::ranges::max_element(
      keys.services, {},
      [&](const rsm::KeyUsage& each) { return bytes_after(each, kForecastHours); });
  // If the others are large too, the next forecast names one of them.
  const uint64_t others_bytes = total_after(kForecastHours) - bytes_after(largest, kForecastHours);
  const uint64_t safe_bytes = keys.bytes_max * kSafeKeysPercent / 100;
  const uint64_t share_bytes =
      std::max(safe_bytes - std::min(safe_bytes, others_bytes), safe_bytes / keys.services.size());
  const uint64_t age_s =
      largest.oldest_age_ms != 0 ? largest.oldest_age_ms / 1000 : keep_s(largest);
  const uint64_t past_rate = largest.bytes > share_bytes ? largest.bytes / (age_s + 1) : 0;
  const uint64_t safe_s =
      share_bytes /
      (std::max({largest.bytes_per_second, largest.lasting_bytes_per_second, past_rate}) + 1);
  return KeyShortage{
      .service = largest.service,
      .within_hours = hours,
      .safe_keep_s = std::max<uint64_t>(std::min(safe_s, keep_s(largest) * 3 / 4), 1)};
}

}  // namespace raftcs::server
