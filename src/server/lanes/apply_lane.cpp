// apply_lane.cpp: see apply_lane.hpp.
#include "server/lanes/apply_lane.hpp"

#include <algorithm>
#include <iterator>

#include "base/check.hpp"
#include "server/sessions/session_rows.hpp"
#include "table_store/store.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::server {
namespace {

template <class T>
void erase_front(std::vector<T>* v, size_t n) {
  v->erase(v->begin(), v->begin() + static_cast<ptrdiff_t>(n));
}

// Was a job that ran only begun? Those of many parts give up what is done.
bool has_rest(const ApplyJob& job) {
  if (const auto* entries = std::get_if<ApplyEntries>(&job)) return !entries->entries.empty();
  if (const auto* queries = std::get_if<ApplyQueries>(&job)) return !queries->items.empty();
  return false;
}

uint64_t bytes_from(const rsm::ApplyOutput& output, size_t replies, size_t pushes) {
  uint64_t bytes = 0;
  for (size_t i = replies; i < output.replies.size(); ++i) bytes += output.replies[i].data.size();
  for (size_t i = pushes; i < output.pushes.size(); ++i) bytes += output.pushes[i].payload.size();
  return bytes;
}

}  // namespace

// A snapshot replaces the entries before it, also one that cannot be applied here (RC-05). What
// waited for those entries comes after it: it asked for a state at least so new. Only a snapshot
// that was to be begun there is none: its members were those of another index.
void ApplyLane::drop_replaced(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  size_t last = jobs->size();
  for (size_t i = 0; i < jobs->size(); ++i)
    if (std::holds_alternative<ApplyRestore>((*jobs)[i])) last = i;
  if (last == jobs->size()) return;
  size_t i = 0;
  std::erase_if(*jobs, [&](const ApplyJob& job) {
    const bool begins = std::holds_alternative<ApplyBeginSnapshot>(job);
    const bool drop = i++ < last && (begins || std::holds_alternative<ApplyEntries>(job) ||
                                     std::holds_alternative<ApplyRestore>(job));
    if (drop && begins)
      out->snapshot_failed = {RAFTCS_ERR_CANCELLED, "superseded by a snapshot from the leader"};
    return drop;
  });
  const auto restore_at = std::find_if(jobs->begin(), jobs->end(), [](const ApplyJob& job) {
    return std::holds_alternative<ApplyRestore>(job);
  });
  std::rotate(jobs->begin(), restore_at, restore_at + 1);
}

bool ApplyLane::only_entries(const std::vector<ApplyJob>& jobs) {
  return std::all_of(jobs.begin(), jobs.end(),
                     [](const ApplyJob& job) { return std::holds_alternative<ApplyEntries>(job); });
}

bool ApplyLane::wants_plugins(const ApplyJob& job) {
  return std::holds_alternative<ApplyTryServices>(job) ||
         std::holds_alternative<ApplyFindOffers>(job);
}

ServicesTried try_services_in(const rsm::Machine& machine, ApplyTryServices&& job,
                              const std::function<Status(const rsm::CreateService&)>& check) {
  ServicesTried done;
  done.token = job.token;
  done.in_own_process = job.in_own_process;
  for (rsm::CreateService& op : job.wanted) {
    Status status = machine.try_service(&op, job.in_own_process);
    if (status.is_ok() && check) status = check(op);
    done.tried.push_back({std::move(op), std::move(status)});
  }
  return done;
}

// They depend on no entry, and are asked for where an entry waits for a plugin.
void ApplyLane::try_services(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  std::erase_if(*jobs, [&](ApplyJob& job) {
    auto* wanted = std::get_if<ApplyTryServices>(&job);
    if (wanted == nullptr) return false;
    out->services_tried.push_back(try_services_in(machine_, std::move(*wanted)));
    return true;
  });
}

void ApplyLane::find_offers(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  std::erase_if(*jobs, [&](ApplyJob& job) {
    auto* asked = std::get_if<ApplyFindOffers>(&job);
    if (asked == nullptr) return false;
    OffersFound found{asked->token, {}};
    for (std::string& type : asked->types) {
      const rsm::TypeOffer offer = machine_.offer(type);
      found.types.push_back({std::move(type), offer.min, offer.max, offer.replaced, {}});
    }
    out->offers_found.push_back(std::move(found));
    return true;
  });
}

