// After any history, the memory that the kernel counts for a store follows the store's data.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <map>

#include "base/check.hpp"
#include "base/prng.hpp"
#include "table_store/store.hpp"
#include "table_store/verify.hpp"

namespace raftcs::store::TEST_FILE {
namespace {

constexpr uint64_t kMiB = 1 << 20;

// A store with a model of its rows. It keeps its latest version pinned, as a node does.
class History {
 public:
  explicit History(size_t prefix_bytes = 0) : prefix_(prefix_bytes, 'p') {}

  void put(uint64_t n, size_t bytes) {
    ASSERT_TRUE(store->put(key(n), value(n, bytes)).is_ok());
    sizes[n] = bytes;
  }
  void erase(uint64_t n) {
    ASSERT_TRUE(store->erase(key(n)).is_ok());
    sizes.erase(n);
  }
  uint64_t resident_bytes() const {
    struct stat file{};
    EXPECT_EQ(::fstat(latest->memory->fd(), &file), 0);
    return static_cast<uint64_t>(file.st_blocks) * 512;
  }
  bool step() {
    const uint64_t before = resident_bytes();
    const bool has_more = store->trim() || store->has_old_pins();
    EXPECT_LE(resident_bytes(), before + 4 * kMiB);
    EXPECT_LE(before, resident_bytes() + kMiB);
    latest = store->pin();
    return has_more;
  }
  void expect_to_settle() {
    const uint64_t digest = store->digest();
    for (int steps = 0; step(); ++steps) ASSERT_LT(steps, 2000);
    uint64_t data_bytes = 0;
    for (const auto& [n, bytes] : sizes) {
      data_bytes += key(n).size() + bytes + 10;
      ASSERT_TRUE(latest->tree().get(key(n)) == value(n, bytes)) << n;
    }
    EXPECT_LE(resident_bytes(), 2 * data_bytes + 8 * kMiB);
    EXPECT_EQ(latest->data_bytes(), data_bytes);
    EXPECT_EQ(latest->resident_bytes(), resident_bytes());
    EXPECT_EQ(latest->digest, digest);
    expect_intact(*latest);
    EXPECT_EQ(check_failures(), 0u);
  }
  static void expect_intact(const Version& version) {
    EXPECT_EQ(read_verified(version, [](const Row&) { return true; }), Verdict::intact);
  }

  const std::unique_ptr<Store> store = Store::create().value();
  std::shared_ptr<const Version> latest = store->pin();
  std::map<uint64_t, size_t> sizes;

 private:
  std::string key(uint64_t n) const {
    std::string text = prefix_;
    append_number(&text, n, 4);
    return text;
  }
  static std::string value(uint64_t n, size_t bytes) {
    std::string text(bytes, static_cast<char>(n + bytes));
    return text;
  }

