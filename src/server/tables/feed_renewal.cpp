// feed_renewal.cpp: see feed_renewal.hpp.
#include "server/tables/feed_renewal.hpp"

#include <optional>

#include "base/check.hpp"
#include "table_store/feed.hpp"

namespace raftcs::server {
namespace {

std::optional<uint64_t> feed_id_of(const TableService& service) {
  const std::optional<store::Feed> feed = store::Feed::of(service.applied()->tree());
  return feed ? std::optional(feed->id) : std::nullopt;
}

}  // namespace

FeedRenewal::FeedRenewal(NodeState& node)
    : node_(node), phase_(node.environment.has_stale_feeds ? Phase::replaying : Phase::done) {}

bool FeedRenewal::is_stale(const TableService& service) const {
  if (phase_ == Phase::done) return false;
  // Release 0.8 ignores the marker, and may have added members. A follower cannot renew a feed.
  if (phase_ == Phase::replaying)
    return feed_id_of(service) && (node_.leads() || !node_.view.leader);
  const auto stale = stale_ids_.find(service.number());
  return stale != stale_ids_.end() && stale->second == feed_id_of(service);
}

void FeedRenewal::step(const std::map<ServiceNum, TableService>& services) {
  if (phase_ == Phase::replaying && node_.serving()) {
    for (const auto& [num, service] : services)
      if (const std::optional<uint64_t> id = feed_id_of(service)) stale_ids_.emplace(num, *id);
    phase_ = Phase::renewing;
  }
  RCS_CHECK(phase_ == Phase::renewing || stale_ids_.empty());
  if (phase_ != Phase::renewing) return;
  std::erase_if(stale_ids_, [&](const auto& each) {
    const auto found = services.find(each.first);
    if (found == services.end()) return true;
    if (is_stale(found->second)) return false;
    node_.log_line(RAFTCS_LOG_WARNING,
                   "service '" + found->second.name() +
                       "' has a new change feed, because readers of the old one may have seen "
                       "changes that this node lacks. They must read the tables again");
    return true;
  });
  if (!stale_ids_.empty()) return;
  node_.out.snapshot.emplace_back(UnmarkStaleFeeds{});
  phase_ = Phase::done;
}

}  // namespace raftcs::server
