// read_requests.cpp: see read_requests.hpp.
#include "server/reads/read_requests.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"

namespace raftcs::server {

std::optional<uint64_t> ReadRequests::ask(Mono now, Mono clock) {
  if (asking_.empty()) return std::nullopt;
  const bool is_new = asking_.back().number == 0 && sent_.size() < kUnansweredMax;
  if (!is_new && now < again_at_) return std::nullopt;
  ask_anyway(clock);
  again_at_ = now + again_ns_;
  for (auto read = asking_.rbegin(); read != asking_.rend() && read->number == 0; ++read)
    read->number = count_;
  return count_;
}

bool ReadRequests::needs_no_time() const {
  return std::all_of(asking_.begin(), asking_.end(), [](const WaitingRead& read) {
    return read.item.watch.id != 0 || read.item.skips_clock;
  });
}

uint64_t ReadRequests::ask_anyway(Mono clock) {
  if (sent_.size() >= kUnansweredMax) sent_.pop_front();
  sent_.push_back({++count_, clock});
  return count_;
}

std::optional<Mono> ReadRequests::answered(uint64_t number, Index index) {
  if (number <= first_ || number > count_) return std::nullopt;  // a reply to an earlier process
  std::optional<Mono> asked;
  for (; !sent_.empty() && sent_.front().number <= number; sent_.pop_front())
    asked = sent_.front().at;
  const auto is_covered = [&](const WaitingRead& read) {
    return RCS_MUTANT("RD-05") || (read.number != 0 && read.number <= number);
  };
  for (; !asking_.empty() && is_covered(asking_.front()); asking_.pop_front()) {
    asking_.front().index = RCS_MUTANT("RD-05-applied") ? Index() : index;
    applying_.push_back(std::move(asking_.front()));
  }
  return asked;
}

// Queries leave in order of arrival. If one has a lower index than its predecessor, that index is
// applied too by then.
std::vector<WaitingRead> ReadRequests::take_applied(Index applied) {
  std::vector<WaitingRead> taken;
  for (; !applying_.empty() && applying_.front().index <= applied; applying_.pop_front())
    taken.push_back(std::move(applying_.front()));
  return taken;
}

std::vector<WaitingRead> ReadRequests::take_late(Mono now) {
  std::vector<WaitingRead> taken;
  for (std::deque<WaitingRead>* reads : {&applying_, &asking_})
    for (; !reads->empty() && reads->front().until <= now; reads->pop_front())
      taken.push_back(std::move(reads->front()));
  return taken;
}

Mono ReadRequests::next() const {
  Mono at = Mono::never();
  if (!asking_.empty()) at = std::min(again_at_, asking_.front().until);
  if (!applying_.empty()) at = std::min(at, applying_.front().until);
  return at;
}

}  // namespace raftcs::server
