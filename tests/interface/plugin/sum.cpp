// sum.cpp: a plugin with two versions. SUM_VERSION 2 adds the command "reset", counts its uses, and
// has its own snapshot format. It behaves as version 1 until the service is upgraded, except with
// SUM_UNGUARDED. The command "die" is normally refused; SUM_DIES terminates the process on it, and
// SUM_HANGS never returns. SUM_WALKS counts the sessions on "who", and on "long" gives session N a
// reply of N * 30,000 bytes. Other mistakes: SUM_LEAKS leaks a mebibyte per command, SUM_DRIFTS
// changes the sum on a refused command, SUM_PUSHES sends a push for each command, SUM_WAKES
// requests a timer, and SUM_DIGESTS has a digest without a kind of its own.
#include <charconv>
#include <cstdlib>

#include "raftcs_plugin.hpp"

namespace {

#ifdef SUM_DIGESTS
constexpr uint32_t kFlags = RAFTCS_SM_HAS_DIGEST;
#else
constexpr uint32_t kFlags = 0;
#endif
#ifndef SUM_TIMEOUT_MS
#define SUM_TIMEOUT_MS 0
#endif
#ifdef SUM_WAKES
constexpr bool kWakes = true;
#else
constexpr bool kWakes = false;
#endif

class Sum : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.sum",
                                         .flags = kFlags,
                                         .snapshot_version_write = SUM_VERSION,
                                         .apply_version_max = SUM_VERSION,
                                         .timers = kWakes,
                                         .call_timeout_ms = SUM_TIMEOUT_MS};

  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    int32_t n = 0;
    const char* const end = c.data.data() + c.data.size();
#ifdef SUM_DIES
    if (c.data == "die") std::abort();
#endif
#ifdef SUM_HANGS
    while (c.data == "die") touched_ = touched_ + 1;
#endif
#ifdef SUM_WALKS
    if (c.data == "long") return answer.reply(0, std::string(c.session * 30'000, 'x'));
    if (c.data == "who") return answer.reply(0, std::to_string(answer.sessions().size()));
#endif
#ifdef SUM_LEAKS
    static std::vector<std::unique_ptr<char[]>> lost;  // freed at exit, for LeakSanitizer
    lost.emplace_back(new char[1 << 20]());
#endif
#ifdef SUM_PUSHES
    answer.push(c.session, "more");
#endif
#ifdef SUM_UNGUARDED
    const bool resets = true;
#else
    const bool resets = c.apply_version >= 2;
#endif
    if (resets && c.data == "reset") {
      ++resets_;
      total_ = 0;
    } else if (std::from_chars(c.data.data(), end, n).ptr == end && !c.data.empty()) {
      total_ += n;
    } else {
#ifdef SUM_DRIFTS
      ++total_;
#endif
      return answer.reply(1);
    }
    answer.reply(0, std::to_string(total_));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(total_));
  }
  uint64_t digest() override { return static_cast<uint64_t>(total_); }
  int64_t next_timer_ns() override { return total_ > 5 ? 1'000'000'000'000 : INT64_MAX; }

  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Copy : raftcs_sm::Snapshot {
      uint64_t total = 0, resets = 0;
      void write(raftcs_sm::Writer& out) override {
        out.u64(total);
        if (SUM_VERSION >= 2) out.u64(resets);
      }
    };
    auto copy = std::make_unique<Copy>();
    copy->total = static_cast<uint64_t>(total_);
    copy->resets = resets_;
    return copy;
  }
  void restore(uint32_t format, raftcs_sm::Reader& in) override {
    total_ = static_cast<int64_t>(in.u64());
    if (format >= 2) resets_ = in.u64();
    in.end();
  }

 private:
  int64_t total_ = 0;
  uint64_t resets_ = 0;
  volatile uint64_t touched_ = 0;
};

}  // namespace

RAFTCS_PLUGIN("sum", SUM_VERSION == 1 ? "1.0.0" : "2.0.0", "example.org", "MIT", Sum)
