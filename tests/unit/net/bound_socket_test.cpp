// bound_socket_test.cpp: the forms of a listen address.
#include "net/bound_socket.hpp"

#include <gtest/gtest.h>

#include <cerrno>

#include "sys/descriptors.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

TEST(BoundSocket, AnyIpv6AddressMayHaveAZone) {
  for (const char* host : {"::1%lo", "::1%1"}) {
    const sys::Descriptor socket(bind_tcp({host, "0"}, true));
    EXPECT_NE(local_port(socket.get()), 0) << host;
  }
  EXPECT_EQ(bind_tcp({"::1%missing", "0"}, true), -ENODEV);
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
