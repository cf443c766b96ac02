// archive.cpp: see archive.hpp.
#include "server/backup/archive.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include "raft/membership.hpp"
#include "raft/timestamp.hpp"
#include "server/core/admin_json.hpp"
#include "storage/archive_format.hpp"
#include "storage/record.hpp"

namespace raftcs::server {
namespace {

using config::Moment;

// Parses the index in a file name. Files that are being written end with .part and do not match.
std::optional<Index> index_of(const std::string& name, std::string_view prefix) {
  if (!name.starts_with(prefix) || name.size() != prefix.size() + 16) return std::nullopt;
  uint64_t index = 0;
  const char* end = name.data() + name.size();
  const auto read = std::from_chars(name.data() + prefix.size(), end, index, 16);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return Index(index);
}

std::string moment_text(Index index, int64_t wall_ms) {
  return "entry " + to_string(index) +
         (wall_ms == 0 ? std::string() : " (" + config::time_text(wall_ms) + ")");
}

bool is_before(const Moment& until, Index index, int64_t wall_ms) {
  return (until.index != 0 && index.value > until.index) ||
         (until.wall_ms != 0 && wall_ms > until.wall_ms);
}

// Dates the entries after a backup, which it must see in order.
class EntryClock {
 public:
  explicit EntryClock(int64_t backup_ms) : latest_ms_(backup_ms) {}

  int64_t wall_ms_of(const raft::Entry& entry, const storage::ArchivePart& part) {
    if (const auto epoch_ns = raft::decode_timestamp(entry)) {
      epoch_ns_ = *epoch_ns;
      // A clock that is far behind would pull later writes into the restore.
      term_ = by_leader_ms(entry) + kSkewMs >= latest_ms_ ? entry.term : Term();
    }
    // An upper bound, since log time runs no faster than real time.
    if (!has_timestamp(entry))
      return part.wall_ms - (part.entries.back().time - entry.time) / kNsPerMs;
    const int64_t wall_ms = std::min(by_leader_ms(entry), part.wall_ms);
    latest_ms_ = std::max(latest_ms_, wall_ms);
    return wall_ms;
  }
  bool has_timestamp(const raft::Entry& entry) const { return entry.term == term_; }

 private:
  static constexpr int64_t kSkewMs = 2'000;
  int64_t by_leader_ms(const raft::Entry& entry) const {
    return (epoch_ns_ + entry.time.ns) / kNsPerMs;
  }

