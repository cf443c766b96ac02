// moved_records.hpp: notices records that have moved without the fields that the code lacks.
//
// Only whole rows have origins. A copy of a row, or a record inside one, takes over such fields
// from what was at its place. So this compares the records before and after a transaction. Equal
// values may be a coincidence, which is why a finding is only a warning.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

class MovedRecords {
 public:
  void add_before(const Table& table, std::string_view stored);
  // The records inside a row may always be copies.
  void add_after(const Table& table, std::string_view stored, bool may_be_copy);

  // Names a field that seems to have stayed behind, and its table. Empty if there is none.
  std::string misplaced_field() const;

 private:
  struct Variant {
    std::string field;  // one that has another value than its default, for messages
    bool was_read = false, remains = false, may_be_copy = false;
    bool has_twin = false;  // its row had another variant of its group
  };
  // Records that look alike to the code, by the values of their unknown fields.
  using Group = std::map<std::string, Variant>;

  static std::string field_of_confused(const Group& group);
  template <class Mark>
  void add(const Table& table, std::string_view stored, const Mark& mark);
  std::string field_of_replaced(const std::set<std::string>& identities) const;

  std::map<std::string, Group> by_value_, by_first_field_;
  std::map<std::string, std::set<std::string>> nested_;  // keys of the latter, by type of record
};

}  // namespace raftcs::tables
