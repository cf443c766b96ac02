// restored_timers.cpp: see restored_timers.hpp.
#include "server/backup/restored_timers.hpp"

#include <algorithm>

#include "table_store/imported.hpp"
#include "table_store/store.hpp"
#include "tables/admin/timers.hpp"

namespace raftcs::server {

Status review_restored_timers(rsm::Machine* machine, int64_t wall_ms, bool pauses,
                              std::vector<std::string>* notes) {
  const std::vector<rsm::ServiceInfo> services = machine->services();
  for (const auto& [num, pinned] : machine->pin_tables()) {
    // An end hook may set a timer, so a service that has none yet is paused too.
    if (pauses) RCS_TRY(machine->put_table_row(num, tables::kTimersPausedKey, ""));
    const store::Tree tree = pinned->tree();
    const uint64_t count = tables::count_timers(tree);
    if (count == 0 && !pauses) continue;
    const std::string& name = std::ranges::find(services, num, &rsm::ServiceInfo::num)->name;
    const tables::Clocks now{
        .cluster_ms = machine->time().ns / kNsPerMs + store::ImportState::of(tree).clock_offset_ms,
        .wall_ms = wall_ms};
    std::string note = "service '" + name + "' has " + std::to_string(count) +
                       " timers, of which " +
                       std::to_string(tables::count_overdue_timers(tree, now)) + " are overdue. ";
    if (pauses || tables::are_timers_paused(tree))
      note.append("They are paused, and so are new ones. Check 'raftcs timer list ")
          .append(name)
          .append("', and then run: raftcs timer resume ")
          .append(name);
    else
      note += "They run from now on";
    notes->push_back(std::move(note));
  }
  return Status::ok();
}

}  // namespace raftcs::server
