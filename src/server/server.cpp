// server.cpp: the rim of a node: four threads, the sockets and the disk.
//
//   rcs-core   polls the sockets, feeds the node, carries out its effects; never waits for
//              anything else
//   rcs-log    LogLane        rcs-apply   ApplyLane        rcs-snap   SnapshotLane
//
// A witness runs no services, and has no more than the first two of these threads.
//
// A lane's results go into an outbox and wake the core. Shutdown: the node says `stopped`,
// the core flushes its frames and ends, then the lanes finish what they have and end.
#include "server/server.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <thread>

#include "net/endpoint.hpp"
#include "net/server_sockets.hpp"
#include "server/core/repeats.hpp"
#include "server/lanes/apart_lanes.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/log_lane.hpp"
#include "server/lanes/outbox.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "server/lanes/worker.hpp"
#include "server/monitor/monitor.hpp"
#include "server/node.hpp"
#include "server/recovery/leap.hpp"
#include "server/start/bootstrap.hpp"
#include "server/start/damage.hpp"
#include "server/start/join.hpp"
#include "server/start/plugins.hpp"
#include "server/start/security.hpp"
#include "server/start/start_check.hpp"
#include "server/start/whereabouts.hpp"
#include "storage/identity_file.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kJoinPatienceNs = 20 * kNsPerSecond;
constexpr int kWorkerRetryMs = 500;            // a full disk, a missing plugin
constexpr int kApartRetryMs = 2000;            // each try starts a process
constexpr DurationNs kTellNs = 50 * kNsPerMs;  // results of state machines are told so often

// `asked`: where to listen, `setting`: what others are to be told, if anything.
Listening listening(const net::Listener& socket, const std::string& asked,
                    const std::string& setting) {
  const std::string port = net::split_endpoint(socket.told()).port;
  return {setting, "", net::endpoint_of(net::split_endpoint(asked).host, port), socket.told()};
}

class RealServer final : public Server {
 public:
  RealServer(const Options& options, Observer* observer)
      : options_(options),
        observer_(observer),
        fs_(sys::posix_file_system()),
        plugins_(options_, *fs_, [this](int level, const std::string& text) { log(level, text); }) {
  }

  ~RealServer() override {
    begin_stop();
    join();
  }

  Status start(const std::vector<const raftcs_sm_type_t*>& types);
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
  Status reload() override {
    RCS_ASSIGN(security, read_security(options_));
    warn_of(security);
    outbox_.post([&](Handed& o) { o.security = std::move(security); });
    return Status::ok();
  }
  void admin(const std::string& verb, const std::string& args,
             std::function<void(AdminResult)> done) override {
    if (!outbox_.call({verb, args, done})) done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  }

 private:
  void log(int level, const std::string& line) {
    if (observer_ != nullptr) observer_->log(level, line);
  }
  void warn_of(const Security& security) {
    for (const std::string& doubt : security.doubts) log(RAFTCS_LOG_WARNING, doubt);
  }
  Status start_monitor();
  Status bind_sockets();
  void tell_openness();
  void tell_own(const net::Listener& own, const char* setting, std::string* told);
  void settle_addresses(const raft::BootImage& image);
  Status find_cluster();
  Status watch_calls(NodeEnvironment* environment, raft::BootImage* image);
  Status leap(int64_t wall_ms, raft::BootImage* image);
  void start_lanes();
  void start_service_lanes();
  void run_core();
  void tell_peer_trouble(Mono now);
  void take_outbox(Mono now);
  void carry_out(NodeEffects&& effects);
  void end_core();
  void run_apply(std::vector<ApplyJob>* jobs);
  void post_apply(std::vector<ApplyJob>&& jobs, bool awaits_applied);
  void read_again(std::vector<std::pair<ServiceNum, QueryItem>>&& items, Mono now);

  Options options_;
  Security security_;  // at the start
  Observer* observer_;
  std::unique_ptr<sys::FileSystem> fs_;
  Plugins plugins_;
  std::unique_ptr<Monitor> monitor_;  // null: none is wished for
  std::unique_ptr<net::ServerSockets> sockets_;
  Listening clients_, peers_;  // as it is asked for
  std::unique_ptr<storage::DataDir> dir_;
  std::unique_ptr<Node> node_;
  bool runs_services_ = true;  // a witness does not: what is of the other lanes is null
  std::unique_ptr<LogLane> log_lane_;
  std::unique_ptr<ApplyWatch> apply_watch_;
  std::unique_ptr<ApplyLane> apply_lane_;
  std::unique_ptr<SnapshotLane> snapshot_lane_;
  std::unique_ptr<Worker<LogJob>> log_worker_;
  std::unique_ptr<Worker<ApplyJob>> apply_worker_;
  std::unique_ptr<Worker<SnapshotJob>> snapshot_worker_;
  std::atomic<bool> end_lanes_{false};
  std::atomic<bool> awaits_applied_{false};  // as the node said last
  Mono tell_at_;  // apply lane

