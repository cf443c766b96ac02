// value_pool.cpp: see value_pool.hpp.
#include "tables/c_values/value_pool.hpp"

#include <algorithm>
#include <utility>

#include "tables/c_values/large_reply.hpp"

namespace raftcs::tables::values {
namespace {

constexpr size_t kFirstBlockValues = 16, kBlockDoublingsMax = 6;
// A client reuses generations, so this delays the return of an old handle.
constexpr size_t kExpiredWaitingMin = 256;
constexpr size_t kKeptCapacityBytesMax = 256;

template <class Visit>
void for_each_part(const Value* value, const Visit& visit) {
  if (value->entries)
    for (const auto& [key, entry] : *value->entries) visit(entry);
  else
    for (Value* child : value->children) visit(child);
}

void forget_strings(Value* value) {
  value->lent = nullptr;
  for_each_part(value, forget_strings);
  if (value->key_value != nullptr) forget_strings(value->key_value);
}

void clear_text(std::string* text) {
  text->clear();
  if (text->capacity() > kKeptCapacityBytesMax) text->shrink_to_fit();
}

}  // namespace

// --- roots --------------------------------------------------------------------------------------

Status Root::begin_write(const Field*) {
  if (access_ == Access::writable) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, label() + " is read-only; change a raftcs_copy of it"};
}

Result<bool> Root::erase() {
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          label() + " cannot be erased: it is not a row, a map entry or an item of a list"};
}

Result<Value*> Root::at(std::span<const Scalar>) {
  return {RAFTCS_ERR_INVALID_ARGUMENT, label() + " is not a table"};
}

Result<uint64_t> Root::count() {
  return {RAFTCS_ERR_INVALID_ARGUMENT, label() + " is not a table"};
}

Result<Value*> Root::scan(const ScanRequest&) {
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          label() + " is not a row of a table, so it cannot be the prefix of a scan"};
}

Result<Value*> Root::find() {
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "raftcs_find needs a selection of a unique index, not " + label()};
}

Value* root_of(Value* value) {
  while (value->parent != nullptr) value = value->parent;
  return value;
}

// --- the pool -----------------------------------------------------------------------------------

Pool::Pool(std::function<void(const Status&)> on_failure) : on_failure_(std::move(on_failure)) {
  unusable_.functions = &kValueFunctions;
  unusable_.pool = this;
}

Pool::~Pool() = default;

void Pool::fail(Status status) {
  if (status.is_ok() || !status_.is_ok()) return;
  status_ = std::move(status);
  if (on_failure_) on_failure_(status_);
}

Status Pool::check_room(uint64_t further_values) const {
  if (!is_full(further_values)) return Status::ok();
  if (kept_strings_.bytes() > KeptStrings::kBytesMax)
    return {
        RAFTCS_ERR_RESOURCE_LIMIT,
        std::string(
            "it has read more than 64 MiB of strings in scans, which are kept until it returns. ") +
            KeptStrings::kAdvice};
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          "the values of this call take more than 1 GiB. Divide the work among several calls. A "
          "method can also use a scan, or free rows with raftcs_release"};
}

Value* Pool::allocate() {
  if (fresh_count_ == 0) {
    const size_t count = kFirstBlockValues << std::min(blocks_.size(), kBlockDoublingsMax);
    fresh_ = blocks_.emplace_back(new Value[count]).get();
    fresh_count_ = count;
  }
  --fresh_count_;
  fresh_->functions = &kValueFunctions;
  fresh_->pool = this;
  return fresh_++;
}

Value* Pool::make(const Type* type, Value* parent) {
  Value* value = nullptr;
  if (expired_.size() > kExpiredWaitingMin) {
    value = expired_.pop();
    value->generation = value->next_generation;
  } else {
    value = allocate();
  }
  value->is_cached = parent != nullptr && parent->is_cached;
  value->parent = parent;
  value->type = type;
  value->serial = next_serial();
  value->presence = Value::Presence::unset;
  held_bytes_ += sizeof(Value);
  return value;
}

Value* Pool::make_root(const Type* type, std::unique_ptr<Root> root) {
  Value* value = make(type, nullptr);
  value->root = std::move(root);
  return value;
}

void Pool::expire_items(Value* value) {
  for_each_part(value, [this](Value* part) { expire(part); });
  value->children.clear();
  value->entries.reset();
  value->lazy = nullptr;
  value->content_serial = 0;
  if (value->members && value->members->absent != nullptr) expire(value->members->absent);
  value->members.reset();
}

void Pool::expire_parts(Value* value) {
  expire_items(value);
  value->is_split = false;
  if (value->root == nullptr || value->root->dependents.empty()) return;
  for (Value* scan : std::exchange(value->root->dependents, {})) expire(scan);
}

void Pool::expire(Value* value) {
  expire_parts(value);
  if (value->key_value != nullptr) expire(std::exchange(value->key_value, nullptr));
  if (value->root != nullptr) expire_strings(value->root.get());
  held_bytes_ -= sizeof(Value) + value->packed.size();
  clear_text(&value->packed);
  clear_text(&value->key);
  value->packed_in_reply = {};
  value->key_in_reply = nullptr;
  value->root.reset();
  value->cursor.reset();
  value->lent = nullptr;
  value->field = nullptr;
  value->is_key = false;
  value->serial = 0;
  value->presence = Value::Presence::expired;
  (value->next_generation == RAFTCS_VALUE_GENERATIONS ? exhausted_ : expired_).push(value);
}

void Pool::expire_strings(Root* root) {
  for (; !root->strings.empty(); root->strings.pop_back())
    strings_.expire(std::move(root->strings.back()));
}

void Pool::expire_loans(Value* root) {
  for (Value* copy : std::exchange(copies, {})) expire(copy);
  for (Value* scan : std::exchange(root->root->dependents, {})) expire(scan);
  // A prepared call may be invoked without end, so its pool must not grow.
  while (!exhausted_.empty()) {
    Value* value = exhausted_.pop();
    value->next_generation = 0;
    expired_.push(value);
  }
  if (root->root->strings.empty()) return;
  forget_strings(root);
  expire_strings(root->root.get());
}

void Pool::store(Value* value, std::string_view packed) {
  const size_t before = value->packed.size();
  value->packed_in_reply = is_in_reply(packed) ? std::exchange(packed, {}) : std::string_view();
  if (packed.empty())
    clear_text(&value->packed);
  else
    value->packed.assign(packed);
  held_bytes_ = held_bytes_ - before + packed.size();
  value->lent = nullptr;
}

bool Pool::is_in_reply(std::string_view bytes) const {
  return large_reply && large_reply->contains(bytes);
}

const char* Pool::lend(Value* value, std::string_view text) {
  if (value->lent != nullptr) return value->lent;
  if (is_in_reply(text)) return large_reply->lend(text);
  if (value->is_cached) large_reply->pin(value);  // or each read would make another copy
  Root& root = *root_of(value)->root;
  value->lent = root.string_lifetime == StringLifetime::call
                    ? kept_strings_.keep(text)
                    : root.strings.emplace_back(strings_.lend(text)).text.get();
  return value->lent;
}

void Pool::keep_strings(Value* root) {
  const StringLifetime before = std::exchange(root->root->string_lifetime, StringLifetime::call);
  if (before == StringLifetime::root && !root->root->strings.empty()) forget_strings(root);
}

}  // namespace raftcs::tables::values
