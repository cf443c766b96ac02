// reader_watch.hpp: keeps slow scans, exports and copies from using up this member's memory.
//
// It measures the memory while a tool has pinned a state, and carries out what PinLimit decides.
// Snapshots and backups do not pin through a ToolReader, so it never ends those.
//
// Threads: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/memory/pin_limit.hpp"
#include "tables/admin/tool_reader.hpp"

namespace raftcs::server {

class ReaderWatch {
 public:
  using Readers = std::map<ServiceNum, tables::ToolReader>;

  ReaderWatch(NodeState& node, Readers& readers) : node_(node), readers_(readers) {}

  void pinned();  // a reader has a pin
  void review();  // when next() is due
  Mono next() const { return review_at_; }

 private:
  struct Finding {
    PinLimit::Verdict verdict;
    const char* source;  // of the limit
  };

  std::vector<Finding> review_limits(uint64_t kept_bytes, const store::Version& largest);
  void end_oldest(ServiceNum service, const std::string& source);
  Status warning() const;
  std::string describe(ServiceNum service, SessionNum session) const;

  NodeState& node_;
  Readers& readers_;
  PinLimit resident_, address_space_;
  Mono review_at_ = Mono::never();
};

}  // namespace raftcs::server
