// own_writes.cpp: see own_writes.hpp.
#include "client/own_writes.hpp"

#include <algorithm>

#include "wire/call_user.hpp"

namespace raftcs::client {
namespace {

std::string_view without_user(std::string_view service) {
  return service.substr(0, service.find(wire::kUserMark));
}

}  // namespace

OwnWrites::Gap OwnWrites::open_gap_or_zero() const {
  const Gap latest = latest_gap_;
  return latest > closed_for_all_ ? latest : 0;
}

OwnWrites::Read OwnWrites::own(const Engine::Call& query) const {
  return own(query, closed_for_.contains(without_user(query.service)) ? 0 : open_gap_or_zero());
}

// A linearizable query satisfies all bounds. The later steps of a watch are not linearizable, so a
// watch closes no gap.
OwnWrites::Read OwnWrites::own(const Engine::Call& query, Gap open) const {
  if (open != 0) return {.closes = query.watch ? 0 : open};
  return {wire::Consistency::stale, query.max_age_ms, std::max(query.min_index, Index(index_))};
}

void OwnWrites::open_gap() {
  ++latest_gap_;
  closed_for_.clear();
}

// A query that began before the latest gap may have missed its change.
void OwnWrites::close_gap(std::string_view service, Gap gap) {
  if (gap == latest_gap_) closed_for_.emplace(without_user(service));
}

void OwnWrites::forget() {
  index_ = 0;
  raise(closed_for_all_, latest_gap_);
}

}  // namespace raftcs::client
