// file_sending.cpp: the part of FileTransfers that serves state files to members and clients.
#include <algorithm>
#include <set>
#include <utility>

#include "server/core/state_files.hpp"
#include "server/transfers/file_transfers.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kKeptNs = 30 * kNsPerSecond;   // after a member's last request
constexpr DurationNs kHeldNs = 600 * kNsPerSecond;  // after a client's last request
constexpr DurationNs kSnapshotPollNs = 500 * kNsPerMs;
constexpr size_t kFilesAskersMax = 64;

// Services are fetched in ascending order. Pages do not count as stages, so that a long transfer
// can resume from a newer snapshot and this node can merge its layers. A newer directory may have
// few files in common with this one, so there all progress counts.
uint64_t stage_of(ServiceNum service, uint64_t directory_bytes) {
  constexpr unsigned kKibBits = 40;
  return (service.value << kKibBits) + (directory_bytes >> 10);
}

using HoldKind = FileHolds::Kind;

}  // namespace

// --- holds --------------------------------------------------------------------------------------

bool FileTransfers::is_available(const std::map<ServiceNum, Index>& checkpoints) const {
  return std::all_of(checkpoints.begin(), checkpoints.end(), [this](const auto& each) {
    return holds_.has(each.first, each.second) || !replicas_.may_be_merged(each.first, each.second);
  });
}

void FileTransfers::update_pins(Mono now) {
  std::set<uint64_t> receivers;
  const bool sends_snapshot = holds_.has(HoldKind::snapshot);
  if (sends_snapshot)
    for (const raft::PeerProgress& peer : node_.raft.status().peers)
      if (peer.snapshotting) receivers.insert(peer.id.value);
  poll_at_ = sends_snapshot ? now + kSnapshotPollNs : Mono::never();
  const bool has_ended = holds_.release_if([&](const auto& key, const auto& hold) {
    return now >= hold.until || (key.kind == HoldKind::snapshot && !receivers.contains(key.reader));
  });
  if (has_ended) node_.out.snapshot.push_back(FilesSweep{});  // open layers keep their disk space
  std::erase_if(outgoing_transfers_, [&](const auto& each) { return now >= each.second.until; });
  replicas_.hold(holds_.all());
  replicas_.pin(Pin::transfer, holds_.oldest(false));
  replicas_.pin(Pin::backup, holds_.oldest(true));
}

raft::Effects::ReadChunk FileTransfers::shorten(raft::Effects::ReadChunk read) {
  const std::pair chunk{read.index, read.offset};
  for (auto& [copy, transfer] : outgoing_transfers_)
    if (copy.second == read.peer && std::exchange(transfer.last_chunk, chunk) == chunk)
      read.size_max = 1;  // the member's answer, if it has given up, says where to continue
  return read;
}

bool FileTransfers::chunk_read(NodeId to, const std::map<ServiceNum, Index>& checkpoints,
                               Mono now) {
  if (!is_available(checkpoints)) return false;
  for (const raft::PeerProgress& peer : node_.raft.status().peers)
    if (peer.id == to && !peer.recently_active) return true;  // retries to a member that is down
  holds_.expire(HoldKind::snapshot, to.value);  // it may have been sent an earlier snapshot
  for (const auto& [service, at] : checkpoints)
    holds_.renew({service, at, HoldKind::snapshot, to.value}, now + kKeptNs);
  update_pins(now);
  return true;
}

void FileTransfers::backup_read(BackupPart* part, Mono now) {
  const bool is_intact = is_available(part->files);
  if (part->unreadable && replicas_.find(part->unreadable) == nullptr)
    part->status = {part->status.code(),
                    "a service was dropped while its files were being read: begin again"};
  else if (part->unreadable)
    read_failed(part->unreadable, part->files[part->unreadable], part->status, now);
  // Pages are checked against their hashes, so a repeated last part needs no hold.
  if (!is_intact && part->step != BackupPart::Step::last)
    part->status = {RAFTCS_ERR_BAD_STATE,
                    "the backup was not read for " + std::to_string(kHeldNs / kNsPerSecond) +
                        " s, and the state files have changed since: begin a new one"};
  if (is_intact && part->status.is_ok()) {
    for (const auto& [service, at] : part->files) {
      auto& hold = holds_.renew({service, at, HoldKind::client, part->reader}, now + kHeldNs);
      if (part->step == BackupPart::Step::first && part->reader == 0) ++hold.transfers;
      if (part->step == BackupPart::Step::last && hold.transfers-- <= 1) hold.until = now;
    }
  }
  if (part->step == BackupPart::Step::last && part->reader != 0)
    holds_.expire(HoldKind::client, part->reader);
  update_pins(now);
}

// A checkpoint that must be here is also not found if a layer is missing or has a corrupt trailer.
void FileTransfers::read_failed(ServiceNum service, Index at, const Status& why, Mono now) {
  if (replicas_.may_be_merged(service, at) && !holds_.has(service, at)) return;
  const bool must_exist = at <= replicas_.begins_at(service) && !node_.is_restoring() &&
                          replicas_.staying().contains(service);
  if (why.code() == RAFTCS_ERR_CORRUPT || (why.code() == RAFTCS_ERR_NOT_FOUND && must_exist))
    corrupt(service, {RAFTCS_ERR_CORRUPT, why.text()}, now);
}

