// method_name.hpp: finds the name of the method in the payload of a call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace raftcs::wire {

// The string with which a MessagePack array begins. Empty for any other payload.
inline std::string_view method_of(std::string_view payload) {
  size_t at = 0;
  const auto number = [&](size_t bytes) {
    size_t value = 0;
    for (; bytes > 0; --bytes, ++at)
      value = value << 8 | (at < payload.size() ? static_cast<uint8_t>(payload[at]) : 0);
    return value;
  };
  const size_t array = number(1);
  const size_t items = array >> 4 == 0x9 ? array & 0xf
                       : array == 0xdc   ? number(2)
                       : array == 0xdd   ? number(4)
                                         : 0;
  const size_t string = number(1);
  const size_t size = string >> 5 == 0x5                 ? string & 0x1f
                      : string == 0xd9 || string == 0xc4 ? number(1)
                                                         : 0;
  return items > 0 && at + size <= payload.size() ? payload.substr(at, size) : std::string_view();
}

}  // namespace raftcs::wire
