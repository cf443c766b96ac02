// openapi.cpp: see openapi.hpp.
#include "gateway/openapi.hpp"

#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include "tools/common/text.hpp"

namespace gateway {

namespace {

using tools::ValueType;

// A request may omit what has a default. So may a result, unless it is a table service's.
enum class SchemaUse : uint8_t { request, result, whole_result };

constexpr const char* kCommonParts = R"({
  "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
  "parameters": {
    "idempotencyKey": {"name": "Idempotency-Key", "in": "header",
      "description": "Requests with the same key take effect once, and get the same response.",
      "schema": {"type": "string", "minLength": 1, "maxLength": 1024}},
    "watch": {"name": "watch", "in": "query", "required": true,
      "schema": {"type": "integer", "enum": [1]}},
    "maxAge": {"name": "max_age_ms", "in": "query", "description": "Maximum staleness.",
      "schema": {"type": "integer", "format": "int64", "minimum": 1}},
    "minIndex": {"name": "min_index", "in": "query", "description": "Minimum log index to read.",
      "schema": {"type": "integer", "format": "int64", "minimum": 0}}},
  "headers": {"logIndex": {"description": "The call's log index, for min_index.",
    "schema": {"type": "integer", "format": "int64"}}},
  "schemas": {"Problem": {"type": "object", "required": ["status", "detail", "outcome"],
    "properties": {"status": {"type": "integer"}, "detail": {"type": "string"},
      "outcome": {"type": "string", "enum": ["done", "refused", "not_applied", "unknown"]},
      "code": {"type": "integer", "description": "The service's result code."}}}}})";

constexpr std::pair<const char*, const char*> kProblemResponses[] = {
    {"400", "The arguments are wrong."},
    {"409", "The method refused; see `code`. Without a code: a duplicate in a unique index."},
    {"500", "The method failed. With the outcome `done` it was applied, so do not repeat it."},
    {"503", "The request was not applied. Retry after the time in Retry-After."},
    {"504", "The request may have been applied. Retry with the same Idempotency-Key."},
    {"default", "The request was refused; see `detail`."}};

Json typed(const char* type) { return Json::object({{"type", type}}); }
Json component(const std::string& path) { return Json::object({{"$ref", "#/components/" + path}}); }
Json content_of(const char* media_type, Json schema) {
  Json content;
  content[media_type]["schema"] = std::move(schema);
  return content;
}

// "ending_soon" becomes "EndingSoon".
std::string pascal_case(const std::string& name) {
  std::string joined;
  bool begins_word = true;
  for (const char each : name) {
    const auto byte = static_cast<unsigned char>(each);
    const bool is_kept = std::isalnum(byte) != 0;
    if (is_kept) joined += begins_word ? static_cast<char>(std::toupper(byte)) : each;
    begins_word = !is_kept;
  }
  return joined.empty() ? "Record" : joined;
}

// Where a type occurs. A description has no names of types, so a record is named after its place.
struct SchemaPlace {
  Json* named_schemas = nullptr;
  SchemaUse use = SchemaUse::request;
  std::string name{};

  SchemaPlace named(std::string other) const {
    return {.named_schemas = named_schemas, .use = use, .name = std::move(other)};
  }
};

// Equal records share a schema, so that a generated client has one class for them.
Json named_schema(Json schema, const SchemaPlace& place) {
  Json& schemas = *place.named_schemas;
  for (const auto& known : schemas.items())
    if (known.value() == schema) return component("schemas/" + known.key());
  const std::string stem = place.use == SchemaUse::request ? place.name + "Input" : place.name;
  std::string name = stem;
  for (int number = 2; schemas.contains(name); ++number) name = stem + std::to_string(number);
  schemas[name] = std::move(schema);
  return component("schemas/" + name);
}

Json schema_of(const ValueType& type, const SchemaPlace& place);

