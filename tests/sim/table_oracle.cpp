// table_oracle.cpp: see table_oracle.hpp.
#include "sim/table_oracle.hpp"

#include <algorithm>
#include <utility>

#include "rsm/hash.hpp"
#include "sim/chain_export.hpp"
#include "table_store/feed.hpp"
#include "table_store/layout.hpp"
#include "tables/admin/timers.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/rows/tasks.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kRerunsPerSetback = 16;
// The rows of a change feed, as in docs/internals/storage-format.md.
constexpr uint64_t kFeedChangeHeadBytes = 7, kFeedPartBytes = 960;
constexpr uint64_t kFeedPartOverheadBytes = store::kRowOverheadBytes + 14;
constexpr uint64_t kFeedOwnBytes = store::kRowOverheadBytes + store::kFeedKey.size() + 32;

bool abandons_hook(const rsm::Transaction& op) {
  const std::string tasks = store::key_in(store::Space::tasks);
  bool found = false;
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    found = found || (row && key.starts_with(tasks) && tables::is_abandoned(*row));
    return true;
  });
  return found;
}

bool renews_feed_id(const rsm::Transaction& op) {
  return !store::for_each_write(op.writes, [](std::string_view key, auto row) {
    return !row || key != store::kEndedFeedIdsKey;
  });
}

// Beyond the quota, a task that has failed is scheduled again without the reason.
bool omits_reason(const rsm::Transaction& op) {
  std::set<std::string_view> scheduled, without_reason;
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (key.starts_with(store::key_in(row ? store::Space::tasks : store::Space::failures)))
      (row ? scheduled : without_reason).insert(key.substr(store::kSpaceBytes));
    return true;
  });
  return !op.command.session && !scheduled.empty() && scheduled == without_reason;
}

store::ImportState import_state_in(std::string_view row) {
  ByteReader in(Bytes::copy(row));
  return {static_cast<store::ImportStage>(in.u8()), in.u64(), in.u64(),
          static_cast<int64_t>(in.u64())};
}

}  // namespace

std::optional<LedgerOp> TableOracle::applied(const rsm::Transaction& op, Term term) {
  Service& service = services_[op.service];
  const uint64_t bytes_before = data_bytes();
  const auto row_count = [](const Service& of) {
    return std::ranges::count_if(of.row_bytes, [](const auto& row) { return row.second != 0; });
  };
  const auto rows_before = row_count(service);
  const uint64_t feed_bytes_before = service.feed_bytes, feed_start_before = service.feed_start;
  note_changes(service, op);
  if (renews_feed_id(op) &&
      (service.feed_start != feed_start_before || service.feed_bytes != feed_bytes_before))  // T32
    fail_("the new id of a leadership restarted or resized a change feed");
  note_writes(service, op);
  if (service.feed_bytes > feed_bytes_before && service.quota_bytes > 0) {  // T13
    hit_("a change feed grew under a quota");
    const uint64_t import_bytes = has_unfinished_import() ? service.quota_bytes / 16 : 0;
    if (data_bytes() > service.quota_bytes + import_bytes)
      fail_("a change feed made the tables grow beyond their quota");
  }
  check_deployment(service, op);
  if (world_.has_jobs)
    if (const std::string fault = service.indexes.applied(op, model_.applied(), hit_);
        !fault.empty())
      fail_(fault);
  const bool is_over_quota =
      op.reply.view().ends_with(tables::kOverQuotaReason) || omits_reason(op) ||
      op.writes.view().find(tables::kOverQuotaReason) != std::string_view::npos;
  if (is_over_quota) ++tallies_[{op.service, term}].unmarked;
  if (!op.command.session && !renews_feed_id(op)) service.was_last_task_over_quota = is_over_quota;
  const bool has_failed = op.result == rsm::Transaction::Result::failed;
  if ((has_failed || op.app_code != 0) && (!op.writes.empty() || !op.pushes.empty()))
    fail_("a failed or refused table command has effects");  // T2
  check_import(service, op);
  if (check_drop(service, op) || is_tool_command(op)) return std::nullopt;
  const ChainRun* run = world_.marked_in(op.command.session ? op.reply.view() : op.writes.view());
  if (run == nullptr && op.command.session && !has_failed)
    fail_("a table command has a reply that no method gave");
  if (run == nullptr || run->was_lost()) return std::nullopt;
  // Abandoning a start hook repeats the reason of its last failure, which names that run.
  if (run->ending == Ending::throws && is_committed(*run) && abandons_hook(op)) return std::nullopt;
  if (!committed_.insert(run->number).second) fail_("one run of a method was applied twice");
  if (run->service != op.service || run->read != service.states.rbegin()->second)  // T1
    fail_("transaction " + std::to_string(op.number) + " did not read the state before it");
  if (service.record.number != 0 &&
      (run->digest != service.record.active || service.superseded.contains(run->digest)))  // T14
    fail_("a transaction came from " + run->digest + " while " + service.record.active +
          " is active");
  if (run->now_ms < service.now_ms) fail_("now_ms went back between two transactions");  // T6
  service.now_ms = run->now_ms;
  service.quota_bytes = run->quota_bytes;
  const bool is_command = run->kind == ChainRun::Kind::command;
  if (is_command) check_command(service, *run, op);
  // T13. Running or replacing a task deletes its rows, which may pay for other growth.
  const bool may_exceed = row_count(service) <= rows_before || has_unfinished_import();
  if (is_command && run->timers.empty() && run->quota_bytes > 0 &&
      data_bytes() > std::max<uint64_t>(
                         bytes_before, run->quota_bytes + (may_exceed ? run->quota_bytes / 16 : 0)))
    fail_("a command made the tables grow beyond their quota");
  if (run->ending == Ending::returns) {
    if (op.pushes.size() != run->pushes) fail_("a transaction lacks a push that was accepted");
    service.states[model_.applied()] = service.states_by_number[op.number] = run->wrote;
    if (is_command) {
      for (const std::string& name : run->timers) {
        service.deadlines_ms[name] = run->deadline_ms;
        service.is_task[name] = run->is_task;
      }
    } else {
      check_task(service, *run);
    }
  }
  if (!is_command || has_failed) return std::nullopt;
  return run->op;
}

