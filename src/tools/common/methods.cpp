// methods.cpp: see methods.hpp.
#include "tools/common/methods.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "tools/common/json_input.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;
using ValueKind = ValueType::Kind;

std::string fields_text(const std::vector<ValueType>& fields, bool with_defaults = false) {
  std::string text;
  for (const ValueType& field : fields) {
    if (!text.empty()) text += ", ";
    text.append(field.name).append(": ");
    text += with_defaults ? text_with_defaults(field) : field.text;
    if (with_defaults && !field.default_json.empty()) text.append(" = ").append(field.default_json);
    if (with_defaults && field.default_json.empty() && field.is_computed) text += " = computed";
  }
  return text;
}

// Formats a list, set, map, optional or tuple type.
std::string compound_text(const ValueType& type, bool with_defaults) {
  std::string parts;
  for (const ValueType& part : type.parts)
    parts.append(parts.empty() ? "" : ", ")
        .append(with_defaults ? text_with_defaults(part) : part.text);
  if (type.format == "tuple") return std::string("(").append(parts).append(")");
  std::string name = !type.format.empty()           ? type.format
                     : type.kind == ValueKind::list ? "list"
                     : type.kind == ValueKind::map  ? "map"
                                                    : "optional";
  return name.append("[").append(parts).append("]");
}

// A default is described in its canonical form, which is a value of the basic type.
ValueType without_formats(ValueType type) {
  type.format.clear();
  for (ValueType& part : type.parts) part = without_formats(std::move(part));
  return type;
}

void append_typed(std::string& out, const ValueType& type, const Json& value,
                  const std::string& path);

// The parse functions throw for a malformed description.
ValueType parse_type(const Json& type);

// A later release may add formats. Their values then pass as those of the basic type.
ValueType parse_formatted(const Json& described, const char* format_key, const char* type_key) {
  try {
    if (described.contains(format_key)) return parse_type(described[format_key]);
  } catch (const std::invalid_argument&) {
    return parse_type(described.at(type_key));
  }
  return parse_type(described.at(type_key));
}

