// The map of the reference plugins, compared with std::map. A copy must stay unchanged, and may be
// read and destroyed on another thread.
#include <gtest/gtest.h>

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <thread>

#include "raftcs_cow_map.hpp"

namespace raftcs_sm::TEST_FILE {
namespace {

// Narrow nodes: a few thousand keys make many levels.
using Map = CowMap<std::string, uint64_t, 6>;
using Model = std::map<std::string, uint64_t, std::less<>>;

std::string key_of(uint64_t n) { return "a key that is allocated " + std::to_string(n); }

void expect_equal(const Map& map, const Model& model) {
  ASSERT_EQ(map.size(), model.size());
  ASSERT_EQ(map.empty(), model.empty());
  auto it = map.begin();
  for (const auto& [key, value] : model) {
    ASSERT_NE(it, map.end());
    ASSERT_EQ(it->key, key);
    ASSERT_EQ(it->value, value);
    ++it;
  }
  ASSERT_EQ(it, map.end());
}

void expect_found(const Map& map, const Model& model, const std::string& key) {
  const auto here = model.find(key);
  const uint64_t* value = map.find(std::string_view(key));
  ASSERT_EQ(value != nullptr, here != model.end()) << key;
  if (value != nullptr) {
    ASSERT_EQ(*value, here->second);
  }
  auto next = model.lower_bound(key);
  auto it = map.lower_bound(std::string_view(key));
  for (int n = 0; n < 20 && next != model.end(); ++n, ++next, ++it) {
    ASSERT_NE(it, map.end());
    ASSERT_EQ(it->key, next->first);
  }
  if (next == model.end()) {
    ASSERT_EQ(it, map.end());
  }
}

// The order is that of std::string, for any bytes and any length of common prefix.
TEST(CowMap, StringKeysAreOrderedBytewise) {
  std::mt19937_64 random(7);
  const auto text = [&random] {
    std::string bytes(random() % 20, '\0');
    for (char& each : bytes) each = "\0a\x7f\xff"[random() % 4];
    return bytes;
  };
  for (int n = 0; n < 200'000; ++n) {
    const std::string a = text(), b = random() % 2 == 0
                                          ? text()
                                          : a.substr(0, random() % (a.size() + 1)) + text();
    Map map;
    map[a] = 1;
    map[std::string_view(b)] = 2;
    ASSERT_EQ(map.size(), a == b ? 1u : 2u);
    ASSERT_EQ(map.begin()->key, std::min(a, b));
  }
}

// The keys of a node share a prefix of several words or none, end within a word, or have zeros
// where others end. Some lookups use a key that lacks the node's prefix.
TEST(CowMap, FindsStringKeysWithCommonPrefixes) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const auto text = [&random](size_t size) {
      std::string bytes(size, '\0');
      for (char& each : bytes) each = "\0a\xff\xff"[random() % 4];
      return bytes;
    };
    const std::string stems[] = {text(8), text(17), text(30), std::string(30, '\xff')};
    const auto key = [&] {
      const std::string& stem = stems[random() % 4];
      const size_t size = random() % 4 == 0 ? random() % 31 : stem.size();
      return stem.substr(0, size) + text(random() % 6);
    };
    Map map;
    Model model;
    for (uint64_t step = 0; step < 2000; ++step) {
      const std::string changed = key();
      const auto next = model.lower_bound(changed);
      if (next != model.end() && random() % 4 < (step < 1200 ? 1u : 3u)) {
        ASSERT_TRUE(map.erase(next->first));
        model.erase(next);
      } else {
        map[changed] = model[changed] = step;
      }
      ASSERT_NO_FATAL_FAILURE(expect_found(map, model, changed));
      ASSERT_NO_FATAL_FAILURE(expect_found(map, model, key()));
    }
    expect_equal(map, model);
  }
}

TEST(CowMap, AcceptsStringLiteralsAsKeys) {
  Map map;
  for (const char* key : {"b", "a", "c"}) map[key] = 1;
  EXPECT_NE(map.find(std::string_view("a")), nullptr);
  EXPECT_NE(map.find("c"), nullptr);
  EXPECT_EQ(map.find("d"), nullptr);
}

struct Backwards {
  std::string text;
  operator std::string_view() const { return text; }
  bool operator<(const Backwards& other) const { return other.text < text; }
};

TEST(CowMap, KeysMayHaveAnOrderOfTheirOwn) {
  CowMap<Backwards, int> map;
  for (const char* key : {"b", "a", "c"}) map[Backwards{key}] = 1;
  EXPECT_EQ(map.begin()->key.text, "c");
}

// Grows and shrinks, in random, ascending and descending order; copies live on meanwhile.
TEST(CowMap, MatchesStdMapAndCopiesAreUnaffectedByChanges) {  // kLeafMax
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Map map;
    Model model;
    std::deque<std::pair<Map, Model>> copies;
    uint64_t next = 1'000'000;
    for (int phase = 0; phase < 8; ++phase) {
      const uint64_t order = random() % 3, keys = 1 + random() % 3000;
      const uint64_t removed = random() % 100;  // percent of the steps
      for (int step = 0; step < 1500; ++step) {
        next += order == 2 ? uint64_t(-1) : 1;
        const std::string key = key_of(order == 0 ? random() % keys : next);
        if (random() % 100 < removed && !model.empty()) {
          auto victim = model.lower_bound(key_of(random() % keys));
          if (victim == model.end()) victim = model.begin();
          const std::string gone = victim->first;
          model.erase(victim);
          ASSERT_TRUE(map.erase(gone));
          ASSERT_FALSE(map.erase(gone));
        } else {
          map[std::string_view(key)] += 7;
          model[key] += 7;
        }
        if (step % 100 == 0) expect_found(map, model, key_of(random() % keys));
        if (random() % 200 == 0) copies.emplace_back(map, model);
        if (random() % 200 == 0 && !copies.empty()) {
          const size_t which = random() % copies.size();
          expect_equal(copies[which].first, copies[which].second);
          if (random() % 8 == 0)
            std::swap(copies[which].first, map), model.swap(copies[which].second);
          copies.erase(copies.begin() + static_cast<ptrdiff_t>(which));
        }
      }
      ASSERT_NO_FATAL_FAILURE(expect_equal(map, model));
    }
    for (const auto& [copy, then] : copies) expect_equal(copy, then);
    while (!map.empty()) map.erase(std::string(map.begin()->key));
    EXPECT_EQ(map.begin(), map.end());
    for (const auto& [copy, then] : copies) expect_equal(copy, then);
  }
}

