// server.cpp: the start of a node: its sockets, its directory, and the node itself.
#include "server/server.hpp"

#include <format>

#include "net/endpoint.hpp"
#include "server/core/admin_json.hpp"
#include "server/core/library_record.hpp"
#include "server/core/open_access.hpp"
#include "server/backup/import.hpp"
#include "server/members/sole_founder.hpp"
#include "server/monitor/prometheus.hpp"
#include "server/real_server.hpp"
#include "server/backup/index_jump.hpp"
#include "server/start/bootstrap.hpp"
#include "server/start/damage.hpp"
#include "server/start/join.hpp"
#include "server/start/start_check.hpp"
#include "storage/identity_file.hpp"
#include "storage/shared_mark.hpp"
#include "storage/stale_feeds_mark.hpp"
#include "sys/clock.hpp"
#include "sys/memory_limit.hpp"
#include "sys/descriptors.hpp"
#include "sys/signals.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kJoinPatienceNs = 20 * kNsPerSecond;
// A leader connects again within 200 ms. An attempt to a host that was down takes a second more.
constexpr DurationNs kListenOnLoopbackNs = 300 * kNsPerMs;
constexpr DurationNs kListenOnNetworkNs = 2 * kNsPerSecond;

// `asked`: where to listen, `setting`: what others are to be told, if anything.
Listening listening(const net::Listener& socket, const std::string& asked,
                    const std::string& setting) {
  const std::string port = net::split_endpoint(socket.told()).port;
  return {setting, "", net::endpoint_of(net::split_endpoint(asked).host, port), socket.told()};
}

std::set<std::string> readable_types(const std::vector<plugin::EmbeddedType>& types) {
  constexpr uint32_t kFlags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY;
  std::set<std::string> ids;
  for (const plugin::EmbeddedType& each : types)
    if (each.program.empty() && (each.type->flags & kFlags) == kFlags) ids.insert(each.type->id);
  return ids;
}

}  // namespace

Status RealServer::start_monitor() {
  if (options_.http_listen.empty()) return Status::ok();
  RCS_ASSIGN(monitor, Monitor::listen(options_, *fs_));
  monitor_ = std::move(monitor);
  log(RAFTCS_LOG_INFO, "metrics, health and status page: http://" + monitor_->address() + "/");
  return Status::ok();
}

// The system calls run on the caller's thread. Only the event loop may read the node, so that part
// runs in the completion of a trivial verb.
void RealServer::metrics(std::function<void(AdminResult)> done) {
  Surroundings around = measure_surroundings(*fs_, options_.data_dir);
  admin("member_status", "{}", [this, around, reply = std::move(done)](AdminResult result) mutable {
    if (!result.status.is_ok()) return reply(std::move(result));
    const Facts facts = collect_facts(sys::mono_now());
    around.is_live = is_live(Phase::running, facts, facts.at).good;
    around.is_ready = is_ready(Phase::running, facts, facts.at).good;
    reply({Status::ok(), text_of({{"text", prometheus_text(facts, around)}})});
  });
}

Status RealServer::check_key_paths() {
  // This fails if a path has stayed relative, and the working directory has changed.
  for (const std::string* path : {&options_.security.key, &options_.security.allow})
    if (!path->empty() && !path->starts_with('/')) RCS_TRY(fs_->exists(*path).status());
  return Status::ok();
}

Status RealServer::reload() {
  Status result = check_key_paths();
  if (result.is_ok()) result = reload_security(options_, &security_);
  if (!security_.warning.empty()) log(RAFTCS_LOG_WARNING, security_.warning);
  outbox_.post([&](Handed& o) {
    o.security = security_;
    o.reload = result;
  });
  return result;
}

Status RealServer::bind_sockets() {
  net::ServerSockets::Options o;
  o.client_listen = options_.client_listen;
  o.peer_listen = options_.peer_listen;
  o.frame_bytes_max = options_.frame_bytes_max;
  RCS_TRY(check_key_paths());
  RCS_ASSIGN(security, read_security(options_));
  if (!security.warning.empty()) log(RAFTCS_LOG_WARNING, security.warning);
  RCS_TRY(check_exposure(options_));
  RCS_TRY(check_secured_data(*fs_, options_));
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
  return Status::ok();
}

// What others are told, unless a setting says it.
void RealServer::tell_own(const net::Listener& own, const char* setting, std::string* told) {
  if (!told->empty()) return;
  *told = own.told();
  if (!own.remark().empty())
    log(RAFTCS_LOG_WARNING, own.remark() + ". Set " + setting + " to advertise another address");
}

