// value_access.cpp: see value_access.hpp.
#include "tables/c_values/value_access.hpp"

#include <algorithm>
#include <charconv>

#include "tables/c_values/large_reply.hpp"
#include "tables/c_values/value_set.hpp"
#include "tables/types/plain_values.hpp"

namespace raftcs::tables::values {
namespace {

constexpr size_t kNamesListedMax = 30;

Status expired_handle() {
  return {RAFTCS_ERR_BAD_STATE,
          "a handle has expired: its scan has taken a step, or its list, map, row or result was "
          "replaced or released. Keep a value with raftcs_copy"};
}

std::string names_in(const Type& type) {
  if (type.kind == Type::Kind::tuple && type.element_names.empty())
    return "0 to " + std::to_string(type.parts.size() - 1);
  std::vector<std::string> names = type.element_names;
  for (const Field& field : type.fields) names.push_back(field.name);
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), kNamesListedMax); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  if (names.size() > kNamesListedMax) text += ", ...";
  return names.empty() ? "none" : text;
}

std::optional<size_t> position_in(const Type& type, std::string_view name) {
  for (size_t i = 0; i < type.fields.size(); ++i)
    if (type.fields[i].name == name) return i;
  for (size_t i = 0; i < type.element_names.size(); ++i)
    if (type.element_names[i] == name) return i;
  size_t position = 0;
  const auto [end, error] = std::from_chars(name.begin(), name.end(), position);
  if (error == std::errc() && end == name.end() && position < type.parts.size()) return position;
  return std::nullopt;
}

Result<Value*> part_named(Value* value, std::string_view name) {
  const Type& type = without_optional(*value->type);
  if (!has_fields(type)) {
    const char* advice = type.kind == Type::Kind::map    ? "use raftcs_at_str or raftcs_at_int"
                         : type.kind == Type::Kind::list ? "use raftcs_at_int or raftcs_scan"
                                                         : "pass NULL as the name";
    return {RAFTCS_ERR_INVALID_ARGUMENT, label_of(*value) + " is " + text_of(type) +
                                             ", which has no field '" + std::string(name) + "'; " +
                                             advice};
  }
  const std::optional<size_t> position = position_in(type, name);
  if (!position)
    return {RAFTCS_ERR_INVALID_ARGUMENT, label_of(*value) + " has no field '" + std::string(name) +
                                             "'; it has " + names_in(type)};
  RCS_TRY(split(value));
  return value->children[*position];
}

// A list, set or map that exists, and is split.
Result<Value*> open_items(Value* handle, const char* name) {
  RCS_ASSIGN(value, open(handle, name));
  if (!has_items(without_optional(*value->type)))
    return wrong_kind(label_of(*value), *value->type, "a list, a map or a table");
  if (holds(*value) != Holds::value) return absence_of(*value);
  RCS_TRY(split(value));
  if (value->members) RCS_TRY(settle(value));
  return value;
}

Result<Value*> item_at(Value* handle, const Scalar& key) {
  RCS_ASSIGN(list, open_items(handle, nullptr));
  if (key.kind != Type::Kind::integer)
    return {RAFTCS_ERR_INVALID_ARGUMENT, label_of(*list) + " is " + text_of(*list->type) +
                                             ", whose items have positions; use raftcs_at_int"};
  In in(key.packed);
  const int64_t position = in->read_int("", 0, INT64_MAX);
  if (in.failed() || static_cast<uint64_t>(position) >= child_count(*list))
    return {RAFTCS_ERR_NOT_FOUND, label_of(*list) + " has " + std::to_string(child_count(*list)) +
                                      " items, and none at position " + literal_of(key.packed)};
  return child_at(list, static_cast<size_t>(position));
}

Result<Value*> item_of_set(Value* set, std::span<const Scalar> key) {
  const Type& type = without_optional(*set->type).parts[0];
  const bool is_tuple = type.kind == Type::Kind::tuple;
  if (key.size() != (is_tuple ? type.parts.size() : 1))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "an item of " + label_of(*set) + " is " + text_of(type) +
                                             "; give a whole one, with raftcs_at_value"};
  std::string packed;
  if (is_tuple) Out(&packed).array(key.size());
  for (size_t i = 0; i < key.size(); ++i) {
    const auto label = [&] { return "an item of " + label_of(*set); };
    RCS_ASSIGN(element, check_scalar(is_tuple ? type.parts[i] : type, key[i], label));
    packed += element;
  }
  RCS_TRY(split(set));
  return find_item(set, packed);
}

