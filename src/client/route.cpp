// route.cpp: see route.hpp.
#include "client/route.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::client {
namespace {

constexpr size_t kTriedMax = 256;  // a round restarts after this many addresses

}  // namespace

Way Route::choose(const Addresses& all, const Way& leader) {
  failed({}, ConnectCause::no_answer);
  const Way before = last_way();
  const auto go = [this](Way way) {
    last = way.address;
    is_relayed = way.is_relayed;
    return way;
  };
  if (!target.empty()) return go(std::exchange(target, {}));
  leader_next_ = !leader_next_;
  if (!leader_next_ && !detour_.empty()) return go(detour_);
  if (!leader_next_ && !leader.empty() && leader != before) return go(leader);
  // Try every address once before any is tried twice. A reply may change the list, and with
  // alternating lists a plain counter can skip an address forever (simulator seed 434221).
  const auto at = [&](size_t turn) -> const std::string& { return *all[turn % all.size()]; };
  const auto was_tried = [&](const std::string& address) {
    return std::find(tried_.begin(), tried_.end(), address) != tried_.end();
  };
  // A hint may have led to the address whose turn it is. Postponing that turn would start the next
  // round behind it, and the addresses before it would wait for almost two rounds.
  if (at(turn_) == last && !was_tried(last)) tried_.push_back(last);
  size_t turn = turn_;
  while (turn < turn_ + all.size() && (at(turn) == last || was_tried(at(turn)))) ++turn;
  if (turn == turn_ + all.size()) {
    tried_.clear();
    turn = turn_;
    if (at(turn) == last) ++turn;
  }
  turn_ = turn + 1;
  if (tried_.size() >= kTriedMax) tried_.clear();
  tried_.push_back(at(turn));
  return go({at(turn)});
}

}  // namespace raftcs::client
