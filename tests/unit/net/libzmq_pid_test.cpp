// The library leaves libzmq as it is, because the process belongs to its user.
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <zmq.h>

#include <cerrno>
#include <cstddef>
#include <thread>

#include "net/context.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

// Makes the system call fail on this thread alone.
bool forbid_getpid() {
  sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_getpid, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program{std::size(rules), rules};
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

// With a wrong process id, libzmq takes itself for a forked child and refuses to look for frames.
TEST(LibzmqPid, StillComesFromTheCLibrary) {
  const Result<Socket> socket = Socket::open(ZMQ_DEALER);
  ASSERT_TRUE(socket.is_ok());
  std::thread([&] {
    ASSERT_TRUE(forbid_getpid());
    ASSERT_LT(::syscall(SYS_getpid), 0);
    int events = 0;
    size_t size = sizeof events;
    EXPECT_EQ(zmq_getsockopt(socket->handle(), ZMQ_EVENTS, &events, &size), -1);
  }).join();
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
