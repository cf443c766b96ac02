// service_threads.hpp: the threads of the decoupled services. Each service has a worker thread for
// its executor and, when it needs them, a checkpoint thread and query threads. No thread is shared,
// so a plugin that hangs delays no other service. A job fails if its thread cannot start, and the
// next job tries again.
//
// Threads: whichever runs the event-loop iteration; sweep() and stop() only the core thread.
// Results arrive through the outbox.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/core/effects.hpp"
#include "server/lanes/outbox.hpp"
#include "server/lanes/query_threads.hpp"
#include "server/lanes/service_executor.hpp"
#include "server/lanes/worker.hpp"
#include "server/start/plugins.hpp"

namespace raftcs::server {

class ServiceThreads {
 public:
  struct Environment {
    const Options& options;
    sys::FileSystem& fs;
    Plugins& plugins;
    Outbox& outbox;
    std::function<void(bool is_busy)> hand_over;  // a worker has left results in the outbox
    const std::atomic<bool>& ends;                // the server is stopping
    DurationNs report_ns;                         // a busy worker reports results this often
  };
  explicit ServiceThreads(Environment environment) : env_(std::move(environment)) {}

  void post(ServiceNum service, ServiceJob&& job);
  void post(WriteCheckpoint&& job);
  // A query that could not run concurrently. False: the service was dropped.
  bool post_query(ServiceNum service, QueryItem& item);
  void dropped(ServiceNum service);  // its executor has run its last job
  void sweep();                      // joins the idle threads of dropped services
  void stop();

 private:
  struct Threads {  // the threads are destroyed before the executor
    // A single slow run says nothing about the next.
    void queries_ran(DurationNs took_ns) {
      query_run_ns = std::min(latest_run_ns.exchange(took_ns), took_ns);
    }
    std::atomic<DurationNs> query_run_ns{0}, latest_run_ns{0};
    Mono report_at;               // [worker]
    bool defers_queries = false;  // [worker]
    std::unique_ptr<ServiceExecutor> executor;
    std::unique_ptr<QueryThreads> queries;
    std::unique_ptr<Worker<WriteCheckpoint>> checkpoints;
    std::unique_ptr<Worker<ServiceJob>> worker;
    bool is_dropped = false;
  };
  void prepare(ServiceNum service, Threads* threads);
  void refuse(ServiceNum service, Threads& threads, ServiceJob&& job, const Status& why);
  void run(ServiceNum service, Threads& threads, std::vector<ServiceJob>* jobs);
  void write(std::vector<WriteCheckpoint>* jobs);
  bool shed(const Threads& threads, QueryItem& item, size_t waiting, Mono now);
  void run_queries(ServiceNum service, Threads& threads, std::vector<ReadBeside>&& jobs,
                   const std::atomic<bool>& is_over);

  const Environment env_;
  std::map<ServiceNum, Threads> services_;
};

}  // namespace raftcs::server
