// methods.hpp: the description of a typed service, and calls made from JSON.
//
// See docs/extend/calling-convention.md.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace tools {

inline constexpr std::string_view kDescribeQuery = "\x91\xa8$methods";
// Begins each call of `raftcs table` (docs/internals/table-services.md).
inline constexpr std::string_view kTableToolMark = "\xc1raftcs.tables/1";

enum ReservedCode : int32_t {
  kNoSuchMethod = 1'000'001,
  kWrongArguments = 1'000'002,
  kBadResult = 1'000'003,
};

// The message for a reply with kBadResult, which is not a refusal.
std::string bad_result_text(bool is_query);

struct ValueType {
  enum class Kind { nil, boolean, integer, real, string, bytes, list, map, optional, record };
  Kind kind = Kind::nil;
  std::string text{};              // as in a signature
  std::string name{};              // of the argument or field that has this type
  std::vector<ValueType> parts{};  // the item; the key and the value; or the fields
  int64_t min = 0;                 // of an integer
  uint64_t max = 0;
  std::optional<std::string> encoded_default{};  // of the argument or field
  bool may_be_left_out = false;                  // because the service applies that default

  // Narrows the kind (docs/extend/value-types.md). A `bytes` has `max` bytes. A `tuple` is a record
  // whose fields are named by their places.
  std::string format{};
  std::vector<nlohmann::ordered_json> choices{};  // of an enumeration
  std::string default_json{}, doc{};              // of the argument or field; may be empty
  std::vector<std::string> old_names{};
  bool is_computed = false;  // the service computes the field if it is left out
};

struct ServiceMethod {
  std::string name;
  bool is_query = false;
  std::vector<ValueType> arguments;
  ValueType result;
  std::string doc{};
  bool applies_defaults = false;
  std::string digest{};  // empty if the service checks none

  std::string signature() const;    // "hold(seat: str, ms: int)"
  std::string declaration() const;  // "hold(seat: str, ms: int = 5000)"
};

struct ServiceDescription {
  nlohmann::ordered_json document;
  std::vector<ServiceMethod> methods;

  const ServiceMethod* find(std::string_view name) const;
};

// From the reply to kDescribeQuery. Nothing: the service is not typed.
std::optional<ServiceDescription> parse_description(int32_t app_code, std::string_view reply);

class WrongArguments : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// `arguments` is an array, or an object by name, as read_json returns them. Omitted arguments and
// fields get their defaults. Throws WrongArguments, which has the signature.
std::string encode_call(const ServiceMethod& method, const nlohmann::ordered_json& arguments);
// The same with the names of the arguments, so that the call keeps its meaning after a deployment.
// Only table services take it.
std::string encode_named_call(const ServiceMethod& method, const nlohmann::ordered_json& arguments);
// A call by position that the service refuses unless its method is still as described. Requires:
// the method has a digest.
std::string encode_checked_call(const ServiceMethod& method,
                                const nlohmann::ordered_json& arguments);
// For the command line: a word is a string where the method takes one, and JSON elsewhere.
nlohmann::ordered_json arguments_of_words(const ServiceMethod& method,
                                          const std::vector<std::string>& words);

// A table's key or row, from its type with formats. Throws if that is malformed.
ValueType parse_stored_type(const nlohmann::ordered_json& type);
// `name` is the value's name in errors. Throws WrongArguments.
std::string encode_value(const ValueType& type, const nlohmann::ordered_json& value,
                         const std::string& name);
// The JSON text of a result, a key or a row. `value` is from json_of_msgpack, with BytesAs::object.
std::string json_text(const ValueType& type, const nlohmann::ordered_json& value);
std::string text_with_defaults(const ValueType& type);

// Any value of read_untyped_json, with {"base64": "..."} as bytes. Throws WrongArguments.
std::string msgpack_of_json(const nlohmann::ordered_json& value);

}  // namespace tools
