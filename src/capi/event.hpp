// event.hpp: one completion or notification, with everything it says.
//
// Events own their bytes (a share of the frame they came in) and live until the caller
// destroys them, however long their client is gone. What is counted or acknowledged when an
// event is taken from its queue hangs on the Origin it keeps.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/bytes.hpp"
#include "capi/handle.hpp"
#include "raftcs.h"

namespace raftcs::capi {

// Who made an event, if that one wants to know when it is taken.
class Origin {
 public:
  virtual ~Origin() = default;
  // On the taking thread, outside of the queue's lock. All events are this one's.
  virtual void taken(const raftcs_event* const* events, size_t count) = 0;
  // The program has them: when they are taken, or destroyed (Queue).
  virtual void given(const raftcs_event* const*, size_t) {}
  // Under the queue's lock, before a push leaves it. It throws if memory is short.
  virtual void hold(const raftcs_event&) {}
  // The held push is about to be destroyed.
  virtual void release_push(const raftcs_event&) {}
  // This thread asks the queue for more, after a push of this origin was taken from it. Returns
  // true if the origin must also hear of the next request.
  virtual bool asked() { return false; }

 private:
  friend class Queue;  // which lists the origins that await asked(), without allocating
  bool is_listed_ = false;
  std::shared_ptr<Origin> next_listed_;
};

// What only one kind of event has.
class EventDetails {
 public:
  virtual ~EventDetails() = default;
};

// Tell each origin of its events; given() once, as they have none any more then.
void tell_taken(raftcs_event* const* events, size_t count);
void tell_given(raftcs_event* const* events, size_t count);

}  // namespace raftcs::capi

struct raftcs_event : raftcs::capi::Handle<0x746e657665736372> {  // "rcsevent"
  int32_t kind = 0;
  raftcs_status_t status = RAFTCS_OK;
  int32_t outcome = RAFTCS_OUTCOME_NONE;
  int32_t app_code = 0;
  int32_t retry_after_ms = 0;
  uint32_t life = 0;     // server requests, replies: which of the client's sessions
  uint64_t request = 0;  // replies: what the session is told when this is given; 0: nothing
  uint64_t tag = 0;
  uint64_t op_id = 0;
  uint64_t index = 0;
  raftcs::Bytes data;
  std::string text;
  std::shared_ptr<raftcs::capi::Origin> origin;
  std::shared_ptr<raftcs::capi::Origin> holder;  // a taken push: who must hear of its destruction
  std::unique_ptr<raftcs::capi::EventDetails> details;
  raftcs_event* next = nullptr;  // of its list
};

namespace raftcs::capi {

// Owns its events and needs no memory for itself, so that an event that is made is never lost.
class EventList {
 public:
  EventList() = default;
  EventList(const EventList&) = delete;
  EventList& operator=(const EventList&) = delete;
  ~EventList() {
    while (!empty()) take_first();
  }
  bool empty() const { return first_ == nullptr; }
  size_t size() const { return size_; }
  void add(std::unique_ptr<raftcs_event> event) {
    *end_ = event.release();
    end_ = &(*end_)->next;
    ++size_;
  }
  void add_all(EventList* other) {
    if (other->empty()) return;
    *end_ = std::exchange(other->first_, nullptr);
    end_ = std::exchange(other->end_, &other->first_);
    size_ += std::exchange(other->size_, 0);
  }
  // These two require that the list is not empty.
  raftcs_event& first() { return *first_; }
  std::unique_ptr<raftcs_event> take_first() {
    std::unique_ptr<raftcs_event> event(first_);
    first_ = std::exchange(event->next, nullptr);
    if (first_ == nullptr) end_ = &first_;
    --size_;
    return event;
  }

 private:
  raftcs_event* first_ = nullptr;
  raftcs_event** end_ = &first_;  // where the next one is hung up
  size_t size_ = 0;
};

}  // namespace raftcs::capi