void TableOracle::rejected(const rsm::Transaction& op, Term term) {
  ++tallies_[{op.service, term}].setbacks;
}

uint64_t TableOracle::data_bytes() {
  uint64_t sum = 0;
  for (const auto& [num, name] : model_.table_services()) {
    sum += services_[num].feed_bytes;
    for (const auto& [key, bytes] : services_[num].row_bytes) sum += bytes;
  }
  return sum;
}

bool TableOracle::has_unfinished_import() {
  for (const auto& [num, name] : model_.table_services())
    if (model_.is_imported(num) && services_[num].import.stage != store::ImportStage::done)
      return true;
  return false;
}

// T32. A sweep changes nothing that a reader could see.
void TableOracle::note_changes(Service& service, const rsm::Transaction& op) {
  const std::string first_table = store::key_in(store::Space::first_table);
  std::vector<RowChange> changes;
  bool is_sweep = false;
  uint64_t change_bytes = 0;
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (key == store::kFeedKey) {
      service.feed_start = row ? store::number_in(row->substr(16, 8)) : 0;
      if (row) service.feed_starts[store::number_in(row->substr(0, 8))] = service.feed_start;
      service.feed_bytes = row ? store::number_in(row->substr(8, 8)) : 0;
    }
    is_sweep |= key.starts_with(store::kSweepPrefix) &&
                key.substr(store::kSweepPrefix.size()) >= first_table;
    const auto before = service.row_bytes.find(std::string(key));
    const bool existed = before != service.row_bytes.end() && before->second != 0;
    if (key < first_table || (!row && !existed)) return true;
    changes.emplace_back(op.number, !row ? "delete" : existed ? "update" : "insert");
    change_bytes += kFeedChangeHeadBytes + key.size() + row.value_or("").size();
    return true;
  });
  if (!is_sweep) service.changes.insert(service.changes.end(), changes.begin(), changes.end());
  // Any two neighbouring parts exceed the size of one.
  const uint64_t parts = std::min<uint64_t>(changes.size(), 1 + 2 * change_bytes / kFeedPartBytes);
  service.feed_history[op.number] = {service.feed_start, service.feed_bytes,
                                     is_sweep ? 0 : change_bytes + parts * kFeedPartOverheadBytes};
}

