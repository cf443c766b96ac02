// refused_range.hpp: no command overtakes one that the log has temporarily refused (X11).
//
// Later commands of the session are already in the log when one is refused, so only the log can
// hold them back. It refuses them too, until each earlier id of the range has a reply or the client
// has released it. This is replicated state, from kLevelOrder on.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/strong_id.hpp"

namespace raftcs::rsm {

// See Session::overtaken_below. Members compare this reply, so it cannot be reworded.
constexpr std::string_view kOvertakenText =
    "the command is not applied: it had not run when the session was resumed, but a later command "
    "had. Submit it again if it should still run";

struct RefusedRange {
  RequestId first{}, last{};  // zeros: none

  bool contains(RequestId id) const { return first <= id && id <= last; }
  void add(RequestId id) {
    first = first ? std::min(first, id) : id;
    last = std::max(last, id);
  }

  // Removes the ids that are settled, and returns whether `id` must wait for a remaining one.
  template <class HasReply>
  bool holds_back(RequestId id, RequestId floor, const HasReply& has_reply) {
    if (!first) return false;
    first = std::max(first, floor);
    while (first < last && has_reply(first)) ++first;
    if (first <= last && !has_reply(first)) return id > first;
    *this = {};
    return false;
  }
};

}  // namespace raftcs::rsm
