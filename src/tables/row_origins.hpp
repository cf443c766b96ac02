// row_origins.hpp: decides which stored row a written row continues, within one transaction.
//
// This matters only for a table with stored fields that the code lacks: a row must keep those when
// it changes or moves, and a new row must not inherit them. docs/extend/row-contract.md has the
// rules. A binding may know the origin of a row; otherwise the values have to tell.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tables/definition.hpp"
#include "tables/overlay.hpp"

namespace raftcs::tables {

class RowOrigins {
 public:
  // Returns the row's origin. Origins are consecutive.
  uint64_t given_out(const Table& table, const store::Row& row);
  void erased(const Table& table, const store::Row& row);

  // Call it before each write. `row` is canonical, by name. Returns the stored row that it
  // continues, which is empty for a new row.
  Result<std::string> continued_by(const Table& table, std::string_view key, std::string_view row,
                                   uint64_t origin, Overlay::Value replaced);

  // A row that was inserted with the values of one that was deleted, in either order.
  struct Move {
    const Table* table;
    std::string key, continues;
  };
  struct Ending {
    std::vector<Move> moves;
    std::string warning;  // a row may have moved and changed, which the values cannot tell
  };
  Ending finish() const;

 private:
  struct Held {
    const Table* table;
    std::string key, stored;
  };
  struct Inserted {
    const Table* table;
    std::string row;  // empty if the binding knows that it was not read
    size_t order;
  };

  Result<std::string> reinserted(const Held& before, std::string_view row);

  std::deque<Held> given_;
  std::set<std::string, std::less<>> read_keys_;
  std::set<std::string, std::less<>> continued_keys_;  // a written row has one as its origin
  std::deque<Held> erased_;                            // only rows that were read before
  std::map<std::string, size_t, std::less<>> erased_at_;
  std::map<std::string, Inserted, std::less<>> inserted_;  // without an origin
  size_t insertions_ = 0;
};

}  // namespace raftcs::tables
