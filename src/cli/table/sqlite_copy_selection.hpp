// sqlite_copy_selection.hpp: the tables and fields that `raftcs table copy` takes.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/table/sqlite_copy_fields.hpp"

namespace tools {

// Each word is a list of names with commas between them.
std::set<std::string> names_between_commas(const std::vector<std::string>& words);

// What the options of the first run allow. A name may be a former name of its table or field.
struct CopySelection {
  static CopySelection of_options(const std::vector<std::string>& table_words,
                                  const std::vector<std::string>& field_words);
  bool operator==(const CopySelection&) const = default;

  bool is_everything() const { return tables.empty() && ignored_fields.empty(); }
  std::string as_options() const;
  // The same with the current names. Throws Failure if a name matches nothing.
  CopySelection resolved(const TableListing& listing) const;
  // Requires: this is resolved for the listing of these tables.
  bool takes(const StoredTable& table) const;
  bool takes(const TableListing& listing, const StoredTable& table, const ValueType& field) const;
  std::vector<FieldPath> allowed_paths(const TableListing& listing) const;  // outer ones first

  std::set<std::string> tables{};          // empty: all
  std::set<std::string> ignored_fields{};  // as TABLE.FIELD
};

// What the operator has decided about the paths that a selection allows. A deployment may add a
// secret, so a copy with a selection takes no other path than these.
struct CopyDecisions {
  // Takes a path with all that it contains now, unless the path is taken already.
  void add(const std::string& name, const std::vector<FieldPath>& allowed);  // throws Failure
  // False: this is not the name of an allowed path that the copy lacks.
  bool decline(const std::string& name, const std::vector<FieldPath>& allowed);
  std::vector<std::string> undecided(const std::vector<FieldPath>& allowed) const;

  std::set<std::string> taken{};
  std::set<std::string> declined{};  // these are not reported
};

}  // namespace tools
