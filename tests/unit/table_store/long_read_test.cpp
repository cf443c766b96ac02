// A long read sees exactly its state, whenever it is advanced, and costs about its changed rows.
#include "table_store/long_read.hpp"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <filesystem>
#include <list>
#include <map>
#include <thread>

#include "base/check.hpp"
#include "base/prng.hpp"
#include "sys/memory_limit.hpp"
#include "table_store/verify.hpp"

namespace raftcs::store::TEST_FILE {
namespace {

using Model = std::map<std::string, std::string>;
using Copy = std::optional<std::pair<std::string, std::string>>;

constexpr uint64_t kMiB = 1 << 20;

class Limit {
 public:
  Limit(int resource, rlim_t value) : resource_(resource) {
    EXPECT_EQ(::getrlimit(resource, &before_), 0);
    const rlimit limit{value, before_.rlim_max};
    EXPECT_EQ(::setrlimit(resource, &limit), 0);
  }
  ~Limit() { ::setrlimit(resource_, &before_); }

 private:
  int resource_;
  rlimit before_{};
};

std::string key_of(uint64_t n) {
  std::string key;
  append_number(&key, n, 4);
  return key;
}

Copy copy_of(const std::optional<Row>& row) {
  return row ? Copy(std::in_place, row->key, row->value) : std::nullopt;
}

// Reads up to `rows` rows from `key` on, in each way.
void expect_rows_at(const OldTree& tree, const Model& model, const std::string& key, size_t rows) {
  auto next = model.lower_bound(key);
  ASSERT_TRUE(copy_of(tree.first_from(key)) == (next == model.end() ? Copy() : Copy(*next)));
  ASSERT_TRUE(tree.get(key) ==
              (model.contains(key) ? std::optional<std::string_view>(next->second) : std::nullopt));
  std::string before = key;
  auto earlier = next;
  for (size_t i = 0; i < rows; ++i) {
    const Copy row = copy_of(tree.last_before(before));
    ASSERT_TRUE(row == (earlier == model.begin() ? Copy() : Copy(*--earlier)));
    if (!row) break;
    before = row->first;
  }
  const bool has_ended = tree.for_each_from(key, [&](const Row& row) {
    const bool is_right = next != model.end() && copy_of(row) == Copy(*next++);
    EXPECT_TRUE(is_right);
    return is_right && --rows > 0;
  });
  ASSERT_TRUE(has_ended ? next == model.end() : rows == 0);
}

// A store with a model, scans that read anywhere, and snapshots that read in parts.
class Readers {
 public:
  explicit Readers(uint64_t seed) : random(seed), shape_(seed % 4) {}

  void change() {
    uint64_t n = random.below(kKeys);
    const bool inserts = random.chance(0.55);
    for (uint64_t rows = random.chance(0.1) ? random.below(40) : 1; rows > 0; --rows, ++n)
      inserts ? put(key(n)) : erase(key(n));
    if (random.chance(0.002))
      while (!model_.empty()) erase(std::string(model_.begin()->first));
    store->set_head(store->head() + 1);
  }
  void begin() {
    if (scans_.size() == 3) end_scan();
    scans_.push_back({LongRead::begin(store->pin()), model_});
    if (snapshots_.size() < 3) snapshots_.push_back({VerifiedRead(store->pin()), model_});
  }
  void step() {
    change();
    if (random.chance(0.02)) begin();
    if (random.chance(0.3)) latest_ = store->pin();
    if (random.chance(0.1)) store->trim();
    if (random.chance(0.2)) store->advance_long_reads(random.below(4) * 2 * kPageBytes);
    for (const Scan& scan : scans_) {
      const ReadView view = scan.read->view();
      advanced_reads += view.saved != nullptr;
      expect_rows_at(view.tree(), scan.state, key(random.below(kKeys)), 1 + random.below(6));
    }
    snapshots_.remove_if([this](Snapshot& each) { return random.chance(0.15) && resume(each); });
  }
  void trim_without_a_budget() {
    latest_ = store->pin();
    store->advance_long_reads(UINT64_MAX);
    store->trim();
  }
  void finish() {
    while (!scans_.empty()) end_scan();
    while (!snapshots_.empty())
      snapshots_.remove_if([this](Snapshot& each) { return resume(each); });
    store->advance_long_reads(0);
    EXPECT_FALSE(store->has_long_reads());
    EXPECT_EQ(check_failures(), 0u);
  }

