// indexes_test.cpp: indexes through the handles of raftcs_value.h.
#include <map>
#include <random>
#include <set>

#include "rig.hpp"

namespace rig::indexes {

using Keys = std::vector<int64_t>;

Value named(Txn txn, const char* name) {
  return raftcs_find(raftcs_at_str(raftcs_index(txn, "by_name"), name));
}

class Indexes : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(service_.command([](Txn txn) {
      for (const int64_t key : {1, 2, 3}) raftcs_set_int(row(txn, "t", key), "n", 10 - key);
      raftcs_set_str(row(txn, "t", 1), "name", "ann");
      raftcs_set_str(row(txn, "t", 2), "name", "anna");
    }),
              "");
  }
  void run(void (*method)(Txn)) { EXPECT_EQ(service_.command(method), ""); }

  Service service_{{("t: int -> {n: int, name: optional[str], done: bool = false, "
                     "place: optional[{at: (str, decimal)}], log: list[int]}"),
                    "pairs: (str, int) -> optional[{n: int = 4, other: int = 0}]",
                    "plain: int -> date", "by_n: index t(n)", "by_name: unique index t(name)",
                    "by_place: index t(done, place.at)", "pairs_by_n: index pairs(n)",
                    "by_day: unique index plain($row)"}};
};

TEST_F(Indexes, ALookupGivesTheHandleOfTheTable) {
  run([](Txn txn) {
    Value ann = named(txn, "ann");
    EXPECT_EQ(ann, row(txn, "t", 1));
    raftcs_set_str(ann, "name", "bob");
    EXPECT_EQ(named(txn, "bob"), ann);
    Value gone = named(txn, "ann");
    EXPECT_EQ(raftcs_exists(gone, "done"), 0);
    EXPECT_EQ(raftcs_erase(gone), RAFTCS_ERR_NOT_FOUND);
    raftcs_release(gone);
    raftcs_set_str(ann, "name", "cy");
    EXPECT_EQ(raftcs_erase(ann), RAFTCS_OK);
    EXPECT_EQ(raftcs_exists(named(txn, "cy"), nullptr), 0);
    Value nameless = raftcs_at_nil(raftcs_index(txn, "by_name"));
    EXPECT_EQ(raftcs_exists(raftcs_find(nameless), nullptr), 0);
    EXPECT_EQ(keys_of(raftcs_scan(nameless)), Keys{3});
  });
}

TEST(Pages, HaveTheRowsOfTheLoop) {
  Service service({"t: int -> {n: int}", "by_n: index t(n)"},
                  {"query listing() -> {paged: list[{n: int}], last: optional[int]}"});
  ASSERT_EQ(service.command([](Txn txn) {
    for (const int64_t key : {1, 2, 3}) raftcs_set_int(row(txn, "t", key), "n", 10 - key);
  }),
            "");
  for (const auto open : {+[](Txn txn) { return raftcs_scan(raftcs_table(txn, "t")); },
                          +[](Txn txn) { return raftcs_scan(raftcs_index(txn, "by_n")); }})
    for (const int64_t count : {0, 2, 9}) {
      const auto compare = [&](Txn txn) {
        Value list = raftcs_field(raftcs_result(txn), "paged");
        Value last = raftcs_page(open(txn), count, list);
        Keys keys = keys_of(open(txn));
        keys.resize(std::min(keys.size(), static_cast<size_t>(count)));
        ASSERT_EQ(raftcs_count(list, nullptr), keys.size());
        for (int64_t at = 0; const int64_t key : keys)
          EXPECT_EQ(raftcs_get_int(raftcs_at_int(list, at++), "n"), 10 - key);
        ASSERT_EQ(last == nullptr, keys.empty());
        if (last == nullptr) return;
        EXPECT_EQ(raftcs_get_int(last, nullptr), keys.back());
        raftcs_set_value(raftcs_result(txn), "last", last);
      };
      EXPECT_EQ(service.run("listing", compare), "");
    }
}

TEST_F(Indexes, AFindThatMatchesNothingGivesNull) {
  run([](Txn txn) {
    Value ann = named(txn, "ann"), nobody = named(txn, "nobody");
    EXPECT_TRUE(raftcs_exists(ann, nullptr) != 0 || raftcs_exists(nobody, nullptr) != 0);
    EXPECT_EQ(nobody, nullptr);
  });
  run([](Txn txn) {
    EXPECT_EQ(raftcs_erase(named(txn, "a")), RAFTCS_ERR_NOT_FOUND);
    EXPECT_EQ(raftcs_get_kind(named(txn, "b"), nullptr), RAFTCS_KIND_ABSENT);
  });
}

