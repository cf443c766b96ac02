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

void FileTransfers::lost(ServiceNum service, bool is_damaged, Mono now) {
  if (wanted_.contains(service)) return;
  Wanted& wanted = wanted_[service];
  wanted.doubts = is_damaged;
  begin(service, wanted, now);
}

void FileTransfers::corrupt(ServiceNum service, const Status& found, Mono now) {
  replicas_.set_corruption(service, found);
  corrupt_.insert(service);
  while (const auto due = repair_due()) lost(*due, true, now);
}

std::optional<ServiceNum> FileTransfers::repair_due() const {
  if (install_ || node_.is_restoring()) return std::nullopt;
  for (const ServiceNum service : corrupt_)
    if (!wanted_.contains(service)) return service;
  return std::nullopt;
}

void FileTransfers::worked(ServiceNum service, const ServiceDone& done, Mono now) {
  if (done.files_lost != files::Lost::no)
    lost(service, done.files_lost == files::Lost::damaged, now);
  // Reopening alone would report good health until the page is read again.
  if (done.files_lost == files::Lost::damaged && !node_.is_alone())
    corrupt(service, {RAFTCS_ERR_CORRUPT, "its state files are corrupt"}, now);
  for (const FilesTaken& taken : done.files_taken) {
    const auto it = wanted_.find(service);
    if (it == wanted_.end() || it->second.round != taken.round) continue;
    Wanted& wanted = it->second;
    --wanted.parts_at_worker;
    if (!taken.status.is_ok() && wanted.manifest != 0) wanted.round = ++count_;  // other pieces
    wanted.bytes_done = taken.bytes_done;
    wanted.bytes_all = taken.bytes_all;
    if (taken.is_repaired) {
      wanted.at = wanted.own.value().at;
      wanted.rest.clear();
    }
    if (taken.status.code() == RAFTCS_ERR_CANCELLED) {  // the replica has restarted
      if (wanted.is_exact) {
        wanted.again_at = now + kLaterNs;
      } else {
        wanted_.erase(it);
        replicas_.end_file_fetch(service);
      }
    } else if (!taken.status.is_ok()) {
      node_.log_line(RAFTCS_LOG_WARNING, "requesting the state files of service " +
                                             to_string(service) + " again: " + taken.status.text());
      wanted.doubts = true;
      wanted.again_at = now + kAnswerNs;
    } else if (!taken.is_complete) {
      wanted.window.asked(taken.asks.size(), now);
      for (const Bytes& each : taken.asks) ask(service, wanted, wire::FilesPart::pages, each, now);
      wanted.again_at = wanted.parts_at_worker > 0 ? Mono::never() : now + wanted.timeout_ns;
    } else if (!wanted.is_exact && wanted.at < replicas_.begins_at(service)) {
      // The next round builds on the latest files here, which may still be the corrupt ones.
      wanted.doubts = wanted.own && wanted.at < wanted.own->at;
      begin(service, wanted, now);
    } else {
      took(service, std::move(wanted_.extract(it).mapped()));
    }
  }
}

void FileTransfers::took(ServiceNum service, Wanted&& wanted) {
  if (!wanted.is_exact) {
    if (wanted.least)
      node_.log_line(RAFTCS_LOG_WARNING,
                     "the backlog of service " + to_string(service) +
                         " was too large: continuing from the checkpoint of node " +
                         to_string(wanted.from) + " at entry " + to_string(wanted.at));
    // A copy that was meant to shorten the backlog has not verified the local pages.
    if (!wanted.least) corrupt_.erase(service);
    return replicas_.took_files(service, wanted.at, Bytes::adopt(std::move(wanted.rest)));
  }
  if (!install_) return;
  install_->lacking.erase(service);
  if (!install_->lacking.empty()) return fetch_next_lacking(wanted.from, node_.now);
  // A new leader may have sent the entries instead. The services then keep their own checkpoints,
  // so this snapshot must not replace the one that references those (SN-13).
  const raft::SnapshotMeta snapshot = install_->last.write.chunk.meta;
  const raft::Entry* entry = node_.raft.entry(snapshot.index);
  const bool is_in_log = snapshot.index <= node_.raft.commit_index() ||
                         (entry != nullptr && entry->term == snapshot.term);
  // If Raft has begun to receive another snapshot, this one must not displace that install.
  if (!is_in_log && incoming_ == snapshot)
    return write_chunk(SnapshotWriteChunk(install_->last).write);
  end_install();
  node_.raft.snapshot_chunk_lost(snapshot, node_.now);
}

