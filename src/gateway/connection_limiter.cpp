// connection_limiter.cpp: see connection_limiter.hpp.
#include "gateway/connection_limiter.hpp"

namespace gateway {

void ConnectionLimiter::join(Member& member) {
  member.place_ = members_.insert(members_.end(), &member);
  member.is_in_ = true;
  make_room();
}

void ConnectionLimiter::leave(Member& member) {
  if (!member.is_in_) return;
  member.is_in_ = false;
  bytes_ -= member.bytes_;
  member.bytes_ = 0;
  members_.erase(member.place_);
}

void ConnectionLimiter::served(Member& member) {
  if (member.is_in_) members_.splice(members_.end(), members_, member.place_);
}

void ConnectionLimiter::set_bytes(Member& member, size_t bytes) {
  if (!member.is_in_) return;
  bytes_ = bytes_ - member.bytes_ + bytes;
  member.bytes_ = bytes;
  make_room();
}

void ConnectionLimiter::end_late(Clock::time_point now) {
  for (auto at = members_.begin(); at != members_.end();) {
    Member& member = **at++;
    if (member.deadline_ <= now) end(member);
  }
}

void ConnectionLimiter::end(Member& member) {
  leave(member);
  member.end();
}

void ConnectionLimiter::make_room() {
  while (members_.size() > members_max_) end(*members_.front());
  // Evict only connections that hold memory: the others would free none.
  for (auto at = members_.begin(); bytes_ > bytes_max_ && at != members_.end();) {
    Member& member = **at++;
    if (member.bytes_ > 0) end(member);
  }
}

}  // namespace gateway
