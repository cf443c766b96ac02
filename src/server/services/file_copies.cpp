// file_copies.cpp: see file_copies.hpp.
//
// Whoever needs files asks, and asks again when nothing comes: nobody keeps a state for it but the
// one that it asks, and that one forgets it after a while. To begin again costs little, as only
// pages that differ are sent.
#include "server/services/file_copies.hpp"

#include <algorithm>
#include <utility>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kAnswerNs = 2 * kNsPerSecond;  // then another member is asked
constexpr DurationNs kLaterNs = 200 * kNsPerMs;     // it has no such state yet
constexpr DurationNs kKeptNs = 30 * kNsPerSecond;   // after the last question
constexpr DurationNs kHeldNs = 600 * kNsPerSecond;  // after a part of a backup was read
constexpr int kUnansweredMax = 5;
constexpr size_t kFilesAskersMax = 64;
constexpr size_t kRestPartBytes = 1 << 20;

}  // namespace

// --- who needs them -----------------------------------------------------------------------------

// The leader first: it has what its snapshots name.
NodeId FileCopies::next_member(NodeId after) const {
  const NodeId self = node_.identity.node, leader = node_.view.leader;
  if (!after && leader && leader != self) return leader;
  std::vector<NodeId> others;
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != self && m.role != raft::MemberRole::leaving) others.push_back(m.id);
  if (others.empty()) return {};
  std::sort(others.begin(), others.end());
  const auto next = std::upper_bound(others.begin(), others.end(), after);
  return next == others.end() ? others.front() : *next;
}

void FileCopies::lost(ServiceNum service, bool is_damaged, Mono now) {
  if (wanted_.contains(service)) return;
  Wanted& wanted = wanted_[service];
  wanted.doubts = is_damaged;
  begin(service, wanted, now);
}

void FileCopies::worked(ServiceNum service, const ServiceDone& done, Mono now) {
  if (done.files_lost != files::Lost::no)
    lost(service, done.files_lost == files::Lost::damaged, now);
  for (const FilesTaken& taken : done.files_taken) {
    const auto it = wanted_.find(service);
    if (it == wanted_.end() || it->second.round != taken.round) continue;
    Wanted& wanted = it->second;
    wanted.bytes_done = taken.bytes_done;
    wanted.bytes_all = taken.bytes_all;
    if (taken.status.code() == RAFTCS_ERR_CANCELLED) {  // the service has begun anew
      if (wanted.is_exact) {
        wanted.again_at = now + kLaterNs;
      } else {
        wanted_.erase(it);
        aparts_.files_are_over(service);
      }
    } else if (!taken.status.is_ok()) {
      node_.log_line(RAFTCS_LOG_WARNING, "state files of service " + to_string(service) +
                                             " are asked for again: " + taken.status.text());
      wanted.doubts = true;
      wanted.again_at = now + kAnswerNs;
    } else if (!taken.ask.empty()) {
      ask(service, wanted, wire::FilesPart::pages, taken.ask, now);
    } else if (!wanted.is_exact && wanted.at < aparts_.begins_at(service)) {
      wanted.doubts = false;
      begin(service, wanted, now);
    } else {
      took(service, std::move(wanted_.extract(it).mapped()));
    }
  }
}

void FileCopies::took(ServiceNum service, Wanted&& wanted) {
  if (!wanted.is_exact)
    return aparts_.took_files(service, wanted.at, Bytes::adopt(std::move(wanted.rest)));
  if (install_ && --install_->lacking == 0) write_chunk(SnapshotWriteChunk(install_->last).write);
}

// Only where the lane has begun to take pages: until then the service may go on with its own.
void FileCopies::work_came(Mono now) {
  for (auto& [service, wanted] : wanted_) {
    const bool is_under_way = !wanted.is_exact && wanted.bytes_all > 0;
    if (!is_under_way || wanted.later != nullptr || !aparts_.has_much_waiting(service)) continue;
    wanted.later = std::make_unique<Wanted>();
    wanted.later->is_later = true;
    begin(service, *wanted.later, now);
  }
}