void ApplyLane::run(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  try_services(jobs, out);
  find_offers(jobs, out);
  drop_replaced(jobs, out);
  size_t at = 0;
  for (; at < jobs->size() && !is_full(*out) && out->halted.is_ok(); ++at) {
    out->halted = run_one((*jobs)[at], out);
    if (out->is_blocked() || has_rest((*jobs)[at])) break;
  }
  erase_front(jobs, at);
  if (watch_) watch_->run_ends();
  if (backlog_files_) {
    backlog_files_->delete_unused();
    out->backlog_writes = backlog_files_->take_writes();
  }
  next_timer_ = machine_.next_timer();
  describe_state(out);
  pin_tables(out);
  if (!out->tables.empty()) machine_.advance_long_reads(out->tables, bounds_.long_read_kept_bytes);
  for (const QueryItem& item : out->table_queries)
    if (tables::begins_export(item.payload.view()))
      out->idempotency_keys = machine_.idempotency_keys();
}

void ApplyLane::pin_tables(ApplyDone* out) {
  const size_t first = out->tables.size();
  machine_.pin_changed_tables(&out->tables);
  for (const auto& [service, version] : std::span(out->tables).subspan(first))
    old_stores_.track(service, version->memory);
  for (const rsm::ServiceDropped& dropped : out->output.services_dropped)
    old_stores_.retire(dropped.num);
}

rsm::TablesTrimmed ApplyLane::trim_tables() {
  old_stores_.free_step();
  machine_.advance_long_reads(bounds_.long_read_kept_bytes);  // past the writes of run_in_loop()
  rsm::TablesTrimmed trimmed = machine_.trim_tables();
  trimmed.has_more = trimmed.has_more || !old_stores_.is_empty();
  return trimmed;
}

void ApplyLane::describe_state(ApplyDone* out) const {
  out->applied = machine_.applied();
  out->applied_time = machine_.time();
  out->state_hash = whole_hash_;
  out->next_timer = next_timer_;
  out->wants_presence = machine_.wants_presence();
  out->pushes_dropped = machine_.pushes_dropped();
  out->names = machine_.names();
  out->session_bytes = machine_.session_bytes();
}

std::vector<ServiceNum> ApplyLane::quick_writers(const ApplyEntries& job, bool is_awaited) const {
  if (!other_past_.is_ok()) return {};
  uint64_t bytes = 0;
  for (const raft::Entry& entry : job.entries) {
    if (entry.index.value % bounds_.mark_every == 0) return {};  // plugins compute digests there
    bytes += entry.payload.size();
  }
  if (!is_awaited && bytes < bounds_.in_loop_unawaited_bytes_min) return {};
  return machine_.quick_writers(job.entries,
                                is_awaited ? bounds_.in_loop_rows : bounds_.in_loop_unawaited_rows);
}

// The history of results is written by the next run(). No replaced plugin can change these results.
std::optional<ApplyDone> ApplyLane::run_in_loop(std::vector<ApplyJob>* jobs, bool is_awaited,
                                                const std::function<void(ServiceNum)>& unpin) {
  auto* job = jobs->empty() ? nullptr : std::get_if<ApplyEntries>(&jobs->front());
  if (job == nullptr) return std::nullopt;
  const std::vector<ServiceNum> writers = quick_writers(*job, is_awaited);
  if (writers.empty()) return std::nullopt;
  for (const ServiceNum service : writers) unpin(service);
  std::optional<ApplyDone> done(std::in_place);
  done->output.replies.reserve(in_loop_replies_);
  done->output.transactions.reserve(in_loop_replies_);
  const auto apply = [&] {
    for (const raft::Entry& entry : job->entries)
      if (done->halted.is_ok()) done->halted = apply_entry(entry, &*done);
  };
  machine_.write_in_place(writers, std::cref(apply), &done->tables);
  if (done->halted.is_ok()) erase_front(jobs, 1);  // otherwise run() tries the rest again
  in_loop_replies_ = done->output.replies.size();
  describe_state(&*done);
  return done;
}

