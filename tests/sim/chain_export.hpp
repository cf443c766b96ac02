// chain_export.hpp: an export of the simulator's table service, as if from another cluster.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.hpp"
#include "base/prng.hpp"

namespace raftcs::sim {

// Its open sessions have the numbers from 1, as those of the simulated cluster do.
constexpr uint64_t kExportedSessions = 3, kExportedNextSession = 40;
constexpr uint64_t kExportedHead = 5000, kExportedRows = 4;
constexpr int64_t kExportedNowMs = 1'000'000'000;

std::string import_arguments(const std::string& name, const std::string& type);  // JSON
Bytes encode_load(uint64_t offset, Prng& random);  // a piece of any size
Bytes encode_timer_command(const std::string& some_timer, Prng& random);

}  // namespace raftcs::sim
