// key_mismatch.hpp: the message of MISUSE for a command with an idempotency key.
#pragma once

namespace raftcs::wire {

// Both servers and clients supply it, because the other side may be of an older release.
constexpr const char* kKeyMismatchText =
    "this idempotency key was used for another command, or by another user. That earlier command "
    "holds the key and may have run: resend it unchanged, or check its effect before you use a new "
    "key";

}  // namespace raftcs::wire
