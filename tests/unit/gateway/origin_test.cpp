// origin_test.cpp: which origins and host names are accepted.
#include "gateway/origin.hpp"

#include <gtest/gtest.h>

#include "requests.hpp"

namespace gateway::TEST_FILE {
namespace {

std::string refused(const Head& head, const std::vector<std::string>& names = {"Api.Example.com"}) {
  const auto answer = refuse_foreign(head, names);
  return answer ? summary(*answer) : "";
}

TEST(Origins, OnlyKnownHostNamesAndIpAddressesAreAccepted) {
  for (const char* host : {"127.0.0.1:7080", "10.0.0.1", "[::1]:7080", "localhost:7080",
                           "LOCALHOST", "a.localhost", "api.example.com", "API.example.com:443"})
    EXPECT_EQ(refused({.host = host}), "") << host;
  for (const char* host : {"evil.example", "evil.example:7080", "127.0.0.1.evil.example",
                           "localhost.evil.example", "xlocalhost"})
    EXPECT_EQ(refused({.host = host}), "421 refused") << host;
  EXPECT_EQ(refused({}), "400 refused");
}

TEST(Origins, CrossOriginRequestsAreRejected) {
  EXPECT_EQ(refused({.host = "localhost:7080", .origin = "http://localhost:7080"}), "");
  EXPECT_EQ(refused({.host = "api.example.com", .origin = "https://api.example.com"}), "");
  EXPECT_EQ(refused({.host = "api.example.com:443", .origin = "https://api.example.com"}), "");
  for (const char* origin : {"http://evil.example", "http://localhost:7081", "http://localhost",
                             "https://localhost.evil.example:7080", "null", "localhost:7080"})
    EXPECT_EQ(refused({.host = "localhost:7080", .origin = origin}), "403 refused") << origin;
}

TEST(Origins, SecFetchSiteIsCheckedWhenThereIsNoOrigin) {
  const auto from = [](std::string_view site) {
    return refused({.host = "localhost", .fetch_site = site});
  };
  EXPECT_EQ(from("same-origin"), "");
  EXPECT_EQ(from("none"), "");
  EXPECT_EQ(from("same-site"), "403 refused");
  EXPECT_EQ(from("cross-site"), "403 refused");
}

}  // namespace
}  // namespace gateway::TEST_FILE
