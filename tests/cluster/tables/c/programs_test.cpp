// programs_test.cpp: seeded random programs give the same on a table as on a std::map.
#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <set>

#include "rig.hpp"

namespace rig::programs {

struct Row {
  int64_t n = 3;
  std::optional<std::string> note;
  std::vector<int64_t> list;
  std::map<int64_t, int64_t> map;
  std::set<int64_t> set;
  bool operator==(const Row&) const = default;
};
using Key = std::pair<int64_t, int64_t>;
using Rows = std::map<Key, Row>;

constexpr const char* kTable =
    "t: (int, int) -> {n: int = 3, note: optional[str], list: list[int], map: map[int, int], "
    "set: set[int]}";

Row read_row(Value from) {
  Row row;
  row.n = raftcs_get_int(from, "n");
  if (raftcs_exists(from, "note") != 0) row.note = raftcs_get_str(from, "note");
  Value item = raftcs_scan(raftcs_field(from, "list"));
  while (raftcs_next(item) != 0) row.list.push_back(raftcs_get_int(item, nullptr));
  Value entry = raftcs_scan(raftcs_field(from, "map"));
  while (raftcs_next(entry) != 0)
    row.map[raftcs_get_int(raftcs_key(entry), nullptr)] = raftcs_get_int(entry, nullptr);
  EXPECT_EQ(raftcs_count(from, "map"), row.map.size());
  Value member = raftcs_scan(raftcs_field(from, "set"));
  while (raftcs_next(member) != 0) {
    EXPECT_TRUE(row.set.empty() || *row.set.rbegin() < raftcs_get_int(member, nullptr));
    row.set.insert(raftcs_get_int(member, nullptr));
  }
  return row;
}

Key key_of(Value row) {
  return {raftcs_get_int(raftcs_key(row), "0"), raftcs_get_int(raftcs_key(row), "1")};
}

class Program {
 public:
  Program(Txn txn, std::mt19937& random, Rows& rows)
      : table_(raftcs_table(txn, "t")), random_(random), rows_(rows) {}

  void step(int depth) {
    const Key key = any_key();
    switch (below(8)) {
      case 0:
        return check(key, at(key));
      case 1:
        if (depth < 2) scan(depth);
        return;
      case 2:
        EXPECT_EQ(raftcs_count(table_, nullptr), rows_.size());
        EXPECT_EQ(
            raftcs_count(raftcs_at_int(table_, key.first), nullptr),
            std::ranges::count(rows_, key.first, [](auto& each) { return each.first.first; }));
        return;
      case 3:
        return take_or_restore_copy(key);
      default:
        Value handle = at(key);
        change(key, handle);
        if (below(2) == 0) raftcs_release(handle);
    }
  }

 private:
  int64_t below(int64_t limit) { return static_cast<int64_t>(random_() % limit); }
  Key any_key() { return {below(3), below(8)}; }
  Value at(Key key) { return raftcs_at_int(raftcs_at_int(table_, key.first), key.second); }

  void check(Key key, Value handle) {
    ASSERT_EQ(raftcs_exists(handle, nullptr) != 0, rows_.contains(key));
    ASSERT_TRUE(!rows_.contains(key) || read_row(handle) == rows_[key]);
  }

  void take_or_restore_copy(Key key) {
    if (copy_ != nullptr && below(2) == 0) {
      raftcs_set_value(at(key), nullptr, copy_);
      rows_[key] = copied_;
    } else if (rows_.contains(key)) {
      copy_ = raftcs_copy(at(key));
      copied_ = rows_[key];
    }
  }

