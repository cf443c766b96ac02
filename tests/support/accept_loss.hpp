// accept_loss.hpp: does what an operator does when a single node refuses its truncated log.
#pragma once

#include <gtest/gtest.h>

#include "server/start/bootstrap.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test {

// Sets the value from the refusal for the next start of node 1. Requires: the node is down.
inline void accept_loss(NodeHarness& cluster) {
  SeededRandom random(1);
  const Status refusal =
      server::open_data_dir(cluster.disk(1), cluster.options(1), random, nullptr).status();
  const std::string setting = "storage.accept_loss=";
  const size_t at = refusal.text().find(setting);
  ASSERT_NE(at, std::string::npos) << refusal.text();
  cluster.options(1).accepted_loss = refusal.text().substr(at + setting.size());
}

}  // namespace raftcs::test
