// client_core.hpp: what lives behind a client handle.
//
// The core receives the events of its session on the runtime's thread and sorts them: to
// a thread that waits for just this one, or to the queue. It is shared by the handle and the
// runtime and ends when both have let go; the runtime does after the CLOSED event.
//
// What must hold
//  - An operation counts as outstanding from submit until its event is taken, not until it
//    is there: that bounds the queue however slowly it is emptied.
//  - An exported session names it until the program has been given the event, if it may have been
//    applied.
//  - A push that nobody reads is not acknowledged (push_progress.hpp), so a client that does not
//    empty its queue is not sent more than one window.
//  - Nothing is posted after close: `gate_` orders submits against it.
//
// Threads: [any], each function as said.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <unordered_map>

#include "capi/client_local.hpp"
#include "capi/declared_calls.hpp"
#include "capi/event.hpp"
#include "capi/push_progress.hpp"
#include "capi/queue.hpp"
#include "capi/watches.hpp"
#include "client/payload_copies.hpp"
#include "client/runtime.hpp"
#include "config/settings.hpp"

namespace raftcs::capi {

// What events keep of their client: the count of untaken operations and the way to acknowledge.
// The caller acknowledges by number, and the numbers begin anew with each session of the client. So
// an acknowledgement is one of the session whose request was taken last, up to that request.
class Account final : public Origin {
 public:
  Account(PushAcks acks, uint32_t queue_flags) : queue_flags_(queue_flags), pushes_(acks) {}
  void bind(std::weak_ptr<client::Runtime> runtime, client::SessionHandle session);
  bool reserve(uint64_t limit);  // one more operation, unless there are `limit` already
  uint64_t untaken() const { return untaken_.load(std::memory_order_relaxed); }
  void release(uint64_t operations = 1) {
    untaken_.fetch_sub(operations, std::memory_order_relaxed);
  }
  void taken(const raftcs_event* const* events, size_t count) override;
  void given(const raftcs_event* const* events, size_t count) override;
  void hold(const raftcs_event& push) override;
  void release_push(const raftcs_event& push) override;
  bool asked() override;
  void ack(client::Runtime& runtime, PushId up_to);
  void set_current_push(PushId id);
  void hold_push(PushId id);
  void release_push(PushId id);
  void close();
  client::PushPosition exported_push();

 private:
  void push_taken(const raftcs_event& event);
  void push_given(const raftcs_event& push);
  template <class F>
  void advance_pushes(F&& step);

  const uint32_t queue_flags_;
  std::atomic<uint64_t> untaken_{0};
  std::weak_ptr<client::Runtime> runtime_;
  client::SessionHandle session_ = 0;
  std::mutex lock_;
  PushProgress pushes_;
};

struct ClientLimits {
  uint64_t outstanding_max = 0;
  uint64_t payload_bytes_max = 0;
  int64_t timeout_ms = 0;  // of calls that do not say; <= 0: none
};

using Call = client::Engine::Call;

class ClientCore final : public client::Receiver, private DeclaredCalls::Sender {
 public:
  ClientCore(std::shared_ptr<Queue> queue, uint64_t tag, const ClientLimits& limits, PushAcks acks,
             std::unique_ptr<LocalReader> local = nullptr);

  const ClientLimits& limits() const { return limits_; }
  bool has_queue() const { return queue_ != nullptr; }
  void bind(const std::shared_ptr<client::Runtime>& runtime, client::SessionHandle session);
  Bytes copy(const void* data, size_t size);  // a caller's payload

