// reply_ledger.cpp: see reply_ledger.hpp.
#include "server/decoupled/reply_ledger.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

template <class Replies>
std::pair<Index, uint32_t> place_of(const Replies& replies) {
  return {replies.entry, replies.part};
}

}  // namespace

bool ReplyLedger::executed(rsm::Answers&& own) {
  audit.executed(own);
  const auto taken = std::partition_point(logged_.begin(), logged_.end(), [&](const auto& each) {
    return place_of(each) < place_of(own);
  });
  if (taken != logged_.end() && place_of(*taken) == place_of(own)) {
    compare(own, *taken);
  } else if (own.entry <= answered_) {
    audit.not_compared(own.entry);
  } else {
    unlogged_.push_back(std::move(own));
    return true;
  }
  return false;
}

void ReplyLedger::logged(const rsm::AnswersTaken& taken) {
  if (taken.last) answered_ = taken.entry;
  if (taken.refused) return;
  logged_.push_back(taken);
  for (; !unlogged_.empty() && place_of(unlogged_.front()) <= place_of(taken);
       unlogged_.pop_front())
    if (place_of(unlogged_.front()) == place_of(taken)) compare(unlogged_.front(), taken);
}

void ReplyLedger::compare(const rsm::Answers& own, const rsm::AnswersTaken& taken) {
  const bool is_first = taken.logged_at > log_at_start_ && place_of(own) > compared_to_;
  compared_to_ = std::max(compared_to_, place_of(own));
  if (audit.compare(own, taken, is_first)) has_matched_ = true;
}

void ReplyLedger::forget_instance() {
  unlogged_.clear();
  audit = {};
  has_matched_ = false;
}

void ReplyLedger::drop_through(Index checkpoint) {
  while (!logged_.empty() && logged_.front().entry <= checkpoint) logged_.pop_front();
}

}  // namespace raftcs::server
