// The ring of unapplied writes, compared with a plain list while it grows, shrinks and wraps.
#include "tables/rows/changes.hpp"

#include <gtest/gtest.h>

#include <deque>

#include "base/prng.hpp"

namespace raftcs::tables::TEST_FILE {
namespace {

TEST(Changes, FindTheNewestChangeOfEachKey) {
  Prng random(1);
  Changes changes;
  std::deque<std::string> keys;
  for (uint64_t step = 0; step < 12'000; ++step) {
    const std::string key = std::to_string(random.below(300));
    if (step == 9000) {
      changes.clear();
      keys.clear();
    } else if (keys.empty() || random.chance(step < 9000 ? 0.8 : 0.5)) {
      changes.push_back(key, key + "=", false, step);
      keys.push_back(key);
    } else if (random.chance(0.5)) {
      changes.pop_back();
      keys.pop_back();
    } else {
      changes.pop_front();
      keys.pop_front();
    }
    if (!random.chance(step % 3000 < 200 ? 0.5 : 0.005)) continue;
    Changes::ByKey expected;
    for (size_t i = 0; i < keys.size(); ++i) expected[keys[i]] = changes.begin() + i;
    ASSERT_EQ(changes.by_key(), expected);
    ASSERT_EQ(changes.newest(key), expected.contains(key) ? expected[key] : 0);
    for (const auto& [each, position] : expected) {
      ASSERT_EQ(changes.newest(each), position);
      ASSERT_EQ(changes.at(position).value, each + "=");
    }
  }
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