  Outbox outbox_{options_.lane_bounds.result_bytes, [this] {
                   if (sockets_) sockets_->wake();
                 }};
  std::unique_ptr<ApartLanes> aparts_;
  std::map<uint64_t, std::function<void(AdminResult)>> admin_calls_;
  uint64_t admin_token_ = 0;
  bool finished_ = false;

  uint64_t foreign_frames_ = 0;  // told of in the log
  std::string peer_trouble_;     // likewise
  Repeats peer_troubles_;

  mutable std::mutex info_mutex_;
  Info info_;
  std::mutex join_mutex_;
  std::thread core_;
};

Status RealServer::start_monitor() {
  if (options_.http_listen.empty()) return Status::ok();
  RCS_ASSIGN(monitor, Monitor::listen(options_, *fs_));
  monitor_ = std::move(monitor);
  log(RAFTCS_LOG_INFO, "metrics, health and a page: http://" + monitor_->address() + "/");
  return Status::ok();
}

Status RealServer::bind_sockets() {
  net::ServerSockets::Options o;
  o.client_listen = options_.client_listen;
  o.peer_listen = options_.peer_listen;
  o.frame_bytes_max = options_.frame_bytes_max;
  RCS_ASSIGN(security, read_security(options_));
  warn_of(security);
  security_ = std::move(security);
  o.keys = security_.keys;
  o.to_peers = security_.to_peers;
  RCS_ASSIGN(sockets, net::ServerSockets::bind(o));
  sockets_ = std::move(sockets);
  clients_ = listening(sockets_->clients(), o.client_listen, options_.client_advertise);
  peers_ = listening(sockets_->peers(), o.peer_listen, options_.peer_advertise);
  for (const ClusterMember& m : options_.cluster) {  // what the others tell about this one
    if (m.id != options_.id) continue;
    clients_.listed = m.client_address;
    peers_.listed = m.peer_address;
    if (options_.client_advertise.empty()) options_.client_advertise = m.client_address;
    if (options_.peer_advertise.empty()) options_.peer_advertise = m.peer_address;
  }
  tell_own(sockets_->clients(), "server.client_advertise", &options_.client_advertise);
  tell_own(sockets_->peers(), "server.peer_advertise", &options_.peer_advertise);
  if (!security_.keys) tell_openness();
  return Status::ok();
}

void RealServer::tell_openness() {
  std::string open;
  for (const net::Listener* each : {&sockets_->clients(), &sockets_->peers()})
    if (!each->is_local()) open += (open.empty() ? "" : " or ") + each->told();
  if (!open.empty())
    log(RAFTCS_LOG_WARNING, "nobody is asked for a key: whoever reaches " + open +
                                " may read and write everything and remove members. "
                                "security.key ends that");
}

// What others are told, unless a setting says it.
void RealServer::tell_own(const net::Listener& own, const char* setting, std::string* told) {
  if (!told->empty()) return;
  *told = own.told();
  if (!own.remark().empty())
    log(RAFTCS_LOG_WARNING, own.remark() + ". " + setting + " tells them another address");
}

// What bind_sockets() found is right for a new directory.
void RealServer::settle_addresses(const raft::BootImage& image) {
  const Status kept = settle_whereabouts(*fs_, image, clients_, peers_, &options_);
  if (!kept.is_ok())
    log(RAFTCS_LOG_WARNING, "the next start will not know where this one was: " + kept.text());
  const Place listed{peers_.listed, clients_.listed};
  const Place told{options_.peer_advertise, options_.client_advertise};
  const bool is_set = !peers_.setting.empty() || !clients_.setting.empty();
  if (!listed.peer_address.empty() && listed != told && !is_set)
    log(RAFTCS_LOG_INFO, "others are told that this node is at " + told.peer_address +
                             ", and clients at " + told.client_address +
                             ": server.cluster has it elsewhere");
}

// Only a new directory has to ask, and one whose identity is damaged.
Status RealServer::find_cluster() {
  if (options_.join.empty()) return Status::ok();
  auto identity = storage::read_identity(*fs_, options_.data_dir);
  if (identity || identity.status().code() == RAFTCS_ERR_VERSION_MISMATCH) return Status::ok();
  log(RAFTCS_LOG_INFO, "asking for the cluster to join");
  RCS_ASSIGN(cluster, ask_cluster_id(options_.join, security_.to_peers, kJoinPatienceNs));
  options_.join_cluster = cluster;
  return Status::ok();
}

