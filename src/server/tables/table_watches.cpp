// table_watches.cpp: see table_watches.hpp.
#include "server/tables/table_watches.hpp"

#include <algorithm>
#include <utility>

#include "server/tables/user_access.hpp"

namespace raftcs::server {
namespace {

// One result can go to every watcher, and each gets a copy.
constexpr uint64_t kWatchBytesPerStep = 1 << 20, kWatchAnswerHeadBytes = 512;
constexpr uint64_t kWatcherBytes = 1024;

}  // namespace

TableWatches::TableWatches(NodeState& node, Clients& clients, Sessions& sessions,
                           ServiceNum service)
    : node_(node),
      clients_(clients),
      replies_(sessions.replies),
      service_(service),
      live_(node.options.bounds.watch_bytes_max) {}

// Half of the member's share is for the calls, and half for those who wait.
uint64_t TableWatches::bytes_max() const {
  return std::min(node_.options.bounds.watch_bytes_max, node_.local_share_bytes / 2);
}

uint64_t TableWatches::watchers_max() const {
  return std::min<uint64_t>(node_.options.bounds.watchers_max,
                            node_.local_share_bytes / 2 / kWatcherBytes);
}

tables::LiveQueries& TableWatches::live() {
  live_.set_limit(bytes_max());
  live_.set_position(node_.applied, node_.now);
  return live_;
}

void TableWatches::add(QueryItem&& item, tables::Call call) {
  replies_.settle(item);
  arrival_bytes_ += kWatchAnswerHeadBytes + item.payload.size();
  arrivals_.emplace_back(std::move(item), std::move(call));
  while (arrival_bytes_ > bytes_max() / 4) take_arrival();
}

// A request without an index is linearizable, so it must not get the result of an earlier run. If
// it only repeats a request that has timed out, that run may be the one which it is waiting for.
void TableWatches::take_arrival() {
  auto [item, call] = std::move(arrivals_.front());
  arrivals_.pop_front();
  arrival_bytes_ -= kWatchAnswerHeadBytes + item.payload.size();
  if (const auto before = by_watch_.find({item.conn, item.watch.id}); before != by_watch_.end())
    if (const auto replaced = take(before->second); replaced && !item.min_index)
      item.min_index = replaced->min_index;
  if (!item.min_index) item.min_index = node_.applied;
  if (waiting_.size() >= watchers_max()) return refuse_for_lack_of_room(item);
  const auto wait_ms = static_cast<DurationNs>(std::min(item.watch.wait_ms, wire::kWatchWaitMaxMs));
  live().add(++last_waiter_,
             {.call = std::move(call),
              .digest = item.watch.digest == wire::kNoWatchResult ? 0 : item.watch.digest,
              .min_index = item.min_index,
              .until = node_.now + wait_ms * kNsPerMs,
              .repeats = item.watch.repeats});
  item.payload = {};
  by_watch_[{item.conn, item.watch.id}] = last_waiter_;
  waiting_.emplace(last_waiter_, std::move(item));
}

std::optional<QueryItem> TableWatches::take(WaiterId id) {
  auto taken = waiting_.extract(id);
  if (!taken) return std::nullopt;
  live().remove(id);
  by_watch_.erase({taken.mapped().conn, taken.mapped().watch.id});
  if (waiting_.empty()) {
    unsent_.clear();
    live_.take_answers();
  }
  return std::move(taken.mapped());
}

std::vector<tables::LiveQueries::Run> TableWatches::step() {
  for (int64_t left = tables::kWatchWorkPerStep; left > 0 && !arrivals_.empty(); --left)
    take_arrival();
  std::vector<tables::LiveQueries::Run> runs = live().step();
  for (tables::LiveQueries::Answer& answer : live_.take_answers())
    unsent_.push_back(std::move(answer));
  if (unsent_.empty()) return runs;
  const auto service = std::ranges::find_if(
      node_.services, [this](const auto& each) { return each.second.num == service_; });
  const std::string name = service == node_.services.end() ? "" : service->first;
  for (uint64_t bytes = 0; !unsent_.empty() && bytes < kWatchBytesPerStep;) {
    const tables::LiveQueries::Answer answer = std::move(unsent_.front());
    unsent_.pop_front();
    bytes += kWatchAnswerHeadBytes + answer.result.reply.size();
    send(answer, name);
  }
  return runs;
}

// The key may have lost its role while the request was waiting.
Status TableWatches::check_permission(const Connection& connection, const QueryItem& item,
                                      const std::string& service) {
  RCS_TRY(node_.access.to_use(connection.key, config::Role::read, service));
  return authorize_query_user(node_.access, connection.key, item.user, item.payload);
}

void TableWatches::send(const tables::LiveQueries::Answer& answer, const std::string& service) {
  const std::optional<QueryItem> item = take(answer.waiter);
  if (!item) return;
  Connection* connection = clients_.find(item->conn);
  if (connection == nullptr) return;
  if (const Status allowed = check_permission(*connection, *item, service); !allowed.is_ok())
    return replies_.refuse(*item, allowed.code(), 0, allowed.text());
  using Kind = tables::LiveQueries::Answer::Kind;
  if (answer.kind == Kind::no_room) return refuse_for_lack_of_room(*item);
  wire::QueryResponse response;
  response.channel = item->channel;
  response.correlation = item->correlation;
  response.status = answer.result.has_failed ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_OK;
  response.app_code = answer.result.app_code;
  response.result = answer.result.reply;
  response.index = answer.index;
  response.repeats = item->watch.repeats;
  response.digest = answer.kind == Kind::result ? answer.digest : item->watch.digest;
  if (answer.kind == Kind::undecided) {
    response.status = RAFTCS_ERR_BUSY;
    response.result = Bytes::copy(
        "its query waits for a worker, or for " +
        (missing_index_.empty() ? "an index" : "index '" + missing_index_ + "'") + " to be built");
  }
  if (response.result.size() > node_.wire_limits.payload_bytes_max) {
    const Status too_large = clients_.too_large("the result", response.result.size());
    response.status = too_large.code();
    response.result = Bytes::copy(too_large.text());
  }
  clients_.send(*connection, response);
}

void TableWatches::refuse_for_lack_of_room(const QueryItem& item) {
  replies_.refuse(
      item, RAFTCS_ERR_RESOURCE_LIMIT, 0,
      "this member has reached its limit for the service: " + std::to_string(watchers_max()) +
          " watchers, or " + std::to_string(bytes_max() >> 20) +
          " MiB for their calls. Close some watches, or spread them over the members");
}

void TableWatches::refuse_all(const Status& why) {
  for (; !arrivals_.empty(); arrivals_.pop_front())
    replies_.refuse(arrivals_.front().first, why.code(), 0, why.text());
  arrival_bytes_ = 0;
  while (!waiting_.empty())
    if (const std::optional<QueryItem> item = take(waiting_.begin()->first))
      replies_.refuse(*item, why.code(), 0, why.text());
}

}  // namespace raftcs::server
