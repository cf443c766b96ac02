// indexes_test.cpp: what indexes hold and yield, through writes, builds and changes of code.
#include <map>

#include "rig.hpp"
#include "tables/admin/tool_import.hpp"
#include "tables/admin/tool_indexes.hpp"
#include "tables/rows/index_build.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables::test {
namespace {

constexpr const char* kPeople = "people: int -> {name: optional[str], age: int32}";
constexpr const char* kByName = "by_name: unique index people(name)";
constexpr const char* kByAge = "by_age: index people(age)";

class Indexes : public testing::Test, public Rig {
 protected:
  void activate(std::vector<const char*> tables) {
    ASSERT_EQ(deploy(std::move(tables)).text(), "");
    write(deployment_writes(store->tree(), code, {}, Occasion::activation).value());
  }
  void propose_code(const std::string& table, const std::string& index) {
    Definition next = parse_definition("table " + table + "\ntable " + index).value();
    ASSERT_TRUE(tables::bind(schema(), &next).is_ok());
    IndexCatalog changed = catalog();
    changed.set_pending(next, "next");
    write(changed.writes());
  }
  IndexCatalog catalog() const { return IndexCatalog::of(store->tree()); }
  void build_one_row() { write(index_build_step(store->tree(), {.step_rows = 1}).writes); }
  void build() {
    while (catalog().next_to_build() != nullptr) build_one_row();
    while (needs_sweep(store->tree())) write(sweep_step(store->tree(), {}));
  }
  void add(std::string_view key, std::string_view row) { ASSERT_EQ(failure_of_put(key, row), ""); }
  static std::string tool(std::string_view call) { return std::string(kToolMark) + V(call); }