void FileCopies::begin(ServiceNum service, Wanted& wanted, Mono now) {
  wanted.round = ++count_;
  if (wanted.is_exact) {
    // The next leader may have the same snapshot, and then goes on with it where this one stopped.
    if (install_->unanswered++ > 0) wanted.from = next_member({});
    return ask(service, wanted, wire::FilesPart::state, {}, now);
  }
  wanted.from = next_member(wanted.from);
  wanted.at = aparts_.begins_at(service) + (wanted.is_later ? 1 : 0);
  wanted.rest.clear();
  wanted.list = {};
  ask(service, wanted, wire::FilesPart::begin, {}, now);
}

void FileCopies::ask(ServiceNum service, Wanted& wanted, wire::FilesPart what, Bytes data,
                     Mono now) {
  wanted.again_at = now + kAnswerNs;
  wire::PeerFiles question;
  question.round = wanted.round;
  question.service = service;
  question.what = what;
  question.index = wanted.at;
  question.offset = wanted.rest.size();
  question.data = std::move(data);
  if (wanted.from) send(wanted.from, question);
}

void FileCopies::answered(ServiceNum service, Wanted& wanted, wire::PeerFiles&& f, Mono now) {
  if (wanted.is_exact) {
    install_->unanswered = 0;
    if (f.status != RAFTCS_OK)
      return give_up_install("node " + to_string(wanted.from) + " has them no more", now);
  } else if (f.status != RAFTCS_OK || f.index > node_.applied) {  // its log is ahead of ours
    if (f.status != RAFTCS_ERR_BUSY && f.status != RAFTCS_OK)
      wanted.from = next_member(wanted.from);
    wanted.again_at = now + kLaterNs;
    return;
  }
  if (f.what == wire::FilesPart::state) {
    wanted.list = std::move(f.data);
  } else if (f.what == wire::FilesPart::begin) {
    wanted.at = f.index;
    wanted.rest_bytes = f.offset;
    wanted.list = std::move(f.data);
  } else if (f.what == wire::FilesPart::rest) {
    if (f.offset != wanted.rest.size() || f.data.empty()) return;
    wanted.rest.insert(wanted.rest.end(), f.data.data(), f.data.data() + f.data.size());
  } else {
    wanted.again_at = Mono::never();
    ApplyFiles part;
    part.round = wanted.round;
    part.data = std::move(f.data);
    return node_.out.apart.push_back({service, std::move(part)});
  }
  go_on(service, wanted, now);
}

void FileCopies::go_on(ServiceNum service, Wanted& wanted, Mono now) {
  if (wanted.rest.size() < wanted.rest_bytes)
    return ask(service, wanted, wire::FilesPart::rest, {}, now);
  const bool is_further_round = !wanted.is_exact && wanted.bytes_all > 0;
  if (wanted.is_later || is_further_round)
    aparts_.begin_later(service, {wanted.at, Bytes::copy(wanted.rest.data(), wanted.rest.size())});
  if (wanted.is_later) return wanted_.at(service).later.reset();
  // Which state has to stay is known when this node's own snapshot is restored, if it can be.
  if (wanted.is_exact && node_.is_restoring() && !node_.has(Trouble::halted)) {
    wanted.again_at = now + kLaterNs;
    return;
  }
  wanted.again_at = Mono::never();
  ApplyFiles first;
  first.round = wanted.round;
  first.at = wanted.at;
  first.begins = true;
  first.doubts = wanted.doubts;
  // The next snapshot of this node may name it. What the last one names lies on the way to it.
  if (wanted.is_exact) first.keep = aparts_.begins_at(service);
  aparts_.files_come(service);
  first.data = wanted.list;
  node_.out.apart.push_back({service, std::move(first)});
}

// --- a snapshot that needs them -----------------------------------------------------------------

void FileCopies::write_chunk(raft::Effects::WriteChunk&& write) {
  SnapshotWriteChunk job{std::move(write), {}};
  if (job.write.chunk.last) job.staying = aparts_.staying();
  node_.out.snapshot.push_back(std::move(job));
}