  void change(Key key, Value handle) {
    const int64_t number = below(5);
    switch (below(14)) {
      case 0:
        EXPECT_EQ(raftcs_erase(handle) == RAFTCS_OK, rows_.erase(key) == 1);
        return;
      case 1:
        raftcs_set_int(handle, "n", rows_[key].n = number);
        return;
      case 2:
        raftcs_set_str(handle, "note", rows_[key].note.emplace(number * 9, 'x').c_str());
        return;
      case 3:
        raftcs_set_nil(handle, "note");
        return rows_[key].note.reset();
      case 4:
        raftcs_set_int(raftcs_append(raftcs_field(handle, "list")), nullptr, number);
        return rows_[key].list.push_back(number);
      case 5:
        raftcs_set_int(raftcs_at_int(raftcs_field(handle, "map"), number), nullptr, key.second);
        rows_[key].map[number] = key.second;
        return;
      case 6:
        EXPECT_EQ(raftcs_erase(raftcs_at_int(raftcs_field(handle, "map"), number)) == RAFTCS_OK,
                  rows_.contains(key) && rows_[key].map.erase(number) == 1);
        return;
      case 7:
        if (rows_.contains(key)) erase_items(handle, &rows_[key].list, number);
        return;
      case 8:
        raftcs_set_empty(handle, nullptr);
        rows_[key] = {};
        return;
      case 9:
      case 10:
        raftcs_set_int(raftcs_append(raftcs_field(handle, "set")), nullptr, number);
        rows_[key].set.insert(number);
        return;
      case 11:
        EXPECT_EQ(raftcs_erase(raftcs_at_int(raftcs_field(handle, "set"), number)) == RAFTCS_OK,
                  rows_.contains(key) && rows_[key].set.erase(number) == 1);
        return;
      case 12:
        if (rows_.contains(key) && rows_[key].set.erase(number) == 1) {
          raftcs_erase(raftcs_at_int(raftcs_field(handle, "set"), number));
          raftcs_set_int(raftcs_append(raftcs_field(handle, "set")), nullptr, 4 - number);
          rows_[key].set.insert(4 - number);
        }
        return;
      default:
        if (const Key other = any_key(); rows_.contains(other)) {
          raftcs_set_value(handle, "list", raftcs_field(at(other), "list"));
          rows_[key].list = rows_[other].list;
        }
    }
  }

  void erase_items(Value handle, std::vector<int64_t>* list, int64_t number) {
    Value item = raftcs_scan_range(raftcs_field(handle, "list"), nullptr, nullptr,
                                   below(2) == 0 ? RAFTCS_SCAN_REVERSE : 0);
    while (raftcs_next(item) != 0)
      if (raftcs_get_int(item, nullptr) == number) raftcs_erase(item);
    std::erase(*list, number);
  }

  void scan(int depth) {
    const bool is_reversed = below(2) == 0;
    Key low = any_key(), high = any_key();
    if (high < low) std::swap(low, high);
    Value each =
        raftcs_scan_range(table_, at(low), at(high), is_reversed ? RAFTCS_SCAN_REVERSE : 0);
    for (;;) {
      const auto first = rows_.lower_bound(low), end = rows_.lower_bound(high);
      const bool has_more = low < high && first != end;
      ASSERT_EQ(raftcs_next(each) != 0, has_more);
      if (!has_more) break;
      const Key key = (is_reversed ? std::prev(end) : first)->first;
      if (is_reversed)
        high = key;
      else
        low = {key.first, key.second + 1};
      ASSERT_EQ(key_of(each), key);
      if (below(3) == 0) change(key, each);
      if (below(3) == 0) step(depth + 1);
      check(key, each);
      if (below(12) == 0) break;
    }
    if (below(2) == 0) raftcs_release(each);
  }

  Value table_;
  std::mt19937& random_;
  Rows& rows_;
  Value copy_ = nullptr;
  Row copied_;
};

TEST(RandomPrograms, ATableBehavesLikeAMap) {
  for (uint32_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937 random(seed);
    Service service({kTable});
    Rows committed;
    for (int call = 0; call < 25 && !HasFailure(); ++call) {
      Rows rows = committed;
      const bool refuses = random() % 8 == 0;
      const std::string error = service.command([&](Txn txn) {
        Program program(txn, random, rows);
        for (auto steps = random() % 25; steps > 0; --steps) program.step(0);
        if (refuses) raftcs_refuse(txn, 1, "refused");
      });
      ASSERT_EQ(error, refuses ? "refused" : "");
      if (!refuses) committed = rows;
      Rows stored;
      ASSERT_EQ(service.query([&](Txn txn) {
        Value each = raftcs_scan(raftcs_table(txn, "t"));
        while (raftcs_next(each) != 0) stored[key_of(each)] = read_row(each);
      }),
                "");
      ASSERT_TRUE(stored == committed);
    }
  }
}

}  // namespace rig::programs