Status RealServer::leap(int64_t wall_ms, raft::BootImage* image) {
  std::vector<std::string> notes;
  const Status leapt =
      leap_if_marked(*fs_, options_.data_dir, *dir_, *apply_watch_, wall_ms, image, &notes);
  apply_watch_->run_ends();
  for (const std::string& note : notes) log(RAFTCS_LOG_WARNING, note);
  // The node will stand there too, and only one that runs can be told to go past that call.
  if (leapt.code() == RAFTCS_ERR_PLUGIN_FAILED && apply_watch_->stands()) return Status::ok();
  return leapt;
}

Status RealServer::start(const std::vector<const raftcs_sm_type_t*>& types) {
  RCS_TRY(check_sizes(options_));
  RCS_TRY(start_monitor());
  runs_services_ = !is_witness(*fs_, options_);
  if (runs_services_) RCS_TRY(plugins_.load(types));
  RCS_TRY(bind_sockets());
  RCS_TRY(find_cluster());
  std::vector<std::string> notes;
  RCS_ASSIGN(dir, open_data_dir(*fs_, options_, sys::os_random(), &notes));
  dir_ = std::move(dir);
  for (const std::string& note : notes) log(RAFTCS_LOG_WARNING, note);
  if (runs_services_) plugins_.keep_order();
  RCS_ASSIGN(image, boot_image(*dir_, options_));
  settle_addresses(image);
  NodeEnvironment environment;
  environment.random = &sys::os_random();
  environment.list_plugins = [this] { return plugins_.list(); };
  environment.unconnected_peers = [this] { return sockets_->unconnected_peers(); };
  environment.runs_apart = [this](const std::string& type) { return plugins_.run_apart(type); };
  if (dir_->healing() != nullptr) environment.healing = *dir_->healing();
  environment.lost_end = told_lost_end(*dir_);
  environment.wall_ms = [] { return sys::wall_now_ns() / kNsPerMs; };
  if (runs_services_) RCS_TRY(watch_calls(&environment, &image));
  node_ = std::make_unique<Node>(options_, dir_->identity(), std::move(image), environment,
                                 sys::mono_now());
  node_->set_access(security_.allows);
  info_ = node_->info();
  info_.client_address = sockets_->client_address();
  info_.peer_address = sockets_->peer_address();
  start_lanes();
  core_ = std::thread([this] {
    prepare_thread("rcs-core");
    run_core();
  });
  return Status::ok();
}

Status RealServer::watch_calls(NodeEnvironment* environment, raft::BootImage* image) {
  apply_watch_ = std::make_unique<ApplyWatch>(plugins_.registry(), *fs_, options_.data_dir,
                                              options_.storage_bounds.history_entries);
  if (const std::string end = apply_watch_->last_end(); !end.empty()) log(RAFTCS_LOG_WARNING, end);
  RCS_TRY(leap(environment->wall_ms(), image));
  apply_watch_->set_clock(sys::mono_now);
  environment->calls = apply_watch_.get();
  environment->last_skipped = apply_watch_->last_skipped();
  return Status::ok();
}

void RealServer::start_service_lanes() {
  const rsm::Limits
      limits;  // replicated: never of one node's settings (limits.sessions is admission)
  apply_lane_ = std::make_unique<ApplyLane>(*dir_, *apply_watch_, limits, options_.lane_bounds);
  apply_lane_->set_pace([this] { return end_lanes_ || sys::mono_now() >= tell_at_; },
                        [this] { return end_lanes_.load(); });
  snapshot_lane_ = std::make_unique<SnapshotLane>(*dir_, *fs_, options_.data_dir);
  aparts_ = std::make_unique<ApartLanes>(ApartLanes::Around{
      options_, *dir_, *fs_, plugins_, outbox_, end_lanes_, kApartRetryMs, kTellNs});
  apply_worker_ = std::make_unique<Worker<ApplyJob>>(
      "rcs-apply", kWorkerRetryMs, false, [this](std::vector<ApplyJob>* jobs) { run_apply(jobs); },
      [this] {
        outbox_.tell_applied();
        return false;
      });
  snapshot_worker_ = std::make_unique<Worker<SnapshotJob>>(
      "rcs-snap", kWorkerRetryMs, false, [this](std::vector<SnapshotJob>* jobs) {
        for (SnapshotJob& job : *jobs) {
          const Mono begun = sys::mono_now();
          SnapshotDone done = snapshot_lane_->run(job, [this] { return end_lanes_.load(); });
          if (auto* written = std::get_if<SnapshotWritten>(&done))
            written->took_ns = sys::mono_now() - begun;
          outbox_.post([&](Handed& o) { o.snapshot.push_back(std::move(done)); });
        }
        jobs->clear();
      });
}

