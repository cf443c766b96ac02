// audit.cpp: see audit.hpp.
#include "server/core/audit.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kArgsBytesMax = 400;
constexpr size_t kAskedMax = 4096;  // far more calls than are ever in progress

}  // namespace

uint64_t Audit::begin(const std::string& who, const std::string& verb, const std::string& args) {
  if (asked_.size() >= kAskedMax) asked_.erase(asked_.begin());
  asked_[++last_] = (who.empty() ? "an unauthenticated client" : "'" + who + "'") + " asked for " +
                    verb + " " + args.substr(0, kArgsBytesMax);
  return last_;
}

std::string Audit::end(uint64_t id, const Status& outcome) {
  const auto asked = asked_.extract(id);
  if (asked.empty()) return {};
  return asked.mapped() + ": " + (outcome.is_ok() ? "done" : outcome.text());
}

}  // namespace raftcs::server
