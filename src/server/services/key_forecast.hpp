// key_forecast.hpp: predicts from their rates whether idempotency keys will run out of room.
#pragma once

#include <optional>

#include "rsm/machine.hpp"

namespace raftcs::server {

struct KeyShortage {
  ServiceNum service{};       // will hold the most, and so is refused first
  uint64_t within_hours = 0;  // 0: nearly all room is taken already
  uint64_t safe_keep_s = 0;   // with this retention, it would leave enough room
};

// Looks twelve hours ahead at the lasting rates. `percent` of the room counts as all of it.
std::optional<KeyShortage> forecast_keys(const rsm::NamesInfo& keys, uint64_t default_keep_ms,
                                         uint64_t percent);

}  // namespace raftcs::server
