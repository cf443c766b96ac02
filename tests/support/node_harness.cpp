// node_harness.cpp: see node_harness.hpp.
#include "support/node_harness.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "plugin/library.hpp"
#include "server/backup/index_jump.hpp"
#include "wire/codec.hpp"

namespace raftcs::test {
namespace {

constexpr DurationNs kPeerDelayNs = kMs;
constexpr DurationNs kLaneRetryNs = 50 * kMs;

// A test that cannot even be set up ends here, with the reason.
void give_up(const std::string& why) {
  std::fprintf(stderr, "node harness: %s\n", why.c_str());
  std::abort();
}

std::string client_address(uint64_t id) { return "tcp://10.0.0." + std::to_string(id) + ":7001"; }
std::string peer_address(uint64_t id) { return "tcp://10.0.0." + std::to_string(id) + ":7101"; }

class MoreTypes final : public sim::LedgerTypes {
 public:
  MoreTypes(const NodeHarness::Types& more, const std::string& version)
      : more_(more), version_(version) {}
  const raftcs_sm_type_t* find(const std::string& id) override {
    for (const raftcs_sm_type_t* type : more_)
      if (id == type->id) return type;
    return LedgerTypes::find(id);
  }
  rsm::TypeOrigin origin(const std::string& id) override {
    rsm::TypeOrigin origin = LedgerTypes::origin(id);
    return {"types.so", version_, origin.mark};
  }