// --- requests of members ------------------------------------------------------------------------

std::optional<Checkpoint> FileTransfers::offer(ServiceNum service, Index least) {
  // The receiver would stop its instance for a transfer that cannot finish.
  if (corrupt_.contains(service) &&
      replicas_.latest_id(service).kind() == files::CheckpointKind::directory)
    return std::nullopt;
  const auto repair = incoming_.find(service);
  if (repair != incoming_.end() && repair->second.own) {
    const Checkpoint& own = *repair->second.own;
    if (own.at >= least && own.at == replicas_.begins_at(service)) return own;
  }
  return replicas_.checkpoint_covering(service, least);
}

void FileTransfers::asked(const wire::PeerEnvelope& e, wire::PeerFiles&& f, Mono now) {
  f.answers = true;
  const uint64_t bytes_max =
      f.bytes_max == 0 ? kPartBytesMax : std::min(f.bytes_max, kPartBytesMax);
  Bytes request = std::exchange(f.data, {});
  const auto refuse = [&](raftcs_status_t status) {
    f.status = status;
    send(e.from, f);
  };
  std::optional<Checkpoint> offered;
  if (f.what == wire::FilesPart::begin) {
    offered = offer(f.service, f.index);
    if (!offered) return refuse(RAFTCS_ERR_BUSY);
    f.index = offered->at;
    f.offset = offered->base.size();
    f.manifest = manifest_of(offered->base);
  }
  if (!is_available({{f.service, f.index}})) return refuse(RAFTCS_ERR_NOT_FOUND);
  const files::CheckpointId id = checkpoint_of(f);
  const bool is_directory = id.kind() == files::CheckpointKind::directory;
  const bool is_of_snapshot = holds_.has({f.service, f.index, HoldKind::snapshot, e.from.value});
  if (is_of_snapshot && f.what == wire::FilesPart::state)
    node_.raft.snapshot_stage_reached(e.from, stage_of(f.service, 0));
  // No chunk renews the holds for the other services while the snapshot thread is busy.
  if (is_of_snapshot && is_directory)
    holds_.renew_all(HoldKind::snapshot, e.from.value, now + kKeptNs);
  // Another leader's directory has the same index if the service was idle.
  const bool must_exist =
      offered ? references_files(offered->base)
              : is_of_snapshot && (!is_directory || replicas_.latest_id(f.service) == id);
  auto& hold = holds_.renew({f.service, f.index, HoldKind::member, e.from.value}, now + kKeptNs);
  if (offered) hold.base = offered->base;
  update_pins(now);
  if (f.what == wire::FilesPart::rest) {
    if (f.offset >= hold.base.size()) return refuse(RAFTCS_ERR_NOT_FOUND);
    f.data = hold.base.slice(f.offset, std::min<uint64_t>(bytes_max, hold.base.size() - f.offset));
    return send(e.from, f);
  }
  if (offered && !must_exist) return send(e.from, f);  // no state files, so no list of them
  if (askers_.size() >= kFilesAskersMax) return;
  FilesRead job;
  job.token = ++count_;
  job.service = f.service;
  job.id = id;
  job.bytes_max = bytes_max;
  job.format = list_format_at(node_.cluster_level);
  if (f.what == wire::FilesPart::pages) job.ask = std::move(request);
  askers_[job.token] = {e.from, std::move(f), must_exist};
  node_.out.snapshot.push_back(std::move(job));
}

void FileTransfers::read(FilesWereRead&& done, Mono now) {
  auto asker = askers_.extract(done.token);
  if (!asker) return;
  const NodeId to = asker.mapped().to;
  wire::PeerFiles& answer = asker.mapped().answer;
  answer.status = done.status.code();
  answer.data = std::move(done.data);
  const ServiceReplica* replica = replicas_.find(answer.service);
  answer.is_engine_corrupt = replica != nullptr && replica->is_engine_corrupt();
  send(to, answer);
  const bool is_directory = checkpoint_of(answer).kind() == files::CheckpointKind::directory;
  if (is_directory && holds_.has({answer.service, answer.index, HoldKind::snapshot, to.value}))
    node_.raft.snapshot_stage_reached(to, stage_of(answer.service, done.bytes_done));
  if (done.status.is_ok() && done.bytes_done < done.bytes_all) {
    OutgoingTransfer& transfer = outgoing_transfers_[{answer.service, to}];
    transfer = {done.bytes_done, done.bytes_all, now + kKeptNs, transfer.last_chunk};
    return;
  }
  outgoing_transfers_.erase({answer.service, to});
  if (!done.status.is_ok()) {
    node_.log_line(RAFTCS_LOG_WARNING, "state files of service " + to_string(answer.service) +
                                           " cannot be sent to node " + to_string(to) + ": " +
                                           done.status.text());
    if (asker.mapped().must_exist || done.status.code() == RAFTCS_ERR_CORRUPT)
      read_failed(answer.service, answer.index, done.status, now);
  }
  if (done.status.is_ok() && answer.what == wire::FilesPart::begin) return;  // its base follows
  if (done.status.is_ok() && is_directory) return;  // an earlier piece may be asked again
  holds_.renew({answer.service, answer.index, HoldKind::member, to.value}, now);
  update_pins(now);
}

}  // namespace raftcs::server
