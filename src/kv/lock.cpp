// lock.cpp: see lock.hpp.
#include "kv/lock.hpp"

#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::kv {

Lock::Lock(std::string_view name, std::optional<std::string_view> value, bool waits) {
  wire::OutBuffer buffer;
  wire::Packer out(buffer);
  wire::pack_text(out.pack_array(value ? 4 : 3), value ? "campaign" : "lock");
  wire::pack_blob(out, name.data(), name.size());
  if (value) wire::pack_blob(out, value->data(), value->size());
  waits ? out.pack_true() : out.pack_false();
  command_ = buffer.take(0).view();
}

Step Lock::next(uint64_t sessions_lost) {
  if (sessions_lost == sessions_lost_) {
    if (state_ == State::kQueued) return {.next = RAFTCS_KV_STEP_WAIT};
    if (state_ == State::kGranted)
      return {.next = RAFTCS_KV_STEP_READY, .number = fence_, .sessions_lost = sessions_lost};
  }
  state_ = State::kRequesting;
  sessions_lost_ = sessions_lost;
  return {.next = RAFTCS_KV_STEP_COMMAND, .data = command_};
}

raftcs_status_t Lock::answer(int32_t app_code, const Bytes& reply) {
  if (state_ == State::kQueued || state_ == State::kGranted) return RAFTCS_ERR_MISUSE;
  if (app_code != 0) return RAFTCS_ERR_APPLY_REJECTED;
  wire::MsgpackIn in(reply);
  if (in.read_array("reply") == 0) return RAFTCS_ERR_MALFORMED;
  fence_ = in.read_int("fence", 0, INT64_MAX);
  if (in.failed()) return RAFTCS_ERR_MALFORMED;
  if (fence_ != 0)
    state_ = State::kGranted;
  else if (state_ == State::kRequesting)
    state_ = State::kQueued;
  return RAFTCS_OK;
}

void Lock::wake() {
  if (state_ != State::kGranted) state_ = State::kWoken;
}

}  // namespace raftcs::kv
