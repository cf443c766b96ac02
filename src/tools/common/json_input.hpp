// json_input.hpp: reads JSON that a user sent, in linear time and without rounding integers.
//
// Json::parse does neither: it searches all earlier keys of an object for each new one, and it
// reads 9007199254740993.0 as the nearest float.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace tools {

// what() is a predicate, such as "is nested too deeply". The caller names the subject.
class BadJson : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

inline constexpr size_t kJsonDepthMax = 33;  // the 32 of a call, and {"base64": "..."}
inline constexpr size_t kTypedJsonDepthMax = kJsonDepthMax + 64;  // and a value of the type json

enum class RepeatedKeys { keep_last, refuse };

// Objects keep their order. A float may be meant as an
// integer or a decimal, so it is kept as written, in a binary value. Convert it with one of the
// functions below once its type is known. Throws BadJson.
nlohmann::ordered_json read_json(std::string_view text, size_t depth_max = kJsonDepthMax,
                                 RepeatedKeys repeats = RepeatedKeys::keep_last);

// The text of a value from read_json, without white space and with its numbers as written.
std::string written_json(const nlohmann::ordered_json& value);

// Nothing if the value is not exactly an integer of 64 bits. From 1e16 on, a number with an
// exponent is not one either: that is how programs print a rounded float.
std::optional<nlohmann::ordered_json> exact_integer(const nlohmann::ordered_json& value);
// Nothing if the value is not a number.
std::optional<double> nearest_float(const nlohmann::ordered_json& value);
// Whether the value is written as an integer that a float would change. JavaScript prints a large
// float as its shortest digits and zeros, and that is not a change.
bool is_rounded_by_float(const nlohmann::ordered_json& value);

enum class IntegerRange { int64, int64_and_uint64 };

// read_json for values without a declared type. A float stays one, unless it is an integer that a
// float cannot hold. Throws BadJson, also for an integer outside the range.
nlohmann::ordered_json read_untyped_json(std::string_view text, IntegerRange range);

}  // namespace tools
