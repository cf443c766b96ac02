// view_test.cpp: a view shows the files as of its creation, whatever happens afterwards.
#include "checkpoints/view.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "base/prng.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::files::TEST_FILE {
namespace {

using Model = std::map<std::string, std::string>;

constexpr const char* kViewedNames[] = {"a", "b"};
constexpr uint64_t kViewedPages = kGroupPages + 9;

std::string contents(Store& store, const std::string& name) {
  const auto file = store.open_file(name, false);
  if (!file) return "";
  std::string found(store.size(*file), 'x');
  const auto size = store.read(*file, 0, found.data(), found.size());
  EXPECT_TRUE(size) << size.status().text();
  return found;
}

void expect_files(Store& store, const Model& expected) {
  for (const char* name : kViewedNames) {
    EXPECT_EQ(store.open_file(name, false).is_ok(), expected.contains(name)) << name;
    if (!expected.contains(name)) continue;
    EXPECT_TRUE(contents(store, name) == expected.at(name)) << name;
  }
}

// Writes, truncates, removes, undoes, checkpoints and merges, and keeps a model of the files.
class Writer {
 public:
  Writer(sys::FileSystem& fs, uint64_t seed, const Bounds& bounds)
      : Writer(fs, {"/files", "v-"}, seed, bounds) {}
  Writer(sys::FileSystem& fs, const Where& where, uint64_t seed, const Bounds& bounds)
      : prng_(seed) {
    auto opened = Store::open(fs, where, {}, bounds);
    EXPECT_TRUE(opened) << opened.status().text();
    store_ = std::move(*opened);
  }
  void call() {
    store_->mark();
    const Model before = now_;
    for (uint64_t n = prng_.between(1, 6); n > 0; --n) change();
    if (prng_.chance(0.2)) {
      EXPECT_TRUE(store_->undo().is_ok());
      now_ = before;
    }
    if (!prng_.chance(0.2)) return;
    const Label last{index_, 0}, next{++index_, 0};
    EXPECT_TRUE(store_->freeze(next).is_ok());
    EXPECT_TRUE(store_->save().is_ok());
    EXPECT_TRUE(store_->merge(prng_.chance(0.5) ? next : last).is_ok());
  }

  Prng prng_;
  std::shared_ptr<Store> store_;
  Model now_;

