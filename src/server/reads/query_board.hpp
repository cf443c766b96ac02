// query_board.hpp: where the event loop posts the applied tables and the engines, and callers'
// threads read them.
//
// Invariant: a view is published before any reply of its iteration leaves. So a query here sees
// every command and every state that this node has reported to a client. Frames to peers leave
// after it too, so the lease is withdrawn here before another member can learn that it has ended.
//
// Threads: any. The lock is never held while a method or an iteration runs.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <vector>

#include "server/core/options.hpp"
#include "server/reads/direct_reads.hpp"
#include "server/reads/local_queries.hpp"
#include "server/reads/local_view.hpp"

namespace raftcs::server {

class QueryBoard final : public LocalQueries {
 public:
  struct Host {                           // never called after close() has returned
    std::function<void()> run_iteration;  // or wakes the event loop
    std::function<SessionNum(const Uuid& id)> session_of;
  };
  QueryBoard(const Options& options, Host host);

  bool offers(std::string_view service) override;
  SessionNum session_of(const Uuid& id) override;
  std::optional<LocalAnswer> run(const LocalQuery& query) override;
  void interrupt() override;
  raftcs_status_t read(const DirectRead& read, ReadWait wait, const ReadFunction& run) override;
  raftcs_status_t add_barrier(const DirectRead& read, BarrierDone done) override;

  // [event loop] At the start of an iteration. Empty if no caller has done anything.
  std::optional<LocalNews> take_news(Mono now);
  // [event loop] Before an iteration's effects are carried out. `update` runs under the lock.
  // Returns true if a caller's wait is over. end_waits() must follow.
  [[nodiscard]] bool publish(const std::function<void(LocalView* view)>& update);
  void end_waits();                    // without the event loop's lock
  Mono next() const { return next_; }  // an iteration is due then
  // [event loop] Releases a service's tables until the next publish(), unless callers have read
  // any recently: a caller would have to wait meanwhile.
  void unpin(ServiceNum service, Mono now);
  // Waits for running queries, but not beyond their deadlines, and for no direct read. Host
  // functions must be able to end.
  void close();

 private:
  using Lock = std::unique_lock<std::mutex>;
  class Unlocked;
  class RunningQuery;

  const LocalView::Service* find(std::string_view service) const;
  const LocalView::Service* admit(const LocalQuery& query, const config::Grant** grant) const;
  bool is_fresh_enough(const LocalQuery& query) const;
  bool is_covered_by_lease(const LocalQuery& query) const;
  bool await_read_index(const LocalQuery& query, Mono until, Lock& lock);
  std::optional<LocalAnswer> evaluate(const LocalQuery& query, Mono since, Mono now, Lock& lock,
                                      bool skips_clock = false);
  void count(ServiceNum service, std::string_view method, const LocalAnswer& answer,
             DurationNs took, DurationNs run_ns);
  Result<Index> await_barrier(const DirectRead& read);
  void report_barriers(Lock& lock);

  const uint64_t payload_bytes_max_;
  const DurationNs patience_ns_;
  const Host host_;

  std::mutex mutex_;
  std::condition_variable changed_, published_;
  LocalView view_;
  std::vector<RunningQuery*> running_;
  LocalNews news_;
  std::atomic<bool> has_news_{false};
  uint64_t tickets_ = 0;
  ReadBarriers barriers_;
  std::atomic<Mono> next_{Mono::never()};
  bool is_closed_ = false;
  size_t in_host_ = 0, in_methods_ = 0;  // threads
  Mono pinned_until_;
  Mono methods_until_;  // the latest deadline of any
};

}  // namespace raftcs::server
