// value_index.hpp: one index as the handles of raftcs_value.h, during one call of a method.
//
// Its handles only select rows. The rows themselves belong to the table (value_table.hpp).
#pragma once

#include <map>
#include <string>

#include "tables/c_values/value_table.hpp"

namespace raftcs::tables::values {

class IndexValues {
 public:
  IndexValues(Pool& pool, TableValues& rows, const TableIndex& index, uint32_t number);
  IndexValues(const IndexValues&) = delete;

  Value* handle() const { return handle_; }

 private:
  class Selection;

  // The leading fields of the index. The key of a row counts as one more.
  struct Fields {
    std::string whole, elements;  // encoded; `elements` begin a tuple after the whole fields
    size_t whole_count = 0, element_count = 0;

    std::string packed() const;  // for raftcs_range_t; empty if there are none
  };

  Status add(const Scalar& scalar, Fields* fields) const;
  Value* select(Fields fields);

  Pool& pool_;
  TableValues& rows_;
  const TableIndex& index_;
  const uint32_t number_;
  Value* handle_ = nullptr;
  std::map<std::string_view, Selection*> selections_;  // by their packed fields
};

}  // namespace raftcs::tables::values
