// A plugin in C++ that uses what raftcs_plugin.hpp offers. Commands: any bytes are added to a
// text, "no" is refused; all sessions with a capability "role" are told the length. A query gives
// the text.
#include "raftcs_plugin.hpp"

namespace {

class Text : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.released.text",
                                         .flags = RAFTCS_SM_HAS_DIGEST,
                                         .snapshot_version_write = 1,
                                         .snapshot_version_read_min = 1,
                                         .apply_version_min = 1,
                                         .apply_version_max = 2,
                                         .timers = true,
                                         .presence = true,
                                         .host_minor_required = 1};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (command.index == 0 || command.session == 0 || command.apply_version != 1)
      throw raftcs_sm::Error(RAFTCS_ERR_PLUGIN_FAILED, "a command that cannot be");
    if (command.data == "no") return answer.reply(9, "refused");
    text_ += command.data;
    alarm_ns_ = command.time_ns + 1'000'000;
    for (const raftcs_sm::LiveSession& s : answer.sessions("role"))
      if (s.connected && !s.capabilities.empty())
        answer.push(s.session, std::to_string(text_.size()));
    answer.reply(0, text_);
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    answer.reply(0, query.data == "rung" ? std::to_string(rung_) : text_);
  }
  void session_started(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer&) override {
    if (event.capabilities.empty() || !event.connected)
      throw raftcs_sm::Error(RAFTCS_ERR_PLUGIN_FAILED, "a session that cannot be");
  }
  void session_ended(const raftcs_sm::SessionEvent& event, raftcs_sm::Answer&) override {
    log(RAFTCS_LOG_INFO, event.undelivered.empty() ? "ended" : "ended with dead letters");
  }
  void session_presence(const raftcs_sm::SessionEvent&, raftcs_sm::Answer&) override {}
  int64_t next_timer_ns() override { return alarm_ns_; }
  void timer(const raftcs_sm::Timer& timer, raftcs_sm::Answer&) override {
    if (timer.time_ns < alarm_ns_) throw raftcs_sm::Error(RAFTCS_ERR_PLUGIN_FAILED, "too early");
    alarm_ns_ = INT64_MAX;
    ++rung_;
  }

  class Copy : public raftcs_sm::Snapshot {
   public:
    explicit Copy(const Text& of) : text_(of.text_), alarm_(of.alarm_ns_), rung_(of.rung_) {}
    void write(raftcs_sm::Writer& out) override {
      out.bytes(text_);
      out.u64(static_cast<uint64_t>(alarm_));
      out.u64(rung_);
    }

   private:
    std::string text_;
    int64_t alarm_;
    uint64_t rung_;
  };
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return std::make_unique<Copy>(*this); }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    text_ = in.bytes();
    alarm_ns_ = static_cast<int64_t>(in.u64());
    rung_ = in.u64();
    in.end();
  }
  uint64_t digest() override { return text_.size() * 1'000'003 + rung_; }

 private:
  std::string text_;
  int64_t alarm_ns_ = INT64_MAX;
  uint64_t rung_ = 0;
};

}  // namespace

RAFTCS_PLUGIN("text", "1.0.0", "example.org", "MIT", Text)
