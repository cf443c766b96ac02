// call_options.hpp: copies and checks a caller's raftcs_call_options_t.
#pragma once

#include <cstdint>

#include "capi/handle.hpp"
#include "raftcs.h"

namespace raftcs::capi {

inline raftcs_status_t read_options(const raftcs_call_options_t* in, bool may_be_stale,
                                    uint32_t known_flags, raftcs_call_options_t* out) {
  if (auto bad = read_struct(in, kCallOptionsFirst, out)) return bad;
  if ((out->flags & ~known_flags) != 0 || out->reserved != 0) return RAFTCS_ERR_UNSUPPORTED;
  if (out->timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
  // A program may give all its calls RAFTCS_OWN_WRITES, which every command satisfies.
  if (out->consistency < 0 || out->consistency > RAFTCS_OWN_WRITES ||
      (out->consistency == RAFTCS_STALE && !may_be_stale))
    return RAFTCS_ERR_INVALID_ARGUMENT;
  const bool has_bounds = out->max_age_ms != 0 || out->min_index != 0;
  if (out->max_age_ms < 0 || (has_bounds && !may_be_stale)) return RAFTCS_ERR_INVALID_ARGUMENT;
  return RAFTCS_OK;
}

}  // namespace raftcs::capi
