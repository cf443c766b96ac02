// read_tickets.hpp: the read indexes of queries that run on their callers' threads.
//
// A caller draws the next number and waits. Whatever is decided for a ticket also holds for all
// lower ones, because they were drawn earlier. So any number of callers share one read index.
//
// A value type. Threads: none.
#pragma once

#include <algorithm>
#include <deque>

#include "base/strong_id.hpp"

namespace raftcs::server {

class ReadTickets {
 public:
  // `index` comes from a request that was made after the ticket was drawn. Both ignore ticket 0.
  void confirm(uint64_t ticket, Index index) {
    if (ticket > granted_) applying_.push_back({ticket, index});
  }
  void refuse(uint64_t ticket) { refused_ = std::max(refused_, ticket); }
  void applied(Index index) {
    for (; !applying_.empty() && applying_.front().index <= index; applying_.pop_front()) {
      granted_ = std::max(granted_, applying_.front().ticket);
      granted_index_ = std::max(granted_index_, applying_.front().index);
    }
  }

  uint64_t granted() const { return granted_; }  // the applied state is linearizable up to here
  Index granted_index() const { return granted_index_; }  // a read index for all of those
  uint64_t refused() const { return refused_; }

 private:
  struct Confirmed {
    uint64_t ticket;
    Index index;
  };
  std::deque<Confirmed> applying_;
  uint64_t granted_ = 0, refused_ = 0;
  Index granted_index_;
};

}  // namespace raftcs::server
