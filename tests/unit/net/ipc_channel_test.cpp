// A private IPC channel carries messages both ways and leaves no files behind.
#include "net/ipc_channel.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <thread>

#include "sys/clock.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

Bytes next(IpcChannel& line) {
  Bytes frame;
  Poller poller;
  poller.add(line.event_fd());
  for (const Mono until = sys::mono_in_ms(20'000); sys::mono_now() < until;) {
    if (line.receive(&frame)) return frame;
    poller.wait(until);
  }
  ADD_FAILURE() << "nothing came";
  return {};
}

}  // namespace

TEST(IpcChannel, IsForThisUserOnlyAndLeavesNothing) {
  auto here = IpcChannel::listen();
  ASSERT_TRUE(here.is_ok()) << here.status().text();
  const std::string path = here->address().substr(std::string("ipc://").size());
  const std::string folder = path.substr(0, path.rfind('/'));
  struct stat st;
  ASSERT_EQ(stat(folder.c_str(), &st), 0);
  EXPECT_EQ(st.st_mode & 0777, 0700u);

  auto there = IpcChannel::connect(here->address());
  ASSERT_TRUE(there.is_ok()) << there.status().text();
  ASSERT_TRUE(there->send(Bytes::copy("hello")).is_ok());
  EXPECT_EQ(next(*here).view(), "hello");
  here->unlink_address();
  EXPECT_NE(stat(folder.c_str(), &st), 0);
  const std::string large(20 << 20, 'x');
  ASSERT_TRUE(here->send(Bytes::copy(large)).is_ok());
  EXPECT_EQ(next(*there).view(), large);
}

TEST(IpcChannel, AStreamCarriesFramesOfAnySizeAndDetectsAClose) {
  auto here = IpcChannel::listen(IpcChannel::Kind::kStream);
  ASSERT_TRUE(here.is_ok()) << here.status().text();
  auto there = IpcChannel::connect(here->address());
  ASSERT_TRUE(there.is_ok()) << there.status().text();
  for (const char* text : {"hello", "", "again"})
    ASSERT_TRUE(there->send(Bytes::copy(text)).is_ok());
  for (const char* text : {"hello", "", "again"}) EXPECT_EQ(next(*here).view(), text);
  const std::string path = here->address().substr(std::string("unix://").size());
  here->unlink_address();
  struct stat st;
  EXPECT_NE(stat(path.c_str(), &st), 0);

  // The frame exceeds kReadBytes and kKeptBytes, and another frame follows it.
  const std::string large(20 << 20, 'x');
  std::thread sender([&] {
    EXPECT_TRUE(here->send(Bytes::copy(large)).is_ok());
    EXPECT_TRUE(here->send(Bytes::copy("small")).is_ok());
  });
  EXPECT_EQ(next(*there).view(), large);
  EXPECT_EQ(next(*there).view(), "small");
  sender.join();

  {
    const IpcChannel gone = std::move(*there);
  }
  Bytes frame;
  EXPECT_FALSE(here->receive(&frame));
  EXPECT_EQ(here->event_fd(), -1);  // a closed channel has nothing to wait for
  EXPECT_FALSE(here->send(Bytes::copy("x")).is_ok());
}

TEST(IpcChannel, BothEndsOfAStreamMaySendMuchAtOnce) {
  auto here = IpcChannel::listen(IpcChannel::Kind::kStream);
  ASSERT_TRUE(here.is_ok()) << here.status().text();
  auto there = IpcChannel::connect(here->address());
  ASSERT_TRUE(there.is_ok()) << there.status().text();
  ASSERT_TRUE(there->send(Bytes::copy("hello")).is_ok());
  EXPECT_EQ(next(*here).view(), "hello");

  const auto exchange = [large = Bytes::copy(std::string(4 << 20, 'x'))](IpcChannel& line) {
    ASSERT_TRUE(line.send(large).is_ok());
    EXPECT_TRUE(next(line) == large);
  };
  std::thread other([&] { exchange(*there); });
  exchange(*here);
  other.join();
}

TEST(IpcChannel, AnAbstractStreamAcceptsOnlyThisUser) {
  if (geteuid() != 0) GTEST_SKIP() << "changing the user needs root";
  const std::string name = "@raftcs-test-" + std::to_string(getpid());
  auto here = StreamSocket::listen(name);
  ASSERT_TRUE(here.is_ok()) << here.status().text();
  if (seteuid(65534) != 0) GTEST_SKIP() << "there is no other user in this namespace";
  auto stranger = StreamSocket::connect(name);
  ASSERT_EQ(seteuid(0), 0);
  Bytes frame = Bytes::copy("hello");
  ASSERT_TRUE(stranger.is_ok() && (*stranger)->send({&frame, 1}, -1).is_ok());
  EXPECT_FALSE((*here)->receive(&frame));
  auto own = StreamSocket::connect(name);
  ASSERT_TRUE(own.is_ok() && (*own)->send({&frame, 1}, -1).is_ok());
  EXPECT_TRUE((*here)->receive(&frame));
}

TEST(IpcChannel, AnUnusableTmpdirIsPassedOver) {
  setenv("TMPDIR", "/no/such/folder", 1);
  const auto line = IpcChannel::listen();
  unsetenv("TMPDIR");
  EXPECT_TRUE(line.is_ok()) << line.status().text();
}

}  // namespace raftcs::net::TEST_FILE
