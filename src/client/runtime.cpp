// runtime.cpp: the client's event loop, and who starts and stops it.
//
// Locks, in this order where two are held: turn, engine, inbox. `turn_lock_` guards the sockets;
// the thread releases it only while it stands by (standby.hpp). `engine_lock_` guards the engine
// and its calls and receivers, `inbox_lock_` the calls waiting for it and whether the loop sleeps.
//
// Memory may run out in the middle of a turn. Then whatever was under way to or from the servers is
// lost, as with its connection; calls and events are not (call_runner.hpp), and the turn is taken
// again.
#include "client/runtime.hpp"

#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <mutex>
#include <new>
#include <optional>
#include <thread>
#include <utility>

#include "client/call_runner.hpp"
#include "client/send_batching.hpp"
#include "client/standby.hpp"
#include "net/client_links.hpp"
#include "net/poller.hpp"
#include "sys/clock.hpp"
#include "sys/process_id.hpp"
#include "sys/random.hpp"
#include "sys/signals.hpp"

namespace raftcs::client {
namespace {

constexpr uint64_t kFrameBytesMax = uint64_t{1} << 30;  // servers say less in their welcome
constexpr DurationNs kMemoryWaitNs = kNsPerMs;  // before memory is asked for again

// What a thread of the program does between two visits to its queue.
enum class Pump : uint8_t { idle, runs_callbacks, has_unsent_queries };
thread_local Pump this_pump = Pump::idle;

// The thread's part. The thread holds a share, so that it may outlive the last Runtime when
// that one is let go on the thread itself.
class Loop : public std::enable_shared_from_this<Loop> {
 public:
  Loop(std::unique_ptr<net::ClientLinks> links, const std::array<uint64_t, 4>& seed,
       Deliver deliver)
      : links_(std::move(links)), calls_(seed), deliver_(deliver) {}

  Status start() {
    const sys::BlockedSignals blocked;
    Status status;
    try {
      thread_ = std::thread([self = shared_from_this()] { self->run(); });
      pthread_setname_np(thread_.native_handle(), "rcs-client");
    } catch (const std::system_error&) {
      status = {RAFTCS_ERR_RESOURCE_LIMIT, "the client thread cannot be started"};
    }
    return status;
  }

  void stop() {
    {
      std::lock_guard hold(inbox_lock_);
      stopping_ = true;
      wake_locked();
    }
    if (!thread_.joinable()) return;
    if (thread_.get_id() == std::this_thread::get_id()) {
      thread_.detach();
    } else {
      thread_.join();
    }
  }

  void post(QueuedCall&& call) {
    std::unique_lock hold(inbox_lock_);
    const bool may_wait = this_pump != Pump::idle && call.is_query();
    enqueue(std::move(call));
    if (!may_wait) query_returns_.hurry();
    if (may_wait && !has_enough_calls()) this_pump = Pump::has_unsent_queries;
    if (!has_enough_calls() || !std::exchange(sleeping_, false)) return;
    const auto self = shared_from_this();  // whoever gets the reply may destroy the client
    hold.unlock();  // first, because the woken thread often preempts this one and needs the lock
    links_->wake();
  }

  void send_queries() {
    std::unique_lock hold(inbox_lock_);
    query_returns_.hurry();
    if (!has_enough_calls() || !std::exchange(sleeping_, false)) return;
    hold.unlock();
    links_->wake();
  }

  void post_blocking(QueuedCall&& call) {
    std::lock_guard hold(inbox_lock_);
    enqueue(std::move(call));
    query_returns_.hurry();
    if (++blocked_callers_ == 1)
      lone_caller_ = std::this_thread::get_id();
    else
      wake_for_calls();
  }

  void wait(const std::atomic<bool>& is_done, const std::function<void()>& sleep) {
    if (lone_caller_ == std::this_thread::get_id()) run_as_caller(is_done);
    sleep();
    --blocked_callers_;
  }

  void attend(const std::atomic<bool>& is_done, Mono until) {
    if (lone_caller_ == std::this_thread::get_id()) run_as_caller(is_done, until);
    --blocked_callers_;
  }

