// sqlite_copy_selection.hpp: the tables and fields that `raftcs table copy` takes.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "raftcs/table/table_client.hpp"

namespace tools {

// A name may be a former name of its table or field.
struct CopySelection {
  // Each word is a list of names with commas between them.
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

  std::set<std::string> tables{};          // empty: all
  std::set<std::string> ignored_fields{};  // as TABLE.FIELD
};

}  // namespace tools
