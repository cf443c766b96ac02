// session_model_cache.cpp: the model's rules for a session's reply cache: room, order and retries.
#include <algorithm>
#include <utility>

#include "rsm/replies.hpp"
#include "sim/session_model.hpp"

namespace raftcs::sim {

// What earlier entries left takes the room, but from the lowest id, which frees it; and what the
// entry at hand has made, counted after every so many commands (rsm/replies.hpp).
bool SessionModel::has_place(Session& s, RequestId id) {
  if (std::exchange(s.made_in, index_) != index_) s.made = s.counted = s.uncounted = 0;
  if (s.uncounted >= rsm::kUncountedMax) {
    s.counted = s.made;
    s.uncounted = 0;
  }
  uint64_t held = s.counted;
  for (const auto& [other, cached] : s.replies)
    if (cached.reply.index < index_) held += cached.reply.data.size();
  if (id.value - s.floor >= limits_.replies_max || s.counted >= limits_.reply_bytes_max)
    return false;
  return id.value == s.floor || held < limits_.reply_bytes_max;
}

// X11: an id from the lowest to the highest refused one is missing until it has a reply or is below
// the floor.
bool SessionModel::overtakes(Session& s, RequestId id) {
  s.refused_from = std::max({s.refused_from, s.floor, s.overtaken_below});
  while (s.replies.contains(s.refused_from)) ++s.refused_from;
  return s.refused_from <= s.refused_to && s.refused_from < id.value;
}

rsm::Reply SessionModel::refuse_for_now(Session& s, RequestId id) {
  if (level_ < rsm::kLevelOrder) {
    promises_order_ = false;
  } else if (s.refused_from > s.refused_to) {
    s.refused_from = s.refused_to = id.value;
  } else {
    s.refused_from = std::min(s.refused_from, id.value);
    s.refused_to = std::max(s.refused_to, id.value);
  }
  rsm::Reply reply;
  reply.kind = rsm::ReplyKind::too_many_replies;
  return reply;
}

// A transaction has only the digest of its command. If its service is dropped, a copy of the
// command reaches the log with its payload, and perhaps with another service number.
bool SessionModel::is_copy(const CachedReply& cached, const rsm::Command& op,
                           const std::string& identity) const {
  if (cached.payload == identity) return true;
  if (service_changes_ == 0) return false;
  if (!cached.payload.starts_with('#')) return cached.command.str() == op.payload.str();
  rsm::Command copy = op;
  for (copy.service = ServiceNum(1); copy.service.value <= services_.size(); ++copy.service) {
    rsm::Transaction made;
    made.set_command(copy);
    if (cached.payload == identity_of(copy, &made)) return true;
  }
  return false;
}

std::string SessionModel::identity_of(const rsm::Command& op, const rsm::Transaction* done) {
  if (done != nullptr) return "#" + std::to_string(done->digest);
  return to_string(op.service) + "/" + op.payload.str();
}

}  // namespace raftcs::sim