// It remembers serial numbers, so items may be added and erased between its steps.
class ItemCursor final : public Cursor {
 public:
  ItemCursor(Value* handle, Value* container, bool is_reversed)
      : handle_(handle),
        owner_(*root_of(container)->root),
        container_(container),
        content_serial_(container->content_serial),
        is_reversed_(is_reversed),
        position_(is_reversed ? UINT64_MAX : 0) {}

  std::string label() const override {
    return is_intact() ? "the scan of " + label_of(*container_) : "a scan";
  }

  Result<bool> next() override {
    current_ = nullptr;
    if (has_ended_) return false;
    if (!is_intact())
      return {RAFTCS_ERR_BAD_STATE,
              "a list, set or map was replaced or sorted during its scan; scan a raftcs_copy"};
    if (container_->members) RCS_TRY(settle(container_));
    const size_t after = first_from(*container_, is_reversed_ ? position_ : position_ + 1);
    has_ended_ = after == (is_reversed_ ? 0 : container_->children.size());
    if (has_ended_) return false;
    current_ = container_->children[is_reversed_ ? after - 1 : after];
    position_ = current_->serial;
    return true;
  }

  Value* current() const override {
    return current_ != nullptr && current_->serial == position_ ? current_ : nullptr;
  }

  Status release() override {
    owner_.dependents.erase(handle_);
    handle_->pool->expire(handle_);
    return Status::ok();
  }

 private:
  bool is_intact() const { return container_->content_serial == content_serial_; }

  Value* const handle_;
  Root& owner_;
  Value* const container_;
  const uint64_t content_serial_;
  const bool is_reversed_;
  uint64_t position_;
  Value* current_ = nullptr;
  bool has_ended_ = false;
};

// Scans a list or map of a large reply, which never changes but whose nodes may be evicted.
class ReplyCursor final : public Cursor {
 public:
  ReplyCursor(Value* handle, Value* container, bool is_reversed)
      : handle_(handle),
        owner_(*root_of(container)->root),
        container_(lasting_handle_of(container)),
        lazy_(container->lazy),
        item_kind_(without_optional(without_optional(*container->type).parts.back()).kind),
        count_(child_count(*container)),
        is_reversed_(is_reversed) {}

  std::string label() const override {
    const Value* container = open_container();
    return container != nullptr ? "the scan of " + label_of(*container) : "a scan";
  }

  Result<bool> next() override { return ++steps_ <= count_; }
  bool try_next() override { return steps_ < count_ && ++steps_ <= count_; }

  Value* current() const override {
    Value* container = has_item() ? open_container() : nullptr;
    return container != nullptr ? child_at(container, position()) : nullptr;
  }

  std::string_view peek(Type::Kind kind) const override {
    if (lazy_ == nullptr || kind != item_kind_ || !has_item()) return {};
    return lazy_->index.at(position()).value;
  }

  Status release() override {
    owner_.dependents.erase(handle_);
    handle_->pool->expire(handle_);
    return Status::ok();
  }

 private:
  bool has_item() const { return steps_ != 0 && steps_ <= count_; }
  size_t position() const { return is_reversed_ ? count_ - steps_ : steps_ - 1; }

  // Returns null, and fails the call, if there is no room to build the container again.
  Value* open_container() const {
    Value* container = node_of(container_);
    Pool& pool = *handle_->pool;
    if (pool.status().is_ok()) pool.fail(split(container));
    return pool.status().is_ok() ? container : nullptr;
  }

  Value* const handle_;
  Root& owner_;
  raftcs_value_t* const container_;
  const LazyItems* const lazy_;  // A lazy container is never evicted.
  const Type::Kind item_kind_;
  const size_t count_;
  const bool is_reversed_;
  size_t steps_ = 0;
};

std::unique_ptr<Cursor> make_item_cursor(Value* handle, Value* container, bool is_reversed) {
  if (container->lazy != nullptr || (container->is_cached && !is_set(*container)))
    return std::make_unique<ReplyCursor>(handle, container, is_reversed);
  if (container->is_cached) container->pool->large_reply->pin(container);
  return std::make_unique<ItemCursor>(handle, container, is_reversed);
}

}  // namespace

// --- finding a node -----------------------------------------------------------------------------

Result<Value*> resolve(Value* handle) {
  if (handle->presence == Value::Presence::expired) return expired_handle();
  if (!handle->cursor) return handle;
  if (Value* current = handle->cursor->current()) return current;
  return {RAFTCS_ERR_BAD_STATE,
          label_of(*handle) + " has no current item; use it only after raftcs_next has returned 1"};
}

