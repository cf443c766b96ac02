// faulty.hpp: a counter whose calls can fail after they have modified its state.
//
// Every command adds 1. A command that names a call ("apply", "timer", "session_started",
// "session_ended") makes the next such call add 1,000 and then throw, if the counter has the bug.
// "odd" adds 1,000,000 only if the counter has the bug. Replies and queries return the total.
#pragma once

#include <cstdlib>
#include <stdexcept>
#include <string>

#include "raftcs_plugin.hpp"

template <class Base, bool (*has_bug)()>
class FaultyCounter : public Base {
 public:
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    ++state_.total;
    if (command.data == "odd" && has_bug()) state_.total += 1'000'000;
    if (!command.data.empty()) state_.armed = command.data;
    called("apply");
    answer.reply(0, std::to_string(state_.total));
  }
  void query(const raftcs_sm::Query& asked, raftcs_sm::Answer& answer) override {
    if (asked.data == "throw") throw std::runtime_error("the query fails");
    if (asked.data == "crash") std::abort();
    answer.reply(0, std::to_string(state_.total));
  }
  int64_t next_timer_ns() override { return state_.armed == "timer" ? 0 : INT64_MAX; }
  void timer(const raftcs_sm::Timer&, raftcs_sm::Answer&) override { called("timer"); }
  void session_started(const raftcs_sm::SessionEvent&, raftcs_sm::Answer&) override {
    called("session_started");
  }
  void session_ended(const raftcs_sm::SessionEvent&, raftcs_sm::Answer&) override {
    called("session_ended");
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<State>(state_);
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    state_.total = in.u64();
    state_.armed = in.bytes();
    in.end();
  }

 private:
  struct State : raftcs_sm::Snapshot {
    uint64_t total = 0;
    std::string armed;
    void write(raftcs_sm::Writer& out) override {
      out.u64(total);
      out.bytes(armed);
    }
  };
  void called(const std::string& call) {
    if (state_.armed != call) return;
    state_.total += 1000;
    if (has_bug()) throw std::runtime_error("bug in " + call);
    state_.armed.clear();
  }

  State state_;
};
