// sim_power_cuts.cpp: the power fails inside each save and merge of state files, on a copy of the
// disk.
//
// A cut that is drawn hardly ever falls between two calls of these, and a member whose files are
// spoiled gets others from its peers, so that no client notices. So a copy loses power before each
// sync, when most is at stake, and must have what its last snapshot names (PS-15, PS-16, SN-13).
#include "server/core/state_files.hpp"
#include "server/recovery/files_check.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {

void Cluster::cut_power_before_syncs(SimNode& n) {
  if (!p_.services || p_.bit_rot) return;  // with rot, files are lost for good reasons
  n.disk.before_sync([this, &n](const std::string& path) {
    const bool matters =
        path == n.options.data_dir || path.find(files::kStateFiles) != std::string::npos;
    if (matters && report_.ok) cut_power_of_a_copy(n);
  });
}

void Cluster::cut_power_of_a_copy(const SimNode& n) {
  // Files of a service that was dropped go at once, whatever names them.
  const std::vector<ServiceNum> services = model_.services_apart();
  if (services.empty()) return;
  const std::unique_ptr<SimDisk> disk = n.disk.clone();
  Prng fates(p_.seed << 20 ^ n.disk.changes());  // its own: the run is the same without this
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
