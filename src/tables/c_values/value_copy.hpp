// value_copy.hpp: uses the contents of one handle for another: as its value, its key or a new copy.
#pragma once

#include <vector>

#include "tables/c_values/value_pool.hpp"

namespace raftcs::tables::values {

enum class NilKeys : uint8_t { refused, allowed };

// All of these take nodes that open() has returned.
Status assign(Value* to, Value* from);
Result<Value*> copy_of(Value* from);
// One scalar, or the elements of a tuple.
Result<std::vector<Scalar>> key_from(Value* from, NilKeys nils);

}  // namespace raftcs::tables::values
