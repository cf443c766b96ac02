// reads.cpp: see reads.hpp.
#include "server/reads/reads.hpp"

#include <algorithm>

#include "tables/admin/tool_calls.hpp"

namespace raftcs::server {

void Reads::step_clock() {
  if (tables_.empty() && !clock.holds_round()) return;
  const auto may_read_time = [this](const QueryItem& item) {
    return !item.skips_clock && tables_.find(item.service) != nullptr && item.watch.id == 0 &&
           !tables::is_tool_call(item.payload.view());
  };
  // A follower's request does not name the service.
  clock.step(indexes.wants_time() || rounds.next_ticket_wants_time() ||
             std::ranges::any_of(rounds.next_reads(), may_read_time));
}

Mono Reads::next() const {
  return node_.can_take_part() ? std::min(indexes.next(), clock.next()) : indexes.next();
}

}  // namespace raftcs::server
