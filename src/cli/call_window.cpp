// call_window.cpp: see call_window.hpp.
#include "cli/call_window.hpp"

#include <utility>

namespace tools {

void CallWindow::start(
    const std::function<void(raftcs::EventHandler, const raftcs::CallOptions&)>& send) {
  const auto call =
      std::make_shared<Call>(Call{.started_ms = mono_ms(), .in_flight = std::ssize(calls_) + 1});
  try {
    send([call](raftcs::Event reply) { call->reply.emplace(std::move(reply)); },
         {raftcs::Milliseconds{session_.timeout_ms() * call->in_flight}});
  } catch (const raftcs::Error& refusal) {
    throw Failure(exit_code_of_refusal(refusal.status()),
                  std::string("cannot send the next part of the transfer: ") + refusal.what());
  }
  calls_.push_back(call);
}

void CallWindow::submit(const std::string& service, std::string_view command) {
  start([&](raftcs::EventHandler done, const raftcs::CallOptions& options) {
    session_.client().submit(service, command, std::move(done), options);
  });
  calls_.back()->is_command = true;
}

void CallWindow::query(const std::string& service, std::string_view query) {
  start([&](raftcs::EventHandler done, const raftcs::CallOptions& options) {
    session_.client().query(service, query, std::move(done), options);
  });
}

raftcs::Event CallWindow::take() {
  const std::shared_ptr<Call> call = std::move(calls_.front());
  calls_.pop_front();
  std::optional<raftcs::Event>& reply = call->reply;
  // The time behind earlier calls does not count, because the link may have become slower.
  for (const int64_t end_ms = mono_ms() + session_.timeout_ms(); !reply;) {
    session_.client().pump().run_once(raftcs::Milliseconds{100});
    if (!reply && call->in_flight > 1 && mono_ms() > end_ms)
      throw Failure(call->is_command ? kUnknown : kUnavailable,
                    describe(RAFTCS_ERR_TIMED_OUT,
                             "the next part of the transfer got no answer within --timeout"));
  }
  if (reply->ok())
    limit_.answered(call->in_flight, mono_ms() - call->started_ms);
  else
    limit_.restart();
  return std::move(*reply);
}

void CallWindow::discard() {
  while (!empty()) take();
  limit_.restart();
}

}  // namespace tools
