// create_slots.hpp: create functions that know their type.
//
// raftcs_sm_type_t.create has no parameter that identifies the type. So each type that raftcs
// constructs gets its own function, from a fixed pool.
//
// Threads: any.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <utility>

#include "raftcs_plugin.h"

namespace raftcs::plugin {

// Type has: raftcs_status_t create(const raftcs_host_t*, const raftcs_sm_args_t*, void**) const.
template <class Type, size_t kMax>
class CreateSlots {
 public:
  using Create = raftcs_status_t(const raftcs_host_t*, const raftcs_sm_args_t*, void**);

  // Returns null if all slots are in use. `type` must stay valid until give_back().
  static Create* take(const Type* type) {
    static constexpr auto kAll = all(std::make_index_sequence<kMax>());
    for (size_t slot = 0; slot < kMax; ++slot) {
      const Type* none = nullptr;
      if (types_[slot].compare_exchange_strong(none, type)) return kAll[slot];
    }
    return nullptr;
  }
  static void give_back(const Type* type) {
    for (std::atomic<const Type*>& each : types_) {
      const Type* expected = type;
      if (each.compare_exchange_strong(expected, nullptr)) return;
    }
  }

 private:
  template <size_t kSlot>
  static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args,
                                void** out) {
    return types_[kSlot].load()->create(host, args, out);
  }
  template <size_t... kSlot>
  static constexpr std::array<Create*, kMax> all(std::index_sequence<kSlot...>) {
    return {&create<kSlot>...};
  }
  static constinit inline std::array<std::atomic<const Type*>, kMax> types_{};
};

}  // namespace raftcs::plugin
