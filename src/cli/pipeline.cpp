// pipeline.cpp: see pipeline.hpp. What the library refuses as BUSY is kept here and offered again
// after the next answers; every other refusal ends the run.
#include "cli/pipeline.hpp"

#include <algorithm>

#include "cli/process/interrupt.hpp"

namespace tools {

Pipeline::Pipeline(Session& session, std::string service, uint32_t window, uint32_t rate,
                   OnReply on_reply)
    : session_(session),
      service_(std::move(service)),
      window_(window),
      rate_(rate),
      on_reply_(std::move(on_reply)),
      begin_ms_(mono_ms()),
      last_reply_ms_(begin_ms_) {}

void Pipeline::pace() {
  if (rate_ == 0) return;
  int64_t due = begin_ms_ + static_cast<int64_t>(started_ * 1'000 / rate_);
  for (int64_t left = due - mono_ms(); left > 0; left = due - mono_ms()) drain(left);
}

void Pipeline::start(uint64_t tag, const std::string& bytes, bool is_query) {
  pace();
  while (in_flight_ >= window_) drain(1'000);
  if (in_flight_ == 0) last_reply_ms_ = std::max(last_reply_ms_, mono_ms());
  const auto take = [this, tag](const raftcs::Event& event) { this->take(tag, event); };
  const raftcs::CallOptions options{raftcs::Milliseconds{session_.timeout_ms()}};
  for (;;) {
    try {
      is_query ? session_.client().query(service_, bytes, take, options)
               : session_.client().submit(service_, bytes, take, options);
      break;
    } catch (const raftcs::Error& refusal) {
      if (refusal.status() != RAFTCS_ERR_BUSY)
        throw Failure(exit_code_of_refusal(refusal.status()),
                      std::string("refused by the library: ") + refusal.what());
    }
    if (interrupted()) return;  // the next one would have been no other
    drain(20);
  }
  ++started_;
  ++in_flight_;
  drain(0);
}

void Pipeline::drain(int64_t timeout_ms) {
  session_.client().pump().run_once(raftcs::Milliseconds{timeout_ms});
}

void Pipeline::take(uint64_t tag, const raftcs::Event& event) {
  const int64_t now = mono_ms();
  longest_stall_ms_ = std::max(longest_stall_ms_, now - last_reply_ms_);
  last_reply_ms_ = now;
  --in_flight_;
  on_reply_(tag, event);
}

void Pipeline::finish() {
  while (in_flight_ > 0) drain(1'000);
}

}  // namespace tools
