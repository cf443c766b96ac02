// value_tree.cpp: see value_tree.hpp.
#include "tables/c_values/value_tree.hpp"

#include <algorithm>
#include <cstdio>

#include "tables/c_values/large_reply.hpp"
#include "tables/c_values/value_set.hpp"
#include "tables/types/keys.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables::values {
namespace {

using Presence = Value::Presence;

constexpr size_t kLiteralBytesMax = 60;

bool is_written(const Value& value) {
  return value.presence == Presence::set || value.presence == Presence::nil;
}

void set_presence(Value* value, Presence presence) {
  const bool was_written = is_written(*value);
  value->presence = presence;
  Value* map = value->parent;
  if (map == nullptr || !map->entries || value->is_key || was_written == is_written(*value)) return;
  if (was_written) return map->children.erase(first_from(*map, value->serial));
  value->serial = value->pool->next_serial();
  map->children.push_back(value);
}

std::string text_literal(std::string_view text) {
  const bool is_text = is_utf8(text);
  std::string literal = "\"";
  size_t at = 0;
  // A cut must not fall inside a character.
  for (; at < text.size() && (at < kLiteralBytesMax || (is_text && (text[at] & 0xc0) == 0x80));
       ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    char escaped[5];
    std::snprintf(escaped, sizeof escaped, "\\x%02x", byte);
    if (byte < ' ' || (byte >= 0x7f && !is_text))
      literal += escaped;
    else
      literal += text[at];
  }
  return literal + (at < text.size() ? "...\"" : "\"");
}

Status fill(Value* value, Presence presence, std::string_view packed);

Status fill_with(Value* value, std::string_view packed) {
  return packed == kNil ? fill(value, Presence::nil, {}) : fill(value, Presence::set, packed);
}

Status fill_fields(Value* value, const Type& type, std::string_view packed) {
  const bool is_record = type.kind == Type::Kind::record;
  const size_t count = is_record ? type.fields.size() : type.parts.size();
  value->children.reserve(count);
  for (size_t i = value->children.size(); i < count; ++i) {
    Value* child = value->pool->make(is_record ? &type.fields[i].type : &type.parts[i], value);
    child->field = is_record ? &type.fields[i] : nullptr;
    value->children.push_back(child);
  }
  if (packed.empty()) {
    for (Value* child : value->children) RCS_TRY(fill(child, Presence::unset, {}));
    return Status::ok();
  }
  if (In in(packed); in.next_is_array()) {
    // A reply has its records by name, so an array there is of another type.
    if (in.array() != count || (is_record && root_of(value)->root->is_read_only()))
      return malformed(*value);
    for (Value* child : value->children) RCS_TRY(fill_with(child, in.value()));
    return in.failed() ? malformed(*value) : Status::ok();
  }
  std::vector<std::string_view> parts;
  if (!take_parts(type, packed, &parts)) return malformed(*value);
  for (size_t i = 0; i < count; ++i) {
    Value* child = value->children[i];
    RCS_TRY(parts[i].empty() ? fill(child, Presence::missing, {}) : fill_with(child, parts[i]));
  }
  return Status::ok();
}

Status fill_items(Value* value, const Type& type, std::string_view packed) {
  Pool& pool = *value->pool;
  pool.expire_items(value);
  value->content_serial = pool.next_serial();
  const bool is_map = type.kind == Type::Kind::map;
  if (is_map) value->entries = std::make_unique<Value::Entries>();
  if (packed.empty()) return Status::ok();
  if (pool.large_reply && pool.large_reply->make_lazy(value, packed)) return Status::ok();
  In in(packed);
  const uint32_t count = is_map ? in.map() : in.array();
  RCS_TRY(pool.check_room(count));
  value->children.reserve(count);
  for (uint32_t i = 0; i < count && !in.failed(); ++i) {
    std::string key;
    const std::string_view given = is_map ? in.value() : std::string_view();
    if (is_map && !canonicalize(type.parts[0], given, &key).is_ok()) return malformed(*value);
    Value* item = is_map ? entry_of(value, key) : add_item(value);
    if (is_map && pool.is_in_reply(given) && item->key == given) item->key_in_reply = given.data();
    RCS_TRY(fill_with(item, in.value()));
  }
  return in.failed() ? malformed(*value) : Status::ok();
}

Status fill_children(Value* value, std::string_view packed) {
  const Type& type = without_optional(*value->type);
  return has_fields(type) ? fill_fields(value, type, packed) : fill_items(value, type, packed);
}

std::string_view default_of(const Value& value) {
  const Field* field = value.field;
  if (field == nullptr || !field->fallback || field->is_computed) return {};
  return *field->fallback;
}

// The contents that a node has whenever its parent exists.
std::string_view contents_for(const Value& value, Presence presence, std::string_view packed) {
  if (presence != Presence::unset) return packed;
  const std::string_view fallback = default_of(value);
  return fallback == kNil ? std::string_view() : fallback;
}

Status fill(Value* value, Presence presence, std::string_view packed) {
  set_presence(value, presence);
  if (value->is_split) return fill_children(value, contents_for(*value, presence, packed));
  value->pool->store(value, packed);
  return Status::ok();
}

bool is_omitted(const Value& field, Encoding how) {
  if (is_written(field) || field.field == nullptr) return false;
  if (field.field->is_computed) return true;
  if (how.omits_defaults && field.field->fallback) return true;
  return how.allows_gaps && holds(field) == Holds::nothing;
}

Status encode_fields(Value* value, Encoding how, Out* out) {
  const GapList<Value*>& fields = value->children;
  size_t count = 0;
  for (const Value* field : fields) count += is_omitted(*field, how) ? 0 : 1;
  out->map(count);
  for (size_t i = 0; i < fields.size(); ++i) {
    if (is_omitted(*fields[i], how)) continue;
    out->text(fields[i]->field != nullptr ? fields[i]->field->name : tuple_field(i));
    RCS_TRY(encode(fields[i], how, out));
  }
  return Status::ok();
}

Status encode_items(Value* value, Encoding how, Out* out) {
  if (value->lazy != nullptr) {
    out->raw(value->lazy->index.packed());
    return Status::ok();
  }
  how.allows_gaps = false;
  value->entries ? out->map(value->children.size()) : out->array(value->children.size());
  for (Value* item : value->children) {
    if (value->entries) out->raw(item->key);
    RCS_TRY(encode(item, how, out));
  }
  return Status::ok();
}

// Leaves the handles of the items valid, unlike settle().
Status encode_set(Value* value, std::string* packed) {
  std::string items;
  Out out(&items);
  RCS_TRY(encode_items(value, {}, &out));
  return canonicalize(without_optional(*value->type), items, packed).with_context(label_of(*value));
}

}  // namespace