 private:
  void change() {
    const std::string name = kViewedNames[prng_.below(std::size(kViewedNames))];
    const auto file = store_->open_file(name, true);
    ASSERT_TRUE(file);
    std::string& text = now_[name];
    const uint64_t offset = prng_.below(kViewedPages * kPageBytes);
    const uint64_t what = prng_.below(20);
    Status status;
    if (what == 0) {
      status = store_->remove(*file);
      now_.erase(name);
    } else if (what < 4) {
      status = store_->truncate(*file, offset);
      text.resize(offset);
    } else {
      const std::string data(what < 12 ? 2 * kPageBytes : prng_.between(1, 100),
                             static_cast<char>('a' + prng_.below(26)));
      const uint64_t at = what < 8 ? offset / kPageBytes * kPageBytes : offset;  // whole pages
      status = store_->write(*file, at, data.data(), data.size());
      text.resize(std::max<size_t>(text.size(), at + data.size()));
      text.replace(at, data.size(), data);
    }
    EXPECT_TRUE(status.is_ok()) << status.text();
  }
  uint64_t index_ = 0;
};

TEST(View, ShowsTheFilesAsOfItsCreation) {
  for (uint64_t seed = 1; seed <= 30 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    sim::SimDisk disk;
    Bounds bounds;
    bounds.pages_in_memory = 8;
    bounds.stale_max = 4;
    Writer writer(disk, seed, bounds);
    struct Taken {
      std::shared_ptr<const View> view;
      Model files;
    };
    std::deque<Taken> taken;
    const auto reader = Store::above_views({});
    for (int n = 0; n < 80 && !testing::Test::HasFailure(); ++n) {
      writer.call();
      if (writer.prng_.chance(0.3))
        taken.push_back({std::make_shared<const View>(writer.store_), writer.now_});
      if (taken.empty() || !writer.prng_.chance(0.5)) continue;
      const auto which = taken.begin() + static_cast<ptrdiff_t>(writer.prng_.below(taken.size()));
      reader->begin_on(which->view);
      expect_files(*reader, which->files);
      if (writer.prng_.chance(0.7)) taken.erase(which);
    }
  }
}

TEST(View, KeepsAReadersWritesPrivate) {
  sim::SimDisk disk;
  Writer writer(disk, 1, {});
  const auto file = writer.store_->open_file("a", true);
  ASSERT_TRUE(writer.store_->write(*file, 0, "before", 6).is_ok());
  const auto view = std::make_shared<const View>(writer.store_);
  const auto reader = Store::above_views({});
  reader->begin_on(view);
  ASSERT_TRUE(reader->write(*reader->open_file("a", false), 6, " and after", 10).is_ok());
  EXPECT_EQ(contents(*reader, "a"), "before and after");
  EXPECT_EQ(contents(*writer.store_, "a"), "before");
  reader->mark();
  ASSERT_TRUE(reader->truncate(*reader->open_file("a", false), 3).is_ok());
  EXPECT_EQ(contents(*reader, "a"), "bef");
  ASSERT_TRUE(reader->undo().is_ok());
  EXPECT_EQ(contents(*reader, "a"), "before and after");
  reader->begin_on(view);
  EXPECT_EQ(contents(*reader, "a"), "before");
}

TEST(View, IsCancelledWhenTooManyPagesHaveChanged) {  // pages_for_views
  sim::SimDisk disk;
  Bounds bounds;
  bounds.pages_for_views = 5;
  Writer writer(disk, 1, bounds);
  const auto file = writer.store_->open_file("a", true);
  const std::string data(10 * kPageBytes, 'a');
  ASSERT_TRUE(writer.store_->write(*file, 0, data.data(), data.size()).is_ok());
  const View oldest(writer.store_);
  ASSERT_TRUE(writer.store_->write(*file, 0, "b", 1).is_ok());
  const View newer(writer.store_);
  Page page;
  for (uint64_t n = 0; n < 5; ++n) {
    EXPECT_TRUE(oldest.read(*file, 9, &page).is_ok());
    ASSERT_TRUE(writer.store_->write(*file, n * kPageBytes, "c", 1).is_ok());
  }
  EXPECT_EQ(oldest.read(*file, 9, &page).code(), RAFTCS_ERR_CANCELLED);
  EXPECT_TRUE(newer.read(*file, 0, &page).is_ok());
  EXPECT_EQ(page.bytes[0], 'b');
  ASSERT_TRUE(writer.store_->truncate(*file, 0).is_ok());
  EXPECT_EQ(newer.read(*file, 0, &page).code(), RAFTCS_ERR_CANCELLED);
  const View newest(writer.store_);
  EXPECT_TRUE(newest.read(*file, 0, &page).is_ok());
}

// Each call writes its number to every page, so all pages of a view must have the same number.
TEST(View, StaysConsistentDuringConcurrentWritesAndMerges) {
  const auto disk = sys::posix_file_system();
  std::string directory = testing::TempDir() + "view_XXXXXX";
  ASSERT_NE(::mkdtemp(directory.data()), nullptr);
  Bounds bounds;
  bounds.pages_in_memory = 16;
  Writer writer(*disk, {directory, "v-"}, 1, bounds);
  Store& store = *writer.store_;
  constexpr uint64_t kPages = 40, kCalls = 1'500;
  const auto file = store.open_file("a", true);
  std::mutex calls;  // no view is created during a call
  std::atomic<bool> over{false};
  std::atomic<uint64_t> views{0};
  const auto write_all = [&](uint64_t number) {
    const std::lock_guard lock(calls);
    for (uint64_t n = 0; n < kPages; ++n)
      ASSERT_TRUE(store.write(*file, n * kPageBytes, &number, sizeof number).is_ok());
  };
  write_all(0);
  std::thread reads([&] {
    uint64_t last = 0;
    while (!over && !testing::Test::HasFailure()) {
      std::unique_ptr<const View> view;
      {
        const std::lock_guard lock(calls);
        view = std::make_unique<const View>(writer.store_);
      }
      uint64_t first = 0;
      for (uint64_t n = 0; n < kPages; ++n) {
        Page page;
        const Status status = view->read(*file, n, &page);
        ASSERT_TRUE(status.is_ok()) << status.text();
        uint64_t number = 0;
        std::memcpy(&number, page.bytes, sizeof number);
        if (n == 0) first = number;
        ASSERT_EQ(number, first) << n;
      }
      ASSERT_GE(first, last);
      last = first;
      ++views;
    }
  });
  std::thread merges([&] {
    while (!over) {
      ASSERT_TRUE(store.save().is_ok());
      ASSERT_TRUE(store.merge({kCalls, 0}).is_ok());
      std::this_thread::yield();
    }
  });
  for (uint64_t n = 1; (n <= kCalls || views < 20) && !testing::Test::HasFailure(); ++n) {
    write_all(n);
    if (n % 10 != 0 || n >= kCalls) continue;
    EXPECT_TRUE(store.freeze({n, 0}).is_ok());
  }
  over = true;
  reads.join();
  merges.join();
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace raftcs::files::TEST_FILE