std::vector<ValueType> parse_fields(const Json& fields) {
  std::vector<ValueType> all;
  for (const Json& field : fields) {
    ValueType& type = all.emplace_back(parse_formatted(field, "format", "type"));
    type.name = field.at("name").get<std::string>();
    type.doc = field.value("doc", "");
    if (field.contains("was")) type.old_names = field["was"].get<std::vector<std::string>>();
    type.may_be_left_out = type.is_computed = field.contains("computed");
    if (!field.contains("default")) continue;
    std::string encoded;
    append_typed(encoded, without_formats(type), field["default"], type.name);
    type.encoded_default = std::move(encoded);
    type.default_json = json_text(type, field["default"]);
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
  const bool is_string = name == "timestamp" || name == "date" || name == "uuid" ||
                         name == "decimal" || name == "json";
  if (!is_string && name != "duration" && name != "float32") throw std::invalid_argument(name);
  ValueType formatted = parse_scalar(is_string ? "str" : name == "duration" ? "int" : "float");
  formatted.text = formatted.format = name;
  return formatted;
}

ValueType parse_enumeration(const Json& choices) {
  ValueType parsed = parse_scalar(choices.at(0).is_string() ? "str" : "int");
  parsed.format = "enum";
  parsed.text.clear();
  for (const Json& choice : choices) {
    parsed.text.append(parsed.choices.empty() ? "enum[" : ", ").append(choice.dump());
    parsed.choices.push_back(choice);
  }
  parsed.text += "]";
  return parsed;
}

ValueType parse_type(const Json& type) {
  if (type.is_string()) return parse_scalar(type.get<std::string>());
  const auto name = type.at(0).get<std::string>();
  if (name == "enum") return parse_enumeration(type.at(1));
  ValueType parsed;
  if (name == "record") {
    parsed.kind = ValueKind::record;
    parsed.parts = parse_fields(type.at(1));
    parsed.text.append("{").append(fields_text(parsed.parts)).append("}");
    return parsed;
  }
  if (name == "bytes" || name == "set" || name == "tuple") parsed.format = name;
  if (name == "bytes") {
    parsed.kind = ValueKind::bytes;
    parsed.max = type.at(1).get<uint64_t>();
    parsed.text.append("bytes[").append(std::to_string(parsed.max)).append("]");
    return parsed;
  }
  if (name == "tuple") {
    parsed.kind = ValueKind::record;
    for (size_t i = 1; i < type.size(); ++i)
      parsed.parts.emplace_back(parse_type(type[i])).name.append("_").append(std::to_string(i - 1));
  } else if (name == "map") {
    parsed.kind = ValueKind::map;
    parsed.parts = {parse_type(type.at(1)), parse_type(type.at(2))};
  } else if (name == "list" || name == "set" || name == "optional") {
    parsed.kind = name == "optional" ? ValueKind::optional : ValueKind::list;
    parsed.parts = {parse_type(type.at(1))};
  } else {
    throw std::invalid_argument(name);
  }
  parsed.text = compound_text(parsed, false);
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
  if (type.format == "json" || (type.format == "decimal" && nearest_float(value)))
    return std::make_optional<Json>(written_json(value));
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
    type.may_be_left_out =
        type.is_computed || type.encoded_default || type.kind == ValueKind::optional;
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

void append_arguments(std::string& out, const ServiceMethod& method, const Json& arguments) {
  try {
    if (!arguments.is_structured()) throw WrongArguments("they are not an object or an array");
    append_fields(out, method.arguments, arguments, "");
  } catch (const WrongArguments& wrong) {
    throw WrongArguments(std::string("wrong arguments: ") + wrong.what() + "; expected " +
                         method.signature());
  }
}

// Nothing: the record has no field under an old name.
std::optional<Json> with_new_names(const ValueType& type, const Json& record) {
  std::optional<Json> renamed;
  for (const ValueType& field : type.parts)
    for (const std::string& old : field.old_names) {
      if (!record.contains(old) || (renamed ? *renamed : record).contains(field.name)) continue;
      if (!renamed) renamed.emplace(record);
      renamed->erase(old);
      (*renamed)[field.name] = record[old];
    }
  return renamed;
}

// The library checks the formats of scalars, so their rules exist only there.
void append_typed(std::string& out, const ValueType& type, const Json& value,
                  const std::string& path) {
  if (type.kind == ValueKind::optional) {
    value.is_null() ? put_nil(out) : append_typed(out, type.parts[0], value, path);
  } else if (type.kind == ValueKind::list && value.is_array()) {
    append_count(out, false, value.size());
    const std::string item_path = path + "[]";
    for (const Json& item : value) append_typed(out, type.parts[0], item, item_path);
  } else if (type.kind == ValueKind::map && value.is_object()) {
    append_count(out, true, value.size());
    for (const auto& entry : value.items()) {
      append_typed(out, type.parts[0], entry.key(), "a key of " + path);
      append_typed(out, type.parts[1], entry.value(), path + "[]");
    }
  } else if (type.format == "tuple") {
    if (!value.is_array() || value.size() != type.parts.size())
      throw WrongArguments(path + " is not of type " + type.text + ", which is an array");
    append_count(out, false, value.size());
    for (size_t i = 0; i < value.size(); ++i)
      append_typed(out, type.parts[i], value[i], path + "[" + std::to_string(i) + "]");
  } else if (type.kind == ValueKind::record && value.is_object()) {
    if (const auto renamed = with_new_names(type, value))
      return append_typed(out, type, *renamed, path);
    append_count(out, true, fields_to_send(type.parts, value, true).size());
    append_fields(out, type.parts, value, path + ".");
  } else if (type.kind == ValueKind::real && is_rounded_by_float(value)) {
    throw WrongArguments(path + " is an integer that a float would round; round it first");
  } else if (const auto scalar = scalar_of(type, value)) {
    append_scalar(out, *scalar);
  } else {
    throw WrongArguments(path + " is not of type " + type.text +
                         (type.format == "duration" ? ", a whole number of nanoseconds" : ""));
  }
}

// A reply may be from other code than the description, as for a retry under an idempotency key.
size_t field_position(const ValueType& record, const std::string& name, size_t expected) {
  if (expected < record.parts.size() && record.parts[expected].name == name) return expected;
  const auto found = std::ranges::find_if(record.parts, [&name](const ValueType& field) {
    return field.name == name || std::ranges::count(field.old_names, name) != 0;
  });
  return static_cast<size_t>(found - record.parts.begin());
}

void append_json(std::string& out, const ValueType& type, const Json& value) {
  if (type.kind == ValueKind::optional && !value.is_null())
    return append_json(out, type.parts[0], value);
  if (type.format == "json" && value.is_string() &&
      Json::accept(value.get_ref<const std::string&>()))
    return void(out += value.get_ref<const std::string&>());
  // Each dump() builds a serializer, which would be most of the cost of a long list.
  if (value.is_number_unsigned()) return void(out += std::to_string(value.get<uint64_t>()));
  if (value.is_number_integer()) return void(out += std::to_string(value.get<int64_t>()));
  const auto plain = [](const Json& any) {
    return any.dump(-1, ' ', false, Json::error_handler_t::replace);
  };
  if (type.parts.empty() || !value.is_structured()) return void(out += plain(value));
  const bool is_object = value.is_object() && type.format != "tuple";
  out += is_object ? '{' : '[';
  size_t i = 0;
  for (auto item = value.begin(); item != value.end(); ++item, ++i) {
    if (i > 0) out += ',';
    if (is_object) out.append(plain(item.key())).append(":");
    size_t part = type.kind == ValueKind::record ? i : type.parts.size() - 1;
    if (type.kind == ValueKind::record && is_object) part = field_position(type, item.key(), i);
    if (part < type.parts.size())
      append_json(out, type.parts[part], *item);
    else
      out += plain(*item);
  }
  out += is_object ? '}' : ']';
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
           parse_fields(method.at("arguments")), parse_formatted(method, "result_format", "result"),
           method.value("doc", ""), method.contains("applies_defaults")});
      if (!method.contains("applies_defaults")) continue;
      leave_defaults_to_service(description.methods.back().arguments);
      description.methods.back().digest = method.value("digest", "");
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

std::string ServiceMethod::declaration() const {
  return name + "(" + fields_text(arguments, true) + ")";
}

std::string text_with_defaults(const ValueType& type) {
  if (type.kind == ValueKind::record && type.format.empty())
    return std::string("{").append(fields_text(type.parts, true)).append("}");
  return type.parts.empty() ? type.text : compound_text(type, true);
}

ValueType parse_stored_type(const Json& type) {
  ValueType parsed = parse_type(type);
  leave_defaults_to_service(parsed.parts);
  return parsed;
}

std::string encode_value(const ValueType& type, const Json& value, const std::string& name) {
  std::string out;
  append_typed(out, type, value, name);
  return out;
}

std::string json_text(const ValueType& type, const Json& value) {
  std::string text;
  append_json(text, type, value);
  return text;
}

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
  append_arguments(out, method, arguments);
  return out;
}

