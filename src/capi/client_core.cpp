// client_core.cpp: operations on their way in, events on their way out.
#include "capi/client_core.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <new>
#include <thread>
#include <utility>

#include "base/single_line.hpp"
#include "capi/guard.hpp"
#include "capi/lock_claim.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

int32_t public_kind(client::EventKind kind) {
  switch (kind) {
    case client::EventKind::reply:
      return RAFTCS_EVENT_REPLY;
    case client::EventKind::query_reply:
      return RAFTCS_EVENT_QUERY_REPLY;
    case client::EventKind::admin_reply:
      return RAFTCS_EVENT_ADMIN_REPLY;
    case client::EventKind::push:
      return RAFTCS_EVENT_SERVER_REQUEST;
    case client::EventKind::state:
      return RAFTCS_EVENT_CLIENT_STATE;
    case client::EventKind::session_lost:
      return RAFTCS_EVENT_SESSION_LOST;
    case client::EventKind::topology:
      return RAFTCS_EVENT_TOPOLOGY;
    case client::EventKind::closed:
      return RAFTCS_EVENT_CLOSED;
    case client::EventKind::pushes_gone:
      return RAFTCS_EVENT_REQUESTS_GONE;
  }
  return 0;
}

bool ends_operation(int32_t kind) {
  return kind == RAFTCS_EVENT_REPLY || kind == RAFTCS_EVENT_QUERY_REPLY ||
         kind == RAFTCS_EVENT_ADMIN_REPLY;
}

client::PushPosition position_of(const raftcs_event& push) {
  return {push.life, PushId(push.op_id)};
}

}  // namespace

// ---- Account ----------------------------------------------------------------------------

void Account::bind(std::weak_ptr<client::Runtime> runtime, client::SessionHandle session) {
  runtime_ = std::move(runtime);
  session_ = session;
}

bool Account::reserve(uint64_t limit) {
  if (untaken_.fetch_add(1, std::memory_order_relaxed) < limit) return true;
  release();
  return false;
}

// Changes the progress, and sends the acknowledgement that this makes due.
template <class F>
void Account::advance_pushes(F&& step) {
  std::unique_lock hold(lock_);
  std::forward<F>(step)();
  const std::optional<client::PushPosition> due = pushes_.take_due();
  hold.unlock();
  if (!due) return;
  if (auto runtime = runtime_.lock()) runtime->ack(session_, due->life, due->id);
}

void Account::taken(const raftcs_event* const* events, size_t count) {
  uint64_t operations = 0;
  for (const raftcs_event* const* e = events; e != events + count; ++e) {
    if ((*e)->kind == RAFTCS_EVENT_SERVER_REQUEST) push_taken(**e);
    if (ends_operation((*e)->kind)) ++operations;
  }
  if (operations > 0) release(operations);
}

void Account::push_taken(const raftcs_event& event) {
  advance_pushes([&] { pushes_.dequeue(position_of(event), event.data.size()); });
}

void Account::given(const raftcs_event* const* events, size_t count) {
  std::array<client::Taken, 64> replies;
  size_t known = 0;
  std::shared_ptr<client::Runtime> runtime;
  const auto tell = [&] {
    if (!runtime) runtime = runtime_.lock();
    if (runtime) runtime->taken(replies.data(), known);
    known = 0;
  };
  for (const raftcs_event* const* e = events; e != events + count; ++e) {
    if ((*e)->kind == RAFTCS_EVENT_SERVER_REQUEST) push_given(**e);
    if ((*e)->request == 0) continue;
    replies[known++] = {session_, (*e)->life, (*e)->request};
    if (known == replies.size()) tell();
  }
  if (known > 0) tell();
}

void Account::push_given(const raftcs_event& push) {
  if ((queue_flags_ & RAFTCS_QUEUE_BUFFERS_PUSHES) != 0) return;
  advance_pushes([&] {
    pushes_.give_to(position_of(push), std::this_thread::get_id());
    if (queue_flags_ != 0) pushes_.finish_before(position_of(push));
  });
}

void Account::hold(const raftcs_event& push) {
  const std::lock_guard hold(lock_);
  pushes_.hold(position_of(push));
}

void Account::release_push(const raftcs_event& push) {
  advance_pushes([&] { pushes_.release(position_of(push)); });
}

bool Account::asked() {
  bool awaits_request = false;
  advance_pushes([&] {
    pushes_.ask(std::this_thread::get_id());
    awaits_request = pushes_.awaits_request();
  });
  return awaits_request;
}

