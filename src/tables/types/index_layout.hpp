// index_layout.hpp: derives the entries of an index from stored rows.
//
// A layout names slots, and holds the defaults of absent ones. So it needs neither code nor a
// schema, and an index can be built before the deployment that adds its fields is active.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "table_store/layout.hpp"
#include "table_store/tree.hpp"

namespace raftcs::tables {

constexpr size_t kIndexEntryBytesMax = 1024;  // its columns and the key of its row
// Every column begins with one of these, so widening a field to an optional one changes no entry.
constexpr char kAbsentColumn = '\0', kPresentColumn = '\1';

// One scalar of a row or of its key.
struct IndexColumn {
  struct Step {
    uint64_t slot = 0;        // of a record, or an element of a tuple
    std::string if_absent{};  // the column of a record that was stored before this slot existed
    bool operator==(const Step&) const = default;
  };

  // For each element of the key up to this one, 'i' for an integer or else 's'. Empty: of the row.
  std::string key_elements{};
  std::vector<Step> steps{};
  bool is_decimal = false;
  bool operator==(const IndexColumn&) const = default;

  // `stored` is the value to which the step `first_step` applies.
  void append_from_value(std::string_view stored, size_t first_step, std::string* entry) const;
};

struct IndexLayout {
  store::Space table{};
  bool is_unique = false;
  std::vector<IndexColumn> columns{};
  bool operator==(const IndexLayout&) const = default;

  // A stored field can gain a default, but only if every row has a value for it.
  bool equals_but_for_defaults(const IndexLayout& other) const;
  // Returns whether all columns are present.
  bool append_columns(const store::Row& row, std::string* entry) const;

  void encode(ByteWriter* out) const;
  static IndexLayout decode(ByteReader* in);
};

// An entry is the prefix of its index, the columns, and the row's key without its space. Its value
// is the size of that key.
std::string index_entry_value(std::string_view stored_key);
std::string_view row_key_in(const store::Row& entry);  // without the space

}  // namespace raftcs::tables
