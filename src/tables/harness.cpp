// harness.cpp: see harness.hpp.
#include "tables/harness.hpp"

#include <algorithm>

#include "tables/admin/tool_reader.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/deploy/review.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/hook_upkeep.hpp"
#include "tables/rows/index_build.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/scheduler/live_queries.hpp"
#include "tables/schema/schema.hpp"
#include "tables/types/capabilities.hpp"
#include "tables/types/user_name.hpp"
#include "tables/worker/method_run.hpp"

namespace raftcs::tables {
namespace {

constexpr int64_t kHarnessTimeMaxMs = 4'000'000'000'000;  // below the latest deadline of a timer
constexpr size_t kHarnessMessagesMax = 100;
constexpr int kWatchDigestBits = 40;
constexpr uint64_t kWatchDigestMask = (uint64_t{1} << kWatchDigestBits) - 1;

}  // namespace

Status Harness::deploy(const raftcs_sm_type_t& type) {
  const raftcs_table_service_t* service = service_of(type);
  if (service == nullptr || type.id == nullptr)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "a harness runs only table services; test other services in a test cluster"};
  RCS_TRY(check_service(*service));
  RCS_ASSIGN(definition, parse_definition(definition_text(*service)));
  RCS_TRY(add_to_schema(definition));
  runtime_.emplace(type.id, *service);
  code_ = nullptr;
  worker_ = {};
  RCS_TRY(follow_tasks(definition));
  return run_deferred_hooks(definition);
}

Status Harness::deploy(std::shared_ptr<Code> code) {
  RCS_TRY(add_to_schema(code->definition));
  code_ = std::move(code);
  worker_ = {};
  RCS_TRY(follow_tasks(code_->definition));
  return run_deferred_hooks(code_->definition);
}

Status Harness::follow_tasks(const Definition& definition) {
  definition_ = definition;
  for (std::optional<std::string> from = ""; from;)
    RCS_TRY(apply(resume_waiting_timers(tables_->tree(), definition, UINT64_MAX, &from)));
  return apply(follow_periodic_tasks(tables_->tree(), definition, now_.cluster_ms));
}

Status Harness::run_timer(const std::string& key) {
  const store::Tree tree = tables_->tree();
  if (can_take_timer(tree, definition_, key))
    return run({.kind = Call::Kind::task, .payload = Bytes::copy(key)}).status();
  const std::string_view call = tree.get(key).value_or("");
  if (!is_periodic_call(call))
    add_message({.text = Bytes::adopt("task " + quoted_name(task_name_in(call)) +
                                      " is due, and waits for other code: " +
                                      match_call(definition_, call, nullptr).status().text())});
  Overlay rows;
  rows.rebase(tree, 0);
  set_timer_aside(&rows, key);
  ByteWriter writes;
  rows.commit(&writes);
  return apply(writes.take_bytes());
}

// One that fails is retried by advance(), and does not undo the deployment.
Status Harness::run_deferred_hooks(const Definition& definition) {
  ByteWriter ends;
  if (definition.find(Method::Kind::session_end) != nullptr)
    resume_deferred_hooks(tables_->tree(), UINT64_MAX, &ends);
  RCS_TRY(apply(ends.take_bytes()));
  if (definition.find(Method::Kind::session_start) != nullptr)
    RCS_TRY(
        apply(resume_start_hooks(tables_->tree(), UINT64_MAX, [](SessionNum) { return true; })));
  for (const std::string& key : hooks_after(tables_->tree(), {}, SIZE_MAX))
    (void)run({.kind = Call::Kind::task, .payload = Bytes::copy(key)});
  return Status::ok();
}

// The steps are those of a cluster, without a pause.
Status Harness::build_indexes(const Definition& bound) {
  IndexCatalog indexes = IndexCatalog::of(tables_->tree());
  indexes.set_pending(bound, {});
  RCS_TRY(apply(indexes.writes()));
  for (Bytes step; !(step = index_build_step(tables_->tree(), {}).writes).empty();)
    RCS_TRY(apply(step));
  indexes = IndexCatalog::of(tables_->tree());
  const std::string refusal = indexes.refusal_of(bound, {});
  if (refusal.empty()) indexes.set_active(bound);
  indexes.cancel_pending();
  RCS_TRY(apply(indexes.writes()));
  while (needs_sweep(tables_->tree())) RCS_TRY(apply(sweep_step(tables_->tree(), {})));
  return refusal.empty() ? Status::ok() : Status(RAFTCS_ERR_VERSION_MISMATCH, refusal);
}

