// sets_test.cpp: a set has each value once, also while a method is changing it.
#include "rig.hpp"

namespace rig::sets {

using Numbers = std::vector<int64_t>;

void add(Value set, int64_t number) { raftcs_set_int(raftcs_append(set), nullptr, number); }

// Stops after ten items.
Numbers visit(Value set, const std::function<void(Value, int64_t)>& step = nullptr) {
  Numbers seen;
  for (Value item = raftcs_scan(set); seen.size() < 10 && raftcs_next(item) != 0;) {
    seen.push_back(raftcs_get_int(item, nullptr));
    if (step) step(item, seen.back());
  }
  return seen;
}

void with_one_to_three(const std::function<void(Value)>& use) {
  const auto body = [&](Txn txn) {
    for (const int64_t number : {1, 2, 3}) add(row(txn, "sets", 1), number);
    use(row(txn, "sets", 1));
  };
  EXPECT_EQ(Service({"sets: int -> set[int]"}).command(body), "");
}

TEST(Sets, AScanSeesOnlyTheNewValuesThatItAppends) {
  with_one_to_three([](Value set) {
    EXPECT_EQ(visit(set, [&](Value, int64_t n) { add(set, n % 4 + 1); }), (Numbers{1, 2, 3, 4}));
  });
}

TEST(Sets, AnItemCannotBeChangedInPlace) {
  Service service({"sets: int -> set[int]"});
  const auto change = [](Txn txn) {
    visit(row(txn, "sets", 1), [](Value item, int64_t n) { raftcs_set_int(item, nullptr, n + 1); });
  };
  const auto insert = [](Txn txn) { add(row(txn, "sets", 1), 1); };
  EXPECT_TRUE(has(service.command([&](Txn txn) { insert(txn), change(txn); }), "is read-only"));
  ASSERT_EQ(service.command(insert), "");
  EXPECT_TRUE(has(service.command(change), "is read-only"));
}

TEST(Sets, ADefaultHasItsItemsOnlyInARowThatExists) {
  const auto body = [](Txn txn) {
    Value set = raftcs_field(row(txn, "rows", 1), "set");
    EXPECT_EQ(raftcs_exists(raftcs_at_int(set, 1), nullptr), 0);
    add(set, 2);
    EXPECT_EQ(visit(set), (Numbers{1, 2}));
  };
  EXPECT_EQ(Service({"rows: int -> {set: set[int] = #9101}"}).command(body), "");
}

TEST(Sets, ErasingAValueErasesItsDuplicates) {
  with_one_to_three([](Value set) {
    Value two = raftcs_at_int(set, 2);
    add(set, 2);
    raftcs_erase(two);
    Value three = raftcs_append(set);
    raftcs_set_int(three, nullptr, 3);
    raftcs_erase(three);
    raftcs_erase(raftcs_append(set));
    EXPECT_EQ(visit(set), Numbers{1});
  });
}

TEST(Sets, AnElementOfAnAbsentTupleCannotBeSet) {
  const auto body = [](Txn txn) {
    Value both = row(txn, "pairs", 1);
    raftcs_set_int(both, "one.0", 1);
    raftcs_set_int(both, "one.1", 2);
    raftcs_set_int(raftcs_at_value(raftcs_field(both, "all"), raftcs_field(both, "one")), "0", 1);
  };
  Service service({"pairs: int -> {all: set[(int, int)], one: (int, int)}"});
  EXPECT_TRUE(has(service.command(body), "add one with raftcs_append"));
}

}  // namespace rig::sets