Json record_schema(const std::vector<ValueType>& fields, const SchemaPlace& place) {
  Json schema = typed("object");
  schema["properties"] = Json::object();
  for (const ValueType& field : fields) {
    Json& property = schema["properties"][field.name] =
        schema_of(field, place.named(pascal_case(field.name)));
    if (!field.doc.empty()) property["description"] = field.doc;
    if (!field.default_json.empty() && place.use != SchemaUse::whole_result)
      property["default"] = Json::parse(field.default_json);
    if (place.use == SchemaUse::whole_result ||
        (!field.encoded_default && !field.is_computed && field.kind != ValueType::Kind::optional))
      schema["required"].push_back(field.name);
  }
  // A deployment may add fields to a result.
  if (place.use == SchemaUse::request) schema["additionalProperties"] = false;
  return schema;
}

Json tuple_schema(const ValueType& type, const SchemaPlace& place) {
  Json schema = typed("array");
  for (const ValueType& part : type.parts)
    schema["prefixItems"].push_back(schema_of(part, place.named(place.name + "Item")));
  schema["minItems"] = type.parts.size();
  schema["maxItems"] = type.parts.size();
  return schema;
}

Json bytes_schema(const ValueType& type) {
  Json digits = typed("string");
  digits["contentEncoding"] = "base64";
  if (type.format == "bytes")
    digits["pattern"] = "^[A-Za-z0-9+/]{" + std::to_string((type.max * 4 + 2) / 3) + "}" +
                        std::string((3 - type.max % 3) % 3, '=') + "$";
  Json schema = typed("object");
  schema["properties"]["base64"] = std::move(digits);
  schema["required"].push_back("base64");
  schema["additionalProperties"] = false;
  return schema;
}

Json string_schema(const ValueType& type) {
  if (type.format == "json") return Json::object();
  Json schema = typed("string");
  if (!type.format.empty())
    schema["format"] = type.format == "timestamp" ? "date-time" : type.format;
  if (type.format == "decimal") schema["pattern"] = R"(^[+-]?[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]+)?$)";
  return schema;
}

Json integer_schema(const ValueType& type) {
  Json schema = typed("integer");
  if (type.max <= INT64_MAX) schema["format"] = type.max <= INT32_MAX ? "int32" : "int64";
  schema["minimum"] = type.min;
  schema["maximum"] = type.max;
  if (type.format == "duration") schema["description"] = "Nanoseconds.";
  return schema;
}

Json map_schema(const ValueType& type, const SchemaPlace& place) {
  const ValueType& key = type.parts[0];
  Json schema = typed("object");
  schema["additionalProperties"] = schema_of(type.parts[1], place.named(place.name + "Value"));
  if (key.kind != ValueType::Kind::integer) {
    if (!key.format.empty()) schema["propertyNames"] = schema_of(key, place);
  } else if (key.choices.empty()) {
    schema["propertyNames"]["pattern"] = key.min < 0 ? "^-?[0-9]+$" : "^[0-9]+$";
  } else {
    for (const Json& choice : key.choices) schema["propertyNames"]["enum"].push_back(choice.dump());
  }
  return schema;
}

Json schema_of(const ValueType& type, const SchemaPlace& place) {
  using Kind = ValueType::Kind;
  Json schema;
  if (!type.choices.empty()) {
    schema = typed(type.kind == Kind::string ? "string" : "integer");
    for (const Json& choice : type.choices) schema["enum"].push_back(choice);
    return schema;
  }
  switch (type.kind) {
    case Kind::nil:
      return typed("null");
    case Kind::boolean:
      return typed("boolean");
    case Kind::integer:
      return integer_schema(type);
    case Kind::string:
      return string_schema(type);
    case Kind::bytes:
      return bytes_schema(type);
    case Kind::map:
      return map_schema(type, place);
    case Kind::record:
      if (type.format == "tuple") return tuple_schema(type, place);
      return named_schema(record_schema(type.parts, place), place);
    case Kind::real:
      schema = typed("number");
      schema["format"] = type.format.empty() ? "double" : "float";
      break;
    case Kind::list:
      schema = typed("array");
      schema["items"] = schema_of(type.parts[0], place.named(place.name + "Item"));
      if (type.format == "set" && place.use != SchemaUse::request) schema["uniqueItems"] = true;
      break;
    case Kind::optional:
      schema["anyOf"] = Json::array({schema_of(type.parts[0], place), typed("null")});
      break;
  }
  return schema;
}

