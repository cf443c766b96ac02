// value_input.hpp: converts values that other programs wrote to the JSON form of their type.
//
// Without options, a value that is already valid stays as it is, because scripts and idempotency
// keys depend on that. A value with two readings is refused, unless its source has exact forms.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/methods.hpp"

namespace tools {

enum class ValueSource {
  call_words,     // the arguments of `invoke`
  call_json,      // the same, with --json
  flat_rows,      // CSV or flat JSON
  json_argument,  // a key or a row for `raftcs table`, in exact forms
  exported_rows,  // objects with "key" and "row", in exact forms
};

struct ValueOptions {
  ValueSource source = ValueSource::json_argument;
  int64_t duration_unit_ns = 0;  // 0: the user has named no unit
  bool assumes_utc = false;
  bool keeps_text = false;  // --exact

  bool has_exact_forms() const {
    return source == ValueSource::json_argument || source == ValueSource::exported_rows;
  }
  bool is_import() const {
    return source == ValueSource::exported_rows || source == ValueSource::flat_rows;
  }
};

class ValueInput {
 public:
  using Json = nlohmann::ordered_json;

  explicit ValueInput(const ValueOptions& options = {}) : options_(options) {}

  // `value` is from read_json. Throws WrongArguments where it has better advice than encode_value,
  // and leaves other wrong values to that function.
  void convert(const ValueType& type, Json& value, const std::string& path);
  // `values` is an array, or an object by name.
  void convert_fields(const std::vector<ValueType>& fields, Json& values,
                      const std::string& prefix);

  void set_line(size_t line) { line_ = line; }  // for later warnings
  // Only the first value is kept for each path and remark, so their number is bounded.
  void warn(const std::string& path, std::string_view value, std::string_view remark);
  std::vector<std::string> warnings() const;

 private:
  struct Warning {
    std::string path, value, remark;
    size_t line = 0;
    uint64_t repeats = 0;
  };

  void convert_map(const ValueType& type, Json& map, const std::string& path);
  void convert_timestamp(Json& value, const std::string& path) const;
  void convert_duration(Json& value, const std::string& path);
  void convert_bytes(const ValueType& type, Json& value, const std::string& path);

  ValueOptions options_;
  size_t line_ = 0;
  std::vector<Warning> warnings_;
};

// Parses the value of --duration-unit. Returns 0 if it is empty. Throws Failure(kUsage).
int64_t duration_unit_ns(const std::string& unit);
// Throws WrongArguments for a number such as 1.23457E+11, whose exponent stands for digits.
void refuse_hidden_digits(std::string_view number, const std::string& path);

const ValueType& without_optional(const ValueType& type);
// Also finds a field by an old name. Returns null if there is none.
const ValueType* find_field(const std::vector<ValueType>& fields, const std::string& name);
// The start of a value, for a message.
std::string value_excerpt(std::string_view text);

}  // namespace tools
