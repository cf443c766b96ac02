// trouble.cpp: adds up numbers, and misbehaves on command in ways that no state machine should.
#include <unistd.h>

#include <cstdlib>
#include <stdexcept>
#include <vector>

#include "raftcs_plugin.hpp"

namespace {

struct Trouble : raftcs_sm::StateMachine {
  static constexpr raftcs_sm::Type kType{.id = "org.test.trouble"};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const std::string what(command.data);
#ifndef TROUBLE_MENDED
    if (what == "die") std::abort();
    if (what == "throw") throw std::runtime_error("it was told to");
    if (what == "hang") pause();
    if (what == "leak")
      for (;;) leaked_.emplace_back(1 << 20, 'x');
#endif
    if (what == "slow") sleep(2);
    sum_ += std::atoll(what.c_str());
    answer.reply(0, std::to_string(what == "differ" ? getpid() : sum_));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(sum_));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Copy : raftcs_sm::Snapshot {
      int64_t sum = 0;
      void write(raftcs_sm::Writer& out) override { out.u64(static_cast<uint64_t>(sum)); }
    };
    auto copy = std::make_unique<Copy>();
    copy->sum = sum_;
    return copy;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    sum_ = static_cast<int64_t>(in.u64());
    in.end();
  }

 private:
  int64_t sum_ = 0;
  std::vector<std::string> leaked_;
};

struct Unmade : Trouble {
  static constexpr raftcs_sm::Type kType{.id = "org.test.unmade"};
  Unmade() { throw std::runtime_error("it wants no instance"); }
};
struct Stuck : Trouble {
  static constexpr raftcs_sm::Type kType{.id = "org.test.stuck"};
  Stuck() { pause(); }
};

}  // namespace

RAFTCS_PLUGIN("trouble", "1.0.0", "example.org", "MIT", Trouble, Unmade, Stuck)