  SessionHandle add(const SessionOptions& options, std::shared_ptr<Receiver> receiver) {
    std::lock_guard hold(engine_lock_);
    return calls_.add(options, std::move(receiver));
  }

  // Runs `f(engine, now)` after all calls posted before.
  template <class F>
  auto with_engine(F&& f) {
    std::lock_guard hold(engine_lock_);
    struct AskForTurn {
      Loop& loop;
      ~AskForTurn() { loop.ask_for_turn(); }
    } ask_for_turn{*this};
    Mono now = sys::mono_now();
    drain_inbox(now);
    return f(calls_.engine(), now);
  }

  // Without memory for the inbox it runs at once, after all that was posted before.
  void post_or_run(QueuedCall&& call) {
    try {
      post(std::move(call));
    } catch (const std::bad_alloc&) {
      with_engine([&](Engine&, Mono now) {
        calls_.run_one(call, now);
        return 0;
      });
    }
  }

  void taken(const Taken* replies, size_t count) {
    try {
      std::lock_guard hold(inbox_lock_);
      taken_.insert(taken_.end(), replies, replies + count);
    } catch (const std::bad_alloc&) {
      with_engine([&](Engine&, Mono) {
        tell_taken(replies, count);
        return 0;
      });
    }
  }

  // No call of a closed session is waiting that would do anything; so this needs no memory.
  void forget(SessionHandle session) {
    std::lock_guard hold(engine_lock_);
    calls_.engine().forget(session);
  }

 private:
  // These three require inbox_lock_.
  void enqueue(QueuedCall&& call) {
    inbox_.push_back(std::move(call));
    if (!inbox_.back().is_command()) returns_.hurry();
    lone_caller_ = std::thread::id();
  }
  bool has_enough_calls() const {
    return returns_.are_enough(inbox_.size()) && query_returns_.are_enough(inbox_.size());
  }
  void wake_for_calls() {
    if (has_enough_calls()) wake_locked();
  }

  void run_as_caller(const std::atomic<bool>& is_done, Mono limit = Mono::never()) {
    const pid_t pid = sys::process_id();  // a signal handler may fork
    // Handlers run only during the sleep: one that calls exit() would wait for the iteration.
    const sys::BlockedSignals blocked;
    caller_poller_.clear();
    while (const std::optional<Mono> until = turn_as_caller(is_done)) {
      caller_poller_.wait(std::min(*until, limit), &blocked.previous());
      if (is_done || pid != sys::process_id()) return;
      if (limit != Mono::never() && sys::mono_now() >= limit) return links_->wake();
    }
  }

  // Returns how long to sleep on caller_poller_, or nullopt if the loop is the thread's again.
  std::optional<Mono> turn_as_caller(const std::atomic<bool>& is_done) {
    const std::unique_lock turn_hold(turn_lock_, std::try_to_lock);
    const bool has_turn = turn_hold && standby_.take_over();
    {
      std::lock_guard hold(inbox_lock_);
      if (!has_turn) {
        wake_for_calls();
        return std::nullopt;
      }
      sleeping_ = false;
    }
    std::swap(poller_, caller_poller_);
    has_slept_ = true;
    spin();
    if (falling_asleep()) {
      if (is_done && standby_.give_back(poller_, wake_at())) return std::nullopt;
      if (!is_done && standby_.watch(poller_, &caller_poller_)) return wake_at();
    }
    links_->wake();
    return std::nullopt;
  }

  void ask_for_turn() {
    std::lock_guard hold(inbox_lock_);
    has_effects_ = true;
    wake_locked();
  }

  // Requires: inbox_lock_.
  void wake_locked() {
    if (std::exchange(sleeping_, false)) links_->wake();
  }

