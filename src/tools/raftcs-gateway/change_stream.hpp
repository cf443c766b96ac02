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
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs-gateway/json_values.hpp"
#include "raftcs-gateway/kv_requests.hpp"

namespace gateway {

struct Change {
  bool is_deletion = false;
  std::string_view key{}, value{};
  uint64_t version = 0;
};

class ChangeStream {
 public:
  // Where a reader is. The text of an event's id; nothing: it is none.
  struct Place {
    uint64_t version = 0;
    uint64_t told = 0;  // changes of this version that the reader has
  };
  static std::optional<Place> place_of(std::string_view id);

  ChangeStream(std::string key, bool is_prefix, std::optional<Place> from);

  // In a new session, or after the service has given up on this one, from where the reader is.
  void go_on();
  // What is to be asked now; nothing: changes come by themselves.
  std::optional<Message> next() const;
  // An answer instead of a stream: the service refuses what next() said.
  std::optional<Answer> answered(const Reply& reply);
  void changed(const Change& change);

  // What is to be written; empty: nothing.
  std::string take();
  // The reader is slow: the session is to be given up, and to go on when take() has made room.
  bool is_behind() const { return state_ == State::watching && is_full(); }

 private:
  static constexpr size_t kWaitingBytesMax = 128 << 10;
  enum class State : uint8_t { beginning, reading, watching };

  bool is_full() const { return waiting_.size() >= kWaitingBytesMax; }
  void read_all(uint64_t latest);
  void read_page(const Reply& reply);
  bool is_new(const Change& change);
  // An event; with `has_place` the reader has all before it.
  void tell(std::string_view event, const Json& data, bool has_place = true);

  const std::string key_;
  const bool is_prefix_;
  State state_ = State::beginning;
  Place place_;
  uint64_t seen_ = 0;   // changes of this version that came since go_on()
  std::string unread_;  // the next key, while what is there is read
  std::map<std::string, uint64_t, std::less<>> read_;  // keys that were newer than place_ then
  bool has_told_;                                      // something that a reader may keep
  std::string waiting_;
};

}  // namespace gateway
