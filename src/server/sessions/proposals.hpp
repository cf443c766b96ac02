// proposals.hpp: batches operations and proposes them to the log.
//
// Operations from one event-loop iteration form one entry. While entries are uncommitted, further
// operations accumulate (Bounds::pipelined_batches), so load increases entry size, not count.
// Distant members have more entries in flight (commit_pacing.hpp).
//
// Invariant: an admitted operation is accounted for once, when applied or when leadership is lost.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "server/admission/admission.hpp"
#include "server/core/node_state.hpp"
#include "server/sessions/commit_pacing.hpp"
#include "server/sessions/group_commit.hpp"

namespace raftcs::server {

class Proposals {
 public:
  Proposals(NodeState& node, Admission& admission)
      : node_(node), admission_(admission), gathering_(node.options.bounds) {}

  void add(const rsm::Op& operation);
  void add(const rsm::Transaction& transaction);
  void add(const rsm::Answers& answers);          // the replies of a decoupled service
  void add_replied(const rsm::Answers& answers);  // replies that were already sent early
  void add_alone(const rsm::Op& operation);       // puts the operation in its own entry
  void add_together(const std::vector<rsm::CreateService>& creations);  // in one entry
  void add_command(SessionNum session, const wire::Request& request, ServiceNum service);
  // Adds the time of day if the log does not imply it, as in a new term or after a pause. False:
  // this leader does not know the time yet. Requires: rsm::kLevelTimeOfDay is in force or proposed.
  bool refresh_time_of_day();

  bool empty() const { return batch_.empty() && sealed_.empty(); }
  bool are_held_up() const { return !sealed_.empty(); }  // Raft has not accepted a full batch yet
  Mono last_at() const { return last_at_; }              // when the last entry was proposed
  LogTime last_time() const { return last_time_; }       // the cluster time of that entry
  // How long a new operation is expected to take. It may have to wait for the previous entry.
  DurationNs expected_commit_ns() const { return 2 * commit_ns_; }

  void flush(Mono now);                  // proposes as many batches as Raft accepts
  Mono next() const { return due_at_; }  // the deadline for the next flush()
  void committed(Index commit, Mono now);
  void applied(Mono now);  // up to node.applied
  void lost();             // this node has lost leadership

  bool want_round() const { return pacing_.wants_round(node_.now) && last_at_ != node_.now; }
  void round_begins(uint64_t token) {
    if (want_round()) pacing_.round_begins(token, node_.now);
  }
  void round_ready(uint64_t token) { pacing_.round_ready(token, node_.now); }

 private:
  struct Proposal {  // an entry of ours that has not been applied yet
    Index index;
    Admission::Bill bill;  // of the requests in it
    Mono at;
  };
  struct Sealed {  // complete, not accepted by consensus yet
    Bytes payload;
    Waiting waiting;
    Admission::Bill bill;
    bool sets_time_of_day;
  };
  Mono due(Mono now) const;
  void count();
  void seal();
  void drop();

  NodeState& node_;
  Admission& admission_;
  rsm::OpsWriter batch_;
  uint64_t batch_size_ = 0;    // the number of operations in batch_
  uint64_t replied_ = 0;       // how many of them came from add_replied()
  Mono replied_since_;         // when the first of those was added
  Waiting waiting_;            // the clients that wait for batch_
  std::deque<Sealed> sealed_;  // these precede batch_; a busy iteration may seal several
  std::deque<Proposal> proposals_;
  size_t committed_ = 0;  // prefix of proposals_ that is committed
  Mono last_at_;
  DurationNs commit_ns_ = 0;  // of the last committed entry
  LogTime last_time_;
  std::optional<int64_t> epoch_ms_;  // of the last rsm::SetTimeOfDay in this term
  bool batch_sets_time_of_day_ = false;
  GroupCommit gathering_;
  CommitPacing pacing_;
  Mono due_at_ = Mono::never();
};

}  // namespace raftcs::server