// Covers duplicate keys, new keys in one leaf, leaf splits, and copies that share leaves.
TEST(CowMap, ChangeEachEqualsSequentialChanges) {  // kAtOnceMax
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Map map, copy;
    Model model, then;
    for (int step = 0; step < 100; ++step) {
      const uint64_t from = random() % 2000, range = 1 + random() % (step % 2 == 0 ? 20 : 2000);
      std::vector<std::string> keys(random() % 40);
      for (std::string& key : keys) key = key_of(from + random() % range);
      size_t calls = 0;
      map.change_each(
          keys.size(), [&](size_t i) { return std::string_view(keys[i]); },
          [&](size_t i, uint64_t& value) {
            EXPECT_EQ(i, calls++);
            EXPECT_EQ(value++, model[keys[i]]++);
          });
      ASSERT_EQ(calls, keys.size());
      if (random() % 10 != 0) continue;
      ASSERT_NO_FATAL_FAILURE(expect_equal(copy, then));
      copy = map;
      then = model;
    }
    expect_equal(map, model);
    expect_equal(copy, then);
  }
}

// A snapshot thread can destroy its copy at any time. Here that happens at each key lookup in turn.
TEST(CowMap, ACopyMayBeDestroyedDuringChangeEach) {
  const std::vector<uint64_t> keys = {9, 10, 11, 12, 9, 13, 14, 8};
  for (size_t ends_at = 0; ends_at < 3 * keys.size(); ++ends_at) {
    CowMap<uint64_t, uint64_t, 6> map;
    for (uint64_t n = 0; n < 40; n += 2) map[n] = n;
    std::optional copy(map);
    size_t asked = 0;
    const auto key_at = [&](size_t i) {
      if (asked++ == ends_at) copy.reset();
      return keys[i];
    };
    map.change_each(keys.size(), key_at, [&](size_t i, uint64_t& value) { value = keys[i]; });
    EXPECT_EQ(map.size(), 23u);
    for (const auto& [key, value] : map) EXPECT_EQ(key, value) << ends_at;
  }
}

// A value is freed exactly when neither the map nor a copy refers to it.
TEST(CowMap, FreesValuesThatNoCopyReferences) {
  CowMap<uint64_t, std::shared_ptr<int>, 6> map;
  std::vector<std::weak_ptr<int>> values;
  for (uint64_t n = 0; n < 1000; ++n) {
    auto value = std::make_shared<int>(1);
    values.push_back(value);
    map[n] = value;
  }
  const auto alive = [&] {
    return std::count_if(values.begin(), values.end(), [](auto& v) { return !v.expired(); });
  };
  {
    const auto copy = map;
    for (uint64_t n = 0; n < 1000; ++n)
      if (n % 10 != 0) map.erase(n);
    EXPECT_EQ(alive(), 1000);
    EXPECT_EQ(copy.size(), 1000u);
  }
  EXPECT_EQ(alive(), 100);
  EXPECT_THROW((void)map.at(uint64_t{1}), std::out_of_range);
  EXPECT_EQ(*map.at(uint64_t{10}), 1);
  for (uint64_t n = 0; n < 1000; n += 10) map.erase(n);
  EXPECT_EQ(alive(), 0);
}

// Like the snapshot thread, the reader reads a copy while the original changes, and destroys it.
// The test is also meant for ThreadSanitizer.
TEST(CowMap, ACopyIsReadAndDroppedOnAnotherThread) {
  constexpr uint64_t kKeys = 5000, kCopies = 60;
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<Map> copies;
  uint64_t wrong = 0;
  std::thread reader([&] {
    for (uint64_t read = 0; read < kCopies; ++read) {
      std::unique_lock lock(mutex);
      changed.wait(lock, [&] { return !copies.empty(); });
      const Map copy = copies.front();
      copies.pop_front();
      lock.unlock();
      uint64_t count = 0, sum = 0;
      for (const auto& [key, value] : copy) ++count, sum += value;
      if (count == 0 || count != copy.size() || sum != copy.size() * read) ++wrong;
    }
  });
  Map map;
  for (uint64_t round = 0; round < kCopies; ++round) {
    for (uint64_t n = round; n < kKeys; n += 1 + round % 7) map[key_of(n)] = 0;
    for (uint64_t n = 0; n < kKeys; n += 3) map.erase(key_of(n));
    std::vector<std::string> keys;
    for (const auto& [key, value] : map) keys.push_back(key);
    for (const std::string& key : keys) map[key] = round;
    const std::lock_guard lock(mutex);
    copies.push_back(map);
    changed.notify_one();
  }
  reader.join();
  EXPECT_EQ(wrong, 0u);
}

}  // namespace
}  // namespace raftcs_sm::TEST_FILE
