// value_input.cpp: see value_input.hpp.
#include "tools/common/value_input.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "tools/common/api.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"
#include "tools/common/time_input.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

std::string unquoted_json(const Json& value) {
  return value.is_string() ? value.get<std::string>() : written_json(value);
}

std::optional<Json> mongo_time(const Json& date) {
  if (date.is_string()) return std::make_optional(date);
  const Json ms = Json::parse(
      unquoted_json(date.contains("$numberLong") ? date["$numberLong"] : date), nullptr, false);
  if (!ms.is_number_integer() || ms.get<double>() > 1e18) return std::nullopt;
  const std::optional<std::string> time = time_of_unix_ms(ms.get<int64_t>());
  return time ? std::make_optional<Json>(*time) : std::nullopt;
}

std::optional<Json> mongo_binary(const ValueType& type, const Json& binary) {
  if (!binary.contains("base64") || !binary.contains("subType")) return std::nullopt;
  if (type.kind == ValueType::Kind::bytes)
    return std::make_optional(Json::object({{"base64", binary["base64"]}}));
  // The byte order of the older subtype 03 depends on the driver.
  std::string hex = to_hex(from_base64(unquoted_json(binary["base64"])).value_or(""));
  if (binary["subType"] != "04" || hex.size() != 32) return std::nullopt;
  for (const size_t at : {8U, 13U, 18U, 23U}) hex.insert(at, 1, '-');
  return std::make_optional<Json>(hex);
}

// Unwraps MongoDB's Extended JSON, such as {"$date": ...}.
std::optional<Json> mongo_scalar(const ValueType& type, const Json& value) {
  if (!value.is_object() || value.size() != 1) return std::nullopt;
  const std::string name = value.begin().key();
  const Json& inner = value.front();
  if (name == "$date") return mongo_time(inner);
  if (name == "$binary") return mongo_binary(type, inner);
  if (!inner.is_string()) return std::nullopt;
  if ((name == "$oid" || name == "$uuid") && type.kind == ValueType::Kind::string)
    return std::make_optional(inner);
  if (!name.starts_with("$number")) return std::nullopt;
  try {
    return std::make_optional(read_json(inner.get<std::string>()));
  } catch (const BadJson&) {
    return std::nullopt;
  }
}

// PostgreSQL writes old local times with offsets such as +00:19:32, which RFC 3339 does not have.
void convert_mean_time(const std::string& text, Json& value) {
  const size_t zone = std::min(text.find_last_of("+-"), text.size());
  const std::optional<TimeParts> local = split_time(text.substr(0, zone));
  const std::optional<int64_t> offset_ns = duration_of_text(text.substr(zone));
  if (!local || !local->offset.empty() || !offset_ns || text.rfind(':') + 3 != text.size()) return;
  const int64_t ms = local->utc.time_since_epoch().count() * 1000 - *offset_ns / 1'000'000;
  value = time_of_unix_ms(ms).value_or("").substr(0, 19) + local->clock.substr(8) + "Z";
}

// pandas and MongoDB write a date as its midnight.
void convert_date(Json& value) {
  const std::optional<TimeParts> time = split_time(unquoted_json(value));
  if (time && (time->clock + time->offset).find_first_not_of("0:.+Z") == std::string::npos)
    value = time->date;
}

// Decodes the literals of PostgreSQL (\x00ff), MySQL (0x00ff) and SQLite (X'00ff'), and base64.
std::optional<std::string> bytes_of_literal(std::string_view text) {
  if (text.starts_with("\\\\x")) text.remove_prefix(1);  // as in the text format of COPY
  if (text.starts_with("\\x") || text.starts_with("0x")) return from_hex(text.substr(2));
  if (text.size() > 2 && (text.starts_with("X'") || text.starts_with("x'")) && text.ends_with('\''))
    return from_hex(text.substr(2, text.size() - 3));
  if (!text.starts_with('{')) return std::nullopt;
  try {
    const Json object = read_json(text);
    if (object.size() != 1 || !object.contains("base64")) return std::nullopt;
    return from_base64(unquoted_json(object["base64"]));
  } catch (const BadJson&) {
    return std::nullopt;
  }
}

}  // namespace

int64_t duration_unit_ns(const std::string& unit) {
  if (unit.empty()) return 0;
  if (unit == "ns") return 1;
  if (unit == "us") return 1'000;
  if (unit == "ms") return 1'000'000;
  if (unit == "s") return 1'000'000'000;
  throw Failure(kUsage, "--duration-unit takes s, ms, us or ns");
}

