// The id of a process, in children too.
#include "sys/process_id.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace raftcs::sys::TEST_FILE {
namespace {

// The child exits with 0 if process_id() returns its own pid.
void expect_known_in_child(pid_t child) {
  if (child == 0) _exit(process_id() == getpid() && process_id() == getpid() ? 0 : 1);
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

TEST(ProcessId, IsCorrectInAForkedChild) {
  EXPECT_EQ(process_id(), getpid());
  expect_known_in_child(fork());
  expect_known_in_child(static_cast<pid_t>(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0)));
  EXPECT_EQ(process_id(), getpid());
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
