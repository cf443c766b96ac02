// fanout.cpp: the command "COUNT BYTES" pushes to sessions 1 to 4 in turn, and replies with 1 for
// each push that was accepted and 0 for each refusal.
#include <sstream>

#include "raftcs_plugin.hpp"

namespace {

class Fanout : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.fanout"};
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    size_t count = 0, bytes = 0;
    std::istringstream(std::string(command.data)) >> count >> bytes;
    std::string statuses;
    for (size_t i = 0; i < count; ++i)
      statuses += std::to_string(answer.push(1 + i % 4, std::to_string(i).append(bytes, 'x')));
    answer.reply(0, statuses);
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Empty : raftcs_sm::Snapshot {
      void write(raftcs_sm::Writer&) override {}
    };
    return std::make_unique<Empty>();
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override { in.end(); }
};

}  // namespace

RAFTCS_PLUGIN("fanout", "1.0.0", "example.org", "MIT", Fanout)