Result<Value*> open(Value* handle, const char* name) {
  RCS_ASSIGN(value, resolve(handle));
  if (value->type == nullptr)
    return {
        RAFTCS_ERR_INVALID_ARGUMENT,
        label_of(*value) +
            (value->root->is_index()
                 ? " is not a row; scan it, or use raftcs_find if the index is unique"
                 : " is not a row; give the whole key with raftcs_at_str or the like, or scan it")};
  if (value->root) RCS_TRY(value->root->load());
  if (name == nullptr) return value;
  for (std::string_view rest = name;;) {
    const size_t dot = rest.find('.');
    RCS_ASSIGN(part, part_named(value, rest.substr(0, dot)));
    if (dot == std::string_view::npos) return part;
    value = part;
    rest.remove_prefix(dot + 1);
  }
}

Result<Value*> other_handle(raftcs_value_t* handle) {
  if (handle == nullptr) return {RAFTCS_ERR_INVALID_ARGUMENT, "a handle is NULL"};
  if (RAFTCS_FUNCTIONS_OF(handle) != &kValueFunctions)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "a handle comes from another copy of libraftcs; copy its fields one by one"};
  Value* value = value_of(handle);
  RCS_TRY(value->pool->status().with_context("the call of the other handle has failed"));
  return node_of(handle);
}

// --- scalars ------------------------------------------------------------------------------------

bool is_kind_for(Type::Kind given, const Type& type) {
  const Type::Kind kind = without_optional(type).kind;
  return given == kind || (given == Type::Kind::bytes && kind == Type::Kind::text);
}

const char* name_of(Type::Kind kind) {
  switch (kind) {
    case Type::Kind::nil:
      return "nil";
    case Type::Kind::boolean:
      return "a bool";
    case Type::Kind::integer:
      return "an integer";
    case Type::Kind::real:
      return "a float";
    case Type::Kind::text:
      return "a string";
    case Type::Kind::bytes:
      return "bytes";
    default:
      return "a scalar";
  }
}

Status wrong_kind(const std::string& label, const Type& type, const char* wanted) {
  return {RAFTCS_ERR_INVALID_ARGUMENT, label + " is " + text_of(type) + ", not " + wanted};
}

Result<std::string> check_scalar(const Type& type, const Scalar& scalar,
                                 const std::function<std::string()>& label) {
  if (!is_kind_for(scalar.kind, type)) return wrong_kind(label(), type, name_of(scalar.kind));
  if (plain_size(type, scalar.packed) == scalar.packed.size()) return scalar.packed;
  std::string canonical;
  const Status valid = canonicalize(type, scalar.packed, &canonical);
  if (valid.is_ok()) return canonical;
  const std::string literal = literal_of(scalar.packed);
  const bool has_expired = literal.find("\\xff") != std::string::npos;
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          label() + " cannot be " + literal + ": " + valid.text() +
              (has_expired ? ". It may have been freed by raftcs_release, a transient scan or the "
                             "next invocation"
                           : "")};
}

Result<Value*> open_scalar(Value* handle, const char* name, Type::Kind kind) {
  RCS_ASSIGN(value, open(handle, name));
  if (!is_kind_for(kind, *value->type))
    return wrong_kind(label_of(*value), *value->type, name_of(kind));
  if (holds(*value) != Holds::value) return absence_of(*value);
  return value;
}

std::string_view peek(Value* handle, const char* name, Type::Kind kind) {
  if (handle->cursor && name == nullptr) return handle->cursor->peek(kind);
  if (handle->pool->large_reply) return {};  // its scans can allocate
  const Value* row = handle->cursor ? handle->cursor->current() : handle;
  if (row == nullptr || name == nullptr || row->presence != Value::Presence::set ||
      row->parent != nullptr || row->type->kind != Type::Kind::record || row->root->is_read_only())
    return {};
  In in(row->packed);
  if (!in.next_is_array() || in.array() != row->type->fields.size()) return {};
  const std::string_view wanted = name;
  for (const Field& field : row->type->fields) {
    if (field.name == wanted) return field.type.kind == kind ? in.rest() : std::string_view();
    in->skip("");
  }
  return {};
}

Status set_scalar(Value* handle, const char* name, const Scalar& scalar) {
  RCS_ASSIGN(value, open(handle, name));
  RCS_ASSIGN(packed, check_scalar(*value->type, scalar, [&] { return label_of(*value); }));
  RCS_TRY(begin_write(value));
  return replace(value, packed);
}

Status set_nil(Value* value) {
  if (value->type->kind != Type::Kind::optional && value->type->kind != Type::Kind::nil)
    return wrong_kind(label_of(*value), *value->type, "an optional, so it cannot be nil");
  RCS_TRY(begin_write(value));
  if (value->root) value->root->replaced(0);
  return replace(value, kNil);
}

// --- containers ---------------------------------------------------------------------------------