void RealServer::start_lanes() {
  if (runs_services_) start_service_lanes();
  log_lane_ = std::make_unique<LogLane>(*dir_, options_.lane_bounds);
  log_lane_->set_clock(sys::mono_now);
  auto run_log = [this](std::vector<LogJob>* jobs) {
    const Mono begun = sys::mono_now();
    std::vector<LogDone> done = log_lane_->run(jobs);
    if (!done.empty() && done.back().write_seq != 0 && done.back().status.is_ok())
      done.back().took_ns = sys::mono_now() - begun;
    bool final = !done.empty() && !done.back().status.is_ok() &&
                 done.back().status.code() != RAFTCS_ERR_NO_SPACE;
    if (final) jobs->clear();  // nothing more reaches the disk (PS-02)
    outbox_.post(
        [&](Handed& o) { std::move(done.begin(), done.end(), std::back_inserter(o.log)); });
  };
  // With the disk full a vote behind the refused entries does not wait for the next try.
  log_worker_ = std::make_unique<Worker<LogJob>>("rcs-log", kWorkerRetryMs, true, run_log,
                                                 [this] { return dir_->prepare_ahead(); });
}

// Many results leave in parts, and none is made before the core has taken those before it.
void RealServer::run_apply(std::vector<ApplyJob>* jobs) {
  const bool from_files = !options_.plugins_dir.empty();
  if (from_files && ApplyLane::wants_plugins(*jobs)) plugins_.find_new();
  bool halted = false;
  while (!jobs->empty() && !halted && outbox_.wait_for_room()) {
    const bool only_entries = ApplyLane::only_entries(*jobs);
    ApplyDone done;
    const Mono begun = sys::mono_now();
    tell_at_ = begun + kTellNs;
    apply_lane_->run(jobs, &done);
    if (from_files && !done.halted.is_ok() && plugins_.find_new()) apply_lane_->run(jobs, &done);
    halted = !done.halted.is_ok();
    done.took_ns = sys::mono_now() - begun;
    outbox_.leave([&](Handed& o) {
      o.result_bytes += done.result_bytes;
      o.apply.push_back(std::move(done));
    });
    // After the results are there: post_apply() looks for them after it has set the flag.
    if (awaits_applied_ || !only_entries || halted) sockets_->wake();
  }
}

// Mostly nobody waits for what a follower has applied: to wake the core for it costs as much as a
// message.
void RealServer::post_apply(std::vector<ApplyJob>&& jobs, bool awaits_applied) {
  const bool awaited_before = awaits_applied_.exchange(awaits_applied);
  apply_worker_->post(std::move(jobs));
  if (awaits_applied && !awaited_before) outbox_.tell_applied();
}

void RealServer::read_again(std::vector<std::pair<ServiceNum, QueryItem>>&& items, Mono now) {
  for (auto& [service, item] : items) {
    if (aparts_->post_query(service, item)) continue;
    std::vector<QueryDone> done(1);
    done[0].item = std::move(item);
    done[0].result.status = {RAFTCS_ERR_NOT_FOUND, "the service was dropped"};
    node_->read_beside(std::move(done), now);
  }
}

void RealServer::run_core() {
  std::vector<net::ServerInput> inputs;
  while (!finished_) {
    inputs.clear();
    const Mono deadline = node_->next_deadline();
    sockets_->poll(monitor_ ? std::min(deadline, monitor_->next()) : deadline, &inputs);
    Mono now = sys::mono_now();
    node_->read_clock(sys::boot_now());
    take_outbox(now);
    if (foreign_frames_ == 0 && sockets_->foreign_frames() != 0)
      log(RAFTCS_LOG_WARNING,
          "a connection with an identity of its own or with messages of several parts was ignored");
    foreign_frames_ = sockets_->foreign_frames();
    tell_peer_trouble(now);
    for (const net::RefusedKey& each : sockets_->take_refused_keys()) node_->key_refused(each, now);
    node_->listening(sockets_->listening());
    for (NodeId peer : sockets_->take_ended_peers()) node_->peer_connection_ended(peer, now);
    for (net::ConnId conn : sockets_->take_moving_clients()) node_->client_moves(conn, now);
    for (net::ServerInput& input : inputs) {
      if (input.from_peer)
        node_->peer_frame(input.frame, now);
      else
        node_->client_frame(input.conn, input.frame, now, input.key);
    }
    if (now >= node_->next_deadline()) node_->tick(now);
    carry_out(node_->take_effects(now));
    if (monitor_ && now >= monitor_->next()) monitor_->publish(node_->facts(now));
  }
  end_core();
}

