// check.cpp: where a failed RCS_CHECK is recorded; see check.hpp and check_sink.hpp.
#include "base/check.hpp"

#include <atomic>
#include <string>
#include <string_view>

#include "base/check_sink.hpp"

namespace raftcs {
namespace {
std::atomic<CheckHandler> g_handler{nullptr};
std::atomic<unsigned long> g_failures{0};
std::atomic<const char*> g_first{""};
CheckSink g_unowned;
thread_local CheckSink* t_sink = nullptr;
}  // namespace

CheckHandler set_check_handler(CheckHandler handler) { return g_handler.exchange(handler); }

void check_failed(const char* expression, const char* file, int line) {
  if (g_failures.fetch_add(1) == 0) g_first.store(expression);
  (t_sink != nullptr ? *t_sink : g_unowned).record(expression, file, line);
  if (CheckHandler h = g_handler.load()) h(expression, file, line);
}

unsigned long check_failures() { return g_failures.load(); }

const char* first_check_failure() { return g_first.load(); }

void CheckSink::record(const char* expression, const char* file, int line) {
  if (is_claimed_.exchange(true)) {
    while (failures() == 0) continue;  // another thread is storing the first failure
  } else {
    expression_ = expression;
    file_ = file;
    line_ = line;
  }
  failures_.fetch_add(1, std::memory_order_release);
}

Status CheckSink::status() const {
  if (failures() == 0) return Status::ok();
  const std::string_view path = file_;
  return {RAFTCS_ERR_INTERNAL, std::string("an internal check of raftcs failed: ") + expression_ +
                                   " (" + std::string(path.substr(path.rfind('/') + 1)) + ":" +
                                   std::to_string(line_) + "). Please report this bug"};
}

CheckScope::CheckScope(CheckSink* sink) : outer_(std::exchange(t_sink, sink)) {}
CheckScope::~CheckScope() { t_sink = outer_; }

std::shared_ptr<CheckSink> current_check_sink() {
  return t_sink != nullptr ? t_sink->shared_from_this() : nullptr;
}

Status current_check_status() { return t_sink != nullptr ? t_sink->status() : Status::ok(); }

UnownedChecks::UnownedChecks() : known_failures_(g_unowned.failures()) {}

Status UnownedChecks::unreported() const {
  return g_unowned.failures() > known_failures_ ? g_unowned.status() : Status::ok();
}

}  // namespace raftcs