Json operation_of(const tools::ServiceMethod& method, Json* named_schemas) {
  Json operation;
  operation["operationId"] = method.name;
  operation["summary"] = (method.is_query ? "query " : "command ") + method.name;
  if (!method.doc.empty()) operation["description"] = method.doc;
  operation["parameters"] =
      method.is_query
          ? Json::array({component("parameters/maxAge"), component("parameters/minIndex")})
          : Json::array({component("parameters/idempotencyKey")});
  if (!method.arguments.empty()) {
    Json arguments = record_schema(method.arguments, {.named_schemas = named_schemas});
    operation["requestBody"]["required"] = arguments.contains("required");
    operation["requestBody"]["content"] = content_of("application/json", std::move(arguments));
  }
  Json result = typed("object");
  result["required"].push_back("result");
  result["properties"]["result"] = schema_of(
      method.result, {.named_schemas = named_schemas,
                      .use = method.applies_defaults ? SchemaUse::whole_result : SchemaUse::result,
                      .name = pascal_case(method.name) + "Result"});
  Json& responses = operation["responses"];
  responses["200"]["description"] = "The method's result.";
  responses["200"]["headers"]["Raftcs-Index"] = component("headers/logIndex");
  responses["200"]["content"] = content_of("application/json", std::move(result));
  for (const auto& [status, meaning] : kProblemResponses) {
    responses[status]["description"] = meaning;
    responses[status]["content"] =
        content_of("application/problem+json", component("schemas/Problem"));
  }
  return operation;
}

// `call` is the operation that runs the query once.
Json watch_operation_of(const tools::ServiceMethod& method, const Json& call,
                        const tools::ServiceDescription& description) {
  // Generators ignore case and punctuation when they name their functions.
  std::string id = method.name + "_watch";
  const auto clashes = [&id](const tools::ServiceMethod& other) {
    return pascal_case(other.name) == pascal_case(id);
  };
  while (std::ranges::any_of(description.methods, clashes)) id += "_stream";
  Json operation;
  operation["operationId"] = id;
  operation["summary"] = "watch " + method.name;
  operation["parameters"] = call.at("parameters");
  operation["parameters"].push_back(component("parameters/watch"));
  if (call.contains("requestBody")) {
    Json arguments = call.at("requestBody");
    arguments["name"] = "args";
    arguments["in"] = "query";
    operation["parameters"].push_back(std::move(arguments));
  }
  Json& responses = operation["responses"];
  responses["200"]["description"] =
      "Server-sent events. `result` has the response of POST, now and whenever it changes. "
      "`problem` has a Problem.";
  responses["200"]["content"] = content_of("text/event-stream", typed("string"));
  responses["default"] = call.at("responses").at("default");
  return operation;
}

std::string path_segment(const std::string& name) {
  std::string encoded = "/";
  for (const char each : name) {
    if (std::isalnum(static_cast<unsigned char>(each)) != 0 || each == '-' || each == '_' ||
        each == '.')
      encoded += each;
    else
      encoded.append("%").append(tools::to_hex({&each, 1}));
  }
  return encoded;
}

}  // namespace

Json openapi_of(const std::string& service, const tools::ServiceDescription& description) {
  Json document;
  document["openapi"] = "3.1.0";
  document["info"]["title"] = service;
  document["info"]["version"] = description.document.value("version", Json(1)).dump();
  if (const auto doc = description.document.find("doc"); doc != description.document.end())
    document["info"]["description"] = *doc;
  document["security"] = Json::parse(R"([{}, {"token": []}])");
  Json components = Json::parse(kCommonParts);
  document["paths"] = Json::object();
  for (const tools::ServiceMethod& method : description.methods) {
    Json& path =
        document["paths"]["/v1/services" + path_segment(service) + path_segment(method.name)];
    const Json call = operation_of(method, &components["schemas"]);
    path["post"] = call;
    if (method.is_query && method.applies_defaults)  // only a table service applies them
      path["get"] = watch_operation_of(method, call, description);
  }
  document["components"] = std::move(components);
  return document;
}

}  // namespace gateway
