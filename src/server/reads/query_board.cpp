// query_board.cpp: see query_board.hpp.
#include "server/reads/query_board.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "sys/callback_thread.hpp"
#include "sys/clock.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/worker/caller_code.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kPinnedAfterReadNs = 100 * kNsPerMs;
constexpr size_t kLocalFailuresMax = 64;  // between two iterations; the log drops repeats anyway

LocalAnswer local_failure(raftcs_status_t status, const std::string& reason) {
  return {status, 0, Bytes::copy(reason)};
}

}  // namespace

// Releases the lock for a scope, and counts the thread meanwhile, so that close() can wait for it.
class QueryBoard::Unlocked {
 public:
  Unlocked(QueryBoard& board, Lock& lock, size_t& threads)
      : board_(board), lock_(lock), threads_(threads) {
    ++threads_;
    lock_.unlock();
  }
  ~Unlocked() {
    lock_.lock();
    if (--threads_ == 0 && board_.is_closed_) board_.changed_.notify_all();
  }
  Unlocked(const Unlocked&) = delete;
  Unlocked& operator=(const Unlocked&) = delete;

 private:
  QueryBoard& board_;
  Lock& lock_;
  size_t& threads_;
};

// Lists a query's lease on the board, so that a method that hangs does not keep its pin. It is
// created and destroyed under the lock.
class QueryBoard::RunningQuery {
 public:
  RunningQuery(QueryBoard& board, tables::Pinned pinned, Mono deadline)
      : board_(board), lease_(std::move(pinned)), deadline_(deadline) {
    board_.running_.push_back(this);
  }
  ~RunningQuery() { std::erase(board_.running_, this); }
  RunningQuery(const RunningQuery&) = delete;
  RunningQuery& operator=(const RunningQuery&) = delete;

  tables::Lease& lease() { return lease_; }
  void revoke_if_overdue(Mono now) {
    if (now >= deadline_) lease_.revoke();
  }

 private:
  QueryBoard& board_;
  tables::Lease lease_;
  const Mono deadline_;
};

QueryBoard::QueryBoard(const Options& options, Host host)
    : payload_bytes_max_(options.payload_bytes_max),
      patience_ns_(options.election_timeout_ns),
      host_(std::move(host)) {}

// --- the event loop -----------------------------------------------------------------------------

std::optional<LocalNews> QueryBoard::take_news(Mono now) {
  if (!has_news_ && now < next()) return std::nullopt;
  const Lock lock(mutex_);
  barriers_.ask(now, &tickets_, &news_);
  has_news_ = false;
  return std::exchange(news_, {});
}

bool QueryBoard::publish(const std::function<void(LocalView* view)>& update) {
  const Lock lock(mutex_);
  if (!running_.empty()) {
    const Mono now = sys::mono_now();
    for (RunningQuery* query : running_) query->revoke_if_overdue(now);
  }
  const std::pair before(view_.granted, view_.refused);
  update(&view_);
  published_.notify_all();
  if (barriers_.is_waiting()) {
    barriers_.step(view_, sys::mono_now(), sys::boot_now());
    next_ = barriers_.next();
  }
  return before != std::pair(view_.granted, view_.refused) || barriers_.has_ended();
}

void QueryBoard::end_waits() {
  Lock lock(mutex_);
  report_barriers(lock);
  lock.unlock();
  changed_.notify_all();
}

void QueryBoard::report_barriers(Lock& lock) {
  if (!barriers_.has_ended()) return;
  const std::vector<ReadBarriers::Ended> ended = barriers_.take_ended();
  const Unlocked unlocked(*this, lock, in_host_);
  for (const ReadBarriers::Ended& each : ended) each.done(each.status, each.index);
}

void QueryBoard::unpin(ServiceNum service, Mono now) {
  const Lock lock(mutex_);
  const auto found = view_.services.find(service);
  if (found != view_.services.end() && now >= pinned_until_) found->second.tables.reset();
}

