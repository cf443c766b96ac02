// table_index_fields.hpp: finds the fields of an index by name, at compile time.
//
// Used by table_index.hpp. The library validates an index. The compiler needs the fields
// too, to convert the values of a lookup and to compare two rows.
#ifndef RAFTCS_TABLE_INDEX_FIELDS_HPP
#define RAFTCS_TABLE_INDEX_FIELDS_HPP

#include "value_types.hpp"

namespace raftcs::detail::typed {

// A string literal as a template argument, such as "address.city".
template <size_t kSize>
struct FieldName {
  constexpr FieldName(const char (&literal)[kSize]) {  // NOLINT(google-explicit-constructor)
    for (size_t at = 0; at < kSize; ++at) text[at] = literal[at];
  }
  // The name from that offset to the next dot.
  constexpr std::string_view part(size_t begin) const {
    size_t end = begin;
    while (text[end] != '\0' && text[end] != '.') ++end;
    return {text + begin, end - begin};
  }

  char text[kSize]{};
};

inline constexpr size_t kNoField = SIZE_MAX;

template <class T>
constexpr size_t position_of_field([[maybe_unused]] std::string_view name) {
  if constexpr (Record<T>) {
    const auto names = split_names<kFieldCount<T>>(T::raftcs_field_names());
    for (size_t at = 0; at < names.size(); ++at)
      if (names[at] == name) return at;
  } else if constexpr (Tuple<T>) {
    size_t at = 0;
    for (const char digit : name) {
      if (digit < '0' || digit > '9') return kNoField;
      at = at * 10 + static_cast<size_t>(digit - '0');
    }
    if (at < std::tuple_size_v<T>) return at;
  }
  return kNoField;
}

// Follows the name from the offset kAt. Null stands for an absent value.
template <auto kName, size_t kAt, class T>
auto find_field(const T* value) {
  if constexpr (kIs<T, std::optional>) {
    return typed::find_field<kName, kAt>(
        value != nullptr && value->has_value() ? std::addressof(**value) : nullptr);
  } else if constexpr (kAt >= sizeof kName.text) {
    return value;
  } else {
    constexpr size_t kPosition = position_of_field<T>(kName.part(kAt));
    constexpr size_t kNext = kAt + kName.part(kAt).size() + 1;
    static_assert(kPosition != kNoField,
                  "an index names a field that its table lacks; use a name from RAFTCS_FIELDS, "
                  "\"$key\" or \"$key.1\"");
    if constexpr (kPosition == kNoField)
      return value;
    else if constexpr (Record<T>)
      return typed::find_field<kName, kNext>(
          value != nullptr ? std::addressof(std::get<kPosition>(value->raftcs_fields())) : nullptr);
    else
      return typed::find_field<kName, kNext>(
          value != nullptr ? std::addressof(std::get<kPosition>(*value)) : nullptr);
  }
}

template <class Key, class Row, auto kName>
struct IndexField {
  static constexpr bool kIsInKey = kName.part(0) == "$key";
  static constexpr size_t kStart = kIsInKey || kName.part(0) == "$row" ? sizeof "$key" : 0;
  using Whole = std::conditional_t<kIsInKey, Key, Row>;
  // Without std::optional.
  using Type = std::remove_cvref_t<decltype(*typed::find_field<kName, kStart, Whole>(nullptr))>;

  static bool differs([[maybe_unused]] const Row& a, [[maybe_unused]] const Row& b) {
    if constexpr (kIsInKey) {
      return false;
    } else {
      const Type* const first = typed::find_field<kName, kStart>(std::addressof(a));
      const Type* const second = typed::find_field<kName, kStart>(std::addressof(b));
      return first != nullptr && second != nullptr ? *first != *second : first != second;
    }
  }
};

template <class T>
concept TimeOfDay =
    std::is_convertible_v<T, Timestamp> && !std::is_same_v<T, std::chrono::sys_days>;

template <class Fields, class Values, size_t... kAt>
auto as_fields(const Values& values, std::index_sequence<kAt...>);

// Returns what RowWriter writes as a value of that field. Numbers and times keep their width, so
// that nothing is rounded or wrapped. The result may point into the argument.
template <class Field, class Value>
auto as_field(const Value& value) {
  using std::chrono::duration;
  if constexpr (std::is_same_v<Value, std::nullopt_t>) {
    return std::optional<bool>();
  } else if constexpr (kIs<Value, std::optional>) {
    return value ? std::optional(typed::as_field<Field>(*value)) : std::nullopt;
  } else if constexpr (Tuple<Field> && Tuple<Value>) {
    static_assert(std::tuple_size_v<Value> <= std::tuple_size_v<Field>,
                  "there are more values than the index has fields");
    return typed::as_fields<Field>(value, std::make_index_sequence<std::tuple_size_v<Value>>());
  } else if constexpr (Tuple<Field>) {
    return typed::as_field<std::tuple_element_t<0, Field>>(value);
  } else if constexpr (std::is_same_v<Field, Value> && std::is_scalar_v<Field>) {
    return value;
  } else if constexpr (std::is_same_v<Field, std::string> &&
                       std::is_convertible_v<const Value&, std::string_view>) {
    return std::string_view(value);
  } else if constexpr ((Integer<Field> && Integer<Value>) ||
                       (kIs<Field, duration> && kIs<Value, duration>)) {
    return value;
  } else {
    using Wide = std::conditional_t<TimeOfDay<Field>, Timestamp, Field>;
    static_assert(std::is_class_v<Wide> && std::is_convertible_v<const Value&, Wide>,
                  "a value does not have the type of its field in the index; convert it first");
    return Wide(value);
  }
}

template <class Fields, class Values, size_t... kAt>
auto as_fields(const Values& values, std::index_sequence<kAt...>) {
  return std::make_tuple(
      typed::as_field<std::tuple_element_t<kAt, Fields>>(std::get<kAt>(values))...);
}

}  // namespace raftcs::detail::typed

#endif
