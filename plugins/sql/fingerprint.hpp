// fingerprint.hpp: distinguishes builds of one SQLite version that compute different results.
#pragma once

#include <cstdint>

namespace sql {

// A hash of the compile options and of the results of fixed statements; 0 if memory ran out.
// Call it before any other use of SQLite: it shuts the library down again.
uint32_t engine_fingerprint();

}  // namespace sql
