// key_search_test.cpp: the order and the timing of handshakes with several trusted keys.
#include "net/key_search.hpp"

#include <gtest/gtest.h>

namespace raftcs::net::TEST_FILE {
namespace {

struct KeySearchTest : testing::Test {
  KeySearch search(const KnownKeys& known, bool allows_keyless = false) {
    const Credentials trusted{{}, {a, b, c, a}, allows_keyless};
    return {std::make_shared<const Credentials>(trusted), known, "here"};
  }
  Mono later() { return now = now + kNextKeyNs; }

  const CurveKey a = make_key_pair()->public_key, b = make_key_pair()->public_key,
                 c = make_key_pair()->public_key;
  Mono now{kNsPerSecond};
};

TEST_F(KeySearchTest, KeysOverlapOnlyWhenTheServerResponds) {
  KeySearch keys = search({});
  EXPECT_EQ(keys.next(false, now), a);
  EXPECT_FALSE(keys.next(true, now));
  EXPECT_FALSE(keys.next(false, later()));
  EXPECT_EQ(keys.next(true, later()), b);
  keys.failed();
  EXPECT_EQ(keys.next(true, now), c);
  EXPECT_EQ(keys.due(), Mono::never());
  keys.failed();
  EXPECT_FALSE(keys.is_exhausted());
  keys.failed();
  EXPECT_TRUE(keys.is_exhausted());
}

TEST_F(KeySearchTest, OnlyNewKeysContinueAnExhaustedSearch) {
  KeySearch keys = search({});
  while (keys.next(true, now)) keys.failed();
  keys.add_new({a, c});
  EXPECT_TRUE(keys.is_exhausted());
  const CurveKey rotated = make_key_pair()->public_key;
  keys.add_new({a, rotated, rotated});
  EXPECT_EQ(keys.next(true, now), rotated);
  keys.failed();
  keys.add_new({a, rotated});
  EXPECT_TRUE(keys.is_exhausted());
}

TEST_F(KeySearchTest, ARankStartsWhenTheOneBeforeHasFailed) {
  KeySearch keys = search({{"here", c}, {"there", a}}, true);
  for (const CurveKey& expected : {c, b, a, CurveKey()}) {
    EXPECT_EQ(keys.next(true, now), expected);
    EXPECT_FALSE(keys.next(true, later()));
    keys.failed();
  }
  EXPECT_TRUE(keys.is_exhausted());
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
