// raftcs_live_query.hpp: the watch of a typed query (docs/extend/live-queries.md).
//
// Used by raftcs_proxy.hpp. Header only, C++20.
//
//   for (const auto& names : jobs.watch<&Jobs::next_up>(10)) show(names);
#ifndef RAFTCS_LIVE_QUERY_HPP
#define RAFTCS_LIVE_QUERY_HPP

#include <iterator>

#include "raftcs_typed_reply.hpp"
#include "raftcs_watch.h"

namespace raftcs {
namespace detail::typed {

// The part of a LiveQuery that does not depend on its type. A pending step may keep it longer than
// the client exists, so it does not use the client once it is closed.
class RawWatch : public std::enable_shared_from_this<RawWatch> {
 public:
  struct Subscriber {
    EventHandler on_event;
    std::function<void(const Error&)> on_end;
  };

  RawWatch(Client& client, const std::string& service, std::string_view query,
           const raftcs_call_options_t& options)
      : client_(client.handle()), pump_(client.pump()) {
    check(raftcs_client_watch(client_, service.c_str(), query.data(), query.size(), &options,
                              &number_));
  }

  Event wait(Milliseconds timeout) {
    check_step(timeout);
    raftcs_event_t* event = nullptr;
    check_accepted(raftcs_client_watch_next_wait(client_, number_, timeout.count(), &event));
    return Event(event);
  }
  uint64_t start(EventHandler done, Milliseconds timeout) {
    const std::lock_guard lock(mutex_);
    check_step(timeout);
    const uint64_t tag = pump_.add(std::move(done), true);
    uint64_t op_id = 0;
    const raftcs_status_t status =
        raftcs_client_watch_next(client_, number_, tag, timeout.count(), &op_id);
    if (status != RAFTCS_OK) pump_.remove(tag);
    check_accepted(status);
    return op_id;
  }
  void subscribe(const std::shared_ptr<Subscriber>& to) {
    start([self = shared_from_this(), to](Event event) { self->deliver(to, std::move(event)); },
          kForever);
  }
  void close() {
    const std::lock_guard lock(mutex_);
    if (!is_closed_.exchange(true)) (void)raftcs_client_unwatch(client_, number_);
  }

 private:
  void check_step(Milliseconds timeout) const {
    if (is_closed_) throw Error(RAFTCS_ERR_CANCELLED, "the watch is closed", Outcome::kNotApplied);
    if (timeout.count() > 0 || timeout == kForever) return;
    throw Error(RAFTCS_ERR_INVALID_ARGUMENT,
                "a step of a watch needs a round trip; give a positive timeout, or kForever",
                Outcome::kNotApplied);
  }
  static void check_accepted(raftcs_status_t status) {
    if (status != RAFTCS_ERR_BAD_STATE) return check(status);
    throw Error(status,
                "the watch already waits for a result, or its client is not open; "
                "open the client, and take one step at a time",
                Outcome::kNotApplied);
  }

  // The next step starts after the callback, so that a slow one gets the newest result.
  void deliver(const std::shared_ptr<Subscriber>& to, Event event) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return;
    if (event.status() == RAFTCS_ERR_CLOSED) return to->on_end(Error(RAFTCS_ERR_CLOSED));
    try {
      to->on_event(std::move(event));
    } catch (...) {
      resubscribe(to);
      throw;
    }
    resubscribe(to);
  }
  void resubscribe(const std::shared_ptr<Subscriber>& to) {
    try {
      if (!is_closed_) subscribe(to);
    } catch (const Error& error) {
      to->on_end(error);
    }
  }

  raftcs_client_t* const client_;
  Pump& pump_;
  uint64_t number_ = 0;
  std::recursive_mutex mutex_;  // A subscriber's callback runs under it, and may close the watch.
  std::atomic<bool> is_closed_{false};
};

}  // namespace detail::typed

// Gives the current result of a query, and then each different one. It takes one step at a time,
// and can continue after an error. Close or destroy it before its client.
template <class Result>
class LiveQuery {
  using Raw = detail::typed::RawWatch;

 public:
  LiveQuery(LiveQuery&&) noexcept = default;
  LiveQuery& operator=(LiveQuery other) noexcept {
    raw_.swap(other.raw_);
    return *this;
  }
  ~LiveQuery() { close(); }

  // Waits without the pump. Throws as Proxy::call does: RAFTCS_ERR_TIMED_OUT if there is no new
  // result in time, and RAFTCS_ERR_CANCELLED once the watch is closed.
  Result next(Milliseconds timeout = kForever) { return next_reply(timeout).get(); }
  [[nodiscard]] TypedReply<Result> next_reply(Milliseconds timeout = kForever) {
    return {raw().wait(timeout), true};
  }

  // One step: the pump calls `done` once with a TypedReply, also if the watch is closed meanwhile.
  // Returns the number for Client::cancel.
  template <class Callback>
  uint64_t start(Callback done, Milliseconds timeout = kForever) {
    return raw().start(handler_of(std::move(done)), timeout);
  }
  // The pump calls `on_reply` with the TypedReply of each result and error, until close(). If the
  // client accepts no further step, it calls `on_end`: with RAFTCS_ERR_CLOSED, or with
  // RAFTCS_ERR_BUSY, after which you can subscribe again.
  template <class Callback>
  void subscribe(Callback on_reply, std::function<void(const Error&)> on_end) & {
    raw().subscribe(std::make_shared<Raw::Subscriber>(
        Raw::Subscriber{handler_of(std::move(on_reply)), std::move(on_end)}));
  }

  // For any thread. It waits for a callback of subscribe() that runs on another thread.
  void close() {
    if (raw_ != nullptr) raw_->close();
  }

  // A loop ends when the watch is closed. It throws as next() does, and another loop continues.
  class Iterator {
   public:
    using value_type = Result;
    using difference_type = std::ptrdiff_t;

    const Result& operator*() const { return current().value(); }
    Iterator& operator++() {
      current();
      has_waited_ = false;
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !current(); }

   private:
    friend LiveQuery;
    explicit Iterator(LiveQuery& of) : query_(&of) {}

    // If ++ waited, std::views::take would wait for one more result, and lose it.
    const std::optional<Result>& current() const {
      if (has_waited_) return result_;
      try {
        result_.emplace(query_->next());
      } catch (const Error& error) {
        if (error.status() != RAFTCS_ERR_CANCELLED) throw;
        result_.reset();
      }
      has_waited_ = true;
      return result_;
    }

    LiveQuery* query_;
    mutable std::optional<Result> result_;
    mutable bool has_waited_ = false;
  };
  Iterator begin() { return Iterator(*this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  template <class>
  friend class Proxy;
  LiveQuery(Client& client, const std::string& service, std::string_view query,
            const raftcs_call_options_t& options)
      : raw_(std::make_shared<Raw>(client, service, query, options)) {}

  Raw& raw() const {
    if (raw_ == nullptr) throw std::logic_error("this LiveQuery was moved from; use its target");
    return *raw_;
  }
  // A std::function must be copyable, and the callback need not be.
  template <class Callback>
  static EventHandler handler_of(Callback callback) {
    return [shared = std::make_shared<Callback>(std::move(callback))](Event event) {
      (*shared)(TypedReply<Result>(std::move(event), true));
    };
  }

  std::shared_ptr<Raw> raw_;
};

}  // namespace raftcs

#endif
