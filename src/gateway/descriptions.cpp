// descriptions.cpp: see descriptions.hpp.
#include "gateway/descriptions.hpp"

#include <utility>
#include <vector>

namespace gateway {
namespace {

constexpr size_t kParsedDescriptionsMax = 256;
constexpr size_t kCachedServicesMax = 1024;

}  // namespace

// A request with bounds, or for the leader, may get another answer, so it waits for no other.
void Descriptions::fetch(const std::string& service, Request request) {
  request.query.payload = tools::kDescribeQuery;
  request.query.is_query = true;
  if (request.query.bounds.max_age_ms != 0 || request.query.bounds.min_index != 0 ||
      request.query.is_for_leader) {
    const auto on_reply = [this, service, done = request.done](const Reply& reply) {
      done(reply, remember(service, reply));
    };
    return cluster_.ask(service, request.query, "", on_reply, request.deadline);
  }
  std::deque<Request>& requests = waiting_[service];
  requests.push_back(std::move(request));
  if (requests.size() == 1) ask(service);
}

void Descriptions::ask(const std::string& service) {
  const std::deque<Request>& requests = waiting_.at(service);
  const auto on_reply = [this, service, askers = requests.size()](const Reply& reply) {
    answered(service, askers, reply);
  };
  cluster_.ask(service, requests.front().query, "", on_reply, requests.front().deadline);
}

// The query had the earliest deadline. If it ran out of time, requests with more time ask again.
void Descriptions::answered(const std::string& service, size_t askers, const Reply& reply) {
  std::deque<Request>& requests = waiting_.at(service);
  const bool is_late = reply.status == RAFTCS_ERR_TIMED_OUT || reply.status == RAFTCS_ERR_BUSY;
  const auto late_until =
      std::max(requests.front().deadline, Cluster::Clock::now()) + cluster_.timeout() / 20;
  std::vector<Request> ended;
  for (; askers > 0 && (!is_late || requests.front().deadline <= late_until); --askers) {
    ended.push_back(std::move(requests.front()));
    requests.pop_front();
  }
  if (requests.empty())
    waiting_.erase(service);
  else
    ask(service);
  const Description description = remember(service, reply);
  for (const Request& request : ended) request.done(reply, description);
}

Descriptions::Description Descriptions::cached(const std::string& service) const {
  const auto known = cached_.find(service);
  return known == cached_.end() ? nullptr : known->second;
}

Descriptions::Description Descriptions::remember(const std::string& service, const Reply& reply) {
  Description description = parse(reply);
  forget(service);
  if (!description) return nullptr;
  if (cached_.size() >= kCachedServicesMax) cached_.clear();
  cached_.emplace(service, description);
  return description;
}

Descriptions::Description Descriptions::parse(const Reply& reply) {
  if (reply.status != RAFTCS_OK || reply.app_code != 0) return nullptr;
  if (const auto known = parsed_.find(reply.data); known != parsed_.end()) return known->second;
  auto description = tools::parse_description(reply.app_code, reply.data);
  if (!description) return nullptr;
  if (parsed_.size() >= kParsedDescriptionsMax) parsed_.clear();
  return parsed_[std::string(reply.data)] =
             std::make_shared<tools::ServiceDescription>(std::move(*description));
}

}  // namespace gateway
