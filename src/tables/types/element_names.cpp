// element_names.cpp: see element_names.hpp. Each stored line is a tuple's place and its names,
// separated by spaces.
#include "tables/types/element_names.hpp"

#include <algorithm>
#include <map>

namespace raftcs::tables {
namespace {

using Names = std::vector<std::string>;
using NamesByPlace = std::map<std::string, Names>;

std::string take_part(std::string_view* text, char separator) {
  const std::string_view part = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(text->size(), part.size() + 1));
  return std::string(part);
}

std::string joined_names(const Names& names, std::string_view separator) {
  std::string text;
  for (const std::string& name : names) text.append(text.empty() ? "" : separator).append(name);
  return text;
}

bool has_moved_a_name(const Names& before, const Names& now) {
  for (size_t i = 0; i < now.size(); ++i)
    if (const auto same = std::ranges::find(before, now[i]);
        same != before.end() && static_cast<size_t>(same - before.begin()) != i)
      return true;
  return false;
}

// A place consists of slots, because fields can be renamed.
template <class AnyType, class Visit>
void visit_tuples(AnyType& type, const std::string& place, const Visit& visit) {
  if (type.kind == Type::Kind::tuple) visit(type, place);
  for (size_t i = 0; i < type.parts.size(); ++i)
    visit_tuples(type.parts[i], place + "." + std::to_string(i), visit);
  for (size_t slot = 0; slot < type.fields.size(); ++slot)
    visit_tuples(type.fields[slot].type, place + "." + std::to_string(slot), visit);
}

template <class Tables, class Visit>
void for_each_tuple(Tables& tables, const Visit& visit) {
  for (auto& table : tables) {
    if (table.is_dropped) continue;  // another table may have its name
    visit_tuples(table.key, table.name + ".key", visit);
    visit_tuples(table.row, table.name + ".row", visit);
  }
}

}  // namespace

void read_element_names(std::string_view text, std::vector<Table>* tables) {
  if (text.empty()) return;
  NamesByPlace all;
  while (!text.empty()) {
    const std::string line = take_part(&text, '\n');
    std::string_view words = line;
    Names& names = all[take_part(&words, ' ')];
    while (!words.empty()) names.push_back(take_part(&words, ' '));
  }
  for_each_tuple(
      *tables, [&all](Type& tuple, const std::string& place) { tuple.element_names = all[place]; });
}

std::string write_element_names(const std::vector<Table>& tables) {
  NamesByPlace all;
  for_each_tuple(tables, [&all](const Type& tuple, const std::string& place) {
    if (!tuple.element_names.empty()) all[place] = tuple.element_names;
  });
  std::string text;
  for (const auto& [place, names] : all) text += place + " " + joined_names(names, " ") + "\n";
  return text;
}

std::string renamed_elements(const Type& stored, const Type& code) {
  size_t count = 0;
  for (size_t i = 0; i < std::min(stored.element_names.size(), code.element_names.size()); ++i)
    count += stored.element_names[i] != code.element_names[i];
  if (count < 2) return {};
  return "this code reads the elements (" + joined_names(stored.element_names, ", ") + ") as (" +
         joined_names(code.element_names, ", ") + "), by position. Check their order";
}

std::string moved_elements(const Type& stored, const Type& code) {
  if (!has_moved_a_name(stored.element_names, code.element_names)) return {};
  return "the elements (" + joined_names(stored.element_names, ", ") +
         ") are stored by position, so this code reads them as (" +
         joined_names(code.element_names, ", ") +
         "). Keep their order, or add a table or field of another name";
}

}  // namespace raftcs::tables
