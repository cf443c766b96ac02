// audit.cpp: see audit.hpp.
#include "server/core/audit.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kArgsBytesMax = 400;
constexpr size_t kAskedMax = 4096;  // far more calls than are ever in progress

}  // namespace

std::string single_line(const std::string& text) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string line;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f)
      line += {'\\', 'u', '0', '0', kDigits[byte >> 4], kDigits[byte & 15]};
    else
      line += c;
  }
  return line;
}

uint64_t Audit::begin(const std::string& who, const std::string& verb, const std::string& args) {
  if (asked_.size() >= kAskedMax) asked_.erase(asked_.begin());
  asked_[++last_] = (who.empty() ? "an unauthenticated client" : "'" + who + "'") + " asked for " +
                    verb + " " + args.substr(0, kArgsBytesMax);
  return last_;
}

std::string Audit::end(uint64_t id, const Status& outcome) {
  const auto asked = asked_.extract(id);
  if (asked.empty()) return {};
  return single_line(asked.mapped() + ": " + (outcome.is_ok() ? "done" : outcome.text()));
}

}  // namespace raftcs::server
