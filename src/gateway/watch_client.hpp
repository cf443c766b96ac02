// watch_client.hpp: the client that all live queries share.
//
// One write can wake every watcher. Their events have a queue of their own, which is read in short
// slices, so that the replies to other requests do not wait behind them.
//
// Threads: only the event loop's thread.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include "raftcs.hpp"

namespace gateway {

class WatchClient {
 public:
  WatchClient(boost::asio::io_context& io, const raftcs::Config& config);  // throws raftcs::Error

  raftcs::Client& client() { return client_; }

  // Changes one watcher's share of the memory for results. False: there is no room.
  bool reserve(size_t* share_bytes, size_t wanted_bytes);

 private:
  void handle_events();

  raftcs::Pump pump_;
  raftcs::Client client_;
  boost::asio::posix::stream_descriptor events_;
  size_t reserved_bytes_ = 0;
};

}  // namespace gateway
