// comparable.cpp: see comparable.hpp.
#include "wire/comparable.hpp"

#include <map>

#include "wire/msgpack_in.hpp"

namespace raftcs::wire {
namespace {

enum Head : uint8_t {
  kFixArrayHead = 0x90,
  kFixTextHead = 0xa0,
  kBytes32Head = 0xc6,
  kUint64Head = 0xcf,
  kInt64Head = 0xd3,
  kArray32Head = 0xdd,
  kMap32Head = 0xdf,
};

bool is_between(uint8_t code, uint8_t first, uint8_t last) { return code >= first && code <= last; }

bool is_array(uint8_t code) {
  return is_between(code, kFixArrayHead, 0x9f) || is_between(code, 0xdc, kArray32Head);
}

bool is_map(uint8_t code) {
  return is_between(code, 0x80, 0x8f) || is_between(code, 0xde, kMap32Head);
}

void put(std::string* out, uint8_t head, uint64_t number, int size) {
  *out += static_cast<char>(head);
  for (int shift = 8 * (size - 1); shift >= 0; shift -= 8)
    *out += static_cast<char>(number >> shift);
}

void put_string(std::string* out, std::string_view text, bool is_name) {
  if (is_name && text.size() < 32)
    put(out, static_cast<uint8_t>(kFixTextHead | text.size()), 0, 0);
  else
    put(out, kBytes32Head, text.size(), 4);
  *out += text;
}

enum class MapOrder : uint8_t { as_sent, sorted };

// Requires: the command is well-formed, which also bounds the recursion.
class ComparableWriter {
 public:
  ComparableWriter(const Bytes& command, MapOrder order)
      : command_(command), in_(command), order_(order) {}

  void put_value(std::string* out) {
    const size_t begin = in_.position();
    const uint8_t code = command_[begin];
    const bool is_name = values_++ == 1;
    const bool is_above_int64 = code == kUint64Head && command_[begin + 1] >= 0x80;
    if (is_between(code, 0xcc, kInt64Head) && !is_above_int64) {
      const int64_t number = in_.read_int("number", INT64_MIN, INT64_MAX);
      number >= 0 && number < 128 ? put(out, static_cast<uint8_t>(number), 0, 0)
                                  : put(out, kInt64Head, static_cast<uint64_t>(number), 8);
    } else if (is_between(code, 0xe0, 0xff)) {
      put(out, kInt64Head, static_cast<uint64_t>(in_.read_int("number", -32, -1)), 8);
    } else if (in_.next_is_str()) {
      put_string(out, in_.read_str("text", UINT32_MAX), is_name);
    } else if (is_between(code, 0xc4, kBytes32Head)) {
      put_string(out, in_.read_bin_view("bytes", UINT32_MAX), is_name);
    } else if (is_array(code)) {
      const uint32_t count = in_.read_array("array");
      count < 16 ? put(out, static_cast<uint8_t>(kFixArrayHead | count), 0, 0)
                 : put(out, kArray32Head, count, 4);
      for (uint32_t i = 0; i < count; ++i) put_value(out);
    } else if (is_map(code) && order_ == MapOrder::sorted) {
      put_sorted_map(out);
    } else {
      in_.skip("value");
      *out += command_.view().substr(begin, in_.position() - begin);
    }
  }

 private:
  // The last value of a repeated key counts, as in the calling convention.
  void put_sorted_map(std::string* out) {
    std::map<std::string, std::string> entries;
    for (uint32_t left = in_.read_map("map"); left > 0; --left) {
      std::string key, value;
      put_value(&key);
      put_value(&value);
      entries.insert_or_assign(std::move(key), std::move(value));
    }
    put(out, kMap32Head, entries.size(), 4);
    for (const auto& [key, value] : entries) out->append(key).append(value);
  }

  const Bytes& command_;
  MsgpackIn in_;
  const MapOrder order_;
  size_t values_ = 0;
};

std::optional<std::string> comparable_in(MapOrder order, const Bytes& command) {
  MsgpackIn whole(command);
  whole.skip("command");
  if (!whole.at_end() || !is_array(command[0])) return std::nullopt;
  std::string out;
  out.reserve(command.size() + 32);
  ComparableWriter(command, order).put_value(&out);
  return out;
}

}  // namespace

std::optional<std::string> comparable(const Bytes& command) {
  return comparable_in(MapOrder::as_sent, command);
}

std::optional<std::string> comparable_with_sorted_maps(const Bytes& command) {
  return comparable_in(MapOrder::sorted, command);
}

bool has_map(const Bytes& command) {
  MsgpackIn in(command);
  in.read_array("command");
  while (!in.failed() && !in.at_end()) {
    const uint8_t code = command[in.position()];
    if (is_map(code)) return true;
    if (is_array(code))
      in.read_array("array");
    else
      in.skip("value");
  }
  return false;
}

}  // namespace raftcs::wire
