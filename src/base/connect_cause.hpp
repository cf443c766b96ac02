// connect_cause.hpp: why a connection could not be established, for programs to match on.
#pragma once

#include <cstdint>

namespace raftcs {

enum class ConnectCause : uint8_t {
  no_answer,  // also any failure that has no cause of its own
  name_not_resolved,
  key_not_allowed,    // the server's security.allow lacks the client's key
  key_mismatch,       // only one side uses keys, or the server has none of the expected ones
  handshake_aborted,  // without a reason; a server that asks for keys may do that
  other_protocol,
};

// These names are public: docs/extend/administration.md.
constexpr const char* name_of_cause(ConnectCause cause) {
  switch (cause) {
    case ConnectCause::no_answer:
      break;
    case ConnectCause::name_not_resolved:
      return "name_not_resolved";
    case ConnectCause::key_not_allowed:
      return "key_not_allowed";
    case ConnectCause::key_mismatch:
      return "key_mismatch";
    case ConnectCause::handshake_aborted:
      return "handshake_aborted";
    case ConnectCause::other_protocol:
      return "other_protocol";
  }
  return "no_answer";
}

}  // namespace raftcs
