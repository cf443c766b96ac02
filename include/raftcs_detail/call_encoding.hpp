// call_encoding.hpp: encodes the arguments of a call or a task as their declared types.
//
// Used by raftcs_service_classes.hpp and raftcs_proxy.hpp. Header only, C++20.
#ifndef RAFTCS_DETAIL_CALL_ENCODING_HPP
#define RAFTCS_DETAIL_CALL_ENCODING_HPP

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <limits>

#include "value_codec.hpp"

namespace raftcs::detail::typed {

// As in the library, the double 0.1 stands for the float 0.1.
inline bool is_decimal_of(float rounded, double value) {
  for (int digits = 1; digits <= std::numeric_limits<float>::max_digits10; ++digits) {
    char text[32];
    std::snprintf(text, sizeof text, "%.*g", digits, static_cast<double>(rounded));
    if (std::strtod(text, nullptr) == value) return true;
  }
  return false;
}

// A long double holds every integer of 64 bits. The library refuses a float that is not finite.
template <class Number>
bool holds_number(long double value) {
  using Limits = std::numeric_limits<Number>;
  if (!std::isfinite(value)) return std::is_floating_point_v<Number>;
  if (value < static_cast<long double>(Limits::lowest())) return false;
  if (value > static_cast<long double>(Limits::max())) return false;
  return static_cast<long double>(static_cast<Number>(value)) == value;
}

// A number, an unscoped enumeration, or a class that converts to a number, such as std::atomic.
template <class T>
concept Numeric = std::is_arithmetic_v<decltype(+std::declval<const T&>())>;

// False if the conversion to the declared type would round or wrap a number.
template <class Declared, class Value>
bool converts_exactly(const Value& value) {
  using std::chrono::duration, std::chrono::time_point;
  if constexpr (std::is_same_v<Declared, Value> || std::is_same_v<Declared, bool>) {
    return true;  // `flags & 4` is a truth value.
  } else if constexpr (std::is_same_v<Declared, float> && std::is_same_v<Value, double>) {
    return holds_number<float>(static_cast<long double>(value)) ||
           is_decimal_of(static_cast<float>(value), value);
  } else if constexpr (std::is_arithmetic_v<Declared> && Numeric<Value>) {
    return holds_number<Declared>(static_cast<long double>(+value));
  } else if constexpr (kIs<Value, std::optional>) {
    return !value || converts_exactly<Declared>(*value);
  } else if constexpr (kIs<Declared, std::optional>) {
    return converts_exactly<typename Declared::value_type>(value);
  } else if constexpr (kIs<Declared, time_point> && kIs<Value, time_point>) {
    return converts_exactly<typename Declared::duration>(value.time_since_epoch());
  } else if constexpr (kIs<Declared, duration> && kIs<Value, duration>) {
    const duration<long double, typename Declared::period> wide = value;
    return holds_number<typename Declared::rep>(wide.count());
  } else if constexpr (Tuple<Declared> && Tuple<Value>) {
    const auto all = [&]<size_t... kAt>(std::index_sequence<kAt...>) {
      return (converts_exactly<std::tuple_element_t<kAt, Declared>>(std::get<kAt>(value)) && ...);
    };
    return all(std::make_index_sequence<std::tuple_size_v<Declared>>());
  } else {
    return true;
  }
}

// It is a template so that a service without tasks need not compile it.
template <class Flag = bool>
void check_conversions(std::string_view method, std::initializer_list<Flag> are_exact) {
  const auto* const inexact = std::find(are_exact.begin(), are_exact.end(), false);
  if (inexact == are_exact.end()) return;
  std::string text = "argument ";
  text.append(std::to_string(inexact - are_exact.begin() + 1)).append(" of '").append(method);
  throw std::out_of_range(text +
                          "' has a number that its declared type cannot hold; round it first, or "
                          "declare a wider type");
}

// Appends an argument as its declared type. It is copied only if it must be converted.
template <class Declared, class Value>
void put_argument(Encoder<Use::call>& out, Value&& value) {
  if constexpr (std::is_same_v<std::remove_cvref_t<Value>, Declared>)
    out.put<Declared>(value);
  else if constexpr (std::is_same_v<Declared, std::string> &&
                     std::is_convertible_v<Value&, std::string_view>)
    out.put<std::string_view>(value);
  else
    out.put(std::get<0>(std::tuple<Declared>{std::forward<Value>(value)}));
}

// Appends [name, argument...]. Declared is the tuple of the arguments' types.
template <class Declared, class... Values>
void put_call(Encoder<Use::call>& out, std::string_view name, Values&&... arguments) {
  static_assert(sizeof...(Values) == std::tuple_size_v<Declared>, "wrong number of arguments");
  out.array(1 + sizeof...(Values)).put(name);
  [&]<class... Ds>(std::type_identity<std::tuple<Ds...>>) {
    check_conversions(name, {typed::converts_exactly<Ds>(arguments)...});
    (put_argument<Ds>(out, std::forward<Values>(arguments)), ...);
  }(std::type_identity<Declared>());
}

}  // namespace raftcs::detail::typed

#endif
