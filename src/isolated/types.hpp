// types.hpp: presents the types of a program as raftcs_sm_type_t, which the rest of raftcs uses.
//
// create() has no parameter that identifies the type. So each type gets its own create function,
// from a fixed pool.
#pragma once

#include <memory>
#include <vector>

#include "isolated/instance.hpp"
#include "raftcs_plugin.h"

namespace raftcs::isolated {

class Types {
 public:
  Types();
  ~Types();
  Types(const Types&) = delete;
  Types& operator=(const Types&) = delete;
  // The returned type is valid as long as this object. Its instances must not outlive it.
  Result<const raftcs_sm_type_t*> add(const Launch& launch, const Bounds& bounds,
                                      const wire::ProgramType& told);

 private:
  struct Type;
  friend struct Slots;
  std::vector<std::unique_ptr<Type>> all_;
};

}  // namespace raftcs::isolated
