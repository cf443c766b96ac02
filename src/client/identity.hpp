// identity.hpp: identifies a session to the servers and to a client that resumes it.
#pragma once

#include <utility>

#include "base/holder.hpp"
#include "base/uuid.hpp"
#include "client/random.hpp"

namespace raftcs::client {

struct Identity {
  uint32_t life = 0;   // counts the sessions of one handle
  Uuid id;             // zero: not created yet
  Uuid proof;          // the session secret: knowing it proves ownership
  Uuid cluster;        // zero: accept the first cluster that responds
  HolderId holder;     // this process, among those that have held the session
  uint64_t nonce = 0;  // of the last attempt; increases, so that the server detects stale attempts

  bool is_created() const { return !id.is_zero(); }
  // True if the cluster may have the session, so that it is worth closing.
  bool may_exist() const { return is_created() || asked_; }

  void begin_anew(Random& random) {
    ++life;
    id = Uuid{};
    holder = HolderId();
    proof = random.uuid();
    nonce = random.non_zero() >> 2;  // leaves room to increase
    asked_ = asked_before_ = false;
  }
  // ask() records that a create is sent. refused() undoes that, so only earlier attempts count.
  void ask() { asked_before_ = std::exchange(asked_, true); }
  void refused() { asked_ = asked_before_; }

 private:
  bool asked_ = false;         // a create was sent that no server has rejected
  bool asked_before_ = false;  // the value of asked_ before the current attempt
};

}  // namespace raftcs::client
