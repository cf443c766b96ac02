// reply_channel.hpp: the program's end of a query channel, which batches replies.
//
// Sending a reply takes half as long as a short query, so replies are buffered while more queries
// wait. The next query may be slow or hang, so a second thread flushes after kHeldNs.
//
// Threads: one caller. The flush thread shares ownership, so create the object with make_shared.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "net/ipc_channel.hpp"

namespace raftcs::isolated {

class ReplyChannel : public std::enable_shared_from_this<ReplyChannel> {
 public:
  explicit ReplyChannel(net::IpcChannel line) : ipc_(std::move(line)) {}

  Bytes wait_for_query();
  // Replies to the latest query. Returns false if the node has closed the channel.
  bool answer(Bytes frame);

 private:
  static constexpr DurationNs kHeldNs = kNsPerMs;  // half of kHoldUpNs in query_channels.cpp
  static constexpr size_t kHeldBytesMax = 32 << 10;

  bool send_held();
  bool start_watching();
  void watch();

  std::mutex mutex_;  // guards the members below
  std::condition_variable holds_;
  net::IpcChannel ipc_;
  std::optional<Bytes> next_;  // a query that has already been received
  std::vector<Bytes> held_;
  size_t held_bytes_ = 0;
  Mono due_;
  bool is_watched_ = false;
  bool is_over_ = false;
};

}  // namespace raftcs::isolated
