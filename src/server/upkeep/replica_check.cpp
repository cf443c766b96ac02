// replica_check.cpp: see replica_check.hpp.
#include "server/upkeep/replica_check.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace raftcs::server {

void CheckVerdict::add(NodeId id, ServiceNum in_service) {
  service = wrong.empty() || service == in_service ? in_service : ServiceNum();
  wrong.push_back(id);
}

bool CheckVerdict::condemns(NodeId id) const {
  return decided && std::find(wrong.begin(), wrong.end(), id) != wrong.end();
}

ReplicaCheck::ReplicaCheck(Index index, const raft::Membership& membership) : index_(index) {
  size_t voters = 0;
  for (const raft::Member& m : membership.members) {
    if (m.witness) continue;  // it has no state
    const bool votes = m.role == raft::MemberRole::voter;
    asked_[m.id] = votes;
    voters += votes ? 1 : 0;
  }
  needed_ = voters / 2 + 1;
}

bool ReplicaCheck::add(NodeId from, const wire::ReplicaHash& hash) {
  if (hash.index != index_ || !asked_.contains(from)) return false;
  answers_[from] = hash;
  return true;
}

std::optional<wire::ReplicaHash> ReplicaCheck::majority() const {
  std::map<uint64_t, size_t> votes;
  for (const auto& [id, hash] : answers_)
    if (asked_.at(id) && ++votes[hash.hash] >= needed_) return hash;
  return std::nullopt;
}

// Right are those with the value of a majority.
CheckVerdict ReplicaCheck::compare(const Values& values, const CheckVerdict& known) const {
  CheckVerdict verdict;
  verdict.index = index_;
  std::map<uint64_t, size_t> votes;
  for (const auto& [id, value] : values) votes[value] += asked_.at(id) ? 1 : 0;
  auto best = std::max_element(votes.begin(), votes.end(),
                               [](auto& a, auto& b) { return a.second < b.second; });
  if (votes.size() > 1 && best->second < needed_) {
    std::set<uint64_t> trusted;
    for (const auto& [id, value] : values)
      if (!known.condemns(id)) trusted.insert(value);
    verdict.decided = !known.wrong.empty() && trusted.size() == 1;
    if (verdict.decided) best = votes.find(*trusted.begin());
  }
  for (const auto& [id, value] : values)
    if (!verdict.decided || value != best->first) verdict.wrong.push_back(id);
  return verdict;
}

// Those of the same place and kind belong together: there is more than one kind while the members'
// plugins are of different versions.
std::vector<ReplicaCheck::Digests> ReplicaCheck::digests_of(
    const std::vector<NodeId>& members) const {
  Index latest;
  for (NodeId id : members) latest = std::max(latest, answers_.at(id).digest_index);
  std::map<std::tuple<ServiceNum, Index, uint64_t>, Values> by_place;
  for (NodeId id : members) {
    const wire::ReplicaHash& told = answers_.at(id);
    if (latest && told.digest_index == latest)
      by_place[{ServiceNum(), latest, told.digest_kind}][id] = told.digest;
    for (const wire::ServiceDigest& digest : told.aparts)
      by_place[{digest.service, digest.index, digest.kind}][id] = digest.value;
  }
  std::vector<Digests> all;
  all.reserve(by_place.size());
  for (auto& [place, values] : by_place) all.push_back({std::get<0>(place), std::move(values)});
  return all;
}

std::optional<CheckVerdict> ReplicaCheck::judge(bool final, const CheckVerdict& known) const {
  if (answers_.empty()) return std::nullopt;
  Values hashes;
  for (const auto& [id, told] : answers_) hashes[id] = told.hash;
  CheckVerdict verdict = compare(hashes, known);
  // Digests are compared among those that agree otherwise.
  std::set<NodeId> wrong(verdict.wrong.begin(), verdict.wrong.end());
  std::vector<NodeId> equal;
  for (const auto& [id, told] : answers_)
    if (!wrong.contains(id)) equal.push_back(id);
  std::optional<CheckVerdict> split;
  for (const Digests& digests : digests_of(equal)) {
    CheckVerdict one = compare(digests.values, known);
    one.service = digests.service;
    if (!one.decided) {
      split = one;
    } else if (!one.wrong.empty()) {
      verdict.service =
          wrong.empty() || verdict.service == one.service ? one.service : ServiceNum();
      wrong.insert(one.wrong.begin(), one.wrong.end());
    }
  }
  verdict.wrong.assign(wrong.begin(), wrong.end());
  if (split && wrong.empty()) verdict = *split;
  const bool differ = !verdict.wrong.empty();
  if (!complete() && !final && (!differ || !verdict.decided)) return std::nullopt;
  return verdict;
}

}  // namespace raftcs::server
