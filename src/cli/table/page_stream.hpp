// page_stream.hpp: reads the pages of an export with several calls in flight.
//
// Each page tells where the next one starts, so only the leader can read ahead. It remembers where
// the holder's last page has ended. A call may be lost or repeated, so each page's start is
// checked.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/table/table_client.hpp"

namespace tools {

class PageStream {
 public:
  // Of all rows of a table, or without one, of the stream of a service export.
  PageStream(TableClient& client, uint64_t holder, uint64_t state, const std::string& table = {});

  // The page that starts at this place; a table has no offsets. Unless that page is in flight,
  // `read_alone` requests it.
  Json read(uint64_t offset, const std::string& key, const std::function<Json()>& read_alone);

 private:
  std::optional<Json> take(uint64_t offset, const std::string& key);

  TableClient& client_;
  const std::vector<std::string> arguments_;
  CallWindow calls_;
  bool has_earlier_leader_ = false;
};

}  // namespace tools
