// checked_commit.hpp: commits so that row counts and row ids are right if read after COMMIT.
//
// COMMIT re-executes the statements, and replies only with the total of changes and the last row
// id. Other values that the program can still read are sent as expectations. It has not seen them,
// so a mismatch is no conflict: a query refreshes them, and the refused COMMIT is sent again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "sql/protocol.hpp"

namespace raftcs::sql {

class CheckedCommit {
 public:
  // Takes the protocol's transaction. `wanted`: the RAFTCS_SQL_SAW_..._LATER flags of each result.
  CheckedCommit(Protocol& protocol, const std::map<uint64_t, uint32_t>& wanted);

  Turn start();
  Turn answer(const Answer& answer, const Moment& now);

 private:
  enum class State {
    kChecked,     // COMMIT with expectations is in flight
    kRefreshing,  // the query for new expectations
    kUnchecked,   // COMMIT without them: the values will be unknown
    kTooLarge,    // the same, because the message had no room for them
  };
  struct Unseen {
    bool changes = false, last_id = false;  // which values need an expectation
    bool has_final_id = false;              // no later step inserts, so the reply has its row id
    ResultHead tried;
  };

  bool is_expected(size_t step);
  bool reserves_ids() const;
  Turn commit(State state);
  Turn refresh();
  bool read_refreshed(const Answer& answer);
  Bytes corrections(const Answer& answer);

  Protocol& protocol_;
  OpenTransaction transaction_;
  std::map<size_t, Unseen> unseen_;  // by step
  size_t first_ = 0;                 // the first step with an expectation
  State state_ = State::kChecked;
  int attempt_ = 0;
};

}  // namespace raftcs::sql
