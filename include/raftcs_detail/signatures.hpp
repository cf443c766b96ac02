// signatures.hpp: how a deterministic service describes the types of its methods.
//
// Used by raftcs_service.hpp. Header only, C++20.
#ifndef RAFTCS_SIGNATURES_HPP
#define RAFTCS_SIGNATURES_HPP

#include "value_codec.hpp"

namespace raftcs::detail::typed {

// Empty unless T is a scalar.
template <class T>
constexpr std::string_view scalar_name() {
  if constexpr (Integer<T>) {
    constexpr const char* kSigned[] = {"int8", "int16", "int32", "int", "int"};
    constexpr const char* kUnsigned[] = {"uint8", "uint16", "uint32", "uint64", "uint128"};
    return (std::is_signed_v<T> ? kSigned : kUnsigned)[__builtin_ctzl(sizeof(T))];
  }
  if (std::is_void_v<T>) return "nil";
  if (std::is_same_v<T, bool>) return "bool";
  if (std::is_same_v<T, double>) return "float";
  if (std::is_same_v<T, std::string>) return "str";
  return std::is_same_v<T, Bytes> ? "bytes" : "";
}

// Writes a type in both of its forms: for `$methods`, and for a signature.
struct TypeWriter {
  Encoder<Use::call> encoded;
  std::string text;

  template <class T>
  void type() {
    if constexpr (!scalar_name<T>().empty()) {
      scalar(scalar_name<T>());
    } else if constexpr (kIs<T, std::vector> || kIs<T, std::optional>) {
      generic<typename T::value_type>(kIs<T, std::vector> ? "list" : "optional");
    } else if constexpr (kIs<T, std::map>) {
      using Key = typename T::key_type;
      static_assert(Integer<Key> || std::is_same_v<Key, std::string>,
                    "the keys of a map are strings or integers");
      generic<Key, typename T::mapped_type>("map");
    } else {
      static_assert(Record<T>,
                    "arguments and results are bool, integers, double, std::string, raftcs::Bytes, "
                    "std::vector, std::map, std::optional and structs with RAFTCS_FIELDS");
      encoded.array(2).put("record").array(kFieldCount<T>);
      text += '{';
      const T sample{};
      for_each_field(sample, [&]<class F>(std::string_view name, const F&) { field<F>(name); });
      text += '}';
    }
  }
  // A field after "{", or an argument after "(".
  template <class T>
  void field(std::string_view name) {
    encoded.map(2).put("name").put(name).put("type");
    if (text.back() != '{' && text.back() != '(') text += ", ";
    text.append(name).append(": ");
    type<T>();
  }

 private:
  void scalar(std::string_view name) {
    encoded.put(name);
    text += name;
  }
  template <class First, class... Rest>
  void generic(std::string_view name) {
    encoded.array(2 + sizeof...(Rest));
    scalar(name);
    text += '[';
    type<First>();
    ((text += ", ", type<Rest>()), ...);
    text += ']';
  }
};

}  // namespace raftcs::detail::typed

#endif
