// index_jump.cpp: see index_jump.hpp.
#include "server/backup/index_jump.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"
#include "rsm/ops.hpp"
#include "server/backup/probe_types.hpp"
#include "server/backup/recovery.hpp"
#include "server/backup/restored_timers.hpp"
#include "server/core/engine_plan.hpp"
#include "server/core/library_record.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"
#include "storage/stale_feeds_mark.hpp"

namespace raftcs::server {
namespace {

constexpr char kMagic[] = "raftcs leap";  // 11 characters and the zero
constexpr uint32_t kFormat = 1;
constexpr size_t kMarkBytes = sizeof kMagic + 4 + 16 + 8 + 4;

// No cluster issues a million indexes or other numbers per second. So the microseconds since 1970
// exceed every number issued so far, even by clusters that have jumped before.
constexpr uint64_t kPerMs = 1000;
constexpr uint64_t kClockMinMs = 1'000'000'000'000;  // 2001: an earlier clock was never set
constexpr uint64_t kClockMaxMs = uint64_t{1} << 42;  // 2109: JSON is exact up to twice the index
constexpr uint64_t kFar = 1'000'000'000'000;         // jump without a clock: years of entries

struct Mark {
  Uuid cluster;
  Index last;
};

// Returns nullopt if the marker is incomplete: the process crashed before doing anything else.
Result<std::optional<Mark>> read_mark(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(all, storage::read_small_file(fs, path, kMarkBytes + 1));
  ByteReader in(all);
  const Bytes magic = in.raw(sizeof kMagic);
  const uint32_t format = in.u32();
  const Bytes cluster = in.raw(16);
  Mark mark;
  mark.last = Index(in.u64());
  const uint32_t checksum = in.u32();
  if (!in.at_end() || std::memcmp(magic.data(), kMagic, sizeof kMagic) != 0 ||
      crc32c(0, all.data(), all.size() - 4) != checksum)
    return std::optional<Mark>();
  if (format != kFormat)
    return {RAFTCS_ERR_VERSION_MISMATCH, path + " has format " + std::to_string(format)};
  std::memcpy(mark.cluster.bytes.data(), cluster.data(), 16);
  return std::optional<Mark>(mark);
}

Status unmark(sys::FileSystem& fs, const std::string& directory) {
  RCS_TRY(fs.remove(storage::join_path(directory, kIndexJumpFileName)));
  return fs.sync_directory(directory);
}

Status unmark_all(sys::FileSystem& fs, const std::string& directory, bool pauses_timers) {
  if (pauses_timers) {
    RCS_TRY(fs.remove(storage::join_path(directory, kPauseTimersName)));
    RCS_TRY(fs.sync_directory(directory));
  }
  return unmark(fs, directory);
}

// Later entries without operations keep the marker valid: a node that has been halted since its
// first start has still logged its leadership and its address.
bool is_due(const Mark& mark, const storage::Identity& identity, const raft::BootImage& image) {
  const Index covered = image.snapshot ? image.snapshot->index : Index();
  // A truncated log may have no entry after its snapshot.
  const bool has_last =
      image.entries.empty() ? covered == mark.last : image.entries.back().index >= mark.last;
  if (mark.cluster != identity.cluster || !has_last) return false;
  return is_alone(last_membership(image), identity.node) &&
         std::none_of(image.entries.begin(), image.entries.end(), [&](const raft::Entry& e) {
           return e.index > mark.last && e.type == raft::EntryType::ops;
         });
}

Status bring_up(storage::DataDir& dir, const raft::BootImage& image, rsm::Machine* machine) {
  if (image.snapshot) {
    RCS_ASSIGN(reader, dir.open_snapshot(image.snapshot->index));
    RCS_TRY(machine->restore([&](void* out, size_t size) { return reader->read(out, size); }));
  }
  rsm::ApplyOutput out;
  for (const raft::Entry& entry : image.entries) {
    storage::EntriesRead evicted;
    if (entry.index - image.entries.front().index < image.evicted_bytes.size())
      evicted = dir.read(entry.index, entry.index);
    RCS_TRY(evicted.status);
    RCS_TRY(machine->apply(evicted.entries.empty() ? entry : evicted.entries.front(), &out));
    out.clear();
  }
  return Status::ok();
}

// Sessions are still open only after a truncation. Their clients may rely on lost commands, such as
// the acquisition of a lock. The entry is not logged, because the snapshot replaces the log.
Status end_sessions(rsm::Machine* machine) {
  rsm::OpsWriter ops;
  for (const rsm::SessionInfo& session : machine->sessions())
    ops.add(rsm::CloseSession{session.num});
  if (ops.empty()) return Status::ok();
  rsm::ApplyOutput out;
  const Status ended = machine->apply({machine->applied().next(), machine->applied_term(),
                                       raft::EntryType::ops, machine->time(), ops.take()},
                                      &out);
  if (ended.is_ok()) return Status::ok();
  return {RAFTCS_ERR_PLUGIN_LOAD, "ending the sessions: " + ended.text()};  // it cannot be skipped
}

// Writes a snapshot that replaces the log and the previous snapshot.
Result<raft::SnapshotMeta> write_snapshot(storage::DataDir& dir, rsm::Machine& machine,
                                          const raft::BootImage& image) {
  raft::SnapshotMeta meta;
  meta.index = machine.applied();
  meta.term = machine.applied_term();
  meta.time = machine.time();
  meta.membership = last_membership(image);
  RCS_ASSIGN(snapshot, machine.begin_snapshot());
  RCS_ASSIGN(writer, dir.begin_snapshot(meta));
  Status stored;
  const Status written = snapshot->write([&](const void* data, size_t size) {
    stored = writer->write(data, size);
    return stored.is_ok();
  });
  RCS_TRY(stored);
  RCS_TRY(written);
  RCS_ASSIGN(published, writer->publish());
  storage::WriteBatch begin;
  begin.reset_log = published;
  RCS_TRY(dir.write(begin));
  return published;
}

// A new cluster may change the engine version of a service that has no commands to replay. Its
// leap then rebuilds what the engine has computed, such as indexes.
struct EngineServices {
  std::vector<ServiceNum> unchanged;
  std::map<ServiceNum, std::string> changed;  // with a line for the log
};

Result<EngineServices> engine_services(sys::FileSystem& fs, const std::string& directory,
                                       rsm::TypeSource& types, const rsm::Machine& machine) {
  EngineServices found;
  for (const rsm::ServiceInfo& s : machine.services()) {
    if (!s.has(rsm::ServiceCapabilities::kEngine) || !s.apart) continue;
    const rsm::Beginning from = machine.beginnings(s.num).at(0);
    const bool replays = std::any_of(from.work.begin(), from.work.end(), uses_library);
    const files::Where where = files_of(directory, s.num);
    RCS_ASSIGN(record, read_library_record(fs, where));
    if (replays && s.type == rsm::legacy::kEngineType &&
        (!record || library_of(*record, s.apply_version).empty())) {
      RCS_ASSIGN(of_backup, read_library_record(fs, files_of(directory, ServiceNum())));
      if (of_backup && (!record || record->version == of_backup->version) &&
          (from.engines.empty() || !has_engine(of_backup->version, from.engines.front())))
        RCS_TRY(write_library_record(fs, where, {of_backup->version, s.apply_version}));
    }
    const raftcs_sm_type_t* type = types.find(s.type);
    const plugin::Edition here{types.origin(s.type).version, type ? type->apply_version_max : 0};
    const std::string own = library_of(here, s.apply_version);
    std::string recorded =
        record ? library_of(*record, std::min(s.apply_version, record->apply_version_max)) : "";
    if (!from.engines.empty()) recorded = engine_of(from.engines.back(), s.apply_version);
    if (!replays && plugin::libraries_differ(own, recorded))
      found.changed[s.num] = "service '" + s.name + "' changes from " + std::string(recorded) +
                             " to " + std::string(own) + "; rebuilding its expression indexes";
    else if (s.type == rsm::legacy::kEngineType)  // other types may need the leap for their numbers
      found.unchanged.push_back(s.num);
  }
  return found;
}

}  // namespace

Status mark_leap(sys::FileSystem& fs, const std::string& directory, const Uuid& cluster,
                 Index last) {
  const std::string path = storage::join_path(directory, kIndexJumpFileName);
  RCS_ASSIGN(there, fs.exists(path));  // left by an interrupted run
  if (there) RCS_TRY(unmark(fs, directory));
  ByteWriter out;
  out.raw(kMagic, sizeof kMagic);
  out.u32(kFormat);
  out.raw(cluster.bytes.data(), cluster.bytes.size());
  out.u64(last.value);
  out.u32(crc32c(0, out.data(), out.size()));
  RCS_TRY(storage::write_new_file(fs, path, out.take_bytes()));
  return fs.sync_directory(directory);
}

Index index_jump_target(Index last, int64_t wall_ms) {
  const uint64_t now_ms = static_cast<uint64_t>(std::max<int64_t>(wall_ms, 0));
  const bool is_set = now_ms >= kClockMinMs && now_ms < kClockMaxMs;
  const Index now(is_set ? now_ms * kPerMs : 0);
  return now > last ? now : Index((last.value / kFar + 2) * kFar);
}

Status leap_if_marked(sys::FileSystem& fs, const std::string& directory, storage::DataDir& dir,
                      rsm::TypeSource& types, int64_t wall_ms, raft::BootImage* image,
                      std::vector<std::string>* notes) {
  const std::string path = storage::join_path(directory, kIndexJumpFileName);
  RCS_ASSIGN(there, fs.exists(path));
  if (!there) return Status::ok();
  RCS_ASSIGN(mark, read_mark(fs, path));
  RCS_ASSIGN(pauses_timers, fs.exists(storage::join_path(directory, kPauseTimersName)));
  if (!mark || !is_due(*mark, dir.identity(), *image))
    return unmark_all(fs, directory, pauses_timers);
  // The jump derives the ids of change feeds from its target. If the clock is unset or behind the
  // log, each restore of a backup has the same target. And the node may run after a failed jump.
  RCS_TRY(storage::mark_stale_feeds(fs, directory));

  ProbeTypes probes(types, fs, directory);
  rsm::Machine machine(probes, {});
  RCS_TRY(bring_up(dir, *image, &machine)
              .with_context("applying the services' backlogs for the new cluster"));
  RCS_TRY(end_sessions(&machine));
  RCS_ASSIGN(engines, engine_services(fs, directory, types, machine));
  const auto unaware =
      machine.leap(index_jump_target(machine.applied(), wall_ms), engines.unchanged);
  if (!unaware) return {RAFTCS_ERR_PLUGIN_LOAD, unaware.status().text()};  // not tied to an entry
  RCS_TRY(review_restored_timers(&machine, wall_ms, pauses_timers, notes));
  const auto snapshot = write_snapshot(dir, machine, *image);
  RCS_TRY(snapshot.status().with_context("writing the initial snapshot of the new cluster"));
  image->snapshot = *snapshot;
  image->entries.clear();
  image->evicted_bytes.clear();
  image->covered = {};
  image->commit = {};
  for (const rsm::ServiceInfo& s : *unaware) engines.changed.erase(s.num);  // an older plugin
  // An empty record, so that the old version can still take over if the rebuild fails.
  for (const auto& [service, line] : engines.changed) {
    RCS_TRY(write_library_record(fs, files_of(directory, service), {}));
    notes->push_back(line);
  }
  for (const rsm::ServiceInfo& s : *unaware)
    notes->push_back(
        "service '" + s.name + "' (" + s.type +
        ") does not support index jumps: it may reissue numbers that the old cluster issued");
  notes->push_back("the log now begins at entry " + to_string(snapshot->index) +
                   ", above all earlier ones");
  return unmark_all(fs, directory, pauses_timers);
}

}  // namespace raftcs::server
