// watches.hpp: the open watches of one client, and the operation that each is waiting for.
//
// Pure logic. The caller serializes all functions but is_idle().
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <unordered_map>

#include "client/engine.hpp"

namespace raftcs::capi {

class Watches {
 public:
  struct Open {
    client::Engine::Call call;  // each step is a copy
    std::string declaration;
    bool repeats = false;
    uint64_t op_id = 0;  // 0: it is not waiting
  };

  uint64_t add(Open watch, DurationNs patience_ns) {
    watch.call.watch = std::make_shared<client::Watch>(++last_, patience_ns, watch.repeats);
    open_.emplace(last_, std::move(watch));
    return last_;
  }
  const Open* find(uint64_t number) const {
    const auto found = open_.find(number);
    return found == open_.end() ? nullptr : &found->second;
  }
  // Returns the operation to cancel, or 0.
  uint64_t remove(uint64_t number) {
    const auto removed = open_.extract(number);
    return removed ? removed.mapped().op_id : 0;
  }

  raftcs_status_t check_step(const client::Watch& watch) const {
    const Open* open = find(watch.number());
    if (open == nullptr) return RAFTCS_ERR_CANCELLED;
    return open->op_id == 0 ? RAFTCS_OK : RAFTCS_ERR_BAD_STATE;
  }
  // These two take any operation of the client.
  void began(const client::Engine::Call& call) {
    if (call.watch == nullptr) return;
    by_operation_.emplace(call.op_id, call.watch->number());
    open_.at(call.watch->number()).op_id = call.op_id;
    waiting_.store(by_operation_.size(), std::memory_order_relaxed);
  }
  void ended(uint64_t op_id) {
    const auto step = by_operation_.extract(op_id);
    if (!step) return;
    if (const auto found = open_.find(step.mapped()); found != open_.end()) found->second.op_id = 0;
    waiting_.store(by_operation_.size(), std::memory_order_relaxed);
  }
  bool is_idle() const { return waiting_.load(std::memory_order_relaxed) == 0; }

 private:
  std::unordered_map<uint64_t, Open> open_;
  std::unordered_map<uint64_t, uint64_t> by_operation_;
  uint64_t last_ = 0;
  std::atomic<size_t> waiting_{0};
};

}  // namespace raftcs::capi