void FileTransfers::backlog_changed(Mono now) {
  std::erase_if(wanted_, [&](const auto& each) {  // the replica has recovered by itself
    return each.second.least && !node_.service_faults.contains(each.first);
  });
  for (const ServiceNum service : replicas_.overflowing()) {
    if (wanted_.contains(service) || install_ || node_.is_restoring() || node_.is_alone()) continue;
    const ServiceReplica& replica = *replicas_.find(service);
    Wanted& wanted = wanted_[service];
    wanted.least = std::max(replica.replies().answered(), replicas_.begins_at(service).next());
    begin(service, wanted, now);
  }
  // A later checkpoint is requested only once the worker thread receives pages. Until then the
  // replica may still resume from its own checkpoint.
  for (auto& [service, wanted] : wanted_) {
    const bool is_under_way = !wanted.is_exact && wanted.bytes_all > 0 && wanted.manifest == 0;
    if (!is_under_way || wanted.later != nullptr || !replicas_.has_much_waiting(service)) continue;
    wanted.later = std::make_unique<Wanted>();
    wanted.later->is_later = true;
    begin(service, *wanted.later, now);
  }
}

// Another member's directory would have other files.
void FileTransfers::retry(ServiceNum service, Wanted& wanted, Mono now) {
  if (wanted.is_exact || wanted.resumptions == 0) return begin(service, wanted, now);
  --wanted.resumptions;
  wanted.round = ++count_;
  wanted.parts_at_worker = 0;
  ask(service, wanted, wire::FilesPart::state, {}, now);
}

void FileTransfers::begin(ServiceNum service, Wanted& wanted, Mono now) {
  wanted.round = ++count_;
  wanted.parts_at_worker = 0;
  wanted.resumptions = 0;
  if (wanted.is_exact) {
    // A new leader may have the same snapshot, and can then continue the transfer.
    // On a slow link the leader is unknown at times, and no other member has its directory.
    if (install_->unanswered++ > 0 && (wanted.manifest == 0 || node_.view.leader))
      wanted.from = next_member({});
    // The leader answers nothing while it writes a large snapshot. Its next directory may share no
    // file with this one, so a transfer that gave up each time would never end.
    if (wanted.manifest != 0 && wanted.from == node_.view.leader) install_->unanswered = 1;
    return ask(service, wanted, wire::FilesPart::state, {}, now);
  }
  if (is_queued(service)) {
    wanted.again_at = now + kLaterNs;
    return;
  }
  wanted.from = next_member(wanted.from);
  wanted.at = replicas_.begins_at(service) + (wanted.is_later ? 1 : 0);
  if (const ServiceReplica* replica = replicas_.find(service))
    wanted.at = std::max({wanted.at, wanted.least, replica->checkpoint_to_fetch()});
  wanted.rest.clear();
  wanted.list = {};
  wanted.manifest = 0;
  ask(service, wanted, wire::FilesPart::begin, {}, now);
}

// The snapshot will bring this service's files. Requests for others would only delay its reads.
bool FileTransfers::is_queued(ServiceNum service) const {
  return install_ && install_->lacking.contains(service) && !wanted_.at(service).is_exact;
}

uint64_t FileTransfers::part_bytes() const {
  uint64_t active = 0;
  for (const auto& [service, wanted] : wanted_) active += !is_queued(service);
  const uint64_t share_bytes = in_flight_bytes_ / std::max<uint64_t>(active, 1);
  return std::max<uint64_t>(share_bytes / files::kPageBytes, 1) * files::kPageBytes;
}

void FileTransfers::ask(ServiceNum service, Wanted& wanted, wire::FilesPart what, Bytes data,
                        Mono now) {
  wanted.asked_at = now;
  wanted.again_at = now + wanted.timeout_ns;
  wire::PeerFiles question;
  question.round = wanted.round;
  question.service = service;
  question.what = what;
  question.index = wanted.at;
  question.offset = wanted.rest.size();
  question.bytes_max = part_bytes();
  question.manifest = wanted.manifest;
  question.data = std::move(data);
  if (wanted.from) send(wanted.from, question);
}