// One member may have several in turn, for as long as it is not mended.
void RealServer::tell_peer_trouble(Mono now) {
  if (sockets_->peer_trouble() == peer_trouble_) return;
  peer_trouble_ = sockets_->peer_trouble();
  if (peer_trouble_.empty()) return;
  const std::string line =
      peer_troubles_.tell(peer_trouble_, peer_trouble_ + "; it is tried again", now);
  if (!line.empty()) log(RAFTCS_LOG_WARNING, line);
}

void RealServer::take_outbox(Mono now) {
  Handed box = outbox_.take();
  for (const LogDone& done : box.log) node_->log_done(done, now);
  for (ApplyDone& done : box.apply) node_->apply_done(std::move(done), now);
  for (auto& [service, done] : box.apart) {
    const bool is_last = done.epoch == 0;
    node_->apart_done(service, std::move(done), now);
    aparts_->told(service, is_last);
  }
  read_again(std::move(box.read_again), now);
  if (aparts_) aparts_->sweep();
  if (!box.read_beside.empty()) node_->read_beside(std::move(box.read_beside), now);
  for (SnapshotDone& done : box.snapshot) node_->snapshot_done(std::move(done), now);
  for (AdminCall& call : box.admin) {
    admin_calls_[++admin_token_] = std::move(call.done);
    node_->admin(admin_token_, call.verb, call.args, now);
  }
  if (box.security) {
    sockets_->set_keys(box.security->keys, box.security->to_peers);
    node_->set_access(box.security->allows);
    log(RAFTCS_LOG_INFO, "keys were read again");
  }
  if (box.stop) node_->begin_stop(now);
}

// Peers first: their way is the longest, over two networks and a disk, and a majority needs one of
// them. What must not leave before a write is not among these frames (Outgoing::after_write).
void RealServer::carry_out(NodeEffects&& e) {
  for (const auto& p : e.peer_addresses) sockets_->set_peer(p.peer, p.address);
  for (const auto& f : e.peer_frames)
    sockets_->send_peer(f.peer, f.frame);  // lossy; raft sends again
  log_worker_->post(std::move(e.log));
  if (runs_services_) {
    post_apply(std::move(e.apply), e.awaits_applied);
    snapshot_worker_->post(std::move(e.snapshot));
    aparts_->post(std::move(e.apart));
    for (const ServiceNum service : e.apart_ended) aparts_->end(service);
  }
  for (const auto& f : e.client_frames)
    if (!sockets_->send_client(f.conn, f.frame)) node_->client_gone(f.conn);
  for (auto& reply : e.local_replies) {
    auto it = admin_calls_.find(reply.token);
    if (it == admin_calls_.end()) continue;
    it->second(std::move(reply.result));
    admin_calls_.erase(it);
  }
  for (const auto& line : e.lines) log(line.level, line.text);
  if (observer_ != nullptr)
    for (const auto& state : e.states) observer_->state_changed(state);
  Info now_info = node_->info();
  {
    std::lock_guard lock(info_mutex_);
    now_info.client_address = std::move(info_.client_address);
    now_info.peer_address = std::move(info_.peer_address);
    info_ = std::move(now_info);
  }
  if (e.stopped) finished_ = true;
}

void RealServer::end_core() {
  if (monitor_) monitor_->stopped();
  sockets_->close();
  end_lanes_ = true;
  outbox_.end_lanes();
  log_worker_->stop();
  if (runs_services_) {
    apply_worker_->stop();
    snapshot_worker_->stop();
    aparts_->stop();
  }
  for (AdminCall& call : outbox_.end())
    call.done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  for (auto& [token, done] : admin_calls_) done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  admin_calls_.clear();
  {
    std::lock_guard lock(info_mutex_);
    info_.running = false;
    info_.leads = false;
  }
  if (observer_ != nullptr) observer_->stopped();
}

}  // namespace

Result<std::unique_ptr<Server>> Server::start(const Options& options,
                                              const std::vector<const raftcs_sm_type_t*>& types,
                                              Observer* observer) {
  auto server = std::make_unique<RealServer>(options, observer);
  RCS_TRY(server->start(types));
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace raftcs::server