void Account::hold_push(PushId id) {
  const std::lock_guard hold(lock_);
  pushes_.hold(pushes_.at_most(id));
}

void Account::release_push(PushId id) {
  advance_pushes([&] { pushes_.release(pushes_.at_most(id)); });
}

void Account::set_current_push(PushId id) {
  advance_pushes([&] { id == PushId() ? pushes_.finish() : pushes_.give(pushes_.at_most(id)); });
}

void Account::close() {
  advance_pushes([&] { pushes_.close(); });
}

client::PushPosition Account::exported_push() {
  const std::lock_guard hold(lock_);
  return pushes_.exported();
}

void Account::ack(client::Runtime& runtime, PushId up_to) {
  std::unique_lock hold(lock_);
  const client::PushPosition push = pushes_.at_most(up_to);
  hold.unlock();
  if (push.life != 0) runtime.ack(session_, push.life, push.id);
}

// ---- operations ----------------------------------------------------------------------

ClientCore::ClientCore(std::shared_ptr<Queue> queue, uint64_t tag, const ClientLimits& limits,
                       PushAcks acks, std::unique_ptr<LocalReader> local)
    : queue_(std::move(queue)),
      tag_(tag),
      limits_(limits),
      account_(std::make_shared<Account>(acks, queue_ ? queue_->flags() : 0)),
      local_(std::move(local)) {}

void ClientCore::bind(const std::shared_ptr<client::Runtime>& runtime,
                      client::SessionHandle session) {
  session_ = session;
  runtime_ = runtime.get();
  account_->bind(runtime, session);
}

Bytes ClientCore::copy(const void* data, size_t size) {
  if (!client::PayloadCopies::are_worth_it(size, account_->untaken()))
    return Bytes::copy(data, size);
  std::lock_guard hold(payloads_lock_);
  return payloads_.copy(data, size);
}

raftcs_status_t ClientCore::open(client::Runtime& runtime) {
  std::lock_guard hold(gate_);
  if (closing_) return RAFTCS_ERR_CLOSED;
  raftcs_status_t lost = RAFTCS_OK;
  {
    std::lock_guard hold_state(lock_);
    if (opened_ && lost_ == RAFTCS_OK) return RAFTCS_OK;
    lost = std::exchange(lost_, RAFTCS_OK);  // a lost session is replaced by a new one (CLI-08)
  }
  try {
    runtime.open(session_);
  } catch (...) {  // out of memory: nothing was posted
    std::lock_guard hold_state(lock_);
    lost_ = lost;
    throw;
  }
  opened_ = true;
  return RAFTCS_OK;
}

raftcs_status_t ClientCore::resume(client::Runtime& runtime, const Bytes& token) {
  std::lock_guard hold(gate_);
  if (closing_) return RAFTCS_ERR_CLOSED;
  if (opened_) return RAFTCS_ERR_BAD_STATE;
  Status status = runtime.resume(session_, token);
  if (status.is_ok()) opened_ = true;
  if (status.is_ok()) declared_.never_resend_through(UINT64_MAX);
  return status.code();
}

// A client that resumes would take the refusal of a listed command for its outcome.
Result<Bytes> ClientCore::export_session(client::Runtime& runtime) {
  std::lock_guard hold(gate_);
  declared_.never_resend_through(next_op_id_ - 1);
  return runtime.export_session(session_, account_->exported_push());
}

bool ClientCore::cancel(client::Runtime& runtime, uint64_t op_id) {
  if (!declared_.is_idle()) {
    std::lock_guard hold(gate_);
    declared_.never_resend_through(std::min(op_id, next_op_id_ - 1));
  }
  return runtime.cancel(session_, op_id);
}

// Requires: gate_ is held.
raftcs_status_t ClientCore::admit(Call* call) {
  if (closing_) return RAFTCS_ERR_CLOSED;
  if (call->watch != nullptr)
    if (const raftcs_status_t bad = watches_.check_step(*call->watch)) return bad;
  if (!account_->reserve(limits_.outstanding_max)) return RAFTCS_ERR_BUSY;
  call->session = session_;
  call->op_id = next_op_id_++;
  return RAFTCS_OK;
}