void refuse_hidden_digits(std::string_view number, const std::string& path) {
  const size_t exponent = std::min(number.find('e'), number.find('E'));
  if (exponent == std::string_view::npos || number.find_first_of("123456789") > exponent) return;
  const size_t decimals = exponent - std::min(number.find('.'), exponent - 1) - 1;
  const double power = std::strtod(std::string(number.substr(exponent + 1)).c_str(), nullptr);
  if (power > static_cast<double>(decimals))
    throw WrongArguments(path + ": '" + value_excerpt(number) +
                         "' ends in zeros, or was rounded, as spreadsheets do. Write the number "
                         "with all its digits");
}

const ValueType& without_optional(const ValueType& type) {
  return type.kind == ValueType::Kind::optional ? type.parts[0] : type;
}

const ValueType* find_field(const std::vector<ValueType>& fields, const std::string& name) {
  for (const ValueType& field : fields)
    if (field.name == name) return &field;
  for (const ValueType& field : fields)
    if (std::ranges::count(field.old_names, name) != 0) return &field;
  return nullptr;
}

std::string value_excerpt(std::string_view text) {
  size_t size = 60;
  if (text.size() <= size) return escape_controls(text);
  while (size > 0 && (text[size] & 0xc0) == 0x80) --size;
  return escape_controls(text.substr(0, size)) + "...";
}

void ValueInput::convert(const ValueType& type, Json& value, const std::string& path) {
  using Kind = ValueType::Kind;
  if (value.is_null() || type.format == "json") return;
  if (type.kind == Kind::optional) return convert(type.parts[0], value, path);
  if (type.kind == Kind::record) return convert_fields(type.parts, value, path + ".");
  if (type.kind == Kind::map) return convert_map(type, value, path);
  if (type.kind == Kind::list && value.is_array())
    for (Json& item : value) convert(type.parts[0], item, path + "[]");
  if (type.kind == Kind::list) return;
  if (std::optional<Json> scalar = mongo_scalar(type, value)) value = std::move(*scalar);
  if (!options_.has_exact_forms() &&
      (type.format == "decimal" || (type.kind == Kind::integer && value.is_binary())))
    refuse_hidden_digits(unquoted_json(value), path);
  if (type.kind == Kind::integer && type.format.empty() && value.is_binary() &&
      !exact_integer(value))
    throw WrongArguments(path + " is not of type " + type.text +
                         ": it has a fraction, is too large, or was written as a float, which may "
                         "have rounded it. Write all its digits");
  if (type.format == "timestamp") convert_timestamp(value, path);
  if (type.format == "date") convert_date(value);
  if (type.format == "duration") convert_duration(value, path);
  if (type.kind == Kind::bytes && value.is_string()) convert_bytes(type, value, path);
}

void ValueInput::convert_fields(const std::vector<ValueType>& fields, Json& values,
                                const std::string& prefix) {
  if (values.is_array()) {
    for (size_t i = 0; i < std::min(fields.size(), values.size()); ++i)
      convert(fields[i], values[i], prefix + fields[i].name);
  } else if (values.is_object()) {
    for (auto& [name, value] : values.get_ref<Json::object_t&>())
      if (const ValueType* field = find_field(fields, name)) convert(*field, value, prefix + name);
  }
}

void ValueInput::convert_map(const ValueType& type, Json& map, const std::string& path) {
  if (!map.is_object()) return;
  std::vector<std::pair<std::string, Json>> entries;
  for (auto& [name, value] : map.get_ref<Json::object_t&>()) {
    Json key = name;
    // The key of an object cannot be {"base64": ...}.
    if (type.parts[0].kind != ValueType::Kind::bytes)
      convert(type.parts[0], key, "a key of " + path);
    convert(type.parts[1], value, path + "[]");
    entries.emplace_back(unquoted_json(key), std::move(value));
  }
  map = Json::object_t(std::make_move_iterator(entries.begin()),
                       std::make_move_iterator(entries.end()));
}

