// change_stream.hpp: the changes of a key, or of all that begin so, as server-sent events.
//
//   id: 1234.1
//   event: put
//   data: {"key":"settings/size","value":"20","version":1234}
//
// `put` and `delete` are changes. Without a version to begin at, what is there comes first, as
// `put`; then `current` says that this was all. `reset` comes where changes were missed that nobody
// remembers: what is there follows anew. The id says where a reader is: the version, and how many
// changes of that version it has.
//
// What must hold: each change is told once and in order, however often the stream goes on in
// another session. Only while what is there is read, an interruption begins that again: the id
// of those events leads to a `reset`. A reader that is slow costs kWaitingBytesMax and no more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs-gateway/json_values.hpp"
#include "raftcs-gateway/kv_requests.hpp"
#include "raftcs_kv.hpp"

namespace gateway {

class ChangeStream {
 public:
  // Where a reader is. The text of an event's id; nothing: it is none.
  struct Place {
    uint64_t version = 0;
    uint64_t told = 0;  // changes of this version that the reader has
  };
  static std::optional<Place> place_of(std::string_view id);

  ChangeStream(std::string_view key, bool is_prefix, std::optional<Place> from);

  // In a new session, or after the service has given up on this one, from where the reader is.
  void go_on();
  // What is to be asked now; nothing: changes come by themselves.
  std::optional<Message> next();
  // An answer instead of a stream: the service refuses what next() said.
  std::optional<Answer> answered(const Reply& reply);
  void changed(std::string_view push);

  // What is to be written; empty: nothing.
  std::string take();
  // The reader is slow: the session is to be given up, and to go on when take() has made room.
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
