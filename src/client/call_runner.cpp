// call_runner.cpp: see call_runner.hpp.
#include "client/call_runner.hpp"

#include <new>
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

SessionHandle CallRunner::add(const SessionOptions& options, std::shared_ptr<Receiver> receiver) {
  SessionHandle session = engine_.add(options);
  receivers_[session] = std::move(receiver);
  return session;
}

void CallRunner::run(Mono now) {
  while (next_call_ < taken_.size()) {
    QueuedCall& call = taken_[next_call_];
    if (call.kind == QueuedCall::Kind::call) {
      make_room_to_fail();
      ++next_call_;
      run_operation(call, now);
    } else {
      run_one(call, now);  // once more does no harm
      ++next_call_;
    }
  }
  taken_.clear();
  next_call_ = 0;
}

void CallRunner::make_room_to_fail() {
  if (failed_.size() == failed_.capacity()) failed_.reserve(2 * failed_.size() + 8);
}

// Requires: room in failed_.
void CallRunner::run_operation(QueuedCall& c, Mono now) {
  Failed op{c.call.session, c.end_kind(), c.call.op_id, c.call.tag};
  try {
    run_one(c, now);
  } catch (const std::bad_alloc&) {
    failed_.push_back(op);
  }
}

void CallRunner::run_one(QueuedCall& c, Mono now) {
  switch (c.kind) {
    case QueuedCall::Kind::open:
      engine_.open(c.call.session, now);
      break;
    case QueuedCall::Kind::call:
      engine_.call(std::move(c.call), now);
      break;
    case QueuedCall::Kind::ack:
      engine_.ack(c.call.session, c.life, c.up_to, now);
      break;
    case QueuedCall::Kind::close:
      engine_.close(c.call.session, c.keep, now);
      break;
  }
}

void CallRunner::address(std::vector<Delivery>* deliveries) {
  deliveries->reserve(deliveries->size() + failed_.size() + events_.size());
  for (const Failed& op : failed_) {
    Event event;
    event.session = op.session;
    event.kind = op.kind;
    event.status = RAFTCS_ERR_NO_MEMORY;
    event.outcome = kNotApplied;
    event.tag = op.tag;
    event.op_id = op.op_id;
    address_one(std::move(event), deliveries);
  }
  failed_.clear();
  for (Event& event : events_) address_one(std::move(event), deliveries);
  events_.clear();
}

// Requires: room in deliveries.
void CallRunner::address_one(Event&& event, std::vector<Delivery>* deliveries) {
  auto it = receivers_.find(event.session);
  if (it == receivers_.end()) return;
  const bool last = event.kind == EventKind::closed;
  deliveries->push_back({it->second, std::move(event)});
  if (last) receivers_.erase(it);
}

}  // namespace raftcs::client
