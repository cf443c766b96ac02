// verify.hpp: reads all rows of a version whose memory may have been overwritten.
#pragma once

#include <functional>

#include "table_store/store.hpp"

namespace raftcs::store {

enum class Verdict : uint8_t { intact, corrupt, stopped };

// Visits the rows in order, until `visit` returns false. It checks each page before it uses it, and
// the digest at the end. So the rows can be trusted only once it has returned `intact`.
Verdict read_verified(const Version& version, const std::function<bool(const Row&)>& visit);

}  // namespace raftcs::store