Status ApplyLane::run_one(ApplyJob& job, ApplyDone* out) {
  RCS_CHECK(!install_.has_dropped() || std::holds_alternative<ApplyRestore>(job));
  if (auto* entries = std::get_if<ApplyEntries>(&job)) return apply_entries(*entries, out);
  if (auto* restore_job = std::get_if<ApplyRestore>(&job)) return restore(*restore_job, out);
  if (auto* begin = std::get_if<ApplyBeginSnapshot>(&job)) {
    const Mono begun = clock_ ? clock_() : Mono();
    out->snapshot_failed = begin_snapshot(*begin, out);  // no reason to stop applying
    if (clock_) out->snapshot_pause_ns = clock_() - begun;
    return Status::ok();
  }
  if (auto* advance = std::get_if<ApplyAdvance>(&job)) {
    machine_.advance(advance->service, advance->at, std::move(advance->base), advance->replaces);
  } else if (auto* limit = std::get_if<ApplyBacklogLimit>(&job)) {
    if (backlog_files_) backlog_files_->set_limit(limit->service, limit->memory_bytes);
  } else if (auto* queries = std::get_if<ApplyQueries>(&job)) {
    run_queries(*queries, out);
  } else if (auto* fetch = std::get_if<ApplyFetchPushes>(&job)) {
    fetch_pushes(*fetch, out);
  } else if (auto* silent = std::get_if<ApplyFindSilent>(&job)) {
    out->silent = machine_.silent_sessions(silent->now, bounds_.silent_max);
    out->silent_found = true;
  } else if (auto* asked = std::get_if<ApplyList>(&job)) {
    list(*asked, out);
  } else if (auto* measured = std::get_if<ApplyMeasure>(&job)) {
    measure(*measured, out);
  } else if (auto* lookup = std::get_if<ApplyLookup>(&job)) {
    out->looked_up.push_back({lookup->service, lookup->epoch, machine_.forecast(lookup->commands)});
  } else if (auto* hash = std::get_if<ApplyHash>(&job)) {
    if (auto found = hash_at(hash->index)) out->hashes.push_back({hash->asker, *found});
  }
  return Status::ok();
}

void ApplyLane::run_queries(ApplyQueries& job, ApplyDone* out) {
  size_t n = 0;
  for (; n < job.items.size() && !is_full(*out); ++n) {
    QueryItem& item = job.items[n];
    if (machine_.is_apart(item.service)) {
      out->apart_queries.push_back(std::move(item));
      continue;
    }
    if (machine_.has_tables(item.service) && other_past_.is_ok()) {
      out->table_queries.push_back(std::move(item));
      continue;
    }
    rsm::QueryResult result;
    result.status = other_past_;
    if (other_past_.is_ok()) {
      result = machine_.query(item.service, item.session, item.payload);
      item.elsewhere = false;  // a query that fails here fails on the leader too
    }
    out->result_bytes += result.data.size();
    out->queries.push_back({std::move(item), std::move(result), machine_.applied()});
  }
  erase_front(&job.items, n);
}

void ApplyLane::fetch_pushes(const ApplyFetchPushes& job, ApplyDone* out) {
  const auto session = machine_.session(job.session);
  out->pushes_fetched.push_back(
      {job.session, job.epoch, session ? session->acked_push : PushId(),
       machine_.pushes_after(job.session, job.after, bounds_.push_fetch_count,
                             bounds_.push_fetch_bytes)});
  for (const rsm::Push& push : out->pushes_fetched.back().pushes)
    out->result_bytes += push.payload.size();
}

void ApplyLane::list(const ApplyList& job, ApplyDone* out) {
  Listed listed;
  listed.token = job.token;
  if (job.what == ApplyList::What::services) {
    listed.services = machine_.services();
  } else {
    listed.sessions = session_page(machine_, job.after, job.rows_max, &listed.more);
    for (const SessionRow& row : listed.sessions) out->result_bytes += row.json.size();
  }
  out->listed.push_back(std::move(listed));
}