void FileCopies::install(SnapshotWriteChunk&& last, const std::map<ServiceNum, Index>& lacks,
                         Mono now) {
  // Services that have the files of this snapshot wait on: else two could lack them by turns.
  std::map<ServiceNum, Index> states = lacks;
  if (install_ && install_->is_of(last.write.chunk.meta))
    states.merge(install_->states);
  else
    end_install();
  std::erase_if(wanted_, [](const auto& each) { return each.second.is_exact; });
  install_ = Install{std::move(last), std::move(states), lacks.size()};
  node_.log_line(RAFTCS_LOG_INFO, "the snapshot at entry " +
                                      to_string(install_->last.write.chunk.meta.index) +
                                      " is here, and the state files that it needs come now");
  for (const auto& [service, at] : lacks) {
    Wanted& wanted = wanted_[service] = {};
    wanted.is_exact = true;
    wanted.from = install_->last.write.from;
    wanted.at = at;
    begin(service, wanted, now);
  }
}

void FileCopies::installed(const raft::SnapshotMeta& snapshot, bool is_restored) {
  if (!install_ || !install_->is_of(snapshot)) return;
  if (!is_restored) return end_install();
  std::erase_if(wanted_, [](const auto& each) { return each.second.is_exact; });
  install_.reset();
}

// The services go on with what they had.
void FileCopies::end_install() {
  if (!install_) return;
  for (const auto& [service, at] : install_->states) {
    if (const auto wanted = wanted_.find(service);
        wanted != wanted_.end() && wanted->second.is_exact)
      wanted_.erase(wanted);
    aparts_.files_are_over(service);
  }
  install_.reset();
}

void FileCopies::give_up_install(const std::string& why, Mono now) {
  const raft::SnapshotMeta snapshot = install_->last.write.chunk.meta;
  node_.log_line(RAFTCS_LOG_INFO, "the snapshot at entry " + to_string(snapshot.index) +
                                      " is given up, for its state files do not come: " + why);
  end_install();
  node_.raft.snapshot_chunk_lost(snapshot, now);
}

// --- who has them -------------------------------------------------------------------------------

void FileCopies::asked(const wire::PeerEnvelope& e, wire::PeerFiles&& f, Mono now) {
  f.answers = true;
  if (f.what == wire::FilesPart::begin) {
    const auto state = aparts_.named_state(f.service, f.index);
    if (!state) {
      f.status = RAFTCS_ERR_BUSY;
      return send(e.from, f);
    }
    f.index = state->at;
    f.offset = state->base.size();
    given_[{f.service, f.index}] = {state->base, now + kKeptNs};
  }
  const bool is_of_snapshot =
      f.what == wire::FilesPart::state || held_.contains({f.service, f.index});
  if (is_of_snapshot && !hold({{f.service, f.index}}, now).is_ok()) {
    f.status = RAFTCS_ERR_NOT_FOUND;
    return send(e.from, f);
  }
  const auto given = given_.find({f.service, f.index});
  if (given == given_.end() && !is_of_snapshot) {
    f.status = RAFTCS_ERR_NOT_FOUND;
    return send(e.from, f);
  }
  if (given != given_.end()) given->second.until = now + kKeptNs;
  keep_states(now);
  if (f.what == wire::FilesPart::rest) {
    if (given == given_.end()) return;
    const Bytes& rest = given->second.rest;
    const size_t at = std::min<uint64_t>(f.offset, rest.size());
    f.data = rest.slice(at, std::min(kRestPartBytes, rest.size() - at));
    return send(e.from, f);
  }
  if (askers_.size() >= kFilesAskersMax) return;
  FilesRead job;
  job.token = ++count_;
  job.service = f.service;
  job.at = f.index;
  if (f.what == wire::FilesPart::pages) job.ask = std::exchange(f.data, {});
  askers_[job.token] = {e.from, std::move(f)};
  node_.out.snapshot.push_back(std::move(job));
}

