// files_scrubbing.hpp: scrubs the state files of decoupled services while they are in use.
//
// Reads slice by slice, within the scrub rate limit. This only detects corrupt pages; repair uses
// the usual transfer from another member (transfers/file_transfers.hpp). The node is unhealthy
// until the corrupt slice can be read again.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/decoupled/replicas.hpp"
#include "server/scrubbing/scrubbing.hpp"

namespace raftcs::server {

class FilesScrubbing {
 public:
  FilesScrubbing(NodeState& node, Replicas& replicas, Scrubbing& findings, Mono now)
      : node_(node),
        replicas_(replicas),
        findings_(findings),
        at_(node.options.scrub_bytes_per_second == 0 ? Mono::never()
                                                     : now + node.options.scrub_period_ns) {}
  void tick(Mono now);
  Mono next() const;
  // Returns the service whose files are corrupt, if any.
  std::optional<ServiceNum> scrubbed(const FilesScrubbed& done, Mono now);

 private:
  bool is_missing(const FilesScrubbed& done);
  void recheck(Mono now);
  void repaired(ServiceNum service);

  NodeState& node_;
  Replicas& replicas_;
  Scrubbing& findings_;
  std::map<ServiceNum, FilesScrub> corrupt_;  // where each service's files failed
  Mono recheck_at_;
  size_t rechecks_ = 0;   // in flight; never together with a slice of the pass
  FilesScrub not_found_;  // the previous slice, if its checkpoint was not found
  Mono at_, pass_begun_;
  std::vector<ServiceNum> todo_;  // services left in this pass; the current one is last
  FilesScrub place_;              // position within todo_.back()
};

}  // namespace raftcs::server