Status Harness::add_to_schema(Definition definition) {
  const std::string stored(tables_->tree().get(store::kSchemaKey).value_or(""));
  Definition bound = definition;
  RCS_ASSIGN(schema, tables::bind(stored, &bound));
  RCS_TRY(build_indexes(bound));
  const Review review = review_deployment(stored, interface_, definition);
  const bool was_protected = !std::exchange(loads_files_, bound.loads_files);
  if (was_protected && loads_files_ && !interface_.empty())
    add_message({.text = Bytes::copy(kUnprotectedWarning)});
  ++deployments_;
  interface_ = review.interface;
  hazards_ = review.hazards();
  for (const std::string& warning : review.warnings) add_message({.text = Bytes::copy(warning)});
  if (!hazards_.empty())
    hazards_.back() += ". To deploy it all the same, run: raftcs deployment accept SERVICE " +
                       declarations_id(definition);
  for (std::string& hazard : hazards_) {
    hazard.insert(0, "a cluster holds this deployment: ");
    add_message({.text = Bytes::copy(hazard)});
  }
  return tables_->put(store::kSchemaKey, schema);
}

void Harness::use_session(SessionNum session, std::string caller) {
  session_ = session;
  caller_ = std::move(caller);
  user_.clear();
}

Status Harness::use_user(std::string user) {
  if (!user.empty()) RCS_TRY(check_user_name(user));
  user_ = std::move(user);
  return Status::ok();
}

Status Harness::use_capabilities(rsm::Capabilities capabilities) {
  std::ranges::sort(capabilities);
  if (started_.contains(session_) && capabilities_[session_] != capabilities)
    return {RAFTCS_ERR_BAD_STATE, "the session has started with other capabilities; use a new one"};
  capabilities_[session_] = std::move(capabilities);
  return Status::ok();
}

Status Harness::end_session(SessionNum session) {
  capabilities_.erase(session);
  const auto ended = started_.extract(session);
  return ended ? run_hook(session, ended.mapped(), store::TaskKind::session_end) : Status::ok();
}

Result<CallResult> Harness::call(Call::Kind kind, Bytes payload, bool is_watched) {
  if (kind == Call::Kind::query && is_tool_call(payload.view())) {
    ToolReader reader;
    reader.set_tables(tables_->pin());
    return reader.answer(payload.view(), session_, {});
  }
  if (kind == Call::Kind::command && started_.emplace(session_, caller_).second)
    RCS_TRY(run_hook(session_, caller_, store::TaskKind::session_start));
  if (kind == Call::Kind::command) RCS_TRY(settle_start_hook());
  return run({.kind = kind,
              .session = session_,
              .caller = Bytes::copy(caller_),
              .payload = std::move(payload),
              .user = Bytes::copy(user_),
              .is_watched = is_watched});
}

// The state has the low bits of the number of changes and of the result's digest. So
// as on a node, the passing of time alone causes no run.
Result<CallResult> Harness::watch_next(Bytes payload, uint64_t* state, bool repeats) {
  if (repeats && !last_writes_) last_writes_.emplace();
  const Status unchanged(RAFTCS_ERR_TIMED_OUT, "the watch has no new result");
  const uint64_t moment = (tables_->head() + deployments_) << kWatchDigestBits;
  if (*state != 0 && (*state & ~kWatchDigestMask) == moment) return unchanged;
  Result<CallResult> result = call(Call::Kind::query, std::move(payload), repeats);
  uint64_t digest = digest_of(result ? *result : failed_call(result.status().text()));
  if (repeats && result) digest += last_write_to(result->reads);
  digest &= kWatchDigestMask;
  if ((std::exchange(*state, moment | digest) & kWatchDigestMask) == digest) return unchanged;
  return result;
}

uint64_t Harness::last_write_to(const Bytes& reads) const {
  uint64_t last = 0;
  const ReadSet read = ReadSet::decode(reads);
  for (const ReadSet::Range& range : read.ranges())
    for (auto each = last_writes_->lower_bound(range.low);
         each != last_writes_->end() && each->first < range.high; ++each)
      last = std::max(last, each->second);
  return last;
}

Status Harness::set_time(int64_t wall_ms) {
  if (wall_ms < 0 || wall_ms > kHarnessTimeMaxMs)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the clock of a harness must be between 1970 and 2096"};
  now_.wall_ms = wall_ms;
  return Status::ok();
}

