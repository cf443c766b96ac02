// code_changes.cpp: see code_changes.hpp.
#include "server/upkeep/code_changes.hpp"

namespace raftcs::server {

void CodeChanges::scan(const raft::Entry& entry, ServiceNum owner, bool has_stored_commands) {
  if (entry.type != raft::EntryType::ops) return;
  for (const ChangedCode& change : node_.environment.changed_code) {
    if (entry.index <= change.after || entry.index > change.through) continue;
    const auto note = [&](const Replay& replay) {
      if (seen_.insert(replay).second) unapplied_[replay] = entry.index;
    };
    if (has_stored_commands) note({owner, &change});
    rsm::OpsReader reader(entry.payload);
    for (rsm::Op op; reader.next(&op);)
      if (const auto* command = std::get_if<rsm::Command>(&op))
        note({owner ? owner : command->service, &change});
  }
}

void CodeChanges::committed(const std::vector<raft::Entry>& entries) {
  if (node_.environment.changed_code.empty()) return;
  for (const raft::Entry& entry : entries) scan(entry, {}, false);
}

void CodeChanges::applied(const ApplyDone& done) {
  if (done.restored)
    for (const rsm::Beginning& from : done.restored->beginnings)
      for (const rsm::BacklogEntry& entry : from.work)
        scan(entry, from.service, entry.stored != nullptr);
  std::erase_if(unapplied_, [this](const auto& each) {
    const auto& [service, change] = each.first;
    if (each.second > node_.applied) return false;
    for (const auto& [name, info] : node_.services)
      if (info.num == service && info.type == change->type) report(name, *change, each.second);
    return true;
  });
}

void CodeChanges::report(const std::string& service, const ChangedCode& change, Index first) {
  const std::string text =
      "service '" + service + "' replays commands between entries " + to_string(first) + " and " +
      to_string(change.through) +
      " with changed code of the same behaviour version. If the change alters their effects, the "
      "state is not the one that clients saw";
  if (!change.has_crashed) return node_.log_line(RAFTCS_LOG_WARNING, text);
  node_.set(Trouble::changed_code,
            {RAFTCS_ERR_VERSION_MISMATCH,
             text + ". To undo the replay, install the previous code and restart this member " +
                 "before its next snapshot. To accept it, run 'raftcs snapshot' on this member"});
  node_.log_line(RAFTCS_LOG_WARNING, node_.why(Trouble::changed_code).text());
  node_.update_health();
}

void CodeChanges::snapshot_written() {
  if (!std::exchange(is_accepted_, false)) return;
  node_.set(Trouble::changed_code);
  node_.update_health();
}

}  // namespace raftcs::server
