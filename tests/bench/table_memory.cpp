// table_memory.cpp: measures the memory of a store for each byte of its data.
//
//   scripts/bench.sh store [ROWS [KEY_PADDING_BYTES]]
//
// It drives the store as an apply thread does, with a new pin and a step of trimming after each
// batch. The rows are orders with random keys, and an index on their customers.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <utility>
#include <vector>

#include "table_store/digest.hpp"
#include "table_store/long_read.hpp"

namespace raftcs::store {
namespace {

constexpr uint64_t kBatchChanges = 100;
constexpr uint64_t kKeptBytesMax = 4 << 20;  // as LaneBounds::long_read_kept_bytes

void require(bool holds) {
  if (holds) return;
  std::puts("failed");
  std::_Exit(1);
}

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
uint64_t mix(uint64_t number) { return scramble(scramble(number + 1) + 1); }

class Shop {
 public:
  explicit Shop(size_t padding_bytes) : padding_(padding_bytes, 'p') {}

  void insert() {
    write(end_, 0);
    require(store_->put(entry(end_++), "\x09").is_ok());
  }
  void erase() {
    require(store_->erase(key(first_)).is_ok() && store_->erase(entry(first_)).is_ok());
    ++first_;
  }
  // Of ten changes, eight update, one inserts and one deletes.
  void change() {
    const uint64_t random = mix(~++changes_);
    if (changes_ % 10 == 8)
      insert();
    else if (changes_ % 10 == 9)
      erase();
    else
      write(first_ + random % (end_ - first_), random >> 40);
  }

  void run(const char* name, void (Shop::*step)(), uint64_t count) {
    const double begun = cpu_seconds();
    double peak = 0;
    for (uint64_t i = 1; i <= count; ++i) {
      (this->*step)();
      if (i % kBatchChanges == 0 || i == count) peak = std::max(peak, end_batch());
    }
    const double each_us = (cpu_seconds() - begun) * 1e6 / static_cast<double>(count);
    std::printf("%-32s %.2f, peak %.2f of %4lu MiB; %5.1f us each\n", name, end_batch(), peak,
                store_->data_bytes() >> 20, each_us);
  }
  void rest() {
    while (store_->trim() || store_->has_old_pins()) applied_ = store_->pin();
    std::printf("%-32s %.2f\n", "at rest", end_batch());
  }
  void restore() {
    const double begun = cpu_seconds();
    std::unique_ptr<Store> restored = Store::create().value();
    require(store_->tree().for_each(
        [&](const Row& row) { return restored->append(row.key, row.value).is_ok(); }));
    std::printf("%-32s %.2f s\n", "restore", cpu_seconds() - begun);
    store_ = std::move(restored);
  }
  void begin_read() { reads_.push_back(LongRead::begin(store_->pin())); }
  void finish_reads() {
    for (const auto& read : std::exchange(reads_, {})) {
      uint64_t hashes = 0;
      const ReadView view = read->view();
      view.tree().for_each_from("", [&hashes](const Row& row) {
        hashes += row_hash(row.key, row.value);
        return true;
      });
      require(digest_of(hashes, read->head()) == read->digest());
    }
  }

 private:
  std::string key(uint64_t id) const {
    std::string text = key_in(Space::first_table, "\x88");
    append_number(&text, mix(id));
    return text + padding_;
  }
  std::string entry(uint64_t id) const {
    std::string text = key_in(Space::index_entries, "\x01\x01\x83");
    append_number(&text, mix(mix(id)) >> 44, 3);
    return text + key(id).substr(kSpaceBytes);
  }
  void write(uint64_t id, uint64_t random) {
    std::string value;
    append_number(&value, random);
    value.resize(48 + mix(mix(id)) % 41 + random % 4, 'x');
    require(store_->put(key(id), value).is_ok());
  }
  double end_batch() {
    store_->keep_pace();
    applied_ = store_->pin();
    store_->advance_long_reads(kKeptBytesMax);
    if (store_->may_need_trim()) store_->trim();
    applied_ = store_->pin();
    uint64_t bytes = applied_->resident_bytes();
    for (const auto& read : reads_)
      if (const ReadView view = read->view(); view.saved) bytes += view.saved->resident_bytes();
    return static_cast<double>(bytes) / static_cast<double>(store_->data_bytes());
  }

  const std::string padding_;
  std::unique_ptr<Store> store_ = Store::create().value();
  std::shared_ptr<const Version> applied_;
  std::vector<std::shared_ptr<LongRead>> reads_;
  uint64_t first_ = 0, end_ = 0, changes_ = 0;
};

void measure_life(uint64_t rows, size_t padding_bytes) {
  Shop shop(padding_bytes);
  shop.run("fill in random order", &Shop::insert, rows);
  shop.restore();
  shop.run("add a tenth", &Shop::insert, rows / 10);
  shop.run("change a third", &Shop::change, rows / 3);
  shop.run("delete a third", &Shop::erase, rows / 3);
  shop.rest();
}

void measure_readers(uint64_t rows, size_t padding_bytes) {
  Shop shop(padding_bytes);
  shop.run("fill in random order", &Shop::insert, rows);
  shop.rest();
  shop.run("change 5 %", &Shop::change, rows / 20);
  for (const char* name : {"change 5 %, 1 stalled reader", "change 5 %, 2 stalled readers",
                           "change 5 %, 3 stalled readers", "change 5 %, 4 stalled readers"}) {
    shop.begin_read();
    shop.run(name, &Shop::change, rows / 20);
  }
  shop.finish_reads();
}

}  // namespace
}  // namespace raftcs::store

int main(int argc, char** argv) {
  const uint64_t rows = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1'000'000;
  const size_t padding_bytes = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 0;
  if (rows < 1000 || padding_bytes > 1000) {
    std::puts("usage: bench_table_memory [ROWS, at least 1000 [KEY_PADDING_BYTES, at most 1000]]");
    return 2;
  }
  raftcs::store::measure_life(rows, padding_bytes);
  raftcs::store::measure_readers(rows, padding_bytes);
}