  Prng random;
  const std::unique_ptr<Store> store = Store::create().value();
  uint64_t advanced_reads = 0;

  void put(const std::string& at, size_t bytes) {
    model_[at].assign(bytes, static_cast<char>(random.below(2)));  // often an earlier value
    ASSERT_TRUE(store->put(at, model_[at]).is_ok());
  }
  void erase(const std::string& at) {
    ASSERT_TRUE(store->erase(at).is_ok());
    model_.erase(at);
  }

 private:
  static constexpr uint64_t kKeys = 600;

  struct Scan {
    std::shared_ptr<LongRead> read;
    Model state;
  };
  struct Snapshot {
    VerifiedRead read;
    Model unread;
  };

  std::string key(uint64_t n) const {
    if (shape_ == 0) return key_of(n);
    if (shape_ == 1) return key_of(n) + std::string(kKeyBytesMax - 4, '\0');  // a deep tree
    if (shape_ == 2) return key_of(n) + std::string(n * 7 % 500, 'k');
    std::string digits;  // the empty key, and keys that directly follow each other
    for (; n > 0; n = (n - 1) / 3) digits += "\0h\xff"[(n - 1) % 3];
    return digits;
  }
  void put(const std::string& at) { put(at, random.chance(0.05) ? 3000 : random.below(3) * 60); }
  void end_scan() {
    const ReadView view = scans_.front().read->view();
    expect_rows_at(view.tree(), scans_.front().state, "", SIZE_MAX);
    expect_rows_at(view.tree(), scans_.front().state, std::string(9, '\xff'), SIZE_MAX);
    scans_.pop_front();
  }
  // True: it has ended.
  bool resume(Snapshot& snapshot) {
    Model& unread = snapshot.unread;
    const Verdict verdict = snapshot.read.resume([&](const Row& row) {
      EXPECT_TRUE(!unread.empty() && copy_of(row) == Copy(*unread.begin()));
      if (!unread.empty()) unread.erase(unread.begin());
      if (random.chance(0.01)) {  // the writer does not wait for a part
        change();
        store->advance_long_reads(0);
      }
      return random.chance(0.9);
    });
    EXPECT_TRUE(verdict == Verdict::stopped || (verdict == Verdict::intact && unread.empty()));
    return verdict != Verdict::stopped;
  }

