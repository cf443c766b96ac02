// machine.cpp: the face of the folder: one State, one Applier, and what may be asked.
#include "rsm/machine.hpp"

#include <algorithm>
#include <deque>

#include "base/check.hpp"
#include "rsm/applier.hpp"
#include "rsm/forecast.hpp"
#include "rsm/snapshot.hpp"
#include "rsm/table_pins.hpp"
#include "rsm/table_state.hpp"
#include "table_store/feed.hpp"

namespace raftcs::rsm {
namespace {

struct QueryCall {
  explicit QueryCall(QueryResult* out);
  raftcs_sink_t sink{};
  QueryResult* const result;
  bool replied = false;
};

raftcs_status_t query_reply(const raftcs_sink_t* sink, uint32_t entry, int32_t app_code,
                            const void* data, size_t len) {
  auto* call = static_cast<QueryCall*>(sink->ctx);
  if (entry != 0 || app_code < 0 || (data == nullptr && len != 0))
    return RAFTCS_ERR_INVALID_ARGUMENT;
  if (call->replied) return RAFTCS_ERR_BAD_STATE;
  try {
    call->result->data = Bytes::copy(data, len);
  } catch (const std::bad_alloc&) {
    return RAFTCS_ERR_NO_MEMORY;
  }
  call->result->app_code = app_code;
  call->replied = true;
  return RAFTCS_OK;
}

raftcs_status_t query_push(const raftcs_sink_t*, uint64_t, const void*, size_t) {
  return RAFTCS_ERR_BAD_STATE;
}

raftcs_status_t query_next_session(const raftcs_sink_t*, uint64_t, const char*, const char*,
                                   raftcs_live_session_t*) {
  return RAFTCS_ERR_BAD_STATE;
}

QueryCall::QueryCall(QueryResult* out) : result(out) {
  sink.struct_size = sizeof sink;
  sink.ctx = this;
  sink.reply = &query_reply;
  sink.push = &query_push;
  sink.next_session = &query_next_session;
}

Result<std::unique_ptr<store::Store>> outline_of(const store::Store& tables) {
  RCS_ASSIGN(outline, store::Store::create());
  Status status;
  for (const store::Space space : {store::Space::meta, store::Space::indexes}) {
    const std::string prefix = store::key_in(space);
    tables.tree().for_each_from(prefix, [&, &to = *outline](const store::Row& row) {
      return row.key.starts_with(prefix) && (status = to.put(row.key, row.value)).is_ok();
    });
    RCS_TRY(status);
  }
  if (const auto feed = tables.tree().get(store::kFeedKey))
    RCS_TRY(outline->put(store::kFeedKey, *feed));
  outline->set_head(tables.head());
  return outline;
}

}  // namespace

struct Machine::Impl {
  Impl(TypeSource& types_in, const Limits& limits, bool alone)
      : types(types_in), applier(types_in, state) {
    state.alone = alone;
    state.limits = limits;
    state.ops_hash = hash_of(limits);
  }
  TypeSource& types;
  State state;
  Applier applier;
  LogTime log_time;

