// reads.cpp: see reads.hpp.
#include "server/reads/reads.hpp"

#include <algorithm>

#include "tables/admin/tool_calls.hpp"

namespace raftcs::server {

void Reads::refresh_time() {
  if (const std::optional<TimeWait> wait = clock.refresh_time_of_day()) {
    time_wait_ = *wait;
    return;
  }
  if (tables_.empty()) return;
  const auto may_read_time = [this](const QueryItem& item) {
    return !item.skips_clock && tables_.find(item.service) != nullptr && item.watch.id == 0 &&
           !tables::is_tool_call(item.payload.view());
  };
  // A follower's request does not name the service.
  if (indexes.wants_time() || rounds.next_ticket_wants_time() ||
      std::ranges::any_of(rounds.next_reads(), may_read_time))
    time_wait_ = clock.refresh();
}

}  // namespace raftcs::server