  // The runtime's thread. All that follows requires turn_lock_.
  void run() {
    std::unique_lock turn_hold(turn_lock_);
    net::Poller sleeper;
    for (bool goes_on = true; goes_on;) {
      spin();
      has_slept_ = falling_asleep();
      const Mono until = wake_at();
      if (has_slept_ && lone_caller_ != std::thread::id() &&
          standby_.begin(poller_, until, &sleeper)) {
        turn_hold.unlock();
        sleeper.wait(until);
        turn_hold.lock();
        standby_.end();
        has_slept_ = false;
      } else if (has_slept_) {
        poller_.wait(until);
      }
      std::lock_guard hold(inbox_lock_);
      sleeping_ = false;
      goes_on = !stopping_;
    }
  }

  Mono wake_at() const { return std::min(deadline_, links_->due()); }

  // What was to be sent when memory ran out is lost, as with a connection,
  // and comes again like that: all connections are taken for lost.
  void spin() {
    try {
      if (links_lost_) {
        inputs_.clear();
        links_->abandon(&inputs_);
        links_lost_ = false;
      }
      one_turn();
    } catch (const std::bad_alloc&) {
      links_lost_ = true;
      wait_for_memory();
    }
  }

  void wait_for_memory() {
    ask_for_turn();
    std::this_thread::sleep_for(std::chrono::nanoseconds(kMemoryWaitNs));
  }

  // What came in, what goes out, events.
  void one_turn() {
    links_->collect(&inputs_, has_slept_ ? &poller_ : nullptr);
    deadline_ = turn(inputs_);
    for (const net::LinkInput& in : inputs_)
      if (in.down) links_->close(in.link);  // the engine has let go of it: so do its sockets
    inputs_.clear();
    if (!deliveries_.empty()) deliver_(deliveries_);
    if (!deliveries_.empty()) wait_for_memory();
    inputs_.insert(inputs_.end(), down_.begin(), down_.end());
    down_.clear();
  }

  // Requires: inbox_lock_.
  bool has_work() const { return has_enough_calls() || has_effects_ || stopping_; }

  // False: there is something to do already.
  bool falling_asleep() {
    try {
      poller_.clear();
      if (!links_->drained()) links_->collect(&inputs_, &poller_);
      if (!inputs_.empty() || !links_->drained()) return false;
      links_->watch(&poller_);
    } catch (const std::bad_alloc&) {
      links_lost_ = true;
      wait_for_memory();
      return false;
    }
    std::lock_guard hold(inbox_lock_);
    if (has_work()) return false;
    deadline_ = std::min({deadline_, returns_.due(), query_returns_.due()});
    sleeping_ = true;
    return true;
  }

  Mono turn(const std::vector<net::LinkInput>& inputs) {
    Effects effects;
    {
      std::lock_guard hold(engine_lock_);
      calls_.address(&deliveries_);  // left by a turn that memory ran out in
      Mono now = sys::mono_now();
      drain_inbox(now);
      for (const net::LinkInput& in : inputs) {
        if (!in.trouble.empty()) calls_.engine().link_trouble(in.link, in.trouble, in.cause);
        if (in.is_refused) calls_.engine().link_refused(in.link);
        if (in.down) calls_.engine().link_down(in.link, now);
        if (in.has_frame()) calls_.engine().receive(in.link, in.frame, now);
      }
      if (calls_.engine().next_deadline() <= now) {
        std::vector<std::pair<LinkId, Mono>> handshakes;
        links_->find_handshakes(&handshakes);
        for (const auto& [link, at] : handshakes) calls_.engine().handshake_progressed(link, at);
        links_->find_moving(&moving_);
        for (LinkId link : std::exchange(moving_, {})) calls_.engine().link_moves(link, now);
        calls_.engine().tick(now);
      }
      effects = calls_.engine().take_effects(now);
      expect_returns(effects.events, now);
      calls_.collect(&effects.events);
      calls_.address(&deliveries_);
    }
    carry_out(effects);
    std::lock_guard hold(engine_lock_);
    return calls_.engine().next_deadline();
  }

