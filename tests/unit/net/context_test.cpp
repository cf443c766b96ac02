// context_test.cpp: what the context leaves behind, and what it says when it cannot be made.
#include "net/context.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zmq.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <set>
#include <thread>

#include "net/client_links.hpp"
#include "tests/support/descriptors.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

// Threads and descriptors of this process.
std::pair<int, int> held() {
  auto entries = [](const char* directory) {
    return static_cast<int>(std::distance(std::filesystem::directory_iterator(directory), {}));
  };
  return {entries("/proc/self/task"), entries("/proc/self/fd")};
}

// Accepts connections and never says a word.
class Mute {
 public:
  Mute() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&at), size), 0);
    EXPECT_EQ(::listen(fd_, 64), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size), 0);
    address_ = "tcp://127.0.0.1:" + std::to_string(ntohs(at.sin_port));
  }
  ~Mute() { ::close(fd_); }
  const std::string& address() const { return address_; }

 private:
  int fd_;
  std::string address_;
};

// Interrupts system calls of this thread every few milliseconds.
class Signals {
 public:
  Signals() {
    struct sigaction action {};
    action.sa_handler = [](int) {};
    ::sigaction(SIGALRM, &action, &before_);
    const itimerval often{{0, 10'000}, {0, 10'000}};
    ::setitimer(ITIMER_REAL, &often, nullptr);
  }
  ~Signals() {
    const itimerval never{};
    ::setitimer(ITIMER_REAL, &never, nullptr);
    ::sigaction(SIGALRM, &before_, nullptr);
  }

 private:
  struct sigaction before_ {};
};

// What a process of its own says that has `free` descriptors left: its exit code, or minus the
// signal that ended it.
int outcome_with(size_t free) {
  const pid_t child = ::fork();
  if (child == 0) {
    const test::Descriptors few(free);
    auto links = ClientLinks::create(1 << 20);
    const Status done = links ? (*links)->open(1, "tcp://127.0.0.1:9") : links.status();
    ::_exit(done.is_ok() ? 0 : done.code() == RAFTCS_ERR_RESOURCE_LIMIT ? 1 : 2);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

// libzmq ends the process when it has no descriptors for its threads.
TEST(Context, FewDescriptorsAreAnErrorAndNoAbort) {  // kDescriptorsForContext
  EXPECT_EQ(outcome_with(0), 1);
  for (size_t free = 1; free <= 24; ++free) {
    const int outcome = outcome_with(free);
    EXPECT_TRUE(outcome == 0 || outcome == 1) << free << ": " << outcome;
  }
  EXPECT_EQ(outcome_with(40), 0);
}

// Creates a context in a child process, after `limit`. Returns as outcome_with().
int outcome_of_context(int io_threads, const std::function<void()>& limit) {
  const pid_t child = ::fork();
  if (child == 0) {
    limit();
    const auto context = Context::get(Users::clients, io_threads);
    ::_exit(context ? 0 : context.status().code() == RAFTCS_ERR_RESOURCE_LIMIT ? 1 : 2);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

TEST(Context, TheProbeOfDescriptorsGrowsWithTheIoThreads) {  // kDescriptorsPerIoThread
  for (size_t free = 0; free <= 50; ++free) {
    const auto limit = [free] { static const test::Descriptors few(free); };
    EXPECT_EQ(outcome_of_context(16, limit), free < 46 ? 1 : 0) << free;
  }
}

// Root ignores RLIMIT_NPROC, so this limits the address space for the threads' stacks.
void leave_room_for_threads(size_t count) {
  constexpr size_t kStackBytes = size_t{1} << 30;
  std::thread([] {}).join();  // ThreadSanitizer starts a thread of its own with the first one
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, kStackBytes);
  ::pthread_setattr_default_np(&attributes);
  size_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const rlim_t bytes =
      pages * static_cast<size_t>(::getpagesize()) + count * kStackBytes + kStackBytes * 3 / 4;
  const rlimit limit{bytes, bytes};
  ::setrlimit(RLIMIT_AS, &limit);
}

TEST(Context, TheProbeOfThreadsGrowsWithTheIoThreads) {
  for (size_t room = 0; room <= 5; ++room) {
    const auto limit = [room] { leave_room_for_threads(room); };
    EXPECT_EQ(outcome_of_context(4, limit), room < 5 ? 1 : 0) << room;
  }
}

TEST(Context, AServerUsesHalfOfItsCoresForOneToFourIoThreads) {
  const std::pair<uint64_t, int> expected[] = {{1, 1}, {2, 1}, {3, 1}, {4, 2},
                                               {6, 3}, {8, 4}, {192, 4}};
  for (const auto& [cores, threads] : expected) EXPECT_EQ(server_io_threads(cores), threads);
}

TEST(Context, ItsFirstUserFixesTheIoThreadsUntilItsLastIsGone) {
  for (const int first : {4, 2}) {
    const auto context = Context::get(Users::clients, first).value();
    EXPECT_EQ(zmq_ctx_get(context->handle(), ZMQ_IO_THREADS), first);
    EXPECT_EQ(Context::get(Users::clients, 3).value()->io_threads(), first);
    EXPECT_EQ(Context::get(Users::peers).value()->io_threads(), 1);
  }
}

uint64_t affinity_of_new_socket(int type) {
  const auto socket = Socket::open(type);
  uint64_t mask = UINT64_MAX;
  size_t size = sizeof mask;
  zmq_getsockopt(socket->handle(), ZMQ_AFFINITY, &mask, &size);
  return mask;
}

TEST(Context, OnlyARouterUsesSeveralIoThreads) {
  const auto context = Context::get(Users::clients, 4).value();
  EXPECT_EQ(affinity_of_new_socket(ZMQ_ROUTER), 0u);
  std::set<uint64_t> masks;
  for (int n = 0; n < 8; ++n) masks.insert(affinity_of_new_socket(ZMQ_DEALER));
  EXPECT_EQ(masks, (std::set<uint64_t>{1, 2, 4, 8}));
}

TEST(ClientLinks, WithoutADescriptorForTheWakerThereAreNone) {
  auto first = ClientLinks::create(1 << 20);  // the context is there
  ASSERT_TRUE(first);
  const test::Descriptors none(0);
  const auto second = ClientLinks::create(1 << 20);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.status().code(), RAFTCS_ERR_RESOURCE_LIMIT);
  EXPECT_NE(second.status().text().find("open files"), std::string::npos) << second.status().text();
}

TEST(Context, EndsAlsoWhileSignalsCome) {
  Mute server;
  std::thread([] {}).join();  // with a program's first one a sanitizer begins its own
  const auto before = held();
  {
    Signals signals;
    for (int n = 0; n < 3; ++n) {
      auto links = ClientLinks::create(1 << 20);
      ASSERT_TRUE(links) << links.status().text();
      ASSERT_TRUE((*links)->open(1, server.address()).is_ok());
      ASSERT_TRUE((*links)->send(1, Bytes::copy("goodbye")));  // lingers for a while
    }
  }
  // A thread that has ended is listed for a moment.
  for (int n = 0; n < 100 && held() != before; ++n)
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  EXPECT_EQ(held(), before);
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
