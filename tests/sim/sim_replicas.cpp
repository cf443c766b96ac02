// sim_replicas.cpp: faults of decoupled services, and the oracle that every replica recovers.
//
// Only a fixed minority of the nodes gets corrupt state files, so an intact copy of each page
// always exists. After healing, without an operator, every node must report good health and answer
// a query that reads all pages of each service.
#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "checkpoints/paths.hpp"
#include "sim/sim_world.hpp"
#include "sim/spare_machine.hpp"
#include "wire/codec.hpp"

namespace raftcs::sim {
namespace {

constexpr const char* kReplicaTypes[] = {kGrowingSpareType, kMemorySpareType, kOwnSpareType};
constexpr net::ConnId kProbeConnection = 1'000'000'000;
constexpr uint64_t kReplicaHangMaxMs = 15'000;

std::string replica_name(uint64_t number) { return "spare-" + std::to_string(number); }

uint64_t number_in_json(const std::string& json, const std::string& key) {
  const std::string label = "\"" + key + "\":";
  return std::stoull(json.substr(json.find(label) + label.size()));
}

}  // namespace

// Faults wait until there are state files. One node may stay down, so that it needs a snapshot.
void Cluster::begin_replicas() {
  lull_until_ = now_ + p_.fault_phase_ns / 2;
  create_replicas();
  if (p_.nodes == 1 || (p_.link_bytes_per_second == 0 && faults_.chance(0.5))) return;
  after(p_.fault_phase_ns / 3, [this] {
    if (!faulty_) return;
    crash(*nodes_.back(), false);
    ++nodes_.back()->life;  // healing starts it
  });
}

void Cluster::create_replicas() {
  const size_t next = model_.spares().size();
  if (!faulty_ || next >= std::size(kReplicaTypes)) return;
  after(200 * kNsPerMs, [this] { create_replicas(); });
  SimNode* const leader = serving_leader();
  if (leader == nullptr) return;
  if (next == 0) ask(*leader, "level_raise", "{}");
  const std::string type = p_.engines && next < 2 ? engine_for(next) : kReplicaTypes[next];
  ask(*leader, "service_create",
      R"({"name":")" + replica_name(next) + R"(","type":")" + type + "\"}");
}

// --- faults -------------------------------------------------------------------------------------

void Cluster::with_replica_fault(double chance, const std::function<void()>& calls) {
  constexpr raftcs_status_t kCodes[] = {RAFTCS_ERR_PLUGIN_FAILED, RAFTCS_ERR_NO_MEMORY,
                                        RAFTCS_ERR_CLOSED, RAFTCS_ERR_CANCELLED};
  if (faulty_ && p_.replica_faults && faults_.chance(chance))
    spare_fault_ = {kCodes[faults_.below(std::size(kCodes))],
                    faults_.chance(0.5) ? 0 : faults_.below(4)};
  const raftcs_status_t status = spare_fault_.status;
  calls();
  if (const char* event = std::exchange(spare_fault_, {}).event) {
    hit(event);
    note(std::string(event) + " with status " + std::to_string(status));
  }
}

DurationNs Cluster::replica_hang(double chance) {
  if (!faulty_ || !p_.replica_faults || !faults_.chance(chance)) return 0;
  hit("a replica hung");
  return static_cast<DurationNs>(faults_.between(100, kReplicaHangMaxMs)) * kNsPerMs;
}

void Cluster::corrupt_state_file() {
  if (p_.nodes < 3) return;
  SimNode& n = *nodes_[faults_.below((p_.nodes - 1) / 2)];
  if (p_.engines) return corrupt_checkpoint(n);
  constexpr const char* kKinds[] = {"-pages-", "-pages-",  "-layer-",
                                    "-layer-", "-hashes-", "-meta"};
  const std::string kind = kKinds[faults_.below(std::size(kKinds))];
  std::vector<std::string> paths = n.disk.files();
  std::erase_if(paths, [&](const std::string& path) {
    return path.find(files::kStateFiles) == path.npos || path.find(kind) == path.npos;
  });
  if (corrupt_one_of(n, paths)) hit(("a state file was corrupted: " + kind).c_str());
}

bool Cluster::corrupt_one_of(SimNode& n, const std::vector<std::string>& paths) {
  if (paths.empty()) return false;
  const std::string& path = paths[faults_.below(paths.size())];
  const uint64_t size = n.disk.contents(path)->size();
  if (size == 0) return false;
  // A layer ends with its table and trailer.
  const uint64_t at =
      size - 1 - faults_.below(faults_.chance(0.2) ? std::min<uint64_t>(size, 112) : size);
  const uint64_t how = faults_.below(10);
  if (!(how == 0 ? n.disk.lose(path) : how == 1 ? n.disk.cut(path, at) : n.disk.flip(path, at, 4)))
    return false;
  note("node " + to_string(n.id) + ": " + path +
       (how == 0 ? " is lost"
                 : (how == 1 ? " is cut at " : " is flipped at ") + std::to_string(at)));
  return true;
}