// T32. A full feed drops up to a sixteenth more than it must.
bool TableOracle::may_be_gone(ServiceNum service, uint64_t feed_id, uint64_t position) {
  const auto& history = services_[service].feed_history;
  const uint64_t start = services_[service].feed_starts[feed_id];
  uint64_t needed_bytes = kFeedOwnBytes;
  return std::any_of(history.upper_bound(position), history.end(), [&](const auto& each) {
    const FeedState& feed = each.second;
    needed_bytes += feed.added_bytes;
    return feed.start != start || needed_bytes > feed.keep_bytes - feed.keep_bytes / 16;
  });
}

std::vector<TableOracle::RowChange> TableOracle::changes_between(ServiceNum service, uint64_t after,
                                                                 uint64_t until) {
  const std::vector<RowChange>& all = services_[service].changes;
  return {std::ranges::upper_bound(all, after, {}, &RowChange::first),
          std::ranges::upper_bound(all, until, {}, &RowChange::first)};
}

ChainState TableOracle::state_after(ServiceNum service, uint64_t transaction) {
  return std::prev(services_[service].states_by_number.upper_bound(transaction))->second;
}

// The first attempt of a hook deletes its row, even if it fails.
void TableOracle::note_writes(Service& service, const rsm::Transaction& op) {
  const std::string hooks = store::key_in(store::Space::hooks);
  const std::string periodic = tables::task_prefix(store::TaskKind::timer) + "$every:beat";
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    const uint64_t bytes = row ? key.size() + row->size() + store::kRowOverheadBytes : 0;
    if (key >= store::key_in(store::Space::first_table))
      service.row_bytes[std::string(key)] = bytes;
    if (row && key.starts_with(tables::due_prefix(tables::kWaitsForCode)))
      hit_("a task waited for code that declares it");
    if (key == periodic && row) {
      const tables::Timer timer = tables::timer_of({key, *row});
      if (timer.waits_for_code) fail_("a periodic task waits for code");
      service.periodic_timer_ms = timer.deadline_ms - service.import.clock_offset_ms;
    } else if (key == periodic) {
      hit_("the schedule of an undeclared periodic task ended");
      service.periodic_timer_ms.reset();
    }
    if (key == store::kHooksKey) service.has_hooks = true;
    if (!key.starts_with(hooks)) return true;
    const SessionNum session = model_.session_seen_as(
        op.service, SessionNum(store::number_in(key.substr(hooks.size() + 8, 8))));
    if (static_cast<store::TaskKind>(key.back()) != store::TaskKind::session_start) {
      service.end_tried.insert(session);
    } else if (!row) {
      service.start_tried.insert(session);
    } else {  // it is owed again, and precedes the session's further commands
      hit_("a start hook was resumed after a rollback");
      service.start_tried.erase(session);
      service.commanded.erase(session);
    }
    return true;
  });
}

// T15, T28
void TableOracle::check_deployment(Service& service, const rsm::Transaction& op) {
  const tables::DeploymentRecord before = service.record;
  const std::string superseded = tables::superseded_key("");
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (row && key == tables::kDeploymentKey) service.record = tables::decode_record(*row);
    if (row && key.starts_with(superseded))
      service.superseded.emplace(key.substr(superseded.size()));
    return true;
  });
  const tables::DeploymentRecord& after = service.record;
  if (after == before) return;
  if (after.revision != before.revision + 1) fail_("a deployment was planned on an old record");
  if (after.cluster != before.cluster || after.protection == tables::Protection::unidentified)
    service.has_shared_file = false;
  if (service.has_shared_file && after.protection != tables::Protection::enforced)
    fail_("different files ended the protection of a service");
  service.has_shared_file |= after.was_copied && after.protection == tables::Protection::enforced;
  const bool is_rollback = service.superseded.erase(after.active) > 0;
  if (after.active == before.active || after.cluster != before.cluster) return;
  hit_(is_rollback ? "a deployment was rolled back" : "a deployment became active");
  if (accepted_.contains(after.active)) return;
  const bool is_unanimous = std::ranges::none_of(after.members, [&](const auto& each) {
    return each.second.digest != after.active && is_voter(each.first);
  });
  if (is_rollback && !deployed_.contains(after.active) && !is_unanimous)
    fail_("superseded code became active without being deployed again");
  if (!tables::is_declarations_id(before.accepted) &&
      op.writes.view().find("moves from position") != std::string_view::npos)
    fail_("a deployment that moves an argument was not held");
}

