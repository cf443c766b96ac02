// code_changes.hpp: reports commands that are replayed by other code than first ran them, although
// the behaviour version is the same (start/code_record.hpp).
//
// A clean stop leaves commands only in a halted service or under load, where a replay by corrected
// code is intended. That gets a log line. After a crash it is a health condition, until the
// operator reinstalls the previous code or accepts the state with a snapshot.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class CodeChanges {
 public:
  explicit CodeChanges(NodeState& node) : node_(node) {}

  void committed(const std::vector<raft::Entry>& entries);
  void applied(const ApplyDone& done);
  // Accepts the replayed state. The health condition ends with the next snapshot.
  void accept() { is_accepted_ = node_.has(Trouble::changed_code); }
  void snapshot_written();

 private:
  using Replay = std::pair<ServiceNum, const ChangedCode*>;

  // `owner`: the service in whose backlog the entry is; 0: it is an entry of the log.
  void scan(const raft::Entry& entry, ServiceNum owner, bool has_stored_commands);
  void report(const std::string& service, const ChangedCode& change, Index first);

  NodeState& node_;
  std::set<Replay> seen_;
  std::map<Replay, Index> unapplied_;  // the first command; its service may not be created yet
  bool is_accepted_ = false;
};

}  // namespace raftcs::server
