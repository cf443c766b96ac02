// request_order.hpp: no command of a session overtakes a temporarily rejected one (X11).
//
// The client receives rejections in order and resends rejected commands in id order. Commands sent
// meanwhile must wait. The client may also silently abandon a command. That is inferred when it
// resends a later command that was rejected after the missing one: it must have seen both
// rejections. An id below the client's lowest pending one is abandoned too.
//
// This covers the leader's rejections. Those of the log are covered by rsm/refused_range.hpp.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>

#include "base/strong_id.hpp"

namespace raftcs::server {

constexpr size_t kRefusedMax = 65'536;  // per session; more than any client has in flight

class RequestOrder {
 public:
  // Returns false if the command must be rejected. The caller must then call refused().
  bool lets(RequestId id, RequestId lowest_pending) {
    if (refused_ == nullptr) return true;
    refused_->erase(refused_->begin(), refused_->lower_bound(std::min(id, lowest_pending)));
    if (refused_->empty()) return true;
    const auto before = refused_->find(id);
    const uint64_t made = before == refused_->end() ? 0 : before->second;
    while (refused_->begin()->first < id && refused_->begin()->second < made)
      refused_->erase(refused_->begin());
    return refused_->begin()->first >= id;
  }
  // The client will not resend the `count` ids before this one.
  void skipped(RequestId id, uint64_t count) {
    if (refused_ == nullptr) return;
    const RequestId first(id.value - std::min(count, id.value));
    refused_->erase(refused_->lower_bound(first), refused_->lower_bound(id));
  }
  void refused(RequestId id) {
    if (refused_ == nullptr) refused_ = std::make_unique<std::map<RequestId, uint64_t>>();
    if (refused_->size() >= kRefusedMax) refused_->clear();
    (*refused_)[id] = ++count_;
  }
  void accepted(RequestId id) {
    if (refused_ == nullptr) return;
    refused_->erase(id);
    if (refused_->empty()) refused_.reset();
  }

 private:
  std::unique_ptr<std::map<RequestId, uint64_t>> refused_;  // id to rejection order; null if empty
  uint64_t count_ = 0;
};

}  // namespace raftcs::server
