// snapshot_lane.cpp: see snapshot_lane.hpp.
#include "server/lanes/snapshot_lane.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/mutant.hpp"
#include "storage/skips.hpp"
#include "storage/stale_feeds_mark.hpp"

namespace raftcs::server {

SnapshotDone SnapshotLane::run(SnapshotJob& job, const std::function<bool()>& cancelled) {
  if (auto* write_job = std::get_if<SnapshotWrite>(&job)) {
    SnapshotWritten done = write(*write_job, cancelled);
    if (done.storage.is_ok()) done.storage = dir_.stopped();
    return done;
  }
  if (auto* read = std::get_if<SnapshotReadChunk>(&job)) {
    SnapshotChunkRead done;
    done.read = read->read;
    auto chunk = dir_.read_snapshot_chunk(read->read.index, read->read.offset, read->read.size_max);
    done.status = chunk.status();
    if (chunk) done.chunk = std::move(*chunk);
    if (files_.has_any()) done.files = backups_.files_of(read->read.index);
    return done;
  }
  if (auto* scrub = std::get_if<ScrubRead>(&job))
    return Scrubbed{dir_.scrub(scrub->target, scrub->bytes)};
  if (auto* mark = std::get_if<MarkReseed>(&job))
    return ReseedMarked{dir_.mark_reseed(mark->on), *mark};
  if (auto* mark = std::get_if<MarkDivergence>(&job))
    return DivergenceMarked{storage::write_divergence(fs_, directory_, mark->divergence)};
  if (const auto* fence = std::get_if<StoreFence>(&job))
    return FenceStored{store_fence(fence->consent.service, fence->consent.entry), *fence};
  if (std::holds_alternative<UnmarkStaleFeeds>(job))
    return StaleFeedsUnmarked{storage::unmark_stale_feeds(fs_, directory_)};
  if (auto* part = std::get_if<BackupRead>(&job)) return backups_.read(*part);
  if (auto* files = std::get_if<FilesRead>(&job)) return files_.read(*files);
  if (auto* scrub = std::get_if<FilesScrub>(&job)) return files_.scrub(*scrub);
  if (auto* sweep = std::get_if<FilesSweep>(&job))
    return sweep->only_trash ? files_.empty_trash() : files_.sweep(sweep->there, sweep->last);
  auto& chunk_job = std::get<SnapshotWriteChunk>(job);
  const raft::SnapshotChunk& chunk = chunk_job.write.chunk;
  SnapshotChunkWritten done;
  done.from = chunk_job.write.from;
  done.meta = chunk.meta;
  if (chunk.last && !RCS_MUTANT("SN-13")) {
    auto lacks = lacking(chunk_job);
    done.status = lacks.status();
    if (!lacks) return done;
    for (const ServiceFiles& each : *lacks) done.lacks[each.service] = each.id();
  }
  if (!done.lacks.empty()) {
    done.later = std::move(chunk_job);
    return done;
  }
  auto written = dir_.write_snapshot_chunk(chunk.meta, chunk.offset, chunk.data, chunk.last);
  done.status = written.status();
  if (written) done.written = *written;
  done.storage = dir_.stopped();
  return done;
}

// It writes even a fence that the file has, because the last sync may have failed.
Status SnapshotLane::store_fence(ServiceNum service, Index entry) {
  RCS_ASSIGN(fences, storage::read_skips(fs_, directory_, storage::kFencesName));
  const std::string number = to_string(service);
  for (const auto& fence : fences)
    if (fence.second == number) entry = std::max(entry, fence.first);
  std::erase_if(fences, [&](const auto& fence) { return fence.second == number; });
  fences.emplace(entry, number);
  return storage::write_skips(fs_, directory_, fences, storage::kFencesName);
}

// SN-13: a snapshot is complete when the state files that it names are here too, and stay. Until
// then this member has what it had before.
Result<std::vector<ServiceFiles>> SnapshotLane::lacking(const SnapshotWriteChunk& job) {
  const raft::SnapshotChunk& last = job.write.chunk;
  Status read;
  const auto contents = rsm::contents_of_snapshot(
      [&, at = uint64_t{0}](void* out, size_t size) mutable -> Result<size_t> {
        size_t n = 0;
        if (at < last.offset) {
          const auto got = dir_.read_received(at, out, std::min(size, last.offset - at));
          if (!got) return read = got.status();
          n = *got;
        } else {
          n = std::min(size, last.data.size() - static_cast<size_t>(at - last.offset));
          if (n > 0) std::memcpy(out, last.data.data() + (at - last.offset), n);
        }
        at += n;
        return n;
      });
  RCS_TRY(read);
  std::vector<ServiceFiles> lacks;
  if (!contents) return lacks;  // who writes it will find what is wrong
  for (const ServiceFiles& each : files_named_in(*contents)) {
    const auto staying = job.staying.find(each.service);
    // A replica's next checkpoint deletes the others. And an older one's label does not prove its
    // pages, because an interrupted merge may have overwritten them.
    const bool is_directory = each.list.kind() == files::CheckpointKind::directory;
    const bool is_reliable = staying != job.staying.end()
                                 ? staying->second == each.at
                                 : is_directory || job.fetched.contains(each.service);
    const auto reader = files_.reopen(each.service, each.id());
    if (!is_reliable || !reader || (*reader)->list().digest != each.list.digest)
      lacks.push_back(each);
  }
  return lacks;
}

SnapshotWritten SnapshotLane::write(SnapshotWrite& job, const std::function<bool()>& cancelled) {
  SnapshotWritten done;
  done.meta = job.meta;
  auto writer = dir_.begin_snapshot(job.meta);
  if (!writer) {
    done.status = writer.status();
    return done;
  }
  Status write_status;
  done.status = job.snapshot->write([&](const void* data, size_t size) {
    if (cancelled()) return false;
    write_status = (*writer)->write(data, size);
    return write_status.is_ok();
  });
  // A node with corrupt tables must stop serving: as the leader it would replicate wrong rows.
  if (done.status.code() == RAFTCS_ERR_CORRUPT) done.storage = done.status;
  if (!write_status.is_ok()) done.status = write_status;
  if (!done.status.is_ok()) return done;
  auto published = (*writer)->publish();
  done.status = published.status();
  if (published) done.meta = std::move(*published);
  return done;
}

}  // namespace raftcs::server
