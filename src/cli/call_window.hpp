// call_window.hpp: the calls of a transfer that are in flight. Replies are taken in their order.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raftcs_detail/call_limit.hpp"
#include "tools/common/api.hpp"

namespace tools {

class CallWindow {
 public:
  CallWindow(Session& session, int64_t calls_max)
      : session_(session), limit_(calls_max, session.timeout_ms()) {}

  bool empty() const { return calls_.empty(); }
  bool has_room() const { return std::ssize(calls_) < limit_.calls(); }

  // These throw Failure if the library refuses the call.
  void submit(const std::string& service, std::string_view command);
  void query(const std::string& service, std::string_view query);

  raftcs::Event take();  // waits for the oldest call; requires !empty()
  void discard();        // waits for all calls, and continues with one at a time

 private:
  struct Call {
    int64_t started_ms = 0, in_flight = 0;
    bool is_command = false;
    std::optional<raftcs::Event> reply{};
  };

  void start(const std::function<void(raftcs::EventHandler, const raftcs::CallOptions&)>& send);

  Session& session_;
  raftcs::detail::CallLimit limit_;
  std::deque<std::shared_ptr<Call>> calls_;  // shared, because a handler may outlive this object
};

}  // namespace tools
