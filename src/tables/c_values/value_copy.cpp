// value_copy.cpp: see value_copy.hpp.
#include "tables/c_values/value_copy.hpp"

#include <algorithm>

#include "tables/c_values/value_access.hpp"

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

bool has_record(const Type& type) {
  return type.kind == Type::Kind::record || std::ranges::any_of(type.parts, has_record);
}

bool has_computed_field(const Type& type) {
  return std::ranges::any_of(type.parts, has_computed_field) ||
         std::ranges::any_of(type.fields, [](const Field& field) {
           return field.is_computed || has_computed_field(field.type);
         });
}

// Why a record may lack a field that is not computed.
enum class Gaps : uint8_t { not_set_yet, lost };

Status convert(Value* to, const Type& from_type, std::string_view packed, Gaps gaps);

// Records inside need the rules of fields, which canonicalize() does not have.
Status convert_items(Value* to, const Type& from, std::string_view packed, Gaps gaps) {
  RCS_TRY(replace(to, {}));
  RCS_TRY(split(to));
  In in(packed);
  const bool is_map = from.kind == Type::Kind::map;
  for (uint32_t count = is_map ? in.map() : in.array(); count > 0 && !in.failed(); --count) {
    std::string key;
    if (is_map)
      if (const Status fits = canonicalize(without_optional(*to->type).parts[0], in.value(), &key);
          !fits.is_ok())
        return fits.with_context("a key of " + label_of(*to));
    RCS_TRY(
        convert(is_map ? entry_of(to, key) : add_item(to), from.parts.back(), in.value(), gaps));
    RCS_TRY(to->pool->check_room());
  }
  return in.failed() ? malformed(*to) : Status::ok();
}

// Requires: check_kinds() has passed, and begin_write() for `to` or an ancestor.
Status convert(Value* to, const Type& from_type, std::string_view packed, Gaps gaps) {
  if (packed == kNil) return set_nil(to);
  const Type &type = without_optional(*to->type), &from = without_optional(from_type);
  if (has_items(type) && has_record(type)) return convert_items(to, from, packed, gaps);
  if (!has_fields(type)) {
    std::string given, checked;  // a reply may not be of its declared type
    Status valid = canonicalize(from, packed, &given);
    if (valid.is_ok()) valid = canonicalize(type, given, &checked);
    if (!valid.is_ok()) return valid.with_context(label_of(*to));
    return replace(to, checked);
  }
  std::vector<std::string_view> parts;
  const bool needs_names = gaps == Gaps::lost && from.kind == Type::Kind::record;
  if ((needs_names && !In(packed).next_is_map()) || !take_parts(from, packed, &parts))
    return malformed(*to);
  RCS_TRY(replace(to, {}));
  RCS_TRY(split(to));
  for (size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].empty() && gaps == Gaps::lost && !from.fields[i].is_computed)
      return lost_field("the field for " + label_of(*to) + "." + from.fields[i].name);
    if (parts[i].empty()) continue;
    if (type.kind == Type::Kind::tuple) {
      RCS_TRY(convert(to->children[i], from.parts[i], parts[i], gaps));
      continue;
    }
    const auto place = field_named(type, from.fields[i].name) - type.fields.data();
    RCS_TRY(convert(to->children[static_cast<size_t>(place)], from.fields[i].type, parts[i], gaps));
  }
  return Status::ok();
}

Result<Scalar> scalar_from(Value* value, NilKeys nils) {
  if (nils == NilKeys::allowed && holds(*value) == Holds::nil)
    return Scalar{.packed = std::string(kNil)};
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
  const Type& from_type = *from->type;
  const bool is_alike = to->pool == from->pool && is_same_type(*to->type, from_type);
  const Gaps gaps = root_of(from)->root->is_read_only() ? Gaps::lost : Gaps::not_set_yet;
  // Only convert() treats the fields that a record lacks.
  const bool may_have_gaps = (from->is_split || gaps == Gaps::lost) ? has_record(from_type)
                                                                    : has_computed_field(from_type);
  const bool is_plain_copy = is_alike && !may_have_gaps;
  const bool is_whole_row = is_alike && to->root && from->root;
  RCS_ASSIGN(origin, is_whole_row ? from->root->origin() : Result<uint64_t>(0));
  RCS_TRY(begin_write(to));
  RCS_TRY(is_plain_copy ? replace(to, packed) : convert(to, from_type, packed, gaps));
  if (to->root) to->root->replaced(origin);
  return Status::ok();
}

Result<Value*> copy_of(Value* from) {
  if (is_lost(*from)) return absence_of(*from);
  Value* copy = from->pool->make_root(from->type, std::make_unique<Root>("copy"));
  from->pool->copies.insert(copy);
  if (holds(*from) != Holds::nothing) RCS_TRY(assign(copy, from));
  return copy;
}

Result<std::vector<Scalar>> key_from(Value* from, NilKeys nils) {
  const bool is_tuple = without_optional(*from->type).kind == Type::Kind::tuple &&
                        (nils == NilKeys::refused || holds(*from) != Holds::nil);
  if (is_tuple) RCS_TRY(split(from));
  std::vector<Scalar> key;
  for (size_t i = 0; i < (is_tuple ? from->children.size() : 1); ++i) {
    RCS_ASSIGN(scalar, scalar_from(is_tuple ? from->children[i] : from, nils));
    key.push_back(std::move(scalar));
  }
  return key;
}

}  // namespace raftcs::tables::values
