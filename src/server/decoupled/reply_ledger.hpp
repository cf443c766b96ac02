// reply_ledger.hpp: matches the replies of a replica with those in the log. Either may come first.
//
// Every member executes each entry. The leader proposes its replies, and the first replies in the
// log count. Their digests are kept until the next checkpoint, so that a replay is checked too.
#pragma once

#include <deque>
#include <utility>

#include "server/decoupled/reply_audit.hpp"

namespace raftcs::server {

class ReplyLedger {
 public:
  // An earlier process may have executed the entries up to `log_at_start`.
  ReplyLedger(const rsm::Beginning& from, Index log_at_start)
      : answered_(from.answered),
        log_at_start_(log_at_start),
        logged_(from.logged.begin(), from.logged.end()) {}

  ReplyAudit audit;

  bool executed(rsm::Answers&& own);  // returns whether they joined unlogged()
  void logged(const rsm::AnswersTaken& taken);
  void forget_instance();
  void drop_through(Index checkpoint);

  const std::deque<rsm::Answers>& unlogged() const { return unlogged_; }
  Index answered() const { return answered_; }  // the log has all replies up to here
  // No command that the instance has executed up to `index` can still be skipped.
  bool is_settled(Index index) const {
    return unlogged_.empty() || unlogged_.front().entry > index;
  }
  bool has_matched() const { return has_matched_; }  // any reply of this instance

 private:
  void compare(const rsm::Answers& own, const rsm::AnswersTaken& taken);

  Index answered_, log_at_start_;
  std::deque<rsm::Answers> unlogged_;
  std::deque<rsm::AnswersTaken> logged_;
  std::pair<Index, uint32_t> compared_to_;  // by any instance
  bool has_matched_ = false;
};

}  // namespace raftcs::server
