// libzmq gets the process id without a system call, and the library that does so stays protected.
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <zmq.h>

#include <cerrno>
#include <cstddef>
#include <fstream>
#include <string>
#include <thread>

#include "net/context.hpp"
#include "sys/import_table.hpp"
#include "sys/process_id.hpp"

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

std::string mappings_of_libzmq() {
  std::ifstream maps("/proc/self/maps");
  std::string found;
  for (std::string line; std::getline(maps, line);)
    if (line.find("libzmq") != std::string::npos) found += line + '\n';
  return found;
}

// With a wrong process id, libzmq takes itself for a forked child and refuses to look for frames.
TEST(LibzmqPid, NeedsNoSystemCall) {
  const Result<Socket> socket = Socket::open(ZMQ_DEALER);
  ASSERT_TRUE(socket.is_ok());
  std::thread([&] {
    ASSERT_TRUE(forbid_getpid());
    ASSERT_LT(::syscall(SYS_getpid), 0);
    int events = 0;
    size_t size = sizeof events;
    EXPECT_EQ(zmq_getsockopt(socket->handle(), ZMQ_EVENTS, &events, &size), 0);
  }).join();
}

TEST(LibzmqPid, OnlyAnImportOfASharedLibraryIsRedirected) {
  static const char kInProgram[] = "";
  const char* const in_libzmq = zmq_strerror(ETERM);
  EXPECT_TRUE(sys::ImportSlot::find(in_libzmq, "__cxa_finalize"));  // its address is taken
  EXPECT_FALSE(sys::ImportSlot::find(in_libzmq, "getpi"));
  EXPECT_FALSE(sys::ImportSlot::find(kInProgram, "getpid"));
  EXPECT_FALSE(sys::ImportSlot::find(&in_libzmq, "getpid"));

  const std::string before = mappings_of_libzmq();
  ASSERT_NE(before, "");
  const std::optional<sys::ImportSlot> slot = sys::ImportSlot::find(in_libzmq, "getpid");
  EXPECT_TRUE(slot && slot->set(reinterpret_cast<void*>(&sys::process_id)));
  EXPECT_EQ(mappings_of_libzmq(), before);
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
