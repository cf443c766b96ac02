// table_codec.hpp: converts between C++ values and the bytes of raftcs_tables.h.
//
// Used by raftcs_table_service.hpp. The library checks every value in both directions, so these
// classes do not. Functions for scalars are not inlined, which keeps plugins quick to compile.
#ifndef RAFTCS_TABLE_CODEC_HPP
#define RAFTCS_TABLE_CODEC_HPP

#include "value_types.hpp"

namespace raftcs::detail::typed {

struct AnyMember {
  template <class Member>
  operator Member() const;  // NOLINT(google-explicit-constructor)
};
template <class T>
struct AnyBaseOf {
  template <class Base, std::enable_if_t<std::is_base_of_v<Base, T>, int> = 0>
  operator Base() const;  // NOLINT(google-explicit-constructor)
};
template <size_t>
using AnyMemberAt = AnyMember;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
#pragma GCC diagnostic ignored "-Wmissing-braces"
template <class T, size_t... kAt>
constexpr bool takes_initializers(std::index_sequence<kAt...>) {
  return requires { T{AnyMemberAt<kAt>{}...}; };
}

// The members of such a struct can be counted by the initializers that it takes.
template <class T>
concept PlainStruct = std::is_aggregate_v<T> && !requires { T{AnyBaseOf<T>{}}; };
#pragma GCC diagnostic pop

template <class T>
concept ListsAllMembers =
    PlainStruct<T> && (!takes_initializers<T>(std::make_index_sequence<kFieldCount<T> + 1>()));

// Writes records by position, and scalars in their shortest form, which the library only copies.
class RowWriter {
 public:
  RowWriter() = default;
  RowWriter(const RowWriter&) = delete;
  RowWriter& operator=(const RowWriter&) = delete;
  ~RowWriter() { delete[] buffer_; }

  // The result is valid until the next call.
  template <class T>
  std::string_view encode(const T& value) {
    size_ = 0;
    put(value);
    return {buffer_, size_};
  }

 private:
  static constexpr size_t kHeadBytesMax = 9;

  template <class T>
  void put(const T& value) {
    if constexpr (Formatted<T>) {
      put(Format<T>::write(value));
    } else if constexpr (std::is_same_v<T, bool>) {
      put_head(value ? 0xc3 : 0xc2);
    } else if constexpr (Integer<T> && std::is_signed_v<T>) {
      if (static_cast<int64_t>(value) != value)
        throw std::out_of_range("an integer must fit into 64 bits");
      put_signed(static_cast<int64_t>(value));
    } else if constexpr (Integer<T>) {
      put_unsigned(value);
    } else if constexpr (std::is_enum_v<T>) {
      put(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_same_v<T, double>) {
      put_head(0xcb, std::bit_cast<uint64_t>(value), 8);
    } else if constexpr (Record<T>) {
      put(value.raftcs_fields());
    } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      put_string(0xd9, value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      put_string(0xc4, value.data);
    } else if constexpr (kIs<T, std::optional>) {
      static_assert(!kIs<typename T::value_type, std::optional>, "optionals cannot be nested");
      value ? put(*value) : put_head(0xc0);
    } else if constexpr (kIs<T, Page>) {
      value.stored_.empty() ? put(value.rows_) : put_raw(value.stored_);
    } else if constexpr (Sequence<T>) {
      put_count(0x90, 0xdc, value.size());
      for (auto&& item : value) put<typename T::value_type>(item);
    } else if constexpr (kIs<T, std::map>) {
      put_count(0x80, 0xde, value.size());
      for (const auto& [key, item] : value) {
        put(key);
        put(item);
      }
    } else {
      static_assert(Tuple<T>, "unsupported type: give a struct RAFTCS_FIELDS");
      put_elements(value, std::make_index_sequence<std::tuple_size_v<T>>());
    }
  }
  template <class T, size_t... kAt>
  void put_elements(const T& tuple, std::index_sequence<kAt...>) {
    put_count(0x90, 0xdc, sizeof...(kAt));
    (put(std::get<kAt>(tuple)), ...);
  }

  char* room_for(size_t bytes) {
    if (capacity_ - size_ < bytes) grow(2 * (size_ + bytes) + 256);
    return buffer_ + size_;
  }
  [[gnu::noinline]] void grow(size_t capacity) {
    char* const larger = new char[capacity];
    if (size_ != 0) std::memcpy(larger, buffer_, size_);
    delete[] buffer_;
    buffer_ = larger;
    capacity_ = capacity;
  }
  // A tag, and the last `bytes` of the number. Plugins run only on little-endian machines.
  void put_head(uint64_t tag, uint64_t number = 0, size_t bytes = 0) {
    char* const to = room_for(kHeadBytesMax);
    size_ += 1 + bytes;
    to[0] = static_cast<char>(tag);
    if (bytes == 0) return;
    const uint64_t big_endian = __builtin_bswap64(number << (64 - 8 * bytes));
    std::memcpy(to + 1, &big_endian, sizeof big_endian);
  }
  // Four consecutive tags stand for 1, 2, 4 and 8 bytes. Takes the first that holds `magnitude`.
  [[gnu::noinline]] void put_shortest(uint64_t first_tag, uint64_t number, uint64_t magnitude) {
    const unsigned step = magnitude <= UINT8_MAX    ? 0
                          : magnitude <= UINT16_MAX ? 1
                          : magnitude <= UINT32_MAX ? 2
                                                    : 3;
    put_head(first_tag + step, number, size_t{1} << step);
  }
  [[gnu::noinline]] void put_unsigned(uint64_t number) {
    number < 0x80 ? put_head(number) : put_shortest(0xcc, number, number);
  }
  [[gnu::noinline]] void put_signed(int64_t number) {
    const auto bits = static_cast<uint64_t>(number);
    if (number >= 0) return put_unsigned(bits);
    number >= -32 ? put_head(bits) : put_shortest(0xd0, bits, ~bits << 1);
  }
  [[gnu::noinline]] void put_count(uint64_t short_tag, uint64_t long_tag, size_t count) {
    if (count < 16) return put_head(short_tag + count);
    // There is no tag for a count of one byte.
    put_shortest(long_tag - 1, count, count <= UINT16_MAX ? UINT16_MAX : UINT32_MAX);
  }
  [[gnu::noinline]] void put_string(uint64_t first_tag, std::string_view text) {
    const size_t bytes = text.size();
    if (bytes > UINT32_MAX) throw std::length_error("a string must be shorter than 4 GiB");
    if (first_tag == 0xd9 && bytes < 32)
      put_head(0xa0 + bytes);
    else
      put_shortest(first_tag, bytes, bytes);
    put_raw(text);
  }
  void put_raw(std::string_view bytes) {
    if (!bytes.empty()) std::memcpy(room_for(bytes.size()), bytes.data(), bytes.size());
    size_ += bytes.size();
  }

  char* buffer_ = nullptr;
  size_t size_ = 0, capacity_ = 0;
};

// Rows have their records by position, and arguments by name.
enum class Layout { by_position, by_name };

// Reads into existing values, so that a scan reuses the memory of its strings.
// Requires: the library has given out the bytes, for this type.
class RowReader {
 public:
  explicit RowReader(const void* bytes) : next_(static_cast<const char*>(bytes)) {}