const Type& without_optional(const Type& type) {
  return type.kind == Type::Kind::optional ? type.parts[0] : type;
}

bool has_fields(const Type& type) {
  return type.kind == Type::Kind::record || type.kind == Type::Kind::tuple;
}

bool has_items(const Type& type) {
  return type.kind == Type::Kind::list || type.kind == Type::Kind::map;
}

Type record_of(std::vector<Field> fields) {
  Type record(Type::Kind::record, "record");
  record.fields = std::move(fields);
  return record;
}

// --- messages -----------------------------------------------------------------------------------

std::string literal_of(std::string_view packed) {
  if (packed == kNil) return "nil";
  if (packed == "\xc2") return "false";
  if (packed == "\xc3") return "true";
  In in(packed);
  if (in.next_is_array()) {
    std::string elements;
    for (uint32_t count = in.array(); count > 0; --count)
      elements += (elements.empty() ? "" : ", ") + literal_of(in.value());
    return elements;
  }
  if (in->next_is_float()) {
    char number[32];
    std::snprintf(number, sizeof number, "%.17g", in->read_float(""));
    return number;
  }
  if (in->next_is_signed()) return std::to_string(in->read_int("", INT64_MIN, INT64_MAX));
  if (in.next_is_integer()) return std::to_string(in->read_uint("", UINT64_MAX));
  return text_literal(in.text());
}

std::string label_of(const Value& value) {
  if (value.cursor) return value.cursor->label();
  if (value.parent == nullptr) return value.root->label();
  const std::string outer = label_of(*value.parent);
  if (value.is_key) return "the key of " + outer;
  if (value.field != nullptr) return outer + "." + value.field->name;
  if (value.parent->entries) return outer + "[" + literal_of(value.key) + "]";
  const Type& type = without_optional(*value.parent->type);
  if (is_set(*value.parent)) return "an item of " + outer;
  const size_t position =
      value.parent->lazy != nullptr ? value.serial : first_from(*value.parent, value.serial);
  if (type.kind != Type::Kind::tuple) return outer + "[" + std::to_string(position) + "]";
  return outer + "." +
         (type.element_names.empty() ? std::to_string(position) : type.element_names[position]);
}

