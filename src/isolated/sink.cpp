// sink.cpp: see sink.hpp.
#include "isolated/sink.hpp"

#include <algorithm>

#include "base/statuses.hpp"
#include "rsm/applier.hpp"
#include "rsm/evicted_reply.hpp"

namespace raftcs::isolated {
namespace {

constexpr uint32_t kSessionsAtOnce = 1024;
constexpr uint64_t kSessionsPerRoundTrip = 1024;  // scanning them takes about as long
constexpr uint64_t kCreditPushesMin = 64;         // fewer would not pay for the scan
constexpr uint64_t kCreditBytesMax = 1 << 20;     // the process holds them in memory

Bytes status_frame(raftcs_status_t status) {
  return wire::encode_program(wire::ProgramStatus{status});
}

Bytes answer_push(const raftcs_sink_t* sink, const wire::ProgramPush& push) {
  const raftcs_status_t status = sink->push(sink, push.session, push.data.data(), push.data.size());
  if (push.ordinal == 0) return status_frame(status);
  const auto room = rsm::Applier::push_room(sink, push.ordinal * kSessionsPerRoundTrip);
  if (room.pushes < kCreditPushesMin) return status_frame(status);
  return wire::encode_program(
      wire::ProgramCredit{status, room.pushes, std::min(room.bytes, kCreditBytesMax)});
}

Bytes sessions_after(const raftcs_sink_t* sink, const wire::ProgramNextSession& asked) {
  const std::string name(asked.name), value(asked.value);
  wire::ProgramSessions found;
  uint64_t after = asked.after;
  while (found.sessions.size() < std::min(asked.count_max, kSessionsAtOnce)) {
    raftcs_live_session_t live{};
    live.struct_size = sizeof live;
    const raftcs_status_t status =
        sink->next_session(sink, after, name.empty() ? nullptr : name.c_str(),
                           value.empty() ? nullptr : value.c_str(), &live);
    if (status != RAFTCS_OK) {
      found.status = found.sessions.empty() ? status : RAFTCS_OK;
      break;
    }
    wire::ProgramSession& one = found.sessions.emplace_back();
    one.session = after = live.session;
    one.connected = live.connected != 0 ? 1 : 0;
    for (uint32_t i = 0; i < live.capability_count; ++i)  // the strings last for the call
      one.capabilities.emplace_back(live.capability_names[i], live.capability_values[i]);
  }
  return wire::encode_program(found);
}

// Explains to the program's author why the node rejects a reply.
std::string refusal_of(const wire::ProgramReply& reply, raftcs_status_t status) {
  if (status == RAFTCS_ERR_BAD_STATE) return "a reply was already sent, or this call takes none";
  if (status == RAFTCS_ERR_TOO_LARGE)
    return "its " + std::to_string(reply.data.size()) + " bytes exceed the limit";
  if (status != RAFTCS_ERR_INVALID_ARGUMENT) return status_in_words(status);
  if (reply.app_code < 0)
    return "its app_code is " + std::to_string(reply.app_code) + ", but must not be negative";
  return "the call has no such command, they are counted from 0";
}

}  // namespace

Result<Bytes> ask_sink(const raftcs_sink_t* sink, const wire::ProgramMessage& question) {
  if (const auto* m = std::get_if<wire::ProgramReply>(&question); m != nullptr && sink != nullptr)
    return status_frame(sink->reply(sink, m->entry, m->app_code, m->data.data(), m->data.size()));
  if (const auto* m = std::get_if<wire::ProgramPush>(&question); m != nullptr && sink != nullptr)
    return answer_push(sink, *m);
  if (const auto* m = std::get_if<wire::ProgramPost>(&question); m != nullptr && sink != nullptr) {
    const raftcs_status_t status = sink->push(sink, m->session, m->data.data(), m->data.size());
    if (status == RAFTCS_OK) return Bytes();
    return Status(RAFTCS_ERR_PLUGIN_FAILED,
                  "a push that it posted was refused with " + status_in_words(status));
  }
  if (const auto* m = std::get_if<wire::ProgramNextSession>(&question);
      m != nullptr && sink != nullptr)
    return sessions_after(sink, *m);
  const char* name = std::visit([](const auto& m) { return m.kName; }, question);
  return Status(RAFTCS_ERR_PLUGIN_FAILED,
                "the plugin sent '" + std::string(name) + "', which is not allowed in this call");
}

Status pass_replies(const raftcs_sink_t* sink, const wire::ProgramDone& done) {
  for (const wire::ProgramReply& reply : done.replies) {
    const raftcs_status_t status =
        sink == nullptr
            ? RAFTCS_ERR_BAD_STATE
            : sink->reply(sink, reply.entry, reply.app_code, reply.data.data(), reply.data.size());
    if (status == RAFTCS_ERR_TOO_LARGE && rsm::is_evicted(sink, reply.entry)) continue;
    if (status != RAFTCS_OK)
      return {RAFTCS_ERR_PLUGIN_FAILED,
              "its reply to command " + std::to_string(reply.entry) +
                  " of the call was refused: " + refusal_of(reply, status)};
  }
  return Status::ok();
}

}  // namespace raftcs::isolated
