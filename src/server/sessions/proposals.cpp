// proposals.cpp: see proposals.hpp.
#include "server/sessions/proposals.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/mutant.hpp"

namespace raftcs::server {

void Proposals::add(const rsm::Op& operation) {
  batch_.add(operation);
  ++waiting_.clients;
  count();
}

void Proposals::add(const rsm::Transaction& transaction) {
  batch_.add(transaction);
  ++waiting_.clients;
  count();
}

void Proposals::add(const rsm::Answers& answers) {
  batch_.add(answers);
  if (answers.refused) node_.edit(Owner<Proposals>()).has_unproposed_skip = true;
  waiting_.has_answers = true;
  waiting_.clients += answers.replies.size();
  count();
}

void Proposals::add_replied(const rsm::Answers& answers) {
  batch_.add(answers);
  if (replied_++ == 0) replied_since_ = node_.now;
  gathering_.replied(node_.now);
  count();
}

void Proposals::add_alone(const rsm::Op& operation) {
  if (!batch_.empty()) seal();
  batch_.add(operation);
  seal();
}

// The limits of a batch do not apply, because a new leader may keep only the first of two entries.
void Proposals::add_together(const std::vector<rsm::CreateService>& creations) {
  if (creations.empty()) return;
  for (const rsm::CreateService& creation : creations) batch_.add(rsm::Op(creation));
  waiting_.clients += creations.size();
  batch_size_ += creations.size() - 1;
  count();
}

void Proposals::add_command(SessionNum session, const wire::Request& m, ServiceNum service) {
  batch_.add_command(session, m.id, m.lowest_pending, service, m.payload.data(), m.payload.size());
  ++waiting_.clients;
  count();
}

bool Proposals::refresh_time_of_day() {
  constexpr int64_t kDriftMaxMs = 50;
  constexpr DurationNs kPauseMinNs = 2 * kNsPerSecond;  // an idle leader logs every second
  const MajorityClock& majority = node_.majority_clock;
  if (!node_.environment.wall_ms || majority.is_awaited(node_.now)) return false;
  const int64_t own_ms = node_.environment.wall_ms();
  const int64_t unix_ms = RCS_MUTANT("TD-02") ? own_ms : majority.timer_wall_ms(own_ms, node_.now);
  const int64_t epoch_ms = unix_ms - node_.raft.cluster_time(node_.now).ns / kNsPerMs;
  const bool has_paused = node_.now - last_at_ > kPauseMinNs && !node_.awaits_time_of_day() &&
                          node_.time_of_day_entry && node_.majority_has_space(node_.now);
  if (epoch_ms_ && std::abs(epoch_ms - *epoch_ms_) <= kDriftMaxMs && !has_paused) return true;
  epoch_ms_ = epoch_ms;
  node_.edit(Owner<Proposals>()).time_of_day_entry.reset();
  batch_sets_time_of_day_ = true;
  add(rsm::SetTimeOfDay{{.epoch_ms = epoch_ms}});
  return true;
}

void Proposals::count() {
  ++batch_size_;
  if (batch_.size() >= node_.options.batch_bytes_max ||
      batch_size_ >= node_.options.batch_commands_max)
    seal();
}

// The entry gets an exactly sized copy of the batch, because the log may hold many entries in
// memory. An oversized batch is moved instead.
void Proposals::seal() {
  const bool is_large = batch_.size() > 2 * node_.options.batch_bytes_max;
  sealed_.push_back({is_large ? batch_.take() : batch_.take_copy(), waiting_,
                     admission_.take_bill(), std::exchange(batch_sets_time_of_day_, false)});
  batch_size_ = replied_ = 0;
  waiting_ = {};
}

Mono Proposals::due(Mono now) const {
  if (replied_ == batch_size_) return replied_since_ + node_.options.bounds.replied_wait_ns;
  if (const auto interval_ns = pacing_.interval_ns()) return last_at_ + *interval_ns;
  return gathering_.due(waiting_, now);
}

void Proposals::flush(Mono now) {
  due_at_ = Mono::never();
  while (true) {
    if (sealed_.empty()) {
      const size_t uncommitted = proposals_.size() - committed_;
      if (batch_.empty()) {
        node_.edit(Owner<Proposals>()).has_unproposed_skip = false;
        return;
      }
      const size_t entries_max = pacing_.interval_ns() ? CommitPacing::kEntriesMax
                                                       : node_.options.bounds.pipelined_batches;
      if (uncommitted >= entries_max) return;
      if (const Mono at = due(now); at > now) {
        due_at_ = at;
        return;
      }
      seal();
    }
    Index index;
    Term term;
    const raft::Refusal refusal = node_.raft.propose(sealed_.front().payload, now, &index, &term);
    if (refusal == raft::Refusal::not_leader) return drop();
    if (refusal != raft::Refusal::none) return;  // transferring or too much uncommitted: keep
    last_at_ = now;
    if (sealed_.front().sets_time_of_day) node_.edit(Owner<Proposals>()).time_of_day_entry = index;
    last_time_ = node_.raft.entry(index)->time;
    // Pacing can begin or end while an entry is in flight, so group commit follows every entry.
    // It must not wait for the clients of a paced one.
    gathering_.proposed(pacing_.interval_ns() ? Waiting{} : sealed_.front().waiting, now);
    proposals_.push_back({index, std::move(sealed_.front().bill), now});
    sealed_.pop_front();
  }
}

void Proposals::committed(Index commit, Mono now) {
  const size_t before = committed_;
  while (committed_ < proposals_.size() && proposals_[committed_].index <= commit) ++committed_;
  if (committed_ == before) return;
  commit_ns_ = now - proposals_[before].at;
  pacing_.committed(now - proposals_[committed_ - 1].at);
  if (committed_ == proposals_.size()) gathering_.committed(waiting_.clients, now);
}

void Proposals::applied(Mono now) {
  while (!proposals_.empty() && proposals_.front().index <= node_.applied) {
    admission_.applied(proposals_.front().bill, now);
    proposals_.pop_front();
    if (committed_ > 0) --committed_;
  }
}

// These operations were never proposed, so they are never applied. Clients learn that this node is
// not the leader, and resend their requests elsewhere.
void Proposals::drop() {
  sealed_.clear();
  batch_ = rsm::OpsWriter();
  batch_size_ = replied_ = 0;
  waiting_ = {};
  epoch_ms_.reset();
  batch_sets_time_of_day_ = false;
  node_.edit(Owner<Proposals>()).time_of_day_entry.reset();
  node_.edit(Owner<Proposals>()).has_unproposed_skip = false;
  admission_.lost();
}

void Proposals::lost() {
  drop();
  proposals_.clear();
  committed_ = 0;
  gathering_.lost();
  pacing_ = {};
  due_at_ = Mono::never();
}

}  // namespace raftcs::server
