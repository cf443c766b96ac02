// value_set.hpp: the items of a set, which are appended and changed in place as those of a list.
//
// An item is *unsettled* from a write until the set is next read. It is then indexed by its value,
// or dropped if the set has that value already. So each read costs only what was written before it.
#pragma once

#include "tables/value_pool.hpp"

namespace raftcs::tables::values {

bool is_set(const Value& value);

// The other functions require that the set is split.

// Call it before an item is written, also a new one, or erased.
void unsettle(Value* item);
void forget_item(Value* item);  // after unsettle(), when it is erased
// Afterwards each value is there once.
Status settle(Value* set);
// Also puts the items in order, which ends the scans of the set if any item moves.
Status sort_items(Value* set);
// The item with this canonical value, or a handle that holds nothing and cannot be written.
Result<Value*> find_item(Value* set, std::string_view packed);
// Returns the only item that has the value of `item` afterwards, or `item` if it is incomplete.
Result<Value*> merge_duplicates(Value* item);

}  // namespace raftcs::tables::values
