// methods.cpp: see methods.hpp.
#include "common/methods.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/json_input.hpp"
#include "common/msgpack.hpp"
#include "common/packing.hpp"
#include "common/payload.hpp"
#include "common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;
using ValueKind = ValueType::Kind;

std::string fields_text(const std::vector<ValueType>& fields) {
  std::string text;
  for (const ValueType& field : fields) {
    if (!text.empty()) text += ", ";
    text.append(field.name).append(": ").append(field.text);
  }
  return text;
}

void append_typed(std::string& out, const ValueType& type, const Json& value,
                  const std::string& path);

// The parse functions throw for a malformed description.
ValueType parse_type(const Json& type);

std::vector<ValueType> parse_fields(const Json& fields) {
  std::vector<ValueType> all;
  for (const Json& field : fields) {
    ValueType& type = all.emplace_back(parse_type(field.at("type")));
    type.name = field.at("name").get<std::string>();
    if (field.contains("default"))
      append_typed(type.encoded_default.emplace(), type, field["default"], type.name);
  }
  return all;
}

ValueType parse_scalar(const std::string& name) {
  struct Scalar {
    std::string_view name;
    ValueKind kind;
    int64_t min = 0;
    uint64_t max = 0;
  };
  static constexpr Scalar kScalars[] = {{"nil", ValueKind::nil},
                                        {"bool", ValueKind::boolean},
                                        {"float", ValueKind::real},
                                        {"str", ValueKind::string},
                                        {"bytes", ValueKind::bytes},
                                        {"int8", ValueKind::integer, INT8_MIN, INT8_MAX},
                                        {"int16", ValueKind::integer, INT16_MIN, INT16_MAX},
                                        {"int32", ValueKind::integer, INT32_MIN, INT32_MAX},
                                        {"int", ValueKind::integer, INT64_MIN, INT64_MAX},
                                        {"uint8", ValueKind::integer, 0, UINT8_MAX},
                                        {"uint16", ValueKind::integer, 0, UINT16_MAX},
                                        {"uint32", ValueKind::integer, 0, UINT32_MAX},
                                        {"uint64", ValueKind::integer, 0, UINT64_MAX}};
  for (const Scalar& each : kScalars)
    if (each.name == name) return {each.kind, name, "", {}, each.min, each.max};
  throw std::invalid_argument(name);
}

ValueType parse_type(const Json& type) {
  if (type.is_string()) return parse_scalar(type.get<std::string>());
  const auto name = type.at(0).get<std::string>();
  ValueType parsed;
  if (name == "record") {
    parsed.kind = ValueKind::record;
    parsed.parts = parse_fields(type.at(1));
    parsed.text.append("{").append(fields_text(parsed.parts)).append("}");
  } else if (name == "map") {
    parsed.kind = ValueKind::map;
    parsed.parts = {parse_type(type.at(1)), parse_type(type.at(2))};
    parsed.text = name + "[" + parsed.parts[0].text + ", " + parsed.parts[1].text + "]";
  } else if (name == "list" || name == "optional") {
    parsed.kind = name == "list" ? ValueKind::list : ValueKind::optional;
    parsed.parts = {parse_type(type.at(1))};
    parsed.text = name + "[" + parsed.parts[0].text + "]";
  } else {
    throw std::invalid_argument(name);
  }
  return parsed;
}

// The shortest forms: an idempotency key holds for equal bytes, whichever client wrote them.
void append_scalar(std::string& out, const Json& value) {
  if (value.is_number_float()) return put_real(out, value.get<double>());
  Json::to_msgpack(value, out);
}

std::optional<Json> binary_of(const Json& value) {
  std::optional<std::string> bytes;
  if (value.is_string())
    bytes = value.get<std::string>();
  else if (value.size() == 1 && value.contains("base64") && value["base64"].is_string())
    bytes = from_base64(value["base64"].get<std::string>());
  if (!bytes) return std::nullopt;
  return Json::binary(std::vector<uint8_t>(bytes->begin(), bytes->end()));
}

template <class Integer>
Json integer_of_digits(const std::string& digits) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return error == std::errc() && end == digits.data() + digits.size() ? Json(number) : Json();
}