  QueryContext context_of(const Service& service) const {
    return {service.apply_version, state.time, log_time,
            state.gets_time_of_day(service) ? state.time_of_day : std::nullopt};
  }
};

void ApplyOutput::clear() {
  replies.clear();
  sessions_started.clear();
  sessions_ended.clear();
  pushes.clear();
  services_created.clear();
  presence.clear();
  ticks = 0;
  takeovers.clear();
  writers.clear();
  versions_raised.clear();
  levels_raised.clear();
  services_dropped.clear();
  services_renamed.clear();
  reply_modes_set.clear();
  work.clear();
  answers_taken.clear();
  written_keys.clear();
  refusals_in_vain.clear();
  transactions.clear();
  ordered_commands.clear();
  first_table_uses.clear();
  sessions_relied_on.clear();
  quota_changes.clear();
  retentions_set.clear();
}

Machine::Machine(TypeSource& types, const Limits& limits, bool alone)
    : impl_(std::make_unique<Impl>(types, limits, alone)) {}
Machine::~Machine() = default;

Status Machine::apply(const raft::Entry& entry, ApplyOutput* out) {
  return impl_->applier.apply(entry, out);
}

QueryResult Machine::query(ServiceNum num, SessionNum session, const Bytes& data) {
  QueryResult result;
  result.status = impl_->applier.failed();
  if (!result.status.is_ok()) return result;
  const Service* service = impl_->state.service(num);
  if (service == nullptr) {
    result.status = Status(RAFTCS_ERR_NOT_FOUND, "no service has number " + to_string(num));
    return result;
  }
  if (service->apart != nullptr) {
    result.status = Status(RAFTCS_ERR_BAD_STATE, "service '" + service->name + "' is decoupled");
    return result;
  }
  const raftcs_query_t query = impl_->context_of(*service).query(session, data);
  QueryCall call(&result);
  std::string what;
  const raftcs_status_t status = service->call("query", Index(), &what, [&] {
    return service->type->query(service->sm, &query, &call.sink);
  });
  if (status != RAFTCS_OK) {
    result = {};
    result.status = service->failure("query", Index(), status, what);
  }
  return result;
}

std::vector<QueryResult> Machine::query_batch(
    ServiceNum num, const std::vector<std::pair<SessionNum, Bytes>>& queries) {
  std::vector<QueryResult> results;
  const Service* service = impl_->state.service(num);
  if (service == nullptr || service->sm == nullptr || service->type->extension == nullptr ||
      !impl_->applier.failed().is_ok())
    return results;
  std::string ignored;
  (void)guarded(&ignored, [&] {
    const void* run = service->type->extension(service->sm, kQueryBatchExtension);
    if (run == nullptr) return RAFTCS_OK;
    std::vector<raftcs_query_t> batch;
    batch.reserve(queries.size());
    for (const auto& [session, data] : queries)
      batch.push_back(impl_->context_of(*service).query(session, data));
    results = (*static_cast<const QueryBatchFn*>(run))(service->sm, batch);
    return RAFTCS_OK;
  });
  return results;
}

QueryBeside Machine::query_beside(ServiceNum num, SessionNum session, const Bytes& data) const {
  const Service* service = impl_->state.service(num);
  if (service == nullptr || service->sm == nullptr || !impl_->applier.failed().is_ok()) return {};
  std::shared_ptr<Beside> beside = service->beside();
  if (beside == nullptr) return {};
  auto about = std::make_shared<Service>();
  about->name = service->name;
  about->type_id = service->type_id;
  return {std::move(beside), std::move(about), data,
          impl_->context_of(*service).query(session, data)};
}

std::shared_ptr<Readable> Machine::readable(ServiceNum num) const {
  const auto service = impl_->state.place_of(num);
  if (service == impl_->state.services.end()) return nullptr;
  Readable* const found = (*service)->readable();
  return found == nullptr ? nullptr : std::shared_ptr<Readable>(*service, found);
}

QueryContext Machine::query_context(ServiceNum num) const {
  return impl_->context_of(*impl_->state.service(num));
}

void Machine::set_log_time(LogTime time) { impl_->log_time = std::max(impl_->log_time, time); }

QueryResult QueryBeside::with(const Status& status, QueryResult&& result) const {
  if (status.is_ok()) return std::move(result);
  QueryResult refused;
  const bool is_ours =
      status.code() == RAFTCS_ERR_BUSY || status.code() == RAFTCS_ERR_RESOURCE_LIMIT;
  refused.status =
      is_ours ? status : about_->failure("query", Index(), status.code(), status.text());
  return refused;
}

QueryResult QueryBeside::operator()(const Patience& patience) const {
  QueryResult result;
  QueryCall call(&result);
  std::string what;
  Status status;
  const raftcs_status_t thrown = guarded(&what, [&]() -> raftcs_status_t {
    status = beside_->query(query_, call.sink, patience);
    return RAFTCS_OK;
  });
  if (thrown != RAFTCS_OK) status = {thrown, what};
  return with(status, std::move(result));
}

void QueryBeside::run_all(std::span<const QueryBeside* const> all, const Patience& patience,
                          const Answered& answered) {
  if (all.size() == 1) return answered(0, (*all[0])(patience));
  std::vector<QueryResult> results(all.size());
  std::deque<QueryCall> calls;
  std::vector<Beside::Asked> asked;
  for (size_t i = 0; i < all.size(); ++i) {
    calls.emplace_back(&results[i]);
    asked.push_back({&all[i]->query_, &calls.back().sink});
  }
  std::vector<bool> is_told(all.size());
  const auto tell = [&](size_t i, const std::optional<Status>& status) {
    is_told[i] = true;
    answered(i,
             status ? std::optional(all[i]->with(*status, std::move(results[i]))) : std::nullopt);
  };
  std::string what;
  const raftcs_status_t thrown = guarded(&what, [&]() -> raftcs_status_t {
    all[0]->beside_->query_all(asked, patience, tell);
    return RAFTCS_OK;
  });
  for (size_t i = 0; thrown != RAFTCS_OK && i < all.size(); ++i)
    if (!is_told[i]) tell(i, Status(thrown, what));
}

Status Machine::try_service(CreateService* op, bool makes_apart) const {
  const raftcs_sm_type_t* type = impl_->types.find(op->type);
  if (type == nullptr)
    return {RAFTCS_ERR_NOT_FOUND,
            "no plugin of the leader offers the type '" + op->type + "'; see: raftcs plugin list"};
  if ((type->flags & RAFTCS_SM_TABLES) != 0) {
    *op = {op->name, op->type, 1, false, false, true};
    return Status::ok();
  }
  if (op->apply_version == 0) op->apply_version = type->apply_version_min;
  // Else each snapshot of the node would have all of its files.
  op->has_directory = (type->flags & RAFTCS_SM_OWN_DIRECTORY) != 0;
  if ((type->flags & RAFTCS_SM_ON_DISK) != 0 || op->has_directory) op->apart = true;
  if (!op->apart || (type->flags & RAFTCS_SM_EARLY_REPLIES) == 0) op->early_replies = false;
  if (op->apart && !makes_apart) return Status::ok();
  return open_service(impl_->types, op->name, op->type, op->apply_version, Index()).status();
}

TypeOffer Machine::offer(const std::string& type_id) const {
  if (type_id == kLevelType) return {1, kLevelMax, false};
  return impl_->types.offer(type_id);
}

Index Machine::applied() const { return impl_->state.applied; }
Term Machine::applied_term() const { return impl_->state.term; }
LogTime Machine::time() const { return impl_->state.time; }
LogTime Machine::next_timer() const {
  LogTime next = LogTime::never();
  if (!impl_->applier.failed().is_ok()) return next;
  for (const Service* s : impl_->state.inline_services) {
    LogTime at;
    std::string what;
    // Now, if it cannot say: a leader then proposes a Tick, at which its failure shows.
    if (s->next_timer(&at, &what) != RAFTCS_OK) at = LogTime{};
    next = std::min(next, at);
  }
  return next;
}
bool Machine::wants_presence() const {
  for (const Service* s : impl_->state.inline_services)
    if (function_of(*s->type, &raftcs_sm_type_t::session_presence) != nullptr) return true;
  return false;
}
uint64_t Machine::pushes_dropped() const { return impl_->state.pushes_dropped; }
uint64_t Machine::state_hash() const {
  return mix(impl_->state.ops_hash, impl_->state.pushes_hash);
}

std::optional<Digest> Machine::digest() const {
  std::optional<Digest> all;
  if (!impl_->applier.failed().is_ok()) return all;
  for (const auto& s : impl_->state.services) {
    if (s->apart != nullptr) continue;
    if ((s->type->flags & RAFTCS_SM_HAS_DIGEST) == 0 || s->type->digest == nullptr) continue;
    uint64_t one = 0;
    std::string what;
    if (s->digest(&one, &what) != RAFTCS_OK) return std::nullopt;
    if (!all) all.emplace();
    all->value = mix(mix(all->value, s->num.value), one);
    if (const uint64_t kind = s->digest_kind(); kind != 0)
      all->kind = mix(mix(all->kind, s->num.value), kind);
  }
  return all;
}

std::optional<SessionInfo> Machine::session(SessionNum num) const {
  const Session* session = impl_->state.sessions.find(num);
  if (session == nullptr) return std::nullopt;
  return session->info();
}

std::vector<SessionInfo> Machine::sessions() const {
  std::vector<SessionInfo> all;
  for (const Session* s : impl_->state.sessions.sorted()) all.push_back(s->info());
  return all;
}

std::optional<SessionInfo> Machine::session_after(SessionNum num) const {
  const Session* session = impl_->state.sessions.next_after(num);
  if (session == nullptr) return std::nullopt;
  return session->info();
}

std::vector<ServiceInfo> Machine::services() const {
  std::vector<ServiceInfo> all;
  for (const auto& s : impl_->state.services)
    all.push_back({s->num, s->name, s->type_id, s->apply_version, s->apart != nullptr,
                   s->apart != nullptr && s->apart->stands,
                   s->apart != nullptr && level() >= kLevelEarly &&
                       s->early_until() == kAlwaysEarly,
                   s->has_tables, s->capabilities, s->snapshot_bytes});
  return all;
}

uint64_t Machine::services_made() const { return impl_->state.services_made; }
bool Machine::services_changed() const { return impl_->state.service_changes != 0; }
uint32_t Machine::level() const { return impl_->state.level; }
const TableQuota& Machine::table_quota() const { return impl_->state.table_quota; }
NamesView Machine::idempotency_keys() const { return impl_->state.names.view(); }

NamesInfo Machine::names() const {
  const State& s = impl_->state;
  const uint64_t count = s.names.count(), bytes = s.names.bytes();
  if (const uint64_t budget = s.table_quota.budget.key_bytes; budget != 0)
    return {count, bytes, 100 * bytes / budget, budget, s.names.store.usage(s.time)};
  const uint64_t by_count = count == 0 ? UINT64_MAX : bytes * s.limits.names_max / count;
  return {count, bytes, s.names.used_percent(s.limits.names_max, s.limits.name_bytes_max),
          std::min(by_count, s.limits.name_bytes_max), s.names.store.usage(s.time)};
}

SessionBytes Machine::session_bytes() const {
  return {impl_->state.reply_bytes, impl_->state.push_bytes};
}

Result<uint64_t> Machine::state_bytes(ServiceNum num, uint64_t bytes_max) const {
  RCS_TRY(impl_->applier.between_entries());
  const Service* service = impl_->state.service(num);
  if (service == nullptr)
    return Status(RAFTCS_ERR_NOT_FOUND, "no service has number " + to_string(num));
  if (service->apart != nullptr) return uint64_t{service->apart->base.size()};
  return measure(*service, impl_->state.applied, bytes_max);
}

void Machine::set_backlog_store(BacklogStore* store) { impl_->state.backlog_store = store; }

void Machine::replay() { impl_->state.replays = true; }

bool Machine::is_apart(ServiceNum num) const {
  const Service* service = impl_->state.service(num);
  return service != nullptr && service->apart != nullptr;
}

bool Machine::has_tables(ServiceNum num) const {
  const Service* service = impl_->state.service(num);
  return service != nullptr && service->has_tables;
}

TableVersions Machine::pin_tables() {
  TableVersions all;
  for (const auto& s : impl_->state.services)
    if (s->has_tables && impl_->applier.failed().is_ok())
      all.emplace_back(s->num, store_of(*s).pin());
  return all;
}

void Machine::pin_changed_tables(TableVersions* out) {
  if (!impl_->applier.failed().is_ok()) return;
  compact_changed(impl_->state);
  pin_changed(impl_->state, out);
}

Status Machine::put_table_row(ServiceNum service, std::string_view key, std::string_view value) {
  impl_->state.changed_tables.insert(service);
  return store_of(*impl_->state.service(service)).put(key, value);
}

bool Machine::may_need_trim() const { return !impl_->state.untrimmed_tables.empty(); }

void Machine::advance_long_reads(uint64_t kept_bytes_max) {
  if (impl_->applier.failed().is_ok()) advance_reads_of_changed(impl_->state, kept_bytes_max);
}

void Machine::advance_long_reads(const TableVersions& pinned, uint64_t kept_bytes_max) {
  if (impl_->applier.failed().is_ok()) advance_reads_of(impl_->state, pinned, kept_bytes_max);
}

TablesTrimmed Machine::trim_tables() {
  return impl_->applier.failed().is_ok() ? trim_changed(impl_->state) : TablesTrimmed();
}

std::vector<ServiceNum> Machine::quick_writers(std::span<const raft::Entry> entries,
                                               uint64_t rows_max) const {
  if (!impl_->applier.between_entries().is_ok()) return {};
  return find_quick_writers(impl_->state, entries, rows_max);
}

void Machine::write_in_place(std::span<const ServiceNum> writers,
                             const std::function<void()>& apply_entries, TableVersions* out) {
  for (const ServiceNum num : writers) {
    store_of(*impl_->state.service(num)).collect_pins();
    impl_->state.changed_tables.insert(num);
  }
  apply_entries();
  RCS_CHECK(impl_->applier.failed().is_ok());
  pin_changed(impl_->state, out);
}

std::vector<bool> Machine::forecast(const std::vector<Command>& commands) const {
  return forecast_runs(impl_->state, commands);
}

void Machine::clear() {
  State fresh;
  fresh.alone = impl_->state.alone;
  fresh.limits = impl_->state.limits;
  fresh.backlog_store = impl_->state.backlog_store;
  impl_->log_time = {};
  impl_->state = std::move(fresh);
  impl_->applier.reset();
}

std::vector<Beginning> Machine::beginnings(ServiceNum only) const {
  std::vector<Beginning> all;
  for (const auto& s : impl_->state.services) {
    if (s->apart == nullptr || (only && s->num != only)) continue;
    const Apart& apart = *s->apart;
    all.push_back({s->num,
                   apart.base_at,
                   apart.base,
                   {apart.work.begin(), apart.work.end()},
                   apart.answered,
                   apart.engines,
                   s->early_until(),
                   {apart.logged.begin(), apart.logged.end()}});
  }
  return all;
}

std::map<ServiceNum, Index> Machine::bases() const {
  std::map<ServiceNum, Index> all;
  for (const auto& s : impl_->state.services)
    if (s->apart != nullptr) all[s->num] = s->apart->base_at;
  return all;
}

void Machine::advance(ServiceNum num, Index at, Bytes base, bool replaces) {
  Service* service = impl_->state.service(num);
  if (service == nullptr || service->apart == nullptr || at < service->apart->base_at) return;
  if (at == service->apart->base_at && !replaces) return;
  Apart& apart = *service->apart;
  apart.drop_work_through(at);
  while (!apart.logged.empty() && apart.logged.front().entry <= at) apart.logged.pop_front();
  apart.base_at = at;
  apart.base = std::move(base);
}

std::vector<Push> Machine::pushes_after(SessionNum num, PushId after, size_t count_max,
                                        size_t bytes_max) const {
  std::vector<Push> found;
  const Session* session = impl_->state.sessions.find(num);
  if (session == nullptr) return found;
  const uint64_t first = after > session->acked_push ? after - session->acked_push : 0;
  size_t bytes = 0;
  for (uint64_t i = first; i < session->pushes.size() && found.size() < count_max; ++i) {
    const StoredPush& p = session->pushes[i];
    bytes += p.payload.size();
    if (bytes > bytes_max && !found.empty()) break;
    found.push_back({num, session->acked_push + i + 1, p.payload, p.created, p.service});
  }
  return found;
}

std::vector<SilentSession> Machine::silent_sessions(LogTime now, size_t count_max) const {
  std::vector<SilentSession> silent;
  impl_->state.sessions.for_each([&](const Session& s) {
    if (s.silent_at(now)) silent.push_back({s.num, now - s.last_active});
  });
  std::sort(silent.begin(), silent.end(), [](auto& a, auto& b) { return a.num < b.num; });
  if (silent.size() > count_max) silent.resize(count_max);
  return silent;
}

// Its copies do so when they come there.
static raftcs_status_t leap_apart(TypeSource& types, const State& state, Service& service,
                                  Index to) {
  const auto made = open_service(types, service.name, service.type_id, service.apply_version, {});
  std::string what;
  if (made && (*made)->leap({}, to, &what) == RAFTCS_ERR_UNSUPPORTED) return RAFTCS_ERR_UNSUPPORTED;
  OpsWriter work;
  work.add(LeapNumbers{to});
  service.apart->engines.clear();  // the new cluster records its own
  service.apart->add_work({to, state.term, raft::EntryType::ops, state.time, work.take()},
                          service.num, nullptr);
  return RAFTCS_OK;
}

Result<std::vector<ServiceInfo>> Machine::leap(Index to, const std::vector<ServiceNum>& except) {
  RCS_TRY(impl_->applier.between_entries());
  State& state = impl_->state;
  state.note_all_tables_changed();
  std::vector<ServiceInfo> unaware;
  for (const auto& s : state.services) {
    std::string what;
    raftcs_status_t status = RAFTCS_ERR_UNSUPPORTED;
    if (std::find(except.begin(), except.end(), s->num) == except.end())
      status = s->apart != nullptr ? leap_apart(impl_->types, state, *s, to)
                                   : s->leap(state.applied, to, &what);
    if (status == RAFTCS_ERR_UNSUPPORTED)
      unaware.push_back({s->num, s->name, s->type_id, s->apply_version});
    else if (status != RAFTCS_OK)
      return s->failure("leap", state.applied, status, what);
  }
  state.applied = to;
  state.sessions.set_next_num(std::max(state.sessions.next_num(), SessionNum(to.value)));
  return unaware;
}

Result<std::unique_ptr<Snapshot>> Machine::begin_snapshot() {
  RCS_TRY(impl_->applier.between_entries());
  return take_snapshot(impl_->state);
}

Result<TableVersions> Machine::drop_tables() {
  std::vector<std::pair<const Service*, std::unique_ptr<store::Store>>> outlines;
  for (const auto& service : impl_->state.services) {
    if (!service->has_tables) continue;
    RCS_ASSIGN(outline, outline_of(store_of(*service)));
    outlines.emplace_back(service.get(), std::move(outline));
  }
  TableVersions pins;
  for (const auto& [service, outline] : outlines) {
    std::swap(store_of(*service), *outline);
    pins.emplace_back(service->num, store_of(*service).pin());
  }
  impl_->state.changed_tables.clear();
  impl_->state.untrimmed_tables.clear();
  return pins;
}

Status Machine::restore(const ReadFn& read) {
  RCS_ASSIGN(state, read_snapshot(impl_->types, read, impl_->state.backlog_store));
  state->alone = impl_->state.alone;
  state->replays = impl_->state.replays;
  state->limits.all_reply_bytes_max = impl_->state.limits.all_reply_bytes_max;
  state->limits.service_push_bytes_max = impl_->state.limits.service_push_bytes_max;
  state->limits.names_max = impl_->state.limits.names_max;
  state->limits.name_bytes_max = impl_->state.limits.name_bytes_max;
  state->index_services();
  state->note_all_tables_changed();
  impl_->state = std::move(*state);
  impl_->applier.reset();
  return Status::ok();
}

}  // namespace raftcs::rsm
