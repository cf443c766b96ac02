// file_transfers.cpp: see file_transfers.hpp.
//
// The receiver drives the transfer and retries on timeout. Only the sender keeps state for it, and
// that state expires. Restarting is cheap, because only pages that differ are sent.
#include "server/transfers/file_transfers.hpp"

#include <algorithm>
#include <utility>

#include "raft/membership.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kLaterNs = 200 * kNsPerMs;  // retry delay if the sender lacks the checkpoint
constexpr DurationNs kSlowestAnswerNs = 16 * kNsPerSecond;  // within the sender's hold
constexpr int kUnansweredMax = 5;

}  // namespace

// --- receiving ----------------------------------------------------------------------------------

// The leader is asked first, because it has the files that its snapshots reference.
NodeId FileTransfers::next_member(NodeId after) const {
  const NodeId self = node_.identity.node, leader = node_.view.leader;
  if (!after && leader && leader != self) return leader;
  std::vector<NodeId> others;
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != self && !m.witness && m.role != raft::MemberRole::leaving) others.push_back(m.id);
  if (others.empty()) return {};
  std::sort(others.begin(), others.end());
  const auto next = std::upper_bound(others.begin(), others.end(), after);
  return next == others.end() ? others.front() : *next;
}

Transfer& FileTransfers::add(ServiceNum service, Transfer::Purpose purpose) {
  return incoming_.insert_or_assign(service, Transfer(purpose)).first->second;
}

void FileTransfers::lost(ServiceNum service, bool is_damaged, Mono now) {
  if (incoming_.contains(service)) return;
  Transfer& transfer = add(service, Transfer::ForRepair{});
  transfer.doubts = is_damaged;
  begin(service, transfer, now);
}

void FileTransfers::corrupt(ServiceNum service, const Status& found, Mono now) {
  replicas_.set_corruption(service, found);
  corrupt_.insert(service);
  while (const auto due = repair_due()) lost(*due, true, now);
}

std::optional<ServiceNum> FileTransfers::repair_due() const {
  if (install_ || node_.is_restoring()) return std::nullopt;
  for (const ServiceNum service : corrupt_)
    if (!incoming_.contains(service)) return service;
  return std::nullopt;
}

void FileTransfers::worked(ServiceNum service, const ServiceDone& done, Mono now) {
  if (done.files_lost != files::Lost::no)
    lost(service, done.files_lost == files::Lost::damaged, now);
  // Reopening alone would report good health until the page is read again.
  if (done.files_lost == files::Lost::damaged && !node_.is_alone())
    corrupt(service, {RAFTCS_ERR_CORRUPT, "its state files are corrupt"}, now);
  for (const FilesTaken& taken : done.files_taken)
    if (const auto it = incoming_.find(service);
        it != incoming_.end() && it->second.awaits_worker(taken.round))
      stored(service, it->second, taken, now);
}

void FileTransfers::stored(ServiceNum service, Transfer& transfer, const FilesTaken& taken,
                           Mono now) {
  transfer.bytes_done = taken.bytes_done;
  transfer.bytes_all = taken.bytes_all;
  if (taken.is_repaired) {
    transfer.id.index = transfer.own.value().at.value;
    transfer.state.clear();
  }
  if (taken.status.code() == RAFTCS_ERR_CANCELLED) {  // the replica has restarted
    if (transfer.is<ForSnapshot>()) return transfer.wait(now + kLaterNs);
    incoming_.erase(service);
    replicas_.end_file_fetch(service);
  } else if (!taken.status.is_ok()) {
    node_.log_line(RAFTCS_LOG_WARNING, "requesting the state files of service " +
                                           to_string(service) + " again: " + taken.status.text());
    transfer.doubts = true;
    transfer.wait(now + Transfer::kAnswerNs);
  } else if (!taken.is_complete) {
    transfer.worker_returned(taken.asks.size(), now);
    for (const Bytes& each : taken.asks) ask(service, transfer, wire::FilesPart::pages, each);
  } else if (!transfer.is<ForSnapshot>() && transfer.at() < replicas_.begins_at(service)) {
    // The next round builds on the latest files here, which may still be the corrupt ones.
    transfer.doubts = transfer.own && transfer.at() < transfer.own->at;
    begin(service, transfer, now);
  } else {
    complete(service);
  }
}