std::optional<Json> integer_of(const ValueType& type, const Json& value) {
  if (value.is_string()) {
    const auto digits = value.get<std::string>();
    return integer_of(type, digits.starts_with('-') ? integer_of_digits<int64_t>(digits)
                                                    : integer_of_digits<uint64_t>(digits));
  }
  const auto number = exact_integer(value);
  if (!number) return std::nullopt;
  const bool fits = number->get<double>() < 0 ? number->get<int64_t>() >= type.min
                                              : number->get<uint64_t>() <= type.max;
  return fits ? number : std::nullopt;
}

std::optional<Json> scalar_of(const ValueType& type, const Json& value) {
  if (type.kind == ValueKind::integer) return integer_of(type, value);
  if (type.kind == ValueKind::bytes) return binary_of(value);
  if (type.kind == ValueKind::real) {
    const auto real = nearest_float(value);
    return real ? std::make_optional<Json>(*real) : std::nullopt;
  }
  const bool fits = value.is_string()
                        ? type.kind == ValueKind::string && is_utf8(value.get<std::string>())
                        : type.kind == ValueKind::boolean && value.is_boolean();
  return fits ? std::make_optional(value) : std::nullopt;
}

// A call then stays the same when a deployment adds an argument or a field, as its idempotency key
// requires.
void leave_defaults_to_service(std::vector<ValueType>& types) {
  for (ValueType& type : types) {
    type.may_be_left_out = type.encoded_default || type.kind == ValueKind::optional;
    leave_defaults_to_service(type.parts);
  }
}

bool is_given(const std::vector<ValueType>& fields, size_t i, const Json& values) {
  return values.is_array() ? i < values.size() : values.contains(fields[i].name);
}

// The indexes of the fields to write. Arguments have no names, so only the last can be left out.
std::vector<size_t> fields_to_send(const std::vector<ValueType>& fields, const Json& values,
                                   bool have_names) {
  std::vector<size_t> sent;
  for (size_t i = fields.size(); i-- > 0;)
    if (!fields[i].may_be_left_out || is_given(fields, i, values) || (!have_names && !sent.empty()))
      sent.push_back(i);
  return {sent.rbegin(), sent.rend()};
}

// `prefix` is empty for arguments, which are written without their names.
void append_fields(std::string& out, const std::vector<ValueType>& fields, const Json& values,
                   const std::string& prefix) {
  if (values.is_object())
    for (const auto& given : values.items())
      if (std::none_of(fields.begin(), fields.end(),
                       [&](const ValueType& field) { return field.name == given.key(); }))
        throw WrongArguments(prefix + payload_text(given.key()) + " is unknown");
  if (values.size() > fields.size()) throw WrongArguments("there are too many");
  // Each "{}" in a list expands to all fields of its record.
  constexpr size_t kCallBytesMax = 64 << 20;  // the highest limits.payload_bytes
  if (out.size() > kCallBytesMax) throw WrongArguments("they take more than 64 MiB");
  for (const size_t i : fields_to_send(fields, values, !prefix.empty())) {
    const ValueType& field = fields[i];
    if (!prefix.empty()) append_scalar(out, field.name);
    if (is_given(fields, i, values))
      append_typed(out, field, values.is_array() ? values[i] : values[field.name],
                   prefix + field.name);
    else if (field.encoded_default)
      out += *field.encoded_default;
    else if (field.kind == ValueKind::optional)
      put_nil(out);
    else
      throw WrongArguments(prefix + field.name + " is missing");
  }
}

void append_typed(std::string& out, const ValueType& type, const Json& value,
                  const std::string& path) {
  if (type.kind == ValueKind::optional) {
    value.is_null() ? put_nil(out) : append_typed(out, type.parts[0], value, path);
  } else if (type.kind == ValueKind::list && value.is_array()) {
    append_count(out, false, value.size());
    for (const Json& item : value) append_typed(out, type.parts[0], item, path + "[]");
  } else if (type.kind == ValueKind::map && value.is_object()) {
    append_count(out, true, value.size());
    for (const auto& entry : value.items()) {
      append_typed(out, type.parts[0], entry.key(), "a key of " + path);
      append_typed(out, type.parts[1], entry.value(), path + "[]");
    }
  } else if (type.kind == ValueKind::record && value.is_object()) {
    append_count(out, true, fields_to_send(type.parts, value, true).size());
    append_fields(out, type.parts, value, path + ".");
  } else if (const auto scalar = scalar_of(type, value)) {
    append_scalar(out, *scalar);
  } else {
    throw WrongArguments(path + " is not of type " + type.text);
  }
}