raftcs_status_t ClientCore::post(client::Runtime& runtime, Call&& call, uint64_t* out_op_id,
                                 const Declared& declared, bool attends) {
  constexpr int64_t kAttendMs = 20;
  std::unique_lock hold(gate_);
  if (raftcs_status_t bad = admit(&call)) return bad;
  uint64_t op_id = call.op_id;
  try {
    watches_.began(call);
    declared_.begin(&call, declared);
    if (attends) has_queued_ = false;
    attends ? runtime.call_blocking(std::move(call)) : runtime.call(std::move(call));
  } catch (...) {  // out of memory: nothing was posted
    watches_.ended(op_id);
    declared_.forget(op_id);
    account_->release();
    throw;
  }
  if (out_op_id) *out_op_id = op_id;
  hold.unlock();
  if (attends) runtime.attend(has_queued_, sys::mono_in_ms(kAttendMs));
  return RAFTCS_OK;
}

raftcs_status_t ClientCore::post_and_wait(client::Runtime& runtime, Call&& call,
                                          raftcs_event** out_event, const Declared& declared) {
  Waiter waiter;
  {
    std::lock_guard hold(gate_);
    if (raftcs_status_t bad = admit(&call)) return bad;
    uint64_t op_id = call.op_id;
    try {
      {
        std::lock_guard hold_state(lock_);
        waiters_[op_id] = &waiter;
      }
      watches_.began(call);
      declared_.begin(&call, {declared.text, true});
      runtime.call_blocking(std::move(call));
    } catch (...) {  // out of memory: nothing was posted
      watches_.ended(op_id);
      declared_.forget(op_id);
      std::lock_guard hold_state(lock_);
      waiters_.erase(op_id);
      account_->release();
      throw;
    }
  }
  const auto sleep = [&] {
    std::unique_lock hold(lock_);
    waiter.done.wait(hold, [&] { return waiter.event != nullptr; });
  };
  runtime.wait(waiter.has_event, std::cref(sleep));
  *out_event = waiter.event.release();
  account_->taken(out_event, 1);
  account_->given(out_event, 1);
  return RAFTCS_OK;
}

bool ClientCore::needs_adapting(const Call& call, const Declared& declared, int32_t app_code,
                                std::string_view reply) {
  if (declared.text == nullptr) return false;
  std::unique_lock hold(gate_);
  const auto method = declared_.method_of(call, declared.text);
  hold.unlock();
  return method != nullptr && !DeclaredCalls::fits(*method, app_code, reply);
}

// It holds no event that could pile up, so it respects the limit of operations without counting.
std::unique_ptr<raftcs_event> ClientCore::query_here(client::Runtime& runtime, const Call& call,
                                                     const Declared& declared) {
  if (local_ == nullptr || account_->untaken() >= limits_.outstanding_max) return nullptr;
  std::optional<server::LocalAnswer> answer = local_->run(runtime, session_, call);
  if (!answer) return nullptr;
  if (answer->status == RAFTCS_OK &&
      needs_adapting(call, declared, answer->app_code, answer->data.view()))
    return nullptr;
  auto e = std::make_unique<raftcs_event>();
  e->kind = RAFTCS_EVENT_QUERY_REPLY;
  e->status = answer->status;
  e->outcome = answer->status == RAFTCS_OK ? RAFTCS_OUTCOME_APPLIED : RAFTCS_OUTCOME_NOT_APPLIED;
  e->app_code = answer->app_code;
  e->op_id = next_op_id_++;
  e->index = answer->index.value;
  if (answer->status != RAFTCS_OK) e->text = single_line(answer->data.str());
  e->data = std::move(answer->data);
  local_queries_.fetch_add(1, std::memory_order_relaxed);
  return e;
}

void ClientCore::post_detached(client::Runtime* runtime, Call&& call) {
  std::lock_guard hold(gate_);
  if (admit(&call) != RAFTCS_OK) return;
  const uint64_t op_id = call.op_id;
  try {
    {
      std::lock_guard hold_state(lock_);
      ++detached_;
      waiters_[op_id] = nullptr;
    }
    declared_.begin(&call, {});
    runtime->call(std::move(call));
  } catch (const std::bad_alloc&) {  // nothing was posted
    std::lock_guard hold_state(lock_);
    waiters_.erase(op_id);
    --detached_;
    account_->release();
  }
}

uint64_t ClientCore::add_watch(Watches::Open watch, DurationNs patience_ns) {
  std::lock_guard hold(gate_);
  return watches_.add(std::move(watch), patience_ns);
}