// T17. Returns true for a drop or a step of its sweep. T1 checks that they change no other field.
bool TableOracle::check_drop(Service& service, const rsm::Transaction& op) {
  bool is_sweep = false;
  store::for_each_write(op.writes, [&](std::string_view key, auto) {
    const std::string sweeps = store::key_in(store::Space::meta, "sweep");
    is_sweep =
        is_sweep || (key.starts_with(sweeps) && key.size() == sweeps.size() + store::kSpaceBytes);
    return true;
  });
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    const bool has_value = row && row->find(kExtraValue) != std::string_view::npos;
    const bool was_dropped = service.with_dropped.erase(std::string(key)) > 0;
    if (is_sweep && was_dropped) hit_("a dropped field was swept from a row");
    const bool had_value = service.with_extra.erase(std::string(key)) > 0;
    if (is_sweep && has_value != had_value) fail_("a sweep cleared the wrong field");
    if (has_value) service.with_extra.emplace(key);
    return true;
  });
  if (is_sweep && op.command.session) service.with_dropped.merge(service.with_extra);
  return is_sweep;
}

bool TableOracle::is_tool_command(const rsm::Transaction& op) const {
  return op.command.session && std::ranges::any_of(tool_calls_, [&op](const std::string& call) {
           return op.digest == rsm::hash64(op.service.value,
                                           reinterpret_cast<const uint8_t*>(call.data()),
                                           call.size());
         });
}

// T18. It also follows the commands for timers.
void TableOracle::check_import(Service& service, const rsm::Transaction& op) {
  const store::ImportStage before = service.import.stage;
  const std::string timers = tables::task_prefix(store::TaskKind::timer);
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (key == tables::kTimersPausedKey) service.are_timers_paused = row.has_value();
    if (key.starts_with(timers) && is_tool_command(op) &&
        service.deadlines_ms.erase(std::string(key.substr(timers.size()))) > 0)
      hit_("an operator cancelled a timer");
    if (key == store::kImportStateKey) service.import = import_state_in(row.value_or(""));
    for (uint64_t session = 1; session <= kExportedSessions; ++session) {
      const tables::Task hook{.kind = store::TaskKind::session_end, .session = session};
      if (key != store::hook_key(0, session, hook.kind) &&
          key != store::key_in(store::Space::tasks, hook.id()))
        continue;
      service.exported_hooks.erase(std::string(key));
      if (row) service.exported_hooks.emplace(key);
    }
    return true;
  });
  if (service.import.stage == before) return;
  const bool is_done = service.import.stage == store::ImportStage::done;
  if (is_done) hit_("an imported service opened");
  if (service.exported_hooks.size() != (is_done ? 0 : kExportedSessions))
    fail_("an import did not end each exported session");
  if (!is_done && service.row_bytes.size() != kExportedRows) fail_("an import has other rows");
}

// T18
void TableOracle::translate_imported(ChainRun* run) {
  if (!model_.is_imported(run->service)) return;
  const store::ImportState& import = services_[run->service].import;
  const bool is_hook = run->kind >= ChainRun::Kind::session_start;
  if (import.stage != store::ImportStage::done &&
      (!is_hook || import.stage == store::ImportStage::loading))
    fail_("a method ran before the import of its service was complete");
  if (run->now_ms < kExportedNowMs) fail_("now_ms went back after an import");
  const SessionNum seen =
      std::exchange(run->session, model_.session_seen_as(run->service, run->session));
  if (seen && !run->session && run->kind != ChainRun::Kind::session_end)
    fail_("a client had the number of an exported session");
  run->now_ms -= import.clock_offset_ms;
  run->deadline_ms -= import.clock_offset_ms;
}

std::optional<uint64_t> TableOracle::wanted_import_offset(ServiceNum service) {
  const store::ImportState& import = services_[service].import;
  if (import.stage != store::ImportStage::loading) return std::nullopt;
  return import.received_bytes;
}

std::string TableOracle::some_timer(ServiceNum service) {
  const std::map<std::string, int64_t>& timers = services_[service].deadlines_ms;
  return timers.empty() ? "" : timers.begin()->first;
}

void TableOracle::check_command(Service& service, const ChainRun& run, const rsm::Transaction& op) {
  if (run.session != op.command.session) fail_("a table command ran for another session");
  if (service.has_hooks && !service.start_tried.contains(run.session))  // T4
    fail_("a command of session " + to_string(run.session) + " ran before its start hook");
  if (run.ending == Ending::throws) return;
  if (service.has_hooks) service.commanded.insert(run.session);
  // An idempotency key does not outlive its service.
  ServiceNum& ran_on = commands_[{run.op.who, run.op.what}];
  if (ran_on == op.service) fail_("a table command was applied twice");  // T2
  ran_on = op.service;
}