  const std::string prefix_;
};

TEST(Compaction, AnyHistorySettlesWithinTwiceItsData) {
  constexpr size_t kPrefixBytes[] = {0, 300, kKeyBytesMax - 4};
  constexpr size_t kRowBytesMax[] = {1000, 4000, 20'000, 300'000};
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Prng random(seed);
    History history(kPrefixBytes[seed % 3]);
    std::shared_ptr<const Version> reader;
    const auto sometimes_trim = [&] {
      if (!random.chance(0.004)) return;
      history.step();
      if (!random.chance(0.03)) return;
      if (reader != nullptr) History::expect_intact(*reader);
      reader = reader == nullptr ? history.latest : nullptr;
    };
    for (int round = 0; round < 2; ++round) {
      const size_t bytes_max = kRowBytesMax[random.below(4)];
      const uint64_t stride = random.chance(0.5) ? 1 : random.below(UINT32_MAX) | 1;
      for (uint64_t i = random.below(9000); history.store->data_bytes() < 24 * kMiB; ++i) {
        history.put(i * stride & UINT32_MAX, bytes_max / 4 + random.below(bytes_max * 3 / 4));
        sometimes_trim();
      }
      const uint64_t kept_every = 2 + random.below(12);
      const bool shrinks = random.chance(0.4);
      uint64_t place = 0;
      for (const auto& [n, bytes] : std::map(history.sizes)) {
        if (place++ % kept_every == 0) continue;
        if (shrinks)
          history.put(n, random.below(bytes / 8 + 1));
        else
          history.erase(n);
        sometimes_trim();
      }
      reader.reset();
      history.expect_to_settle();
    }
  }
}

// The ratio must hold without the constant, which would hide it at this size.
TEST(Compaction, PacksTheWorstSizesBelowTwiceTheirData) {
  const std::pair<size_t, size_t> shapes[] = {{1036, 0}, {1007, 0}, {1004, 17}};
  for (const auto& [prefix_bytes, row_bytes] : shapes) {
    SCOPED_TRACE(prefix_bytes);
    History history(prefix_bytes);
    for (uint64_t n = 0; n < 9000; ++n) history.put(n, row_bytes);
    for (uint64_t n = 0; n < 9000; n += 3) history.erase(n);  // one of the three in each leaf
    ASSERT_GT(history.store->memory_bytes(), history.store->data_bytes() * 5 / 2);
    history.expect_to_settle();
    EXPECT_LT(history.store->memory_bytes(), history.store->data_bytes() * 19 / 10);
  }
}

TEST(Compaction, BeginsAtOneAndAHalfTimesTheData) {
  History history;
  for (uint64_t n = 0; n < 100'000; ++n) history.put(n, 490);
  for (uint64_t n = 0; n < 100'000; ++n)
    if (n % 5 < 2) history.erase(n);
  ASSERT_LT(history.store->memory_bytes(), history.store->data_bytes() * 19 / 10);
  history.expect_to_settle();
  EXPECT_LT(history.store->memory_bytes(), history.store->data_bytes() * 11 / 10);
}

TEST(Compaction, ThatCannotReachItsBoundRepeatsOnlyAfterGrowth) {
  constexpr uint64_t kRows = 27'000;
  History history(1007);
  for (uint64_t n = 0; n < 2 * kRows; n += 2) history.put(n, 0);
  history.expect_to_settle();
  const uint64_t packed_bytes = history.store->memory_bytes();
  ASSERT_GT(packed_bytes, history.store->data_bytes() * 3 / 2 + kSettledSlackBytes / 2);
  for (uint64_t n = 1; n < 200; n += 2) {
    history.put(n * 101, 0);
    history.latest = history.store->pin();
    ASSERT_FALSE(history.store->trim());
    ASSERT_TRUE(history.store->is_pinned());
  }
  for (uint64_t n = 0; n < 2 * kRows; n += 6) history.erase(n);
  history.expect_to_settle();
  EXPECT_LT(history.store->memory_bytes(), packed_bytes * 3 / 4);
}

TEST(Compaction, ShrunkenAndDeletedRowsReturnTheirMemory) {
  for (const size_t row_bytes : {size_t{1000}, size_t{2500}}) {
    History history;
    for (uint64_t n = 0; n < 16'000; ++n) history.put(n, row_bytes);
    for (uint64_t n = 0; n < 16'000; ++n) history.put(n, 1);
    history.expect_to_settle();
    for (uint64_t n = 0; n < 16'000; ++n) history.erase(n);
    history.expect_to_settle();
    EXPECT_EQ(history.store->memory_bytes(), 0u);
  }
}

TEST(Compaction, WaitsForALongLivedPinInsteadOfCopyingTheStore) {
  History history;
  for (uint64_t n = 0; n < 12'000; ++n) history.put(n, 2100);
  for (uint64_t n = 0; n < 12'000; ++n)
    if (n % 4 != 0) history.erase(n);
  auto snapshot = history.store->pin();
  const uint64_t before = history.resident_bytes();
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(history.step());
  EXPECT_LE(history.resident_bytes(), before);
  History::expect_intact(*snapshot);
  snapshot.reset();
  history.expect_to_settle();
}

TEST(Compaction, WritesAfterADeletionCauseNoTrimming) {
  History history;
  for (uint64_t n = 0; n < 12'000; ++n) history.put(n, 2100);
  for (uint64_t n = 0; n < 12'000; ++n) history.erase(n);
  history.expect_to_settle();
  for (uint64_t i = 0; i < 2000; ++i) {
    history.put(i % 100, i % 10 == 0 ? 50'000 : 100);
    history.latest = history.store->pin();
    ASSERT_FALSE(history.store->trim());
  }
}

}  // namespace
}  // namespace raftcs::store::TEST_FILE
