// reply_audit.hpp: decides from its replies whether a replica of a decoupled service has diverged.
//
// The log has the leader's replies. A replica whose replies differ has diverged, and sends its
// digest to the other members as a vote. A majority of equal votes overrules that leader's replies
// from this entry to the end of its term. Then the voters are healthy, and the replicas that agreed
// with the log have diverged.
//
// Only the first execution of an entry votes. Otherwise a changed plugin, replayed on two members,
// would overrule results on which all had agreed.
//
// Threads: none.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "rsm/machine.hpp"
#include "server/core/audit_record.hpp"

namespace raftcs::server {

class ReplyAudit {
 public:
  // The replies of one term that differ from this replica's.
  struct Mismatch {
    wire::ReplyDigest expected;  // the digest of the first such replies
    uint64_t own = 0;            // this replica's digest there; 0: unknown
    bool votes = false;
    std::vector<Index> entries{};  // the first few that are not reported yet
    uint64_t unreported = 0;
    Index last{};
  };

  // Comes before any replies. `checkpoint`: where the replica starts.
  void recall(const AuditRecord& stored, Index checkpoint);

  void executed(const rsm::Answers& own);
  void not_compared(Index entry) { compared_after_ = entry; }  // the log's digest is gone
  // Returns whether they are equal.
  bool compare(const rsm::Answers& own, const rsm::AnswersTaken& logged, bool is_first_execution);
  void receive(NodeId from, const wire::PeerDissent& dissent);
  void count_votes(NodeId self, const raft::Membership& membership);

  bool is_clean() const { return mismatches_.empty() && record_.overruled.empty(); }
  const Mismatch* divergence() const;  // null: the replica is healthy
  bool is_outvoted() const;            // a majority has confirmed the divergence
  bool is_tainted() const { return record_.divergence && record_.divergence->tainted_to; }
  // What the other members need to know, if anything.
  std::optional<wire::PeerDissent> dissent(ServiceNum service) const;
  // The record to store, if it has changed. `checkpoint`: the replica's latest.
  std::optional<AuditRecord> take_record(Index checkpoint);
  // Overruled replies that were found since the last call.
  std::vector<Mismatch> take_reports();

 private:
  using Position = std::pair<Index, uint32_t>;
  Mismatch& add(const wire::ReplyDigest& expected, uint64_t own, bool votes);
  void overrule(const wire::ReplyDigest& verdict);
  const wire::ReplyDigest* verdict_on(const wire::ReplyDigest& replies) const;
  bool is_resolved(const Mismatch& mismatch) const;
  std::optional<wire::ReplyDigest> vote() const;

  AuditRecord record_;
  std::optional<AuditRecord> stored_;  // none until it is recalled
  std::vector<Mismatch> mismatches_;   // in log order
  std::map<NodeId, wire::ReplyDigest> votes_;
  Index compared_after_;  // all replies in this range were compared with the log's
  Position compared_to_;
};

}  // namespace raftcs::server