// What bind_sockets() found is right for a new directory.
void RealServer::settle_addresses(const raft::BootImage& image) {
  std::vector<std::string> warnings;
  const Status kept = settle_whereabouts(*fs_, image, clients_, peers_, &options_, &warnings);
  if (!kept.is_ok())
    log(RAFTCS_LOG_WARNING,
        "cannot record this node's addresses for the next start: " + kept.text());
  for (const std::string& warning : warnings) log(RAFTCS_LOG_WARNING, warning);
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

// An empty directory may be the lost disk of a member that once was the only one.
Status RealServer::listen_for_leader() {
  if (!bootstraps_alone(options_)) return Status::ok();
  const std::string port = net::split_endpoint(options_.peer_listen).port;
  if (port == "0" || port == "*") return Status::ok();  // no member can know the address
  const Result<bool> has_data = storage::DataDir::is_initialised(*fs_, options_.data_dir);
  if (!has_data || *has_data) return Status::ok();  // opening it repairs or reports an error
  RCS_ASSIGN(is_loopback, net::would_listen_on_loopback(options_.peer_listen));
  const Mono until = sys::mono_now() + (is_loopback ? kListenOnLoopbackNs : kListenOnNetworkNs) +
                     2 * options_.heartbeat_ns;
  RCS_ASSIGN(cluster, founded_cluster(options_, Uuid()));
  std::vector<net::ServerInput> inputs;
  for (; sys::mono_now() < until; inputs.clear()) {
    sockets_->poll_peers(until, &inputs);
    for (const net::ServerInput& input : inputs) {
      const auto call = call_to_founder(input.frame, options_.id, cluster);
      if (!call) continue;
      options_.join_cluster = call->cluster;
      log(RAFTCS_LOG_WARNING,
          std::format("this node has no data, but member {0} of cluster {1} calls it as member "
                      "{2}. It joins that cluster instead of starting a new one. To give it the "
                      "data: raftcs member replace {2} {2}",
                      call->from.value, call->cluster.hex(), call->to.value));
      return Status::ok();
    }
  }
  return Status::ok();
}

Status RealServer::leap(int64_t wall_ms, raft::BootImage* image) {
  std::vector<std::string> notes;
  const Status leapt =
      leap_if_marked(*fs_, options_.data_dir, *dir_, *apply_watch_, wall_ms, image, &notes);
  apply_watch_->run_ends();
  for (const std::string& note : notes) log(RAFTCS_LOG_WARNING, note);
  if (leapt.code() != RAFTCS_ERR_PLUGIN_FAILED || !apply_watch_->stands()) return leapt;
  // Only a running node can be told to skip that call. It must not serve before the jump.
  apply_watch_->halt_until_restart(leapt);
  return Status::ok();
}

Status RealServer::start(const std::vector<plugin::EmbeddedType>& types) {
  const CheckScope scope(checks_.get());
  RCS_TRY(check_sizes(options_));
  RCS_TRY(start_monitor());
  runs_services_ = !is_witness(*fs_, options_);
  if (runs_services_) RCS_TRY(plugins_.load(types));
  RCS_TRY(bind_sockets());
  RCS_TRY(find_cluster());
  RCS_TRY(listen_for_leader());
  RCS_TRY(import_if_asked(*fs_, options_, plugins_.registry().apart(), sys::os_random(),
                          [this](const std::string& line) { log(RAFTCS_LOG_INFO, line); }));
  std::vector<std::string> notes;
  options_.has_directories = has_directories(*fs_, options_.data_dir);
  RCS_ASSIGN(dir, open_data_dir(*fs_, options_, sys::os_random(), &notes));
  dir_ = std::move(dir);
  for (const std::string& note : notes) log(RAFTCS_LOG_WARNING, note);
  RCS_ASSIGN(is_secured, record_secured(*fs_, options_));
  if (runs_services_) plugins_.keep_order();
  RCS_ASSIGN(image, boot_image(*dir_, options_));
  settle_addresses(image);
  NodeEnvironment environment;
  environment.random = &sys::os_random();
  environment.list_plugins = [this] { return plugins_.list(); };
  if (runs_services_ && !options_.plugins_dir.empty()) {
    new_plugins_ = std::make_unique<NewPlugins>(options_, environment.list_plugins);
    environment.list_new_plugins = [this] { return new_plugins_->list(); };
  }
  environment.unconnected_peers = [this] { return sockets_->unconnected_peers(); };
  environment.runs_apart = [this](const std::string& type) { return plugins_.run_apart(type); };
  environment.is_subscription = [this](const std::string& type, std::string_view command) {
    return plugins_.is_subscription(type, command);
  };
  environment.is_typed = [this](const std::string& type) { return plugins_.is_typed(type); };
  environment.capabilities_of = [this](const std::string& type) {
    return plugins_.capabilities_of(type);
  };
  if (dir_->healing() != nullptr) environment.healing = *dir_->healing();
  environment.is_secured = is_secured;
  RCS_ASSIGN(has_had_peers, storage::is_shared(*fs_, options_.data_dir));
  environment.has_had_peers = has_had_peers;
  if (runs_services_) environment.readable_types = readable_types(types);
  has_readable_types_ = !environment.readable_types.empty();
  environment.lost_end = told_lost_end(*dir_);
  environment.wall_ms = [] { return sys::wall_now_ns() / kNsPerMs; };
  environment.wall_offset_ns = sys::wall_offset_ns;
  environment.process_stats = sys::process_stats;
  environment.memory_limit_bytes = [] { return sys::memory_limit_bytes("raftcs-tables"); };
  environment.unsent_bytes = [this] { return sockets_->unread().bytes(); };
  environment.memory_usage = [] { return sys::memory_usage(); };
  environment.resident_usage = [] { return sys::resident_usage(); };
  environment.list_workers = [this] {
    return table_threads_ ? table_threads_->list_workers() : std::vector<WorkerProcess>();
  };
  environment.kill_worker = [this](int pid) { table_threads_->kill_worker(pid); };
  environment.free_address_space_bytes = sys::free_address_space_bytes;
  if (runs_services_) RCS_TRY(watch_calls(&environment, &image));
  RCS_ASSIGN(has_stale_feeds, storage::has_stale_feeds(*fs_, options_.data_dir));
  environment.has_stale_feeds = has_stale_feeds;
  RCS_ASSIGN(divergence, storage::read_divergence(*fs_, options_.data_dir));
  environment.divergence = divergence;
  RCS_ASSIGN(libraries, read_known_libraries(*fs_, options_.data_dir));
  options_.known_libraries = std::move(libraries);
  node_ = std::make_unique<Node>(options_, dir_->identity(), std::move(image), environment,
                                 sys::mono_now());
  node_->set_access(security_.allows);
  info_ = node_->info();
  info_.client_address = sockets_->client_address();
  info_.peer_address = sockets_->peer_address();
  RCS_TRY(checks_->status());
  open_board();
  const sys::BlockedSignals blocked;
  if (new_plugins_) new_plugins_->start();
  start_lanes();
  core_ = std::thread(inherit_checks([this] {
    prepare_thread("rcs-core");
    run_core();
  }));
  return Status::ok();
}

// A caller runs an iteration as a worker does: with signals blocked, because a handler that stops
// the server would wait for it, and without a way to leave it half done.
void RealServer::open_board() {
  const auto run_iteration = [this]() noexcept {
    if (sys::in_callback) return sockets_->wake();  // it may be inside an iteration
    const sys::BlockedSignals blocked;
    hand_over(false);
  };
  const auto session_of = [this](const Uuid& id) {
    const std::lock_guard lock(turn_mutex_);
    return node_->session_of(id);
  };
  board_ = std::make_shared<QueryBoard>(options_, QueryBoard::Host{run_iteration, session_of});
}

std::shared_ptr<LocalQueries> RealServer::direct_reads() const {
  if (!has_readable_types_) return nullptr;
  return {std::make_shared<std::pair<decltype(host_), decltype(board_)>>(host_, board_),
          board_.get()};
}

Status RealServer::watch_calls(NodeEnvironment* environment, raft::BootImage* image) {
  apply_watch_ = std::make_unique<ApplyWatch>(plugins_.registry(), *fs_, options_.data_dir,
                                              options_.storage_bounds.history_entries);
  if (const std::string end = apply_watch_->last_end(); !end.empty()) log(RAFTCS_LOG_WARNING, end);
  RCS_TRY(leap(environment->wall_ms(), image));
  apply_watch_->set_clock(sys::mono_now);
  environment->calls = apply_watch_.get();
  Index log_end = image->snapshot ? image->snapshot->index : Index();
  if (!image->entries.empty()) log_end = std::max(log_end, image->entries.back().index);
  environment->changed_code = plugins_.open_code_record(log_end);
  environment->last_skipped = apply_watch_->last_skipped();
  return Status::ok();
}

Result<std::unique_ptr<Server>> Server::start(const Options& options,
                                              const std::vector<plugin::EmbeddedType>& types,
                                              Observer* observer) {
  sys::occupy_closed_standard_streams();
  auto server = std::make_unique<RealServer>(options, observer);
  RCS_TRY(server->start(types));
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace raftcs::server