Status Harness::advance(int64_t ms) {
  if (ms < 0 || ms > kHarnessTimeMaxMs - now_.cluster_ms)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "the clock of a harness only moves forward, by up to 126 years in all"};
  for (const int64_t until_ms = now_.cluster_ms + ms;;) {
    const std::vector<std::string> due = due_tasks(tables_->tree(), now_, 1);
    if (!due.empty()) {
      RCS_TRY(run_timer(due[0]));
      continue;
    }
    int64_t step_ms = until_ms - now_.cluster_ms;
    if (step_ms == 0) return Status::ok();
    if (const auto at_ms = next_deadline_ms(tables_->tree(), RAFTCS_TIMER_AFTER))
      step_ms = std::min(step_ms, *at_ms - now_.cluster_ms);
    if (const auto at_ms = next_deadline_ms(tables_->tree(), RAFTCS_TIMER_AT))
      step_ms = std::min(step_ms, *at_ms - now_.wall_ms);
    now_ = {now_.cluster_ms + step_ms, now_.wall_ms + step_ms};
  }
}

std::optional<rsm::Answers::Push> Harness::next_push() {
  if (pushes_.empty()) return std::nullopt;
  rsm::Answers::Push oldest = std::move(pushes_.front());
  pushes_.pop_front();
  return oldest;
}

void Harness::add_message(Message message) {
  if (messages_.size() == kHarnessMessagesMax) messages_.pop_front();
  messages_.push_back(std::move(message));
}

std::optional<Harness::Message> Harness::next_message() {
  if (messages_.empty()) return std::nullopt;
  Message oldest = std::move(messages_.front());
  messages_.pop_front();
  return oldest;
}

// As on a node, a start hook never runs after a command of its session.
Status Harness::settle_start_hook() {
  if (start_hook_of(tables_->tree(), session_) == StartHook::settled) return Status::ok();
  Overlay rows;
  rows.rebase(tables_->tree(), 0);
  abandon_start_hook(&rows, session_);
  ByteWriter writes;
  rows.commit(&writes);
  return apply(writes.take_bytes());
}

Status Harness::apply(const Bytes& writes) {
  Status stored;
  store::for_each_write(writes, [&](std::string_view key, Overlay::Value row) {
    if (last_writes_) (*last_writes_)[std::string(key)] = tables_->head() + 1;
    return (stored = row ? tables_->put(key, *row) : tables_->erase(key)).is_ok();
  });
  return stored;
}

Status Harness::run_hook(SessionNum session, const std::string& caller, store::TaskKind kind) {
  const std::string key = store::hook_key(tables_->head() + 1, session.value, kind);
  RCS_TRY(tables_->put(key, caller));
  return run({.kind = Call::Kind::task, .payload = Bytes::copy(key)}).status();
}

CallResult Harness::run_method(const Batch& batch) {
  if (code_ == nullptr)
    return runtime_->run(batch, tables_->tree(), [](size_t) { return true; }).at(0);
  BatchJob job{kCommandWorker, code_, tables_->pin(), batch};
  job.batch.root = job.tables->root;
  job.batch.segments = job.tables->segments;
  BatchResult done = worker_.run(job);
  return done.loss == BatchResult::Loss::none ? std::move(done.results.at(0))
                                              : failed_call(done.reason);
}

// A failed task has writes too: they schedule its next attempt.
Result<CallResult> Harness::run(Call call) {
  Batch batch{0, 0, tables_->head(), tables_->head() + 1, now_};
  const bool is_query = call.kind == Call::Kind::query;
  batch.cluster_level = kHarnessLevel;
  if (const std::string_view key = call.payload.view();
      call.kind == Call::Kind::task && kind_of_task(key) == store::TaskKind::session_start)
    call.user = pack_capabilities(capabilities_[SessionNum(session_of_hook(key))]);
  batch.calls.push_back(std::move(call));
  CallResult result = run_method(batch);
  RCS_TRY(apply(result.writes));
  if (!is_query) tables_->set_head(batch.first_number);
  if (!result.note.empty()) add_message({result.has_failed, Bytes::adopt(result.log_text())});
  if (result.is_duplicate()) return {RAFTCS_ERR_ALREADY_EXISTS, result.reply.str()};
  if (result.has_failed) return {RAFTCS_ERR_PLUGIN_FAILED, result.reply.str()};
  pushes_.insert(pushes_.end(), result.pushes.begin(), result.pushes.end());
  return result;
}

}  // namespace raftcs::tables
