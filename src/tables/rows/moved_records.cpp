// moved_records.cpp: see moved_records.hpp.
#include "tables/rows/moved_records.hpp"

#include "tables/schema/stored_rows.hpp"

namespace raftcs::tables {

template <class Mark>
void MovedRecords::add(const Table& table, std::string_view stored, const Mark& mark) {
  for_each_partial_record(table.row, table.schema_row, stored, [&](const PartialRecord& record) {
    const std::string kind = text_of(record.type);
    const bool is_nested = record.stored.data() != stored.data();
    const std::string first(first_field(record.type, record.known));
    for (Group* group : {&by_value_[record.known], &by_first_field_[kind + first]}) {
      Variant& variant = (*group)[record.unknown];
      if (!record.field.empty())
        variant.field = "field '" + record.field + "' of table '" + table.name + "'";
      mark(group, &variant, is_nested);
    }
    if (is_nested) nested_[kind].insert(kind + first);
  });
}

void MovedRecords::add_before(const Table& table, std::string_view stored) {
  std::map<const Group*, Variant*> first_in_row;
  add(table, stored, [&first_in_row](const Group* group, Variant* variant, bool) {
    variant->was_read = true;
    Variant* const first = first_in_row.try_emplace(group, variant).first->second;
    if (first != variant) first->has_twin = variant->has_twin = true;
  });
}

void MovedRecords::add_after(const Table& table, std::string_view stored, bool may_be_copy) {
  add(table, stored, [may_be_copy](const Group*, Variant* variant, bool is_nested) {
    variant->remains = true;
    variant->may_be_copy |= may_be_copy || is_nested;
  });
}

// A record with only the same first field counts as the source if it has disappeared.
std::string MovedRecords::misplaced_field() const {
  for (const auto* groups : {&by_value_, &by_first_field_}) {
    for (const auto& [identity, group] : *groups) {
      const Variant* source = nullptr;
      const Variant* copy = nullptr;
      for (const auto& [unknown, variant] : group) {
        if (variant.was_read && (groups == &by_value_ || !variant.remains)) source = &variant;
        if (!variant.was_read && variant.may_be_copy) copy = &variant;
      }
      if (source != nullptr && copy != nullptr)
        return source->field.empty() ? copy->field : source->field;
    }
  }
  for (const auto& [identity, group] : by_first_field_)
    if (std::string field = field_of_confused(group); !field.empty()) return field;
  for (const auto& [kind, identities] : nested_)
    if (std::string field = field_of_replaced(identities); !field.empty()) return field;
  return {};
}

// If one of several records that look alike is gone, nothing tells whether it is the right one.
std::string MovedRecords::field_of_confused(const Group& group) {
  std::string field;
  bool has_gone = false, has_remained = false;
  for (const auto& [unknown, variant] : group) {
    if (!variant.has_twin) continue;
    (variant.remains ? has_remained : has_gone) = true;
    if (field.empty()) field = variant.field;
  }
  return has_gone && has_remained ? field : std::string();
}

// A record that is gone may live on as a new one with another first field. If that one has taken
// over the unknown fields, it may equally be a different record.
std::string MovedRecords::field_of_replaced(const std::set<std::string>& identities) const {
  std::string field;
  bool has_new_record = false;
  for (const std::string& identity : identities) {
    for (const auto& [unknown, variant] : by_first_field_.at(identity)) {
      if (!variant.remains && !variant.field.empty()) field = variant.field;
      has_new_record |= !variant.was_read;
    }
  }
  return has_new_record ? field : std::string();
}

}  // namespace raftcs::tables
