// failed_commit.hpp: what a connection remembers of a COMMIT that has failed.
//
// A failed COMMIT ends the transaction here, but SQLite keeps it open after "database is locked" or
// a deferred foreign key. Programs then commit again, or add the missing row and commit. Where the
// driver begins transactions by itself, they cannot notice that the first changes are gone.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "sql/protocol.hpp"

namespace raftcs::sql {

class FailedCommit {
 public:
  explicit FailedCommit(const OpenTransaction& sent);
  void fail(const Turn& why);

  // The transaction, if it can be sent again.
  std::optional<OpenTransaction> take_transaction() { return std::exchange(transaction_, {}); }
  // Call when the program runs another statement. Returns whether the program may still believe
  // that the transaction is open.
  bool outlasts_statement();
  // Whether the program has begun the failed transaction again, so that nothing is missing.
  bool is_repeated_by(const Steps& steps) const;
  // The result of a COMMIT that would lack the changes.
  Turn report();

 private:
  std::optional<OpenTransaction> transaction_;
  std::string first_write_;      // with its parameters; empty unless SQLite would have kept it
  std::optional<Turn> unknown_;  // the COMMIT may have been applied
};

}  // namespace raftcs::sql