// Commands, merges, transfers, restarts and scrubbing read the files without being asked.
void Cluster::read_state_files(SimNode& n) {
  if (!n.up || n.paused_until > now_) return;
  if (faults_.chance(0.5)) return probe_replicas(n);
  ask(n, "backup", "{}");
}

// A part never spans two services or files, so these offsets read most of the backup, and its end.
void Cluster::continue_backup(SimNode& n, const std::string& begun) {
  constexpr uint64_t kParts = 4;
  const uint64_t index = number_in_json(begun, "index"), size = number_in_json(begun, "size");
  for (uint64_t part = 1; part <= kParts; ++part) {
    const std::string args = "{\"index\":" + std::to_string(index) +
                             ",\"offset\":" + std::to_string((size - 1) * part / kParts) + "}";
    after(static_cast<DurationNs>(part) * p_.delay_mean_ns, [this, &n, life = n.life, args] {
      with_node(n, life, [this, &n, args] { ask(n, "backup_read", args); });
    });
  }
}

// --- the oracle ---------------------------------------------------------------------------------

void Cluster::probe_replicas(SimNode& n) {
  wire::FrameBuilder builder;
  const std::vector<std::string> names = model_.spares();
  for (uint64_t i = 0; i < names.size(); ++i)
    builder.add(wire::ClientMessage(
        wire::Query{0, i + 1, names[i], Bytes::copy(kReadAllPages), wire::Consistency::stale}));
  for (const Bytes& frame : builder.take())
    with_node(n, n.life, [this, &n, frame] {
      n.node->client_frame(kProbeConnection, frame, n.clock.local(now_));
    });
}

bool Cluster::probe_answered(const SimNode& n, net::ConnId conn, const Bytes& frame) {
  if (conn != kProbeConnection) return false;
  wire::ServerSink messages;
  wire::DecodeError error;
  if (!wire::decode_server_frame(frame, {}, &messages, &error)) fail(error.text);
  for (const wire::ServerMessage& message : messages) {
    const auto* response = std::get_if<wire::QueryResponse>(&message);
    if (response == nullptr) continue;
    const uint64_t service = response->correlation - 1;
    const std::string result = response->status == RAFTCS_OK ? response->result.str() : "";
    if (response->status == RAFTCS_OK && !result.starts_with(model_.spares().at(service)))
      fail("node " + to_string(n.id) + " answered a query from corrupt data: " + result);
    if (probe_at_ != Mono()) probed_[{n.id, service}] = result;
  }
  return true;
}

// Returns an empty string if there is no such problem.
std::string Cluster::unhealthy_replica() {
  if (!p_.replicas) return {};
  for (auto& n : nodes_) {
    if (!counts(*n) || !n->up) continue;
    const Status health = n->node->info().health;
    if (health.is_ok()) continue;
    // Many named commands in a few seconds rightly bring a warning that lasts for hours.
    auto troubles = n->node->facts(n->clock.local(now_)).troubles;
    troubles[static_cast<size_t>(server::Trouble::idempotency_keys)] = false;
    if (std::ranges::contains(troubles, true))
      return " node " + to_string(n->id) + " is unhealthy: " + health.text();
  }
  return unequal_replica();
}

std::string Cluster::unequal_replica() {
  const SimNode* first = nullptr;
  for (auto& n : nodes_) {
    if (!counts(*n) || !n->up) continue;
    if (first == nullptr) first = n.get();
    for (uint64_t i = 0; i < model_.spares().size(); ++i) {
      const std::string& result = probed_[{n->id, i}];
      if (result.empty() || result.ends_with(kAlarmPending) || result != probed_[{first->id, i}])
        return " on node " + to_string(n->id) + ", " + model_.spares()[i] + " answers '" + result +
               "'; " + n->node->info().health.text();
    }
  }
  return {};
}

bool Cluster::replicas_healthy() {
  if (unhealthy_replica().empty()) return probed_.clear(), true;
  if (now_ < probe_at_) return false;
  probe_at_ = now_ + kNsPerSecond;
  for (auto& n : nodes_)
    if (counts(*n)) probe_replicas(*n);
  return false;
}

}  // namespace raftcs::sim
