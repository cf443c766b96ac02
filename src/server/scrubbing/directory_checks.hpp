// directory_checks.hpp: verifies a directory's checkpoint after a call of its service has failed.
//
// The instance shares its linked files with the checkpoint. If one is corrupt, a restart from that
// checkpoint fails again, and only another member's checkpoint helps.
#pragma once

#include <map>
#include <optional>

#include "server/core/node_state.hpp"
#include "server/transfers/file_transfers.hpp"

namespace raftcs::server {

class DirectoryChecks {
 public:
  DirectoryChecks(NodeState& node, const Replicas& replicas, FileTransfers& transfers)
      : node_(node), replicas_(replicas), transfers_(transfers) {}

  void executed(ServiceNum service, const ServiceDone& done, Mono now);
  void queried(const std::vector<QueryDone>& queries, Mono now);
  void read(const FilesScrubbed& done, Mono now);  // a slice with `is_check`
  void tick(Mono now);
  Mono next() const;

 private:
  struct Check {
    enum class Phase : uint8_t { resting, due, reading } phase = Phase::resting;
    Mono begun_at;
    Mono rested_at;  // a call that keeps failing must not keep the disk busy
  };
  void suspect(ServiceNum service, Mono now);
  void read_on(FilesScrub slice);

  NodeState& node_;
  const Replicas& replicas_;
  FileTransfers& transfers_;
  std::map<ServiceNum, Check> checks_;
};

}  // namespace raftcs::server
