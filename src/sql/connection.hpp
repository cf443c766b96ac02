// connection.hpp: the calls of a driver that take several calls of Protocol: a script, and a COMMIT
// whose row counts and row ids are read afterwards or that is repeated. Other calls pass through.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "sql/checked_commit.hpp"
#include "sql/failed_commit.hpp"
#include "sql/protocol.hpp"
#include "sql/script.hpp"

namespace raftcs::sql {

class Connection {
 public:
  explicit Connection(Protocol& protocol) : protocol_(protocol) { protocol.wants_counts_ = true; }

  // As in Protocol. `statements` may also be a MessagePack string: a script.
  Turn run(const Bytes& statements, const Moment& now,
           raftcs_sql_mode mode = RAFTCS_SQL_MODE_ATOMIC);
  Turn answer(const Answer& reply, const Moment& now);
  void saw(uint64_t result, uint64_t rows, uint32_t flags);

 private:
  struct RunningScript {
    RunningScript(std::string_view text, raftcs_sql_mode how) : script(text), mode(how) {}
    // Adds the results of a batch to the totals, and leaves only the last one in `turn`.
    void add(Turn& turn, bool is_id_zero);

    Script script;
    raftcs_sql_mode mode;
    uint32_t count = 0;  // statements that have run
    int64_t changes = 0, last_id = 0;
    bool had_set_keys = false;    // foreign_keys was set before the last batch
    std::optional<Turn> failure;  // reported when the rollback is done
  };

  Statement control_of(const Bytes& statements) const;
  std::optional<Turn> follow_failure(const Statement& next, bool is_implicit);
  Turn commit(const Bytes& statements, const Moment& now,
              const std::map<uint64_t, uint32_t>& wanted);
  Turn note_commit(Turn turn);
  Turn run_batch(const Moment& now);
  Turn continue_script(Turn turn, const Moment& now);

  Protocol& protocol_;
  std::map<uint64_t, uint32_t> wanted_;  // by result: what may be read after the next statement
  std::unique_ptr<CheckedCommit> commit_;
  std::optional<FailedCommit> sent_;    // for the COMMIT in flight, in case it fails
  std::optional<FailedCommit> failed_;  // until the program has rolled back or moved on
  std::optional<RunningScript> running_;
};

}  // namespace raftcs::sql