  void expect_returns(const std::vector<Event>& events, Mono now) {
    const auto replies = std::ranges::count(events, EventKind::reply, &Event::kind);
    const auto results = std::ranges::count(events, EventKind::query_reply, &Event::kind);
    std::lock_guard hold(inbox_lock_);
    returns_.answered(static_cast<size_t>(replies), now);
    if (inbox_.empty()) query_returns_.answered(static_cast<size_t>(results), now);
  }

  void carry_out(const Effects& effects) {
    for (const Effects::Open& open : effects.open) {
      if (!links_->open(open.link, open.endpoint, open.credentials)) mark_down(open.link);
    }
    for (const Effects::Send& send : effects.send) {
      if (!links_->send(send.link, send.frame)) mark_down(send.link);
    }
    for (LinkId link : effects.close) links_->close(link);
  }

  // The engine hears of it at the next turn, as of any other lost link.
  void mark_down(LinkId link) { down_.push_back({link, true, {}, {}}); }

  // Requires: engine_lock_ is held. What is left when this throws comes first the next time.
  void drain_inbox(Mono now) {
    calls_.run(now);
    {
      std::lock_guard hold(inbox_lock_);
      returns_.taken(inbox_.size(), now);
      query_returns_.taken(inbox_.size(), now);
      calls_.take(&inbox_);
      taken_.swap(taken_now_);
      has_effects_ = false;
    }
    tell_taken(taken_now_.data(), taken_now_.size());
    taken_now_.clear();
    calls_.run(now);
  }

  // Requires: engine_lock_ is held. Needs no memory.
  void tell_taken(const Taken* replies, size_t count) {
    for (const Taken* t = replies; t != replies + count; ++t)
      calls_.engine().taken(t->session, t->life, t->request);
  }

  std::mutex turn_lock_;
  std::unique_ptr<net::ClientLinks> links_;  // turn_lock_'s, but wake(), as are these:
  std::vector<net::LinkInput> inputs_, down_;
  std::vector<LinkId> moving_;
  bool links_lost_ = false;  // all of them are to be given up
  std::vector<Delivery> deliveries_;
  Mono deadline_;
  net::Poller poller_;
  bool has_slept_ = false;  // then the poller knows which links have news
  Standby standby_;
  std::atomic<size_t> blocked_callers_{0};
  std::atomic<std::thread::id> lone_caller_{};  // made the last call, as the only blocking one
  net::Poller caller_poller_;                   // the lone caller's
  std::mutex engine_lock_;
  CallRunner calls_;
  std::mutex inbox_lock_;
  std::vector<QueuedCall> inbox_;
  Returns returns_, query_returns_;
  std::vector<Taken> taken_;
  std::vector<Taken> taken_now_;  // engine_lock_'s; empty outside of drain_inbox
  bool sleeping_ = false;
  bool stopping_ = false;
  bool has_effects_ = false;  // a call with an answer left work for the thread
  Deliver deliver_;
  std::thread thread_;
};

// Counts holders; replaced as a whole in a forked child, where the old locks mean nothing.
struct Registry {
  explicit Registry(pid_t p) : pid(p) {}
  const pid_t pid;
  std::mutex lock;
  size_t holders = 0;
  std::shared_ptr<Loop> loop;
};

Registry& registry() {
  static std::atomic<Registry*> current{nullptr};
  pid_t pid = sys::process_id();
  Registry* r = current.load(std::memory_order_acquire);
  if (r && r->pid == pid) return *r;
  Registry* fresh = new Registry(pid);  // one per process, never freed
  while (!current.compare_exchange_strong(r, fresh, std::memory_order_acq_rel)) {
    if (r && r->pid == pid) {
      delete fresh;
      return *r;
    }
  }
  return *fresh;
}

class Holder final : public Runtime {
 public:
  Holder(Registry& owner, std::shared_ptr<Loop> loop) : owner_(owner), loop_(std::move(loop)) {}
  ~Holder() override {
    if (owner_.pid != sys::process_id()) {  // in a forked child: the thread is not here
      new std::shared_ptr<Loop>(std::move(loop_));
      return;
    }
    std::lock_guard hold(owner_.lock);
    if (--owner_.holders > 0) return;
    owner_.loop.reset();
    loop_->stop();
  }

