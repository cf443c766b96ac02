// supervised_command.hpp: a program that runs while something is held, such as a lock.
//
// The command gets its own process group and a keeper process. The keeper kills any processes that
// the command leaves behind, and the whole group if this process is killed. So nothing keeps
// running without the held resource.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace tools {

class SupervisedCommand {
 public:
  // It has this process's environment, input and outputs; in a terminal it is in the foreground.
  explicit SupervisedCommand(const std::vector<std::string>& words);
  ~SupervisedCommand();  // kills what still runs
  SupervisedCommand(const SupervisedCommand&) = delete;
  SupervisedCommand& operator=(const SupervisedCommand&) = delete;

  // False when the whole group has ended.
  bool running();
  void send(int signal) const;
  // TERM, and after the grace KILL; returns when the group has ended.
  void end(int64_t grace_ms);
  // Follows the shell's convention: 128 + N for signal N, 126 if the command cannot be run, and 127
  // if it is not found.
  int exit_code() const { return exit_code_; }

 private:
  pid_t keeper_ = -1;
  pid_t group_ = -1;
  int exit_code_ = 0;
  bool ended_ = false;
};

}  // namespace tools
