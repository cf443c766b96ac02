// sim_engines.cpp: faults and oracles for services with their own directory (engine_machine.hpp).
#include <algorithm>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "checkpoints/directory_root.hpp"
#include "server/core/state_files.hpp"
#include "sim/sim_world.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {
namespace {

// A sender keeps a checkpoint for 30 s after a member's last request, and for 600 s after that of
// a backup. The rest is for the slowest clock, and for the next snapshot.
constexpr DurationNs kMemberHoldNs = 50 * kNsPerSecond, kBackupHoldNs = 620 * kNsPerSecond;

ServiceNum service_of_root(const std::string& name) {
  return ServiceNum(std::stoull(name.substr(std::strlen(files::kStateFiles))));
}

// Returns the name of something in a service's root that should have been deleted.
std::string leftover_in(SimDisk& disk, const std::string& root, size_t instances_max) {
  const auto names = disk.list(root);
  size_t instances = 0;
  for (const std::string& name : *names) {
    const bool is_instance = name.starts_with("instance-");
    if (name.starts_with("trash-")) return name;
    if (is_instance && ++instances > instances_max) return name;
    if (is_instance && disk.list(root + "/" + name)->size() > 1) return name + "/next-*";
  }
  return {};
}

}  // namespace

std::string Cluster::engine_for(uint64_t number) const {
  if (p_.direct_reads) return kEngineTypes[2 + (p_.seed / 8 + number) % 2];
  return kEngineTypes[(p_.seed / 8 + number) % std::size(kEngineTypes)];
}

// OD-01, OD-02. No instance survives a power failure or the loss of its data directory.
void Cluster::check_engines(const SimNode& n) {
  if (!p_.engines) return;
  for (const char* event : std::exchange(engine_record_.events, {})) hit(event);
  for (const std::string& path : std::exchange(engine_record_.created, {})) {
    if (instance_paths_.emplace(n.incarnation, n.files->boot(), path).second) continue;
    // A drop deletes the serial number, and a restart may replay the service's creation.
    const ServiceNum service = service_of_root(path.substr(path.find(files::kStateFiles)));
    if (!service || std::ranges::count(model_.services_apart(), service) > 0)
      fail("node " + to_string(n.id) + " gives " + path + " to a second instance");
  }
  if (!engine_record_.violation.empty()) fail(engine_record_.violation);
  // Only the leader can skip a command, and it is rarely the first to fail.
  if (n.node == nullptr || !n.node->serving()) return;
  for (const auto& [service, apart] : n.aparts)
    if (apart.fails_until > now_) refuse_later(service, 0);
}

// Only sealed files are durable, and the host can know only those to be corrupt.
void Cluster::corrupt_checkpoint(SimNode& n) {
  const char* const kind = faults_.chance(0.6) ? "/segments/" : faults_.chance(0.5) ? "/tail" : "/";
  std::vector<std::string> paths = n.disk.files();
  std::erase_if(paths, [&](const std::string& path) {
    const bool is_sealed = path.find("-directory/checkpoint-") != path.npos ||
                           path.find("-directory/incoming/") != path.npos;
    return !is_sealed || path.find(kind) == path.npos;
  });
  if (corrupt_one_of(n, paths)) hit("a file of a checkpoint was corrupted");
}

// OD-05. Returns an empty string if there is none.
std::string Cluster::engine_leftover(SimNode& n) {
  const std::vector<ServiceNum> services = model_.services_apart();
  const std::unique_ptr<SimDisk> disk = n.disk.clone();  // without the faults that are armed
  const std::string& directory = n.options.data_dir;
  std::map<ServiceNum, Index> latest = n.apply_lane->machine().bases();
  const auto names = disk->list(directory);
  // A large snapshot does not follow each checkpoint, and keeps the one that it references. The
  // next one would also copy the engines' backlogs.
  const std::optional<raft::SnapshotMeta> snapshot = n.dir->latest_snapshot();
  uint64_t snapshot_bytes = snapshot ? snapshot->size : 0;
  for (const std::string& name : *names) {
    if (!files::is_directory_root(name) || !latest.contains(service_of_root(name))) continue;
    for (const rsm::Beginning& each : n.apply_lane->machine().beginnings(service_of_root(name)))
      for (const rsm::BacklogEntry& entry : each.work) snapshot_bytes += entry.bytes();
  }
  const bool is_large = snapshot_bytes > n.options.bounds.small_snapshot_bytes;
  if (is_large)  // the snapshot may not have the service yet
    for (auto& [service, at] : latest) at = {};
  if (is_large && snapshot) {
    const auto reader = n.dir->open_snapshot(snapshot->index);
    if (!reader) return reader.status().text();
    const auto contents = rsm::contents_of_snapshot(
        [&](void* out, size_t size) { return (*reader)->read(out, size); });
    if (!contents) return contents.status().text();
    for (const auto& each : contents->services)  // at 0 before its first checkpoint
      if (latest.contains(each.num)) latest[each.num] = each.base_at;
  }
  for (const std::string& name : *names) {
    if (!files::is_directory_root(name)) continue;
    const ServiceNum service = service_of_root(name);
    const std::string root = directory + "/" + name;
    if (service && std::ranges::find(services, service) == services.end()) return root;
    const std::string found = leftover_in(*disk, root, service ? 1 : 0);
    if (!found.empty()) return root + "/" + found;
    const auto ids = files::DirectoryRoot{root}.checkpoints(*disk);
    for (const files::CheckpointId& id : *ids)
      if (!latest.contains(service) || (id.index < latest.at(service).value &&
                                        !n.unused_fetches.contains({service, Index(id.index)})))
        return files::DirectoryRoot{root}.checkpoint(id);
    if (ids->size() > 1) hit("an unused checkpoint waited for the next one");
  }
  return {};
}

std::string Cluster::unsettled_engine() {
  if (std::string unequal = unequal_replica(); !unequal.empty()) return unequal;
  for (auto& n : nodes_) {
    if (!counts(*n) || !n->up) continue;
    if (const std::string found = engine_leftover(*n); !found.empty())
      return " node " + to_string(n->id) + " still has " + found;
  }
  return {};
}

// The cluster is idle meanwhile, so no later checkpoint can hide a leak.
void Cluster::settle_engines() {
  const Mono end = now_ + kMemberHoldNs + (p_.corrupt_files ? kBackupHoldNs : 0);
  std::string unsettled;
  for (DurationNs wait_ns = kNsPerSecond; report_.ok;
       wait_ns = std::min(2 * wait_ns, 8 * kNsPerSecond)) {
    probed_.clear();
    probe_at_ = now_ + wait_ns;
    for (auto& n : nodes_)
      if (counts(*n)) probe_replicas(*n);
    while (now_ < probe_at_ && step()) {
    }
    // Sessions log their activity at regular times, so an entry may be under way at each probe.
    while (!replicas_equal() && now_ < probe_at_ + kNsPerSecond && step()) {
    }
    unsettled = unsettled_engine();
    if (unsettled.empty() && replicas_equal()) return;
    if (now_ >= end) fail("the engines do not settle:" + unsettled + describe_nodes());
  }
}

}  // namespace raftcs::sim
