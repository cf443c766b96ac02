// sim_power_cuts.cpp: cuts the power during each checkpoint and merge of state files, on a copy of
// the disk.
//
// A random power cut rarely falls between two of their system calls, and a member with corrupt
// files fetches new ones from its peers, so no client would notice. Instead, a copy of the disk
// loses power before each sync, and must keep all that its last snapshot references (PS-15, PS-16,
// SN-13, OD-03).
#include "server/backup/files_check.hpp"
#include "server/core/state_files.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {

void Cluster::cut_power_before_syncs(SimNode& n) {
  if (!(p_.services || p_.engines) || p_.bit_rot || p_.corrupt_files) return;  // on purpose
  n.disk.before_sync([this, &n](const std::string& path) {
    const bool matters =
        path == n.options.data_dir || path.find(files::kStateFiles) != std::string::npos;
    // Nothing references a checkpoint of a directory before the sync of its root.
    const bool is_in_root = path.find("-directory/") != std::string::npos;
    if (matters && !is_in_root && report_.ok) cut_power_of_a_copy(n);
  });
}

void Cluster::cut_power_of_a_copy(const SimNode& n) {
  // The files of a dropped service are deleted at once, even if a snapshot references them.
  const std::vector<ServiceNum> services = model_.services_apart();
  if (services.empty()) return;
  const std::unique_ptr<SimDisk> disk = n.disk.clone();
  Prng fates(p_.seed << 20 ^ n.disk.changes());  // separate, so the run is not affected
  disk->crash(fates, {.ordered_metadata = p_.ordered_metadata});
  hit("a copy of a disk lost power before a sync");
  const auto findings = server::check_state_files(*disk, n.options.data_dir);
  if (!findings) return fail("state files cannot be read after a cut: " + findings.status().text());
  for (const storage::Finding& finding : *findings)
    for (const ServiceNum service : services)
      if (finding.file.starts_with(server::files_of("", service).prefix))
        fail("a power cut now would spoil state files of node " + to_string(n.id) + ": " +
             finding.text);
}

}  // namespace raftcs::sim
