// The copy-on-write tree, compared with std::map under random changes and pins.
#include "table_store/store.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <map>

#include "base/check.hpp"
#include "base/prng.hpp"
#include "table_store/verify.hpp"

namespace raftcs::store::TEST_FILE {
namespace {

using Model = std::map<std::string, std::string>;

std::string key_number(uint64_t n) {
  const std::string digits = std::to_string(n);
  return std::string(8 - digits.size(), '0') + digits;
}

Model contents(const Tree& tree) {
  Model all;
  tree.for_each([&](const Row& row) {
    EXPECT_TRUE(all.empty() || all.rbegin()->first < row.key);
    return all.emplace(row.key, row.value).second;
  });
  return all;
}

void expect_same_neighbours(const Tree& tree, const Model& model, const std::string& key) {
  const auto from = model.lower_bound(key);
  const auto key_of = [](const std::optional<Row>& row) {
    return row ? std::string(row->key) : "none";
  };
  ASSERT_EQ(key_of(tree.first_from(key)), from == model.end() ? "none" : from->first);
  ASSERT_EQ(key_of(tree.last_before(key)), from == model.begin() ? "none" : std::prev(from)->first);
  ASSERT_EQ(tree.get(key),
            model.contains(key) ? std::optional<std::string_view>(model.at(key)) : std::nullopt);
}

TEST(Store, MatchesAMapAndKeepsEveryPinnedVersion) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Prng random(seed);
    const auto store = Store::create().value();
    Model model;
    std::vector<std::pair<std::shared_ptr<const Version>, Model>> pins;
    // Long keys make the tree deep.
    const auto some_key = [&] {
      if (seed > 6) {  // keys that are prefixes of each other, or share long ones
        std::string key(random.below(3) * 130, 'p');
        for (uint64_t n = random.below(8); n > 0; --n) key += "\0a\xff"[random.below(3)];
        return key;
      }
      const uint64_t n = random.below(1500);
      return key_number(n) + std::string(seed % 2 == 0 ? n * 7 % (kKeyBytesMax - 7) : 0, '\0');
    };
    for (int step = 0; step < 9000; ++step) {
      const std::string key = some_key();
      if (random.chance(step % 3000 < 1500 ? 0.8 : 0.1)) {
        const std::string value(random.below(random.chance(0.05) ? 9000 : 200),
                                static_cast<char>(step));
        ASSERT_TRUE(store->put(key, value).is_ok());
        model[key] = value;
      } else if (random.chance(0.01)) {
        size_t rows = random.below(80);
        ASSERT_TRUE(store->erase_from(key, rows).is_ok());
        for (auto row = model.lower_bound(key); rows > 0 && row != model.end(); --rows)
          row = model.erase(row);
      } else {
        ASSERT_TRUE(store->erase(key).is_ok());
        model.erase(key);
      }
      expect_same_neighbours(store->tree(), model, some_key());
      if (random.chance(0.01)) pins.emplace_back(store->pin(), model);
      if (pins.size() < 4 || !random.chance(0.1)) continue;
      const auto pin = pins.begin() + static_cast<ptrdiff_t>(random.below(pins.size()));
      ASSERT_EQ(contents(pin->first->tree()), pin->second) << "seed " << seed;
      pins.erase(pin);
    }
    EXPECT_EQ(read_verified(*store->pin(), [](const Row&) { return true; }), Verdict::intact);
    const auto copy = Store::create().value();
    for (const auto& [key, value] : model) ASSERT_TRUE(copy->put(key, value).is_ok());
    EXPECT_EQ(copy->digest(), store->digest());
    for (const auto& [key, value] : model) ASSERT_TRUE(store->erase(key).is_ok());
    EXPECT_NE(copy->digest(), store->digest());
    pins.clear();
    EXPECT_EQ(store->pin()->bytes, 0u);
    while (store->trim()) continue;
    EXPECT_EQ(store->memory_bytes(), 0u) << "seed " << seed;
  }
  EXPECT_EQ(check_failures(), 0u);
}

TEST(Store, ALongLivedPinCostsAtMostOneCopy) {
  const auto store = Store::create().value();
  const std::string row(100, 'r');
  for (uint64_t n = 0; n < 2000; ++n) ASSERT_TRUE(store->put(key_number(n), row).is_ok());
  const uint64_t before = store->memory_bytes();
  const auto snapshot = store->pin();
  Prng random(1);
  for (std::shared_ptr<const Version> latest; latest == nullptr || latest->head < 5000;) {
    ASSERT_TRUE(store->put(key_number(random.below(2000)), row).is_ok());
    store->set_head(store->head() + 1);
    latest = store->pin();
  }
  EXPECT_LE(store->memory_bytes(), 2 * before + 8 * kPageBytes);
}

TEST(Store, ReusesTheMemoryOfAPinThatEndsWithinALargeTransaction) {
  constexpr uint64_t kRows = 100'000;
  const auto store = Store::create().value();
  const auto rewrite = [&] {
    for (uint64_t n = 0; n < kRows; n += 8) ASSERT_TRUE(store->put(key_number(n), "new").is_ok());
  };
  for (uint64_t n = 0; n < kRows; ++n)
    ASSERT_TRUE(store->put(key_number(n), std::string(100, 'r')).is_ok());
  const uint64_t one_copy = store->memory_bytes();
  auto reader = store->pin();
  rewrite();
  const auto applied = store->pin();
  reader.reset();
  rewrite();
  EXPECT_LT(store->memory_bytes(), one_copy * 9 / 4);
}

