// A plugin outside the source tree. It uses exceptions, and parts of GCC's runtime that are newer
// than Debian 12's.
#include <format>

#include "raftcs_plugin.hpp"

namespace {

class Empty : public raftcs_sm::Snapshot {
  void write(raftcs_sm::Writer&) override {}
};

class Halves : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.halves"};
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    try {
      throw std::runtime_error(std::format("{:.1f}", static_cast<double>(command.index) / 2));
    } catch (const std::exception& half) {
      answer.reply(0, half.what());
    }
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override { answer.reply(0); }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return std::make_unique<Empty>(); }
  void restore(uint32_t, raftcs_sm::Reader&) override {}
};

}  // namespace

RAFTCS_PLUGIN("halves", "1.0.0", "example.org", "MIT", Halves)
