// change_stream.hpp: the changes of a key or prefix, as server-sent events.
//
//   id: 1234.1
//   event: put
//   data: {"key":"settings/size","value":"20","version":1234}
//
// `put` and `delete` are changes. Without a start version, the existing keys come first, as `put`,
// and `current` marks the end of that listing. `reset` means that missed changes were compacted,
// and a new listing follows. The id is the reader's position: the version, and how many changes of
// that version it has received.
//
// Invariant: each change is delivered once and in order, even across sessions. Only an interrupted
// listing starts again: the ids of its events lead to a `reset`. A slow reader costs at most
// kWaitingBytesMax.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/json_values.hpp"
#include "gateway/kv_requests.hpp"
#include "raftcs_kv.hpp"

namespace gateway {

class ChangeStream {
 public:
  // A reader's position. place_of() parses it from an event id, and returns nullopt if invalid.
  struct Place {
    uint64_t version = 0;
    uint64_t told = 0;  // changes of this version that the reader has
  };
  static std::optional<Place> place_of(std::string_view id);

  ChangeStream(std::string_view key, bool is_prefix, std::optional<Place> from);

  // Resumes at the reader's position, in a new session or after the service dropped the watch.
  void go_on();
  // The next request to send. Nullopt: changes now arrive as pushes.
  std::optional<Message> next();
  // Takes the reply to next(). Returns an error response if the service has refused it.
  std::optional<Answer> answered(const Reply& reply);
  void changed(std::string_view push);

  // Returns the pending output, which may be empty.
  std::string take();
  // The reader is too slow: close the session, and resume after take() has made room.
  bool is_behind() const { return phase_ == RAFTCS_KV_STEP_WAIT && is_full(); }

 private:
  static constexpr size_t kWaitingBytesMax = 128 << 10;
  using Step = raftcs::detail::Recipe::Step;

  bool is_full() const { return waiting_.size() >= kWaitingBytesMax; }
  Step write_changes();  // returns the first step that is not a result
  void write_event(std::string_view event, const Json& data, const Step& step);

  raftcs::detail::Recipe watcher_;
  int32_t phase_ = RAFTCS_KV_STEP_COMMAND;  // the step that followed the last reply
  // Unlike the watcher's own reset, ours also follows an empty listing: `current` was sent.
  bool needs_reset_;
  std::string waiting_;
};

}  // namespace gateway
