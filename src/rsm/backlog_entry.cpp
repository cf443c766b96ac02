// backlog_entry.cpp: see backlog_entry.hpp. Also has the backlog's part of decoupled_state.hpp.
#include "rsm/backlog_entry.hpp"

#include "rsm/decoupled_state.hpp"

namespace raftcs::rsm {
namespace {

// The core reads an engine change from the payload, so such an entry stays in memory.
bool may_be_stored(const raft::Entry& entry) {
  if (engine_change_of(entry.index, entry.payload)) return false;
  OpsReader reader(entry.payload);
  for (Op op; reader.next(&op);)
    if (std::holds_alternative<Command>(op)) return true;
  return false;
}

}  // namespace

Result<raft::Entry> BacklogEntry::load() const {
  if (stored == nullptr) return raft::Entry{index, term, type, time, payload};
  RCS_ASSIGN(whole, stored->read());
  return raft::Entry{index, term, type, time, std::move(whole)};
}

void BacklogEntry::skip_commands() {
  payload = without_commands(payload);
  stored = nullptr;
}

const BacklogEntry& Apart::add_work(raft::Entry entry, ServiceNum service, BacklogStore* store) {
  BacklogEntry& added = work.emplace_back(std::move(entry));
  if (store != nullptr &&
      work_memory_bytes + added.payload.size() > store->memory_bytes_max(service) &&
      may_be_stored(added))
    added.stored = store->store(service, added.payload);
  if (added.stored != nullptr) added.payload = without_commands(added.payload);
  work_memory_bytes += added.payload.size();
  return added;
}

void Apart::skip_work(Index index) {
  for (BacklogEntry& entry : work) {
    if (entry.index != index) continue;
    work_memory_bytes -= entry.payload.size();
    entry.skip_commands();
    work_memory_bytes += entry.payload.size();
  }
}

void Apart::drop_work_through(Index index) {
  for (; !work.empty() && work.front().index <= index; work.pop_front())
    work_memory_bytes -= work.front().payload.size();
}

}  // namespace raftcs::rsm
