// value_set.cpp: see value_set.hpp.
#include "tables/c_values/value_set.hpp"

#include <utility>

#include "tables/c_values/value_tree.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables::values {
namespace {

Value::Members& members_of(Value* set) {
  if (set->members) return *set->members;
  set->members = std::make_unique<Value::Members>();
  set->members->first_new_serial = set->pool->next_serial();
  for (Value* item : set->children) set->members->unsettled.emplace(item->serial, item);
  return *set->members;
}

const Type& item_type_of(const Value& set) { return without_optional(*set.type).parts[0]; }

}  // namespace

bool is_set(const Value& value) {
  return value.type != nullptr && without_optional(*value.type).format == Type::Format::set;
}

Value* add_new_item(Value* set) {
  Value::Members& members = members_of(set);
  if (members.absent != nullptr) set->pool->expire(std::exchange(members.absent, nullptr));
  Value* item = add_item(set);
  members.unsettled.emplace(item->serial, item);
  return item;
}

bool is_new_item(const Value& item) {
  const Value::Members* members = item.parent->members.get();
  return members != nullptr && item.serial >= members->first_new_serial &&
         members->unsettled.contains(item.serial);
}

void forget_item(Value* item) {
  Value::Members& members = members_of(item->parent);
  if (members.unsettled.erase(item->serial) == 0) members.by_value.erase(item->key);
}

Status settle(Value* set) {
  Value::Members& members = members_of(set);
  for (; !members.unsettled.empty(); members.unsettled.erase(members.unsettled.begin())) {
    Value* item = members.unsettled.begin()->second;
    std::string packed, ordered;
    Out out(&packed);
    RCS_TRY(encode(item, {}, &out));
    if (!append_key(item_type_of(*set), packed, KeyUse::whole, &ordered)) return malformed(*item);
    const auto [place, is_new] = members.by_value.try_emplace(ordered, item);
    if (is_new) {
      item->key = std::move(ordered);
      const bool is_last = std::next(place) == members.by_value.end();
      members.is_sorted =
          members.is_sorted && is_last &&
          (place == members.by_value.begin() || std::prev(place)->second->serial < item->serial);
    } else {
      set->children.erase(first_from(*set, item->serial));
      set->pool->expire(item);
    }
  }
  return Status::ok();
}

Status sort_items(Value* set) {
  RCS_TRY(settle(set));
  if (std::exchange(set->members->is_sorted, true)) return Status::ok();
  set->children.clear();
  for (const auto& [ordered, item] : set->members->by_value) {
    item->serial = set->pool->next_serial();
    set->children.push_back(item);
  }
  set->content_serial = set->pool->next_serial();
  return Status::ok();
}

Result<Value*> find_item(Value* set, std::string_view packed) {
  // The set of a row that does not exist may already have the items of its default.
  if (holds(*set) == Holds::value) RCS_TRY(settle(set));
  std::string ordered;
  append_key(item_type_of(*set), packed, KeyUse::whole, &ordered);
  Value::Members& members = members_of(set);
  if (const auto found = members.by_value.find(ordered); found != members.by_value.end())
    return found->second;
  if (members.absent == nullptr) {
    members.absent = set->pool->make(&item_type_of(*set), set);
    members.absent->presence = Value::Presence::missing;
  }
  return members.absent;
}

Result<Value*> merge_duplicates(Value* item) {
  std::string packed;
  Out out(&packed);
  if (!encode(item, {}, &out).is_ok()) return item;
  return find_item(item->parent, packed);
}

}  // namespace raftcs::tables::values
