// feed_reader.hpp: reads a service's change feed, and outlasts outages of the cluster.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cli/table/table_client.hpp"

namespace tools {

// A place in a feed. Every transaction up to the position has been read, and so have `part` parts
// of the next one.
struct FeedPlace {
  std::string position;
  uint64_t part = 0;

  std::string feed_id() const { return position.substr(0, position.find(':')); }
  uint64_t number() const { return std::stoull(position.substr(position.find(':') + 1)); }
  std::string position_of(uint64_t other) const { return feed_id() + ":" + std::to_string(other); }
};

struct ChangePage {
  Json changes;  // [transaction, change, table, key, row]
  FeedPlace next;
  bool has_more = false;
  uint64_t schema = 0;  // equal to that of the listing that has the types of these rows
};

// Throws TableRefusal with EVICTED if the place is gone. An empty `table` stands for all.
ChangePage read_change_page(TableClient& client, const FeedPlace& from, const std::string& table);
void pause_between_polls();
// The description of the listed service's feed. Throws Failure with advice if it has none.
const Json& required_feed(const TableListing& listing, const std::string& service);

// A client for a command that runs until it is interrupted.
class LastingClient {
 public:
  LastingClient(const Context& context, std::string service);

  TableListing await_listing();  // see await_cluster()
  // Runs `step` once. After a failure that time may heal, it reports that, pauses and returns
  // false. It throws all other failures, and NoSuchService unless it `awaits_service`.
  bool attempt(const std::function<void(TableClient&)>& step, bool awaits_service = false);
  TableClient& connected();  // throws if no server answers

 private:
  void wait_after(const Failure& failure);

  const Context& context_;
  const std::string service_;
  std::unique_ptr<TableClient> client_;
  bool is_waiting_ = false;
};

}  // namespace tools
