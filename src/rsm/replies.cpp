// replies.cpp: see replies.hpp for the invariants.
#include "rsm/replies.hpp"

#include "base/check.hpp"

namespace raftcs::rsm {

uint64_t ReplyCache::settle(RequestId id, CachedReply&& reply) {
  const uint64_t bytes = reply.data.size();
  if (!store(id, std::move(reply))) return 0;
  old_bytes_ += bytes;
  return bytes;
}

void ReplyCache::count() {
  RCS_CHECK(running_ == 0);
  counted_ = made_;
  uncounted_ = 0;
}

}  // namespace raftcs::rsm
