// backups.cpp: see backups.hpp.
#include "server/backup/backups.hpp"

#include <algorithm>
#include <utility>

#include "base/base64.hpp"
#include "server/core/admin_json.hpp"
#include "server/core/library_record.hpp"
#include "server/core/state_files.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kPartsWaitingMax = 16;  // each is bounded by Bounds::snapshot_chunk_bytes
constexpr DurationNs kReaderSilentNs = 10 * kNsPerSecond;
constexpr size_t kAttachedMax = 1024;
constexpr int kReconnectSeconds = 3;
constexpr uint64_t kLogPieceBytes = 4 << 20;  // in base64, well below the limit of a reply

// A part that needs several pieces has one entry. So every call for a piece encodes the same bytes,
// whatever has been committed or evicted from memory in between.
void trim_to_one_piece(std::vector<raft::Entry>* entries) {
  constexpr uint64_t kHeadersBytes = 64;  // more than those of a part and an entry together
  uint64_t bytes = 0;
  for (size_t i = 0; i < entries->size(); ++i) {
    bytes += kHeadersBytes + (*entries)[i].payload.size();
    if (i > 0 && bytes > kLogPieceBytes) return entries->resize(i);
  }
}

int64_t wall_ms_arg(const json& args) {
  return static_cast<int64_t>(std::min<uint64_t>(number_arg(args, "wall_time_ms"), INT64_MAX));
}

// Returns whether a halted replica's checkpoint is intact and covers all commands. An export then
// needs no plugin.
bool is_halted_at_checkpoint(const ServiceReplica& replica) {
  const auto fault = replica.fault();
  return fault && !fault->needs_files() && fault->code != FaultCode::diverged &&
         !replica.backlog().first_command_after({});
}

}  // namespace

Backups::Backups(NodeState& node, Clients& clients)
    : node_(node),
      clients_(clients),
      reads_(clients, AnsweredBy::node, kPartsWaitingMax, "too many backups are read at once"),
      log_reads_(clients, AnsweredBy::node, kPartsWaitingMax,
                 "too many log reads are in progress") {}

void Backups::begin(const AdminOrigin& origin, const json& args, const Replicas& replicas) {
  BackupRead job;
  job.origin.cluster = node_.identity.cluster;
  job.origin.wall_ms = wall_ms_arg(args);
  job.origin.is_secured =
      node_.environment.is_secured && node_.cluster_level >= rsm::kLevelSecuredBackups;
  job.with_libraries = flag_arg(args, "libraries");
  if (flag_arg(args, "extended")) job.format = list_format_at(node_.cluster_level);
  job.engine_plugin = replicas.plugin_of(rsm::legacy::kEngineType);  // the format has room for one
  ask(origin, args, job);
}

void Backups::read(const AdminOrigin& origin, const json& args) {
  if (flag_arg(args, "attach")) {
    if (!origin.local && attached_.size() < kAttachedMax)
      attached_[number_arg(args, "reader")] = {origin.conn};
    return clients_.answer(origin, Status::ok(), "{}");
  }
  BackupRead job;
  job.index = Index(number_arg(args, "index"));
  job.offset = number_arg(args, "offset");
  job.bytes_max = node_.options.bounds.snapshot_chunk_bytes;
  job.releases = flag_arg(args, "release");
  if (flag_arg(args, "extended")) job.format = files::ListFormat::extended;
  if (!job.index && !job.releases)
    return clients_.answer(origin, {RAFTCS_ERR_INVALID_ARGUMENT,
                                    "backup_read needs the \"index\" that backup answered with"});
  ask(origin, args, job);
}

// Without the argument "after", reading starts after the current commit index.
void Backups::read_log(const AdminOrigin& origin, const json& args, Mono now) {
  if (!node_.can_take_part()) return clients_.answer(origin, node_.why(Trouble::failed));
  const Index commit = node_.raft.commit_index();
  const Index after = args.contains("after") ? Index(number_arg(args, "after")) : commit;
  if (after < commit && node_.raft.entry(after.next()) == nullptr)
    return clients_.answer(
        origin, {RAFTCS_ERR_COMPACTED,
                 "entry " + to_string(after.next()) + " has been compacted into a snapshot"});
  LogRequest request{.wall_ms = wall_ms_arg(args)};
  if (args.contains("offset")) request.offset = number_arg(args, "offset");
  const uint64_t bytes_max = node_.options.bounds.snapshot_chunk_bytes;
  if (const Index to = node_.raft.last_released(after.next(), bytes_max)) {
    if (const uint64_t token = log_reads_.add(origin, request))
      node_.out.log.emplace_back().read = ReadLog{{NodeId(), after.next(), to}, token};
    return;
  }
  std::vector<raft::Entry> entries;
  uint64_t bytes = 0;
  Index last = after;
  while (last < commit && bytes < bytes_max) {
    last = last.next();
    entries.push_back(*node_.raft.entry(last));
    bytes += entries.back().payload.size();
  }
  give_log(origin, after, request, std::move(entries), now);
}

void Backups::log_timestamp(const AdminOrigin& origin, Mono now) {
  if (node_.raft.propose_timestamp(now) != raft::Refusal::none)
    return clients_.answer(origin, {RAFTCS_ERR_BUSY, "the leader accepts no entry now; try again"});
  clients_.answer(origin, Status::ok(), "{}");
}