std::optional<Watches::Open> ClientCore::find_watch(uint64_t number) {
  std::lock_guard hold(gate_);
  const Watches::Open* found = watches_.find(number);
  return found != nullptr ? std::optional(*found) : std::nullopt;
}

void ClientCore::remove_watch(client::Runtime& runtime, uint64_t number) {
  std::lock_guard hold(gate_);
  const uint64_t op_id = watches_.remove(number);
  if (op_id != 0 && !closing_) runtime.cancel(session_, op_id);
}

void ClientCore::wait_for_detached(Mono deadline) {
  std::unique_lock hold(lock_);
  changed_.wait_for(hold, std::chrono::nanoseconds(deadline - sys::mono_now()),
                    [&] { return detached_ == 0; });
}

raftcs_status_t ClientCore::ack(client::Runtime& runtime, uint64_t id) {
  std::lock_guard hold(gate_);
  if (closing_) return RAFTCS_ERR_CLOSED;
  account_->ack(runtime, PushId(id));
  return RAFTCS_OK;
}

raftcs_status_t ClientCore::wait_connected(client::Runtime& runtime, int64_t timeout_ms) {
  {
    std::lock_guard hold(gate_);
    if (closing_) return RAFTCS_ERR_CLOSED;
    if (!opened_) return RAFTCS_ERR_BAD_STATE;
  }
  Mono deadline = Mono::never();
  if (timeout_ms >= 0) deadline = sys::mono_in_ms(timeout_ms);
  std::unique_lock hold(lock_);
  while (true) {
    if (state_ == client::SessionState::connected) return RAFTCS_OK;
    if (closed_) return RAFTCS_ERR_CLOSED;
    if (lost_ != RAFTCS_OK) return lost_;
    if (deadline == Mono::never()) {
      changed_.wait(hold);
      continue;
    }
    DurationNs left = deadline - sys::mono_now();
    if (left <= 0) {
      hold.unlock();
      const client::SessionInfo now = info(runtime);
      if (now.state == client::SessionState::connected) return RAFTCS_OK;
      return now.trouble != RAFTCS_OK ? now.trouble : RAFTCS_ERR_TIMED_OUT;
    }
    changed_.wait_for(hold, std::chrono::nanoseconds(left));
  }
}

void ClientCore::close(client::Runtime& runtime, bool keep) {
  LockClaim::release_all_of(*this);
  std::lock_guard hold(gate_);
  if (closing_) return;
  account_->close();
  std::unique_lock hold_state(lock_);
  const bool is_deferred = detached_ > 0;
  if (is_deferred) deferred_close_ = &runtime;
  keeps_session_ = keep;
  hold_state.unlock();
  if (!is_deferred) runtime.close(session_, keep);
  closing_ = true;  // if nothing was thrown
  if (local_) local_->close();
}

void ClientCore::wait_closed() {
  std::unique_lock hold(lock_);
  changed_.wait(hold, [&] { return closed_; });
}

void ClientCore::forget_when_closed(std::shared_ptr<client::Runtime> runtime) {
  {
    std::lock_guard hold(lock_);
    if (!closed_) {
      kept_runtime_ = std::move(runtime);
      return;
    }
  }
  runtime->forget(session_);
}

client::SessionInfo ClientCore::info(client::Runtime& runtime) {
  client::SessionInfo all = runtime.info(session_);
  const uint64_t local = local_queries_.load(std::memory_order_relaxed);
  all.submitted += local;
  all.completed += local;
  return all;
}

// ---- events --------------------------------------------------------------------------

std::unique_ptr<raftcs_event> ClientCore::receive(std::unique_ptr<raftcs_event> e,
                                                  client::Event&& event) {
  if (!declared_.is_idle() && continues_operation(&event)) return nullptr;
  if (event.kind == client::EventKind::query_reply && !watches_.is_idle()) {
    std::lock_guard hold(gate_);
    watches_.ended(event.op_id);
  }
  note(event);
  e->kind = public_kind(event.kind);
  e->status = event.status;
  e->outcome = event.outcome;
  e->app_code = event.app_code;
  e->retry_after_ms = event.retry_after_ms;
  e->life = event.life;
  e->request = event.request;
  e->op_id = event.op_id;
  e->index = event.index;
  e->data = std::move(event.data);
  if (!event.text.empty()) guard_void([&] { e->text = single_line(std::move(event.text)); });
  bool is_operation = ends_operation(e->kind);
  e->tag = is_operation ? event.tag : tag_;
  if (is_operation && give_to_waiter(e)) return nullptr;
  if (!queue_) {
    const raftcs_event* const nobodys = e.get();
    account_->taken(&nobodys, 1);
    account_->given(&nobodys, 1);
    if (e->kind == RAFTCS_EVENT_SERVER_REQUEST) account_->asked();
    return nullptr;
  }
  if (is_operation || e->kind == RAFTCS_EVENT_SERVER_REQUEST) e->origin = account_;
  has_queued_.store(true, std::memory_order_relaxed);
  return e;
}

