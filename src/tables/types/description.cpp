// description.cpp: see description.hpp.
#include "tables/types/description.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "rsm/ops.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables {
namespace {

constexpr uint32_t kLevelDigests = 9;
// Begins a MessagePack extension of 16 bytes, which no argument can be.
constexpr std::string_view kDigestMark = "\xd8\x02";

// A client may know only the basic types. So a method's arguments and its result have both
// forms, and the types inside either of them have only that one.
enum class Form : uint8_t { basic, formats, both };

bool has_formats(const Type& type) {
  return type.format != Type::Format::none || type.kind == Type::Kind::tuple ||
         std::any_of(type.parts.begin(), type.parts.end(), has_formats) ||
         std::any_of(type.fields.begin(), type.fields.end(),
                     [](const Field& field) { return has_formats(field.type); });
}

std::string_view basic_name(const Type& type) {
  if (type.format == Type::Format::none) return type.name;
  return type.kind == Type::Kind::text      ? "str"
         : type.kind == Type::Kind::integer ? "int"
         : type.kind == Type::Kind::real    ? "float"
         : type.kind == Type::Kind::list    ? "list"
                                            : "bytes";
}

void describe_type(const Type& type, Form form, Out* out);

void describe_fields(const std::vector<Field>& fields, Form form, Out* out) {
  out->array(fields.size());
  for (const Field& field : fields) {
    const bool has_default = field.fallback && *field.fallback != kNil;
    const bool has_format = form == Form::both && has_formats(field.type);
    const bool has_old_names = !field.other_names.empty();
    out->map(size_t{2} + has_default + has_format + has_old_names + field.is_computed +
             !field.doc.empty());
    out->text("name").text(field.name);
    if (has_old_names) {
      out->text("was").array(field.other_names.size());
      for (const std::string& name : field.other_names) out->text(name);
    }
    describe_type(field.type, form == Form::both ? Form::basic : form, &out->text("type"));
    if (has_format) describe_type(field.type, Form::formats, &out->text("format"));
    if (has_default) out->text("default").raw(*field.fallback);
    if (field.is_computed) out->text("computed").boolean(true);
    if (!field.doc.empty()) out->text("doc").text(field.doc);
  }
}

void describe_type(const Type& type, Form form, Out* out) {
  if (type.kind == Type::Kind::record) {
    describe_fields(type.fields, form, &out->array(2).text("record"));
  } else if (type.kind == Type::Kind::tuple && form == Form::basic) {
    std::vector<Field> fields;
    for (const Type& part : type.parts) fields.push_back({tuple_field(fields.size()), {}, part});
    describe_fields(fields, form, &out->array(2).text("record"));
  } else if (type.format == Type::Format::enumeration && form == Form::formats) {
    out->array(2).text(type.name).array(type.choices.size());
    for (const std::string& choice : type.choices) out->raw(choice);
  } else if (type.format == Type::Format::fixed_size && form == Form::formats) {
    out->array(2).text(type.name).natural(type.max);
  } else {
    if (!type.parts.empty()) out->array(1 + type.parts.size());
    out->text(form == Form::basic ? basic_name(type) : type.name);
    for (const Type& part : type.parts) describe_type(part, form, out);
  }
}

// The last entry of a map with a digest is left to the caller.
void describe_method(const Method& method, bool has_digest, Out* out) {
  const bool has_format = has_formats(method.result);
  out->map(size_t{5} + has_format + !method.doc.empty() + has_digest);
  out->text("name").text(method.name).text("applies_defaults").boolean(true);
  out->text("kind").text(method.kind == Method::Kind::query ? "query" : "command");
  describe_fields(method.arguments, Form::both, &out->text("arguments"));
  describe_type(method.result, Form::basic, &out->text("result"));
  if (has_format) describe_type(method.result, Form::formats, &out->text("result_format"));
  if (!method.doc.empty()) out->text("doc").text(method.doc);
}

// A gateway that has cached "shares_sessions" must notice a deployment that adds a session hook.
std::string method_digest(std::string_view described, bool shares_sessions) {
  const uint64_t hash = rsm::hash64(shares_sessions ? 1 : 0, described.data(), described.size());
  std::string digits;
  for (int shift = 60; shift >= 0; shift -= 4) digits += "0123456789abcdef"[(hash >> shift) & 15];
  return digits;
}

}  // namespace

bool take_digest(const Definition& definition, const Method& method, uint32_t cluster_level,
                 In* in) {
  if (in->rest().starts_with(wire::kSharedSessionMark) && !definition.has_hooks()) {
    in->take(wire::kSharedSessionMark.size());
    return true;
  }
  if (!in->rest().starts_with(kDigestMark) || cluster_level < kLevelDigests) return false;
  std::string described;
  Out out(&described);
  describe_method(method, true, &out);
  const std::string digest = method_digest(described, !definition.has_hooks());
  if (!in->rest().substr(kDigestMark.size()).starts_with(digest)) return false;
  in->take(kDigestMark.size() + digest.size());
  return true;
}

void describe_with_formats(const Type& type, Out* out) { describe_type(type, Form::formats, out); }

std::string describe(const Definition& definition, std::string_view type_id,
                     uint32_t cluster_level) {
  std::vector<const Method*> methods;
  for (const Method& method : definition.methods)
    if (!method.name.empty() && method.kind != Method::Kind::task) methods.push_back(&method);
  std::sort(methods.begin(), methods.end(), [](auto* a, auto* b) { return a->name < b->name; });
  std::string reply;
  Out out(&reply);
  const bool takes_names = cluster_level >= rsm::kLevelArgumentNames;
  const bool sheds = cluster_level >= rsm::kLevelDeadlines;
  const bool shares_sessions = !definition.has_hooks();
  out.array(2)
      .text("raftcs.methods/1")
      .map(size_t{3} + !definition.doc.empty() + takes_names + sheds + shares_sessions);
  out.text("type").text(type_id).text("version").natural(1).text("methods").array(methods.size());
  const bool has_digests = cluster_level >= kLevelDigests;
  for (const Method* method : methods) {
    const size_t begin = out.written_bytes();
    describe_method(*method, has_digests, &out);
    if (!has_digests) continue;
    const std::string digest = method_digest(out.written_since(begin), shares_sessions);
    out.text("digest").text(digest);
  }
  if (!definition.doc.empty()) out.text("doc").text(definition.doc);
  if (takes_names) out.text("takes_names").boolean(true);
  if (sheds) out.text("sheds_late_calls").boolean(true);
  if (shares_sessions) out.text("shares_sessions").boolean(true);
  return reply;
}

}  // namespace raftcs::tables