  int64_t latest_ms_;
  int64_t epoch_ns_ = 0;
  Term term_;  // the term in which epoch_ns_ is valid
};

}  // namespace

Result<Archive> Archive::open(sys::FileSystem& fs, const std::string& directory) {
  RCS_ASSIGN(names, fs.list(directory));
  Archive archive(fs);
  archive.directory_ = directory;
  for (const std::string& name : names) {
    const std::string path = storage::join_path(directory, name);
    if (const auto index = index_of(name, "backup-")) archive.backups_.push_back({path, *index});
    if (const auto index = index_of(name, "log-")) archive.logs_.push_back({path, *index});
  }
  const auto by_index = [](const File& a, const File& b) { return a.index < b.index; };
  std::sort(archive.backups_.begin(), archive.backups_.end(), by_index);
  std::sort(archive.logs_.begin(), archive.logs_.end(), by_index);
  if (archive.backups_.empty())
    return {RAFTCS_ERR_NOT_FOUND, "there is no backup in the directory " + directory};
  return archive;
}

Result<Uuid> Archive::cluster() const {
  RCS_ASSIGN(first, storage::open_backup(fs_, backups_.front().path));
  return first.origin.cluster;
}

bool Archive::is_secured() const {
  return std::ranges::any_of(backups_, [this](const File& file) {
    const auto backup = storage::open_backup(fs_, file.path);
    return backup && backup->origin.is_secured;
  });
}

// The last entry that a timestamp dates at or before the time. All earlier entries precede it too,
// however late they were archived. The search ends at a corrupt file: walk() reports that if it
// needs the file.
Index Archive::last_dated(const CheckedBackup& from, int64_t until_ms) const {
  Index last = from.file.snapshot.meta.index, seen = last;
  EntryClock clock(from.file.origin.wall_ms);
  for (size_t i = 0; until_ms != 0 && i < logs_.size(); ++i) {
    if (i + 1 < logs_.size() && logs_[i + 1].index <= last.next()) continue;
    if (logs_[i].index > seen.next()) return last;  // the gap may have held timestamps
    auto file = storage::ArchiveFile::open(fs_, logs_[i].path);
    if (!file) return last;
    for (;;) {
      const auto read = file->next();
      if (!read) return last;
      const std::optional<storage::ArchivePart>& part = *read;
      if (!part) break;
      for (const raft::Entry& entry : part->entries) {
        if (entry.index <= seen) continue;
        seen = entry.index;
        const int64_t wall_ms = clock.wall_ms_of(entry, *part);
        if (!clock.has_timestamp(entry)) continue;
        if (wall_ms > until_ms) return last;
        last = entry.index;
      }
    }
  }
  return last;
}

Result<Archive::Walk> Archive::walk(const CheckedBackup& from, const Moment& until,
                                    const TakeFn& take) const {
  Walk walk;
  walk.last = from.file.snapshot.meta.index;
  walk.wall_ms = from.file.origin.wall_ms;
  Term term = from.file.snapshot.meta.term;
  EntryClock clock(walk.wall_ms);
  const Index dated = last_dated(from, until.wall_ms);
  for (size_t i = 0; i < logs_.size(); ++i) {
    if (i + 1 < logs_.size() && logs_[i + 1].index <= walk.last.next()) continue;
    RCS_ASSIGN(file, storage::ArchiveFile::open(fs_, logs_[i].path));
    if (file.cluster() != from.file.origin.cluster)
      return {RAFTCS_ERR_WRONG_CLUSTER, logs_[i].path + " belongs to cluster " +
                                            file.cluster().hex() + ", and the previous backup to " +
                                            from.file.origin.cluster.hex()};
    for (;;) {
      RCS_ASSIGN(part, file.next());
      if (!part) break;
      std::vector<raft::Entry>& entries = part->entries;
      if (entries.back().index <= walk.last) continue;
      if (entries.front().index > walk.last.next()) {
        walk.gap_end = entries.front().index;
        walk.gap_wall_ms = part->wall_ms;
        return walk;
      }
      std::erase_if(entries, [&](const raft::Entry& e) { return e.index <= walk.last; });
      if (entries.front().term < term)
        return {RAFTCS_ERR_CORRUPT, logs_[i].path + " does not follow from the backup at entry " +
                                        to_string(from.file.snapshot.meta.index)};
      walk.archived_ms = std::max(walk.archived_ms, part->wall_ms);
      size_t count = 0;
      for (const raft::Entry& entry : entries) {
        const int64_t wall_ms = clock.wall_ms_of(entry, *part);
        // A term may begin with a configuration, before its timestamp. That changes no data.
        const bool is_timeless = entry.type == raft::EntryType::config;
        if (is_before(until, entry.index, is_timeless || entry.index <= dated ? 0 : wall_ms)) {
          if (until.wall_ms != 0 && !clock.has_timestamp(entry)) walk.undated_ms = part->wall_ms;
          break;
        }
        walk.last = entry.index;
        if (!is_timeless) walk.wall_ms = wall_ms;
        term = entry.term;
        ++count;
      }
      const bool is_reached = count < entries.size();
      entries.resize(count);
      if (take && count > 0) RCS_TRY(take(std::move(entries)));
      if (is_reached) return walk;
    }
  }
  // A later backup proves that there were more entries, and they may precede the time.
  for (const File& later : backups_) {
    if (until.wall_ms == 0 || later.index <= walk.last) continue;
    walk.gap_end = later.index;
    break;
  }
  return walk;
}

Status Archive::check_reached(const Walk& walk, const Moment& until) const {
  if (until.index != 0 && walk.last.value == until.index) return Status::ok();
  const std::string there = moment_text(walk.last, walk.wall_ms);
  if (walk.gap_end)
    return {RAFTCS_ERR_NOT_FOUND, directory_ + " lacks the entries between " + there + " and " +
                                      moment_text(walk.gap_end, walk.gap_wall_ms) +
                                      ". Give server.restore_until=" + to_string(walk.last) +
                                      " to stop before the gap, or a later recovery target"};
  if (until.index == 0) return Status::ok();
  return {RAFTCS_ERR_NOT_FOUND, directory_ + " ends with " + there};
}

// Uses the newest backup before `until`. If that is corrupt, an older one and more log are used.
Result<Archive::Plan> Archive::plan(const Moment& until, std::vector<std::string>* notes) const {
  Status damage;
  int64_t end_ms = 0;  // the last time that verify() reports, unless `until` precedes that
  for (auto it = backups_.rbegin(); it != backups_.rend(); ++it) {
    if (until.index != 0 && it->index.value > until.index) continue;
    auto head = storage::open_backup(fs_, it->path);
    if (head) end_ms = std::max(end_ms, head->origin.wall_ms);
    if (head && is_before(until, {}, head->origin.wall_ms)) continue;
    auto backup = head ? check_backup(fs_, it->path) : Result<CheckedBackup>(head.status());
    if (!backup) {
      if (backup.status().code() != RAFTCS_ERR_CORRUPT) return backup.status();
      if (damage.is_ok()) damage = backup.status();
      notes->push_back(backup.status().text() + "; using the previous backup");
      continue;
    }
    RCS_ASSIGN(walk, this->walk(*backup, until, nullptr));
    RCS_TRY(check_reached(walk, until));
    // An idle cluster and a dead archiver leave the same archive.
    end_ms = std::max(end_ms, walk.archived_ms);
    if (until.wall_ms > end_ms)
      return {RAFTCS_ERR_NOT_FOUND,
              directory_ + " ends with " + moment_text(walk.last, end_ms) +
                  ", so it may lack writes from before " + config::time_text(until.wall_ms) +
                  ". To restore all that it has, give that end as server.restore_until, or no "
                  "recovery target"};
    if (walk.undated_ms != 0)
      notes->push_back("the restore stops before entry " + to_string(walk.last.next()) +
                       ", which has no usable timestamp and was archived at " +
                       config::time_text(walk.undated_ms) +
                       ". If backup --follow was interrupted or lagging, writes acknowledged "
                       "before the requested time may be missing: use --until INDEX for those");
    return Plan{std::move(*backup), until, walk.last, walk.wall_ms};
  }
  RCS_TRY(damage);
  RCS_ASSIGN(first, storage::open_backup(fs_, backups_.front().path));
  return {RAFTCS_ERR_NOT_FOUND,
          directory_ + " begins with " + moment_text(backups_.front().index, first.origin.wall_ms)};
}

Status Archive::entries_of(const Plan& plan, const TakeFn& take) const {
  Moment until;
  until.index = plan.last.value;
  return walk(plan.backup, until, take).status();
}

Result<std::string> Archive::verify() const {
  nlohmann::json backups = nlohmann::json::array(), gaps = nlohmann::json::array();
  Uuid cluster;
  for (const File& each : backups_) {
    RCS_ASSIGN(backup, check_backup(fs_, each.path));
    cluster = backup.file.origin.cluster;
    backups.push_back({{"index", each.index.value},
                       {"wall_time_ms", backup.file.origin.wall_ms},
                       {"bytes", backup.file.bytes()}});
    if (&each != &backups_.back()) continue;
    RCS_ASSIGN(end, walk(backup, {}, nullptr));
    if (end.gap_end)
      return {RAFTCS_ERR_NOT_FOUND,
              "the end of " + directory_ + " cannot be restored: entries " +
                  to_string(end.last.next()) + " to " + to_string(end.gap_end.prev()) +
                  " are missing, and no backup follows them. Run 'raftcs backup --follow' until it "
                  "reports a new backup, or restore with --until " +
                  to_string(end.last)};
  }
  Index last = backups_.back().index;
  int64_t wall_ms = backups.back()["wall_time_ms"];
  Index before = backups_.front().index;  // entries up to here are archived or in a known gap
  for (const File& each : logs_) {
    RCS_ASSIGN(file, storage::ArchiveFile::open(fs_, each.path));
    for (;;) {
      RCS_ASSIGN(part, file.next());
      if (!part) break;
      if (part->entries.front().index > before.next())
        gaps.push_back({{"first_index", before.next().value},
                        {"last_index", part->entries.front().index.prev().value}});
      before = std::max(before, part->entries.back().index);
      if (before > last) last = before, wall_ms = std::max(wall_ms, part->wall_ms);
    }
  }
  return text_of({{"cluster", cluster.hex()},
                  {"backups", backups},
                  {"first_index", backups_.front().index.value},
                  {"last_index", last.value},
                  {"wall_time_ms", wall_ms},
                  {"gaps", gaps}});
}

Result<std::string> archived_log_json(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(file, storage::ArchiveFile::open(fs, path));
  Index last;
  int64_t wall_ms = 0;
  nlohmann::json members = nlohmann::json::array();
  for (;;) {
    RCS_ASSIGN(part, file.next());
    if (!part) break;
    for (const raft::Entry& entry : part->entries) {
      if (entry.type != raft::EntryType::config) continue;
      RCS_ASSIGN(membership, raft::decode_membership(entry.payload));
      members.clear();
      for (const raft::Member& member : membership.members) members.push_back(member_json(member));
    }
    last = part->entries.back().index;
    wall_ms = part->wall_ms;
  }
  return text_of({{"cluster", file.cluster().hex()},
                  {"last_index", last.value},
                  {"wall_time_ms", wall_ms},
                  {"members", members}});
}

}  // namespace raftcs::server
