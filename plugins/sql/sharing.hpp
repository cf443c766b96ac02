// sharing.hpp: small commands that come together share one transaction of SQLite. To begin and to
// commit costs more than most of them do.
//
// What must hold: replies and files are the same, byte for byte, as with a transaction for each.
// Members group commands differently, and those of earlier releases do not share at all. So this is
// only tried. At a refusal, or anything else that is not plain, nothing of the try is left, and the
// caller runs the commands one by one.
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

  // The replies of some commands from this one on, which have taken effect. None: run it alone.
  std::vector<std::string> apply(Engine& engine, const raftcs_sm::CommandBatch& batch, size_t from,
                                 const Run& run);

 private:
  std::vector<std::string> share(Engine& engine, const raftcs_sm::CommandBatch& batch, size_t from,
                                 const Run& run);

  HeldPages held_;
  size_t alone_left_ = 0;  // commands until the next try
};

}  // namespace sql