void QueryBoard::close() {
  Lock lock(mutex_);
  is_closed_ = true;
  view_.services.clear();
  view_.direct = {};
  view_.direct.status = RAFTCS_ERR_CLOSED;
  barriers_.close();
  report_barriers(lock);
  changed_.notify_all();
  changed_.wait(lock, [this] { return in_host_ == 0; });
  changed_.wait_for(lock, std::chrono::nanoseconds(methods_until_ - sys::mono_now()),
                    [this] { return in_methods_ == 0; });
}

// --- callers ------------------------------------------------------------------------------------

const LocalView::Service* QueryBoard::find(std::string_view service) const {
  const auto number = view_.numbers.find(service);
  if (number == view_.numbers.end()) return nullptr;
  const auto found = view_.services.find(number->second);
  return found == view_.services.end() ? nullptr : &found->second;
}

bool QueryBoard::offers(std::string_view service) {
  const Lock lock(mutex_);
  return find(service) != nullptr;
}

SessionNum QueryBoard::session_of(const Uuid& id) {
  Lock lock(mutex_);
  if (is_closed_) return {};
  const Unlocked unlocked(*this, lock, in_host_);
  return host_.session_of(id);
}

void QueryBoard::interrupt() {
  Lock{mutex_}.unlock();  // a caller that has just checked its condition is asleep after this
  changed_.notify_all();
}

// Null if the query must go the usual way. `grant` stays null without keys.
const LocalView::Service* QueryBoard::admit(const LocalQuery& query,
                                            const config::Grant** grant) const {
  if (view_.is_serving && !query.session) return nullptr;
  if (view_.access != nullptr) {
    const auto found = view_.access->find(query.key);
    if (found == view_.access->end() || !found->second.has(config::Role::read, query.service))
      return nullptr;
    if (found->second.has(config::Role::vouch)) return nullptr;  // the event loop checks its user
    *grant = &found->second;
  }
  return find(query.service);
}

bool QueryBoard::is_fresh_enough(const LocalQuery& query) const {
  const ReadBounds& bounds = query.bounds;
  if (bounds.max_age_ns == 0 && !bounds.min_index) return query.is_stale;
  const Mono clock = bounds.max_age_ns == 0 ? Mono() : sys::boot_now();
  return bounds.are_met(view_.applied, view_.fresh_as_of, clock);
}

bool QueryBoard::is_covered_by_lease(const LocalQuery& query) const {
  return view_.linearizable_until != Mono() && view_.applied >= query.bounds.min_index &&
         sys::boot_now() < view_.linearizable_until;
}

bool QueryBoard::await_read_index(const LocalQuery& query, Mono until, Lock& lock) {
  const uint64_t ticket = ++tickets_;
  has_news_ = true;
  if (std::exchange(news_.ticket, ticket) == 0) {  // otherwise an iteration is already due
    const Unlocked unlocked(*this, lock, in_host_);
    host_.run_iteration();
  }
  changed_.wait_for(lock, std::chrono::nanoseconds(until - sys::mono_now()), [&] {
    return std::max(view_.granted, view_.refused) >= ticket || is_closed_ || query.is_closed;
  });
  return view_.granted >= ticket && view_.applied >= query.bounds.min_index && !query.is_closed;
}

std::optional<LocalAnswer> QueryBoard::run(const LocalQuery& query) {
  if (query.payload.size() > payload_bytes_max_ || tables::is_tool_call(query.payload))
    return std::nullopt;
  const Mono since = sys::mono_now();
  Lock lock(mutex_);
  if (is_fresh_enough(query)) return evaluate(query, since, since, lock);
  const config::Grant* grant = nullptr;
  const LocalView::Service* service = admit(query, &grant);
  if (service == nullptr) return std::nullopt;
  const bool skips_clock = service->code->time_use().is_ignored_by(method_of(query.payload));
  if (skips_clock && is_covered_by_lease(query)) {
    std::optional<LocalAnswer> answer = evaluate(query, since, since, lock, true);
    if (answer) ++news_.lease_reads;
    return answer;
  }
  news_.wants_time = news_.wants_time || !skips_clock;
  if (!await_read_index(query, std::min(query.deadline, since + patience_ns_), lock))
    return std::nullopt;
  return evaluate(query, since, sys::mono_now(), lock, skips_clock);
}