void ValueInput::convert_timestamp(Json& value, const std::string& path) const {
  const std::string text = unquoted_json(value);
  if (nearest_float(value))
    throw WrongArguments(path +
                         " is a number, not a timestamp such as 2026-01-31T08:30:00Z. "
                         "pandas writes those with date_format='iso'");
  const std::optional<TimeParts> time = split_time(text);
  if (!time) return convert_mean_time(text, value);
  if (time->offset.empty() && !options_.assumes_utc)
    throw WrongArguments(
        path + " has no time zone in " + value_excerpt(text) +
        ". Write a timestamp such as 2026-01-31T08:30:00Z" +
        (options_.is_import() ? ", or give --assume-utc if such times are in UTC" : ""));
  const std::string rest = time->clock + (time->offset.empty() ? "Z" : time->offset);
  const bool is_valid = text.ends_with(rest) || text.ends_with(time->clock + "z");
  if (!is_valid) value = time->date + "T" + rest;
}

void ValueInput::convert_duration(Json& value, const std::string& path) {
  const std::string text = unquoted_json(exact_integer(value).value_or(value));
  if (const std::optional<int64_t> ns = duration_of_text(text)) {
    value = *ns;
    return;
  }
  const int64_t unit_ns = std::max<int64_t>(options_.duration_unit_ns, 1);
  if (unit_ns == 1 && text == "-9223372036854775808") return;  // its magnitude is no int64_t
  const bool has_option = options_.source != ValueSource::json_argument;
  const std::optional<int64_t> ns = duration_of_number(text, unit_ns);
  if (!ns)
    throw WrongArguments(path + " is not of type duration: " + value_excerpt(text) +
                         ". Write PT6M15S or 00:06:15, without months or years, or " +
                         (has_option ? "a number with --duration-unit, down to whole nanoseconds"
                                     : "whole nanoseconds"));
  value = *ns;
  if (options_.duration_unit_ns != 0 || *ns == 0) return;
  if (!options_.has_exact_forms())
    throw WrongArguments(path + ": '" + text +
                         "' has no unit, and may be seconds, milliseconds or nanoseconds. Give "
                         "--duration-unit s, ms, us or ns, or write a duration such as PT6M15S");
  if (*ns / 1'000'000'000 != 0) return;
  warn(path, text,
       has_option
           ? "was read as nanoseconds. For another unit, import the file with --duration-unit"
           : "was read as nanoseconds. To name the unit, write a duration such as PT0.5S");
}

void ValueInput::convert_bytes(const ValueType& type, Json& value, const std::string& path) {
  const auto text = value.get<std::string>();
  const std::optional<std::string> bytes = bytes_of_literal(text);
  const bool is_flat = options_.source == ValueSource::flat_rows;
  const bool has_fixed_size = type.format == "bytes";
  // Text often begins with 0x too, as in a hash.
  const bool is_literal =
      has_fixed_size ? text.size() != type.max : is_flat && !text.starts_with("0x");
  if (bytes && is_literal) {
    value = Json::object({{"base64", to_base64(*bytes)}});
    return;
  }
  // `sql -o json` writes a blob as bare base64, and pandas as b'...'.
  const bool may_be_encoded =
      is_flat && !has_fixed_size && !text.empty() && (from_base64(text) || text.starts_with("b'"));
  if (options_.keeps_text || (!bytes && !may_be_encoded)) return;
  if (is_flat || options_.source == ValueSource::call_words)
    throw WrongArguments(
        path + ": '" + value_excerpt(text) +
        R"(' is that text, or encoded bytes. Write bytes as {"base64": "..."})" +
        (is_flat ? ", or give --exact to keep the text" : ", and text as a string, inside --json"));
  warn(path, text, R"(was taken as text, and not decoded. Write bytes as {"base64": "..."})");
}

void ValueInput::warn(const std::string& path, std::string_view value, std::string_view remark) {
  for (Warning& earlier : warnings_) {
    if (earlier.path != path || earlier.remark != remark) continue;
    ++earlier.repeats;
    return;
  }
  warnings_.push_back(
      {.path = path, .value = value_excerpt(value), .remark = std::string(remark), .line = line_});
}

std::vector<std::string> ValueInput::warnings() const {
  std::vector<std::string> all;
  for (const Warning& warning : warnings_) {
    std::string& text = all.emplace_back();
    if (warning.line != 0) text += "line " + std::to_string(warning.line) + ": ";
    text += escape_controls(warning.path) + ": '" + warning.value + "' ";
    if (warning.repeats != 0)
      text.append("(and ").append(std::to_string(warning.repeats)).append(" more) ");
    text += warning.remark;
  }
  return all;
}

}  // namespace tools
