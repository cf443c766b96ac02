// transfer.cpp: see transfer.hpp.
#include "server/transfers/transfer.hpp"

#include "base/check.hpp"

namespace raftcs::server {

// A round may be abandoned or replaced in any phase.
void Transfer::enter(Phase next, Mono retry_at) {
  using enum Phase;
  if (next == reading_state) RCS_CHECK(phase_ == listing || phase_ == reading_state);
  if (next == storing) RCS_CHECK(phase_ != waiting && state.size() >= state_bytes);
  if (next == fetching) RCS_CHECK(phase_ == storing);
  phase_ = next;
  retry_at_ = retry_at;
  if (next == waiting || next == listing) parts_at_worker_ = 0;
  RCS_CHECK((phase_ == storing) == (parts_at_worker_ > 0));
  RCS_CHECK((phase_ == storing) == (retry_at_ == Mono::never()));
  RCS_CHECK(parts_at_worker_ <= 1 || is_directory());
  RCS_CHECK(!is<ForLaterState>() || (phase_ != storing && later == nullptr));
  RCS_CHECK(!is<ForSnapshot>() || (phase_ != reading_state && later == nullptr && !own));
}

bool Transfer::awaits(wire::FilesPart answer) const {
  if (answer == wire::FilesPart::rest) return phase_ == Phase::reading_state;
  if (answer == wire::FilesPart::begin && is<ForSnapshot>()) return false;
  if (answer != wire::FilesPart::pages) return phase_ == Phase::listing;
  return phase_ == Phase::fetching || (phase_ == Phase::storing && is_directory());
}

void Transfer::wait(Mono until) { enter(Phase::waiting, until); }

void Transfer::list_requested(uint64_t new_round, Mono now) {
  round_ = new_round;
  asked_at_ = now;
  enter(Phase::listing, now + timeout_ns);
}

void Transfer::state_requested(Mono now) {
  asked_at_ = now;
  enter(Phase::reading_state, now + timeout_ns);
}

void Transfer::passed_to_worker() {
  ++parts_at_worker_;
  enter(Phase::storing, Mono::never());
}

void Transfer::worker_returned(size_t requests, Mono now) {
  RCS_CHECK(phase_ == Phase::storing);
  window.asked(requests, now);
  if (requests > 0) asked_at_ = now;
  if (--parts_at_worker_ == 0) enter(Phase::fetching, now + timeout_ns);
}

}  // namespace raftcs::server
