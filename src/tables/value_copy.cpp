// value_copy.cpp: see value_copy.hpp.
#include "tables/value_copy.hpp"

#include <algorithm>

#include "tables/value_access.hpp"

namespace raftcs::tables::values {
namespace {

// A copy is taken first, because the source may be a part of the target, or the reverse.
Result<std::string> snapshot_of(Value* from) {
  if (holds(*from) == Holds::nothing) return absence_of(*from);
  std::string packed;
  Out out(&packed);
  RCS_TRY(encode(from, {.allows_gaps = true}, &out));
  return packed;
}

bool is_same_type(const Type& a, const Type& b) {
  const auto is_same_field = [](const Field& x, const Field& y) {
    return x.name == y.name && is_same_type(x.type, y.type);
  };
  return &a == &b ||
         (a.kind == b.kind && a.name == b.name && a.format == b.format && a.max == b.max &&
          a.choices == b.choices && std::ranges::equal(a.parts, b.parts, is_same_type) &&
          std::ranges::equal(a.fields, b.fields, is_same_field));
}

const Field* field_named(const Type& record, const std::string& name) {
  const auto found = std::ranges::find(record.fields, name, &Field::name);
  return found == record.fields.end() ? nullptr : &*found;
}

// The error completes a sentence about the target.
Status check_kinds(const Type& to_type, const Type& from_type) {
  const Type &to = without_optional(to_type), &from = without_optional(from_type);
  if (from.kind == Type::Kind::nil && to_type.kind == Type::Kind::optional) return Status::ok();
  if (to.kind != from.kind || to.parts.size() != from.parts.size())
    return {RAFTCS_ERR_INVALID_ARGUMENT, text_of(to) + " is not " + text_of(from)};
  if (!to.element_names.empty() && !from.element_names.empty() &&
      to.element_names != from.element_names &&
      std::ranges::is_permutation(to.element_names, from.element_names))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the elements of the tuples are in different orders"};
  for (size_t i = 0; i < from.parts.size(); ++i) RCS_TRY(check_kinds(to.parts[i], from.parts[i]));
  for (const Field& field : from.fields) {
    const Field* target = field_named(to, field.name);
    if (target == nullptr)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "field '" + field.name + "' would be lost; copy the other fields one by one"};
    if (const Status fits = check_kinds(target->type, field.type); !fits.is_ok())
      return fits.with_context("field '" + field.name + "'");
  }
  return Status::ok();
}

// Requires: check_kinds() has passed, and begin_write() for `to` or an ancestor.
Status convert(Value* to, const Type& from_type, std::string_view packed) {
  if (packed == kNil) return set_nil(to);
  const Type &type = without_optional(*to->type), &from = without_optional(from_type);
  if (!has_fields(type)) {
    std::string named, checked;  // the source may have its records by position
    Status valid = canonicalize(from, packed, &named, {Source::method});
    if (valid.is_ok()) valid = canonicalize(type, named, &checked);
    if (!valid.is_ok()) return valid.with_context(label_of(*to));
    return replace(to, checked);
  }
  std::vector<std::string_view> parts;
  if (!take_parts(from, packed, &parts)) return malformed(*to);
  RCS_TRY(replace(to, {}));
  RCS_TRY(split(to));
  for (size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].empty()) continue;
    if (type.kind == Type::Kind::tuple) {
      RCS_TRY(convert(to->children[i], from.parts[i], parts[i]));
      continue;
    }
    const auto place = field_named(type, from.fields[i].name) - type.fields.data();
    RCS_TRY(convert(to->children[static_cast<size_t>(place)], from.fields[i].type, parts[i]));
  }
  return Status::ok();
}

Result<Scalar> scalar_from(Value* value) {
  const Type& type = without_optional(*value->type);
  if (has_fields(type) || has_items(type))
    return wrong_kind(label_of(*value), *value->type, "a key");
  if (holds(*value) != Holds::value) return absence_of(*value);
  return Scalar{.kind = type.kind, .packed = std::string(contents_of(*value))};
}

}  // namespace

Status assign(Value* to, Value* from) {
  if (const Status fits = check_kinds(*to->type, *from->type); !fits.is_ok())
    return fits.with_context(label_of(*to) + " cannot be set from " + label_of(*from));
  RCS_ASSIGN(packed, snapshot_of(from));
  // A record that is split may have gaps, which must become fields that are not set.
  const bool is_plain_copy =
      to->pool == from->pool && !from->is_split && is_same_type(*to->type, *from->type);
  const Type& from_type = *from->type;
  const uint64_t origin = from->root && from->pool == to->pool ? from->root->origin : 0;
  RCS_TRY(begin_write(to));
  RCS_TRY(is_plain_copy ? replace(to, packed) : convert(to, from_type, packed));
  if (to->root && origin != 0) to->root->origin = origin;
  return Status::ok();
}

Result<Value*> copy_of(Value* from) {
  Value* copy = from->pool->make_root(from->type, std::make_unique<Root>("copy"));
  from->pool->copies.insert(copy);
  if (holds(*from) != Holds::nothing) RCS_TRY(assign(copy, from));
  return copy;
}

Result<std::vector<Scalar>> key_from(Value* from) {
  std::vector<Value*> parts{from};
  if (without_optional(*from->type).kind == Type::Kind::tuple) {
    RCS_TRY(split(from));
    parts = from->children;
  }
  std::vector<Scalar> key;
  for (Value* part : parts) {
    RCS_ASSIGN(scalar, scalar_from(part));
    key.push_back(std::move(scalar));
  }
  return key;
}

}  // namespace raftcs::tables::values
