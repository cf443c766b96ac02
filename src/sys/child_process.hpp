// child_process.hpp: starts, monitors and kills a child process through a handle.
//
// The child has the standard descriptors, one file (kFileDescriptor), any descriptors without
// close-on-exec, no blocked signals, and its own process group: terminal signals reach only the
// parent, and the child's descendants are killed with it. Only an unreaped child and its group are
// ever signalled, so a reused pid is never hit.
//
// Threads: one at a time.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::sys {

class ChildProcess {
 public:
  static constexpr int kFileDescriptor = 3;

  // `arguments` begin with the program's path; `file` is open there too. What it writes to stdout
  // and stderr comes from output_fd(). It has `socket`, if any, as the descriptor after `file`.
  static Result<std::unique_ptr<ChildProcess>> start(const std::vector<std::string>& arguments,
                                                     int file, int socket = -1);
  ~ChildProcess();  // ends it

  int output_fd() const { return output_.get(); }  // does not block
  int end_fd() const { return handle_.get(); }  // readable when it has ended; -1: look again soon
  pid_t pid() const { return pid_; }
  bool has_ended();
  void end();  // by force, and waits

  // Requires: has_ended().
  std::string how_it_ended() const;  // "was ended by signal 11 (Segmentation fault)"
  bool was_ended_by_others() const;  // as an administrator or a lack of memory does it

 private:
  explicit ChildProcess(int output) : output_(output) {}
  void wait(int flags);
  void end_group();

  pid_t pid_ = 0;
  Descriptor output_;
  Descriptor handle_{-1};
  bool ended_ = true;
  int state_ = 0;  // as waitpid() tells it
};

}  // namespace raftcs::sys
