// value_codec.hpp: C++ values in the encoding of docs/extend/calling-convention.md.
//
// Used by all typed services. Header only, C++20. The adaptors of msgpack-cxx are not used: they
// accept missing fields, and the bytes that they write for floats depend on its version.
#ifndef RAFTCS_VALUE_CODEC_HPP
#define RAFTCS_VALUE_CODEC_HPP

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "member_check.hpp"
#include "text.hpp"
#include "utf8.hpp"
#include "value_parser.hpp"

// Lists the data members of a service or a record. Their names are stored in snapshots.
#define RAFTCS_FIELDS(...)                                                        \
  static constexpr std::string_view raftcs_field_names() { return #__VA_ARGS__; } \
  auto raftcs_fields() { return std::tie(__VA_ARGS__); }                          \
  auto raftcs_fields() const { return std::tie(__VA_ARGS__); }                    \
  RAFTCS_MEMBER_CHECK(__VA_ARGS__)

namespace raftcs {

// The type `bytes`. A std::string is the type `str`, which must be UTF-8.
struct Bytes {
  std::string data;
  auto operator<=>(const Bytes&) const = default;
};

template <class Row>
class Page;  // table_page.hpp

namespace detail::typed {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... Ts>
inline constexpr bool kIs<Template<Ts...>, Template> = true;

template <class T, class Parameter>
struct Dependent {
  using Type = T;
};
// T itself, but a template that uses it compiles that part only when it is instantiated.
template <class T, class Parameter>
using Deferred = typename Dependent<T, Parameter>::Type;

template <class T>  // whether a plain char is signed depends on the machine
concept Integer = std::is_integral_v<T> && !std::is_same_v<T, bool> && !std::is_same_v<T, char>;
template <class T>
concept Record = requires { T::raftcs_field_names(); };
template <class T>
concept Sequence = kIs<T, std::vector> || kIs<T, std::deque> || kIs<T, std::set> || kIs<T, Page>;
template <class T>
concept Tuple = kIs<T, std::tuple> || kIs<T, std::pair>;

// Calls have strict types. The state keeps any string and float, and omits initial values.
enum class Use { call, state };

// Converts T to a basic type and back, in calls. value_types.hpp has the specializations.
template <class T>
struct Format {};
template <class T>
concept Formatted = requires(const T& value) { Format<T>::write(value); };

// Which fields a record in the state has. A digest has all, so that it does not depend on defaults.
enum class Form { snapshot, stored_default, digest };

// The first key of a record in a stored default.
inline constexpr std::string_view kRecordMark = "$record";
inline constexpr std::string_view kKeyStep = "$key";

// Extends a path, which lists the fields that lead to a value in the state, while it exists.
template <Use kUse>
class Step {
 public:
  Step(std::string& path, std::string_view name) : path_(path), length_(path.size()) {
    if constexpr (kUse == Use::state) path.append(path.empty() ? "" : ".").append(name);
  }
  Step(const Step&) = delete;
  ~Step() {
    if constexpr (kUse == Use::state) path_.resize(length_);
  }

 private:
  std::string& path_;
  size_t length_;
};

// The step to an element of a tuple. Calls have no paths.
template <Use kUse>
auto element_step(size_t position) {
  if constexpr (kUse == Use::state)
    return std::to_string(position);
  else
    return std::string_view();
}

template <class T>
inline constexpr size_t kFieldCount =
    std::tuple_size_v<decltype(std::declval<T>().raftcs_fields())>;

// The names in the argument list of a macro, such as "a, b".
template <size_t kCount>
constexpr std::array<std::string_view, kCount> split_names(std::string_view list) {
  std::array<std::string_view, kCount> names{};
  for (std::string_view& name : names) name = take_listed_name(list);
  return names;
}

// Calls visit(name, member) in declared order.
template <class T, class Visit>
void for_each_field(T& record, const Visit& visit) {
  constexpr auto kNames = split_names<kFieldCount<T&>>(T::raftcs_field_names());
  [[maybe_unused]] auto next = kNames.begin();
  std::apply([&](auto&... member) { (visit(*next++, member), ...); }, record.raftcs_fields());
}

// Changes with the names of the fields at any depth, as the digest of an equal state does.
template <class T, class... Open>
constexpr uint32_t layout_hash() {
  uint32_t hash = 0;
  if constexpr ((std::is_same_v<T, Open> || ...)) {
    return hash;
  } else if constexpr (Record<T>) {
    for (const char c : T::raftcs_field_names()) hash = hash * 131 + static_cast<uint8_t>(c);
    return hash * 131 + layout_hash<decltype(std::declval<T>().raftcs_fields()), T, Open...>();
  } else if constexpr (Tuple<T>) {
    [&hash]<size_t... kAt>(std::index_sequence<kAt...>) {
      ((hash =
            hash * 131 + layout_hash<std::remove_cvref_t<std::tuple_element_t<kAt, T>>, Open...>()),
       ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (Sequence<T> || kIs<T, std::map> || kIs<T, std::optional>) {
    hash = layout_hash<typename T::value_type, Open...>();
  }
  return hash;
}

template <class T>
concept HasOwnOrder = !std::is_empty_v<typename T::key_compare>;

// False if a comparator visibly differs. One that may point into the state cannot be compared.
template <HasOwnOrder T>
bool has_same_order(const T& a, const T& b) {
  using Compare = typename T::key_compare;
  if constexpr (std::has_unique_object_representations_v<Compare> &&
                (std::is_pointer_v<Compare> || sizeof(Compare) < sizeof(void*))) {
    using Raw = std::array<char, sizeof(Compare)>;
    return std::bit_cast<Raw>(a.key_comp()) == std::bit_cast<Raw>(b.key_comp());
  } else if constexpr (std::is_constructible_v<bool, Compare>) {
    return static_cast<bool>(a.key_comp()) == static_cast<bool>(b.key_comp());
  } else {
    return true;
  }
}

template <class T>
using EncodedFields = std::vector<std::pair<std::string_view, Deferred<std::string, T>>>;

// Hidden, or two plugins with a class of the same name would share its static variable.
template <class T>
__attribute__((visibility("hidden"))) const EncodedFields<T>& initial_fields();

// Appends a tag and the last `bytes` of the number, in big-endian order.
[[gnu::noinline]] inline void append_head(std::string& to, uint64_t tag, uint64_t number = 0,
                                          size_t bytes = 0) {
  char head[9] = {static_cast<char>(tag)};
  for (size_t at = bytes; at != 0; --at, number >>= 8) head[at] = static_cast<char>(number);
  append(to, {head, 1 + bytes});
}
// Four consecutive tags stand for 1, 2, 4 and 8 bytes. Takes the first that holds `magnitude`.
inline void append_shortest(std::string& to, uint64_t first_tag, uint64_t number,
                            uint64_t magnitude) {
  const unsigned step = magnitude <= UINT8_MAX    ? 0
                        : magnitude <= UINT16_MAX ? 1
                        : magnitude <= UINT32_MAX ? 2
                                                  : 3;
  append_head(to, first_tag + step, number, size_t{1} << step);
}

template <Use kUse>
class Encoder {
 public:
  std::string bytes;
  bool is_valid = true;  // false: a string was not UTF-8, or a float not finite

  explicit Encoder(Form form = Form::snapshot) : form_(form) {}

  Encoder& array(size_t size) { return put_count(0x90, 0xdc, size); }
  Encoder& map(size_t size) { return put_count(0x80, 0xde, size); }
  Encoder& nil() { return append_head(bytes, 0xc0), *this; }

  template <class T>
  Encoder& put(const T& value) {
    if constexpr (kUse == Use::call && Formatted<T>) {
      put(Format<T>::write(value));
    } else if constexpr (std::is_same_v<T, bool>) {
      append_head(bytes, value ? 0xc3 : 0xc2);
    } else if constexpr (Integer<T> && std::is_signed_v<T>) {
      put_signed(static_cast<int64_t>(value));
    } else if constexpr (Integer<T>) {
      put_unsigned(static_cast<uint64_t>(value));
    } else if constexpr (std::is_enum_v<T>) {
      put(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_same_v<T, double>) {
      put_float(value);
    } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      put_string(value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      append_shortest(bytes, 0xc4, value.data.size(), length(value.data.size()));
      append(bytes, value.data);
    } else if constexpr (kIs<T, std::optional>) {
      static_assert(!kIs<typename T::value_type, std::optional>, "optionals cannot be nested");
      value ? put_item(*value) : nil();
    } else if constexpr (Sequence<T>) {
      array(value.size());
      for (auto&& item : value) put_item<typename T::value_type>(item);
    } else if constexpr (kIs<T, std::map>) {
      map(value.size());
      for (const auto& [key, item] : value) put_at(kKeyStep, key).put_item(item);
    } else if constexpr (Tuple<T>) {
      array(std::tuple_size_v<T>);
      [[maybe_unused]] size_t at = 0;
      std::apply([&](const auto&... item) { (this->put_at(element_step<kUse>(at++), item), ...); },
                 value);
    } else {
      static_assert(Record<T>,
                    "unsupported type: give a struct RAFTCS_FIELDS, and use std::map and std::set "
                    "instead of unordered containers, whose order a restore would change");
      put_record(value);
    }
    return *this;
  }

  // The fields of a service, with the defaults of all fields that are omitted at any depth.
  template <Record T>
  void put_state(const T& state) {
    EncodedFields<T> fields = encode_fields(state);
    if (!omitted_.empty()) {
      if (fields.empty()) {
        const std::string_view names = T::raftcs_field_names();
        for (const auto& field : initial_fields<T>())
          if (field.first == names.substr(0, names.find_first_of(", "))) fields.push_back(field);
      }
      // The defaults go under a repeated key, the only place that release 0.4 skips.
      const Bytes table{Encoder().put(omitted_).bytes};
      fields.insert(fields.begin(), {fields[0].first, Encoder().put(table).bytes});
    }
    put_fields(fields);
  }

  // Those that the form includes, sorted by name.
  template <Record T>
  EncodedFields<T> encode_fields(const T& record, bool may_omit = true) {
    EncodedFields<T> fields;
    fields.reserve(kFieldCount<T> + 1);
    if (form_ == Form::stored_default) fields.emplace_back(kRecordMark, "\xc0");
    std::string outer = std::exchange(bytes, {});
    for_each_field(record, [&]<class F>(std::string_view name, const F& member) {
      const Step<kUse> step(path_, name);
      if constexpr (HasOwnOrder<F>) this->template check_order_of_field<T>(name, member);
      fields.emplace_back(name, std::exchange(this->put(member).bytes, {}));
      if (!may_omit || form_ != Form::snapshot) return;
      const EncodedFields<T>& initial = initial_fields<T>();
      if (!std::binary_search(initial.begin(), initial.end(), fields.back())) return;
      fields.pop_back();
      if (const auto [entry, is_new] = omitted_.try_emplace(path_); is_new)
        entry->second.data = Encoder(Form::stored_default).put(member).bytes;
    });
    bytes = std::move(outer);
    std::sort(fields.begin(), fields.end());
    return fields;
  }

 private:
  struct Unused {};

  Form form_;
  std::string path_;
  std::conditional_t<kUse == Use::state, std::map<std::string, Bytes>, Unused> omitted_;  // by path

  template <class T>
  Encoder& put_item(const T& item) {
    if constexpr (kUse == Use::state && HasOwnOrder<T>) check_order(item, T{});
    return put(item);
  }
  template <class T>
  Encoder& put_at(std::string_view name, const T& item) {
    const Step<kUse> step(path_, name);
    return put_item(item);
  }
  template <class T, class F>
  void check_order_of_field(std::string_view name, const F& member) const {
    const T fresh{};
    for_each_field(fresh, [&]<class G>(std::string_view other, const G& restored) {
      if constexpr (std::is_same_v<F, G>)
        if (other == name) this->check_order(member, restored);
    });
  }
  template <class T>
  void check_order(const T& now, const T& restored) const {
    if (has_same_order(now, restored)) return;
    throw std::logic_error("cannot snapshot the field '" + path_ +
                           "': a restore would change the comparator of its map or set. Use a "
                           "comparator without state, or define write_snapshot and read_snapshot");
  }

  static size_t length(size_t size) {
    if (size > UINT32_MAX) throw std::runtime_error("container size overflow");
    return size;
  }

  Encoder& put_count(uint64_t short_tag, uint64_t long_tag, size_t count) {
    if (count < 16)
      append_head(bytes, short_tag + count);
    else if (count <= UINT16_MAX)
      append_head(bytes, long_tag, count, 2);
    else
      append_head(bytes, long_tag + 1, length(count), 4);
    return *this;
  }
  void put_unsigned(uint64_t number) {
    number < 0x80 ? append_head(bytes, number) : append_shortest(bytes, 0xcc, number, number);
  }
  void put_signed(int64_t number) {
    const auto bits = static_cast<uint64_t>(number);
    if (number >= 0) return put_unsigned(bits);
    number >= -32 ? append_head(bytes, bits) : append_shortest(bytes, 0xd0, bits, ~bits << 1);
  }
  void put_string(std::string_view text) {
    if (kUse == Use::call && !is_utf8(text)) is_valid = false;
    if (text.size() < 32)
      append_head(bytes, 0xa0 + text.size());
    else
      append_shortest(bytes, 0xd9, text.size(), length(text.size()));
    append(bytes, text);
  }
  void put_float(double value) {
    if (kUse == Use::call && !std::isfinite(value)) is_valid = false;
    // Processors disagree on the bits of a NaN.
    const uint64_t bits = std::isnan(value) ? 0x7ff8ull << 48 : std::bit_cast<uint64_t>(value);
    append_head(bytes, 0xcb, bits, 8);
  }
  template <class T>
  void put_record(const T& record) {
    if constexpr (kUse == Use::call) {
      map(kFieldCount<T>);
      for_each_field(record, [&](auto name, const auto& member) { this->put(name).put(member); });
    } else {
      put_fields(encode_fields(record));
    }
  }
  template <class Fields>
  void put_fields(const Fields& fields) {
    map(fields.size());
    for (const auto& [name, encoded] : fields) put(name).bytes += encoded;
  }
};

template <class T>
const EncodedFields<T>& initial_fields() {
  static const EncodedFields<T> fields =
      Deferred<Encoder<Use::state>, T>().encode_fields(T{}, false);
  return fields;
}

inline std::optional<std::string_view> string_of(const msgpack::object& from) {
  if (from.type == msgpack::type::STR) return std::string_view(from.via.str.ptr, from.via.str.size);
  if (from.type == msgpack::type::BIN) return std::string_view(from.via.bin.ptr, from.via.bin.size);
  return std::nullopt;
}

// Removes the name from `[name, value...]` and returns it.
inline std::optional<std::string_view> take_name(msgpack::object& message) {
  if (message.type != msgpack::type::ARRAY || message.via.array.size == 0) return std::nullopt;
  --message.via.array.size;
  return string_of(*message.via.array.ptr++);
}

template <class Object>
std::map<std::string_view, const Object*> by_name(const Object& from) {
  std::map<std::string_view, const Object*> named;
  for (uint32_t i = 0; from.type == msgpack::type::MAP && i < from.via.map.size; ++i)
    named[string_of(entries_of(from)[i].key).value_or("")] = &entries_of(from)[i].val;
  return named;
}

// Requires: both have the same type.
inline bool is_same_scalar(const msgpack::object& a, const msgpack::object& b) {
  namespace type = msgpack::type;
  if (a.type == type::BOOLEAN) return a.via.boolean == b.via.boolean;
  if (a.type == type::POSITIVE_INTEGER) return a.via.u64 == b.via.u64;
  if (a.type == type::NEGATIVE_INTEGER) return a.via.i64 == b.via.i64;
  // An encoder writes no extension and no float of 32 bits.
  const auto text = string_of(a);
  return text ? *text == *string_of(b) : a.type == type::NIL;
}

// Whether two parsed defaults are equal, apart from fields that only one build has.
template <class Object>
bool agrees(const Object& stored, const Object& own) {
  if (stored.type != own.type) return false;
  if (own.type == msgpack::type::FLOAT64)
    return std::bit_cast<uint64_t>(stored.via.f64) == std::bit_cast<uint64_t>(own.via.f64);
  if (own.type == msgpack::type::ARRAY) {
    const auto &a = stored.via.array, &b = own.via.array;
    return std::equal(a.ptr, a.ptr + a.size, b.ptr, b.ptr + b.size, agrees<Object>);
  }
  if (own.type != msgpack::type::MAP) return is_same_scalar(stored, own);
  const MapEntry *const a = entries_of(stored), *const a_end = a + stored.via.map.size;
  const MapEntry *const b = entries_of(own), *const b_end = b + own.via.map.size;
  if (const auto fields = by_name(own); fields.contains(kRecordMark))
    return std::all_of(a, a_end, [&](const MapEntry& field) {
      const auto other = fields.find(string_of(field.key).value_or(""));
      return other == fields.end() || agrees<Object>(field.val, *other->second);
    });
  return std::equal(a, a_end, b, b_end, [](const auto& x, const auto& y) {
    return agrees(x.key, y.key) && agrees(x.val, y.val);
  });
}

// The size of a struct that has only the listed fields, packed or with the usual padding.
template <Record T>
constexpr size_t listed_size(bool is_padded) {
  size_t size = 0;
  const auto add = [&](size_t bytes, size_t alignment) {
    size = (is_padded ? (size + alignment - 1) / alignment * alignment : size) + bytes;
  };
  [&]<class... Fields>(std::tuple<Fields...>*) {
    (add(sizeof(Fields), alignof(Fields)), ...);
  }(static_cast<decltype(std::declval<T>().raftcs_fields())*>(nullptr));
  add(0, alignof(T));
  return size;
}

template <class T>
concept HasRoomForPointer = Record<T> && sizeof(T) >= listed_size<T>(false) + sizeof(void*);

// A comparator with state may be unable to compare a key that a command has removed.
template <class T>
concept HasMovableElements =
    !HasOwnOrder<T> && std::allocator_traits<typename T::allocator_type>::is_always_equal::value;

// A record with members that are not listed may point into its own, new elements.
template <class T>
concept CanReuseElements =
    HasMovableElements<T> || Tuple<T> || kIs<T, std::optional> ||
    (Record<T> && (!HasRoomForPointer<T> || sizeof(T) == listed_size<T>(true)));

// A restore fills a tuple's containers in place, so their comparators must stay there.
template <class T>
void move_reusable([[maybe_unused]] T& from, [[maybe_unused]] T& to) {
  if constexpr (Tuple<T>) {
    [&]<size_t... kAt>(std::index_sequence<kAt...>) {
      (typed::move_reusable(std::get<kAt>(from), std::get<kAt>(to)), ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (CanReuseElements<T>) {
    to = std::move(from);
  }
}

// Moves the content of `restored` into the elements that a constructor has made for `original`,
// and gives those to `restored`. A member that is not listed may point to them.
template <class T>
void reuse_elements([[maybe_unused]] T& restored, [[maybe_unused]] T& original) {
  [[maybe_unused]] const auto refill = [](auto& element, auto& content) {
    typed::reuse_elements(content, element);
    element = std::move(content);
  };
  if constexpr (!CanReuseElements<T>) {
    return;
  } else if constexpr (Record<T>) {
    auto fields = restored.raftcs_fields(), original_fields = original.raftcs_fields();
    typed::reuse_elements(fields, original_fields);
  } else if constexpr (Tuple<T>) {
    [&]<size_t... kAt>(std::index_sequence<kAt...>) {
      (typed::reuse_elements(std::get<kAt>(restored), std::get<kAt>(original)), ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (kIs<T, std::optional>) {
    if (restored && original) typed::reuse_elements(*restored, *original);
  } else if constexpr (kIs<T, std::map>) {
    while (!original.empty()) {
      auto node = original.extract(original.begin());
      if (auto content = restored.extract(node.key())) {
        refill(node.key(), content.key());
        refill(node.mapped(), content.mapped());
        restored.insert(std::move(node));
      }
    }
  } else if constexpr (kIs<T, std::set>) {
    while (!original.empty()) {
      auto node = original.extract(original.begin());
      if (auto content = restored.extract(node.value())) {
        refill(node.value(), content.value());
        restored.insert(std::move(node));
      }
    }
  } else {
    original.resize(restored.size());
    if constexpr (std::is_scalar_v<typename T::value_type>)
      std::copy(restored.begin(), restored.end(), original.begin());
    else
      for (size_t at = 0; at < restored.size(); ++at) refill(original[at], restored[at]);
    restored.swap(original);
  }
}

// Each get() returns false if the value is not of the type.
template <Use kUse>
class Decoder {
  using Object = Deferred<msgpack::object, Decoder>;

 public:
  std::string unknown_field;  // the reason for a failure, if it was this
  bool skips_unknown_fields = false;

  bool get(const msgpack::object& from, bool& to) {
    if (from.type != msgpack::type::BOOLEAN) return false;
    to = from.via.boolean;
    return true;
  }
  template <Integer T>
  bool get(const msgpack::object& from, T& to) {
    const auto set = [&to](auto n) {
      to = static_cast<T>(n);
      return std::in_range<T>(n);
    };
    if (from.type == msgpack::type::POSITIVE_INTEGER) return set(from.via.u64);
    if (from.type == msgpack::type::NEGATIVE_INTEGER) return set(from.via.i64);
    double real = 0;
    return get(from, real) && std::fabs(real) <= 0x1p53 && real == std::trunc(real) &&
           set(static_cast<int64_t>(real));
  }
  template <class T, std::enable_if_t<kUse == Use::call && Formatted<T>, bool> = true>
  bool get(const msgpack::object& from, T& to) {
    decltype(Format<T>::write(to)) basic{};
    return get(from, basic) && Format<T>::read(basic, to);
  }
  template <class T,
            std::enable_if_t<std::is_enum_v<T> && !(kUse == Use::call && Formatted<T>), int> = 0>
  bool get(const msgpack::object& from, T& to) {
    std::underlying_type_t<T> number{};
    if (!get(from, number)) return false;
    to = static_cast<T>(number);
    return true;
  }
  bool get(const msgpack::object& from, double& to) {
    if (from.type == msgpack::type::POSITIVE_INTEGER)
      to = static_cast<double>(from.via.u64);
    else if (from.type == msgpack::type::NEGATIVE_INTEGER)
      to = static_cast<double>(from.via.i64);
    else if (from.type == msgpack::type::FLOAT32 || from.type == msgpack::type::FLOAT64)
      to = from.via.f64;
    else
      return false;
    return kUse == Use::state || std::isfinite(to);
  }
  bool get(const msgpack::object& from, std::string& to) {
    const auto text = string_of(from);
    if (!text || (kUse != Use::state && !is_utf8(*text))) return false;
    to = *text;
    return true;
  }
  bool get(const msgpack::object& from, Bytes& to) {
    const auto data = string_of(from);
    if (!data) return false;
    to.data = *data;
    return true;
  }
  template <class T>
  bool get(const msgpack::object& from, std::optional<T>& to) {
    to.reset();
    return from.is_nil() || get(from, to.emplace(T{}));
  }
  template <Sequence T>
  bool get(const msgpack::object& from, T& to) {
    if (from.type != msgpack::type::ARRAY) return false;
    to.clear();
    for (uint32_t i = 0; i < from.via.array.size; ++i) {
      typename T::value_type item{};
      if (!get(from.via.array.ptr[i], item)) return false;
      to.insert(to.end(), std::move(item));
    }
    return true;
  }
  template <class Row>
  bool get(const msgpack::object& from, Page<Row>& to) {
    return get(from, to.rows());
  }
  template <class Key, class Value, class... Rest>
  bool get(const msgpack::object& from, std::map<Key, Value, Rest...>& to) {
    if (from.type != msgpack::type::MAP) return false;
    to.clear();
    for (uint32_t i = 0; i < from.via.map.size; ++i) {
      Key key{};
      Value item{};
      if (!get_at(kKeyStep, entries_of(from)[i].key, key) || !get(entries_of(from)[i].val, item))
        return false;
      to.insert_or_assign(to.end(), std::move(key), std::move(item));
    }
    return true;
  }
  template <Tuple T>
  bool get(const msgpack::object& from, T& to) {
    // A table service gives out a tuple as the record {_0, _1}, in that order.
    const bool is_record = kUse == Use::call && from.type == msgpack::type::MAP;
    if (!is_record && from.type != msgpack::type::ARRAY) return false;
    if ((is_record ? from.via.map.size : from.via.array.size) != std::tuple_size_v<T>) return false;
    [[maybe_unused]] uint32_t at = 0;
    [[maybe_unused]] const auto get_next = [&](auto& item) {
      const msgpack::object& next = is_record ? entries_of(from)[at].val : from.via.array.ptr[at];
      return this->get_at(element_step<kUse>(at++), next, item);
    };
    return std::apply([&](auto&... item) { return (get_next(item) && ...); }, to);
  }
  template <Record T>
  bool get(const msgpack::object& from, T& to) {
    to = T{};  // omitted fields have the record's own defaults, not those of its owner
    if (from.type != msgpack::type::MAP) return false;
    if (kUse == Use::state || !has_declared_fields(from, to))
      return get_fields(by_name<Object>(from), to);
    bool ok = true;
    const MapEntry* next = entries_of(from);
    for_each_field(
        to, [&](std::string_view, auto& member) { ok = ok && this->get((next++)->val, member); });
    return ok;
  }

  // Gives a new service the fields that put_state() wrote.
  template <Record T>
  bool get_state(const msgpack::object& from, T& to) {
    if (from.type != msgpack::type::MAP) return false;
    auto given = by_name<Object>(from);
    msgpack::zone zone;
    const MapEntry* const entries = entries_of(from);
    if (from.via.map.size > 1 && agrees<Object>(entries[0].key, entries[1].key)) {
      const auto table = parse(string_of(entries[0].val).value_or(""), zone);
      if (!table) return false;
      for (const auto& [path, bytes] : by_name<Object>(*table)) {
        const auto value = parse(string_of(*bytes).value_or(""), zone, SIZE_MAX);
        if (!value) return false;
        defaults_[path].value = *value;
        given.erase(path);
      }
    }
    const bool ok = get_fields(std::move(given), to);
    defaults_.clear();
    return ok;
  }

 private:
  struct StoredDefault {
    msgpack::object value = nil_object();
    std::optional<bool> is_own;  // whether this build has the same default, once that is known
  };

  std::string path_;
  std::map<std::string_view, StoredDefault> defaults_;  // the writer's, by path

  template <class T>
  bool get_at(std::string_view name, const msgpack::object& from, T& to) {
    const Step<kUse> step(path_, name);
    return get(from, to);
  }
  // Whether the map has exactly the record's fields, in order. It then needs no index by name.
  template <Record T>
  static bool has_declared_fields(const msgpack::object& from, T& record) {
    bool same = from.via.map.size == kFieldCount<T>;
    const MapEntry* next = entries_of(from);
    for_each_field(record, [&](std::string_view name, const auto&) {
      same = same && string_of((next++)->key) == name;
    });
    return same;
  }
  template <class Owner, class T>
  bool get_member(const msgpack::object& from, T& member) {
    if constexpr (kUse == Use::state && HasRoomForPointer<Owner> && CanReuseElements<T>) {
      T original{};
      typed::move_reusable(member, original);
      if (!get(from, member)) return false;
      typed::reuse_elements(member, original);
      return true;
    } else {
      return get(from, member);
    }
  }
  template <class Owner, class T>
  bool get_omitted(T& member) {
    if constexpr (kUse == Use::call) {
      return get(nil_object(), member);
    } else {
      const auto found = defaults_.find(path_);
      if (found == defaults_.end()) return true;
      StoredDefault& stored = found->second;
      if (!stored.is_own.has_value()) {
        const std::string bytes = Encoder<kUse>(Form::stored_default).put(member).bytes;
        msgpack::zone zone;
        const auto own = parse(bytes, zone, SIZE_MAX);
        stored.is_own = own && agrees(stored.value, *own);
      }
      return *stored.is_own || get_member<Owner>(stored.value, member);
    }
  }
  template <Record T>
  bool get_fields(std::map<std::string_view, const Object*> given, T& to) {
    bool ok = true;
    for_each_field(to, [&](std::string_view name, auto& member) {
      const Step<kUse> step(path_, name);
      const auto field = given.extract(name);
      ok = ok && (field ? this->template get_member<T>(*field.mapped(), member)
                        : this->template get_omitted<T>(member));
    });
    // A later build may have added fields to a stored default.
    if (given.empty() || skips_unknown_fields ||
        (kUse == Use::state && given.contains(kRecordMark)))
      return ok;
    unknown_field = given.begin()->first;
    return false;
  }
};

}  // namespace detail::typed
}  // namespace raftcs

#endif
