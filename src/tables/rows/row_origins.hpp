// row_origins.hpp: decides which stored row a written row continues, within one transaction.
//
// This matters only for a table with stored fields that the code lacks: a row must keep those when
// it changes or moves, and a new row must not inherit them. docs/extend/row-contract.md has the
// rules. A binding may know the origin of a row. Otherwise the values have to tell, and that is
// decided when the method has returned, so that the order of its writes does not matter.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tables/rows/overlay.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

class RowOrigins {
 public:
  explicit RowOrigins(const Overlay& rows) : rows_(rows) {}

  // Returns the row's origin. Origins are consecutive.
  uint64_t given_out(const Table& table, const store::Row& row);
  void erased(std::string_view key);
  // Also for a table whose fields the code has all.
  void wrote_to(const Table& table) { written_tables_.insert(&table); }
  // Call it before each write. `row` is canonical, by name. Returns the stored row that it
  // continues, which is empty for a new row. finish() may correct that choice.
  Result<std::string> continued_by(const Table& table, std::string_view key, std::string_view row,
                                   uint64_t origin);

  struct Correction {
    const Table* table;
    std::string key, continues;
  };
  struct Ending {
    std::vector<Correction> corrections;
    std::string warning;  // the values cannot tell what became of a row
  };
  Ending finish(bool may_guess);  // A warning is a guess, and so only for tests.

 private:
  // A row that the method has read. It stays the same one through changes in place.
  struct Seen {
    const Table* table;
    std::string key;
    std::string_view stored{};  // as it was last read
    bool is_erased = false, is_overwritten = false;
    bool is_displaced = false;  // by a row with another origin
    bool is_claimed = false;    // a written row is known to continue it
    std::vector<std::pair<const Table*, std::string>> moves{};  // where such rows were written
  };
  struct Origin {
    Seen* row;
    std::string_view stored;
  };
  // The first write without an origin since a key got its row.
  struct Placement {
    const Table* table;
    std::string key, row;
    uint64_t origin;
    Seen* predecessor;  // at this key; null if there was none, or it was not read
    bool replaces;
    bool is_open = true;  // it is still in its table, and finish() has to decide on it
  };
  struct Slot {
    Seen* row = nullptr;  // the one at this key, or the last that was erased there
    Placement* placement = nullptr;
  };

  struct Touched {
    const Table* table;
    std::string_view first_read{};  // empty if the method wrote the key first
  };

  Slot& slot_at(std::string_view key) { return slots_[std::string(key)]; }
  Result<std::string> follow_origin(const Table& table, std::string_view key, uint64_t origin);
  void decide_placements(Ending* ending);
  void match_equal_rows(Ending* ending);
  static void decide_reinsertion(const Placement& placement, Ending* ending);
  void warn_of_lost_rows(const Table& inserted_into, Ending* ending) const;
  void warn_of_archived_rows(Ending* ending) const;
  const Seen* converted_row(const Table& from, const Table& to) const;  // null if there is none
  void warn_of_converted_rows(Ending* ending) const;
  void warn_of_moved_records(Ending* ending) const;
  void warn_of_copied_rows(Ending* ending) const;

  const Overlay& rows_;
  std::map<std::string, Slot> slots_;
  std::map<std::string, Touched> touched_;
  std::set<const Table*> written_tables_;
  bool may_have_copies_ = false;  // it has written records without knowing their origins
  std::deque<Seen> seen_;
  std::deque<Origin> origins_;
  std::deque<Placement> placements_;
  std::deque<std::string> copies_;  // of rows in the overlay; applied rows stay where they are
  uint64_t copied_bytes_ = 0;
};

}  // namespace raftcs::tables