Status absence_of(const Value& value) {
  if (value.parent != nullptr && holds(*value.parent) != Holds::value)
    return absence_of(*value.parent);
  if (is_lost(value)) return lost_field(label_of(value));
  const char* why = " is not set";
  if (holds(value) == Holds::nil)
    why = " is nil; test it with raftcs_exists before you read it";
  else if (!value.key.empty() || (value.parent != nullptr && is_set(*value.parent)))
    why = " does not exist; test it with raftcs_exists before you read it";
  else if (value.presence == Presence::missing)
    why = " was omitted; test it with raftcs_exists before you read it";
  return {RAFTCS_ERR_NOT_FOUND, label_of(value) + why};
}

bool is_lost(const Value& value) {
  if (value.parent != nullptr && is_lost(*value.parent)) return true;
  return value.presence == Presence::missing && value.field != nullptr && !value.field->is_computed;
}

Status lost_field(const std::string& label) {
  return {RAFTCS_ERR_MALFORMED,
          label + " is not in the reply. The service has changed, so prepare the call again"};
}

Status malformed(const Value& value) {
  return {RAFTCS_ERR_MALFORMED, label_of(value) + " does not have its declared type " +
                                    text_of(*value.type) +
                                    ". If the service has changed, prepare the call again"};
}

// --- reading ------------------------------------------------------------------------------------

Holds holds(const Value& value) {
  const Value* parent = value.is_key ? nullptr : value.parent;
  if (parent != nullptr && holds(*parent) != Holds::value) return Holds::nothing;
  if (value.presence == Presence::set) return Holds::value;
  if (value.presence == Presence::nil) return Holds::nil;
  if (value.presence != Presence::unset || parent == nullptr || parent->entries)
    return Holds::nothing;
  if (value.field != nullptr && value.field->is_computed) return Holds::nothing;
  if (const std::string_view fallback = default_of(value); !fallback.empty())
    return fallback == kNil ? Holds::nil : Holds::value;
  const Type& type = *value.type;
  if (type.kind == Type::Kind::optional || type.kind == Type::Kind::nil) return Holds::nil;
  return has_fields(type) || has_items(type) ? Holds::value : Holds::nothing;
}

std::string_view contents_of(const Value& value) {
  if (!value.packed_in_reply.empty()) return value.packed_in_reply;
  return contents_for(value, value.presence, value.packed);
}

bool take_parts(const Type& type, std::string_view packed, std::vector<std::string_view>* parts) {
  In in(packed);
  if (type.kind == Type::Kind::tuple) {
    auto elements = take_tuple(type, &in);
    if (!elements || elements->size() != type.parts.size()) return false;
    *parts = std::move(*elements);
    return true;
  }
  if (in.next_is_array()) {
    if (in.array() != type.fields.size()) return false;
    *parts = in.values(type.fields.size());
    return !in.failed();
  }
  parts->assign(type.fields.size(), {});
  for (uint32_t count = in.map(), n = 0; n < count && !in.failed(); ++n) {
    const std::string_view name = in.text(), part = in.value();
    size_t i = n < parts->size() && type.fields[n].name == name ? n : 0;
    while (i < parts->size() && !type.fields[i].is_named(name)) ++i;
    if (i < parts->size()) (*parts)[i] = part;
  }
  return !in.failed();
}

Status split(Value* value) {
  if (value->is_split) return Status::ok();
  RCS_TRY(fill_children(value, contents_of(*value)));
  value->is_split = true;
  value->pool->store(value, {});
  return Status::ok();
}

Value* entry_of(Value* map, std::string_view key) {
  const Type& type = without_optional(*map->type);
  std::string ordered;  // equal for decimals that differ only in trailing zeros
  append_key(type.parts[0], key, KeyUse::whole, &ordered);
  if (map->lazy != nullptr)
    if (const auto position = map->lazy->index.find(ordered)) return child_at(map, *position);
  const auto known = map->entries->find(ordered);
  Value* entry =
      known != map->entries->end() ? known->second : map->pool->make(&type.parts[1], map);
  map->entries->try_emplace(known, std::move(ordered), entry);
  if (is_written(*entry) || entry->key == key) return entry;
  entry->key = key;  // the lookup that creates an entry decides how its key is spelled
  if (entry->key_value != nullptr) map->pool->store(entry->key_value, key);
  return entry;
}

size_t child_count(const Value& container) {
  return container.lazy != nullptr ? container.lazy->index.size() : container.children.size();
}

