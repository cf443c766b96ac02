// plain_values.hpp: recognizes scalars that are canonical already, and so need only be copied.
//
// Nearly all values that bindings write are such, and this is several times faster than decoding
// and encoding them.
#pragma once

#include <string_view>

#include "tables/types/type.hpp"

namespace raftcs::tables {

// The `bytes` after the tag, big-endian. Requires: the value has them.
inline uint64_t number_after_tag(std::string_view value, size_t bytes) {
  uint64_t number = 0;
  for (size_t i = 1; i <= bytes; ++i) number = number << 8 | static_cast<uint8_t>(value[i]);
  return number;
}

constexpr size_t kPlainBytesMax = 2 + UINT8_MAX;  // a string whose length has one byte

// The size of the value with which `values` begins. 0: it needs the general check.
inline size_t plain_size(const Type& type, std::string_view values) {
  if (values.empty() || type.format != Type::Format::none) return 0;
  const auto tag = static_cast<uint8_t>(values[0]);
  if (type.kind == Type::Kind::integer) {
    if (tag < 0x80) return 1;
    if (tag < 0xcc || tag > 0xcf) return 0;
    const size_t bytes = size_t{1} << (tag - 0xcc);
    if (values.size() <= bytes) return 0;
    const uint64_t number = number_after_tag(values, bytes);
    const bool is_shortest = number >> (bytes == 1 ? 7 : 4 * bytes) != 0;
    return is_shortest && number <= type.max ? 1 + bytes : 0;
  }
  if (type.kind == Type::Kind::text) {
    const size_t head = tag == 0xd9 ? 2 : 1;
    if (((tag & 0xe0) != 0xa0 && tag != 0xd9) || values.size() < head) return 0;
    const size_t bytes = head == 1 ? tag & 0x1f : number_after_tag(values, 1);
    if ((head == 2 && bytes < 32) || values.size() < head + bytes) return 0;
    return is_utf8({values.data() + head, bytes}) ? head + bytes : 0;
  }
  return type.kind == Type::Kind::boolean && (tag == 0xc2 || tag == 0xc3) ? 1 : 0;
}

}  // namespace raftcs::tables