  SessionHandle add(const SessionOptions& options, std::shared_ptr<Receiver> receiver) override {
    return loop_->add(options, std::move(receiver));
  }
  void open(SessionHandle session) override { post(QueuedCall::Kind::open, session); }
  void call(Engine::Call call) override { post(QueuedCall::Kind::call, std::move(call)); }
  void call_blocking(Engine::Call call) override {
    QueuedCall c;
    c.kind = QueuedCall::Kind::call;
    c.call = std::move(call);
    loop_->post_blocking(std::move(c));
  }
  void wait(const std::atomic<bool>& is_done, const std::function<void()>& sleep) override {
    loop_->wait(is_done, sleep);
  }
  void attend(const std::atomic<bool>& is_done, Mono until) override {
    loop_->attend(is_done, until);
  }
  void ack(SessionHandle session, uint32_t life, PushId up_to) override {
    QueuedCall c;
    c.kind = QueuedCall::Kind::ack;
    c.call.session = session;
    c.life = life;
    c.up_to = up_to;
    loop_->post_or_run(std::move(c));
  }
  void taken(const Taken* replies, size_t count) override { loop_->taken(replies, count); }
  void close(SessionHandle session, bool keep) override {
    QueuedCall c;
    c.kind = QueuedCall::Kind::close;
    c.call.session = session;
    c.keep = keep;
    loop_->post_or_run(std::move(c));
  }

  Status resume(SessionHandle session, const Bytes& token) override {
    return loop_->with_engine([&](Engine& e, Mono now) { return e.resume(session, token, now); });
  }
  bool cancel(SessionHandle session, uint64_t op_id) override {
    return loop_->with_engine([&](Engine& e, Mono now) { return e.cancel(session, op_id, now); });
  }
  SessionInfo info(SessionHandle session) override {
    return loop_->with_engine([&](Engine& e, Mono) { return e.info(session); });
  }
  Result<Bytes> export_session(SessionHandle session, PushPosition taken) override {
    return loop_->with_engine([&](Engine& e, Mono) {
      e.count_pushes_as_taken(session, taken.life, taken.id);
      return e.export_session(session);
    });
  }
  void forget(SessionHandle session) override { loop_->forget(session); }

 private:
  void post(QueuedCall::Kind kind, SessionHandle session) {
    QueuedCall c;
    c.kind = kind;
    c.call.session = session;
    loop_->post(std::move(c));
  }
  void post(QueuedCall::Kind kind, Engine::Call&& call) {
    QueuedCall c;
    c.kind = kind;
    c.call = std::move(call);
    loop_->post(std::move(c));
  }

  Registry& owner_;
  std::shared_ptr<Loop> loop_;
};

}  // namespace

void Runtime::callbacks_begin() {
  if (this_pump == Pump::idle) this_pump = Pump::runs_callbacks;
}

void Runtime::callbacks_end() {
  if (std::exchange(this_pump, Pump::idle) != Pump::has_unsent_queries) return;
  Registry& r = registry();
  std::unique_lock hold(r.lock, std::try_to_lock);  // its holder may be joining this thread
  if (!hold) return;                                // the queries leave when their wait times out
  const std::shared_ptr<Loop> loop = r.loop;
  hold.unlock();
  if (loop) loop->send_queries();
}

Result<std::shared_ptr<Runtime>> Runtime::acquire(Deliver deliver) {
  Registry& r = registry();
  std::lock_guard hold(r.lock);
  if (!r.loop) {
    RCS_ASSIGN(links, net::ClientLinks::create(kFrameBytesMax));
    std::array<uint64_t, 4> seed;
    for (uint64_t& word : seed) word = sys::os_random().next_u64();
    auto loop = std::make_shared<Loop>(std::move(links), seed, deliver);
    RCS_TRY(loop->start());
    r.loop = std::move(loop);
  }
  ++r.holders;
  return std::shared_ptr<Runtime>(std::make_shared<Holder>(r, r.loop));
}

}  // namespace raftcs::client
