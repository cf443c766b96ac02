// serve_queries.cpp: see serve_queries.hpp.
#include "isolated/serve_queries.hpp"

#include <thread>
#include <utility>

#include "base/check_sink.hpp"
#include "isolated/reply_channel.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {
namespace {

struct Reply {
  int32_t app_code = 0;
  std::string data;
  bool is_there = false;
};

raftcs_sink_t sink_into(Reply* reply) {
  raftcs_sink_t sink{};
  sink.struct_size = sizeof sink;
  sink.ctx = reply;
  sink.reply = [](const raftcs_sink_t* s, uint32_t entry, int32_t app_code, const void* data,
                  size_t size) -> raftcs_status_t {
    auto& made = *static_cast<Reply*>(s->ctx);
    if (entry != 0 || app_code < 0 || (data == nullptr && size != 0))
      return RAFTCS_ERR_INVALID_ARGUMENT;
    if (made.is_there) return RAFTCS_ERR_BAD_STATE;
    made = {app_code, std::string(static_cast<const char*>(data), size), true};
    return RAFTCS_OK;
  };
  sink.push = [](const raftcs_sink_t*, uint64_t, const void*, size_t) -> raftcs_status_t {
    return RAFTCS_ERR_BAD_STATE;
  };
  sink.next_session = [](const raftcs_sink_t*, uint64_t, const char*, const char*,
                         raftcs_live_session_t*) -> raftcs_status_t {
    return RAFTCS_ERR_BAD_STATE;
  };
  return sink;
}

Bytes answer(rsm::Beside& beside, const Bytes& frame) {
  const auto message = wire::decode_program(frame);
  const auto* asked = message ? std::get_if<wire::ProgramQuery>(&*message) : nullptr;
  wire::ProgramDone done;
  Reply reply;
  std::string what;
  Status status(RAFTCS_ERR_UNSUPPORTED, "the message is not a query");
  if (asked != nullptr) {
    const raftcs_query_t query{sizeof query,       asked->apply_version, asked->session,
                               asked->time_ns,     asked->data.data(),   asked->data.size(),
                               asked->unix_time_ms};
    const raftcs_sink_t sink = sink_into(&reply);
    const Mono until = sys::mono_in_ms(static_cast<int64_t>(asked->timeout_ms));
    const rsm::Patience patience{0, [until] { return sys::mono_now() >= until; }};
    const raftcs_status_t thrown = rsm::guarded(&what, [&]() -> raftcs_status_t {
      status = beside.query(query, sink, patience);
      return RAFTCS_OK;
    });
    if (thrown != RAFTCS_OK) status = {thrown, what};
  }
  if (Status check = current_check_status(); !check.is_ok()) status = std::move(check);
  done.status = status.code();
  done.reason = status.text();
  if (status.is_ok() && reply.is_there) done.replies.push_back({0, reply.app_code, reply.data});
  return wire::encode_program(done);
}

}  // namespace

Status serve_queries(std::shared_ptr<rsm::Beside> beside, const std::string& address) {
  RCS_ASSIGN(line, net::IpcChannel::connect(address));
  RCS_TRY(line.send(wire::encode_program(wire::ProgramStatus{})));  // signals that it is connected
  // The thread is detached, because this process is killed and never joins its threads.
  std::thread(inherit_checks([beside = std::move(beside),
                              own = std::make_shared<ReplyChannel>(std::move(line))] {
    while (own->answer(answer(*beside, own->wait_for_query()))) {
    }
  })).detach();
  return Status::ok();
}

}  // namespace raftcs::isolated
