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

// X11: the predecessor has had no answer of any kind.
bool SessionModel::is_too_early(const rsm::Command& op) {
  const Session* s = find(op.session);
  if (!op.after || s == nullptr) return false;
  if (level_ < rsm::kLevelPipelining) broken_ = "an operation came before its level";
  const uint64_t id = op.after.value;
  const bool is_refused = s->refused_from <= id && id <= s->refused_to;
  return id >= s->floor && id >= s->overtaken_below && !s->replies.contains(id) && !is_refused;
}

void SessionModel::raise_floor(Session& s, RequestId lowest) {
  s.floor = std::max(s.floor, lowest.value);
  s.replies.erase(s.replies.begin(), s.replies.lower_bound(s.floor));
  s.info.replies_cached = s.replies.size();
}

void SessionModel::on(const rsm::ReleaseReplies& op) {
  if (level_ < rsm::kLevelIdleReplies) broken_ = "an operation came before its level";
  ++kinds_["a keep-alive released replies"];
  for (const auto& [num, lowest] : op.lowest_pending)
    if (Session* s = find(num)) raise_floor(*s, lowest);
}

rsm::Reply SessionModel::refuse_for_now(Session& s, RequestId id) {
  if (s.refused_from > s.refused_to) {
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