// The header of 0.10 returns the result of this entry.
TEST_F(Indexes, ACompiledPluginKeepsTheHandleOfAFindWithoutAMatch) {
  run([](Txn txn) {
    Value selection = raftcs_at_str(raftcs_index(txn, "by_name"), "nobody");
    const auto find = RAFTCS_FUNCTIONS_OF(selection)->find;
    EXPECT_NE(find(selection), nullptr);
    EXPECT_EQ(raftcs_exists(find(selection), nullptr), 0);
    EXPECT_EQ(raftcs_erase(find(selection)), RAFTCS_ERR_NOT_FOUND);
  });
}

TEST_F(Indexes, ATupleIsSelectedByItsElementsOrWhole) {
  run([](Txn txn) {
    Value open = raftcs_at_bool(raftcs_index(txn, "by_place"), 0);
    for (const int64_t key : {1, 2}) {
      raftcs_set_str(row(txn, "t", key), "place.at.0", "x");
      raftcs_set_str(row(txn, "t", key), "place.at.1", key == 1 ? "10" : "9.5");
    }
    EXPECT_EQ(keys_of(raftcs_scan(open)), (Keys{3, 2, 1}));
    EXPECT_EQ(raftcs_count(raftcs_at_str(open, "x"), nullptr), 2u);
    EXPECT_EQ(keys_of(raftcs_scan(raftcs_at_str(raftcs_at_str(open, "x"), "9.50"))), Keys{2});
    EXPECT_EQ(raftcs_at_value(open, raftcs_field(row(txn, "t", 1), "place.at")),
              raftcs_at_str(raftcs_at_str(open, "x"), "10"));
    EXPECT_EQ(keys_of(raftcs_scan(raftcs_at_nil(open))), Keys{3});
  });
}

TEST_F(Indexes, APageStartsAmongEqualValues) {
  run([](Txn txn) {
    Value fours = raftcs_at_int(raftcs_index(txn, "pairs_by_n"), 4);
    Value pairs = row(txn, "pairs", "a");
    for (const int64_t key : {1, 2, 3}) raftcs_set_nil(raftcs_at_int(pairs, key), nullptr);
    EXPECT_EQ(raftcs_count(fours, nullptr), 0u);
    // This creates the records, and so their indexed field.
    for (const int64_t key : {1, 2, 3}) raftcs_set_int(raftcs_at_int(pairs, key), "other", 1);
    Value start = raftcs_at_value(fours, raftcs_key(raftcs_at_int(pairs, 2)));
    EXPECT_EQ(keys_of(raftcs_scan_range(fours, start, nullptr, 0), "1"), (Keys{2, 3}));
  });
}

TEST_F(Indexes, AnIndexSeesWhatWasChangedBeforeItWasOpened) {
  run([](Txn txn) {
    named(txn, "ann");
    raftcs_set_int(row(txn, "t", 1), "n", 0);
    EXPECT_EQ(keys_of(raftcs_scan(raftcs_index(txn, "by_n"))), (Keys{1, 3, 2}));
    for (const char* day : {"2026-01-01", "2026-01-02"}) {
      raftcs_set_str(row(txn, "plain", 1), nullptr, day);
      EXPECT_EQ(raftcs_find(raftcs_at_str(raftcs_index(txn, "by_day"), day)), row(txn, "plain", 1));
    }
  });
}

TEST_F(Indexes, ADuplicateIsNotApplied) {
  service_.body = [](Txn txn) { raftcs_set_str(row(txn, "t", 3), "name", "ann"); };
  const Call call = service_.prepare("write");
  EXPECT_EQ(raftcs_call_invoke(call.get(), nullptr), RAFTCS_ERR_ALREADY_EXISTS);
  EXPECT_EQ(raftcs_call_outcome(call.get()), RAFTCS_OUTCOME_NOT_APPLIED);
  EXPECT_TRUE(has(raftcs_call_text(call.get()), "by_name"));
}

