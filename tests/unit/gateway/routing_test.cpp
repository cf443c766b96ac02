// routing_test.cpp: parsing request targets, and the errors for invalid ones.
#include "gateway/routing.hpp"

#include <gtest/gtest.h>

#include "requests.hpp"

namespace gateway::TEST_FILE {
namespace {

Route route(Method method, std::string_view target) {
  auto found = route_of(method, target);
  EXPECT_EQ(summary(found), "") << target;
  return std::holds_alternative<Route>(found) ? std::get<Route>(found) : Route{};
}

TEST(Routing, KeysAreBytesAndMayHaveSlashes) {
  const Route simple = route(Method::get, "/v1/kv/colour");
  EXPECT_EQ(simple.action, Action::get);
  EXPECT_EQ(simple.service, "kv");
  EXPECT_EQ(simple.key, "colour");
  EXPECT_EQ(route(Method::put, "/v1/kv/a/b%20c%2F").key, "a/b c/");
  EXPECT_EQ(route(Method::erase, "/v1/kv/%ff%00+").key, std::string("\xff\0+", 3));
  EXPECT_EQ(route(Method::get, "/v1/kv/a?service=other%20one").service, "other one");
}

TEST(Routing, ATrailingSlashSelectsAPrefix) {
  const Route some = route(Method::get, "/v1/kv/settings/?limit=7&after=settings%2Fa");
  EXPECT_EQ(some.action, Action::list);
  EXPECT_EQ(some.key, "settings/");
  EXPECT_EQ(some.limit, 7);
  EXPECT_EQ(some.after, "settings/a");
  EXPECT_EQ(route(Method::get, "/v1/kv/").key, "");
  const Route watch = route(Method::get, "/v1/kv/settings/?watch=1&from=1234");
  EXPECT_EQ(watch.action, Action::watch);
  EXPECT_TRUE(watch.is_prefix);
  EXPECT_EQ(watch.from, 1234u);
  EXPECT_FALSE(route(Method::get, "/v1/kv/colour?watch=1").is_prefix);
}

TEST(Routing, ReadsMayHaveBounds) {
  for (const char* target :
       {"/v1/kv/a?max_age_ms=500&min_index=7", "/v1/kv/a/?min_index=7&max_age_ms=500"}) {
    const ReadBounds bounds = route(Method::get, target).bounds;
    EXPECT_EQ(bounds.max_age_ms, 500);
    EXPECT_EQ(bounds.min_index, 7u);
  }
  EXPECT_EQ(route(Method::post, "/v1/query/a?min_index=7").bounds.min_index, 7u);
  for (const char* target :
       {"/v1/query/a?service=b", "/v1/call/a?min_index=7", "/v1/kv/a/incr?max_age_ms=500"})
    EXPECT_EQ(summary(route_of(Method::post, target)), "400 refused") << target;
  EXPECT_EQ(summary(route_of(Method::get, "/v1/kv/a?max_age_ms=0")), "400 refused");
}

TEST(Routing, OnlyWritingRoutesNeedTheWriteRole) {
  const Route increment = route(Method::post, "/v1/kv/a/b/incr?by=-5");
  EXPECT_EQ(increment.action, Action::increment);
  EXPECT_EQ(increment.key, "a/b");
  EXPECT_EQ(increment.by, -5);
  EXPECT_TRUE(increment.writes());
  EXPECT_TRUE(route(Method::post, "/v1/call/my-service").writes());
  EXPECT_FALSE(route(Method::post, "/v1/query/my-service").writes());
  EXPECT_FALSE(route(Method::get, "/openapi.yaml").writes());
}

TEST(Routing, InvalidRequestsGetTheMatchingHttpError) {
  const auto refused = [](Method method, std::string_view target) {
    return summary(route_of(method, target));
  };
  EXPECT_EQ(refused(Method::get, "/"), "404 refused");
  EXPECT_EQ(refused(Method::get, "/v2/kv/a"), "404 refused");
  EXPECT_EQ(refused(Method::post, "/v1/call/"), "404 refused");
  EXPECT_EQ(refused(Method::get, "/v1/call/a"), "405 refused");
  EXPECT_EQ(refused(Method::post, "/v1/kv/a"), "405 refused");
  EXPECT_EQ(refused(Method::other, "/v1/kv/a"), "405 refused");
  EXPECT_EQ(refused(Method::put, "/v1/kv/a/"), "400 refused");
  EXPECT_EQ(refused(Method::erase, "/v1/kv/"), "400 refused");
  for (const char* target :
       {"/v1/kv/%", "/v1/kv/%4", "/v1/kv/%zz", "/v1/kv/a?limit=1", "/v1/kv/a/?limit=0",
        "/v1/kv/a/?limit=10001", "/v1/kv/a/?limit=1x", "/v1/kv/a?from=1",
        "/v1/kv/a?watch=1&from=-1", "/v1/kv/a?watch=1&from=9223372036854775808",
        "/v1/kv/a?service=", "/v1/kv/a?service=%00", "/v1/kv/a?unknown"})
    EXPECT_EQ(refused(Method::get, target), "400 refused") << target;
  EXPECT_EQ(refused(Method::get, "/v1/kv/?limit=10000"), "");  // kListedMax
  EXPECT_EQ(refused(Method::head, "/v1/kv/a?watch=1"), "400 refused");
  EXPECT_EQ(std::get<Answer>(route_of(Method::get, "/v1/sql/a")).allow, "POST");
}

}  // namespace
}  // namespace gateway::TEST_FILE
