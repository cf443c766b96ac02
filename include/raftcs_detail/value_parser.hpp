// value_parser.hpp: parses MessagePack into the objects of msgpack-cxx.
//
// Used by value_codec.hpp. The parser of msgpack-cxx accepts the same input, but merely
// including it makes a table service much slower to compile. So does msgpack/object.hpp, which
// defines the constructors, comparisons and map entries of an object. Use those of raftcs instead.
#ifndef RAFTCS_VALUE_PARSER_HPP
#define RAFTCS_VALUE_PARSER_HPP

#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

#include <bit>
#include <cstdint>
#include <msgpack/object_fwd.hpp>
#include <msgpack/zone.hpp>
#include <new>
#include <optional>
#include <string_view>

namespace raftcs::detail::typed {

inline msgpack::object nil_object() {
  static_assert(msgpack::type::NIL == 0);
  struct Zeros {
    unsigned char bytes[sizeof(msgpack::object)];
  };
  return std::bit_cast<msgpack::object>(Zeros{});
}

struct MapEntry {
  msgpack::object key, val;
};

// Requires: parse() has made the map.
inline const MapEntry* entries_of(const msgpack::object& map) {
  return reinterpret_cast<const MapEntry*>(map.via.map.ptr);
}

class Parser {
 public:
  Parser(std::string_view bytes, msgpack::zone& zone)
      : next_(bytes.data()), end_(bytes.data() + bytes.size()), zone_(zone) {}

  // False unless exactly one value fills the bytes. It does not recurse, so any depth is safe.
  bool read_all(msgpack::object& root, size_t depth_max) {
    Level top{.next = &root, .remaining = 1};
    for (Level* level = &top; level != nullptr;) {
      if (level->remaining == 0) {
        level = level->outer;
        continue;
      }
      msgpack::object& value = level->take();
      if (!read(value)) return false;
      if (value.type != msgpack::type::ARRAY && value.type != msgpack::type::MAP) continue;
      if (level->depth == depth_max) return false;
      if (level->inner == nullptr)
        level->inner = new (allocate<Level>(1)) Level{.outer = level, .depth = level->depth + 1};
      level = level->inner;
      if (!open(value, *level)) return false;
    }
    return next_ == end_;
  }

 private:
  // The unread elements of an array or a map. All containers of one depth share it.
  struct Level {
    msgpack::object* next = nullptr;
    MapEntry* next_entry = nullptr;  // null in an array
    size_t remaining = 0;            // An entry counts twice.
    Level *outer = nullptr, *inner = nullptr;
    size_t depth = 0;

    msgpack::object& take() {
      --remaining;
      if (next_entry == nullptr) return *next++;
      if (remaining % 2 == 1) return next_entry->key;
      return next_entry++->val;
    }
  };

  size_t unread() const { return static_cast<size_t>(end_ - next_); }
  template <class T>
  T* allocate(size_t count) {
    return static_cast<T*>(zone_.allocate_align(count * sizeof(T), alignof(T)));
  }

  bool open(msgpack::object& container, Level& level) {
    const bool is_map = container.type == msgpack::type::MAP;
    const size_t count = is_map ? container.via.map.size : container.via.array.size;
    level.remaining = is_map ? 2 * count : count;
    if (count == 0) return true;
    // Each value takes a byte, so false lengths cannot allocate more than a valid input does.
    expected_ += level.remaining;
    if (expected_ > unread()) return false;
    level.next_entry = is_map ? allocate<MapEntry>(count) : nullptr;
    if (is_map)
      container.via.map.ptr = reinterpret_cast<msgpack::object_kv*>(level.next_entry);
    else
      container.via.array.ptr = level.next = allocate<msgpack::object>(count);
    return true;
  }

