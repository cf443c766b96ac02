// lease.hpp: a pin that another thread can take away from a method that hangs.
//
// Methods get copies of rows, so only the runtime reads the store. It pauses the lease whenever the
// method's own code runs, and must not read the store again if it cannot resume.
//
//   reading ◀──resume, pause──▶ paused ──revoke──▶ ended
//      └──────revoke──▶ recalled ──pause─────────────┘
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "table_store/store.hpp"

namespace raftcs::tables {

class Lease {
 public:
  explicit Lease(std::shared_ptr<const store::Version> tables)
      : tree_(tables->tree()), tables_(std::move(tables)) {}

  // [the reading thread]
  const store::Tree& tree() const { return tree_; }
  void pause() {
    if (!change(Phase::reading, Phase::paused) && change(Phase::recalled, Phase::ended))
      tables_.reset();
  }
  [[nodiscard]] bool resume() { return change(Phase::paused, Phase::reading); }
  bool has_ended() const { return phase_ == Phase::ended; }

  // [any thread] It never waits for the reader.
  void revoke() {
    Phase seen = phase_;
    while (seen == Phase::reading || seen == Phase::paused) {
      const Phase next = seen == Phase::paused ? Phase::ended : Phase::recalled;
      if (!phase_.compare_exchange_weak(seen, next)) continue;
      if (next == Phase::ended) tables_.reset();
      return;
    }
  }

 private:
  enum class Phase : uint8_t { reading, paused, recalled, ended };

  bool change(Phase from, Phase to) { return phase_.compare_exchange_strong(from, to); }

  const store::Tree tree_;
  std::shared_ptr<const store::Version> tables_;  // reset by the thread that ends the lease
  std::atomic<Phase> phase_{Phase::reading};
};

}  // namespace raftcs::tables