TEST(Store, ReturnsTheMemoryOfALargePinInShortSteps) {
  const auto store = Store::create().value();
  const auto fill = [&](char byte) {
    for (uint64_t n = 0; n < 400; ++n)
      ASSERT_TRUE(store->put(key_number(n), std::string(100'000, byte)).is_ok());
  };
  fill('a');
  auto snapshot = store->pin();
  const auto resident_bytes = [memory = snapshot->memory] {
    struct stat file{};
    return ::fstat(memory->fd(), &file) == 0 ? file.st_blocks * 512 : 0;
  };
  fill('b');
  const int64_t before = resident_bytes();
  snapshot.reset();
  EXPECT_TRUE(store->trim());
  EXPECT_GT(resident_bytes(), before - (2 << 20));
  while (store->trim()) continue;
  EXPECT_LT(resident_bytes(), before - (20 << 20));
  fill('c');
  EXPECT_TRUE(store->tree().get(key_number(7)) == std::string(100'000, 'c'));
}

TEST(Store, CountsTheBytesOfEachSpace) {
  const auto store = Store::create().value();
  ASSERT_TRUE(store->put(key_in(Space::first_table, "a"), "long value").is_ok());
  ASSERT_TRUE(store->put(key_in(Space::first_table, "a"), "short").is_ok());
  ASSERT_TRUE(store->put(key_in(Space::tasks, "b"), "").is_ok());
  const auto version = store->pin();
  ASSERT_TRUE(store->erase(key_in(Space::tasks, "b")).is_ok());
  EXPECT_EQ(store->space_bytes(Space::first_table), 8u);
  EXPECT_EQ(store->space_bytes(Space::tasks), 0u);
  EXPECT_EQ(version->space_bytes(Space::tasks), 3u);
}

TEST(Store, PagesStayWellFilledInAnyOrderOfInsertion) {
  constexpr uint64_t kRows = 5000;
  for (const uint64_t stride : {uint64_t{1}, kRows - 1, uint64_t{1237}}) {
    const auto store = Store::create().value();
    for (uint64_t n = 0; n < kRows; ++n)
      ASSERT_TRUE(store->put(key_number(n * stride % kRows), std::string(100, 'r')).is_ok());
    EXPECT_LT(store->memory_bytes(), kRows * 108 * (stride == 1 ? 1.15 : 1.45)) << stride;
  }
}

TEST(Store, FullLeavesShareTheirRowsInsteadOfSplitting) {
  const auto store = Store::create().value();
  const std::string row(100, 'r');
  for (uint64_t n = 0; n < 20'000; ++n) ASSERT_TRUE(store->append(key_number(n), row).is_ok());
  EXPECT_LT(store->memory_bytes(), store->data_bytes() * 105 / 100);
  Prng random(1);
  for (int added = 0; added < 2000; ++added)
    ASSERT_TRUE(store->put(key_number(random.below(20'000)) + "+", row).is_ok());
  EXPECT_LT(store->memory_bytes(), store->data_bytes() * 145 / 100);
}

TEST(Store, AscendingLongKeysFillTheInnerPagesToo) {
  const auto store = Store::create().value();
  const std::string prefix(kKeyBytesMax - 8, 'p');
  for (uint64_t n = 0; n < 3000; ++n)
    ASSERT_TRUE(store->append(prefix + key_number(n), "").is_ok());
  EXPECT_LT(store->memory_bytes(), store->data_bytes() * 182 / 100);
  EXPECT_EQ(read_verified(*store->pin(), [](const Row&) { return true; }), Verdict::intact);
}

TEST(Store, AppendEqualsPutForAnyKeyAndUnderPins) {
  Prng random(1);
  const auto store = Store::create().value();
  const auto by_put = Store::create().value();
  Model model;
  std::optional<std::pair<std::shared_ptr<const Version>, Model>> pin;
  for (uint64_t n = 1; n <= 6000; ++n) {
    const std::string key =
        key_number(random.chance(0.1) ? n - random.below(std::min(n, 60ul)) : n);
    const std::string value(random.below(random.chance(0.05) ? 3000 : 100), static_cast<char>(n));
    ASSERT_TRUE(store->append(key, value).is_ok() && by_put->put(key, value).is_ok());
    model[key] = value;
    if (n % 1000 == 500) pin.emplace(store->pin(), model);
    if (n % 1000 != 600) continue;
    ASSERT_EQ(contents(pin->first->tree()), pin->second);
    pin.reset();
    store->collect_pins();
  }
  EXPECT_EQ(contents(store->tree()), model);
  EXPECT_EQ(store->digest(), by_put->digest());
  EXPECT_EQ(store->data_bytes(), by_put->data_bytes());
  EXPECT_EQ(read_verified(*store->pin(), [](const Row&) { return true; }), Verdict::intact);
}

TEST(Store, AnotherMappingReadsAVersionThatSpansSegments) {
  const auto store = Store::create().value();
  for (char n = 'a'; n <= 'e'; ++n)
    ASSERT_TRUE(store->put({&n, 1}, std::string(kValueBytesMax, n)).is_ok());
  const auto version = store->pin();
  const auto mapping = Memory::open_read_only(::fcntl(version->memory->fd(), F_DUPFD_CLOEXEC, 0));
  ASSERT_EQ(version->segments, 2u);
  ASSERT_TRUE(mapping->map_segments(version->segments).is_ok());
  EXPECT_TRUE(Tree(*mapping, version->root).get("e") == std::string(kValueBytesMax, 'e'));
}

}  // namespace
}  // namespace raftcs::store::TEST_FILE
