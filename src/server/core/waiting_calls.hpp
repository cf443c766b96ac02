// waiting_calls.hpp: administration calls that are answered later.
//
// Each component stores the context for its replies. The shared logic is here: the limit on pending
// calls, and the error returned when a call can no longer complete.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/clients.hpp"

namespace raftcs::server {

class AnyWaitingCalls {
 public:
  // `if_lost` is the error that the calls get if this node loses leadership. OK means that they do
  // not depend on leadership.
  AnyWaitingCalls(Clients& clients, AnsweredBy by, size_t max, const char* too_many,
                  Status if_lost = {})
      : clients_(clients), by_(by), max_(max), too_many_(too_many), if_lost_(std::move(if_lost)) {
    clients.waiting.push_back(this);
  }
  virtual ~AnyWaitingCalls() = default;
  AnyWaitingCalls(const AnyWaitingCalls&) = delete;
  AnyWaitingCalls& operator=(const AnyWaitingCalls&) = delete;

  AnsweredBy by() const { return by_; }
  virtual void end(const Status& status) = 0;

 protected:
  Clients& clients_;
  const AnsweredBy by_;
  const size_t max_;
  const char* const too_many_;
  const Status if_lost_;
};

struct NoContext {};

template <class About = NoContext>
class WaitingCalls final : public AnyWaitingCalls {
 public:
  struct Call {
    AdminOrigin origin;
    About about;
  };
  using AnyWaitingCalls::AnyWaitingCalls;

  bool empty() const { return calls_.empty(); }
  template <class Which>
  bool has(const Which& which) const {
    return std::any_of(calls_.begin(), calls_.end(),
                       [&](const auto& call) { return which(call.second.about); });
  }
  // Returns the call's token. If too many calls are pending, replies with BUSY and returns 0.
  uint64_t add(const AdminOrigin& origin, About about = {}) {
    if (calls_.size() >= max_) {
      clients_.answer(origin, {RAFTCS_ERR_BUSY, too_many_});
      return 0;
    }
    calls_.emplace(++token_, Call{origin, std::move(about)});
    return token_;
  }
  About* find(uint64_t token) {  // returns null if the call was already answered
    const auto call = calls_.find(token);
    return call == calls_.end() ? nullptr : &call->second.about;
  }
  std::optional<Call> take(uint64_t token) {
    auto call = calls_.extract(token);
    if (call.empty()) return std::nullopt;
    return std::move(call.mapped());
  }
  // Removes and returns the matching calls, in order of arrival.
  template <class Which>
  std::vector<Call> take_if(const Which& which) {
    std::vector<Call> taken;
    std::erase_if(calls_, [&](auto& call) {
      if (!which(std::as_const(call.second.about))) return false;
      taken.push_back(std::move(call.second));
      return true;
    });
    return taken;
  }
  std::vector<Call> take_all() {
    return take_if([](const About&) { return true; });
  }
  void answer_all(const Status& status, const std::string& json = {}) {
    for (const Call& call : take_all()) clients_.answer(call.origin, status, json);
  }
  void end(const Status& status) override { answer_all(if_lost_.is_ok() ? status : if_lost_); }

 private:
  std::map<uint64_t, Call> calls_;
  uint64_t token_ = 0;
};

}  // namespace raftcs::server
