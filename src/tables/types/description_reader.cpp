// description_reader.cpp: see description_reader.hpp and docs/extend/calling-convention.md.
#include "tables/types/description_reader.hpp"

#include <map>

namespace raftcs::tables {
namespace {

constexpr int kDescribedDepthMax = 32;
constexpr size_t kMethodsListedMax = 30;

// A description nests three levels for each record, which is deeper than In::value() follows.
std::string_view take_nested(In& in) {
  const std::string_view begin = in.rest();
  for (uint64_t left = 1; left > 0 && !in.failed(); --left) {
    if (in.next_is_array())
      left += in.array();
    else if (in.next_is_map())
      left += 2 * uint64_t{in.map()};
    else
      in->skip("");
  }
  return in.failed() ? std::string_view() : begin.substr(0, begin.size() - in.rest().size());
}

// The entries of a map with string keys. A missing one is empty.
class Described {
 public:
  explicit Described(std::string_view packed) {
    In in(packed);
    for (uint32_t count = in.map(); count > 0 && !in.failed(); --count) {
      const std::string_view key = in.text();
      entries_[key] = take_nested(in);
    }
  }
  std::string_view operator[](std::string_view key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? std::string_view() : found->second;
  }
  std::string_view text(std::string_view key) const { return In((*this)[key]).text(); }
  bool is_true(std::string_view key) const { return (*this)[key] == "\xc3"; }

 private:
  std::map<std::string_view, std::string_view> entries_;
};

std::vector<std::string_view> items_of(std::string_view packed) {
  In in(packed);
  std::vector<std::string_view> items(in.array());
  for (std::string_view& item : items) item = take_nested(in);
  return items;
}

std::optional<Type> described_type(std::string_view packed, int depth);

// A format that a later release has added is passed as its basic type.
std::optional<Type> formatted_type(std::string_view format, std::string_view basic, int depth) {
  std::optional<Type> type = format.empty() ? std::nullopt : described_type(format, depth);
  return type ? type : described_type(basic, depth);
}

std::optional<std::vector<Field>> described_fields(std::string_view packed, int depth) {
  if (!In(packed).next_is_array()) return std::nullopt;
  std::vector<Field> fields;
  for (const std::string_view item : items_of(packed)) {
    const Described entry(item);
    std::optional<Type> type = formatted_type(entry["format"], entry["type"], depth);
    if (!type) return std::nullopt;
    Field field{.name = std::string(entry.text("name")), .type = std::move(*type)};
    Out(&field.packed_name).text(field.name);
    for (const std::string_view old : items_of(entry["was"]))
      field.other_names.emplace_back(In(old).text());
    field.is_computed = entry.is_true("computed");
    if (!entry["default"].empty())
      field.fallback = entry["default"];
    else if (field.type.kind == Type::Kind::optional && !field.is_computed)
      field.fallback = kNil;
    fields.push_back(std::move(field));
  }
  return fields;
}

bool has_valid_parts(const Type& type) {
  const size_t count = type.parts.size();
  switch (type.kind) {
    case Type::Kind::tuple:
      return count > 0;
    case Type::Kind::map:
      return count == 2 &&
             (type.parts[0].kind == Type::Kind::text || type.parts[0].kind == Type::Kind::integer);
    case Type::Kind::optional:
      return count == 1 && type.parts[0].kind != Type::Kind::optional;
    default:
      return count == (type.kind == Type::Kind::list ? 1 : 0);
  }
}

std::optional<Type> described_type(std::string_view packed, int depth) {
  if (depth > kDescribedDepthMax) return std::nullopt;
  std::vector<std::string_view> parts = items_of(packed);
  const std::string_view name = In(parts.empty() ? packed : parts[0]).text();
  if (name == "record") {
    auto fields = parts.size() == 2 ? described_fields(parts[1], depth + 1) : std::nullopt;
    if (!fields) return std::nullopt;
    Type record(Type::Kind::record, "record");
    record.fields = std::move(*fields);
    return record;
  }
  std::optional<Type> type = name == "tuple" ? Type(Type::Kind::tuple, "tuple") : type_named(name);
  if (!type) return std::nullopt;
  if (type->format == Type::Format::enumeration) {
    if (parts.size() != 2) return std::nullopt;
    for (const std::string_view choice : items_of(parts[1])) type->choices.emplace_back(choice);
    if (type->choices.empty()) return std::nullopt;
    if (!In(type->choices[0]).next_is_integer()) type->kind = Type::Kind::text;
    return type;
  }
  if (type->kind == Type::Kind::bytes && parts.size() == 2) {
    type->format = Type::Format::fixed_size;
    type->max = In(parts[1])->read_uint("", UINT64_MAX);
    return type;
  }
  for (size_t i = 1; i < parts.size(); ++i) {
    std::optional<Type> part = described_type(parts[i], depth + 1);
    if (!part) return std::nullopt;
    type->parts.push_back(std::move(*part));
  }
  return has_valid_parts(*type) ? type : std::nullopt;
}

Result<Signature> signature_of(const Described& service, const Described& method) {
  const std::string name(method.text("name"));
  const std::string_view kind = method.text("kind");
  auto arguments = described_fields(method["arguments"], 1);
  auto result = formatted_type(method["result_format"], method["result"], 1);
  if (!arguments || !result || (kind != "command" && kind != "query"))
    return {RAFTCS_ERR_UNSUPPORTED, "describes the method '" + name +
                                        "' in a way that this library does not know; upgrade it"};
  return Signature{.method = {.kind = kind == "query" ? Method::Kind::query : Method::Kind::command,
                              .name = name,
                              .arguments = std::move(*arguments),
                              .result = std::move(*result)},
                   .applies_defaults = method.is_true("applies_defaults"),
                   .takes_names = service.is_true("takes_names")};
}

}  // namespace

Result<Signature> read_signature(std::string_view description, std::string_view name) {
  const std::vector<std::string_view> parts = items_of(description);
  if (parts.size() < 2 || In(parts[0]).text() != "raftcs.methods/1")
    return {RAFTCS_ERR_UNSUPPORTED,
            "has no typed methods; call it with raftcs_client_submit and raftcs_client_query"};
  std::string names;
  size_t count = 0;
  const Described service(parts[1]);
  for (const std::string_view item : items_of(service["methods"])) {
    const Described method(item);
    if (method.text("name") == name) return signature_of(service, method);
    if (++count <= kMethodsListedMax) names.append(count == 1 ? "" : ", ") += method.text("name");
  }
  if (count > kMethodsListedMax) names += ", ...";
  return {RAFTCS_ERR_NOT_FOUND,
          "has no method '" + std::string(name) + "'; it has " + (count == 0 ? "none" : names)};
}

}  // namespace raftcs::tables