// T5. The end of a period outlives the timer, so no deployment can excuse a second run.
void TableOracle::check_period(Service& service, const ChainRun& run) {
  if (service.are_timers_paused) fail_("a periodic task ran during a pause");  // T19
  const int64_t end_ms = service.periodic_timer_ms.value_or(0);
  const int64_t start_ms = end_ms - kChainPeriodMs;
  if (run.now_ms < start_ms || run.now_ms >= end_ms)
    fail_("a periodic task is not due again within one period");
  if (start_ms < service.period_end_ms.value_or(start_ms))
    fail_("a periodic task ran twice in a period");
  service.period_end_ms = end_ms;
}

// T4, T5
void TableOracle::check_task(Service& service, const ChainRun& run) {
  if (run.kind == ChainRun::Kind::timer) {
    if (service.are_timers_paused) fail_("a timer fired during a pause");  // T19
    const auto timer = service.deadlines_ms.extract(run.timers.front());
    if (timer.empty())
      fail_("a timer fired twice, or was never set");
    else if (run.now_ms < timer.mapped())
      fail_("a timer fired early");
    else if (run.is_task != service.is_task[timer.key()])
      fail_("a task reached the method for timers, or a timer reached a task");
  } else if (run.kind == ChainRun::Kind::periodic) {
    check_period(service, run);
  } else if (run.kind == ChainRun::Kind::session_start) {
    if (!service.started.insert(run.session).second || service.end_tried.contains(run.session))
      fail_("a start hook ran twice, or after the end hook");
    if (service.commanded.contains(run.session))
      fail_("a start hook took effect after a command of its session");
  } else if (run.session &&
             (!service.ended.insert(run.session).second || !model_.ended_at(run.session))) {
    fail_("an end hook ran twice, or for a live session");
  }
}

ChainState TableOracle::state_at(ServiceNum service, Index index) {
  return std::prev(services_[service].states.upper_bound(index))->second;
}

std::string TableOracle::pending_task(ServiceNum num) {
  const Service& service = services_[num];
  // Hooks that exceed the quota hold up an import until an operator makes room.
  if (service.import.stage == store::ImportStage::ending_sessions)
    return service.was_last_task_over_quota ? "" : "an exported hook";
  if (!service.deadlines_ms.empty() && !service.are_timers_paused)
    return "timer " + service.deadlines_ms.begin()->first;
  // The last release has no periodic task, so that the cluster becomes idle.
  if (service.periodic_timer_ms && !service.are_timers_paused) return "the end of a schedule";
  if (!service.with_dropped.empty()) return "a sweep";
  if (!service.indexes.is_settled()) return "the build or the sweep of an index";
  if (!service.has_hooks) return {};
  for (const rsm::SessionInfo& session : model_.live_sessions())
    if (!service.start_tried.contains(session.num)) return "a start hook";
  for (const SessionNum session : service.start_tried)
    if (model_.ended_at(session) && !service.end_tried.contains(session)) return "an end hook";
  return {};
}

bool TableOracle::has_paused_timers() {
  return std::ranges::any_of(model_.table_services(), [this](const auto& each) {
    const Service& service = services_[each.first];
    return service.are_timers_paused &&
           (!service.deadlines_ms.empty() || service.periodic_timer_ms);
  });
}

// T11. The runs after a leader's last committed one were lost with its term, and do not count.
void TableOracle::check_reruns() {
  for (const ChainRun& run : world_.runs) {
    if (run.kind == ChainRun::Kind::query) continue;
    Tally& tally = tallies_[{run.service, run.term}];
    if (run.was_lost()) {
      ++tally.setbacks;
    } else if (is_committed(run)) {
      ++tally.useful;
      tally.discarded += std::exchange(tally.undecided, 0);
    } else {
      ++tally.undecided;
    }
  }
  for (const auto& [leadership, tally] : tallies_) {
    if (tally.discarded > tally.useful + kRerunsPerSetback * tally.setbacks + tally.unmarked)
      fail_(std::to_string(tally.discarded) + " runs were discarded for " +
            std::to_string(tally.useful) + " useful ones and " + std::to_string(tally.setbacks) +
            " rejections or lost workers");
  }
}

}  // namespace raftcs::sim
