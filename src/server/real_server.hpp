// real_server.hpp: a node's I/O layer: its threads, the sockets and the disk. server.cpp starts it,
// and event_loop.cpp has the loops of the fixed threads.
//
//   rcs-core   polls the sockets, feeds the node, carries out its effects; never waits for
//              anything else
//   rcs-log    LogLane        rcs-apply   ApplyLane        rcs-snap   SnapshotLane
//   rcs-scan   loads new plugin files for the jobs that need them, and passes those to rcs-apply
//
// A witness runs no services, and has no more than the first two of these threads.
//
// Workers post results to an outbox. If the core is asleep, an idle worker runs the next event-loop
// iteration itself; otherwise it wakes the core. Shutdown: the node reports `stopped`, the core
// flushes its frames and exits, then the workers finish their jobs and exit.
#pragma once

#include <atomic>
#include <mutex>
#include <thread>

#include "net/server_sockets.hpp"
#include "server/core/recent_maximum.hpp"
#include "server/core/repeated_logs.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/log_lane.hpp"
#include "server/lanes/new_plugins.hpp"
#include "server/lanes/outbox.hpp"
#include "server/lanes/service_threads.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "server/lanes/worker.hpp"
#include "server/monitor/monitor.hpp"
#include "server/node.hpp"
#include "server/reads/query_board.hpp"
#include "server/server.hpp"
#include "server/start/advertised_addresses.hpp"
#include "server/start/plugins.hpp"
#include "server/start/security.hpp"
#include "server/table_workers/table_threads.hpp"
#include "sys/gated_file_system.hpp"

namespace raftcs::server {

// What the instances of state machines refer to. A direct read may keep it after the server's end.
struct InstanceHost {
  InstanceHost(Options given, Observer* observer)
      : options(std::move(given)),
        plugins(options, *fs, [observer](int level, const std::string& text) {
          if (observer != nullptr) observer->log(level, text);
        }) {}

  Options options;
  // All threads of the node inherit this sink from start().
  const std::shared_ptr<CheckSink> checks = std::make_shared<CheckSink>();
  const std::unique_ptr<sys::FileSystem> fs = sys::gate_writes(sys::posix_file_system(), checks);
  Plugins plugins;
};

class RealServer final : public Server {
 public:
  RealServer(const Options& options, Observer* observer)
      : host_(std::make_shared<InstanceHost>(options, observer)), observer_(observer) {}

  ~RealServer() override {
    begin_stop();
    join();
  }

  Status start(const std::vector<plugin::EmbeddedType>& types);
  void begin_stop() override {
    outbox_.post([](Handed& o) { o.stop = true; });
  }
  void join() override {
    std::lock_guard lock(join_mutex_);
    if (core_.joinable()) core_.join();
  }
  Info info() const override {
    std::lock_guard lock(info_mutex_);
    return info_;
  }
  std::shared_ptr<LocalQueries> local_queries() const override { return board_; }
  std::shared_ptr<LocalQueries> direct_reads() const override;
  void watch_tables(std::shared_ptr<ChangeReader> reader, const ChangeFilter& filter) override;
  void unwatch_tables(const ChangeReader* reader) override;
  bool is_deterministic(const std::string& service) override;
  void wake() override { outbox_.wake(); }
  Status reload() override;
  void admin(const std::string& verb, const std::string& args,
             std::function<void(AdminResult)> done) override {
    if (verb == "metrics") return metrics(std::move(done));
    if (!outbox_.call({verb, args, done})) done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  }

 private:
  void log(int level, const std::string& line) {
    if (observer_ != nullptr) observer_->log(level, line);
  }
  Status check_key_paths();
  void metrics(std::function<void(AdminResult)> done);
  Status start_monitor();
  Status bind_sockets();
  void tell_own(const net::Listener& own, const char* setting, std::string* told);
  void settle_addresses(const raft::BootImage& image);
  Status find_cluster();
  Status listen_for_leader();
  Status watch_calls(NodeEnvironment* environment, raft::BootImage* image);
  Status leap(int64_t wall_ms, raft::BootImage* image);
  void open_board();
  void start_lanes();
  void start_service_lanes();
  void run_core();
  Mono next_deadline() const;
  Facts collect_facts(Mono now);
  [[nodiscard]] bool turn(std::vector<net::ServerInput>* inputs);
  void hand_over(bool lane_is_busy);
  void log_peer_error(Mono now);
  void take_outbox(Mono now);
  void carry_out(NodeEffects&& effects);
  void end_core();
  void run_apply(std::vector<ApplyJob>* jobs);
  void trim_tables_while_busy();
  bool trim_tables_while_idle();
  bool apply_in_loop(std::vector<ApplyJob>* jobs, bool is_awaited);
  void divert_to_scan(std::vector<ApplyJob>* jobs);
  void post_apply(std::vector<ApplyJob>&& jobs, bool awaits_applied);
  void read_again(std::vector<std::pair<ServiceNum, QueryItem>>&& items, Mono now);

  const std::shared_ptr<InstanceHost> host_;
  Options& options_ = host_->options;
  const std::shared_ptr<CheckSink>& checks_ = host_->checks;
  const std::unique_ptr<sys::FileSystem>& fs_ = host_->fs;
  Plugins& plugins_ = host_->plugins;
  Security security_;  // [start() and reload()] as last loaded
  Observer* observer_;
  std::unique_ptr<NewPlugins> new_plugins_;  // null without a plugins directory
  std::unique_ptr<Monitor> monitor_;         // null if monitoring is disabled
  std::unique_ptr<net::ServerSockets> sockets_;
  Listening clients_, peers_;  // the requested listeners
  std::unique_ptr<storage::DataDir> dir_;
  std::unique_ptr<Node> node_;
  std::shared_ptr<QueryBoard> board_;
  bool has_readable_types_ = false;
  bool runs_services_ = true;  // false on a witness, which has only the log worker
  std::unique_ptr<LogLane> log_lane_;
  std::unique_ptr<ApplyWatch> apply_watch_;
  std::unique_ptr<ApplyLane> apply_lane_;
  std::unique_ptr<SnapshotLane> snapshot_lane_;
  std::unique_ptr<Worker<LogJob>> log_worker_;
  std::unique_ptr<Worker<ApplyJob>> apply_worker_;
  std::unique_ptr<Worker<ApplyJob>> scan_worker_;  // null without a plugins directory
  std::unique_ptr<Worker<SnapshotJob>> snapshot_worker_;
  std::atomic<bool> end_lanes_{false};
  std::atomic<bool> awaits_applied_{false};  // the node's latest NodeEffects::awaits_applied
  Mono report_at_;                           // [apply thread] when to report results
  Mono trim_at_;                             // [apply thread] the next step of trimming under load

  Outbox outbox_{options_.lane_bounds.result_bytes, [this] {
                   if (sockets_) sockets_->wake();
                 }};
  std::unique_ptr<ServiceThreads> service_threads_;
  std::unique_ptr<TableThreads> table_threads_;
  // Guards the node, the sockets and the fields below. The core holds it except while it sleeps.
  std::mutex turn_mutex_;
  std::map<uint64_t, std::function<void(AdminResult)>> admin_calls_;
  uint64_t admin_token_ = 0;
  bool finished_ = false;
  RecentMaximum iterations_;

  uint64_t foreign_frames_ = 0;  // the count at the last iteration; only the first are logged
  std::string peer_trouble_;     // the last peer connection error
  Repeats peer_troubles_;

  mutable std::mutex info_mutex_;
  Info info_;
  std::mutex join_mutex_;
  std::thread core_;
};

}  // namespace raftcs::server