void FileTransfers::answered(ServiceNum service, Wanted& wanted, wire::PeerFiles&& f, Mono now) {
  if (wanted.is_exact) {
    install_->unanswered = 0;
    if (f.status != RAFTCS_OK)
      return give_up_install("node " + to_string(wanted.from) + " no longer has them", now);
  } else if (f.status != RAFTCS_OK || f.index > node_.applied) {  // its log is ahead of ours
    if (wanted.manifest != 0) {
      wanted.round = ++count_;  // the other pieces are of no use
      // No member may have an intact directory, and the transfer has not harmed this one's.
      if (f.status == RAFTCS_ERR_CORRUPT) replicas_.end_file_fetch(service);
    }
    wanted.resumptions = 0;
    wanted.again_at = now + kLaterNs;
    return;
  }
  if (f.what != wire::FilesPart::rest) wanted.is_engine_corrupt = f.is_engine_corrupt;
  if (wanted.manifest != 0 && f.what == wire::FilesPart::pages) {
    wanted.resumptions = kUnansweredMax;
    wanted.window.answered(f.data.size(), wanted.latency_ns, node_.options.election_timeout_ns,
                           now);
    ApplyFiles piece;
    piece.data = std::move(f.data);
    return pass_to_worker(service, wanted, std::move(piece));
  }
  const DurationNs took_ns = now - wanted.asked_at;
  const bool is_first = f.what == wire::FilesPart::state || f.what == wire::FilesPart::begin;
  wanted.latency_ns = is_first ? took_ns : std::min(wanted.latency_ns, took_ns);
  if (f.data.size() >= part_bytes())  // a short part says nothing about the link
    in_flight_bytes_ =
        std::min(kPartBytesMax, next_part_bytes(in_flight_bytes_, took_ns, wanted.latency_ns,
                                                node_.options.election_timeout_ns));
  if (f.what == wire::FilesPart::state) {
    wanted.list = std::move(f.data);
  } else if (f.what == wire::FilesPart::begin) {
    wanted.at = f.index;
    wanted.manifest = f.manifest;
    wanted.rest_bytes = f.offset;
    wanted.list = std::move(f.data);
  } else if (f.what == wire::FilesPart::rest) {
    if (f.offset != wanted.rest.size() || f.data.empty()) return;
    wanted.rest.insert(wanted.rest.end(), f.data.data(), f.data.data() + f.data.size());
  } else {
    ApplyFiles part;
    part.data = std::move(f.data);
    return pass_to_worker(service, wanted, std::move(part));
  }
  go_on(service, wanted, now);
}

void FileTransfers::pass_to_worker(ServiceNum service, Wanted& wanted, ApplyFiles part) {
  wanted.again_at = Mono::never();
  ++wanted.parts_at_worker;
  part.round = wanted.round;
  part.window_bytes = wanted.window.bytes();
  part.is_engine_corrupt = wanted.is_engine_corrupt;
  node_.out.apart.push_back({service, std::move(part)});
}

void FileTransfers::go_on(ServiceNum service, Wanted& wanted, Mono now) {
  if (wanted.rest.size() < wanted.rest_bytes)
    return ask(service, wanted, wire::FilesPart::rest, {}, now);
  if (wanted.list.empty() && !wanted.is_exact && !wanted.is_later)  // it has no state files
    return took(service, std::move(wanted_.extract(service).mapped()));
  const bool is_paged = wanted.manifest == 0;
  const bool repairs = wanted.doubts && !wanted.is_exact && is_paged;
  wanted.own = repairs ? offer(service, {}) : std::nullopt;
  const bool is_further_round = !wanted.is_exact && !wanted.own && wanted.bytes_all > 0 && is_paged;
  if (wanted.is_later || is_further_round)
    replicas_.begin_later(service,
                          {wanted.at, Bytes::copy(wanted.rest.data(), wanted.rest.size())});
  if (wanted.is_later) return wanted_.at(service).later.reset();
  // The checkpoint to keep is not known until this node's own snapshot is restored, or the restore
  // has halted.
  if (wanted.is_exact && node_.is_restoring() && !node_.has(Trouble::halted)) {
    wanted.again_at = now + kLaterNs;
    return;
  }
  wanted.window = PieceWindow(node_.options.bounds.directory_window_bytes);
  ApplyFiles first;
  first.at = wanted.at;
  first.begins = true;
  first.doubts = wanted.doubts;
  // This node's next snapshot may reference the latest checkpoint. Keeping that one also keeps the
  // earlier checkpoint that the last snapshot references.
  if (wanted.is_exact) first.keep = replicas_.begins_at(service);
  if (wanted.own) first.own_digest = files_digest(wanted.own->base);
  if (first.own_digest) first.keep = wanted.own->at;
  replicas_.begin_file_fetch(service);
  first.data = wanted.list;
  pass_to_worker(service, wanted, std::move(first));
}

// --- installing a snapshot that references state files ------------------------------------------

void FileTransfers::write_chunk(raft::Effects::WriteChunk&& write) {
  incoming_ = write.chunk.meta;
  SnapshotWriteChunk job{std::move(write), {}, {}};
  if (job.write.chunk.last) job.staying = replicas_.staying();
  if (job.write.chunk.last && install_ && install_->is_of(incoming_))
    for (const auto& [service, at] : install_->states)
      if (!install_->lacking.contains(service)) job.fetched.insert(service);
  node_.out.snapshot.push_back(std::move(job));
}

