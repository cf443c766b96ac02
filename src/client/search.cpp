// search.cpp: see search.hpp.
#include "client/search.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::client {

Way Search::begin(const Addresses& all, const Way& leader) {
  wake_at_ = Mono::never();
  Way way = route.choose(all, leader);
  std::erase(refused_, way.address);  // only the server's latest reply counts
  ++attempt_;
  return way;
}

bool Search::follows(const Way& hint) {
  route.target = hint;
  const bool at_once = !hint.empty() && has_credit_;
  has_credit_ = !at_once;
  return at_once;
}

void Search::wait(Random& random, DurationNs pause_max, DurationNs not_before, Mono now) {
  const DurationNs pause = std::min(backoff_.next(random), pause_max);
  wake_at_ = now + std::max(pause, random.at_least(not_before));
}

bool Search::end_pause(const Way& leader, Mono now) {
  const bool lacks_leader = trouble_ == RAFTCS_OK || trouble_ == RAFTCS_ERR_NO_LEADER ||
                            trouble_ == RAFTCS_ERR_UNREACHABLE;
  if (!lacks_leader || !std::exchange(may_end_pause_, false)) return false;
  route.target = leader;
  wake_at_ = std::min(wake_at_, now);
  return true;
}

bool Search::is_refused_by_all(const Addresses& all, DurationNs patience, Mono now) {
  unanswered_ = 0;
  foreign_since_ = std::min(foreign_since_, now);
  refused_.push_back(route.last);
  std::erase_if(refused_, [&](const std::string& refused) {  // no longer in `all`
    return std::none_of(all.begin(), all.end(), [&](auto* known) { return *known == refused; });
  });
  const auto has_refused = [&](auto* known) {
    return std::find(refused_.begin(), refused_.end(), *known) != refused_.end();
  };
  return std::all_of(all.begin(), all.end(), has_refused) || now - foreign_since_ >= patience;
}

void Search::found(bool is_relayed) {
  attempt_ = unanswered_ = 0;
  note(RAFTCS_OK, {});
  has_credit_ = may_end_pause_ = true;
  route.arrived(is_relayed);
  route.target = {};
  race = EndpointRace(route.last);
  was_handshake_refused = false;
  refused_.clear();
  foreign_since_ = Mono::never();
}

void Search::left(DurationNs lasted, bool was_useful) {
  const bool settled =
      lasted >= backoff_.longest() || (was_useful && lasted >= backoff_.shortest());
  has_credit_ = settled;
  if (settled) backoff_.reset();
}

void Search::over() {
  race.end();
  was_handshake_refused = false;
  wake_at_ = Mono::never();
  refused_.clear();
  foreign_since_ = Mono::never();
  attempt_ = unanswered_ = 0;
  note(RAFTCS_OK, {});
}

}  // namespace raftcs::client
