// source_port_test.cpp: only connections to this machine set their source port explicitly.
// tests/cluster/net/test_ports.py checks that the source port never equals the destination port,
// because that needs its own network namespace.
#include "net/source_port.hpp"

#include <gtest/gtest.h>

#include "net/endpoint.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

TEST(SourcePort, IsExplicitForLocalDestinations) {
  for (const std::string host : {"127.0.0.1", "127.0.0.2", "[::1]", "[::ffff:127.0.0.1]"}) {
    const std::string endpoint = "tcp://" + host + ":7001";
    const auto way = with_source_port(endpoint);
    ASSERT_TRUE(way) << way.status().text();
    const size_t middle = way->find(';');
    ASSERT_NE(middle, std::string::npos) << *way;
    EXPECT_EQ("tcp://" + way->substr(middle + 1), endpoint);
    const HostPort own = split_endpoint(way->substr(0, middle));
    EXPECT_EQ(own.host, "*");
    EXPECT_GT(std::stoi(own.port), 1023);
    EXPECT_NE(own.port, "7001");
  }
}

TEST(SourcePort, IsNotSetForOtherDestinations) {
  for (const std::string endpoint :
       {"tcp://192.0.2.1:7001", "tcp://[2001:db8::1]:7001", "tcp://name:7001",
        "tcp://127.0.0.1:5000;127.0.0.1:7001", "inproc://a", "ipc:///tmp/a", ""}) {
    const auto way = with_source_port(endpoint);
    ASSERT_TRUE(way) << way.status().text();
    EXPECT_EQ(*way, endpoint);
  }
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