std::optional<LocalAnswer> QueryBoard::evaluate(const LocalQuery& query, Mono since, Mono now,
                                                Lock& lock, bool skips_clock) {
  const config::Grant* grant = nullptr;
  const LocalView::Service* service = nullptr;
  pinned_until_ = now + kPinnedAfterReadNs;
  published_.wait(lock, [&] {
    grant = nullptr;
    service = admit(query, &grant);
    return service == nullptr || service->tables != nullptr;
  });
  if (service == nullptr) return std::nullopt;
  const ServiceNum num = service->num;
  const Index index = view_.applied;
  const std::shared_ptr<tables::CallerCode> code = service->code;
  const Access::List names = view_.access;  // keeps the caller's name alive
  tables::Batch batch;
  batch.head = service->tables->head;
  batch.cluster_level = view_.cluster_level;
  batch.limits = service->limits;
  batch.now.cluster_ms = view_.applied_time.ns / kNsPerMs + service->clock_offset_ms;
  const tables::Call call{
      tables::Call::Kind::query, service->aliases.in_service(query.session),
      grant != nullptr ? Bytes::borrow(grant->name.data(), grant->name.size()) : Bytes(),
      Bytes::borrow(query.payload.data(), query.payload.size())};
  const Mono began = now, until = std::min(query.deadline, now + code->timeout_ns());
  methods_until_ = std::max(methods_until_, now + code->timeout_ns());

  std::unique_ptr<tables::Runtime> runtime = code->take_idle();
  tables::CallResult result;
  {
    RunningQuery running(*this, service->tables, until);
    const Unlocked unlocked(*this, lock, in_methods_);
    if (runtime == nullptr) runtime = code->make_runtime();
    result = runtime->run_query(batch, running.lease().tree(), call,
                                {.at = until, .clock = &sys::mono_now, .lease = &running.lease()});
    now = sys::mono_now();
  }
  code->put_back(std::move(runtime));
  code->time_use().note(method_of(query.payload), result);

  if ((result.is_wrong_thread || (skips_clock && result.depends_on_time) || result.awaits_index ||
       result.reply.size() > view_.result_bytes_max) &&
      now < until)
    return std::nullopt;
  std::string log_text = result.is_logged() ? result.log_text() : std::string();
  LocalAnswer answer{result.has_failed ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_OK, result.app_code,
                     std::move(result.reply)};
  if (now >= until && until == query.deadline)
    answer = local_failure(RAFTCS_ERR_TIMED_OUT, "the query did not finish within its timeout");
  else if (now >= until)
    answer = local_failure(RAFTCS_ERR_PLUGIN_FAILED, code->deadline_missed());
  answer.index = index;
  if (now >= until) log_text = answer.status == RAFTCS_ERR_PLUGIN_FAILED ? answer.data.str() : "";
  if (!log_text.empty() && news_.failures.size() < kLocalFailuresMax)
    news_.failures.push_back({num, std::move(log_text)});
  count(num, method_of(query.payload), answer, now - since, now - began);
  return answer;
}

// --- direct reads -------------------------------------------------------------------------------

raftcs_status_t QueryBoard::add_barrier(const DirectRead& read, BarrierDone done) {
  Lock lock(mutex_);
  if (is_closed_) return RAFTCS_ERR_CLOSED;
  if (!barriers_.add(view_.direct, read, std::move(done), sys::boot_now())) return RAFTCS_ERR_BUSY;
  next_ = barriers_.next();
  if (barriers_.is_waiting()) {
    has_news_ = true;
    const Unlocked unlocked(*this, lock, in_host_);
    host_.run_iteration();
  }
  report_barriers(lock);
  return RAFTCS_OK;
}