  // It uses one key of each batch, as a binding does after a write.
  static void scan(raftcs_txn_t* txn, raftcs_range_t range,
                   const std::function<void(const std::string&)>& visit) {
    range.struct_size = sizeof range;
    raftcs_row_batch_t batch{sizeof batch, RAFTCS_FETCH_KEYS, 3, 0, {}, {}, 0, 0, 0};
    for (std::string key; txn->fetch(txn, 1, &range, key.empty() ? nullptr : key.data(), key.size(),
                                     &batch) == RAFTCS_OK;) {
      key = In({static_cast<const char*>(batch.values.data), batch.values.len}).value();
      visit(key);
    }
  }
  // The keys of the first index as an array, or the failure.
  std::string keys(std::string_view value = {},
                   raftcs_packed_t raftcs_range_t::* part = &raftcs_range_t::prefix) {
    const std::string packed = value.empty() ? "" : V(value);
    raftcs_range_t range{};
    if (!value.empty()) range.*part = {packed.data(), packed.size()};
    std::string found(1, '\x90');
    const CallResult result = call([&](raftcs_txn_t* txn) {
      scan(txn, range, [&found](const std::string& key) { ++found.append(key)[0]; });
    });
    return result.has_failed ? result.reply.str() : found;
  }
};

TEST_F(Indexes, InvalidDeclarationsSayWhy) {
  const char* table = "t: (a: int, b: str) -> {x: float, y: int}";
  for (const auto& [index, text] :
       std::map<std::string, std::string>{{"i: index u(y)", "no table 'u'"},
                                          {"i: index t(z)", "no field 'z'"},
                                          {"i: index t(y.)", "no field"},
                                          {"i: index t($key.2)", "no field"},
                                          {"i: index t(x)", "of type float"},
                                          {"i: index t()", "name of a field"},
                                          {"t: index t(y)", "declared twice"}})
    EXPECT_PRED2(has, deploy({table, index.c_str()}).text(), text);
  EXPECT_PRED2(has, deploy({"i: index t(y)", table}).text(), "tables before");
  EXPECT_PRED2(has, deploy({table, "i: index t(b)", "j: index t($key.1)"}).text(), "repeats");
  EXPECT_TRUE(deploy({table, "i: index t(y)"}).is_ok());
}

TEST_F(Indexes, CoverKeysNestedFieldsAndTuples) {
  activate({"t: (a: str, b: int, c: str) -> {at: optional[{n: int, xy: (int, str)}]}",
            "i: index t(at.xy, c)"});
  build();
  add("[p,-300,z]", "[[0,[2,b]]]");
  add("[q,70000,y]", "[[0,[2,b]]]");
  add("[r,0,x]", "[[0,[-1,bb]]]");
  add("[s,0,w]", "[nil]");
  EXPECT_EQ(keys(), V("[[s,0,w],[r,0,x],[q,70000,y],[p,-300,z]]"));
  EXPECT_EQ(keys("[nil,w]"), V("[[s,0,w]]"));
  EXPECT_EQ(keys("[[2,b],z]"), V("[[p,-300,z]]"));
  EXPECT_EQ(keys("-1"), V("[[r,0,x]]"));
  EXPECT_EQ(keys("[[-1,b]]"), V("[]"));
  EXPECT_EQ(keys("[[2,b],y,[q,70001]]", &raftcs_range_t::start), V("[[p,-300,z]]"));
  EXPECT_PRED2(has, keys("[[2],z]"), "must have the fields");
}

TEST_F(Indexes, AScanYieldsNoRowTwice) {
  activate({kPeople, kByAge});
  build();
  for (const char* key : {"1", "2", "3"}) add(key, "[nil,0]");
  for (const uint32_t reverse : {0U, 1U}) {
    raftcs_range_t range{};
    range.reverse = reverse;
    std::string seen;
    call([&](raftcs_txn_t* txn) {
      scan(txn, range, [&](const std::string& key) {
        seen += key;
        for (const std::string& moved : {key, V("2")})
          put(txn, moved, V(reverse ? "[nil,-9]" : "[nil,9]"));
      });
    });
    EXPECT_EQ(seen, reverse ? "\3\1\2" : "\1\3\2");
  }
}

TEST_F(Indexes, UniquenessHoldsWhenACommandEnds) {
  activate({kPeople, kByName});
  build();
  add("1", "[a,0]");
  add("2", "[b,0]");
  for (const char* key : {"3", "4"}) add(key, "[nil,0]");
  propose(
      [](raftcs_txn_t* txn) {
        put(txn, V("1"), V("[b,0]"));
        put(txn, V("2"), V("[c,0]"));
      },
      Call::Kind::command, V("[run]"));
  const CallResult duplicate = call([](raftcs_txn_t* txn) { put(txn, V("3"), V("[c,0]")); });
  EXPECT_TRUE(duplicate.is_duplicate() && duplicate.writes.empty());
  EXPECT_PRED2(has, failure_of_put("3", "[" + std::string(1020, 'x') + ",0]"), "1025 bytes");
  EXPECT_EQ(keys(), V("[3,4,1,2]"));
}

TEST_F(Indexes, ImportsMaintainThem) {
  activate({kPeople, kByName});
  build();
  write(run_tool_command(store->tree(),
                         tool("[import,1,0,[[people,1,{name:b,age:0}],[people,2,{name:a,age:0}]]]"),
                         {})
            .writes);
  const CallResult refused = run_tool_command(
      store->tree(), tool("[import,2,0,[[people,3,{age:0}],[people,4,{name:a,age:0}]]]"), {});
  EXPECT_EQ(refused.app_code, -RAFTCS_ERR_ALREADY_EXISTS);
  EXPECT_EQ(refused.reply[1], 1);
  EXPECT_PRED2(has, refused.reply.str(), "rows 2 and 4");
  EXPECT_EQ(keys(), V("[2,1]"));
}

TEST_F(Indexes, OlderCodeMaintainsThemButIsNotConstrained) {
  activate({kPeople, kByName});
  build();
  activate({kPeople});
  add("1", "[a,0]");
  activate({kPeople, kByName});
  EXPECT_EQ(keys(), V("[1]"));
  activate({kPeople});
  add("2", "[a,0]");
  add("3", "[b,0]");
  build();
  EXPECT_TRUE(catalog().all().empty());
  EXPECT_EQ(store->space_bytes(store::Space::index_entries), 0U);
}

TEST_F(Indexes, AWriteBehindTheBuildFindsItsDuplicate) {
  activate({kPeople});
  add("1", "[a,0]");
  add("2", "[b,0]");
  propose_code(kPeople, kByName);
  build_one_row();
  add("3", "[b,0]");
  build();
  EXPECT_EQ(catalog().all().at(0).failure, "the rows 2 and 3 of table 'people' have the same name");
}

TEST_F(Indexes, ABuildDoesNotChaseAppendedRows) {
  activate({kPeople});
  for (const char* key : {"1", "2"}) add(key, "[nil,0]");
  activate({kPeople, kByAge});
  for (const char* key : {"3", "4"}) {
    build_one_row();
    add(key, "[nil,0]");
  }
  EXPECT_EQ(keys(), V("[1,2,3,4]"));
}

TEST_F(Indexes, AScanYieldsARowThatWasBehindItForAMoment) {
  activate({kPeople, kByAge});
  build();
  for (const char* key : {"1", "2"}) add(key, "[nil,5]");
  std::string seen;
  call([&](raftcs_txn_t* txn) {
    scan(txn, {}, [&](const std::string& key) {
      seen += key;
      for (const char* row : {"[nil,0]", "[nil,5]"}) put(txn, V("2"), V(row));
    });
  });
  EXPECT_EQ(seen, "\1\2");
}

TEST_F(Indexes, AnUndeclaredIndexGivesWayToACommand) {
  for (uint64_t* limit : {&limits.transaction_bytes, &allowance.room_bytes}) {
    activate({kPeople, kByName});
    build();
    activate({kPeople});
    const uint64_t usual = std::exchange(*limit, 1000);
    const char name = limit == &allowance.room_bytes ? 'a' : 'b';
    add(std::to_string(name), "[" + std::string(600, name) + ",0]");
    EXPECT_TRUE(catalog().all().empty());
    *limit = usual;
  }
}

TEST_F(Indexes, APendingFieldLeavesNoTrace) {
  activate({"t: int -> {a: int}"});
  add("1", "[0]");
  propose_code("t: int -> {a: int, b: int = 5}", "i: index t(b)");
  build();
  activate({"t: int -> {a: int, b: int = 6}", "i: index t(b)"});
  build();
  EXPECT_EQ(keys("6"), V("[1]"));
}

TEST_F(Indexes, RenamingAndWideningNeedNoBuild) {
  activate({kPeople, kByAge});
  add("1", "[a,7]");
  build();
  activate({"folk was people: int -> {years was age: optional[int], name: optional[str]}",
            "i: index folk(years)"});
  add("2", "[nil,b]");
  add("3", "[9000000000,b]");
  EXPECT_EQ(keys(), V("[2,1,3]"));
}

TEST_F(Indexes, OnlyCallsThatNeedAnIndexWaitForIt) {
  activate({kPeople});
  for (const char* key : {"1", "2"}) add(key, "[a,0]");
  activate({kPeople, kByName});
  add("1", "[a,1]");
  EXPECT_TRUE(call([](raftcs_txn_t* txn) { put(txn, V("3"), V("[c,0]")); }).awaits_index);
  EXPECT_TRUE(call([](raftcs_txn_t* txn) { scan(txn, {}, {}); }).awaits_index);
  build();
  EXPECT_PRED2(has, keys(), "cannot be built");
  EXPECT_PRED2(has, failure_of_put("3", "[a,0]"), "cannot be built");
  add("2", "[nil,0]");
  write(run_index_command(store->tree(), tool("[retry_indexes]")).writes);
  write(deployment_writes(store->tree(), code, {}).value());
  build();
  EXPECT_EQ(keys(), V("[2,1]"));
}

TEST_F(Indexes, DroppingAFieldDropsOnlyItsIndexes) {
  activate({kPeople, kByName, kByAge});
  build();
  add("1", "[a,7]");
  activate({"people: int -> {age: int32}", kByAge});
  ASSERT_EQ(drop("people", "name"), "");
  build();
  EXPECT_EQ(catalog().all().size(), 1U);
  EXPECT_EQ(keys("7"), V("[1]"));
}

// These bytes are a sample of the stored format, and must never change.
TEST_F(Indexes, TheStoredFormatOpens) {
  using namespace std::string_view_literals;
  activate({kPeople});
  add("1", "[a,7]");
  const auto stored = "\1\0\1\3\0\7\0\1\0\7by_name\x10\1\1\0\0\1\0\1\0\0\1\4name"sv;
  ASSERT_TRUE(store->put("\0\6"sv, stored).is_ok() &&
              store->put("\0\7\0\1a\0\0\x81\1"sv, "\2").is_ok());
  activate({kPeople, kByName});
  EXPECT_EQ(catalog().stored_bytes(), stored);
  EXPECT_EQ(keys("a"), V("[1]"));
  EXPECT_PRED2(has, failure_of_put("2", "[a,0]"), "duplicate");
}

}  // namespace
}  // namespace raftcs::tables::test