 private:
  const NodeHarness::Types& more_;
  const std::string& version_;
};

}  // namespace

NodeHarness::NodeHarness(uint64_t count, const Adjust& adjust, Types types)
    : more_types_(std::move(types)) {
  std::vector<server::ClusterMember> members;
  for (uint64_t i = 1; i <= count; ++i)
    members.push_back({NodeId(i), peer_address(i), client_address(i)});
  for (uint64_t i = 1; i <= count; ++i) {
    auto m = std::make_unique<Machine>();
    m->options.id = NodeId(i);
    m->options.data_dir = "/data";
    m->options.cluster = members;
    m->options.client_advertise = client_address(i);
    m->options.peer_advertise = peer_address(i);
    m->options.segment_bytes = 1 << 20;
    m->options.disk_reserve_bytes = 0;
    if (adjust) adjust(m->options);
    m->random = std::make_unique<SeededRandom>(i);
    machines_.push_back(std::move(m));
  }
  for (uint64_t i = 1; i <= count; ++i) start(i);
}

NodeHarness::~NodeHarness() {
  for (uint64_t i = 1; i <= size(); ++i) kill(i);
}

void NodeHarness::start(uint64_t id) {
  Machine& m = at(id);
  m.begin();
  const CheckScope scope(m.checks.get());
  std::vector<std::string> notes;
  auto dir = server::open_data_dir(*m.files, m.options, *m.random, &notes);
  if (!dir) return give_up(dir.status().text());
  m.lines.insert(m.lines.end(), notes.begin(), notes.end());
  m.dir = std::move(*dir);
  auto image = server::boot_image(*m.dir, m.options);
  if (!image) return give_up(image.status().text());
  m.begin_lanes(std::make_unique<MoreTypes>(more_types_, plugins[id]), {});
  server::NodeEnvironment environment;
  environment.wall_ms = [this, id = m.options.id.value] {
    const auto ahead = wall_ahead_ms.find(id);
    return now_.ns / kNsPerMs + (ahead == wall_ahead_ms.end() ? 0 : ahead->second);
  };
  notes.clear();
  const Status leapt = server::leap_if_marked(*m.files, m.options.data_dir, *m.dir, *m.watch,
                                              environment.wall_ms(), &*image, &notes);
  m.has_failed_jump = leapt.code() == RAFTCS_ERR_PLUGIN_FAILED && m.watch->stands();
  if (m.has_failed_jump)
    m.watch->halt_until_restart(leapt);  // as RealServer::leap does
  else if (!leapt.is_ok())
    return give_up(leapt.text());
  m.lines.insert(m.lines.end(), notes.begin(), notes.end());
  environment.list_plugins = [this, id] {
    server::PluginFile file{"", "types", plugins[id], {sim::kLedgerType}, ""};
    for (const raftcs_sm_type_t* type : more_types_) file.types.emplace_back(type->id);
    return std::vector<server::PluginFile>{file};
  };
  environment.runs_apart = [](const std::string& type) {
    return type.find("apart") != std::string::npos;
  };
  if (declares_libraries) {
    environment.capabilities_of = [this, id](const std::string&) {
      const bool has_library = plugin::names_library(plugins[id]);
      return rsm::ServiceCapabilities{has_library ? rsm::ServiceCapabilities::kEngine : 0u};
    };
  }
  environment.memory_limit_bytes = [this, id]() -> std::optional<uint64_t> {
    const auto limit = memory_limits.find(id);
    return limit == memory_limits.end() ? std::nullopt : std::optional(limit->second);
  };
  environment.resident_usage = [this, id]() -> std::optional<sys::MemoryUsage> {
    const auto usage = memory_usages.find(id);
    return usage == memory_usages.end() ? std::nullopt : std::optional(usage->second);
  };
  m.apply_lane->set_memory_meter(
      [measure = environment.resident_usage] { return server::FreeMemory{.resident = measure()}; });
  environment.calls = calls;
  if (adjust_environment) adjust_environment(environment);
  m.begin_node(std::move(*image), std::move(environment), now_);
  m.node->set_invariant_checks(true);
  m.log_retry_at = now_;
  m.stopped = false;
}

void NodeHarness::kill(uint64_t id) {
  Machine& m = at(id);
  m.end();
  m.disk.restart_process();
  m.routes.clear();
  std::erase_if(wire_, [&](const PeerFrame& f) { return f.to == id; });
}

void NodeHarness::wipe(uint64_t id) { at(id).disk.wipe(); }

uint64_t NodeHarness::start_joiner(bool witness) {
  const uint64_t id = size() + 1;
  auto m = std::make_unique<Machine>();
  m->options = at(1).options;
  m->options.id = NodeId(id);
  m->options.cluster.clear();
  m->options.witness = witness;
  m->options.join = {client_address(1)};
  m->options.join_cluster = at(1).dir->identity().cluster;
  m->options.client_advertise = client_address(id);
  m->options.peer_advertise = peer_address(id);
  m->random = std::make_unique<SeededRandom>(id);
  machines_.push_back(std::move(m));
  start(id);
  return id;
}

uint64_t NodeHarness::start_copy(uint64_t id) {
  const uint64_t number = size() + 1;
  auto m = std::make_unique<Machine>();
  m->options = at(id).options;
  m->options.client_advertise = client_address(number);
  m->options.peer_advertise = peer_address(number);
  m->disk.put_back(at(id).disk);
  m->random = std::make_unique<SeededRandom>(number);
  machines_.push_back(std::move(m));
  start(number);
  return number;
}

void NodeHarness::move_all(uint64_t n) {
  std::vector<server::ClusterMember> there;
  for (uint64_t id = 1; id <= size(); ++id)
    there.push_back({NodeId(id), peer_address(100 * n + id), client_address(100 * n + id)});
  for (uint64_t id = 1; id <= size(); ++id) {
    server::Options& options = at(id).options;
    options.cluster = there;
    options.other_place = {options.peer_advertise, there[id - 1].client_address};
    options.left_clients.push_back(options.client_advertise);
    options.peer_advertise = there[id - 1].peer_address;
    options.client_advertise = there[id - 1].client_address;
  }
}

void NodeHarness::install(uint64_t id, uint32_t version) {
  at(id).plugin = version;
  if (up(id)) at(id).types->install(version);
}

void NodeHarness::isolate(uint64_t id, bool on) { at(id).isolated = on; }
void NodeHarness::hold_log(uint64_t id, bool on) { at(id).hold_log = on; }
void NodeHarness::hold_apply(uint64_t id, bool on) { at(id).hold_apply = on; }

uint64_t NodeHarness::listener(const std::string& peer_address) const {
  for (uint64_t number = 1; number <= size(); ++number)
    if (machines_[number - 1]->options.peer_advertise == peer_address) return number;
  return 0;
}

void NodeHarness::take_effects(uint64_t id) {
  Machine& m = at(id);
  server::NodeEffects e = m.node->take_effects(now_);
  m.take_jobs(&e);
  m.awaits_applied = e.awaits_applied;
  for (const auto& p : e.peer_addresses) m.routes[p.peer] = p.address;
  m.peer_frames += e.peer_frames.size();
  for (auto& f : e.peer_frames) {
    m.peer_bytes += f.frame.size();
    const uint64_t to = listener(m.routes[f.peer]);
    if (to == 0 || m.isolated || at(to).isolated) continue;
    if (loses && loses(id, f.frame.view())) continue;
    Mono& sent = at(to).link_busy_until;
    sent = std::max(sent, now_);
    if (const uint64_t rate = at(to).link_bytes_per_second)
      sent = sent + static_cast<DurationNs>(f.frame.size() * kNsPerSecond / rate);
    const Mono arrives = sent + (kPeerDelayNs + m.distance_ns + at(to).distance_ns);
    auto place = wire_.end();
    while (place != wire_.begin() && (place - 1)->at > arrives) --place;
    wire_.insert(place, {arrives, id, to, std::move(f.frame)});
  }
  for (const auto& f : e.client_frames) {
    wire::DecodeError error;
    if (!wire::decode_server_frame(f.frame, {}, &inboxes_[f.conn], &error))
      give_up("a node sent a client a frame that cannot be read: " + error.text);
  }
  for (auto& line : e.lines) m.lines.push_back(std::move(line.text));
  for (auto& reply : e.local_replies) m.admin_replies[reply.token] = std::move(reply.result);
  m.stopped = m.stopped || e.stopped;
}

bool NodeHarness::run_lanes(Machine& m) {
  bool worked = false;
  if (m.log_takes > 0 && !m.log_jobs.empty() && !std::exchange(m.log_works, true))
    m.log_retry_at = now_ + m.log_takes;
  if (!m.hold_log && !m.log_jobs.empty() && now_ >= m.log_retry_at) {
    worked = true;
    m.log_works = false;
    for (server::LogDone& done : m.log_lane->run(&m.log_jobs)) {
      if (done.write_seq != 0 && done.status.is_ok()) done.took_ns = m.log_takes;
      if (!done.status.is_ok()) m.log_retry_at = now_ + kLaneRetryNs;
      m.node->log_done(done, now_);
    }
  }
  if (!m.hold_apply && !m.apply_jobs.empty() && now_ >= m.apply_retry_at) {
    worked = true;
    server::ApplyDone done;
    if (auto quick = m.stopped ? std::nullopt : m.apply_in_loop(m.awaits_applied))
      done = std::move(*quick);
    else
      m.apply_lane->run(&m.apply_jobs, &done);
    if (done.halted.code() == RAFTCS_ERR_PLUGIN_LOAD || done.awaits_memory || m.has_failed_jump)
      m.apply_retry_at = now_ + kLaneRetryNs;
    else if (!done.halted.is_ok())
      give_up("applying halted: " + done.halted.text());
    done.took_ns = m.aparts.empty() ? m.run_ns : 0;
    m.node->apply_done(std::move(done), now_);
  }
  worked = run_aparts(m) || worked;
  while (!m.snapshot_jobs.empty()) {
    m.snapshot_job_ends_at = std::min(m.snapshot_job_ends_at, now_ + m.snapshot_job_ns);
    if (now_ < m.snapshot_job_ends_at) break;
    m.snapshot_job_ends_at = Mono::never();
    worked = true;
    server::SnapshotJob job = std::move(m.snapshot_jobs.front());
    m.snapshot_jobs.pop_front();
    server::SnapshotDone done = m.snapshot_lane->run(job, [] { return false; });
    if (auto* written = std::get_if<server::SnapshotWritten>(&done)) written->took_ns = m.save_ns;
    m.node->snapshot_done(std::move(done), now_);
  }
  return worked;
}

bool NodeHarness::run_aparts(Machine& m) {
  at_work = m.options.id.value;
  for (auto& [service, apart] : m.aparts) {
    if (!apart.checkpoints.empty()) {
      for (const server::WriteCheckpoint& job : std::exchange(apart.checkpoints, {})) {
        server::CheckpointWritten written = job.run();
        written.took_ns = m.save_ns;
        m.node->checkpoint_done(std::move(written), now_);
      }
      return true;
    }
    if (apart.jobs.empty() || now_ < apart.retry_at || (m.hold_dry_runs && !service)) continue;
    server::ServiceDone done;
    const Index before = apart.lane->machine().applied();
    const auto has_applied = [&, lane = apart.lane.get()] {
      return m.apart_takes > 0 && lane->machine().applied() > before;
    };
    apart.lane->set_pace(has_applied);
    apart.lane->run(&apart.jobs, &done);
    apart.lane->set_pace(nullptr);
    if (has_applied()) apart.retry_at = now_ + m.apart_takes;
    done.took_ns = done.checkpoint ? 0 : m.run_ns;
    m.node->service_done(service, std::move(done), now_);
    return true;  // what it brings about may end lanes
  }
  return false;
}

bool NodeHarness::drive(uint64_t id) {
  Machine& m = at(id);
  if (!m.node) return false;
  const CheckScope scope(m.checks.get());
  bool worked = false;
  if (now_ >= m.node->next_deadline()) m.node->tick(now_);
  take_effects(id);
  while (run_lanes(m)) {
    worked = true;
    if (after_lanes) after_lanes(id);
    take_effects(id);
  }
  return worked;
}

void NodeHarness::settle() {
  for (uint64_t id = 1; id <= size(); ++id) drive(id);
}

void NodeHarness::deliver_due() {
  while (!wire_.empty() && wire_.front().at <= now_) {
    PeerFrame f = std::move(wire_.front());
    wire_.pop_front();
    Machine& to = at(f.to);
    if (!to.node || to.isolated || at(f.from).isolated) continue;
    const CheckScope scope(to.checks.get());
    to.node->peer_frame(f.frame, now_);
  }
}

Mono NodeHarness::next_event() {
  Mono next = wire_.empty() ? Mono::never() : wire_.front().at;
  for (auto& m : machines_) {
    if (!m->node) continue;
    next = std::min(next, m->node->next_deadline());
    if (!m->log_jobs.empty() && !m->hold_log) next = std::min(next, m->log_retry_at);
    if (!m->apply_jobs.empty() && !m->hold_apply) next = std::min(next, m->apply_retry_at);
    if (!m->snapshot_jobs.empty()) next = std::min(next, m->snapshot_job_ends_at);
    for (const auto& [service, apart] : m->aparts)
      if (!apart.jobs.empty() && !(m->hold_dry_runs && !service))
        next = std::min(next, apart.retry_at);
  }
  return std::max(next, now_ + 1000);  // a deadline that has passed never stops time
}

bool NodeHarness::run_until(const std::function<bool()>& condition, DurationNs time) {
  const Mono end = now_ + time;
  settle();
  while (!condition()) {
    const Mono next = next_event();
    if (next > end) {
      now_ = end;
      settle();
      return condition();
    }
    now_ = next;
    deliver_due();
    settle();
  }
  return true;
}

void NodeHarness::run(DurationNs time) {
  run_until([] { return false; }, time);
}

uint64_t NodeHarness::wait_for_leader() {
  uint64_t leader = 0;
  run_until(
      [&] {
        leader = 0;
        for (uint64_t id = 1; id <= size(); ++id)
          if (up(id) && node(id).serving() && node(id).raft().has_quorum_contact(now_) &&
              (leader == 0 || node(id).info().term > node(leader).info().term))
            leader = id;
        return leader != 0;
      },
      10 * kNsPerSecond);
  if (leader != 0) run(20 * kMs);  // the others hear of it; the ledger service comes
  return leader;
}

server::AdminResult NodeHarness::admin(uint64_t id, const std::string& verb,
                                       const std::string& args) {
  Machine& m = at(id);
  const uint64_t token = ++admin_tokens_;
  {
    const CheckScope scope(m.checks.get());
    m.node->admin(token, verb, args, now_);
  }
  if (!run_until([&] { return m.admin_replies.contains(token); }, 5 * kNsPerSecond))
    return {{RAFTCS_ERR_TIMED_OUT, "the admin call was not answered"}, {}};
  return m.admin_replies[token];
}

net::ConnId NodeHarness::connect(uint64_t id) {
  (void)at(id);  // must exist
  return ++conns_;
}

void NodeHarness::send(uint64_t id, net::ConnId conn, const Bytes& frame) {
  const CheckScope scope(at(id).checks.get());
  if (up(id)) node(id).client_frame(conn, frame, now_, keys[conn]);
}

std::vector<wire::ServerMessage> NodeHarness::take(net::ConnId conn) {
  return std::exchange(inboxes_[conn], {});
}

// --- TestClient -----------------------------------------------------------------------------

void TestClient::send(const wire::ClientMessage& message) {
  send(std::vector<wire::ClientMessage>{message});
}

void TestClient::send(const std::vector<wire::ClientMessage>& messages) {
  wire::FrameBuilder builder;
  for (const wire::ClientMessage& m : messages) builder.add(m);
  for (const Bytes& frame : builder.take()) cluster_.send(node_, conn_, frame);
}

Uuid TestClient::proof_of(uint64_t secret) {
  Uuid proof;
  std::memcpy(proof.bytes.data(), &secret, sizeof secret);
  proof.bytes[15] = 0x5e;
  return proof;
}

void TestClient::ask_create(wire::Channel channel, uint64_t secret, uint64_t timeout_ms) {
  send(wire::CreateSession{
      channel, cluster_.next_nonce(), proof_of(secret), timeout_ms, {{"kind", "test"}}});
}

bool TestClient::create(wire::Channel channel, uint64_t secret, uint64_t timeout_ms) {
  ask_create(channel, secret, timeout_ms);
  auto opened = [&] {
    collect();
    return !session(channel).is_zero();
  };
  return cluster_.run_until(opened, 2 * kNsPerSecond);
}

bool TestClient::resume(wire::Channel channel, const Uuid& session_id, uint64_t secret) {
  const uint64_t nonce = cluster_.next_nonce();
  send(wire::ContinueSession{channel, nonce, session_id, proof_of(secret), PushId(), HolderId()});
  cluster_.settle();
  auto answer = last<wire::SessionContinued>();
  if (!answer || answer->nonce != nonce) return false;
  sessions_[channel] = session_id;
  return true;
}

void TestClient::command(wire::Channel channel, uint64_t id, size_t bytes) {
  std::vector<uint8_t> payload(std::max(bytes, sizeof(sim::LedgerOp)));
  const sim::LedgerOp op{1, static_cast<uint32_t>(conn_ << 8 | channel), id};
  std::memcpy(payload.data(), &op, sizeof op);
  send(wire::Request{channel, RequestId(id), RequestId(1), "ledger",
                     Bytes::copy(payload.data(), payload.size())});
}

Uuid TestClient::session(wire::Channel channel) const {
  auto it = sessions_.find(channel);
  return it == sessions_.end() ? Uuid() : it->second;
}

void TestClient::collect() {
  for (wire::ServerMessage& m : cluster_.take(conn_)) {
    if (const auto* created = std::get_if<wire::SessionCreated>(&m))
      sessions_[created->channel] = created->session;
    received_.push_back(std::move(m));
  }
}

}  // namespace raftcs::test
