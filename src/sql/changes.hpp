// changes.hpp: converts the changes in a service reply for the application.
//
// The service lists the columns once for many changes, but the application gets them with each. So
// changes are returned in batches; otherwise a short reply could exhaust memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "wire/msgpack_in.hpp"

namespace raftcs::sql {

class Message;

class Changes {
 public:
  Changes() = default;
  Changes(const Changes&) = delete;  // in_ reads answer_
  Changes& operator=(const Changes&) = delete;

  // Starts reading a reply, [version, more, [group, ...]] (plugins/sql/README.md). Returns `more`.
  bool read(const Bytes& answer);
  // Returns the next batch, [[kind, table, version, last, [names], [values]], ...], and sets the
  // version up to which the feed is complete. The batch is empty if no changes are left. Returns
  // nullopt, and drops the reply, if it is malformed.
  std::optional<Bytes> next(int64_t* version);

 private:
  void drop();
  bool is_at_change();
  int64_t add_change(Message& out);  // returns the change's version
  std::string_view packed(const char* what);

  Bytes answer_;
  std::optional<wire::MsgpackIn> in_;
  bool is_reading_ = false;
  int64_t end_version_ = -1;
  uint32_t groups_left_ = 0;
  uint32_t left_ = 0;  // changes left in the current group
  std::string_view table_, columns_, keys_;
};

// Returns a batch with one change, which reports a gap in the feed.
Bytes lost_change(int64_t version);

}  // namespace raftcs::sql
