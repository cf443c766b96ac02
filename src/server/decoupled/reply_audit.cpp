// reply_audit.cpp: see reply_audit.hpp.
#include "server/decoupled/reply_audit.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr size_t kEntriesReportedMax = 100;

template <class Replies>
std::pair<Index, uint32_t> position_of(const Replies& replies) {
  return {replies.entry, replies.part};
}

}  // namespace

void ReplyAudit::recall(const AuditRecord& stored, Index checkpoint) {
  stored_ = record_ = stored;
  compared_after_ = checkpoint;
  std::optional<AuditRecord::Divergence>& noted = record_.divergence;
  if (!noted) return;
  if (noted->expected.entry > checkpoint)
    noted->tainted_to = {};  // the replay decides
  else if (checkpoint <= noted->tainted_to)
    add(noted->expected, 0, false);
  else
    noted.reset();
}

// Older snapshots have the backlog but not its replies, so a replay is checked against the record.
void ReplyAudit::executed(const rsm::Answers& own) {
  const auto check = [&](const wire::ReplyDigest& expected, uint64_t first_digest) {
    if (position_of(expected) != position_of(own)) return;
    if (const uint64_t digest = digest_of(own); digest != expected.digest)
      add(expected, digest, digest == first_digest);
  };
  for (const wire::ReplyDigest& verdict : record_.overruled) check(verdict, 0);
  if (record_.divergence) check(record_.divergence->expected, record_.divergence->vote);
}

bool ReplyAudit::compare(const rsm::Answers& own, const rsm::AnswersTaken& logged,
                         bool is_first_execution) {
  compared_to_ = position_of(own);
  const uint64_t digest = digest_of(own);
  if (digest == logged.digest) return true;
  Mismatch& mismatch =
      add({logged.term, logged.entry, logged.part, logged.digest}, digest, is_first_execution);
  if (std::exchange(mismatch.last, own.entry) != own.entry &&
      ++mismatch.unreported <= kEntriesReportedMax)
    mismatch.entries.push_back(own.entry);
  return false;
}

ReplyAudit::Mismatch& ReplyAudit::add(const wire::ReplyDigest& expected, uint64_t own, bool votes) {
  const auto after = std::find_if(mismatches_.begin(), mismatches_.end(), [&](const Mismatch& m) {
    return position_of(m.expected) > position_of(expected);
  });
  if (after != mismatches_.begin() && std::prev(after)->expected.term == expected.term)
    return *std::prev(after);
  return *mismatches_.insert(after, {expected, own, votes});
}

// --- votes --------------------------------------------------------------------------------------

void ReplyAudit::receive(NodeId from, const wire::PeerDissent& dissent) {
  if (!stored_) return;  // the sender repeats it
  if (dissent.vote) votes_[from] = *dissent.vote;
  for (const wire::ReplyDigest& verdict : dissent.overruled) overrule(verdict);
}

void ReplyAudit::count_votes(NodeId self, const raft::Membership& membership) {
  const std::optional<wire::ReplyDigest> own = vote();
  if (!own) return;
  votes_[self] = *own;
  size_t voters = 0, equal = 0;
  for (const raft::Member& member : membership.members) {
    if (member.witness || member.role != raft::MemberRole::voter) continue;
    ++voters;
    const auto theirs = votes_.find(member.id);
    if (theirs != votes_.end() && theirs->second == *own) ++equal;
  }
  if (equal > voters / 2) overrule(*own);
}

void ReplyAudit::overrule(const wire::ReplyDigest& verdict) {
  if (verdict_on(verdict) != nullptr) return;
  std::vector<wire::ReplyDigest>& all = record_.overruled;
  all.push_back(verdict);
  std::sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.entry < b.entry; });
  if (all.size() > wire::kOverruledMax) all.erase(all.begin());
  // Unless this replica has a mismatch there already, it agreed with the log.
  if (verdict.entry > compared_after_ && position_of(verdict) <= compared_to_)
    add(verdict, 0, false);
}

const wire::ReplyDigest* ReplyAudit::verdict_on(const wire::ReplyDigest& replies) const {
  for (const wire::ReplyDigest& verdict : record_.overruled)
    if (position_of(verdict) == position_of(replies) ||
        (verdict.term == replies.term && position_of(verdict) < position_of(replies)))
      return &verdict;
  return nullptr;
}

bool ReplyAudit::is_resolved(const Mismatch& mismatch) const {
  const wire::ReplyDigest* verdict = verdict_on(mismatch.expected);
  return verdict != nullptr && (position_of(*verdict) < position_of(mismatch.expected) ||
                                verdict->digest == mismatch.own);
}

std::optional<wire::ReplyDigest> ReplyAudit::vote() const {
  const Mismatch* first = divergence();
  if (first == nullptr || !first->votes) return std::nullopt;
  wire::ReplyDigest own = first->expected;
  own.digest = first->own;
  return own;
}

// --- results ------------------------------------------------------------------------------------

const ReplyAudit::Mismatch* ReplyAudit::divergence() const {
  for (const Mismatch& mismatch : mismatches_)
    if (!is_resolved(mismatch)) return &mismatch;
  return nullptr;
}

bool ReplyAudit::is_outvoted() const {
  const Mismatch* first = divergence();
  return first != nullptr && verdict_on(first->expected) != nullptr;
}

std::optional<wire::PeerDissent> ReplyAudit::dissent(ServiceNum service) const {
  if (!vote() && record_.overruled.empty()) return std::nullopt;
  return wire::PeerDissent{service, vote(), record_.overruled};
}

std::optional<AuditRecord> ReplyAudit::take_record(Index checkpoint) {
  if (!stored_) return std::nullopt;
  if (const Mismatch* first = divergence())
    record_.divergence = {first->expected, first->votes ? first->own : 0,
                          checkpoint >= first->expected.entry ? checkpoint : Index()};
  if (record_ == *stored_) return std::nullopt;
  return stored_ = record_;
}

std::vector<ReplyAudit::Mismatch> ReplyAudit::take_reports() {
  std::vector<Mismatch> reports;
  for (Mismatch& mismatch : mismatches_) {
    if (!is_resolved(mismatch)) break;
    if (mismatch.unreported > 0) reports.push_back(mismatch);
    mismatch.entries.clear();
    mismatch.unreported = 0;
  }
  return reports;
}

}  // namespace raftcs::server
