/* kv_codes.h: what the kv service answers when it refuses: `code` of
 * raftcs_kv_t.
 *
 * Made by bindings/gen/generate.py from kv_commands.py: do not edit. */
#ifndef RAFTCS_KV_CODES_H
#define RAFTCS_KV_CODES_H

enum raftcs_kv_code {
  RAFTCS_KV_CODE_NOT_FOUND = 1,
  RAFTCS_KV_CODE_COMPARE_FAILED = 2,
  RAFTCS_KV_CODE_NOT_A_NUMBER = 3,
  RAFTCS_KV_CODE_MALFORMED = 4,
  RAFTCS_KV_CODE_TOO_LARGE = 5,
  RAFTCS_KV_CODE_NOT_HELD = 6,
  RAFTCS_KV_CODE_ELECTION = 7,
  RAFTCS_KV_CODE_FORGOTTEN = 8
};

/* A sentence; "" for a code that is not known here. */
static inline const char* raftcs_kv_code_text(int code) {
  switch (code) {
    case RAFTCS_KV_CODE_NOT_FOUND:
      return "no such key";
    case RAFTCS_KV_CODE_COMPARE_FAILED:
      return "the comparison failed";
    case RAFTCS_KV_CODE_NOT_A_NUMBER:
      return "the value is not a number";
    case RAFTCS_KV_CODE_MALFORMED:
      return "unknown or malformed kv command";
    case RAFTCS_KV_CODE_TOO_LARGE:
      return "key or value is too large, or there are too many watches";
    case RAFTCS_KV_CODE_NOT_HELD:
      return "the lock is not held, or was lost";
    case RAFTCS_KV_CODE_ELECTION:
      return "a key and an election cannot share a name";
    case RAFTCS_KV_CODE_FORGOTTEN:
      return "the changes since this version are no longer retained";
    default:
      return "";
  }
}

#endif
