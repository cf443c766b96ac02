// keys.hpp: the stored form of a table's keys, whose bytes sort as their values do.
//
// A tuple is its elements in order. An integer is a byte that tells its sign and length, and then
// its big-endian bytes. A string ends with 00 00, and a zero inside it is written 00 ff.
// A decimal is the string that ordered_decimal() gives, and other formats are their basic types.
#pragma once

#include <string>
#include <string_view>

#include "tables/definition.hpp"

namespace raftcs::tables {

constexpr size_t kKeyBytesMax = 1024;  // without the key space

enum class KeyUse : uint8_t {
  whole,
  bound,  // a tuple may lack trailing elements
  prefix  // likewise, and a string key is a prefix of longer ones
};

// False: `value` is not of the type.
bool append_key(const Type& type, std::string_view value, KeyUse use, std::string* key);
// With the table's key space.
Result<std::string> encode_key(const Table& table, std::string_view value, KeyUse use);
Status encode_key(const Table& table, std::string_view value, KeyUse use, std::string* key);
void decode_key(const Table& table, std::string_view key, Out* out);
// The lowest key above all that begin with `prefix`.
std::string after_prefix(std::string prefix);

}  // namespace raftcs::tables