  // Of an array or a map, this reads only the size.
  bool read(msgpack::object& to) {
    namespace type = msgpack::type;
    if (next_ == end_) return false;
    --expected_;
    const unsigned tag = static_cast<uint8_t>(*next_++);
    if (tag < 0x80 || tag >= 0xe0) return set_signed(to, static_cast<int8_t>(tag));
    if (tag < 0x90) return set_sized(to, type::MAP, tag - 0x80);
    if (tag < 0xa0) return set_sized(to, type::ARRAY, tag - 0x90);
    if (tag < 0xc0) return set_sized(to, type::STR, tag - 0xa0);

    // How many bytes of a number or a size follow each of the remaining tags.
    constexpr uint8_t kWidths[] = {0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 4, 8, 1, 2, 4, 8,
                                   1, 2, 4, 8, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4};
    const size_t width = kWidths[tag - 0xc0];
    if (width > unread()) return false;
    uint64_t number = 0;
    for (size_t i = 0; i < width; ++i) number = number << 8 | static_cast<uint8_t>(*next_++);

    if (tag == 0xc1) return false;
    if (tag == 0xc0) {
      to = nil_object();
    } else if (tag <= 0xc3) {
      to.type = type::BOOLEAN;
      to.via.boolean = tag == 0xc3;
    } else if (tag <= 0xc9) {
      return set_sized(to, tag <= 0xc6 ? type::BIN : type::EXT, number);
    } else if (tag == 0xca) {
      to.type = type::FLOAT32;
      to.via.f64 = static_cast<double>(std::bit_cast<float>(static_cast<uint32_t>(number)));
    } else if (tag == 0xcb) {
      to.type = type::FLOAT64;
      to.via.f64 = std::bit_cast<double>(number);
    } else if (tag <= 0xcf) {
      to.type = type::POSITIVE_INTEGER;
      to.via.u64 = number;
    } else if (tag <= 0xd3) {
      const size_t unused_bits = 64 - 8 * width;
      return set_signed(to, static_cast<int64_t>(number << unused_bits) >> unused_bits);
    } else if (tag <= 0xd8) {
      return set_sized(to, type::EXT, uint64_t{1} << (tag - 0xd4));
    } else {
      return set_sized(to, tag <= 0xdb ? type::STR : tag <= 0xdd ? type::ARRAY : type::MAP, number);
    }
    return true;
  }
  static bool set_signed(msgpack::object& to, int64_t number) {
    to.type = number < 0 ? msgpack::type::NEGATIVE_INTEGER : msgpack::type::POSITIVE_INTEGER;
    if (number < 0)
      to.via.i64 = number;
    else
      to.via.u64 = static_cast<uint64_t>(number);
    return true;
  }
  bool set_sized(msgpack::object& to, msgpack::type::object_type type, uint64_t wide_size) {
    const auto size = static_cast<uint32_t>(wide_size);
    to.type = type;
    if (type == msgpack::type::ARRAY) return to.via.array = {size, nullptr}, true;
    if (type == msgpack::type::MAP) return to.via.map = {size, nullptr}, true;
    // The bytes of an extension begin with its type.
    const uint64_t bytes = type == msgpack::type::EXT ? wide_size + 1 : wide_size;
    if (bytes > unread()) return false;
    if (type == msgpack::type::STR) to.via.str = {size, next_};
    if (type == msgpack::type::BIN) to.via.bin = {size, next_};
    if (type == msgpack::type::EXT) to.via.ext = {size, next_};
    next_ += bytes;
    return true;
  }

  const char* next_;
  const char* const end_;
  msgpack::zone& zone_;
  size_t expected_ = 1;  // values that are announced and not yet read
};

// The one value that fills `bytes`. It points into `bytes` and `zone`.
inline std::optional<msgpack::object> parse(std::string_view bytes, msgpack::zone& zone,
                                            size_t depth_max = 32) {
  msgpack::object value = nil_object();
  if (!Parser(bytes, zone).read_all(value, depth_max)) return std::nullopt;
  return value;
}

}  // namespace raftcs::detail::typed

#endif