std::string encode_checked_call(const ServiceMethod& method, const Json& arguments) {
  constexpr std::string_view kDigestMark = "\xd8\x02";
  std::string out;
  append_count(out, false, 2 + fields_to_send(method.arguments, arguments, false).size());
  append_scalar(out, method.name);
  append_arguments(out.append(kDigestMark).append(method.digest), method, arguments);
  return out;
}

std::string encode_named_call(const ServiceMethod& method, const Json& arguments) {
  constexpr std::string_view kNamesMark = "\xd7\001argnames";
  const std::string by_position = encode_call(method, arguments);
  const std::vector<size_t> sent = fields_to_send(method.arguments, arguments, false);
  std::string replaced_head, out;
  append_count(replaced_head, false, 1 + sent.size());
  append_scalar(replaced_head, method.name);
  append_count(out, false, 3 + sent.size());
  append_scalar(out, method.name);
  append_count(out.append(kNamesMark), false, sent.size());
  // A value without a name only fills a gap, and the service applies its own default.
  for (const size_t i : sent) {
    const ValueType& argument = method.arguments[i];
    const bool is_gap = argument.may_be_left_out && !is_given(method.arguments, i, arguments);
    is_gap ? put_nil(out) : append_scalar(out, argument.name);
  }
  return out.append(by_position, replaced_head.size());
}

Json arguments_of_words(const ServiceMethod& method, const std::vector<std::string>& words) {
  Json arguments = words;
  for (size_t i = 0; i < std::min(words.size(), method.arguments.size()); ++i) {
    const ValueType& argument = method.arguments[i];
    const bool is_optional = argument.kind == ValueKind::optional;
    const ValueType& type = is_optional ? argument.parts[0] : argument;
    const bool is_word = type.kind == ValueKind::string || type.kind == ValueKind::bytes;
    // "null" is no time, UUID or decimal, and an object is the only way to write some bytes.
    const bool is_json =
        !is_word || type.format == "json" ||
        (type.format == "bytes" && words[i].starts_with("{\"")) ||
        (is_optional && words[i] == "null" && !type.format.empty() && type.format != "enum");
    try {
      if (is_json) arguments[i] = read_json(words[i], kTypedJsonDepthMax);
    } catch (const BadJson& bad) {
      // Other words stay strings, which encode_call checks against the type.
      if (type.format == "json")
        throw WrongArguments("wrong arguments: " + argument.name + " " + bad.what() +
                             "; expected " + method.signature());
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
