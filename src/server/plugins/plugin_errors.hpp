// plugin_errors.hpp: limits the errors that plugins write to the log.
//
// Any client can make a query fail, and each failure logs a stack trace that may quote its
// arguments.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.hpp"

namespace raftcs::server {

class PluginErrors {
 public:
  // Returns the line to log, or nothing.
  std::string admit(std::string_view text, Mono now) {
    paid_until_ = std::max(paid_until_, now);
    if (paid_until_ - now >= kBurst * kLineNs) {
      if (++omitted_ > 1) return {};
      return "plugins log many errors: some are omitted. Callers still get each reason";
    }
    paid_until_ = paid_until_ + kLineNs;
    std::string line = shortened(text);
    if (const uint64_t count = std::exchange(omitted_, 0); count > 0)
      line += " (" + std::to_string(count) + " earlier errors of plugins were omitted)";
    return line;
  }

 private:
  static constexpr int kBurst = 10;
  static constexpr DurationNs kLineNs = 10 * kNsPerSecond;
  static constexpr size_t kPartBytes = 3 << 10;

  // A stack trace has its cause at one end or the other.
  static std::string shortened(std::string_view text) {
    if (text.size() <= 3 * kPartBytes) return std::string(text);
    const auto character_at = [text](size_t at) {
      while (at > 0 && (static_cast<uint8_t>(text[at]) & 0xc0) == 0x80) --at;
      return at;
    };
    const size_t from = character_at(kPartBytes);
    const size_t to =
        std::max(character_at(text.size() - kPartBytes), text.size() - kPartBytes - 3);
    return std::string(text.substr(0, from)) + " [" + std::to_string(to - from) +
           " bytes omitted] " + std::string(text.substr(to));
  }

  Mono paid_until_;
  uint64_t omitted_ = 0;
};

}  // namespace raftcs::server
