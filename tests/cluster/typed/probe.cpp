// probe.cpp: the plugin of probe.hpp, and the benchmark's baseline.
#include "probe.hpp"

#include "../../../plugins/common/msgpack_lite.hpp"

namespace {

// Probe::add without the typed layer.
class Baseline : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.baseline",
                                         .flags = RAFTCS_SM_CONCURRENT_SNAPSHOT};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    msgpack_lite::Reader in(command.data);
    const bool is_add = in.array() == 2 && in.bytes() == "add";
    const int64_t n = in.integer();
    if (!is_add || !in.done() || n < 0 || n > 1'000'000) return answer.reply(7);
    answer.reply(0, msgpack_lite::Writer().integer(state_.total += n).str());
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<State>(state_);
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    state_.total = static_cast<int64_t>(in.u64());
    in.end();
  }

 private:
  struct State : raftcs_sm::Snapshot {
    int64_t total = 0;
    void write(raftcs_sm::Writer& out) override { out.u64(total); }
  } state_;
};

}  // namespace

RAFTCS_PLUGIN("probe", "1.0.0", "raftcs", "same as raftcs", raftcs::Service<Probe>,
              raftcs::Service<Tape>, Baseline)
