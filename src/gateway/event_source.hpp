// event_source.hpp: what a connection of server-sent events reads from.
//
// Threads: only the event loop's thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "gateway/message.hpp"

namespace gateway {

// It is not named "error", which a browser's EventSource uses for a lost connection.
inline std::string problem_event(const Answer& answer) {
  return "event: problem\ndata: " + answer.body + "\n";
}

class EventSource {
 public:
  EventSource() = default;
  EventSource(const EventSource&) = delete;
  EventSource& operator=(const EventSource&) = delete;
  virtual ~EventSource() = default;

  // `wake` is called when there is something to take, or a refusal.
  virtual void begin(std::function<void()> wake) = 0;
  virtual void end() = 0;
  // Discards the buffered events, and ends the stream with this problem.
  virtual void refuse(Answer answer) = 0;

  // Removes and returns the buffered events. It is called again once they are written.
  virtual std::string take() = 0;
  // Whether the stream of events has started. Until then the request may still be refused.
  virtual bool has_begun() const = 0;
  virtual const std::optional<Answer>& refusal() const = 0;
};

}  // namespace gateway
