// check_sink.hpp: assigns each failed RCS_CHECK to the node, or offline tool, that caused it.
//
// Execution continues after a failed check, so the owner of a sink must keep the consequences away
// from the disk (sys/gated_file_system.hpp) and from the network (server::Node::take_effects).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/result.hpp"

namespace raftcs {

// Remembers the first failed check. Create it with std::make_shared. Threads: any.
class CheckSink : public std::enable_shared_from_this<CheckSink> {
 public:
  void record(const char* expression, const char* file, int line);
  uint64_t failures() const { return failures_.load(std::memory_order_acquire); }
  Status status() const;  // OK, or INTERNAL with the first failure

 private:
  std::atomic<bool> is_claimed_{false};
  std::atomic<uint64_t> failures_{0};
  // These are written once, before failures_ becomes 1.
  const char* expression_ = "";
  const char* file_ = "";
  int line_ = 0;
};

// While it exists, checks that fail on this thread go to `sink`. With null they have no owner.
class CheckScope {
 public:
  explicit CheckScope(CheckSink* sink);
  ~CheckScope();
  CheckScope(const CheckScope&) = delete;
  CheckScope& operator=(const CheckScope&) = delete;

 private:
  CheckSink* const outer_;
};

std::shared_ptr<CheckSink> current_check_sink();  // null outside any scope
Status current_check_status();                    // OK outside any scope

// Wraps the body of a new thread, so that it runs in the scope of the thread that starts it.
template <class Body>
auto inherit_checks(Body body) {
  return [sink = current_check_sink(), run = std::move(body)] {
    const CheckScope scope(sink.get());
    run();
  };
}

// Watches the checks that have no owner, such as those of the client. They stop nothing, but nodes
// and clients report them. Threads: none.
class UnownedChecks {
 public:
  UnownedChecks();
  // Returns the error if such a check has failed since construction, until set_reported().
  Status unreported() const;
  void set_reported() { known_failures_ = UINT64_MAX; }

 private:
  uint64_t known_failures_;
};

}  // namespace raftcs
