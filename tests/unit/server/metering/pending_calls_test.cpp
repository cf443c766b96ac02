// pending_calls_test.cpp: the names and pending calls that the metrics by method rest on.
#include "server/metering/pending_calls.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "server/plugins/plugin_errors.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using namespace std::string_view_literals;

TEST(MethodOf, ReadsOnlyAStringThatBeginsAnArray) {
  for (const auto payload :
       {"\x91\xa3put"sv, "\xdc\0\x11\xd9\x03putx"sv, "\xdd\0\0\0\x01\xc4\x03put"sv}) {
    EXPECT_EQ(server::method_of(payload), "put");
    for (size_t size = 0; size < payload.find('t') + 1; ++size)
      EXPECT_EQ(server::method_of(payload.substr(0, size)), "");
  }
  for (const auto payload : {"\x90\xa3put"sv, "\xdc\0\0\xa3put"sv, "\x81\xa3put"sv, "\xa3put"sv,
                             "\x91\x91\xa3put"sv, "\x91\x03put"sv})
    EXPECT_EQ(server::method_of(payload), "");
  EXPECT_EQ(server::MethodName(std::string(47, 'x')).view().size(), 47u);
  EXPECT_EQ(server::MethodName(std::string(48, 'x')).view(), "");
}

TEST(PendingCalls, BehaveLikeAMapInAnyOrder) {
  server::PendingCalls pending;
  std::map<RequestId, Mono> model;
  std::mt19937 random(1);
  for (int64_t step = 0; step < 20'000; ++step) {
    const RequestId id(static_cast<uint64_t>(step / 20) + random() % 16);
    if (random() % 3 == 0) {
      pending.add(id, {{}, Mono{step}, {}});
      model.emplace(id, Mono{step});
      continue;
    }
    const server::AdmittedCall* call = pending.take(id);
    const auto expected = model.extract(id);
    ASSERT_EQ(call != nullptr, !expected.empty()) << step;
    ASSERT_TRUE(call == nullptr || call->since == expected.mapped()) << step;
  }
}

TEST(PluginErrors, AreLimitedAndCounted) {
  server::PluginErrors errors;
  int lines = 0;
  for (int i = 0; i < 200; ++i) lines += errors.admit("failed", {}).empty() ? 0 : 1;
  EXPECT_EQ(lines, 11);
  const std::string line = errors.admit(std::string(50'000, 'x'), Mono{10 * kNsPerSecond});
  EXPECT_LT(line.size(), 7'000u);
  EXPECT_TRUE(line.ends_with("(190 earlier errors of plugins were omitted)"));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
