// value_tree.hpp: what a node of value_pool.hpp holds, and its conversion from and to MessagePack.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tables/c_values/value_pool.hpp"
#include "tables/types/description_reader.hpp"

namespace raftcs::tables::values {

const Type& without_optional(const Type& type);
bool has_fields(const Type& type);  // a record or a tuple
bool has_items(const Type& type);   // a list, a set or a map

// The path of a node for messages: accounts["ann"].tags[2].
std::string label_of(const Value& value);
std::string literal_of(std::string_view packed);  // of a key or a scalar, shortened

enum class Holds : uint8_t { nothing, nil, value };
Holds holds(const Value& value);
// The error for reading a node that holds no value.
Status absence_of(const Value& value);
Status malformed(const Value& value);
// A field that a reply lacks may have been renamed, so neither it nor its parts read as absent.
bool is_lost(const Value& value);
Status lost_field(const std::string& label);
// Requires: it holds a value and is not split. Empty for a record or a list that starts empty.
std::string_view contents_of(const Value& value);

// The fields or elements in declared order, still encoded. One that is missing is empty, and an
// unknown one is ignored. False: `packed` is not of that type.
bool take_parts(const Type& type, std::string_view packed, std::vector<std::string_view>* parts);

// Gives a container its children. It need not exist.
Status split(Value* value);
// Requires: `map` is split, and `key` is canonical.
Value* entry_of(Value* map, std::string_view key);
// These also work for a lazy container (large_reply.hpp). Requires: it is split.
size_t child_count(const Value& container);
Value* child_at(Value* container, size_t position);
// Adds an item that is not set yet. Requires: `list` is split.
Value* add_item(Value* list);
// The position of the first item or entry whose serial number is at least this one.
size_t first_from(const Value& container, uint64_t serial);

// Asks the root for permission, and makes the ancestors exist.
Status begin_write(Value* value);
Status begin_erase(Value* value);  // as begin_write(), but also for an item of a set
// Replaces the value. `packed` is trusted, and is empty for an empty container. The handles of
// fields stay valid, and those of items and entries expire.
Status replace(Value* value, std::string_view packed);
Status unset(Value* value);
// Gives a root the value with which it starts, if its type has one.
Status initialize(Value* root);

struct Encoding {
  bool omits_defaults = false;  // leaves out fields that are not set and have a default
  bool allows_gaps = false;     // leaves out fields that are not set and have none
};
// Records that are split are written by name. An error names the field that is not set.
Status encode(Value* value, Encoding how, Out* out);
// A call of the calling convention, from the record `arguments`.
Status encode_call(const Signature& signature, Value* arguments, std::string* call);

Type record_of(std::vector<Field> fields);

}  // namespace raftcs::tables::values
