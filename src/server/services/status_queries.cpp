// status_queries.cpp: see status_queries.hpp.
#include "server/services/status_queries.hpp"

#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kStatusQueriesMax = 16;
constexpr size_t kStatusBytesMax = 64 << 10;
constexpr std::string_view kStatusQuery = "\x91\xa6status";

}  // namespace

StatusQueries::StatusQueries(NodeState& node, Clients& clients)
    : node_(node),
      clients_(clients),
      calls_(clients, AnsweredBy::node, kStatusQueriesMax,
             "too many status queries are in progress") {}

void StatusQueries::ask(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<rsm::ServiceInfo> service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  if (!service->has(rsm::ServiceCapabilities::kStatusQuery))
    return clients_.answer(origin, Status::ok(), "{}");
  QueryItem item;
  item.status_token = calls_.add(origin);
  if (item.status_token == 0) return;
  item.service = service->num;
  item.payload = Bytes::copy(kStatusQuery);
  item.since = node_.now;
  node_.out.apply.push_back(ApplyQueries{{std::move(item)}});
}

void StatusQueries::take_results(std::vector<QueryDone>& queries) {
  std::erase_if(queries, [this](const QueryDone& done) {
    if (done.item.status_token == 0) return false;
    const auto call = calls_.take(done.item.status_token);
    if (!call) return true;
    const std::string_view text = done.result.data.view();
    if (!done.result.status.is_ok())
      clients_.answer(call->origin, done.result.status);
    else if (text.size() > kStatusBytesMax || !text.starts_with('{') ||
             !nlohmann::json::accept(text))
      clients_.answer(call->origin,
                      {RAFTCS_ERR_PLUGIN_FAILED,
                       "the service's status is not a JSON object of at most 64 KiB"});
    else
      clients_.answer(call->origin, Status::ok(), std::string(text));
    return true;
  });
}

}  // namespace raftcs::server