  const uint64_t shape_;
  Model model_;
  std::shared_ptr<const Version> latest_;
  std::list<Scan> scans_;
  std::list<Snapshot> snapshots_;
};

TEST(LongRead, MatchesItsStateWheneverItAdvances) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Readers readers(seed);
    for (int step = 0; step < 800 && !HasFailure(); ++step) readers.step();
    readers.finish();
    EXPECT_GT(readers.advanced_reads, 500u);
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

TEST(LongRead, LetsACompactionPassAndMatchesItsState) {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    Readers readers(seed);
    const uint64_t rows = 16'000 / seed;  // the second seed's values are in slabs
    for (uint64_t n = 0; n < rows; ++n) readers.put(key_of(n) + "+", seed * 900);
    for (uint64_t n = 0; n < rows; n += 2) readers.erase(key_of(n) + "+");
    const uint64_t sparse_bytes = readers.store->memory_bytes();
    readers.begin();
    for (int step = 0; step < 40; ++step) {
      readers.step();
      for (int i = 0; i < 3; ++i) readers.trim_without_a_budget();
    }
    EXPECT_GT(readers.store->rows(), rows / 3);
    EXPECT_LT(readers.store->memory_bytes(), sparse_bytes * 3 / 4) << "seed " << seed;
    readers.finish();
  }
}

TEST(LongRead, LeavesTheOldMemoryOfARebuiltStore) {
  const Limit limit(RLIMIT_FSIZE, 100 * kMiB);
  Readers readers(3);
  for (int step = 0; step < 100; ++step) readers.step();
  readers.begin();
  const std::weak_ptr<const Memory> first = readers.store->pin()->memory;
  const std::string large(8 * kMiB, 'x');
  const auto put = [&](const char* key, size_t bytes) {
    return readers.store->put(key, std::string_view(large).substr(0, bytes)).is_ok();
  };
  const auto erase = [&](const char* key) { return readers.store->erase(key).is_ok(); };
  // Small rows between the large ones leave no long free run.
  for (size_t bytes = 4 * kMiB; readers.store->pin()->memory == first.lock(); bytes += 8192) {
    ASSERT_LT(bytes, 5 * kMiB);
    ASSERT_TRUE(put("b", bytes + 20'480) && put("c", bytes + 20'480) && erase("b"));
    ASSERT_TRUE(put("b", bytes));
    readers.put(std::to_string(bytes), 20'000);
    ASSERT_TRUE(erase("b") && erase("c"));
    readers.change();
  }
  EXPECT_FALSE(first.expired());
  readers.store->advance_long_reads(UINT64_MAX);
  for (int step = 0; step < 100; ++step) readers.step();
  EXPECT_TRUE(first.expired());
  readers.finish();
}

class StalledRead : public testing::Test {
 protected:
  static constexpr uint64_t kRows = 20'000;

  StalledRead() {
    for (uint64_t n = 0; n < kRows; ++n) put(n, 'a');
    read_ = LongRead::begin(store_->pin());
  }
  void put(uint64_t n, char byte) { ASSERT_TRUE(store_->put(key_of(n), std::string(100, byte))); }
  uint64_t saved_entries() const { return read_->view().saved->rows; }

  const std::unique_ptr<Store> store_ = Store::create().value();
  std::shared_ptr<LongRead> read_;
};

TEST_F(StalledRead, AdvancesOnlyAboveItsBudgetAndThenKeepsRowsInsteadOfPages) {
  const uint64_t one_copy = store_->memory_bytes();
  put(0, 'b');
  store_->advance_long_reads(16 * kPageBytes);
  EXPECT_EQ(read_->view().saved, nullptr);
  for (uint64_t n = 0; n < kRows; n += 20) put(n, 'b');
  EXPECT_GT(store_->memory_bytes(), one_copy * 19 / 10);
  store_->advance_long_reads(16 * kPageBytes);
  EXPECT_EQ(store_->memory_bytes(), one_copy);
  EXPECT_EQ(saved_entries(), kRows / 20);
  const std::weak_ptr<const Memory> saved = read_->view().saved->memory;
  read_.reset();
  EXPECT_TRUE(store_->may_need_trim() && !saved.expired());  // the writer frees it
  store_->advance_long_reads(0);
  EXPECT_TRUE(saved.expired());
}

TEST_F(StalledRead, DoesNotGrowWithAQueueOfNewRows) {
  for (uint64_t n = kRows; n < 2 * kRows; ++n) {
    put(n, 'b');
    if (n >= kRows + 1000) {
      ASSERT_TRUE(store_->erase(key_of(n - 1000)).is_ok());
    }
    if (n % 500 == 0) store_->advance_long_reads(0);
  }
  EXPECT_LE(saved_entries(), 3u);
}

TEST_F(StalledRead, DropsTheRowsThatItHasForgotten) {
  for (uint64_t n = 0; n < kRows; n += 20) put(n, 'b');
  store_->advance_long_reads(0);
  read_->forget_before(key_of(kRows / 2));
  put(1, 'c');
  store_->advance_long_reads(0);
  EXPECT_EQ(saved_entries(), kRows / 40);
}

TEST_F(StalledRead, DropsForgottenRowsWhileNothingChanges) {
  for (uint64_t n = 0; n < kRows; n += 20) put(n, 'b');
  store_->advance_long_reads(0);
  read_->forget_before(key_of(kRows / 2));
  store_->advance_long_reads(UINT64_MAX);
  EXPECT_EQ(saved_entries(), kRows / 40);
  const auto saved = read_->view().saved;
  store_->advance_long_reads(UINT64_MAX);
  EXPECT_EQ(read_->view().saved, saved);
}

TEST_F(StalledRead, SavesARowOfTheLargestSize) {
  const std::string key(kKeyBytesMax, 'k');
  const std::string value(kValueBytesMax, 'v');
  ASSERT_TRUE(store_->put(key, value).is_ok());
  read_ = LongRead::begin(store_->pin());
  ASSERT_TRUE(store_->erase(key).is_ok());
  store_->advance_long_reads(0);
  EXPECT_EQ(saved_entries(), 1u);
  EXPECT_TRUE(read_->view().tree().get(key) == value);
  EXPECT_EQ(check_failures(), 0u);
}

TEST_F(StalledRead, KeepsItsPagesIfItsRowsCannotBeSaved) {
  const Limit limit(RLIMIT_FSIZE, kMiB);  // for the saved rows only
  put(0, 'b');
  store_->advance_long_reads(0);
  for (const char byte : {'c', 'd'}) {
    for (uint64_t n = 0; n < kRows; ++n) put(n, byte);
    store_->advance_long_reads(0);
  }
  EXPECT_EQ(saved_entries(), 1u);
  Model state;
  for (uint64_t n = 0; n < kRows; ++n) state[key_of(n)].assign(100, 'a');
  expect_rows_at(read_->view().tree(), state, "", SIZE_MAX);
}

// A snapshot reads all services at once, so their saved rows could take all the address space.
TEST_F(StalledRead, OfASmallStoreMapsNothingUnderALimitOfAddressSpace) {
  const Limit limit(RLIMIT_AS, uint64_t{1} << 62);
  for (uint64_t n = 0; n < kRows; ++n) put(n, 'b');
  store_->advance_long_reads(0);
  EXPECT_EQ(read_->view().saved, nullptr);
  for (const char* key : {"large", "rows"})
    ASSERT_TRUE(store_->put(key, std::string(kValueBytesMax, 'v')).is_ok());
  store_->advance_long_reads(0);
  EXPECT_NE(read_->view().saved, nullptr);
}

// Under `ulimit -v`, the quota follows that limit. It must not fall during a snapshot.
TEST_F(StalledRead, TakesOneDescriptorAndDoesNotLowerTheMemoryLimit) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  const auto limit_bytes = [] {
    const uint64_t mapped_bytes = [] {
      const Limit huge(RLIMIT_AS, uint64_t{1} << 62);
      return (uint64_t{1} << 62) - sys::free_address_space_bytes().value();
    }();
    const Limit limit(RLIMIT_AS, mapped_bytes + 100 * kMiB);
    return sys::memory_limit_bytes("raftcs-tables").value();
  };
  const auto descriptors_before = descriptors();
  const uint64_t bytes_before = limit_bytes();
  put(0, 'b');
  store_->advance_long_reads(0);
  ASSERT_GT(read_->view().saved->resident_bytes(), 0u);
  EXPECT_EQ(descriptors(), descriptors_before + 1);
  // The second limit is higher by the new segment, and all of that is available for tables.
  EXPECT_GT(limit_bytes(), bytes_before + Memory::kSegmentBytes - kMiB);
}

TEST_F(StalledRead, IsReadOnAnotherThreadWhileItAdvances) {
  VerifiedRead snapshot(store_->pin());
  std::atomic<Verdict> verdict = Verdict::stopped;
  std::atomic<int> parts = 0;  // that the reader may read
  std::thread reader([&] {
    for (int done = 0; verdict == Verdict::stopped; ++done) {
      parts.wait(done);
      int rows = 0;
      verdict = snapshot.resume([&rows](const Row&) { return ++rows < 200; });
    }
  });
  Prng random(1);
  for (uint64_t part = 0; part <= kRows / 200; ++part) {
    for (int i = 0; i < 20; ++i) put(random.below(2 * kRows), 'b');
    ++parts;
    parts.notify_one();
    store_->advance_long_reads(0);
  }
  reader.join();
  EXPECT_EQ(verdict, Verdict::intact);
}

}  // namespace
}  // namespace raftcs::store::TEST_FILE
