// proposals.hpp: batches operations and proposes them to the log.
//
// Operations from one event-loop iteration form one entry. While entries are uncommitted, further
// operations accumulate (Bounds::pipelined_batches), so load increases entry size, not count.
//
// Invariant: an admitted operation is accounted for once, when applied or when leadership is lost.
#pragma once

#include <deque>

#include "server/core/node_state.hpp"
#include "server/sessions/admission.hpp"
#include "server/sessions/group_commit.hpp"

namespace raftcs::server {

class Proposals {
 public:
  Proposals(NodeState& node, Admission& admission)
      : node_(node), admission_(admission), gathering_(node.options.bounds) {}

  void add(const rsm::Op& operation);
  void add(const rsm::Transaction& transaction);
  void add(const rsm::Answers& answers);          // of a service that runs apart
  void add_replied(const rsm::Answers& answers);  // likewise, and nobody waits for them
  void add_alone(const rsm::Op& operation);       // in an entry of its own
  void add_command(SessionNum session, const wire::Request& request, ServiceNum service);

  bool empty() const { return batch_.empty() && sealed_.empty(); }
  bool are_held_up() const { return !sealed_.empty(); }  // consensus takes nothing at the moment
  Mono last_at() const { return last_at_; }              // something went into the log
  LogTime last_time() const { return last_time_; }       // likewise, by cluster time

  void flush(Mono now);                  // into consensus, as far as it takes them
  Mono next() const { return due_at_; }  // when to flush, if nothing comes before
  void committed(Index commit, Mono now);
  void applied(Mono now);  // up to node.applied
  void lost();             // leadership

 private:
  struct Proposal {  // an entry of ours that has not been applied yet
    Index index;
    Admission::Bill bill;  // of the requests in it
  };
  struct Sealed {  // complete, not accepted by consensus yet
    Bytes payload;
    Waiting waiting;
    Admission::Bill bill;
  };
  Mono due(Mono now) const;
  void count();
  void seal();
  void drop();

  NodeState& node_;
  Admission& admission_;
  rsm::OpsWriter batch_;
  uint64_t batch_size_ = 0;    // operations
  uint64_t replied_ = 0;       // of them, those of add_replied() ...
  Mono replied_since_;         // ... and when the first one came
  Waiting waiting_;            // in it
  std::deque<Sealed> sealed_;  // before batch_; more than one when a turn was rich
  std::deque<Proposal> proposals_;
  size_t committed_ = 0;  // prefix of proposals_ that is committed
  Mono last_at_;
  LogTime last_time_;
  GroupCommit gathering_;
  Mono due_at_ = Mono::never();
};

}  // namespace raftcs::server
