// sqlite_copy_selection.cpp: see sqlite_copy_selection.hpp.
#include "cli/table/sqlite_copy_selection.hpp"

#include <algorithm>

#include "tools/common/payload.hpp"

namespace tools {
namespace {

struct NamedField {
  const StoredTable& table;
  const ValueType& field;
};

NamedField find_named_field(const TableListing& listing, const std::string& path) {
  const size_t dot = path.find('.');
  if (dot == std::string::npos)
    throw Failure(kUsage, "--ignore-fields needs TABLE.FIELD, not '" + path + "'");
  const StoredTable& table = listing.at(path.substr(0, dot));
  const std::string name = path.substr(dot + 1);
  std::vector<std::string> names;
  if (has_named_fields(table.row)) {
    for (const ValueType& field : table.row.parts) {
      if (field.name == name || std::ranges::count(field.old_names, name) != 0)
        return {table, field};
      names.push_back(field.name);
    }
  }
  throw Failure(kUsage, "the rows of table " + table.name + " have no field '" + name +
                            "'; they have " + (names.empty() ? "none" : join(names, ", ")));
}

// Correcting a rename moves the data of NAME to NAME_displaced, NAME_displaced2 and so on.
template <class Named>
bool may_hold_data_of(const Named& candidate, const Named& original) {
  for (const std::string& name : all_names_of(candidate))
    for (const std::string& source : all_names_of(original))
      if (name == source || name.starts_with(source + "_displaced")) return true;
  return false;
}

}  // namespace

// An empty name stays, so that an unset shell variable is refused instead of selecting everything.
std::set<std::string> names_between_commas(const std::vector<std::string>& words) {
  std::set<std::string> names;
  for (const std::string& word : words) {
    for (size_t start = 0, end = 0; start <= word.size(); start = end + 1) {
      end = std::min(word.find(',', start), word.size());
      names.insert(word.substr(start, end - start));
    }
  }
  return names;
}

CopySelection CopySelection::of_options(const std::vector<std::string>& table_words,
                                        const std::vector<std::string>& field_words) {
  return {names_between_commas(table_words), names_between_commas(field_words)};
}

std::string CopySelection::as_options() const {
  std::vector<std::string> options;
  const auto add = [&options](const std::string& option, const std::set<std::string>& names) {
    if (!names.empty())
      options.push_back(option + join(std::vector<std::string>(names.begin(), names.end()), ","));
  };
  add("--tables ", tables);
  add("--ignore-fields ", ignored_fields);
  return escape_controls(join(options, " "));
}

CopySelection CopySelection::resolved(const TableListing& listing) const {
  CopySelection current;
  for (const std::string& name : tables) current.tables.insert(listing.at(name).name);
  for (const std::string& path : ignored_fields) {
    const NamedField found = find_named_field(listing, path);
    current.ignored_fields.insert(found.table.name + "." + found.field.name);
  }
  return current;
}

bool CopySelection::takes(const StoredTable& table) const {
  return tables.empty() || tables.contains(table.name);
}

bool CopySelection::takes(const TableListing& listing, const StoredTable& table,
                          const ValueType& field) const {
  return std::ranges::none_of(ignored_fields, [&](const std::string& path) {
    const NamedField ignored = find_named_field(listing, path);
    return may_hold_data_of(table, ignored.table) && may_hold_data_of(field, ignored.field);
  });
}

std::vector<FieldPath> CopySelection::allowed_paths(const TableListing& listing) const {
  std::vector<FieldPath> paths;
  const FieldVisitor collect = [&paths](const FieldPath& path, const ValueType&) {
    paths.push_back(path);
  };
  for (const StoredTable& table : listing.tables) {
    if (!takes(table)) continue;
    paths.emplace_back(table);
    ValueType row = table.row;
    if (has_named_fields(row))
      std::erase_if(row.parts, [&](const ValueType& each) { return !takes(listing, table, each); });
    visit_fields(row, FieldPath(table), collect);
  }
  return paths;
}

void CopyDecisions::add(const std::string& name, const std::vector<FieldPath>& allowed) {
  const auto named =
      std::ranges::find_if(allowed, [&name](const FieldPath& each) { return each.is(name); });
  if (named == allowed.end())
    throw Failure(kUsage, "--add-fields cannot add '" + name +
                              "': the service has no such table or field, or the file's "
                              "selection leaves it out. See 'raftcs table list'");
  if (named->is_in(taken)) return;  // a repeated command must not take later fields
  taken.insert(named->text());
  for (const FieldPath& path : allowed)
    if (path.is_inside(*named) || named->is_inside(path)) taken.insert(path.text());
}

bool CopyDecisions::decline(const std::string& name, const std::vector<FieldPath>& allowed) {
  const bool is_lacking = std::ranges::any_of(
      allowed, [&](const FieldPath& each) { return each.is(name) && !each.is_in(taken); });
  if (is_lacking) declined.insert(name);
  return is_lacking;
}

std::vector<std::string> CopyDecisions::undecided(const std::vector<FieldPath>& allowed) const {
  std::vector<std::string> names;
  const FieldPath* left_out = nullptr;
  for (const FieldPath& path : allowed) {
    if (path.is_in(taken) || (left_out != nullptr && path.is_inside(*left_out))) continue;
    left_out = &path;
    if (!path.is_in(declined)) names.push_back(path.text());
  }
  return names;
}

}  // namespace tools
