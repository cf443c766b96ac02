// value_input.hpp: converts values that other programs wrote to the JSON form of their type.
//
// Without options, a value that is already valid stays as it is, because scripts and idempotency
// keys depend on that. It gets a warning if it was probably meant otherwise.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/methods.hpp"

namespace tools {

enum class ValueSource {
  command_line,   // an argument of a call, which --json can replace
  json_argument,  // an argument that is always JSON
  exported_rows,  // objects with "key" and "row"
  flat_rows,      // CSV or flat JSON, which raftcs did not write
};

struct ValueOptions {
  ValueSource source = ValueSource::command_line;
  int64_t duration_unit_ns = 0;  // 0: the user has named no unit
  bool assumes_utc = false;

  // Only the command that imports has options for the two fields above.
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

const ValueType& without_optional(const ValueType& type);
// Also finds a field by an old name. Returns null if there is none.
const ValueType* find_field(const std::vector<ValueType>& fields, const std::string& name);
// The start of a value, for a message.
std::string value_excerpt(std::string_view text);

}  // namespace tools
