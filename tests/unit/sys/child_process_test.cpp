// How a child process is isolated, killed and reported (child_process.hpp).
#include "sys/child_process.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

namespace raftcs::sys::TEST_FILE {
namespace {

std::unique_ptr<ChildProcess> shell(const std::string& script) {
  const Descriptor file(::open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC));
  auto child = ChildProcess::start({"/bin/sh", "-c", script}, file.get());
  EXPECT_TRUE(child.is_ok()) << child.status().text();
  return std::move(*child);
}

// Waits for the child to exit, and returns its output.
std::string output_of(ChildProcess& child) {
  pollfd end{child.end_fd(), POLLIN, 0};
  EXPECT_EQ(poll(&end, 1, 20'000), 1);
  EXPECT_TRUE(child.has_ended());
  char bytes[4096];
  const ssize_t n = read(child.output_fd(), bytes, sizeof bytes);
  return n < 0 ? "" : std::string(bytes, static_cast<size_t>(n));
}

}  // namespace

TEST(ChildProcess, ReportsItsExitCodeOrSignal) {
  const auto left = shell("echo to one; echo to two >&2; exit 7");
  EXPECT_EQ(output_of(*left), "to one\nto two\n");
  EXPECT_EQ(left->how_it_ended(), "exited with code 7");
  EXPECT_FALSE(left->was_killed_externally());
  const auto crashed = shell("kill -SEGV $$");
  output_of(*crashed);
  EXPECT_EQ(crashed->how_it_ended(), "was killed by signal 11 (Segmentation fault)");
  EXPECT_FALSE(crashed->was_killed_externally());
  const auto killed = shell("sleep 100");
  kill(killed->pid(), SIGKILL);
  output_of(*killed);
  EXPECT_TRUE(killed->was_killed_externally());
}

// The listing is that of ls itself, because the shell is still closing the ends of the pipe.
TEST(ChildProcess, InheritsOnlyTheGivenDescriptor) {
  const Descriptor other(::open("/dev/zero", O_RDONLY | O_CLOEXEC));
  const auto child = shell("ls -l /proc/self/fd | grep -c zero; head -c 4 <&3 | wc -c");
  EXPECT_EQ(output_of(*child), "0\n4\n");
}

// The child's mask is empty even if the parent blocks all signals. raftcs's threads block most.
TEST(ChildProcess, StartsWithNoBlockedSignalsInItsOwnProcessGroup) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const auto child = shell("grep SigBlk /proc/self/status");
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  EXPECT_EQ(output_of(*child), "SigBlk:\t0000000000000000\n");
  const auto group = shell("cut -d' ' -f5 /proc/$$/stat");
  const std::string pid = std::to_string(group->pid());
  EXPECT_EQ(output_of(*group), pid + "\n");
}

TEST(ChildProcess, IsKilledWhenItsHandleIsDestroyed) {
  pid_t pid = 0;
  {
    const auto child = shell("sleep 100");
    pid = child->pid();
    EXPECT_EQ(kill(pid, 0), 0);
  }
  EXPECT_NE(kill(pid, 0), 0);
}

// Expects end of file on the child's output, which shows that no descendant still has it open.
void expect_silence(const ChildProcess& child) {
  pollfd output{child.output_fd(), POLLIN, 0};
  char byte = 0;
  EXPECT_EQ(poll(&output, 1, 20'000), 1);
  EXPECT_EQ(read(child.output_fd(), &byte, 1), 0);
}

TEST(ChildProcess, ItsDescendantsAreKilledWithIt) {
  const std::string wrapper = "sleep 100 & (sleep 100 & sleep 100) & ";
  const auto ended = shell(wrapper + "wait");
  ended->end();
  expect_silence(*ended);
  const auto left = shell(wrapper + "exit 3");
  EXPECT_EQ(output_of(*left), "");
  EXPECT_EQ(left->how_it_ended(), "exited with code 3");
  expect_silence(*left);
}

// With SIGCHLD ignored, the kernel reaps the children of this process.
TEST(ChildProcess, ItsDescendantsAreKilledWhenSigchldIsIgnored) {
  const auto before = signal(SIGCHLD, SIG_IGN);
  const auto left = shell("sleep 100 & wait");
  kill(left->pid(), SIGKILL);
  output_of(*left);
  signal(SIGCHLD, before);
  expect_silence(*left);
}

TEST(ChildProcess, ClaimsNoExitCodeWhenSigchldIsIgnored) {
  const auto before = signal(SIGCHLD, SIG_IGN);
  const auto crashed = shell("kill -ABRT $$");
  output_of(*crashed);
  signal(SIGCHLD, before);
  EXPECT_TRUE(crashed->how_it_ended().starts_with("exited or crashed; its status is unknown"));
}

TEST(ChildProcess, IsKilledWhenItStaysStopped) {
  const auto stopped = shell("kill -STOP $$");
  output_of(*stopped);
  EXPECT_EQ(stopped->how_it_ended(), "was killed because a signal had stopped it");
  EXPECT_TRUE(stopped->was_killed_externally());
}

TEST(ChildProcess, AMissingProgramFailsToStart) {
  const auto child = ChildProcess::start({"/no/such/program"}, 0);
  EXPECT_EQ(child.status().text(), "cannot start /no/such/program: No such file or directory");
}

}  // namespace raftcs::sys::TEST_FILE