TEST_F(Indexes, AMistakeFailsTheCallAndSaysWhy) {
  const std::pair<const char*, void (*)(Txn, Value)> mistakes[] = {
      {"no table or index 'by_m'", [](Txn txn, Value) { raftcs_index(txn, "by_m"); }},
      {"field 'n' of index 'by_n' is int, not a string",
       [](Txn, Value by_n) { raftcs_at_str(by_n, "a"); }},
      {"is int, not nil", [](Txn, Value by_n) { raftcs_at_nil(by_n); }},
      {"is int, not nil", [](Txn txn, Value) { raftcs_at_nil(raftcs_table(txn, "t")); }},
      {"too many values",
       [](Txn, Value by_n) { raftcs_at_int(raftcs_at_int(raftcs_at_int(by_n, 1), 1), 1); }},
      {"by_n[9] is not a row; scan it",
       [](Txn, Value by_n) { raftcs_exists(raftcs_at_int(by_n, 9), nullptr); }},
      {"is not a row; erase", [](Txn, Value by_n) { raftcs_erase(by_n); }},
      {"is not unique", [](Txn, Value by_n) { raftcs_find(raftcs_at_int(by_n, 9)); }},
      {"must have the fields", [](Txn txn, Value) { raftcs_find(raftcs_index(txn, "by_name")); }},
      {"unique index, not t[1]", [](Txn txn, Value) { raftcs_find(row(txn, "t", 1)); }},
      {"NULL as a handle", [](Txn txn, Value) { raftcs_get_int(named(txn, "z"), "n"); }},
      {"NULL as a handle", [](Txn txn, Value) { raftcs_key(named(txn, "z")); }},
      {"NULL as a handle", [](Txn txn, Value) { raftcs_set_int(named(txn, "z"), "n", 1); }},
      {"a selection of index 'by_n', not t[1]",
       [](Txn txn, Value by_n) { raftcs_scan_range(by_n, row(txn, "t", 1), nullptr, 0); }},
      {"give a start",
       [](Txn, Value by_n) { raftcs_scan_range(by_n, nullptr, nullptr, RAFTCS_SCAN_PREFIX); }},
      {"through both", [](Txn txn, Value) { txn->count(txn, 0, nullptr); }},
      {"must be complete before an index", [](Txn txn, Value) {
         raftcs_set_str(row(txn, "t", 4), "name", "new");
         named(txn, "new");
       }}};
  for (const auto& mistake : mistakes) {
    const auto method = [&](Txn txn) { mistake.second(txn, raftcs_index(txn, "by_n")); };
    EXPECT_TRUE(has(service_.command(method), mistake.first));
  }
}

// Every row stays held, and one grows at each step.
TEST_F(Indexes, OneCommandChangesManyRows) {
  run([](Txn txn) {
    constexpr int64_t kRows = 20'000;
    for (int64_t key = 1; key <= kRows; ++key) {
      const std::string name = std::to_string(key);
      raftcs_set_int(row(txn, "t", key), "n", 0);
      raftcs_set_str(row(txn, "t", key), "name", name.c_str());
      raftcs_set_int(named(txn, name.c_str()), "n", 1);
    }
    Value by_n = raftcs_index(txn, "by_n"), log = raftcs_field(row(txn, "t", 1), "log");
    for (Value each = raftcs_scan(by_n); raftcs_next(each) != 0;) {
      raftcs_set_int(each, "n", raftcs_get_int(each, "n") + 1);
      raftcs_set_value(raftcs_append(log), nullptr, raftcs_key(each));
    }
    EXPECT_EQ(raftcs_count(log, nullptr), uint64_t{kRows});
    EXPECT_EQ(raftcs_count(raftcs_at_int(by_n, 2), nullptr), uint64_t{kRows});
  });
}

TEST(IndexesAfterARollback, RowsKeepTheFieldsThatTheCodeLacks) {
  const char* index = "by_name: unique index t(name)";
  const char* newer = "t: int -> {extra: int = 0, name: str}";
  Service service({newer, index});
  EXPECT_EQ(service.command([](Txn txn) {
    raftcs_set_str(row(txn, "t", 1), "name", "a");
    raftcs_set_int(row(txn, "t", 1), "extra", 7);
  }),
            "");
  ASSERT_EQ(service.deploy({"t: int -> {name: str}", index}), "");
  EXPECT_EQ(service.command([](Txn txn) {
    raftcs_set_str(named(txn, "a"), "name", "b");
    Value found = named(txn, "b");
    raftcs_set_value(row(txn, "t", 2), nullptr, found);
    raftcs_erase(found);
    raftcs_set_str(named(txn, "b"), "name", "c");
  }),
            "");
  ASSERT_EQ(service.deploy({newer, index}), "");
  EXPECT_EQ(service.query([](Txn txn) { EXPECT_EQ(raftcs_get_int(named(txn, "c"), "extra"), 7); }),
            "");
}

