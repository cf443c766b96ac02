// moved_records.cpp: see moved_records.hpp.
#include "tables/moved_records.hpp"

#include "tables/stored_rows.hpp"

namespace raftcs::tables {

template <class Mark>
void MovedRecords::add(const Table& table, std::string_view stored, const Mark& mark) {
  for_each_partial_record(table.row, table.schema_row, stored, [&](const PartialRecord& record) {
    const std::string kind = text_of(record.type);
    const std::string first(first_field(record.type, record.known));
    for (Group* group : {&by_value_[record.known], &by_first_field_[kind + first]}) {
      Variant& variant = (*group)[record.unknown];
      if (!record.field.empty())
        variant.field = "field '" + record.field + "' of table '" + table.name + "'";
      mark(&variant, record.stored.data() != stored.data());
    }
  });
}

void MovedRecords::add_before(const Table& table, std::string_view stored) {
  add(table, stored, [](Variant* variant, bool) { variant->was_read = true; });
}

void MovedRecords::add_after(const Table& table, std::string_view stored, bool may_be_copy) {
  add(table, stored, [may_be_copy](Variant* variant, bool is_nested) {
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
  return {};
}

}  // namespace raftcs::tables