// Unreadable entries are reported as compacted, because the repair replaces them with a snapshot.
void Backups::log_was_read(const LogWasRead& done, Mono now) {
  const auto asked = log_reads_.take(done.asked.token);
  if (!asked) return;
  const Status& status = done.read.status;
  if (!status.is_ok()) {
    const bool may_succeed = status.code() == RAFTCS_ERR_NO_SPACE;
    return clients_.answer(asked->origin,
                           {may_succeed ? RAFTCS_ERR_BUSY : RAFTCS_ERR_COMPACTED, status.text()});
  }
  give_log(asked->origin, done.asked.entries.from.prev(), asked->about, done.read.entries, now);
}

void Backups::give_log(const AdminOrigin& origin, Index after, const LogRequest& request,
                       std::vector<raft::Entry> entries, Mono now) {
  storage::ArchivePart part;
  part.wall_ms = request.wall_ms;
  part.entries = std::move(entries);
  trim_to_one_piece(&part.entries);
  const Bytes encoded = part.entries.empty() ? Bytes() : storage::encode_archive_part(part);
  const uint64_t begin = std::min<uint64_t>(request.offset.value_or(0), encoded.size());
  const uint64_t end =
      request.offset ? std::min<uint64_t>(begin + kLogPieceBytes, encoded.size()) : encoded.size();
  const Index last = after + part.entries.size();
  const Index commit = node_.raft.commit_index();
  node_.raft.keep_behind(end == encoded.size() ? last : after);
  log_read_at_ = now;
  const std::string data = to_base64(encoded.slice(begin, end - begin));
  clients_.answer(origin, Status::ok(),
                  "{\"cluster\":\"" + node_.identity.cluster.hex() +
                      "\",\"last_index\":" + to_string(last) + ",\"commit\":" + to_string(commit) +
                      ",\"bytes\":" + std::to_string(encoded.size()) + ",\"data\":\"" + data +
                      "\",\"head\":\"" +
                      to_base64(storage::encode_archive_head(node_.identity.cluster)) + "\"}");
}

// A retry passes the index of the first attempt. Otherwise a busy service would never have a recent
// enough checkpoint.
void Backups::list_files(const AdminOrigin& origin, const json& args, Replicas& replicas) {
  const auto service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  BackupRead job;
  job.service = service->num;
  job.index = replicas.begins_at(service->num);
  if (job.index &&
      (flag_arg(args, "checkpoint") || is_halted_at_checkpoint(*replicas.find(job.service))))
    return ask(origin, args, job);
  const auto given = replicas.given(service->num);
  if (!given) return clients_.answer(origin, given.status());
  const Index least = args.contains("index") ? Index(number_arg(args, "index")) : *given;
  const auto state = replicas.checkpoint_covering(service->num, least);
  if (!state) return clients_.answer(origin, Status::ok(), text_of(json{{"index", least.value}}));
  job.index = state->at;
  ask(origin, args, job);
}

void Backups::read_files(const AdminOrigin& origin, const json& args) {
  const auto service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  BackupRead job;
  job.service = service->num;
  job.index = Index(number_arg(args, "index"));
  job.offset = number_arg(args, "offset");
  job.bytes_max = node_.options.bounds.snapshot_chunk_bytes;
  if (const uint64_t size = number_arg(args, "size"); size > 0 && size < job.bytes_max)
    job.bytes_max = size;
  ask(origin, args, job);
}

void Backups::forget_silent_reader(Mono now) {
  if (log_read_at_ == Mono::never() || now - log_read_at_ < kReaderSilentNs) return;
  node_.raft.keep_behind({});
  log_read_at_ = Mono::never();
}

// A closed connection says nothing about a reader that is not attached: the client library closes
// idle ones, for example while the backup waits for a slow pipe.
void Backups::tick(Mono now) {
  probe_at_ = now + kNsPerSecond;
  for (auto following = attached_.begin(); following != attached_.end();) {
    const auto each = following++;
    clients_.probe(each->second.conn, now);
    if (clients_.find(each->second.conn) != nullptr || ++each->second.misses < kReconnectSeconds)
      continue;
    BackupRead job;
    job.reader = each->first;
    job.releases = true;
    if (node_.can_take_part()) node_.out.snapshot.push_back(std::move(job));
    attached_.erase(each);
  }
}

void Backups::ask(const AdminOrigin& origin, const json& args, BackupRead job) {
  job.reader = number_arg(args, "reader");
  job.is_raw = flag_arg(args, "raw");
  if (!node_.can_take_part()) return clients_.answer(origin, node_.why(Trouble::failed));
  job.token = reads_.add(origin);
  if (job.token != 0) node_.out.snapshot.push_back(std::move(job));
}

void Backups::was_read(BackupPart&& part) {
  if (part.step == BackupPart::Step::last) attached_.erase(part.reader);
  if (const auto asked = reads_.take(part.token))  // else the node has stopped meanwhile
    clients_.answer(asked->origin, std::move(part.status), std::move(part.json));
}

}  // namespace raftcs::server