void append_untyped(std::string& out, const Json& value, int depth_left) {
  if (!value.is_structured()) return append_scalar(out, value);
  if (value.size() == 1 && value.contains("base64")) {
    const auto bytes = binary_of(value);
    if (!bytes) throw WrongArguments("\"base64\" needs a string in base64, with its padding");
    return append_scalar(out, *bytes);
  }
  if (depth_left == 0) throw WrongArguments("the value is nested too deeply");
  append_count(out, value.is_object(), value.size());
  for (const auto& entry : value.items()) {
    if (value.is_object()) append_scalar(out, entry.key());
    append_untyped(out, entry.value(), depth_left - 1);
  }
}

std::optional<ServiceDescription> description_of(const std::optional<Json>& marked) {
  try {
    if (!marked || marked->at(0) != "raftcs.methods/1") return std::nullopt;
    ServiceDescription description{marked->at(1), {}};
    for (const Json& method : description.document.at("methods")) {
      description.methods.push_back(
          {method.at("name").get<std::string>(), method.at("kind").get<std::string>() == "query",
           parse_fields(method.at("arguments")), parse_type(method.at("result"))});
      if (method.contains("applies_defaults"))
        leave_defaults_to_service(description.methods.back().arguments);
    }
    return description;
  } catch (const Json::exception&) {
    return std::nullopt;
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  } catch (const WrongArguments&) {
    return std::nullopt;
  }
}

}  // namespace

std::string bad_result_text(bool is_query) {
  return std::string(is_query ? "the query ran" : "the command was applied") +
         ", but its result is too large or not of the declared type";
}

std::string ServiceMethod::signature() const { return name + "(" + fields_text(arguments) + ")"; }

const ServiceMethod* ServiceDescription::find(std::string_view name) const {
  for (const ServiceMethod& method : methods)
    if (method.name == name) return &method;
  return nullptr;
}

std::optional<ServiceDescription> parse_description(int32_t app_code, std::string_view reply) {
  if (app_code != 0) return std::nullopt;
  // The first form keeps defaults that are bytes. The second reads names that are written as bin.
  auto description = description_of(json_of_msgpack(reply, BytesAs::object));
  return description ? description : description_of(json_of_msgpack(reply));
}

std::string encode_call(const ServiceMethod& method, const Json& arguments) {
  std::string out;
  append_count(out, false, 1 + fields_to_send(method.arguments, arguments, false).size());
  append_scalar(out, method.name);
  try {
    if (!arguments.is_structured()) throw WrongArguments("they are not an object or an array");
    append_fields(out, method.arguments, arguments, "");
  } catch (const WrongArguments& wrong) {
    throw WrongArguments(std::string("wrong arguments: ") + wrong.what() + "; expected " +
                         method.signature());
  }
  return out;
}

Json arguments_of_words(const ServiceMethod& method, const std::vector<std::string>& words) {
  Json arguments = words;
  for (size_t i = 0; i < std::min(words.size(), method.arguments.size()); ++i) {
    const ValueType& type = method.arguments[i];
    const ValueKind kind = type.kind == ValueKind::optional ? type.parts[0].kind : type.kind;
    if (kind == ValueKind::string || kind == ValueKind::bytes) continue;
    try {
      arguments[i] = read_json(words[i]);
    } catch (const BadJson&) {
      continue;  // It stays a string, which encode_call checks against the type.
    }
  }
  return arguments;
}

std::string msgpack_of_json(const Json& value) {
  constexpr int kNestingMax = 32;
  std::string out;
  append_untyped(out, value, kNestingMax);
  return out;
}

}  // namespace tools
