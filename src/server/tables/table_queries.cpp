// table_queries.cpp: see table_queries.hpp.
#include "server/tables/table_queries.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "rsm/hash.hpp"
#include "server/tables/user_access.hpp"

namespace raftcs::server {
namespace {

// The scheduler's ids from here on are those of watched calls.
constexpr tables::QueryId kFirstWatchedId = uint64_t{1} << 63;
constexpr size_t kSpareNodesMax = 64;

tables::FlowId query_flow_of(uint64_t client, const Bytes& payload) {
  const std::string_view method = method_of(payload.view());
  return rsm::hash64(client, method.data(), method.size());
}

}  // namespace

TableQueries::TableQueries(NodeState& node, Clients& clients, Sessions& sessions,
                           ServiceNum service, const tables::Limits& limits,
                           tables::RunMeter& meter)
    : node_(node),
      clients_(clients),
      sessions_(sessions),
      service_(service),
      meter_(meter),
      scheduler_(
          limits, node.options.query_workers_max,
          [this](tables::QueryId id) { return has_caller(id); }, &meter),
      watches_(node, clients, sessions, service) {}

// Each method of a client is a flow, so that a gateway's quick queries pass its slow ones.
void TableQueries::add(QueryItem&& item, const store::SessionAliases& aliases) {
  const Connection* connection = clients_.find(item.conn);
  if (connection != nullptr) {
    const Status allowed =
        authorize_query_user(node_.access, connection->key, item.user, item.payload);
    if (!allowed.is_ok()) return refuse_new(std::move(item), allowed);
  }
  tables::Call call{
      .session = aliases.in_service(item.session),
      .caller = connection ? Bytes::copy(node_.access.name_of(connection->key)) : Bytes(),
      .payload = item.payload,
      .user = item.user,
      .is_watched = item.watch.id != 0};
  if (call.is_watched) return watches_.add(std::move(item), std::move(call));
  scheduler_.add(++last_id_, query_flow_of(rsm::mix(item.session.value, item.conn), item.payload),
                 std::move(call), {.since = item.since, .at = item.deadline}, asker_of(item));
  keep(last_id_, std::move(item));
}

bool TableQueries::has_caller(tables::QueryId id) const {
  if (id >= kFirstWatchedId) return watches_.has_waiters(id - kFirstWatchedId);
  const QueryItem& item = items_.at(id);
  return clients_.find(item.conn) != nullptr &&
         (!item.session || sessions_.table.find(item.session) != nullptr);
}

void TableQueries::keep(tables::QueryId id, QueryItem&& item) {
  if (spare_nodes_.empty()) {
    items_.emplace(id, std::move(item));
    return;
  }
  Items::node_type& node = spare_nodes_.back();
  node.key() = id;
  node.mapped() = std::move(item);
  items_.insert(std::move(node));
  spare_nodes_.pop_back();
}

QueryItem TableQueries::take(tables::QueryId id) {
  auto taken = items_.extract(id);
  RCS_CHECK(!taken.empty());
  if (taken.empty()) return {};
  QueryItem item = std::move(taken.mapped());
  if (spare_nodes_.size() < kSpareNodesMax) spare_nodes_.push_back(std::move(taken));
  return item;
}

std::vector<std::string> TableQueries::ran(TablesRan&& done) {
  const bool has_started = done.result.loss != tables::BatchResult::Loss::no_start;
  std::vector<std::string> failures;
  std::vector<QueryDone> answers;
  answers.reserve(done.result.results.size());
  for (auto& [id, result, applied, has_lost_worker] :
       scheduler_.job_done(done.worker, std::move(done.result), node_.now)) {
    if (result.is_logged()) failures.push_back(result.log_text());
    if (id >= kFirstWatchedId) {
      if (!has_started && !node_.leads()) watches_.refuse_all({RAFTCS_ERR_NOT_LEADER, {}});
      if (has_started) note_live_result(id - kFirstWatchedId, result);
      if (has_lost_worker)
        watches_.live().lost_worker(id - kFirstWatchedId, std::move(result));
      else
        watches_.live().ran(id - kFirstWatchedId, std::move(result), applied);
      continue;
    }
    QueryDone& answer = answers.emplace_back();
    answer.item = take(id);
    answer.item.elsewhere = !has_started && !node_.leads();  // a method fails on the leader too
    answer.applied = applied;
    time_use_.note(method_of(answer.item.payload.view()), result);
    if (answer.item.skips_clock && result.depends_on_time) {  // the client sends these two again
      answer.result.status = {RAFTCS_ERR_BUSY, "the query needs a newer time"};
    } else if (result.awaits_index) {
      answer.item.elsewhere = !node_.leads();
      answer.result.status = {RAFTCS_ERR_BUSY, result.reply.str()};
    } else if (result.has_failed) {
      answer.result.status = {RAFTCS_ERR_PLUGIN_FAILED, result.reply.str()};
    } else {
      answer.result.app_code = result.app_code;
      answer.result.data = std::move(result.reply);
    }
  }
  // A slow run is logged first, so that its reply adds no second line.
  if (meter_.has_events()) sessions_.usage.take_events(service_);
  sessions_.replies.answer_queries(answers);
  return failures;
}

void TableQueries::note_live_result(tables::LiveQueries::CallId call,
                                    const tables::CallResult& result) {
  if (result.awaits_index || !sessions_.meter.wants_live_result(result.has_failed)) return;
  const std::string_view method = method_of(watches_.live().payload_of(call));
  if (method.empty()) return;
  sessions_.meter.live_query_ran(
      service_, meter_.row(meter_.row_of(tables::RunKind::live_query, method)).name,
      result.has_failed);
}

void TableQueries::drop(const std::vector<tables::QueryId>& ids) {
  for (const tables::QueryId id : ids)
    if (const auto item = items_.find(id); item != items_.end())
      sessions_.usage.waited_in_vain({.service = service_,
                                      .kind = tables::RunKind::query,
                                      .method = method_of(item->second.payload.view()),
                                      .since = item->second.since});
  refuse(ids, {RAFTCS_ERR_BUSY, "the query's session ended while it was waiting"});
}

void TableQueries::probed(const WorkerProbed& done) {
  scheduler_.probed(done.worker, done.running_call, node_.now);
}

// A query's time is that of the state that it reads (query_clock.hpp).
void TableQueries::step(const std::shared_ptr<tables::Code>& code, const tables::Pinned& applied,
                        int64_t clock_offset_ms) {
  if (!watches_.is_idle())
    for (const auto& [id, call] : watches_.step())
      scheduler_.add(kFirstWatchedId + id, query_flow_of(call.session.value, call.payload), call,
                     {.since = node_.now});
  const LogTime time = RCS_MUTANT("T6") ? node_.raft.cluster_time(node_.now) : node_.applied_time;
  tables::QueryScheduler::Effects effects =
      scheduler_.step({.now = node_.now,
                       .code = code,
                       .tables = applied,
                       .applied = node_.applied,
                       .clocks = {.cluster_ms = time.ns / kNsPerMs + clock_offset_ms},
                       .cluster_level = node_.cluster_level});
  for (tables::BatchJob& job : effects.jobs)
    add_table_job(&node_.out.tables, service_, RunTables{.job = std::move(job)});
  for (const tables::WorkerId worker : effects.probes)
    add_table_job(&node_.out.tables, service_, ProbeWorker{worker});
  if (!effects.dropped.empty()) drop(effects.dropped);
  if (effects.late.empty()) return;
  std::vector<QueryDone> answers;
  answers.reserve(effects.late.size());
  for (const tables::QueryId id : effects.late) answers.push_back(QueryDone::too_late(take(id)));
  sessions_.replies.answer_queries(answers);
}

void TableQueries::refuse_new(QueryItem&& item, const Status& why) {
  keep(++last_id_, std::move(item));
  refuse({last_id_}, why);
}

void TableQueries::refuse_waiting(const Status& why) {
  watches_.refuse_all(node_.leads() ? why : Status(RAFTCS_ERR_NOT_LEADER, {}));
  refuse(scheduler_.take_waiting(), why);
}

void TableQueries::close(const Status& why) {
  watches_.refuse_all(why);
  std::vector<tables::QueryId> ids;
  ids.reserve(items_.size());
  for (const auto& [id, item] : items_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  refuse(ids, why);
}

void TableQueries::refuse(const std::vector<tables::QueryId>& ids, const Status& why) {
  std::vector<QueryDone> answers;
  for (const tables::QueryId id : ids) {
    if (id >= kFirstWatchedId) {
      watches_.live().did_not_run(id - kFirstWatchedId);
      continue;
    }
    QueryDone& answer = answers.emplace_back();
    answer.item = take(id);
    answer.item.elsewhere = !node_.leads() && node_.view.leader;
    answer.result.status = why;
    answer.applied = node_.applied;
  }
  sessions_.replies.answer_queries(answers);
}

}  // namespace raftcs::server
