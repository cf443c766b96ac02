// history.hpp: the change feed's recent changes and waiting subscribers ("Following tables" in
// README.md).
//
// It is a separate SQLite database, created at the first subscription. Subscribers read it with
// queries, and are notified once when there is more to read. So a change adds nothing to the log,
// however many subscribers there are, and a slow subscriber costs nothing.
//
// Invariants
//  1 A change's version is higher than all earlier ones, including those missing from a backup: it
//    is never below the log index of its command.
//  2 A subscriber resumes from a retained version, or from the last discarded one. Any other
//    version belongs to a change that this database does not have.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "recorder.hpp"
#include "results.hpp"
#include "statement.hpp"

namespace sql {

class History {
 public:
  explicit History(const raftcs_sm::Files& files);
  static bool is_there(raftcs_sm::Files files);

  const TableNames& followed() const { return followed_; }

  // ["follow", tables, version]. The names are as in the schema.
  void follow(const raftcs_sm::Command& command, const TableNames& tables,
              std::optional<int64_t> version, Packer* out);
  // ["changes", tables, version]
  void read(const raftcs_sm::Query& query, const TableNames& tables, int64_t version, Packer* out);

  void add(const raftcs_sm::Command& command, const Recorded& recorded, raftcs_sm::Answer& answer);

 private:
  struct State {
    int64_t version, forgotten, bytes;
  };
  bool is_made();
  void make(int64_t version);
  State state();
  void set(const State& state);
  TableNames read_followed();
  void end_old(int64_t now_ns, State* state);
  bool is_remembered(const TableNames& tables, int64_t version, const State& state);
  template <class F>
  void each_from(const TableNames& tables, int64_t version, F&& tell);
  void wait(const raftcs_sm::Command& command, const TableNames& tables);
  void insert(const Recorded& recorded, int64_t index, State* state);
  int64_t number_of(const Recorded::Table& table);
  void forget_oldest(State* state);
  std::vector<uint64_t> end_waits(const Recorded& recorded);

  raftcs_sm::Sqlite db_;
  Statements kept_;
  TableNames followed_;
};

}  // namespace sql
