// early_replies.cpp: see early_replies.hpp.
#include "server/decoupled/early_replies.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

template <class Opens>
auto find_entry(Opens& opens, Index index) {
  const auto at = std::partition_point(opens.begin(), opens.end(),
                                       [index](const auto& o) { return o.entry.index < index; });
  return at != opens.end() && at->entry.index == index ? at : opens.end();
}

}  // namespace

void EarlyReplies::committed(const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.type != raft::EntryType::ops) continue;  // other types may overtake the replies
    if (!term_ends_.empty() && term_ends_.back().term == entry.term) term_ends_.pop_back();
    term_ends_.push_back({entry.index, entry.term, entry.time});
  }
  if (term_ends_.size() < 2) return;
  Index needed = node_.applied;
  for (const auto& [num, service] : services_)
    for (const std::deque<Open>* open : {&service.sent, &service.waiting})
      if (!open->empty()) needed = std::min(needed, open->front().entry.index);
  while (term_ends_.size() > 1 && term_ends_.front().index < needed) term_ends_.pop_front();
}

void EarlyReplies::given(ServiceNum service, const raft::Entry& work,
                         std::vector<rsm::Asker> askers, bool is_early) {
  services_[service].waiting.push_back(
      {{work.index, work.term, work.time}, std::move(askers), {}, is_early});
}

void EarlyReplies::propose(const rsm::Answers& answers) {
  const auto service = services_.find(answers.service);
  if (service == services_.end() || answers.part != 0 || !answers.last)
    return proposals_.add(answers);
  std::deque<Open>& waiting = service->second.waiting;
  const auto open = find_entry(waiting, answers.entry);
  if (open == waiting.end() || !open->is_early) return proposals_.add(answers);
  open->replies = answers.replies;
  send(service->first, service->second);
  const bool is_sent = waiting.empty() || waiting.front().entry.index > answers.entry;
  if (is_sent && answers.pushes.empty())
    proposals_.add_replied(answers);
  else
    proposals_.add(answers);
}

void EarlyReplies::taken(const rsm::AnswersTaken& taken) {
  const auto service = services_.find(taken.service);
  if (service == services_.end() || !(taken.last || taken.refused)) return;
  for (std::deque<Open>* open : {&service->second.sent, &service->second.waiting})
    while (!open->empty() && open->front().entry.index <= taken.entry) open->pop_front();
  send(service->first, service->second);
}

bool EarlyReplies::may_send(const Open& open) const {
  return !open.askers.empty() && open.replies.size() == open.askers.size() && node_.serving() &&
         open.entry.term == node_.raft.term() && !proposals_.are_held_up() &&
         proposals_.last_time() - open.entry.time < kEarlyNs;
}

void EarlyReplies::send(ServiceNum num, Service& service) {
  for (; !service.waiting.empty() && may_send(service.waiting.front());
       service.waiting.pop_front()) {
    Open& open = service.waiting.front();
    for (size_t i = 0; i < open.askers.size(); ++i)
      replies_.push_back({open.askers[i].session, open.askers[i].id, rsm::ReplyKind::applied,
                          open.replies[i].app_code, std::move(open.replies[i].data),
                          open.entry.index, num});
    service.sent.push_back({open.entry, {}, {}});
  }
}

// In a later term, clients have reconnected and resent their commands. They get only the replies
// from the log, so those must not be dropped.
void EarlyReplies::drop_sent(std::vector<rsm::Reply>* replies) const {
  if (services_.empty()) return;
  std::erase_if(*replies, [this](const rsm::Reply& reply) {
    const auto service = services_.find(reply.apart);
    if (service == services_.end()) return false;
    const std::deque<Open>& sent = service->second.sent;
    const auto open = find_entry(sent, reply.index);
    return open != sent.end() && open->entry.term == node_.raft.term();
  });
}

bool EarlyReplies::may_have_been_sent(ServiceNum service, Index entry) const {
  const auto found = services_.find(service);
  if (found == services_.end()) return false;
  const auto& [sent, waiting] = found->second;
  if (find_entry(sent, entry) != sent.end()) return true;
  const auto open = find_entry(waiting, entry);
  if (open == waiting.end() || !open->is_early || open->entry.term == node_.raft.term())
    return false;
  return std::none_of(term_ends_.begin(), term_ends_.end(), [&](const Stamp& end) {
    return end.term == open->entry.term && end.time - open->entry.time >= kEarlyNs;
  });
}

}  // namespace raftcs::server