void FileTransfers::complete(ServiceNum service) {
  Transfer transfer = std::move(incoming_.extract(service).mapped());
  if (transfer.is<Transfer::ForBacklog>())
    node_.log_line(RAFTCS_LOG_WARNING,
                   "the backlog of service " + to_string(service) +
                       " was too large: continuing from the checkpoint of node " +
                       to_string(transfer.from) + " at entry " + to_string(transfer.at()));
  // A copy that was meant to shorten the backlog has not verified the local pages.
  if (transfer.is<Transfer::ForRepair>()) corrupt_.erase(service);
  if (!transfer.is<ForSnapshot>())
    return replicas_.took_files(service, transfer.at(), Bytes::adopt(std::move(transfer.state)));
  if (!install_) return;
  install_->lacking.erase(service);
  if (!install_->lacking.empty()) return fetch_next_lacking(transfer.from, node_.now);
  // A new leader may have sent the entries instead. The services then keep their own checkpoints,
  // so this snapshot must not replace the one that references those (SN-13).
  const raft::SnapshotMeta snapshot = install_->last.write.chunk.meta;
  const raft::Entry* entry = node_.raft.entry(snapshot.index);
  const bool is_in_log = snapshot.index <= node_.raft.commit_index() ||
                         (entry != nullptr && entry->term == snapshot.term);
  // If Raft has begun to receive another snapshot, this one must not displace that install.
  if (!is_in_log && snapshot_ == snapshot)
    return write_chunk(SnapshotWriteChunk(install_->last).write);
  end_install();
  node_.raft.snapshot_chunk_lost(snapshot, node_.now);
}

void FileTransfers::backlog_changed(Mono now) {
  std::erase_if(incoming_, [&](const std::pair<const ServiceNum, Transfer>& each) {
    const bool has_recovered = !node_.service_faults.contains(each.first);
    return each.second.is<Transfer::ForBacklog>() && has_recovered;
  });
  for (const ServiceNum service : replicas_.overflowing()) {
    if (incoming_.contains(service) || install_ || node_.is_restoring() || node_.is_alone())
      continue;
    const Index least = std::max(replicas_.find(service)->replies().answered(),
                                 replicas_.begins_at(service).next());
    begin(service, add(service, Transfer::ForBacklog{least}), now);
  }
  // A later checkpoint is requested only once the worker thread receives pages. Until then the
  // replica may still resume from its own checkpoint.
  for (auto& [service, transfer] : incoming_) {
    if (transfer.is<ForSnapshot>() || transfer.is_directory() || transfer.bytes_all == 0 ||
        transfer.later != nullptr || !replicas_.has_much_waiting(service))
      continue;
    transfer.later = std::make_unique<Transfer>(Transfer::ForLaterState{});
    begin(service, *transfer.later, now);
  }
}

// Another member's directory would have other files.
void FileTransfers::retry(ServiceNum service, Transfer& transfer, Mono now) {
  if (transfer.is<ForSnapshot>() || transfer.resumptions == 0) return begin(service, transfer, now);
  --transfer.resumptions;
  ask_for_list(service, transfer, wire::FilesPart::state, now);
}

void FileTransfers::begin(ServiceNum service, Transfer& transfer, Mono now) {
  transfer.resumptions = 0;
  if (transfer.is<ForSnapshot>()) {
    // A new leader may have the same snapshot, and can then continue the transfer.
    // On a slow link the leader is unknown at times, and no other member has its directory.
    if (install_->unanswered++ > 0 && (!transfer.is_directory() || node_.view.leader))
      transfer.from = next_member({});
    // The leader answers nothing while it writes a large snapshot. Its next directory may share no
    // file with this one, so a transfer that gave up each time would never end.
    if (transfer.is_directory() && transfer.from == node_.view.leader) install_->unanswered = 1;
    return ask_for_list(service, transfer, wire::FilesPart::state, now);
  }
  if (is_queued(service)) return transfer.wait(now + kLaterNs);
  transfer.from = next_member(transfer.from);
  Index least = replicas_.begins_at(service) + (transfer.is<Transfer::ForLaterState>() ? 1 : 0);
  if (const ServiceReplica* replica = replicas_.find(service))
    least = std::max(least, replica->checkpoint_to_fetch());
  if (const auto* backlog = transfer.as<Transfer::ForBacklog>())
    least = std::max(least, backlog->least);
  transfer.id = {least.value};
  transfer.state.clear();
  transfer.list = {};
  ask_for_list(service, transfer, wire::FilesPart::begin, now);
}

