// guard.hpp: the wall between C++ and C.
//
// Every exported function that can fail runs its body in guard(): no exception crosses the
// C ABI. The library itself throws nothing; what is caught here comes from allocation and
// from the standard library.
#pragma once

#include <new>

#include "raftcs_status.h"
#include "sys/callback_thread.hpp"

namespace raftcs::capi {

template <class F>
raftcs_status_t guard(F&& body) noexcept {
  try {
    return body();
  } catch (const std::bad_alloc&) {
    return RAFTCS_ERR_NO_MEMORY;
  } catch (...) {
    return RAFTCS_ERR_INTERNAL;
  }
}

// For functions that give nothing back.
template <class F>
void guard_void(F&& body) noexcept {
  try {
    body();
  } catch (...) {  // there is nobody to tell
  }
}

using sys::CallbackScope;
using sys::in_callback;

}  // namespace raftcs::capi
