// apart_lanes.hpp: the threads of the services that run apart: for each one its lane, and those of
// the queries beside it.
//
// Threads: who has the core's turn; sweep() and stop() the core itself. What they do comes to it
// through the outbox.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/core/effects.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/outbox.hpp"
#include "server/lanes/query_threads.hpp"
#include "server/lanes/worker.hpp"
#include "server/start/plugins.hpp"

namespace raftcs::server {

class ApartLanes {
 public:
  struct Around {
    const Options& options;
    storage::DataDir& dir;
    sys::FileSystem& fs;
    Plugins& plugins;
    Outbox& outbox;
    std::function<void(bool is_busy)> hand_over;  // a lane has left results there
    const std::atomic<bool>& ends;                // nobody waits for what is not done
    int retry_ms;                                 // where a service stands
    DurationNs tell_ns;                           // what a lane has done is told so often
  };
  explicit ApartLanes(const Around& around) : around_(around) {}

  void post(std::vector<NodeEffects::ApartJob>&& jobs);
  // As a call: beside the lane it could not be. False: the service was dropped.
  bool post_query(ServiceNum service, QueryItem& item);
  // The service was dropped. Its threads end when they have nothing more to do.
  void end(ServiceNum service);
  void told(ServiceNum service, bool is_last);  // what its lane has done was taken
  void sweep();
  void stop();  // and waits

 private:
  struct Apart {   // of one service; its thread ends first
    Mono tell_at;  // of its thread: the run at hand ends then
    std::unique_ptr<ApplyLane> lane;
    std::unique_ptr<QueryThreads> queries;
    std::unique_ptr<Worker<ApplyJob>> worker;
    bool ended = false;    // the service was dropped ...
    bool is_over = false;  // ... and its lane has nothing more to do
  };
  void begin(ServiceNum service, Apart* apart);
  void run(ServiceNum service, Apart& apart, std::vector<ApplyJob>* jobs);
  void run_queries(ServiceNum service, const Apart& apart, std::vector<ReadBeside>&& jobs,
                   const std::atomic<bool>& is_over);

  const Around around_;
  std::map<ServiceNum, Apart> aparts_;
};

}  // namespace raftcs::server
