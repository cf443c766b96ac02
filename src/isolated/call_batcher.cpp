// call_batcher.cpp: see call_batcher.hpp.
#include "isolated/call_batcher.hpp"

#include "base/check.hpp"

namespace raftcs::isolated {
namespace {

// Decodes only frames that can have this name, so large calls and replies pass through unread.
template <class Message>
std::optional<Message> decode_if(const Bytes& frame) {
  constexpr size_t kHeadBytes = 24;  // the longest headers of an array and a string, and a name
  if (frame.view().substr(0, kHeadBytes).find(Message::kName) == std::string_view::npos) return {};
  Result<wire::ProgramMessage> message = wire::decode_program(frame);
  if (!message || !std::holds_alternative<Message>(*message)) return {};
  return std::get<Message>(std::move(*message));
}

}  // namespace

Bytes CallBatcher::amend_hello(const Bytes& hello) {
  auto decoded = decode_if<wire::ProgramHello>(hello);
  if (!decoded) return hello;
  for (wire::ProgramType& type : decoded->types) type.calls |= wire::kHasQueries;
  return wire::encode_program(*decoded);
}

Bytes CallBatcher::from_node(Bytes frame, Mono now) {
  if (const auto credit = decode_if<wire::ProgramCredit>(frame)) {
    pushes_.granted(*credit);
    return wire::encode_program(wire::ProgramStatus{credit->status});
  }
  if (decode_if<wire::ProgramStatus>(frame) || decode_if<wire::ProgramSessions>(frame))
    return frame;
  pushes_ = {};  // the previous call has ended
  auto call = decode_if<wire::ProgramQueries>(frame);
  if (!call || call->commands.empty()) return frame;
  queries_ = Queries{std::move(frame), std::move(*call), now + kQueryBatchNs};
  return next_query();
}

std::vector<Bytes> CallBatcher::from_program(Bytes frame, Mono now) {
  if (queries_) return within_queries(std::move(frame), now);
  const auto push = decode_if<wire::ProgramPush>(frame);
  if (!push) return pushes_.before(std::move(frame));
  if (const auto request = pushes_.push(push->session, push->data))
    return pushes_.before(wire::encode_program(*request));
  local_ = wire::encode_program(wire::ProgramStatus{});
  return {};
}

Bytes CallBatcher::next_query() const {
  const wire::ProgramQueries& call = queries_->call;
  RCS_CHECK(queries_->replies.size() < call.commands.size());
  const wire::ProgramCommand& next = call.commands[queries_->replies.size()];
  return wire::encode_program(wire::ProgramQuery{call.apply_version, call.time_ns, next.session,
                                                 next.data, 0, call.unix_time_ms});
}

// False: the query needs the node, which handles its requests and reports its errors.
bool CallBatcher::take_reply(const wire::ProgramDone& done) {
  const wire::ProgramReply reply = done.replies.empty() ? wire::ProgramReply{} : done.replies[0];
  if (queries_->is_abandoned || done.status != RAFTCS_OK || done.replies.size() > 1 ||
      reply.entry != 0)
    return false;
  queries_->replies.emplace_back(reply.app_code, reply.data);
  queries_->reply_bytes += reply.data.size();
  return true;
}

std::vector<Bytes> CallBatcher::within_queries(Bytes frame, Mono now) {
  const Result<wire::ProgramMessage> message = wire::decode_program(frame);
  if (!message || std::holds_alternative<wire::ProgramLog>(*message)) return {std::move(frame)};
  const auto* done = std::get_if<wire::ProgramDone>(&*message);
  if (done == nullptr) {
    queries_->is_abandoned = true;
    const bool is_reply = std::holds_alternative<wire::ProgramReply>(*message);
    local_ = std::holds_alternative<wire::ProgramNextSession>(*message)
                 ? wire::encode_program(wire::ProgramSessions{RAFTCS_ERR_BAD_STATE, {}})
                 : wire::encode_program(
                       wire::ProgramStatus{is_reply ? RAFTCS_OK : RAFTCS_ERR_BAD_STATE});
    return {};
  }
  if (take_reply(*done) && queries_->replies.size() < queries_->call.commands.size() &&
      queries_->reply_bytes < kQueryBatchReplyBytes && now < queries_->until) {
    local_ = next_query();
    return {};
  }
  wire::ProgramDone all;
  for (const auto& [app_code, data] : queries_->replies)
    all.replies.push_back({static_cast<uint32_t>(all.replies.size()), app_code, data});
  Bytes encoded = wire::encode_program(all);
  queries_.reset();
  return {std::move(encoded)};
}

}  // namespace raftcs::isolated
