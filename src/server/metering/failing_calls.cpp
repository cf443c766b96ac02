// failing_calls.cpp: see failing_calls.hpp.
#include "server/metering/failing_calls.hpp"

#include <algorithm>
#include <vector>

namespace raftcs::server {
namespace {

constexpr uint64_t kFailuresForWarning = 20;
// Other clients get this long to show that a burst of failures was only bad input.
constexpr DurationNs kFailureGraceNs = 2 * kNsPerSecond;
constexpr DurationNs kFailureLifetimeNs = 300 * kNsPerSecond;
constexpr DurationNs kFailureReviewNs = kNsPerSecond;
constexpr size_t kFailingMethodsListed = 3;

std::string failing_method_text(const FailingCalls::Method& method, const std::string& service) {
  const std::string owner = " of service '" + service + "'";
  if (method.name.empty()) return (method.is_query ? "queries" : "commands") + owner;
  return (method.is_query ? "query '" : "command '") + method.name + "'" + owner;
}

// The text omits the present count, because each new text is logged and published.
Status failing_calls_warning(const std::vector<std::string>& methods) {
  if (methods.empty()) return Status::ok();
  const size_t listed = std::min(methods.size(), kFailingMethodsListed);
  std::string text = "the last " + std::to_string(kFailuresForWarning) + " calls have failed for ";
  for (size_t i = 0; i < listed; ++i) text += (i == 0 ? "" : ", ") + methods[i];
  if (listed < methods.size()) text += " and " + std::to_string(methods.size() - listed) + " more";
  return {RAFTCS_ERR_PLUGIN_FAILED, text +
                                        ". The callers' errors give the reason. If it lies in the "
                                        "code, correct that or roll it back"};
}

}  // namespace

void FailingCalls::failed(const Method& method, uint64_t count, Mono now) {
  Run& run = runs_.try_emplace(method, Run{.first = now}).first->second;
  run.failures += count;
  run.last = now;
  // A review must note the failing code before a deployment replaces it.
  const bool is_urgent = !run.code && run.failures >= kFailuresForWarning;
  review_at_ = std::min(review_at_, is_urgent ? now : now + kFailureReviewNs);
}

Status FailingCalls::review(const FindService& find_service, Mono now) {
  std::vector<std::string> failing;
  for (auto each = runs_.begin(); each != runs_.end();) {
    auto& [method, run] = *each;
    const std::optional<Service> service = find_service(method);
    if (service && !run.code) run.code = service->code;
    if (!service || run.code != service->code || now - run.last >= kFailureLifetimeNs) {
      each = runs_.erase(each);
      continue;
    }
    if (run.failures >= kFailuresForWarning && now - run.first >= kFailureGraceNs)
      failing.push_back(failing_method_text(method, service->name));
    ++each;
  }
  review_at_ = runs_.empty() ? Mono::never() : now + kFailureReviewNs;
  return failing_calls_warning(failing);
}

}  // namespace raftcs::server