// The snapshot will bring this service's files. Requests for others would only delay its reads.
bool FileTransfers::is_queued(ServiceNum service) const {
  return install_ && install_->lacking.contains(service) &&
         !incoming_.at(service).is<ForSnapshot>();
}

uint64_t FileTransfers::part_bytes() const {
  uint64_t active = 0;
  for (const auto& [service, transfer] : incoming_) active += !is_queued(service);
  const uint64_t share_bytes = pages_window_.bytes() / std::max<uint64_t>(active, 1);
  return std::max<uint64_t>(share_bytes / files::kPageBytes, 1) * files::kPageBytes;
}

void FileTransfers::ask_for_list(ServiceNum service, Transfer& transfer, wire::FilesPart what,
                                 Mono now) {
  transfer.list_requested(++count_, now);
  ask(service, transfer, what);
}

void FileTransfers::ask(ServiceNum service, const Transfer& transfer, wire::FilesPart what,
                        Bytes data) {
  wire::PeerFiles question;
  question.round = transfer.round();
  question.service = service;
  question.what = what;
  question.index = transfer.at();
  question.offset = transfer.state.size();
  question.bytes_max = part_bytes();
  question.manifest = transfer.id.manifest;
  question.data = std::move(data);
  if (transfer.from) send(transfer.from, question);
}

void FileTransfers::answered(ServiceNum service, Transfer& transfer, wire::PeerFiles&& f,
                             Mono now) {
  if (transfer.is<ForSnapshot>()) {
    install_->unanswered = 0;
    if (f.status != RAFTCS_OK)
      return give_up_install("node " + to_string(transfer.from) + " no longer has them", now);
  } else if (f.status != RAFTCS_OK || f.index > node_.applied) {  // its log is ahead of ours
    // No member may have an intact directory, and the transfer has not harmed this one's.
    if (transfer.is_directory() && f.status == RAFTCS_ERR_CORRUPT)
      replicas_.end_file_fetch(service);
    transfer.resumptions = 0;
    return transfer.wait(now + kLaterNs);
  }
  if (f.what != wire::FilesPart::rest) transfer.is_engine_corrupt = f.is_engine_corrupt;
  const DurationNs election_ns = node_.options.election_timeout_ns;
  const bool is_list = f.what == wire::FilesPart::state || f.what == wire::FilesPart::begin;
  if (transfer.is_directory() && f.what == wire::FilesPart::pages) {
    transfer.resumptions = kUnansweredMax;
    transfer.window.answered(f.data.size(), transfer.latency_ns, election_ns, now);
  } else {
    const DurationNs took_ns = now - transfer.asked_at();
    transfer.latency_ns = is_list ? took_ns : std::min(transfer.latency_ns, took_ns);
    if (f.data.size() >= part_bytes())  // a short part says nothing about the link
      pages_window_.measured(pages_window_.bytes(), took_ns, transfer.latency_ns, election_ns);
  }
  if (f.what == wire::FilesPart::pages)
    return pass_to_worker(service, transfer, {.begins = {}, .data = std::move(f.data)});
  if (f.what == wire::FilesPart::begin) {
    transfer.id = checkpoint_of(f);
    transfer.state_bytes = f.offset;
  }
  if (is_list) {
    transfer.list = std::move(f.data);
  } else {
    if (f.offset != transfer.state.size() || f.data.empty()) return;
    transfer.state.insert(transfer.state.end(), f.data.begin(), f.data.end());
  }
  proceed(service, transfer, now);
}

// A full part has arrived after its timeout: the link is slow, not down. A snapshot's files have
// only one source, so any late answer counts for them: that member's disk may be slow.
void FileTransfers::answered_late(Transfer& transfer, NodeId from, const wire::PeerFiles& f,
                                  Mono now) {
  const bool is_full = f.data.size() >= std::min(kSmallestPartBytes, part_bytes());
  const bool is_for_install = transfer.is<ForSnapshot>() && transfer.from == from;
  const bool is_piece = checkpoint_of(f).kind() == files::CheckpointKind::directory &&
                        f.what == wire::FilesPart::pages;
  if (!is_full && !is_for_install && !is_piece) return;
  if (is_full) pages_window_ = TransferWindow::of_one_part(kPartBytesMax);
  if (is_for_install) install_->unanswered = 0;
  // A directory's small files never fill a piece, and many pieces are late at once.
  const DurationNs more_ns = is_piece ? now - transfer.asked_at() : transfer.timeout_ns;
  transfer.timeout_ns = std::min(transfer.timeout_ns + more_ns, kSlowestAnswerNs);
}

