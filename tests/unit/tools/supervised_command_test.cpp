// supervised_command_test.cpp: the program that runs while a lock is held gets the signals meant
// for it.
#include "cli/process/supervised_command.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <thread>

namespace tools::TEST_FILE {
namespace {

TEST(SupervisedCommand, IsSentASignalThatCameWhileItStarted) {
  struct sigaction interrupts{};
  interrupts.sa_handler = [](int) {};
  struct sigaction before{};
  sigaction(SIGUSR1, &interrupts, &before);
  std::atomic<bool> started{false};
  std::thread sender([&, starter = pthread_self()] {
    while (!started) {
      pthread_kill(starter, SIGUSR1);
      poll(nullptr, 0, 1);
    }
  });
  for (int round = 0; round < 10; ++round) {
    SupervisedCommand command({"sleep", "5"});
    command.send(SIGTERM);
    while (command.running()) poll(nullptr, 0, 1);
    EXPECT_EQ(command.exit_code(), 128 + SIGTERM) << "round " << round;
  }
  started = true;
  sender.join();
  sigaction(SIGUSR1, &before, nullptr);
}

}  // namespace
}  // namespace tools::TEST_FILE
