// raftcs_values.hpp: C++ values in the encoding of docs/extend/calling-convention.md.
//
// Used by raftcs_service.hpp. Header only, C++20, on msgpack-cxx. Its adaptors are not used: they
// accept missing fields, and the bytes that they write for floats depend on its version.
#ifndef RAFTCS_VALUES_HPP
#define RAFTCS_VALUES_HPP

#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <msgpack.hpp>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

// Lists the data members of a service or a record. Their names are stored in snapshots.
#define RAFTCS_FIELDS(...)                                                        \
  static constexpr std::string_view raftcs_field_names() { return #__VA_ARGS__; } \
  auto raftcs_fields() { return std::tie(__VA_ARGS__); }                          \
  auto raftcs_fields() const { return std::tie(__VA_ARGS__); }

namespace raftcs {

// The type `bytes`. A std::string is the type `str`, which must be UTF-8.
struct Bytes {
  std::string data;
  auto operator<=>(const Bytes&) const = default;
};

namespace detail::typed {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... Ts>
inline constexpr bool kIs<Template<Ts...>, Template> = true;

template <class T>  // whether a plain char is signed depends on the machine
concept Integer = std::is_integral_v<T> && !std::is_same_v<T, bool> && !std::is_same_v<T, char>;
template <class T>
concept Record = requires {
  T::raftcs_field_names();
};
template <class T>
concept Sequence = kIs<T, std::vector> || kIs<T, std::deque> || kIs<T, std::set>;
template <class T>
concept Tuple = kIs<T, std::tuple> || kIs<T, std::pair>;

// Calls have strict types. The state keeps any string and float, and omits initial values.
enum class Use { call, state };

// Converts T to a basic type and back, in calls. raftcs_value_types.hpp has the specializations.
template <class T>
struct Format {};
template <class T>
concept Formatted = requires(const T& value) {
  Format<T>::write(value);
};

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

inline bool is_utf8(std::string_view text) {
  size_t at = 0;
  for (uint64_t word = 0; text.size() - at >= sizeof word; at += sizeof word) {  // leading ASCII
    std::memcpy(&word, text.data() + at, sizeof word);
    if ((word & 0x8080808080808080) != 0) break;
  }
  while (at < text.size()) {
    const auto first = static_cast<uint8_t>(text[at++]);
    if (first < 0x80) continue;
    const size_t more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    if (first < 0xc2 || first > 0xf4 || more > text.size() - at) return false;
    uint32_t code = first & (0x3fu >> more);
    for (const char c : text.substr(at, more)) {
      if ((c & 0xc0) != 0x80) return false;
      code = code << 6 | (c & 0x3f);
    }
    at += more;
    const uint32_t lowest = more == 3 ? 0x10000 : more == 2 ? 0x800 : 0x80;
    if (code < lowest || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return false;
  }
  return true;
}

template <class T>
inline constexpr size_t kFieldCount =
    std::tuple_size_v<decltype(std::declval<T>().raftcs_fields())>;

// The names in the argument list of a macro, such as "a, b".
template <size_t kCount>
constexpr std::array<std::string_view, kCount> split_names(std::string_view list) {
  std::array<std::string_view, kCount> names{};
  size_t at = 0;
  const auto is_separator = [&] { return list[at] == ',' || list[at] == ' '; };
  for (std::string_view& name : names) {
    while (at < list.size() && is_separator()) ++at;
    const size_t begin = at;
    while (at < list.size() && !is_separator()) ++at;
    name = list.substr(begin, at - begin);
  }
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
    }
    (std::make_index_sequence<std::tuple_size_v<T>>());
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

using EncodedFields = std::vector<std::pair<std::string_view, std::string>>;

// Hidden, or two plugins with a class of the same name would share its static variable.
template <class T>
__attribute__((visibility("hidden"))) const EncodedFields& initial_fields();

template <Use kUse>
class Encoder {
 public:
  std::string bytes;
  bool is_valid = true;  // false: a string was not UTF-8, or a float not finite

  explicit Encoder(Form form = Form::snapshot) : form_(form) {}

  void write(const char* data, size_t size) { bytes.append(data, size); }
  Encoder& array(size_t size) { return packer().pack_array(length(size)), *this; }
  Encoder& map(size_t size) { return packer().pack_map(length(size)), *this; }
  Encoder& nil() { return packer().pack_nil(), *this; }

  template <class T>
  Encoder& put(const T& value) {
    if constexpr (kUse == Use::call && Formatted<T>) {
      put(Format<T>::write(value));
    } else if constexpr (std::is_same_v<T, bool>) {
      value ? packer().pack_true() : packer().pack_false();
    } else if constexpr (Integer<T> && std::is_signed_v<T>) {
      packer().pack_int64(value);
    } else if constexpr (Integer<T>) {
      packer().pack_uint64(value);
    } else if constexpr (std::is_enum_v<T>) {
      put(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_same_v<T, double>) {
      put_float(value);
    } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      put_string(value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      packer().pack_bin(length(value.data.size()));
      bytes += value.data;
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
    EncodedFields fields = encode_fields(state);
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
  EncodedFields encode_fields(const T& record, bool may_omit = true) {
    EncodedFields fields;
    fields.reserve(kFieldCount<T> + 1);
    if (form_ == Form::stored_default) fields.emplace_back(kRecordMark, "\xc0");
    std::string outer = std::exchange(bytes, {});
    for_each_field(record, [&]<class F>(std::string_view name, const F& member) {
      const Step<kUse> step(path_, name);
      if constexpr (HasOwnOrder<F>) this->template check_order_of_field<T>(name, member);
      fields.emplace_back(name, std::exchange(this->put(member).bytes, {}));
      if (!may_omit || form_ != Form::snapshot) return;
      const EncodedFields& initial = initial_fields<T>();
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
  Form form_;
  std::string path_;
  std::map<std::string, Bytes> omitted_;  // by path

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

  msgpack::packer<Encoder> packer() { return msgpack::packer<Encoder>(*this); }
  static uint32_t length(size_t size) { return msgpack::checked_get_container_size(size); }

  void put_string(std::string_view text) {
    if (kUse == Use::call && !is_utf8(text)) is_valid = false;
    packer().pack_str(length(text.size()));
    bytes += text;
  }
  void put_float(double value) {
    if (kUse == Use::call && !std::isfinite(value)) is_valid = false;
    // Processors disagree on the bits of a NaN.
    const uint64_t bits = std::isnan(value) ? 0x7ff8ull << 48 : std::bit_cast<uint64_t>(value);
    bytes += '\xcb';
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(bits >> shift);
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
  void put_fields(const EncodedFields& fields) {
    map(fields.size());
    for (const auto& [name, encoded] : fields) put(name).bytes += encoded;
  }
};

template <class T>
const EncodedFields& initial_fields() {
  static const EncodedFields fields = Encoder<Use::state>().encode_fields(T{}, false);
  return fields;
}

// A short str or bin that fills `bytes`. msgpack's parser allocates two stacks even for that.
inline std::optional<msgpack::object> lone_string(std::string_view bytes) {
  if (bytes.size() < 3) return std::nullopt;
  const auto byte = [bytes](size_t at) -> uint32_t { return static_cast<uint8_t>(bytes[at]); };
  const bool is_bin = byte(0) == 0xc4 || byte(0) == 0xc5;
  const bool is_wide = byte(0) == 0xc5 || byte(0) == 0xda, is_fixed = (byte(0) & 0xe0) == 0xa0;
  if (!is_bin && !is_wide && !is_fixed && byte(0) != 0xd9) return std::nullopt;
  const uint32_t size = is_fixed ? byte(0) & 0x1f : is_wide ? byte(1) << 8 | byte(2) : byte(1);
  bytes.remove_prefix(is_fixed ? 1 : is_wide ? 3 : 2);
  if (bytes.size() != size) return std::nullopt;
  msgpack::object value;
  value.type = is_bin ? msgpack::type::BIN : msgpack::type::STR;
  if (is_bin)
    value.via.bin = {size, bytes.data()};
  else
    value.via.str = {size, bytes.data()};
  return value;
}

// The one value that fills `bytes`. It points into `bytes` and `zone`.
inline std::optional<msgpack::object> parse(std::string_view bytes, msgpack::zone& zone,
                                            size_t depth_max = 32) {
  if (const auto string = lone_string(bytes)) return string;
  // Unpacking allocates what the lengths claim, so first verify those of a large input.
  constexpr size_t kUnverifiedBytesMax = 1024;
  const size_t size = bytes.size();
  msgpack::null_visitor verifier;
  if (size > kUnverifiedBytesMax && !msgpack::parse(bytes.data(), size, verifier))
    return std::nullopt;
  try {
    size_t end = 0;
    const auto by_reference = [](msgpack::type::object_type, size_t, void*) { return true; };
    const msgpack::unpack_limit limit(size, size, size, size, size, depth_max);
    const msgpack::object value =
        msgpack::unpack(zone, bytes.data(), size, end, by_reference, nullptr, limit);
    return end == size ? std::make_optional(value) : std::nullopt;
  } catch (const msgpack::unpack_error&) {
    return std::nullopt;
  }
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

inline std::map<std::string_view, const msgpack::object*> by_name(const msgpack::object& from) {
  std::map<std::string_view, const msgpack::object*> named;
  for (uint32_t i = 0; from.type == msgpack::type::MAP && i < from.via.map.size; ++i)
    named[string_of(from.via.map.ptr[i].key).value_or("")] = &from.via.map.ptr[i].val;
  return named;
}

// Whether two parsed defaults are equal, apart from fields that only one build has.
inline bool agrees(const msgpack::object& stored, const msgpack::object& own) {
  if (stored.type != own.type) return false;
  if (own.type == msgpack::type::FLOAT64)
    return std::bit_cast<uint64_t>(stored.via.f64) == std::bit_cast<uint64_t>(own.via.f64);
  if (own.type == msgpack::type::ARRAY) {
    const auto &a = stored.via.array, &b = own.via.array;
    return std::equal(a.ptr, a.ptr + a.size, b.ptr, b.ptr + b.size, agrees);
  }
  if (own.type != msgpack::type::MAP) return stored == own;
  const auto &a = stored.via.map, &b = own.via.map;
  if (const auto fields = by_name(own); fields.contains(kRecordMark))
    return std::all_of(a.ptr, a.ptr + a.size, [&](const msgpack::object_kv& field) {
      const auto other = fields.find(string_of(field.key).value_or(""));
      return other == fields.end() || agrees(field.val, *other->second);
    });
  return std::equal(a.ptr, a.ptr + a.size, b.ptr, b.ptr + b.size, [](const auto& x, const auto& y) {
    return agrees(x.key, y.key) && agrees(x.val, y.val);
  });
}

// Each get() returns false if the value is not of the type.
template <Use kUse>
class Decoder {
 public:
  std::string unknown_field;  // the reason for a failure, if it was this
  bool skips_unknown_fields = false;

  bool get(const msgpack::object& from, bool& to) {
    return from.type == msgpack::type::BOOLEAN && (to = from.via.boolean, true);
  }
  template <Integer T>
  bool get(const msgpack::object& from, T& to) {
    const auto set = [&to](auto n) { return to = static_cast<T>(n), std::in_range<T>(n); };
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
    return get(from, number) && (to = static_cast<T>(number), true);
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
    return text && (kUse == Use::state || is_utf8(*text)) && (to = *text, true);
  }
  bool get(const msgpack::object& from, Bytes& to) {
    const auto data = string_of(from);
    return data && (to.data = *data, true);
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
  template <class Key, class Value, class... Rest>
  bool get(const msgpack::object& from, std::map<Key, Value, Rest...>& to) {
    if (from.type != msgpack::type::MAP) return false;
    to.clear();
    for (uint32_t i = 0; i < from.via.map.size; ++i) {
      Key key{};
      Value item{};
      if (!get_at(kKeyStep, from.via.map.ptr[i].key, key) || !get(from.via.map.ptr[i].val, item))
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
      const msgpack::object& next = is_record ? from.via.map.ptr[at].val : from.via.array.ptr[at];
      return this->get_at(element_step<kUse>(at++), next, item);
    };
    return std::apply([&](auto&... item) { return (get_next(item) && ...); }, to);
  }
  template <Record T>
  bool get(const msgpack::object& from, T& to) {
    to = T{};  // omitted fields have the record's own defaults, not those of its owner
    if (from.type != msgpack::type::MAP) return false;
    if (kUse == Use::state || !has_declared_fields(from, to)) return get_fields(by_name(from), to);
    bool ok = true;
    const msgpack::object_kv* next = from.via.map.ptr;
    for_each_field(
        to, [&](std::string_view, auto& member) { ok = ok && this->get((next++)->val, member); });
    return ok;
  }

  // Gives a new service the fields that put_state() wrote.
  template <Record T>
  bool get_state(const msgpack::object& from, T& to) {
    if (from.type != msgpack::type::MAP) return false;
    auto given = by_name(from);
    msgpack::zone zone;
    const msgpack::object_kv* const entries = from.via.map.ptr;
    if (from.via.map.size > 1 && entries[0].key == entries[1].key) {
      const auto table = parse(string_of(entries[0].val).value_or(""), zone);
      if (!table) return false;
      for (const auto& [path, bytes] : by_name(*table)) {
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
    msgpack::object value;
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
    const msgpack::object_kv* next = from.via.map.ptr;
    for_each_field(record, [&](std::string_view name, const auto&) {
      same = same && string_of((next++)->key) == name;
    });
    return same;
  }
  template <class T>
  bool get_omitted(T& member) {
    if constexpr (kUse == Use::call) {
      return get(msgpack::object(), member);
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
      return *stored.is_own || get(stored.value, member);
    }
  }
  template <Record T>
  bool get_fields(std::map<std::string_view, const msgpack::object*> given, T& to) {
    bool ok = true;
    for_each_field(to, [&](std::string_view name, auto& member) {
      const Step<kUse> step(path_, name);
      const auto field = given.extract(name);
      ok = ok && (field ? this->get(*field.mapped(), member) : this->get_omitted(member));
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