void ApplyLane::measure(const ApplyMeasure& job, ApplyDone* out) {
  Measured measured;
  measured.token = job.token;
  const Result<uint64_t> bytes = machine_.state_bytes(job.service, bounds_.measured_bytes);
  measured.status = bytes.status();
  if (bytes) measured.bytes = std::min(*bytes, bounds_.measured_bytes);
  measured.whole = measured.bytes < bounds_.measured_bytes;
  out->measured.push_back(std::move(measured));
}

void ApplyLane::note_hash() {
  const Index at = machine_.applied();
  whole_hash_ = machine_.state_hash();
  past_[at.value % past_.size()] = {at, whole_hash_};
  if (at.value % bounds_.mark_every == 0)
    marks_[at.value / bounds_.mark_every % marks_.size()] = {{at, whole_hash_},
                                                             digests_.at_mark(machine_)};
}

std::optional<wire::ReplicaHash> ApplyLane::hash_at(Index index) const {
  const Mark& mark = mark_at(index);  // the last one up to there, if it is still known
  const Past& past = mark.index == index ? mark : past_[index.value % past_.size()];
  if (past.index != index || !index) return std::nullopt;
  wire::ReplicaHash found;
  found.index = index;
  found.hash = past.hash;
  if (mark.digest && mark.index.value == index.value / bounds_.mark_every * bounds_.mark_every) {
    found.digest_index = mark.index;
    found.digest = mark.digest->value;
    found.digest_kind = mark.digest->kind;
  }
  // Members may have omitted different marks. Service 0 stands for all inline services.
  uint64_t at = index.value / bounds_.mark_every * bounds_.mark_every;
  for (; at > 0 && mark_at(Index(at)).index == Index(at) && found.aparts.size() < kDigestsKept;
       at -= bounds_.mark_every)
    if (const auto& digest = mark_at(Index(at)).digest)
      found.aparts.push_back({ServiceNum(), Index(at), digest->kind, digest->value});
  return found;
}

Status ApplyLane::apply_entries(ApplyEntries& job, ApplyDone* out) {
  Status status = other_past_;
  size_t n = 0;
  for (; status.is_ok() && n < job.entries.size() && !is_full(*out); ++n) {
    status = apply_entry(job.entries[n], out);
    if (!status.is_ok() && other_past_.is_ok()) break;  // it is tried again
  }
  erase_front(&job.entries, n);
  return status;
}

Status ApplyLane::apply_entry(const raft::Entry& entry, ApplyDone* out) {
  if (entry.index <= machine_.applied()) return Status::ok();  // in a snapshot that came first
  const size_t replies = out->output.replies.size(), pushes = out->output.pushes.size();
  const Status status = machine_.apply(entry, &out->output);
  out->result_bytes += bytes_from(out->output, replies, pushes);
  RCS_TRY(status);
  note_hash();
  if (!watch_) return Status::ok();
  const Index at = machine_.applied();
  other_past_ = watch_->applied(entry, machine_, whole_hash_,
                                mark_at(at).index == at ? mark_at(at).digest : std::nullopt);
  if (other_past_.is_ok()) return Status::ok();
  out->output.replies.resize(replies);
  out->output.pushes.resize(pushes);
  return other_past_;
}

SnapshotInstall::Step ApplyLane::plan_install(const raft::SnapshotMeta& snapshot) {
  while (old_stores_.free_step()) continue;
  const size_t services = old_stores_.current_count();
  return install_.next(
      {.fits = !measure_memory_ || snapshot_fits(snapshot.size, services, measure_memory_()),
       .has_tables = services != 0,
       .has_old_stores = !old_stores_.is_empty()});
}

// No other job runs until a restore has succeeded, because the restore stays the first one.
Status ApplyLane::drop_tables(ApplyDone* out) {
  RCS_ASSIGN(outlines, machine_.drop_tables());
  for (auto& [service, outline] : outlines) {
    old_stores_.track(service, outline->memory);
    out->tables.emplace_back(service, std::move(outline));
  }
  out->has_dropped_tables = true;
  return Status::ok();
}

