// kv_requests_test.cpp: translating HTTP requests into kv commands, and replies into responses.
#include "gateway/kv_requests.hpp"

#include <gtest/gtest.h>

#include "packed.hpp"
#include "requests.hpp"
#include "tools/common/msgpack.hpp"

namespace gateway::TEST_FILE {
namespace {

// Returns the message as JSON, with "?" before a query, or the response if the request is invalid.
std::string sent(Method method, std::string_view target, std::string_view body = "",
                 const Conditions& conditions = {}) {
  const auto made = kv_message(std::get<Route>(route_of(method, target)), conditions, body);
  if (const auto* answer = std::get_if<Answer>(&made)) return summary(*answer);
  const auto& message = std::get<Message>(made);
  return (message.is_query ? "?" : "") + tools::json_of_msgpack(message.payload)->dump();
}

TEST(KvRequests, AreCommandsOfTheService) {
  EXPECT_EQ(sent(Method::get, "/v1/kv/a"), R"(?["get","a"])");
  EXPECT_EQ(sent(Method::put, "/v1/kv/a", "blue"), R"(["put","a","blue"])");
  EXPECT_EQ(sent(Method::erase, "/v1/kv/a"), R"(["del","a"])");
  EXPECT_EQ(sent(Method::post, "/v1/kv/a/incr?by=9223372036854775807"),
            R"(["incr","a",9223372036854775807])");
  EXPECT_EQ(sent(Method::get, "/v1/kv/a/?limit=5"), R"(?["range","a/","a0",5])");
  EXPECT_EQ(sent(Method::get, "/v1/kv/"), R"(?["range","",null,0])");
  EXPECT_EQ(sent(Method::get, "/v1/kv/a/?after=a%2Fb"), R"(?["range","a/b\u0000","a0",0])");
}

TEST(KvRequests, ConditionsAreCheckedByTheService) {
  EXPECT_EQ(sent(Method::put, "/v1/kv/a", "b", {.if_match = "\"1234\""}),
            R"(["txn",[["version","a",1234]],[["put","a","b"]]])");
  EXPECT_EQ(sent(Method::erase, "/v1/kv/a", "", {.if_match = "\"1234\""}),
            R"(["txn",[["version","a",1234]],[["del","a"]]])");
  EXPECT_EQ(sent(Method::put, "/v1/kv/a", "b", {.if_none_match = "*"}), R"(["cas","a",null,"b"])");
  for (const char* tag : {"1234", "\"\"", "\"0\"", "\"x\"", "W/\"1\"", "\"1\", \"2\"", "*"})
    EXPECT_EQ(sent(Method::put, "/v1/kv/a", "b", {.if_match = tag}), "400 refused") << tag;
  EXPECT_EQ(sent(Method::put, "/v1/kv/a", "b", {.if_none_match = "\"1\""}), "400 refused");
  EXPECT_EQ(sent(Method::erase, "/v1/kv/a", "", {.if_none_match = "*"}), "400 refused");
}

Answer answered(Method method, std::string_view target, const std::string& data, bool as_json,
                int32_t app_code = 0) {
  return kv_answer(std::get<Route>(route_of(method, target)), {.app_code = app_code, .data = data},
                   as_json);
}

TEST(KvAnswers, ValuesAreRawBytesUnlessJsonIsRequested) {
  const std::string value("\xff\0", 2);
  const Answer raw = answered(Method::get, "/v1/kv/a", packed(value, 7), false);
  EXPECT_EQ(raw.body, value);
  EXPECT_EQ(raw.version, 7u);
  EXPECT_EQ(answered(Method::get, "/v1/kv/a", packed(value, 7), true).body,
            "{\"key\":\"a\",\"value\":\"/wA=\",\"value_encoding\":\"base64\",\"version\":7}\n");
  const Answer list = answered(Method::get, "/v1/kv/",
                               packed(true, std::make_tuple(std::make_tuple("k", "v", 8))), false);
  EXPECT_EQ(list.body,
            "{\"keys\":[{\"key\":\"k\",\"value\":\"v\",\"version\":8}],\"more\":true}\n");
}

TEST(KvAnswers, LargeIntegersAreNotRounded) {
  const std::string reply = packed(int64_t{9007199254740993}, 8);
  EXPECT_EQ(answered(Method::post, "/v1/kv/a/incr", reply, false).body, "9007199254740993");
  EXPECT_EQ(answered(Method::post, "/v1/kv/a/incr", reply, true).body,
            "{\"number\":9007199254740993,\"version\":8}\n");
}

TEST(KvAnswers, EachRefusalHasItsStatus) {
  const auto refused = [](int32_t code) {
    return summary(answered(Method::put, "/v1/kv/a", "", false, code));
  };
  EXPECT_EQ(refused(1), "404 refused");
  EXPECT_EQ(refused(2), "412 refused");
  EXPECT_EQ(refused(3), "409 refused");
  EXPECT_EQ(refused(5), "413 refused");
  EXPECT_EQ(refused(99), "409 refused");
  EXPECT_EQ(summary(answered(Method::put, "/v1/kv/a", "odd", false)), "500 done");
  EXPECT_EQ(answered(Method::put, "/v1/kv/a", packed(12), false).status, 204u);
}

TEST(KvAnswers, APrefixEndsBeforeTheNextOne) {
  EXPECT_EQ(end_of_prefix("ab"), "ac");
  EXPECT_EQ(end_of_prefix("a\xff\xff"), "b");
  EXPECT_EQ(end_of_prefix("\xff"), std::nullopt);
  EXPECT_EQ(end_of_prefix(""), std::nullopt);
}

}  // namespace
}  // namespace gateway::TEST_FILE
