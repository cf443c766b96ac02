// value_set.hpp: the items of a set, which are appended and then filled as those of a list.
//
// An item is *unsettled* from a write until the set is next read. It is then indexed by its value,
// or dropped if the set has that value already. So each read costs only what was written before it.
// Only a new item can be written, because changing another could merge two that a scan still needs.
#pragma once

#include "tables/c_values/value_pool.hpp"

namespace raftcs::tables::values {

bool is_set(const Value& value);

// The other functions require that the set is split.

Value* add_new_item(Value* set);
bool is_new_item(const Value& item);
void forget_item(Value* item);  // when it is erased
// Afterwards each value is there once.
Status settle(Value* set);
// Also puts the items in order, which ends the scans of the set if any item moves.
Status sort_items(Value* set);
// The item with this canonical value, or a handle that holds nothing and cannot be written.
Result<Value*> find_item(Value* set, std::string_view packed);
// Returns the only item that has the value of `item` afterwards, or `item` if it is incomplete.
Result<Value*> merge_duplicates(Value* item);

}  // namespace raftcs::tables::values
