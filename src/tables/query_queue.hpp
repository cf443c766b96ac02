// query_queue.hpp: the queries of one table service on this member, which wait for its query
// worker.
//
// One batch runs at a time, on the latest applied tables. No I/O, clock or thread.
#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "rsm/hash.hpp"
#include "tables/transaction.hpp"
#include "tables/worker.hpp"

namespace raftcs::tables {

// `Token` identifies a query to the caller.
template <class Token>
class QueryQueue {
 public:
  using Answers = std::vector<std::pair<Token, CallResult>>;

  void add(Token token, SessionNum session, Bytes caller, const Bytes& payload) {
    const uint64_t fingerprint = rsm::hash64(0, payload.data(), payload.size());
    items_.push_back({std::move(token),
                      {Call::Kind::query, session, std::move(caller), payload, {}, fingerprint}});
  }
  bool can_start() const { return running_ == 0 && !items_.empty(); }

  Batch start(const store::Version& tables, Clocks now, const Limits& limits) {
    Batch batch{tables.root, tables.segments, tables.head, 0, now, limits};
    uint64_t bytes = 0;
    for (const Item& item : items_) {
      const bool runs_alone = item.crashes != 0 || items_.front().crashes != 0;
      if (running_ > 0 && (runs_alone || running_ == kBatchCallsMax || bytes >= kBatchBytesMax))
        break;
      bytes += item.call.payload.size();
      batch.calls.push_back(item.call);
      ++running_;
    }
    return batch;
  }

  // The queries without an answer run again.
  Answers done(BatchResult&& done) {
    Answers answers;
    if (done.loss == BatchResult::Loss::no_start) {
      done.results.assign(running_, failed_call(done.reason));
    } else if (done.loss != BatchResult::Loss::none) {
      const auto culprit = items_.begin() + static_cast<ptrdiff_t>(done.culprit.value_or(0));
      if (const Bytes failure = failure_after(done, &culprit->crashes); !failure.empty()) {
        answers.emplace_back(std::move(culprit->token), failed_call(failure.view()));
        items_.erase(culprit);
      }
    }
    for (CallResult& result : done.results) {
      answers.emplace_back(std::move(items_.front().token), std::move(result));
      items_.pop_front();
    }
    running_ = 0;
    return answers;
  }

  // Also those that are running: their results must then be discarded.
  std::vector<Token> take_all() {
    std::vector<Token> tokens;
    for (Item& item : std::exchange(items_, {})) tokens.push_back(std::move(item.token));
    running_ = 0;
    return tokens;
  }

 private:
  struct Item {
    Token token;
    Call call;
    uint8_t crashes = 0;
  };
  std::deque<Item> items_;
  size_t running_ = 0;
};

}  // namespace raftcs::tables