struct ModelRow {
  int64_t n = 0, unindexed = 0;
};
using Model = std::map<int64_t, ModelRow>;

class Program {
 public:
  Program(Txn txn, std::mt19937& random, Model& rows) : txn_(txn), random_(random), rows_(rows) {}

  void step(int depth) {
    const int64_t key = below(12), choice = below(8);
    if (choice == 0 && depth < 2) return scan(depth);
    if (choice == 1) return look_up(key, below(5));
    Value place = row(txn_, "t", key);
    change(key, place);
    if (below(4) != 0) raftcs_release(place);
  }

 private:
  using Entry = std::pair<int64_t, int64_t>;
  struct Scan {
    int64_t sign = 1;
    Entry position{INT64_MIN, 0};
    std::set<int64_t> given{}, were_behind{};  // it may skip a row that moved ahead of it

    Entry entry(int64_t key, const ModelRow& row) const { return {sign * row.n, sign * key}; }
  };

  int64_t below(uint32_t limit) { return static_cast<int64_t>(random_() % limit); }
  Value index() { return raftcs_index(txn_, "by_n"); }

  void change(int64_t key, Value place) {
    const int64_t choice = below(5);
    if (choice == 0) {
      EXPECT_EQ(raftcs_erase(place) == RAFTCS_OK, rows_.erase(key) == 1);
      return;
    }
    ModelRow& changed = rows_[key];
    if (choice < 3)
      raftcs_set_int(place, "n", changed.n = below(5));
    else
      raftcs_set_int(place, "unindexed", ++changed.unindexed);
    for (Scan* open : scans_)
      if (open->entry(key, changed) <= open->position) open->were_behind.insert(key);
  }

  void look_up(int64_t key, int64_t n) {
    Value equal = raftcs_at_int(index(), n), found = raftcs_find(raftcs_at_int(equal, key));
    EXPECT_EQ(raftcs_exists(found, nullptr) != 0, rows_.contains(key) && rows_[key].n == n);
    if (raftcs_exists(found, nullptr) != 0) change(key, found);
    uint64_t count = 0;
    for (const auto& each : rows_) count += each.second.n == n ? 1 : 0;
    EXPECT_EQ(raftcs_count(equal, nullptr), count);
    EXPECT_EQ(raftcs_count(index(), nullptr), rows_.size());
    raftcs_release(equal);
    raftcs_release(found);
  }

  void advance(Scan* open, Entry to) {
    EXPECT_LT(open->position, to);
    for (const auto& [key, each] : rows_)
      EXPECT_TRUE(open->entry(key, each) >= to || open->given.contains(key) ||
                  open->were_behind.contains(key));
    open->position = to;
  }

  void scan(int depth) {
    Scan open{.sign = below(2) == 0 ? 1 : -1};
    scans_.insert(&open);
    Value each =
        raftcs_scan_range(index(), nullptr, nullptr, open.sign < 0 ? RAFTCS_SCAN_REVERSE : 0);
    while (raftcs_next(each) != 0) {
      const int64_t key = raftcs_get_int(raftcs_key(each), nullptr);
      EXPECT_TRUE(rows_.contains(key) && open.given.insert(key).second);
      EXPECT_EQ(raftcs_get_int(each, "n"), rows_[key].n);
      EXPECT_EQ(raftcs_get_int(each, "unindexed"), rows_[key].unindexed);
      advance(&open, open.entry(key, rows_[key]));
      if (below(3) == 0) change(key, each);
      while (below(3) == 0) step(depth + 1);
    }
    advance(&open, {INT64_MAX, 0});
    scans_.erase(&open);
  }

  Txn txn_;
  std::mt19937& random_;
  Model& rows_;
  std::set<Scan*> scans_;
};

TEST(IndexPrograms, AgreeWithAModel) {
  Service service({"t: int -> {unindexed: int = 0, n: int = 0}", "by_n: unique index t(n, $key)"});
  Model rows;
  for (uint32_t seed = 0; seed < 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto method = [&](Txn txn) {
      Program program(txn, random, rows);
      for (int i = 0; i < 20; ++i) program.step(0);
    };
    EXPECT_EQ(service.command(method), "");
  }
}

}  // namespace rig::indexes
