// tripwire.hpp: a state machine that fails a check on the thread that calls it, when a test asks.
#pragma once

#include <atomic>
#include <memory>

#include "base/check.hpp"
#include "raftcs_plugin.hpp"

namespace raftcs::test {

class Tripwire : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.tripwire",
                                         .flags = RAFTCS_SM_CONCURRENT_SNAPSHOT};
  enum class Call { none, command, query, snapshot_write };
  // The next such call fails a check, on whichever node makes it first.
  static inline std::atomic<Call> armed{Call::none};

  void apply(const raftcs_sm::Command&, raftcs_sm::Answer& answer) override {
    pass(Call::command);
    answer.reply(0, "done");
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    pass(Call::query);
    answer.reply(0, "read");
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Empty : raftcs_sm::Snapshot {
      void write(raftcs_sm::Writer&) override { pass(Call::snapshot_write); }
    };
    return std::make_unique<Empty>();
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override { in.end(); }

 private:
  static void pass(Call call) {
    const bool is_tripped = armed.compare_exchange_strong(call, Call::none);
    RCS_CHECK(!is_tripped);
  }
};

}  // namespace raftcs::test
