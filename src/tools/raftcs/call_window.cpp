// call_window.cpp: see call_window.hpp.
#include "raftcs/call_window.hpp"

#include <utility>

namespace tools {

void CallWindow::start(
    const std::function<void(raftcs::EventHandler, const raftcs::CallOptions&)>& send) {
  const auto call =
      std::make_shared<Call>(Call{.started_ms = mono_ms(), .in_flight = std::ssize(calls_) + 1});
  try {
    send([call](raftcs::Event reply) { call->reply.emplace(std::move(reply)); },
         {raftcs::Milliseconds{session_.timeout_ms()}});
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
}

void CallWindow::query(const std::string& service, std::string_view query) {
  start([&](raftcs::EventHandler done, const raftcs::CallOptions& options) {
    session_.client().query(service, query, std::move(done), options);
  });
}

void CallWindow::admin(const std::string& endpoint, const std::string& verb,
                       const std::string& args) {
  start([&](raftcs::EventHandler done, const raftcs::CallOptions& options) {
    session_.client().admin(verb, args, endpoint, std::move(done), options);
  });
}

raftcs::Event CallWindow::take() {
  const std::shared_ptr<Call> call = std::move(calls_.front());
  calls_.pop_front();
  std::optional<raftcs::Event>& reply = call->reply;
  while (!reply) session_.client().pump().run_once(raftcs::Milliseconds{1'000});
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