// A published snapshot is durable and verified, and the node starts from it after a crash.
Status ApplyLane::restore(const ApplyRestore& job, ApplyDone* out) {
  if (backlog_files_) backlog_files_->set_restore_limit(job.backlog_memory_bytes);
  // A later one may have been published since the job was made: it replaces the file.
  raft::SnapshotMeta meta = job.meta;
  if (auto latest = dir_.latest_snapshot(); latest && latest->index > meta.index) meta = *latest;
  if (meta.index <= machine_.applied()) return Status::ok();
  RCS_ASSIGN(reader, dir_.open_snapshot(meta.index));
  const SnapshotInstall::Step step = plan_install(meta);
  if (step != SnapshotInstall::Step::restore) {
    // The node still serves queries, because it has yet to hear of the later snapshot.
    if (job.meta.index <= machine_.applied()) return Status::ok();
    // Without room for the outlines, a snapshot with fewer services may still fit.
    if (step == SnapshotInstall::Step::wait || drop_tables(out).is_ok()) {
      install_.took(step);
      out->awaits_memory = true;
      return Status::ok();
    }
  }
  RCS_TRY(machine_.restore([&](void* buffer, size_t size) -> Result<size_t> {
    if (ended_ && ended_()) return Status(RAFTCS_ERR_CANCELLED, "the server is stopping");
    return reader->read(buffer, size);
  }));
  install_.took(SnapshotInstall::Step::restore);
  old_stores_.retire_all();
  if (machine_.applied() != meta.index)
    return {RAFTCS_ERR_CORRUPT, "the snapshot at index " + to_string(meta.index) +
                                    " holds a state of index " + to_string(machine_.applied())};
  other_past_ = Status::ok();
  past_.assign(bounds_.past_hashes, {});
  marks_.assign(bounds_.marks, {});
  note_hash();
  out->output.clear();  // what was applied before is part of what is restored
  out->pushes_fetched.clear();
  Restored restored;
  restored.meta = meta;
  restored.sessions = machine_.sessions();
  restored.services = machine_.services();
  restored.services_made = machine_.services_made();
  restored.services_changed = machine_.services_changed();
  restored.level = machine_.level();
  restored.table_quota = machine_.table_quota();
  restored.beginnings = machine_.beginnings();
  out->restored = std::move(restored);
  return Status::ok();
}

Result<std::shared_ptr<rsm::Snapshot>> take_concurrent_snapshot(rsm::Machine& machine) {
  struct Buffered final : rsm::Snapshot {
    Index at;
    std::vector<uint8_t> bytes;
    Index index() const override { return at; }
    Status write(const rsm::WriteFn& write_fn) override {
      return write_fn(bytes.data(), bytes.size())
                 ? Status::ok()
                 : Status(RAFTCS_ERR_CANCELLED, "writing the snapshot was stopped");
    }
    bool concurrent() const override { return true; }
  };
  RCS_ASSIGN(snapshot, machine.begin_snapshot());
  if (snapshot->concurrent()) return std::shared_ptr<rsm::Snapshot>(std::move(snapshot));
  auto buffered = std::make_shared<Buffered>();
  buffered->at = snapshot->index();
  RCS_TRY(snapshot->write([&](const void* data, size_t size) {
    const auto* p = static_cast<const uint8_t*>(data);
    buffered->bytes.insert(buffered->bytes.end(), p, p + size);
    return true;
  }));
  return std::shared_ptr<rsm::Snapshot>(std::move(buffered));
}

Status ApplyLane::begin_snapshot(const ApplyBeginSnapshot& job, ApplyDone* out) {
  RCS_TRY(other_past_);
  RCS_ASSIGN(snapshot, take_concurrent_snapshot(machine_));
  out->snapshot_meta = {};
  out->snapshot_meta.index = machine_.applied();
  out->snapshot_meta.term = machine_.applied_term();
  out->snapshot_meta.time = machine_.time();
  out->snapshot_meta.membership = job.membership;
  out->snapshot_bases = machine_.bases();
  out->snapshot = std::move(snapshot);
  return Status::ok();
}

}  // namespace raftcs::server
