// info.hpp: the information a node reports to its host program.
#pragma once

#include <string>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::server {

struct Info {
  bool running = false;
  NodeId id;
  NodeId leader;
  Term term;
  Index commit, applied;
  bool leads = false;
  Status health;
  uint64_t unsent_bytes_max = UINT64_MAX;
  std::string client_address;  // bound
  std::string peer_address;
};

struct AdminResult {
  Status status;
  std::string json;
};

}  // namespace raftcs::server
