// lifetimes_test.cpp: a handle or string that a program keeps has its value, or is an error.
#include "rig.hpp"

namespace rig::lifetimes {

class Kept : public testing::Test {
 protected:
  void fill(int64_t count, size_t padding_bytes = 0) {
    const auto write = [&](Txn txn) {
      for (int64_t i = 0; i < count; ++i) {
        const std::string name = std::to_string(i) + std::string(padding_bytes, ' ');
        raftcs_set_str(row(txn, "people", i), "name", name.c_str());
        raftcs_set_int(row(txn, "people", i), "age", i);
      }
    };
    ASSERT_EQ(service_.command(write), "");
  }
  static Value people(Txn txn, uint32_t flags = 0) {
    return raftcs_scan_range(raftcs_table(txn, "people"), nullptr, nullptr, flags);
  }

  Service service_{{"people: int -> {name: str, age: int}"}};
};

TEST_F(Kept, StringsOfAScanAreValidUntilTheMethodReturns) {
  fill(2000);
  const auto collect = [](Txn txn) {
    Value looked_up = row(txn, "people", int64_t{0});
    raftcs_get_str(looked_up, "name");
    std::vector<const char*> names;
    Value scan = people(txn);
    while (raftcs_next(scan) != 0) names.push_back(raftcs_get_str(scan, "name"));
    raftcs_release(scan);
    raftcs_release(looked_up);
    ASSERT_EQ(names.size(), 2000u);
    for (size_t i = 0; i < names.size(); ++i) ASSERT_EQ(names[i], std::to_string(i));
  };
  EXPECT_EQ(service_.query(collect) + service_.command(collect), "");
  EXPECT_EQ(service_.take_messages(), "");
}

TEST_F(Kept, TooManyStringsGetAWarningAndThenFailUnlessTheScanIsTransient) {
  fill(8, 1 << 20);
  const auto read_mib = [&](int mib, uint32_t flags) {
    return service_.query([&](Txn txn) {
      for (int round = 0; round < mib / 8; ++round)
        for (Value scan = people(txn, flags); raftcs_next(scan) != 0;) raftcs_get_str(scan, "name");
    });
  };
  EXPECT_EQ(read_mib(8, 0) + read_mib(72, RAFTCS_SCAN_TRANSIENT), "");
  EXPECT_EQ(service_.take_messages(), "");
  EXPECT_EQ(read_mib(24, 0), "");
  EXPECT_TRUE(has(service_.take_messages(), "RAFTCS_SCAN_TRANSIENT"));
  EXPECT_TRUE(has(read_mib(72, 0), "RAFTCS_SCAN_TRANSIENT"));
}

TEST_F(Kept, NestedScansDoNotKeepEachStringAgain) {
  fill(200, 900);
  const auto join = [](Txn txn) {
    for (Value outer = people(txn); raftcs_next(outer) != 0;)
      for (Value inner = people(txn); raftcs_next(inner) != 0;)
        ASSERT_EQ(std::atoi(raftcs_get_str(inner, "name")), raftcs_get_int(inner, "age"));
  };
  EXPECT_EQ(service_.query(join), "");
  EXPECT_EQ(service_.take_messages(), "");
}

TEST_F(Kept, AnExpiredHandleNeverReadsALaterRow) {
  fill(300);
  for (int steps = 1; steps < 300; ++steps) {
    const auto read_later = [&](Txn txn) {
      Value scan = people(txn);
      raftcs_next(scan);
      Value key = raftcs_key(scan);
      for (int i = 0; i < steps; ++i) raftcs_next(scan), raftcs_key(scan);
      raftcs_get_int(key, nullptr);
    };
    ASSERT_TRUE(has(service_.query(read_later), "a handle has expired")) << steps;
  }
}

TEST_F(Kept, AMethodNeverGetsTheHandleOfAnotherValue) {
  const auto copy_often = [](Txn txn) {
    Value first = raftcs_copy(raftcs_arguments(txn));
    raftcs_release(first);
    for (int i = 0; i < 150'000; ++i) {
      Value copy = raftcs_copy(raftcs_arguments(txn));
      ASSERT_NE(copy, first) << i;
      raftcs_release(copy);
    }
  };
  EXPECT_EQ(service_.query(copy_often), "");
}

}  // namespace rig::lifetimes