Result<Index> QueryBoard::await_barrier(const DirectRead& read) {
  const auto ended = std::make_shared<std::promise<std::pair<raftcs_status_t, Index>>>();
  const raftcs_status_t added = add_barrier(
      read, [ended](raftcs_status_t status, Index index) { ended->set_value({status, index}); });
  if (added != RAFTCS_OK) return Status(added, {});
  const auto [status, index] = ended->get_future().get();
  if (status != RAFTCS_OK) return Status(status, {});
  return index;
}

raftcs_status_t QueryBoard::read(const DirectRead& read, ReadWait wait, const ReadFunction& run) {
  const Mono since = sys::mono_now();
  const rsm::Patience patience{0, [&read] { return sys::mono_now() >= read.deadline; }};
  const bool needs_clock = !read.is_stale || read.bounds.max_age_ns != 0 || read.bounds.min_index;
  Lock lock(mutex_);
  std::optional<NeededIndex> needed =
      needed_index(view_.direct, read, needs_clock ? sys::boot_now() : Mono());
  ReadPermit permit;
  ReadOutcome outcome;
  while (outcome.kind == ReadOutcome::Kind::not_run) {
    const raftcs_status_t status = begin_read(
        view_.direct, read, needed.transform([](auto known) { return known.index; }), &permit);
    if (status != RAFTCS_OK && (status != RAFTCS_ERR_BUSY || wait == ReadWait::none)) return status;
    lock.unlock();
    if (status == RAFTCS_OK) {
      const sys::CallbackScope as_on_a_worker;
      outcome = permit.instance->read(run, permit.log_time, patience);
      // A command has just failed, and the event loop is about to learn of it.
      if (outcome.kind == ReadOutcome::Kind::not_run && wait == ReadWait::none)
        return RAFTCS_ERR_BUSY;
    } else if (const Result<Index> index = await_barrier(read)) {
      needed = NeededIndex{*index, needed && needed->is_by_lease};
    } else {
      return index.status().code();
    }
    if (outcome.kind == ReadOutcome::Kind::not_run && patience.is_over())
      return RAFTCS_ERR_TIMED_OUT;
    lock.lock();
  }
  const raftcs_status_t status = end_read(view_.direct, read.service, permit, outcome, &news_);
  has_news_.store(true, std::memory_order_release);
  if (status == RAFTCS_ERR_BUSY || is_closed_) return status;
  const DurationNs took_ns = sys::mono_now() - since;
  count(permit.service, {}, {status}, took_ns, took_ns);
  if (needed->is_by_lease) ++news_.lease_reads;
  return status;
}

void QueryBoard::count(ServiceNum service, std::string_view name, const LocalAnswer& answer,
                       DurationNs took, DurationNs run_ns) {
  // Unknown names and the codes of refusals are not told apart, so that there are few tallies.
  const bool is_known = answer.app_code != tables::kNoSuchMethod;
  const MethodName method(is_known ? name : std::string_view());
  const CallEnding ending = answer.status == RAFTCS_OK
                                ? CallEnding::replied(true, answer.app_code != 0 ? 1 : 0)
                                : CallEnding{.is_query = true, .has_run = true};
  const size_t bucket = Histogram::bucket_of(took);
  auto tally = std::find_if(news_.tallies.begin(), news_.tallies.end(), [&](const auto& each) {
    return each.service == service && each.bucket == bucket && each.ending == ending &&
           each.method.view() == method.view();
  });
  if (tally == news_.tallies.end())
    tally = news_.tallies.insert(tally, {service, method, ending, bucket});
  ++tally->count;
  tally->total_ns += took;
  tally->run_ns += run_ns;
  has_news_.store(true, std::memory_order_release);
}

}  // namespace raftcs::server