  raftcs_status_t open(client::Runtime& runtime);
  raftcs_status_t resume(client::Runtime& runtime, const Bytes& token);
  Result<Bytes> export_session(client::Runtime& runtime);
  bool cancel(client::Runtime& runtime, uint64_t op_id);
  raftcs_status_t post(client::Runtime& runtime, Call&& call, uint64_t* out_op_id,
                       const Declared& declared = {}, bool attends = false);
  // Waits for the operation's own event.
  raftcs_status_t post_and_wait(client::Runtime& runtime, Call&& call, raftcs_event** out_event,
                                const Declared& declared = {});
  // Runs the query on this thread. Null: that is not possible, and it has to be posted.
  std::unique_ptr<raftcs_event> query_here(client::Runtime& runtime, const Call& call,
                                           const Declared& declared);
  // Drops the operation's event. close() lets the operation finish first, so it needs a deadline.
  // Does nothing after close(), when `runtime` may be gone.
  void post_detached(client::Runtime* runtime, Call&& call);
  uint64_t add_watch(Watches::Open watch, DurationNs patience_ns);
  std::optional<Watches::Open> find_watch(uint64_t number);
  void remove_watch(client::Runtime& runtime, uint64_t number);
  void wait_for_detached(Mono deadline);
  raftcs_status_t ack(client::Runtime& runtime, uint64_t id);
  void set_current_push(PushId id) { account_->set_current_push(id); }
  void hold_push(PushId id) { account_->hold_push(id); }
  void release_push(PushId id) { account_->release_push(id); }
  raftcs_status_t wait_connected(client::Runtime& runtime, int64_t timeout_ms);
  void close(client::Runtime& runtime, bool keep);
  void wait_closed();
  // The runtime stays until CLOSED, without anybody waiting for it; then it forgets the session.
  void forget_when_closed(std::shared_ptr<client::Runtime> runtime);
  client::SessionInfo info(client::Runtime& runtime);
  client::SessionHandle session() const { return session_; }

  // [rcs-client] Fills the event and gives it back for the queue; null when it went elsewhere.
  std::unique_ptr<raftcs_event> receive(std::unique_ptr<raftcs_event> e, client::Event&& event);
  const std::shared_ptr<Queue>& queue() const { return queue_; }

  static void deliver(std::vector<client::Delivery>& deliveries);

 private:
  struct Waiter {
    std::condition_variable done;
    std::unique_ptr<raftcs_event> event;
    std::atomic<bool> has_event{false};
  };

  raftcs_status_t admit(Call* call);
  bool needs_adapting(const Call& call, const Declared& declared, int32_t app_code,
                      std::string_view reply);
  bool continues_operation(client::Event* event);
  bool send(const Call& call) override;
  void discard(const client::Event& reply) override;
  void note(const client::Event& event);
  void closed();
  bool give_to_waiter(std::unique_ptr<raftcs_event>& event);

  const std::shared_ptr<Queue> queue_;  // null: waiting calls only
  const uint64_t tag_;
  const ClientLimits limits_;
  const std::shared_ptr<Account> account_;
  const std::unique_ptr<LocalReader> local_;  // null unless this is a local client
  std::atomic<uint64_t> local_queries_{0};
  std::atomic<bool> has_queued_{false};  // an event, since the last attended call began
  client::SessionHandle session_ = 0;

  std::mutex payloads_lock_;
  client::PayloadCopies payloads_;

  std::mutex gate_;  // orders open, resume, submit and close
  bool opened_ = false;
  bool closing_ = false;
  std::atomic<uint64_t> next_op_id_{1};
  DeclaredCalls declared_{limits_.payload_bytes_max};
  Watches watches_;
  client::Runtime* runtime_ = nullptr;  // valid until `closing_`

  std::mutex lock_;  // what receive() changes and others wait for
  std::condition_variable changed_;
  client::SessionState state_ = client::SessionState::disconnected;
  raftcs_status_t lost_ = RAFTCS_OK;
  bool closed_ = false;
  std::unordered_map<uint64_t, Waiter*> waiters_;  // null: the operation is detached
  size_t detached_ = 0;
  client::Runtime* deferred_close_ = nullptr;  // close() waits for the detached operations
  bool keeps_session_ = false;
  std::shared_ptr<client::Runtime> kept_runtime_;
};

// Checks the arguments of raftcs_client_query. The payload is still the caller's.
raftcs_status_t check_query(ClientCore& core, const char* service, const void* query, size_t len,
                            const raftcs_call_options_t* options, Call* out, Declared* declared);

}  // namespace raftcs::capi

struct raftcs_client : raftcs::capi::Handle<0x746e696c63736372> {  // "rcsclint"
  std::shared_ptr<raftcs::client::Runtime> runtime;
  std::shared_ptr<raftcs::capi::ClientCore> core;
  raftcs::config::Config settings;  // that it was made with
  std::shared_ptr<raftcs::client::SessionUse> use;
  raftcs::client::SessionUse::Level replaceable_up_to = raftcs::client::SessionUse::Level::none;
};
