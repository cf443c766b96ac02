// large_reply.cpp: see large_reply.hpp.
#include "tables/c_values/large_reply.hpp"

#include <algorithm>

#include "tables/c_values/value_access.hpp"
#include "tables/c_values/value_set.hpp"

namespace raftcs::tables::values {
namespace {

constexpr size_t kLazyBytesMin = 256;
constexpr size_t kCachedItemBytesMax = 4096;
// Reading a matrix by columns builds a row for each number. So after this many passes over a
// container, its items are pinned unless they are cheap to build.
constexpr size_t kBuildPassesMax = 8, kCheapItemBytesMax = 128;
// This delays the return of an old handle.
constexpr size_t kFreePagesMin = 4096;
// No handle has this generation, so value_of() reports those of a page as expired.
constexpr uint16_t kPageGeneration = RAFTCS_VALUE_GENERATIONS;
constexpr char kExpiredByte = '\xff';  // as in lent_strings.hpp

// Appends the steps from the item to `value`: the position of a child, or nil for a key. Returns
// false if it has no fixed position: a lookup can reorder a set, or name an absent entry.
bool append_path(const Value& value, Out* path) {
  const Value& parent = *value.parent;
  if (!parent.is_cached) return true;
  if (!append_path(parent, path)) return false;
  if (value.is_key) {
    path->raw(kNil);
    return true;
  }
  if (is_set(parent) || (parent.entries && value.presence == Value::Presence::unset)) return false;
  path->natural(first_from(parent, value.serial));
  return true;
}

Result<Value*> follow_path(Value* value, In* path) {
  if (path->rest().empty()) return value;
  if ((*path)->take_nil()) {
    RCS_ASSIGN(key, key_of(value));
    return follow_path(key, path);
  }
  RCS_TRY(split(value));
  return follow_path(value->children[(*path)->read_uint("", UINT32_MAX)], path);
}

Value* cached_item_of(Value* value) {
  while (value->parent->is_cached) value = value->parent;
  return value;
}

}  // namespace

Status LargeReply::load(Value* root, const Bytes& packed) {
  if (packed.size() < kBytesMin) return replace(root, packed.view());
  std::unique_ptr<LargeReply>& reply = root->pool->large_reply;
  if (!reply) reply = std::make_unique<LargeReply>(root->pool);
  reply->packed_ = packed.owner() ? packed : Bytes::copy(packed.view());
  return replace(root, reply->packed_.view());
}

void LargeReply::clear() {
  if (packed_.empty()) return;
  for (Value* each : std::exchange(recent_, {}))
    if (each != nullptr) pool_.expire(each);
  for (const LazyItems& items : containers_)
    for (const auto& [position, each] : items.pinned) pool_.expire(each);
  containers_.clear();
  while (!previous_pages_.empty()) free_pages_.push(previous_pages_.pop());
  while (!pages_.empty()) {
    Value* head = pages_.pop();
    head->page = nullptr;
    previous_pages_.push(head);
  }
  std::fill_n(strings_.data(), std::min(strings_.size(), packed_.size() + 1), kExpiredByte);
  packed_ = {};
}

bool LargeReply::contains(std::string_view part) const {
  const uintptr_t offset =
      reinterpret_cast<uintptr_t>(part.data()) - reinterpret_cast<uintptr_t>(packed_.data());
  return !packed_.empty() && offset <= packed_.size() && part.size() <= packed_.size() - offset;
}

// The terminator takes the place of the next value's header, so strings never overlap.
const char* LargeReply::lend(std::string_view text) {
  if (strings_.size() <= packed_.size()) strings_ = std::string(packed_.size() + 1, kExpiredByte);
  char* const copy = strings_.data() + (text.data() - packed_.view().data());
  if (copy[text.size()] == '\0') return copy;  // another thread may be reading it
  text.copy(copy, text.size());
  copy[text.size()] = '\0';
  return copy;
}

bool LargeReply::make_lazy(Value* container, std::string_view packed) {
  if (packed.size() < kLazyBytesMin || !contains(packed) || container->is_cached ||
      is_set(*container))
    return false;
  auto index = PackedItems::index(without_optional(*container->type), packed);
  if (!index) return false;
  containers_.push_back({.container = container, .index = std::move(*index)});
  container->lazy = &containers_.back();
  return true;
}

Value* LargeReply::item(LazyItems* items, size_t position) {
  for (size_t i = 0; i < recent_.size(); ++i) {
    Value* each = recent_[i];
    if (each == nullptr || each->parent != items->container || each->serial != position) continue;
    std::rotate(recent_.begin(), recent_.begin() + i, recent_.begin() + i + 1);
    return each;
  }
  const auto found = items->pinned.find(position);
  return found != items->pinned.end() ? found->second : build_item(items, position);
}

Value* LargeReply::build_item(LazyItems* items, size_t position) {
  const Type& type = without_optional(*items->container->type);
  const auto [key, packed] = items->index.at(position);
  const size_t bytes = key.size() + packed.size();
  Value* made = pool_.make(&type.parts.back(), items->container);
  made->serial = position;
  made->is_cached = bytes <= kCachedItemBytesMax;
  made->presence = packed == kNil ? Value::Presence::nil : Value::Presence::set;
  if (packed != kNil) pool_.store(made, packed);
  if (!key.empty()) {
    pool_.fail(canonicalize(type.parts[0], key, &made->key));
    if (made->key == key) made->key_in_reply = key.data();
  }
  items->built_bytes += bytes;
  const bool is_reread = items->built_bytes > kBuildPassesMax * items->index.packed().size();
  if (!made->is_cached || (is_reread && bytes > kCheapItemBytesMax)) {
    items->pinned.emplace(position, made);
    return made;
  }
  if (recent_.back() != nullptr) pool_.expire(recent_.back());
  std::shift_right(recent_.begin(), recent_.end(), 1);
  recent_.front() = made;
  return made;
}

void LargeReply::pin(Value* value) {
  Value* top = cached_item_of(value);
  top->parent->lazy->pinned.try_emplace(top->serial, top);
  std::ranges::replace(recent_, top, nullptr);
}

raftcs_value_t* LargeReply::handle_of_cached(Value* value) {
  std::string path;
  if (Out out(&path); !append_path(*value, &out)) {
    pin(value);
    return handle_of(value);
  }
  const Value* top = cached_item_of(value);
  LazyItems* items = top->parent->lazy;
  const size_t slot = top->serial % RAFTCS_VALUE_GENERATIONS, first_position = top->serial - slot;
  auto& [place, page] = *items->pages.try_emplace({first_position, std::move(path)}).first;
  if (page.head == nullptr) {
    page.head = free_pages_.size() > kFreePagesMin ? free_pages_.pop() : pool_.allocate();
    page.head->generation = kPageGeneration;
    page.head->page = &page;
    page.items = items;
    page.first_position = first_position;
    page.path = place.second;
    pages_.push(page.head);
  }
  page.is_given[slot] = true;
  return reinterpret_cast<raftcs_value_t*>(reinterpret_cast<char*>(page.head) + slot);
}

raftcs_value_t* lasting_handle_of(Value* value) {
  return value->is_cached ? value->pool->large_reply->handle_of_cached(value) : handle_of(value);
}

Value* node_of(raftcs_value_t* handle) {
  const uintptr_t slot = reinterpret_cast<uintptr_t>(handle) % RAFTCS_VALUE_GENERATIONS;
  const HandlePage* page = reinterpret_cast<Value*>(reinterpret_cast<char*>(handle) - slot)->page;
  // An expired handle of a page that was reused may name a place that does not exist.
  if (page == nullptr || !page->is_given[slot]) return value_of(handle);
  Pool& pool = *page->head->pool;
  In path(page->path);
  const Result<Value*> node =
      follow_path(pool.large_reply->item(page->items, page->first_position + slot), &path);
  if (node) return *node;
  pool.fail(node.status());
  return pool.unusable();
}

}  // namespace raftcs::tables::values