void FileTransfers::pass_to_worker(ServiceNum service, Transfer& transfer, ApplyFiles part) {
  transfer.passed_to_worker();
  part.round = transfer.round();
  part.window_bytes = transfer.window.bytes();
  part.is_engine_corrupt = transfer.is_engine_corrupt;
  node_.out.apart.push_back({service, std::move(part)});
}

// The list has arrived, and perhaps some of the state outside the files.
void FileTransfers::proceed(ServiceNum service, Transfer& transfer, Mono now) {
  if (transfer.state.size() < transfer.state_bytes) {
    transfer.state_requested(now);
    return ask(service, transfer, wire::FilesPart::rest);
  }
  const auto begin_later = [&] {
    replicas_.begin_later(
        service, {transfer.at(), Bytes::copy(transfer.state.data(), transfer.state.size())});
  };
  if (transfer.is<Transfer::ForLaterState>()) {
    begin_later();
    return incoming_.at(service).later.reset();
  }
  files::ReceivePlan plan{.index = transfer.id.index, .doubts = transfer.doubts};
  if (transfer.is<ForSnapshot>()) {
    // The checkpoint to keep is not known until this node's own snapshot is restored, or the
    // restore has halted.
    if (node_.is_restoring() && !node_.has(Trouble::halted)) return transfer.wait(now + kLaterNs);
    // This node's next snapshot may reference the latest checkpoint. Keeping that one also keeps
    // the earlier checkpoint that the last snapshot references.
    plan.keep = replicas_.begins_at(service).value;
  } else if (transfer.list.empty()) {  // it has no state files
    return complete(service);
  } else {
    const bool is_paged = !transfer.is_directory();
    transfer.own = transfer.doubts && is_paged ? offer(service, {}) : std::nullopt;
    if (transfer.own) plan.own_digest = files_digest(transfer.own->base);
    if (plan.own_digest) plan.keep = transfer.own->at.value;
    if (is_paged && !transfer.own && transfer.bytes_all > 0) begin_later();  // a further round
  }
  transfer.window = TransferWindow(node_.options.bounds.directory_window_bytes);
  replicas_.begin_file_fetch(service);
  pass_to_worker(service, transfer, {.begins = plan, .data = transfer.list});
}

// --- installing a snapshot that references state files ------------------------------------------

void FileTransfers::write_chunk(raft::Effects::WriteChunk&& write) {
  snapshot_ = write.chunk.meta;
  SnapshotWriteChunk job{std::move(write), {}, {}};
  if (job.write.chunk.last) job.staying = replicas_.staying();
  if (job.write.chunk.last && install_ && install_->is_of(snapshot_))
    for (const auto& [service, at] : install_->states)
      if (!install_->lacking.contains(service)) job.fetched.insert(service);
  node_.out.snapshot.push_back(std::move(job));
}

void FileTransfers::install(const SnapshotChunkWritten& held_back, Mono now) {
  SnapshotWriteChunk last = held_back.later.value();
  const auto& lacks = held_back.lacks;
  // Services that already have this snapshot's files keep waiting. Otherwise two services could
  // alternate in lacking them.
  auto states = lacks;
  if (install_ && install_->is_of(last.write.chunk.meta))
    states.merge(install_->states);
  else
    end_install();
  drop_snapshot_transfers();
  install_ = Install{std::move(last), std::move(states), lacks};
  node_.log_line(RAFTCS_LOG_INFO, "received the snapshot at entry " +
                                      to_string(install_->last.write.chunk.meta.index) +
                                      "; fetching its state files");
  if (!lacks.empty()) fetch_next_lacking(install_->last.write.from, now);
}

// One service at a time: the sender has one thread for all reads. On a slow disk, parallel requests
// would time out in its queue, and their retries would keep it full.
void FileTransfers::fetch_next_lacking(NodeId from, Mono now) {
  const auto [service, id] = *install_->lacking.begin();
  Transfer& transfer = add(service, ForSnapshot{});
  transfer.from = from;
  transfer.id = id;
  begin(service, transfer, now);
}