Value* child_at(Value* container, size_t position) {
  if (container->lazy == nullptr) return container->children[position];
  return container->pool->large_reply->item(container->lazy, position);
}

Value* add_item(Value* list) {
  Value* item = list->pool->make(&without_optional(*list->type).parts[0], list);
  list->children.push_back(item);
  return item;
}

size_t first_from(const Value& container, uint64_t serial) {
  size_t low = 0, high = container.children.size();
  while (low < high) {
    const size_t middle = low + (high - low) / 2;
    if (container.children[middle]->serial < serial)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

// --- writing ------------------------------------------------------------------------------------

Status begin_write(Value* value) {
  for (const Value* each = value; each->parent != nullptr; each = each->parent) {
    if (each->is_key)
      return {RAFTCS_ERR_BAD_STATE,
              label_of(*each) + " is read-only; set the value under a new key, and erase the old"};
    if (is_set(*each->parent) && !is_new_item(*each))
      return {RAFTCS_ERR_BAD_STATE,
              label_of(*each) +
                  (each->presence == Presence::missing
                       ? " does not exist; add one with raftcs_append"
                       : " is read-only; erase it, and add the new value with raftcs_append")};
  }
  return begin_erase(value);
}

Status begin_erase(Value* value) {
  const Field* outermost = nullptr;
  const Value* top = value;
  for (; top->parent != nullptr; top = top->parent) outermost = top->field;
  RCS_TRY(top->root->begin_write(outermost));
  for (Value* each = value; each->parent != nullptr; each = each->parent)
    set_presence(each->parent, Presence::set);
  return Status::ok();
}

Status replace(Value* value, std::string_view packed) { return fill_with(value, packed); }

Status unset(Value* value) { return fill(value, Presence::unset, {}); }

Status initialize(Value* root) {
  const Type& type = *root->type;
  if (type.kind == Type::Kind::optional || type.kind == Type::Kind::nil) return replace(root, kNil);
  return has_fields(type) || has_items(type) ? replace(root, {}) : unset(root);
}

Status encode(Value* value, Encoding how, Out* out) {
  const Holds held = holds(*value);
  if (held == Holds::nothing && is_lost(*value)) return absence_of(*value);
  if (held == Holds::nothing) return {RAFTCS_ERR_NOT_FOUND, label_of(*value) + " is not set"};
  const std::string_view whole = held == Holds::nil ? kNil
                                 : value->is_split  ? std::string_view()
                                                    : contents_of(*value);
  if (!whole.empty()) {
    out->raw(whole);
    return Status::ok();
  }
  RCS_TRY(split(value));
  if (has_fields(without_optional(*value->type))) return encode_fields(value, how, out);
  if (!value->members) return encode_items(value, how, out);
  std::string items;
  RCS_TRY(encode_set(value, &items));
  out->raw(items);
  return Status::ok();
}

// With `omits_defaults`, the service applies its own: to the arguments at the end that are left
// out, and to those without a name. These still have their defaults as values, because other
// clients send them so, and an idempotency key compares the values.
Status encode_call(const Signature& signature, Value* arguments, std::string* call) {
  const Encoding how{.omits_defaults = signature.applies_defaults};
  RCS_TRY(split(arguments));
  const GapList<Value*>& all = arguments->children;
  size_t count = all.size();
  while (count > 0 && is_omitted(*all[count - 1], how)) --count;
  Out out(call);
  const bool has_names = signature.takes_names && count > 0;
  out.array(1 + (has_names ? wire::kArgumentNamesElements : 0) + count).text(signature.method.name);
  if (has_names) {
    out.raw(wire::kArgumentNamesMark).array(count);
    for (size_t i = 0; i < count; ++i)
      is_omitted(*all[i], how) ? out.raw(kNil) : out.text(all[i]->field->name);
  }
  for (size_t i = 0; i < count; ++i) {
    // A list that was forgotten must not replace the service's data with an empty one.
    if (!is_written(*all[i]) && !all[i]->field->fallback && holds(*all[i]) == Holds::value)
      return {RAFTCS_ERR_NOT_FOUND,
              label_of(*all[i]) + " is not set; for an empty one, call raftcs_set_empty"};
    if (is_omitted(*all[i], how))
      out.raw(all[i]->field->fallback ? std::string_view(*all[i]->field->fallback) : kNil);
    else
      RCS_TRY(encode(all[i], how, &out));
  }
  return Status::ok();
}

}  // namespace raftcs::tables::values
