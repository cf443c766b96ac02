// similar_tables.cpp: see similar_tables.hpp.
#include "tables/rows/similar_tables.hpp"

#include <algorithm>
#include <map>

namespace raftcs::tables {
namespace {

void count_field_names(const Type& type, int step, std::map<std::string_view, int>* counts) {
  for (const Type& part : type.parts) count_field_names(part, step, counts);
  for (const Field& field : type.fields) {
    if (field.is_dropped) continue;
    (*counts)[field.name] += step;
    count_field_names(field.type, step, counts);
  }
}

}  // namespace

bool can_take_record(const Type& whole, const Type& row) {
  if (row.kind != Type::Kind::record)
    return std::ranges::any_of(row.parts,
                               [&](const Type& part) { return can_take_record(whole, part); });
  const auto has_field = [&whole](const Field& field) {
    return std::ranges::find(whole.fields, field.name, &Field::name) != whole.fields.end();
  };
  const auto can_take = [&row](const Type& part) { return can_take_record(part, row); };
  return std::ranges::all_of(row.fields, has_field) || std::ranges::any_of(whole.parts, can_take) ||
         std::ranges::any_of(whole.fields, can_take, &Field::type);
}

bool have_same_rows(const Table& a, const Table& b) { return text_of(a.row) == text_of(b.row); }

bool share_an_unknown_field(const Table& a, const Table& b) {
  const auto unknown_of = [](const Table& table) {
    std::map<std::string_view, int> counts;
    count_field_names(table.schema_row, 1, &counts);
    count_field_names(table.row, -1, &counts);
    return counts;
  };
  auto in_b = unknown_of(b);
  return std::ranges::any_of(
      unknown_of(a), [&](const auto& each) { return each.second > 0 && in_b[each.first] > 0; });
}

}  // namespace raftcs::tables
