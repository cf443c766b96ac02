// shared_transaction.hpp: batches small commands into one SQLite transaction, because BEGIN and
// COMMIT cost more than most such commands.
//
// Invariant: replies and files are byte-identical to those with one transaction per command.
// Members batch differently, and earlier releases not at all. So batching is speculative: on a
// rejection or any other special case the batch is rolled back, and the caller runs the commands
// one by one.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "engine.hpp"
#include "held_pages.hpp"

namespace sql {

class Sharing {
 public:
  // Runs the statements of a command in the open transaction, and gives the reply.
  using Run = std::function<std::string(const raftcs_sm::Command&)>;

  explicit Sharing(const raftcs_sm::Files& host) : held_(host) {}
  raftcs_sm::Files files() const { return held_.files(); }  // for the engine

  // Applies some commands from `from` on and returns their replies. Empty: run that command alone.
  std::vector<std::string> apply(Engine& engine, const raftcs_sm::CommandBatch& batch, size_t from,
                                 const Run& run);

 private:
  std::vector<std::string> share(Engine& engine, const raftcs_sm::CommandBatch& batch, size_t from,
                                 const Run& run);

  HeldPages held_;
  size_t alone_left_ = 0;  // commands until the next try
};

}  // namespace sql