  const char* position() const { return next_; }
  // False if RowWriter may give other bytes for the values, such as a set in another order.
  bool is_verbatim() const { return is_verbatim_; }

  template <Layout kLayout = Layout::by_position, class T>
  void get(T& to) {
    if constexpr (Formatted<T>) {
      is_verbatim_ = false;
      decltype(Format<T>::write(to)) basic{};
      get<kLayout>(basic);
      if (!Format<T>::read(basic, to))
        throw std::range_error(
            "a time or a duration does not fit its std::chrono type exactly; use raftcs::Timestamp "
            "or std::chrono::nanoseconds");
    } else if constexpr (std::is_same_v<T, bool>) {
      to = take<uint8_t>() == 0xc3;
    } else if constexpr (Integer<T> || std::is_enum_v<T>) {
      to = static_cast<T>(take_integer());
    } else if constexpr (std::is_same_v<T, double>) {
      ++next_;  // A canonical float has 64 bits.
      to = std::bit_cast<double>(take<uint64_t>());
    } else if constexpr (std::is_same_v<T, std::string>) {
      get_string(to);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      get_string(to.data);
    } else if constexpr (kIs<T, std::optional>) {
      if (*next_ != '\xc0') return get<kLayout>(to.emplace(typename T::value_type{}));
      ++next_;
      to.reset();
    } else if constexpr (kIs<T, Page>) {
      get<kLayout>(to.rows());
    } else if constexpr (Sequence<T>) {
      get_sequence<kLayout>(to);
    } else if constexpr (kIs<T, std::map>) {
      get_map<kLayout>(to);
    } else if constexpr (Tuple<T>) {
      get_elements<kLayout>(to, std::make_index_sequence<std::tuple_size_v<T>>());
    } else if constexpr (kLayout == Layout::by_name) {
      get_named_fields(to);
    } else {
      if constexpr (!ListsAllMembers<T>) to = T{};
      auto fields = to.raftcs_fields();
      get(fields);
    }
  }

  // Of an array or a map.
  size_t take_count() {
    const auto tag = take<uint8_t>();
    if (tag < 0xa0) return tag & 0x0fU;
    return tag == 0xdc || tag == 0xde ? take<uint16_t>() : take<uint32_t>();
  }

