// gap_list_test.cpp: a GapList has the items of a vector, and erasing in a scan moves few of them.
#include "tables/c_values/gap_list.hpp"

#include <gtest/gtest.h>

#include <random>

namespace raftcs::tables::values::TEST_FILE {

TEST(GapList, BehavesLikeAVector) {
  std::mt19937 random(1);
  GapList<int> list;
  std::vector<int> model;
  for (int step = 0; step < 5000; ++step) {
    if (model.empty() || random() % 100 < (step / 500 % 2 == 0 ? 65u : 35u)) {
      list.push_back(step);
      model.push_back(step);
    } else {
      const size_t position = random() % model.size();
      list.erase(position);
      model.erase(model.begin() + static_cast<std::ptrdiff_t>(position));
    }
    std::vector<int> items;
    for (const int item : list) items.push_back(item);
    ASSERT_EQ(items, model);
  }
}

struct Counted {
  static inline size_t moves = 0;
  Counted() = default;
  Counted(const Counted&) = default;
  Counted& operator=(const Counted&) {
    ++moves;
    return *this;
  }
};

TEST(GapList, ErasingEveryOtherItemIsLinear) {
  constexpr size_t kCount = 2000;
  GapList<Counted> list;
  for (size_t i = 0; i < kCount; ++i) list.push_back({});
  Counted::moves = 0;
  for (size_t position = 0; position < list.size(); ++position) list.erase(position);
  EXPECT_LE(Counted::moves, kCount);
}

}  // namespace raftcs::tables::values::TEST_FILE