bool ClientCore::continues_operation(client::Event* event) {
  std::lock_guard hold(gate_);
  if (event->kind == client::EventKind::session_lost)
    declared_.never_resend_through(next_op_id_ - 1);
  return ends_operation(public_kind(event->kind)) && !declared_.finish(event, *this);
}

// This and discard() require gate_.
bool ClientCore::send(const Call& call) {
  if (!closing_) runtime_->call(call);
  return !closing_;
}

void ClientCore::discard(const client::Event& reply) {
  const client::Taken taken{session_, reply.life, reply.request};
  if (reply.request != 0) runtime_->taken(&taken, 1);
}

// What wait_connected looks at.
void ClientCore::note(const client::Event& event) {
  if (event.kind != client::EventKind::state && event.kind != client::EventKind::session_lost)
    return;
  std::lock_guard hold(lock_);
  if (event.kind == client::EventKind::session_lost) {
    if (local_) local_->session_lost();
    lost_ = event.status;
    state_ = client::SessionState::disconnected;
  } else {
    state_ = static_cast<client::SessionState>(event.app_code);
    if (state_ != client::SessionState::disconnected) lost_ = RAFTCS_OK;
    if (local_ && state_ == client::SessionState::connected) local_->connected();
  }
  changed_.notify_all();
}

bool ClientCore::give_to_waiter(std::unique_ptr<raftcs_event>& event) {
  std::unique_lock hold(lock_);
  auto it = waiters_.find(event->op_id);
  if (it == waiters_.end()) return false;
  Waiter* waiter = it->second;
  waiters_.erase(it);
  if (waiter == nullptr) {
    client::Runtime* const closes = --detached_ == 0 ? deferred_close_ : nullptr;
    changed_.notify_all();
    hold.unlock();
    const raftcs_event* const dropped = event.get();
    account_->taken(&dropped, 1);
    account_->given(&dropped, 1);
    if (closes != nullptr) closes->close(session_, keeps_session_);
    return true;
  }
  waiter->event = std::move(event);
  waiter->has_event = true;
  waiter->done.notify_one();  // under the lock: the waiter ends as soon as it has it
  return true;
}

// One lock and one wake for each queue, however many clients and events there are. The only thing
// that may fail is to make an event; then it and those behind it stay.
void ClientCore::deliver(std::vector<client::Delivery>& deliveries) {
  Queue* first = nullptr;
  Queue** end = &first;
  auto d = deliveries.begin();
  for (; d != deliveries.end(); ++d) {
    std::unique_ptr<raftcs_event> event(new (std::nothrow) raftcs_event);
    if (!event) break;
    auto* core = static_cast<ClientCore*>(d->receiver.get());
    event = core->receive(std::move(event), std::move(d->event));
    if (!event) continue;
    Queue* queue = core->queue().get();
    if (queue->gathered.empty()) {
      *end = queue;
      end = &queue->gathered_next;
    }
    queue->gathered.add(std::move(event));
  }
  while (first) {
    Queue* queue = std::exchange(first, std::exchange(first->gathered_next, nullptr));
    queue->push(&queue->gathered);
  }
  // Only now: whoever waits for CLOSED finds the events in the queue.
  for (auto c = deliveries.begin(); c != d; ++c)
    if (c->event.kind == client::EventKind::closed)
      static_cast<ClientCore*>(c->receiver.get())->closed();
  deliveries.erase(deliveries.begin(), d);
}

void ClientCore::closed() {
  std::shared_ptr<client::Runtime> runtime;
  {
    std::lock_guard hold(lock_);
    closed_ = true;
    changed_.notify_all();
    runtime = kept_runtime_;  // its last holder may be the core, which ends later
  }
  if (runtime) runtime->forget(session_);
}

}  // namespace raftcs::capi
