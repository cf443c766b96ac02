// child_process.hpp: starts, watches and kills a child process.
//
// The child has the standard descriptors, one file (kFileDescriptor), any descriptors without
// close-on-exec, no blocked signals, and its own process group, so terminal signals reach only the
// parent.
//
// The group lives as long as a socket pair. When the pair closes, as it does when this process
// exits, the kernel kills the group. When the child exits, a watching thread shuts the pair down.
// The child holds neither end, so this works whatever a program does with its descriptors.
//
// Threads: one at a time.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "sys/child_watcher.hpp"
#include "sys/descriptors.hpp"
#include "sys/process_tree.hpp"

namespace raftcs::sys {

class ChildProcess;

struct ChildExit {
  std::string text;                    // see ChildProcess::how_it_ended()
  bool was_killed_externally = false;  // for example by an operator or the OOM killer
  bool is_outgrown = false;            // it was killed at ChildLimits::memory_bytes
};

struct ChildLimits {
  uint64_t memory_bytes = 0;             // see ProcessTree; 0: no limit
  DurationNs stopped_ns = kNsPerSecond;  // a child that stays stopped for longer is killed
  std::function<void(bool is_stopped)> on_stopped{};  // optional; called by the watching thread
  // Null: the child gets a thread of its own. Otherwise end_fd() may be up to 250 ms late.
  std::shared_ptr<ChildWatcher> watcher{};
  // Optional. `watcher` calls it if it finds that the child has exited before end() is called.
  std::function<void(const ChildProcess& child, const ChildExit& exit)> on_exit{};
};

class ChildProcess {
 public:
  static constexpr int kFileDescriptor = 3;

  // `arguments` begin with the program's path. The child inherits `file` as kFileDescriptor, and
  // `socket`, if any, as the next descriptor. Its stdout and stderr are read from output_fd().
  static Result<std::unique_ptr<ChildProcess>> start(const std::vector<std::string>& arguments,
                                                     int file, int socket = -1,
                                                     ChildLimits limits = {});
  ~ChildProcess();  // calls end()

  int output_fd() const { return output_.get(); }  // does not block
  int end_fd() const { return ended_end_.get(); }  // readable once the child has exited
  pid_t pid() const { return pid_; }
  bool has_ended();
  // Kills the child and waits for it, unless a debugger holds it. It is then reaped later.
  void end();
  void kill() const;  // [any thread] does not wait
  bool is_traced() const { return inspect_process_tree(pid_).is_traced; }
  uint64_t memory_bytes() const { return memory_bytes_; }  // [any thread] as last measured
  // Measures now, without waiting for the watcher. Returns false if the child had to be killed.
  bool fits_in_memory();

  // Requires: has_ended().
  ChildExit ending() const { return exit_of(state_); }
  // "was killed by signal 11 (Segmentation fault)"
  std::string how_it_ended() const { return exit_of(state_).text; }
  bool was_killed_externally() const { return exit_of(state_).was_killed_externally; }

 private:
  ChildProcess(int output, ChildLimits limits) : limits_(std::move(limits)), output_(output) {}
  Status start_watching();
  void watch();
  Mono check_shared();
  bool may_have_changed();
  void inspect();
  void enforce_limits();
  bool is_running() const;
  bool has_outgrown(uint64_t bytes);
  void report_exit() const;
  bool reap();
  ChildExit exit_of(std::optional<int> state) const;

  const ChildLimits limits_;
  pid_t pid_ = 0;
  Descriptor output_;
  Descriptor own_end_{-1}, ended_end_{-1};  // the socket pair
  std::thread watcher_;
  std::atomic<bool> is_outgrown_{false}, is_stopped_too_long_{false};
  std::atomic<uint64_t> memory_bytes_{0};
  struct Observed {  // by the watching thread
    ProcessTree tree;
    std::optional<clockid_t> cpu_clock;
    DurationNs cpu_ns = -1;
    DurationNs stopped_ns = 0;
    bool is_stop_reported = false;
    uint64_t pause_ms = 0;  // until the next check
  };
  Observed observed_;
  Mono measure_at_;
  bool ended_ = true;
  std::optional<int> state_;  // the status from waitpid(), unless the child was already reaped
};

}  // namespace raftcs::sys
