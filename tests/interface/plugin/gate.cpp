// gate.cpp: a user's plugin that declares all capabilities, or with GATE_PLAIN only GATE_FLAGS.
//
// Commands: "close", "open", "pass" (refused for now while the gate is closed), "never" (refused
// for good) and "ring" (sets a timer). Every query returns the state as JSON.
#include <set>

#include "raftcs_plugin.hpp"

namespace {

constexpr int32_t kRefused = 7;

class Gate : public raftcs_sm::StateMachine {
 public:
#ifdef GATE_PLAIN
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.gate", .flags = GATE_FLAGS, .timers = true};
#else
  static constexpr raftcs_sm::Type kType{.id = "org.test.gate",
                                         .flags = RAFTCS_SM_OWN_SESSIONS | RAFTCS_SM_STATUS_QUERY,
                                         .timers = true,
                                         .retry_code = kRefused,
                                         .retry_prefix = "closed"};
#endif

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (!state_.sessions.contains(command.session)) throw std::logic_error("unknown session");
    if (command.data == "close" || command.data == "open") state_.closed = command.data == "close";
    if (command.data == "ring") state_.ring_at = command.time_ns + 1;
    if (command.data == "never") answer.reply(kRefused, "never " + std::to_string(state_.passed));
    if (command.data != "pass") return;
    if (state_.closed) return answer.reply(kRefused, "closed for now");
    answer.reply(0, "passed " + std::to_string(++state_.passed));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, R"({"sessions":)" + std::to_string(state_.sessions.size()) + R"(,"rings":)" +
                        std::to_string(state_.rings) + "}");
  }
  void session_started(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer&) override {
    if (!state_.sessions.insert(event.session).second) throw std::logic_error("started twice");
  }
  void session_ended(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer&) override {
    if (state_.sessions.erase(event.session) == 0) throw std::logic_error("never started");
  }
  int64_t next_timer_ns() override { return state_.ring_at; }
  void timer(const raftcs_sm::Timer&, raftcs_sm::Answer&) override {
    state_.ring_at = INT64_MAX;
    ++state_.rings;
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<State>(state_);
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    state_.closed = in.u64() != 0;
    state_.passed = in.u64();
    state_.rings = in.u64();
    state_.ring_at = static_cast<int64_t>(in.u64());
    for (uint64_t n = in.u64(); n > 0; --n) state_.sessions.insert(in.u64());
    in.end();
  }

 private:
  struct State : raftcs_sm::Snapshot {
    void write(raftcs_sm::Writer& out) override {
      out.u64(closed ? 1 : 0);
      out.u64(passed);
      out.u64(rings);
      out.u64(static_cast<uint64_t>(ring_at));
      out.u64(sessions.size());
      for (const uint64_t session : sessions) out.u64(session);
    }
    bool closed = false;
    uint64_t passed = 0, rings = 0;
    int64_t ring_at = INT64_MAX;
    std::set<uint64_t> sessions;
  };
  State state_;
};

#if defined(GATE_PLAIN)
constexpr char kVersion[] = "1.0.0";
#elif defined(GATE_OTHER_ENGINE)
constexpr char kVersion[] = "1.1.0 (engine Abacus 2)";
#else
constexpr char kVersion[] = "1.1.0 (engine Abacus 1)";
#endif

}  // namespace

RAFTCS_PLUGIN("gate", kVersion, "raftcs tests", "same as raftcs", Gate)