void FileCopies::read(FilesWereRead&& done) {
  auto asker = askers_.extract(done.token);
  if (!asker) return;
  wire::PeerFiles& answer = asker.mapped().answer;
  const std::pair<ServiceNum, NodeId> copy{answer.service, asker.mapped().to};
  if (done.status.is_ok() && done.bytes_done < done.bytes_all)
    giving_[copy] = {done.bytes_done, done.bytes_all, node_.now + kKeptNs};
  else
    giving_.erase(copy);
  answer.status = done.status.code();
  answer.data = std::move(done.data);
  if (!done.status.is_ok())
    node_.log_line(RAFTCS_LOG_WARNING, "state files of service " + to_string(answer.service) +
                                           " cannot be given to node " +
                                           to_string(asker.mapped().to) + ": " +
                                           done.status.text());
  send(asker.mapped().to, answer);
}

Status FileCopies::hold(const std::map<ServiceNum, Index>& states, Mono now) {
  if (states.empty()) return Status::ok();
  for (const auto& state : states) {
    if (!held_.contains(state) && aparts_.may_be_merged(state.first, state.second))
      return {RAFTCS_ERR_BAD_STATE,
              "the backup was not read for " + std::to_string(kHeldNs / kNsPerSecond) +
                  " s, and the state files have changed since: begin a new one"};
    held_[state] = now + kHeldNs;
  }
  keep_states(now);
  return Status::ok();
}

// The oldest state of each service that somebody reads.
void FileCopies::keep_states(Mono now) {
  std::erase_if(given_, [&](const auto& each) { return now >= each.second.until; });
  std::erase_if(held_, [&](const auto& each) { return now >= each.second; });
  std::erase_if(giving_, [&](const auto& each) { return now >= each.second.until; });
  std::map<ServiceNum, Index> transferred, held;  // the first of each service is its oldest
  for (const auto& [state, given] : given_) transferred.insert(state);
  for (const auto& [state, until] : held_) held.insert(state);
  aparts_.pin(Pin::transfer, std::move(transferred));
  aparts_.pin(Pin::backup, std::move(held));
}

// --- both ---------------------------------------------------------------------------------------

void FileCopies::send(NodeId to, const wire::PeerFiles& files) {
  if (!node_.can_take_part()) return;
  const wire::PeerEnvelope envelope{node_.identity.cluster, node_.identity.node, to,
                                    node_.identity.incarnation};
  node_.out.peer_frames.push_back({to, wire::encode_peer_files(envelope, files)});
}

void FileCopies::take(const wire::PeerEnvelope& e, wire::PeerFiles&& f, Mono now) {
  if (!f.answers) return asked(e, std::move(f), now);
  const auto found = wanted_.find(f.service);
  if (found == wanted_.end()) return;
  for (Wanted* wanted : {&found->second, found->second.later.get()})
    if (wanted != nullptr && wanted->round == f.round && wanted->from == e.from)
      return answered(f.service, *wanted, std::move(f), now);
}

std::map<ServiceNum, FilesFacts> FileCopies::facts(Mono now) const {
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
  for (const auto& [copy, giving] : giving_)
    if (now < giving.until)
      all[copy.first].copies.push_back({copy.second, true, giving.bytes_done, giving.bytes_all});
  return all;
}

void FileCopies::tick(Mono now) {
  keep_states(now);
  if (install_ && install_->last.write.chunk.meta.index <= node_.raft.commit_index())
    give_up_install("the log has all that is in it", now);
  else if (install_ && install_->unanswered > kUnansweredMax)
    give_up_install("nobody answers", now);
  for (auto& [service, wanted] : wanted_)
    for (Wanted* each : {&wanted, wanted.later.get()})
      if (each != nullptr && now >= each->again_at) begin(service, *each, now);
}

Mono FileCopies::next() const {
  Mono at = Mono::never();
  for (const auto& [service, wanted] : wanted_)
    at = std::min({at, wanted.again_at, wanted.later ? wanted.later->again_at : at});
  for (const auto& [state, given] : given_) at = std::min(at, given.until);
  for (const auto& [state, until] : held_) at = std::min(at, until);
  return at;
}

}  // namespace raftcs::server
