// element_names.cpp: see element_names.hpp. Each stored line is a tuple's place and its names,
// separated by spaces.
#include "tables/element_names.hpp"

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
Status bind_names(const Type& type, const std::string& place, NamesByPlace* all) {
  if (!type.element_names.empty()) {
    Names& stored = (*all)[place];
    if (has_moved_a_name(stored, type.element_names))
      return {RAFTCS_ERR_VERSION_MISMATCH,
              "the elements (" + joined_names(stored, ", ") +
                  ") are stored by position, and cannot become (" +
                  joined_names(type.element_names, ", ") +
                  "). Keep their order, or add a table or field of another name"};
    stored = type.element_names;
  }
  for (size_t i = 0; i < type.parts.size(); ++i)
    RCS_TRY(bind_names(type.parts[i], place + "." + std::to_string(i), all));
  for (const Field& field : type.fields)
    if (const Status bound = bind_names(field.type, place + "." + std::to_string(field.slot), all);
        !bound.is_ok())
      return bound.with_context("field '" + field.name + "'");
  return Status::ok();
}

}  // namespace

Result<std::string> bind_element_names(std::string_view stored, const std::vector<Table>& code) {
  NamesByPlace all;
  while (!stored.empty()) {
    const std::string line = take_part(&stored, '\n');
    std::string_view words = line;
    Names& names = all[take_part(&words, ' ')];
    while (!words.empty()) names.push_back(take_part(&words, ' '));
  }
  for (const Table& table : code) {
    if (const Status key = bind_names(table.key, table.name + ".key", &all); !key.is_ok())
      return key.with_context("the key of table '" + table.name + "'");
    if (const Status row = bind_names(table.row, table.name + ".row", &all); !row.is_ok())
      return row.with_context("table '" + table.name + "'");
  }
  std::string text;
  for (const auto& [place, names] : all) text += place + " " + joined_names(names, " ") + "\n";
  return text;
}

}  // namespace raftcs::tables