void FileTransfers::drop_snapshot_transfers() {
  std::erase_if(incoming_, [](auto& each) { return each.second.template is<ForSnapshot>(); });
}

void FileTransfers::installed(const raft::SnapshotMeta& snapshot, bool is_restored) {
  if (!install_ || !install_->is_of(snapshot)) return;
  if (!is_restored) return end_install();
  drop_snapshot_transfers();
  install_.reset();
}

// The services resume from their previous checkpoints.
void FileTransfers::end_install() {
  if (!install_) return;
  drop_snapshot_transfers();
  for (const auto& [service, id] : install_->states) replicas_.end_file_fetch(service);
  install_.reset();
}

void FileTransfers::give_up_install(const std::string& why, Mono now) {
  const raft::SnapshotMeta snapshot = install_->last.write.chunk.meta;
  node_.log_line(RAFTCS_LOG_INFO, "abandoned the snapshot at entry " + to_string(snapshot.index) +
                                      " because its state files cannot be fetched: " + why);
  end_install();
  node_.raft.snapshot_chunk_lost(snapshot, now);
}

// --- common to sender and receiver --------------------------------------------------------------

void FileTransfers::send(NodeId to, const wire::PeerFiles& files) {
  if (!node_.can_take_part()) return;
  node_.out.peer_frames.push_back({to, wire::encode_peer_files(node_.envelope(to), files)});
}

void FileTransfers::take(const wire::PeerEnvelope& e, wire::PeerFiles&& f, Mono now) {
  if (!f.answers) return asked(e, std::move(f), now);
  const auto found = incoming_.find(f.service);
  if (found == incoming_.end()) return;
  for (Transfer* transfer : {&found->second, found->second.later.get()}) {
    if (transfer == nullptr || transfer->round() != f.round || transfer->from != e.from) continue;
    if (transfer->awaits(f.what)) answered(f.service, *transfer, std::move(f), now);
    return;
  }
  answered_late(found->second, e.from, f, now);
}

std::map<ServiceNum, FilesFacts> FileTransfers::facts(Mono now) const {
  std::map<ServiceNum, FilesFacts> all;
  for (const auto& [service, state] : node_.state_files) {
    FilesFacts& files = all[service];
    static_cast<files::Sizes&>(files) = state;
    files.pause_ns = state.pause_ns;
    if (state.activity == nullptr) continue;
    files.hits = state.activity->hits;
    files.misses = state.activity->misses;
    files.merges = state.activity->merges;
    files.merge_bytes = state.activity->merge_bytes;
    files.merged_bytes = std::min<uint64_t>(state.activity->merged_bytes, files.merge_bytes);
  }
  for (const auto& [service, transfer] : incoming_)
    if (transfer.bytes_all > 0)
      all[service].copies.push_back(
          {transfer.from, false, transfer.bytes_done, transfer.bytes_all});
  for (const auto& [copy, giving] : outgoing_transfers_)
    if (now < giving.until)
      all[copy.first].copies.push_back({copy.second, true, giving.bytes_done, giving.bytes_all});
  return all;
}

void FileTransfers::tick(Mono now) {
  update_pins(now);
  const auto is_dropped = [this](ServiceNum service) {
    return std::none_of(node_.services.begin(), node_.services.end(),
                        [&](const auto& each) { return each.second.num == service; });
  };
  std::erase_if(corrupt_, is_dropped);
  std::erase_if(incoming_, [&](auto& each) {
    return !each.second.template is<ForSnapshot>() && is_dropped(each.first);
  });
  while (const auto due = repair_due()) lost(*due, true, now);
  if (install_ && install_->last.write.chunk.meta.index <= node_.raft.commit_index())
    give_up_install("the log already covers the snapshot", now);
  else if (install_ && install_->unanswered > kUnansweredMax)
    give_up_install("no member answers", now);
  for (auto& [service, transfer] : incoming_)
    for (Transfer* each : {&transfer, transfer.later.get()})
      if (each != nullptr && now >= each->retry_at()) retry(service, *each, now);
}

Mono FileTransfers::next() const {
  Mono at = repair_due() ? node_.now : std::min(poll_at_, holds_.next_expiry());
  for (const auto& [service, transfer] : incoming_)
    at = std::min({at, transfer.retry_at(), transfer.later ? transfer.later->retry_at() : at});
  return at;
}

}  // namespace raftcs::server