Status set_empty(Value* value) {
  const Type& type = without_optional(*value->type);
  if (!has_fields(type) && !has_items(type))
    return wrong_kind(label_of(*value), *value->type, "a list, a map or a record");
  RCS_TRY(begin_write(value));
  if (value->root) value->root->replaced(0);
  return replace(value, {});
}

Result<uint64_t> count(Value* handle, const char* name) {
  RCS_ASSIGN(value, resolve(handle));
  if (value->type == nullptr && name == nullptr) return value->root->count();
  RCS_ASSIGN(container, open_items(value, name));
  return uint64_t{child_count(*container)};
}

Result<Value*> at(Value* handle, std::span<const Scalar> key) {
  RCS_ASSIGN(resolved, resolve(handle));
  if (resolved->type == nullptr) return resolved->root->at(key);
  RCS_ASSIGN(value, open(resolved, nullptr));
  const Type& type = without_optional(*value->type);
  if (!has_items(type))
    return wrong_kind(label_of(*value), *value->type,
                      "a list, a map or a table, so it takes no further key");
  if (is_set(*value)) return item_of_set(value, key);
  if (key.size() != 1)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the key of " + label_of(*value) + " is not a tuple"};
  if (type.kind == Type::Kind::list) return item_at(value, key[0]);
  const auto label = [&] { return "the key of " + label_of(*value); };
  RCS_ASSIGN(canonical, check_scalar(type.parts[0], key[0], label));
  RCS_TRY(split(value));
  return entry_of(value, canonical);
}

Result<Value*> append(Value* handle) {
  RCS_ASSIGN(list, open(handle, nullptr));
  const Type& type = without_optional(*list->type);
  if (type.kind != Type::Kind::list) return wrong_kind(label_of(*list), *list->type, "a list");
  RCS_TRY(split(list));
  Value* item = is_set(*list) ? add_new_item(list) : add_item(list);
  RCS_TRY(begin_write(item));
  return item;
}

Result<Value*> key_of(Value* handle) {
  RCS_ASSIGN(value, resolve(handle));
  if (value->key_value != nullptr) return value->key_value;
  if (value->type == nullptr || value->key.empty() || (!value->root && !value->parent->entries))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label_of(*value) + " has no key: it is not a row or a map entry"};
  const Type* type =
      value->root ? value->root->key_type() : &without_optional(*value->parent->type).parts[0];
  if (type == nullptr) return absence_of(*value);  // an index has not found the row
  value->key_value = value->pool->make(type, value);
  value->key_value->is_key = true;
  const char* key = value->key_in_reply != nullptr ? value->key_in_reply : value->key.data();
  RCS_TRY(replace(value->key_value, {key, value->key.size()}));
  return value->key_value;
}

Result<bool> erase(Value* handle) {
  RCS_ASSIGN(value, resolve(handle));
  if (value->root) return value->root->erase();
  if (value->is_key || has_fields(without_optional(*value->parent->type)))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label_of(*value) +
                " cannot be erased: it is not a row, a map entry or an item of a list. Use "
                "raftcs_set_nil or raftcs_set_empty"};
  if (value->presence == Value::Presence::missing) return false;  // not in its set
  if (value->parent->entries && holds(*value) == Holds::nothing) return false;
  Value* container = value->parent;
  if (is_set(*container)) {
    RCS_ASSIGN(only, merge_duplicates(value));
    value = only;
  }
  RCS_TRY(begin_erase(value));
  if (is_set(*container)) forget_item(value);
  if (container->entries) {
    RCS_TRY(unset(value));
    return true;
  }
  container->children.erase(first_from(*container, value->serial));
  value->pool->expire(value);
  return true;
}

Status release(Value* handle) {
  if (handle->presence == Value::Presence::expired) return expired_handle();
  if (handle->cursor) return handle->cursor->release();
  if (handle->pool->copies.erase(handle) == 0)
    return handle->root ? handle->root->release() : Status::ok();
  handle->pool->expire(handle);
  return Status::ok();
}

Result<Value*> scan(Value* handle, const ScanRequest& request) {
  RCS_ASSIGN(value, resolve(handle));
  if (value->type == nullptr || (request.is_by_prefix && value->root))
    return value->root->scan(request);
  RCS_ASSIGN(container, open_items(value, nullptr));
  if (request.start != nullptr || request.stop != nullptr || request.is_by_prefix)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label_of(*container) + " is not a table, so its scan cannot have bounds or a prefix"};
  if (container->members) RCS_TRY(sort_items(container));
  Value* made = container->pool->make(nullptr, nullptr);
  made->cursor = make_item_cursor(made, container, request.is_reversed);
  root_of(container)->root->dependents.insert(made);
  return made;
}

}  // namespace raftcs::tables::values