 private:
  template <Layout kLayout, class T>
  void get_sequence(T& to) {
    const size_t count = take_count();
    to.clear();
    if constexpr (kIs<T, std::vector>) to.reserve(count);
    for (size_t i = 0; i < count; ++i) {
      typename T::value_type item{};
      get<kLayout>(item);
      if constexpr (kIs<T, std::set>) {
        is_verbatim_ = false;
        if constexpr (kLayout == Layout::by_position) check_not_merged(to, item);
        to.insert(to.end(), std::move(item));
      } else {
        to.push_back(std::move(item));
      }
    }
  }
  // An import, or code with another order, may have stored both items.
  template <class T>
  static void check_not_merged(const T& set, const typename T::value_type& item) {
    if (set.empty() || set.key_comp()(*set.rbegin(), item)) return;
    const auto same = set.find(item);
    if (same == set.end() || RowWriter().encode(*same) == RowWriter().encode(item)) return;
    throw std::range_error(
        "a std::set would lose an item, because its comparator takes two stored items for equal; "
        "keep one of them, or change the comparator");
  }
  template <Layout kLayout, class T>
  void get_map(T& to) {
    is_verbatim_ = false;
    const size_t count = take_count();
    to.clear();
    for (size_t i = 0; i < count; ++i) {
      typename T::key_type key{};
      typename T::mapped_type item{};
      get<kLayout>(key);
      get<kLayout>(item);
      to.emplace_hint(to.end(), std::move(key), std::move(item));
    }
    if (to.size() != count)
      throw std::range_error(
          "a std::map would lose an entry, because its comparator takes two keys for equal; keep "
          "one of them, or change the comparator");
  }
  // A tuple inside an argument is the record {_0, _1}.
  template <Layout kLayout, class T, size_t... kAt>
  void get_elements(T& tuple, std::index_sequence<kAt...>) {
    [[maybe_unused]] const bool has_names =
        kLayout == Layout::by_name && ((*next_ & 0xf0) == 0x80 || *next_ == '\xde');
    take_count();
    ((has_names ? void(take_name()) : void(), get<kLayout>(std::get<kAt>(tuple))), ...);
  }
  // Fields are in declared order. A computed one may be absent, and keeps its new initial value.
  template <class T>
  void get_named_fields(T& to) {
    to = T{};
    size_t remaining = take_count();
    for_each_field(to, [&](std::string_view name, auto& member) {
      if (remaining == 0 || RowReader(next_).take_name() != name) return;
      --remaining;
      take_name();
      this->get<Layout::by_name>(member);
    });
  }

  template <class Number>
  Number take() {
    std::make_unsigned_t<Number> bits = 0;
    std::memcpy(&bits, next_, sizeof(Number));
    next_ += sizeof(Number);
    if constexpr (sizeof bits == 2) bits = __builtin_bswap16(bits);
    if constexpr (sizeof bits == 4) bits = __builtin_bswap32(bits);
    if constexpr (sizeof bits == 8) bits = __builtin_bswap64(bits);
    return static_cast<Number>(bits);
  }
  // A uint64_t keeps its bits.
  [[gnu::noinline]] int64_t take_integer() {
    const auto tag = take<uint8_t>();
    if (static_cast<int8_t>(tag) >= -32) return static_cast<int8_t>(tag);
    if (tag == 0xce) return take<uint32_t>();
    if (tag == 0xcd) return take<uint16_t>();
    if (tag == 0xcc) return take<uint8_t>();
    if (tag == 0xd0) return take<int8_t>();
    if (tag == 0xd1) return take<int16_t>();
    if (tag == 0xd2) return take<int32_t>();
    return take<int64_t>();
  }
  [[gnu::always_inline]] std::string_view take_string() {
    const auto tag = take<uint8_t>();
    const size_t bytes = tag < 0xc0                   ? tag & 0x1fU
                         : tag == 0xd9 || tag == 0xc4 ? take<uint8_t>()
                         : tag == 0xda || tag == 0xc5 ? take<uint16_t>()
                                                      : take<uint32_t>();
    next_ += bytes;
    return {next_ - bytes, bytes};
  }
  [[gnu::noinline]] std::string_view take_name() { return take_string(); }
  // Each way is cheaper than assign(), which allows for overlap.
  [[gnu::noinline]] void get_string(std::string& to) {
    const std::string_view text = take_string();
    if (text.size() <= to.size()) {
      to.erase(text.size());
      std::memcpy(to.data(), text.data(), text.size());
    } else {
      assign(to, text);
    }
  }

  const char* next_;
  bool is_verbatim_ = true;
};

}  // namespace raftcs::detail::typed

#endif
