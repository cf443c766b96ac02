// translation.cpp: see translation.hpp.
#include "tables/types/translation.hpp"

#include <algorithm>

#include "tables/types/plain_values.hpp"

namespace raftcs::tables {
namespace {

// A service parses it for each call that carries it.
constexpr size_t kClientMethodBytesMax = 64 << 10;

// The client leaves out the default of each argument that its caller has passed.
constexpr std::string_view kFillsDefaults = "\nfills_defaults";

using RecordRule = Status (*)(const Type& client, const Type& service, In& in, Out* out);

// The type of an item of a list, a map or a tuple, or null.
const Type* item_type(const Type& container, size_t position) {
  if (container.parts.empty()) return nullptr;
  if (container.kind != Type::Kind::tuple) return &container.parts.back();
  return position < container.parts.size() ? &container.parts[position] : nullptr;
}

const Field* field_known_as(std::string_view name, const std::vector<Field>& among) {
  const auto found =
      std::ranges::find_if(among, [name](const Field& each) { return each.is_named(name); });
  return found == among.end() ? nullptr : &*found;
}

Status check_translated(const In& in) {
  return in.failed() ? Status(RAFTCS_ERR_MALFORMED, "it is not valid MessagePack") : Status::ok();
}

// Copies a value, and leaves its outermost records to `rule`. A type that is null is unknown.
Status translate_value(RecordRule rule, const Type* client, const Type* service, In& in, Out* out) {
  const Type unknown;
  const Type& ours = client != nullptr ? present_type(*client) : unknown;
  const Type& theirs = service != nullptr ? present_type(*service) : unknown;
  const bool is_map = in.next_is_map();
  if (is_map && ours.kind == Type::Kind::record) return rule(ours, theirs, in, out);
  if (ours.parts.empty() || !(is_map || in.next_is_array())) {
    out->raw(in.value());
    return check_translated(in);
  }
  const uint32_t count = is_map ? in.map() : in.array();
  is_map ? out->map(count) : out->array(count);
  for (uint32_t i = 0; i < count; ++i) {
    if (is_map) out->raw(in.value());
    RCS_TRY(translate_value(rule, item_type(ours, i), item_type(theirs, i), in, out));
  }
  return check_translated(in);
}

Result<std::string> translate_whole(RecordRule rule, const Type& client, const Type& service,
                                    std::string_view value) {
  std::string translated;
  In in(value);
  Out out(&translated);
  RCS_TRY(translate_value(rule, &client, &service, in, &out));
  return translated;
}

template <Method::Kind kKind>
Status record_for_service(const Type& client, const Type& service, In& in, Out* out) {
  if (service.kind != Type::Kind::record) return translate_value({}, nullptr, nullptr, in, out);
  for (const Field& field : client.fields)
    if (kKind == Method::Kind::command && has_set_default(field) &&
        counterpart_of(field, service.fields) == nullptr)
      return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no field " + quoted_name(field.name)};
  std::string entries;
  Out kept(&entries);
  size_t count = 0;
  for (uint32_t left = in.map(); left > 0 && !in.failed(); --left) {
    const std::string_view name = in.text();
    const Field* ours = field_known_as(name, client.fields);
    const Field* theirs = ours != nullptr ? counterpart_of(*ours, service.fields) : nullptr;
    if (theirs != nullptr) {
      RCS_TRY(translate_value(record_for_service<kKind>, &ours->type, &theirs->type, in,
                              &kept.text(theirs->name)));
    } else {
      const std::string_view value = in.value();
      if (ours != nullptr && is_default_of(*ours, value)) continue;
      kept.text(name).raw(value);
    }
    ++count;
  }
  out->map(count).raw(entries);
  return check_translated(in);
}

struct ReceivedField {
  std::string_view name, value;
  const Field* ours = nullptr;
  const Field* theirs = nullptr;
};

// A default in place of a value that has only changed its name would be silently wrong.
Status check_not_renamed(const Field& missing, const std::vector<ReceivedField>& received) {
  for (const ReceivedField& each : received) {
    if (each.ours != nullptr) continue;
    if (each.theirs == nullptr ||
        present_type(each.theirs->type).kind == present_type(missing.type).kind)
      return {RAFTCS_ERR_MALFORMED, "it lacks the field '" + missing.name +
                                        "', which may have become " + quoted_name(each.name) +
                                        ". Declare the former name, or update this client"};
  }
  return Status::ok();
}

Status record_for_client(const Type& client, const Type& service, In& in, Out* out) {
  std::vector<ReceivedField> received;
  for (uint32_t left = in.map(); left > 0 && !in.failed(); --left) {
    const std::string_view name = in.text();
    ReceivedField field{name, in.value(), field_known_as(name, client.fields),
                        field_known_as(name, service.fields)};
    if (field.ours == nullptr && field.theirs != nullptr)
      field.ours = counterpart_of(*field.theirs, client.fields);
    received.push_back(field);
  }
  std::string entries;
  Out kept(&entries);
  size_t count = 0;
  for (const Field& field : client.fields) {
    auto found = std::ranges::find(received, std::string_view(field.name), &ReceivedField::name);
    if (found == received.end()) found = std::ranges::find(received, &field, &ReceivedField::ours);
    if (found != received.end()) {
      In value(found->value);
      const Type* theirs = found->theirs != nullptr ? &found->theirs->type : nullptr;
      RCS_TRY(
          translate_value(record_for_client, &field.type, theirs, value, &kept.text(field.name)));
    } else {
      RCS_TRY(check_not_renamed(field, received));
      if (!field.fallback) continue;  // The binding computes the field, or reports the error.
      kept.text(field.name).raw(*field.fallback);
    }
    ++count;
  }
  if (out->map(count).raw(entries).written_bytes() > kDefaultsBytesMax)
    return {RAFTCS_ERR_TOO_LARGE, "it exceeds 64 MiB with the defaults of its fields"};
  return check_translated(in);
}

bool holds_records(const Type& type) {
  return type.kind == Type::Kind::record || std::ranges::any_of(type.parts, holds_records);
}

bool next_lacks_fields(const Type* declared, In& in);

// Skips up to `count` entries that are the first of `fields` and have plain values. Counts them.
size_t skip_plain_fields(const std::vector<Field>& fields, size_t count, In& in) {
  std::string_view rest = in.rest();
  size_t skipped = 0;
  for (const Field& field : fields) {
    const std::string& name = field.packed_name;
    if (skipped == count || name.empty() || !rest.starts_with(name)) break;
    const size_t bytes = plain_size(field.type, rest.substr(name.size()));
    if (bytes == 0) break;
    rest.remove_prefix(name.size() + bytes);
    ++skipped;
  }
  in.take(in.rest().size() - rest.size());
  return skipped;
}

bool record_lacks_fields(const std::vector<Field>& fields, In& in) {
  const size_t count = in.map();
  size_t known = skip_plain_fields(fields, count, in);
  for (size_t left = count - known; left > 0 && !in.failed(); --left) {
    const std::string_view name = in.text();
    auto field = fields.begin() + static_cast<ptrdiff_t>(std::min(known, fields.size()));
    if (field == fields.end() || field->name != name)
      field = std::ranges::find(fields, name, &Field::name);
    known += field != fields.end();
    if (next_lacks_fields(field != fields.end() ? &field->type : nullptr, in)) return true;
  }
  return known < fields.size();
}

bool next_lacks_fields(const Type* declared, In& in) {
  const bool is_map = in.next_is_map();
  if (declared == nullptr || !(is_map || in.next_is_array())) return in->skip(""), false;
  const Type& type = present_type(*declared);
  if (is_map && type.kind == Type::Kind::record) return record_lacks_fields(type.fields, in);
  for (uint32_t count = is_map ? in.map() : in.array(), i = 0; i < count && !in.failed(); ++i) {
    if (is_map) in->skip("");
    if (next_lacks_fields(item_type(type, i), in)) return true;
  }
  return false;
}

// Nil, false, zero or empty. In Go and Rust, that is how a caller leaves an argument unset.
bool is_unset_value(std::string_view canonical) {
  constexpr std::string_view kHeads("\x00\x80\x90\xa0\xc0\xc2\xc4\xcb", 8);
  return canonical.find_first_of(kHeads) == 0 &&
         canonical.find_first_not_of('\0', 1) == std::string_view::npos;
}

// A duration counts nanoseconds, a JSON string has quotes, and a UUID travels as its text.
bool is_misread_as(const Type& formatted, const Type& other) {
  if (formatted.format == Type::Format::duration)
    return other.format == Type::Format::decimal || other.kind == Type::Kind::real ||
           (other.kind == Type::Kind::integer && other.format != Type::Format::duration);
  if (formatted.format == Type::Format::json)
    return other.name == "str" || other.kind == Type::Kind::bytes;
  return formatted.name == "uuid" && other.kind == Type::Kind::bytes;
}

}  // namespace

const Type& present_type(const Type& type) {
  return type.kind == Type::Kind::optional ? type.parts[0] : type;
}

bool has_set_default(const Field& field) {
  if (!field.fallback || is_unset_value(*field.fallback)) return false;
  return present_type(field.type).format != Type::Format::decimal ||
         In(*field.fallback).text().find_first_not_of("0.") != std::string_view::npos;
}

std::string changed_meaning(const Type& before, const Type& after, const std::string& path) {
  const Type &old = present_type(before), &now = present_type(after);
  if (is_misread_as(old, now) || is_misread_as(now, old))
    return "'" + path + "' changes from " + text_of(old) + " to " + text_of(now);
  std::string change;
  const auto compare = [&](const Type* from, const Type* to, const std::string& suffix) {
    if (change.empty() && from != nullptr && to != nullptr)
      change = changed_meaning(*from, *to, path + suffix);
  };
  // A record and a map have one wire form, and so have a list, a set and a tuple.
  const bool was_map = old.kind == Type::Kind::map, is_map = now.kind == Type::Kind::map;
  for (const Field& field : now.fields) {
    const Field* same = counterpart_of(field, old.fields);
    compare(same != nullptr ? &same->type
            : was_map       ? &old.parts[1]
                            : nullptr,
            &field.type, "." + field.name);
  }
  for (const Field& field : old.fields)
    if (is_map) compare(&field.type, &now.parts[1], "." + field.name);
  if (was_map && is_map) compare(old.parts.data(), now.parts.data(), "");
  for (size_t i = 0; was_map == is_map && i < std::max(old.parts.size(), now.parts.size()); ++i)
    compare(item_type(old, i), item_type(now, i), "");
  return change;
}

Result<Method> parse_client_method(std::string_view declaration) {
  if (declaration.size() > kClientMethodBytesMax)
    return {RAFTCS_ERR_TOO_LARGE, "the client's declaration exceeds 64 KiB"};
  const bool fills_defaults = declaration.ends_with(kFillsDefaults);
  if (fills_defaults) declaration.remove_suffix(kFillsDefaults.size());
  Result<Definition> parsed = parse_definition(declaration);
  if (!parsed || parsed->methods.size() != 1 || parsed->methods[0].name.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the client's declaration is not that of one method"};
  if (!fills_defaults && parsed->methods[0].kind == Method::Kind::query)
    for (Field& argument : parsed->methods[0].arguments)
      if (has_set_default(argument)) argument.fallback = {};
  return std::move(parsed->methods[0]);
}

const Field* counterpart_of(const Field& field, const std::vector<Field>& among) {
  const Field* found = field_known_as(field.name, among);
  for (const std::string& former : field.other_names)
    if (found == nullptr) found = field_known_as(former, among);
  return found;
}

bool is_default_of(const Field& field, std::string_view value) {
  std::string canonical;
  return field.fallback && canonicalize(field.type, value, &canonical, {Source::caller}).is_ok() &&
         canonical == *field.fallback;
}

Result<std::string> translate_argument(Method::Kind kind, const Type& client, const Type& service,
                                       std::string_view value) {
  return translate_whole(kind == Method::Kind::query ? record_for_service<Method::Kind::query>
                                                     : record_for_service<Method::Kind::command>,
                         client, service, value);
}

bool lacks_fields(const Type& client, std::string_view result) {
  In in(result);
  return holds_records(client) && next_lacks_fields(&client, in);
}

Result<std::string> translate_result(const Type& client, const Type& service,
                                     std::string_view result) {
  return translate_whole(record_for_client, client, service, result);
}

}  // namespace raftcs::tables
