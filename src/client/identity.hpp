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
  Uuid proof;          // whoever has it owns the session
  Uuid cluster;        // zero: the first met
  HolderId holder;     // this process, among those that have held the session
  uint64_t nonce = 0;  // of the last attempt; rises, so that the server can tell late ones

  bool is_created() const { return !id.is_zero(); }
  // There may be one at the cluster: what is worth closing.
  bool may_exist() const { return is_created() || asked_; }

  void begin_anew(Random& random) {
    ++life;
    id = Uuid{};
    holder = HolderId();
    proof = random.uuid();
    nonce = random.non_zero() >> 2;  // room to rise
    asked_ = asked_before_ = false;
  }
  // A create leaves, or was refused: then only those of earlier attempts count.
  void ask() { asked_before_ = std::exchange(asked_, true); }
  void refused() { asked_ = asked_before_; }

 private:
  bool asked_ = false;         // a create has left that no server has refused
  bool asked_before_ = false;  // likewise, in an earlier attempt than the present one
};

}  // namespace raftcs::client
