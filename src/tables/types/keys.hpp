// keys.hpp: the stored form of a table's keys, whose bytes sort as their values do.
//
// A tuple is its elements in order. An integer is a byte that tells its sign and length, and then
// its big-endian bytes. A string ends with 00 00, and a zero inside it is written 00 ff.
// A decimal is the string that ordered_decimal() gives, and other formats are their basic types.
#pragma once

#include <string>
#include <string_view>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

constexpr size_t kKeyBytesMax = 1024;  // without the key space

enum class KeyUse : uint8_t {
  whole,
  bound,  // a tuple may lack trailing elements
  prefix  // likewise, and a string key is a prefix of longer ones
};

// False: `value` is not of the type.
bool append_key(const Type& type, std::string_view value, KeyUse use, std::string* key);
// For a canonical integer, string or bool. A bool keeps its byte.
void append_scalar_key(In* value, std::string* key);
// With the table's key space.
Result<std::string> encode_key(const Table& table, std::string_view value, KeyUse use);
Status encode_key(const Table& table, std::string_view value, KeyUse use, std::string* key);
void decode_key(const Table& table, std::string_view key, Out* out);
// The lowest key above all that begin with `prefix`.
std::string after_prefix(std::string prefix);

// Stored keys from `low` up to but not including `high`.
struct KeyRange {
  std::string low, high;
  bool has_swapped_bounds = false;  // the start is above the stop
};

constexpr int kZeroTag = 0x80;  // plus the length of a natural number, or minus that and 1

// Writes the integer element with which `key` begins as MessagePack, and returns its size in `key`.
template <class Writer>
size_t pack_key_integer(std::string_view key, Writer* writer) {
  const int tag = static_cast<uint8_t>(key.front()) - kZeroTag;
  const auto bytes = static_cast<size_t>(tag < 0 ? -1 - tag : tag);
  uint64_t bits = tag < 0 ? UINT64_MAX : 0;
  for (size_t i = 1; i <= bytes; ++i) bits = bits << 8 | static_cast<uint8_t>(key[i]);
  msgpack::packer<Writer> packer(*writer);
  tag < 0 ? packer.pack_int64(static_cast<int64_t>(bits)) : packer.pack_uint64(bits);
  return 1 + bytes;
}

}  // namespace raftcs::tables