void FileTransfers::install(const SnapshotChunkWritten& held_back, Mono now) {
  SnapshotWriteChunk last = held_back.later.value();
  const std::map<ServiceNum, Index>& lacks = held_back.lacks;
  // Services that already have this snapshot's files keep waiting. Otherwise two services could
  // alternate in lacking them.
  std::map<ServiceNum, Index> states = lacks;
  if (install_ && install_->is_of(last.write.chunk.meta))
    states.merge(install_->states);
  else
    end_install();
  std::erase_if(wanted_, [](const auto& each) { return each.second.is_exact; });
  install_ = Install{std::move(last), std::move(states), lacks, held_back.manifests};
  node_.log_line(RAFTCS_LOG_INFO, "received the snapshot at entry " +
                                      to_string(install_->last.write.chunk.meta.index) +
                                      "; fetching its state files");
  if (!lacks.empty()) fetch_next_lacking(install_->last.write.from, now);
}

// One service at a time: the sender has one thread for all reads. On a slow disk, parallel requests
// would time out in its queue, and their retries would keep it full.
void FileTransfers::fetch_next_lacking(NodeId from, Mono now) {
  const auto [service, at] = *install_->lacking.begin();
  Wanted& wanted = wanted_[service] = {};
  wanted.is_exact = true;
  wanted.from = from;
  wanted.at = at;
  if (install_->manifests.contains(service)) wanted.manifest = install_->manifests.at(service);
  begin(service, wanted, now);
}

void FileTransfers::installed(const raft::SnapshotMeta& snapshot, bool is_restored) {
  if (!install_ || !install_->is_of(snapshot)) return;
  if (!is_restored) return end_install();
  std::erase_if(wanted_, [](const auto& each) { return each.second.is_exact; });
  install_.reset();
}

// The services resume from their previous checkpoints.
void FileTransfers::end_install() {
  if (!install_) return;
  for (const auto& [service, at] : install_->states) {
    if (const auto wanted = wanted_.find(service);
        wanted != wanted_.end() && wanted->second.is_exact)
      wanted_.erase(wanted);
    replicas_.end_file_fetch(service);
  }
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
  const wire::PeerEnvelope envelope{node_.identity.cluster, node_.identity.node, to,
                                    node_.identity.incarnation};
  node_.out.peer_frames.push_back({to, wire::encode_peer_files(envelope, files)});
}

void FileTransfers::take(const wire::PeerEnvelope& e, wire::PeerFiles&& f, Mono now) {
  if (!f.answers) return asked(e, std::move(f), now);
  const auto found = wanted_.find(f.service);
  if (found == wanted_.end()) return;
  for (Wanted* wanted : {&found->second, found->second.later.get()}) {
    if (wanted == nullptr || wanted->round != f.round || wanted->from != e.from) continue;
    const bool is_awaited = wanted->again_at != Mono::never() ||
                            (wanted->manifest != 0 && f.what == wire::FilesPart::pages);
    if (is_awaited) answered(f.service, *wanted, std::move(f), now);
    return;
  }
  // A full part has arrived after its timeout: the link is slow, not down. A snapshot's files have
  // only one source, so any late answer counts for them: that member's disk may be slow.
  const bool is_full = f.data.size() >= std::min(kSmallestPartBytes, part_bytes());
  const bool is_for_install = found->second.is_exact && found->second.from == e.from;
  const bool is_piece = f.manifest != 0 && f.what == wire::FilesPart::pages;
  if (!is_full && !is_for_install && !is_piece) return;
  if (is_full) in_flight_bytes_ = kSmallestPartBytes;
  if (is_for_install) install_->unanswered = 0;
  // A directory's small files never fill a piece, and many pieces are late at once.
  DurationNs& timeout_ns = found->second.timeout_ns;
  const DurationNs more_ns = is_piece ? now - found->second.asked_at : timeout_ns;
  timeout_ns = std::min(timeout_ns + more_ns, kSlowestAnswerNs);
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
  for (const auto& [service, wanted] : wanted_)
    if (wanted.bytes_all > 0)
      all[service].copies.push_back({wanted.from, false, wanted.bytes_done, wanted.bytes_all});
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
  std::erase_if(wanted_,
                [&](auto& each) { return !each.second.is_exact && is_dropped(each.first); });
  while (const auto due = repair_due()) lost(*due, true, now);
  if (install_ && install_->last.write.chunk.meta.index <= node_.raft.commit_index())
    give_up_install("the log already covers the snapshot", now);
  else if (install_ && install_->unanswered > kUnansweredMax)
    give_up_install("no member answers", now);
  for (auto& [service, wanted] : wanted_)
    for (Wanted* each : {&wanted, wanted.later.get()})
      if (each != nullptr && now >= each->again_at) retry(service, *each, now);
}

Mono FileTransfers::next() const {
  Mono at = repair_due() ? node_.now : std::min(poll_at_, holds_.next_expiry());
  for (const auto& [service, wanted] : wanted_)
    at = std::min({at, wanted.again_at, wanted.later ? wanted.later->again_at : at});
  return at;
}

}  // namespace raftcs::server
