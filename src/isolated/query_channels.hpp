// query_channels.hpp: separate IPC channels for queries concurrent with a program's other calls.
//
// Threads: any for query(); the instance's thread for the rest.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "net/ipc_channel.hpp"
#include "rsm/concurrent_queries.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::isolated {

class QueryChannels final : public rsm::Beside {
 public:
  // `end_fd` becomes readable when the program's process exits; it is -1 if there is no process.
  static Result<std::shared_ptr<QueryChannels>> listen(int end_fd, net::IpcChannel::Kind kind,
                                                       uint32_t count);
  std::vector<std::string> addresses() const;
  bool meet(DurationNs timeout_ns);  // waits until the program is on all channels

  bool has_ended() const { return ended_; }  // the program has exited
  bool hangs() const;                        // every channel is stuck in an abandoned query

  Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
               const rsm::Patience& patience) override;
  size_t together_max() const override { return batch_size_; }
  void query_all(std::span<const Asked> all, const rsm::Patience& patience,
                 const Answered& answered) override;

 private:
  static constexpr size_t kQueriesPerBatchMax = 128;  // queries per batch; answered in order
  struct Channel {
    std::unique_ptr<net::IpcChannel> to;
    size_t unanswered = 0;
    bool hangs = false;  // a query on this channel was abandoned
  };
  QueryChannels(int end_fd, uint32_t count);
  std::optional<Channel> take();
  void give(Channel&& line);
  void await(Channel line, Mono sent, std::span<const Asked> all, const rsm::Patience& patience,
             const Answered& answered);

  const sys::Descriptor end_;
  const std::ptrdiff_t count_;
  std::atomic<bool> ended_{false};
  // A query that is handed back still runs in its batch too. So a slow query resets this size, and
  // only full batches of quick queries double it.
  std::atomic<size_t> batch_size_{1};
  mutable std::mutex mutex_;
  std::vector<Channel> idle_;
  std::vector<Channel> late_;  // channels with pending replies that no caller waits for
};

}  // namespace raftcs::isolated
