// How a schema evolves, and what each version of the code sees of the same rows.
#include "rig.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

TEST(Schema, OldRowsKeepTheDefaultThatAFieldHadWhenItWasAdded) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {cents: int}"}));
  ASSERT_EQ(rig.failure_of_put("1", "{cents:5}"), "");
  ASSERT_TRUE(rig.deploy({R"(t: int -> {unit: str = "EUR", cents: int})"}));
  ASSERT_TRUE(rig.deploy({R"(t: int -> {unit: str = "USD", cents: int})"}));
  ASSERT_EQ(rig.failure_of_put("2", "{cents:6}"), "");
  EXPECT_EQ(rig.get("1"), V("{unit:EUR,cents:5}"));
  EXPECT_EQ(rig.get("2"), V("{unit:USD,cents:6}"));
}

std::string table_with_default(const std::string& name, size_t bytes) {
  return "table " + name + ": int -> {a: int, b: str = \"" + std::string(bytes, 'x') + "\"}";
}

TEST(Schema, EveryAcceptedSchemaFitsItsTransaction) {
  size_t accepted = 0;
  for (size_t bytes = 450; bytes < 500; ++bytes) {
    Definition code = parse_definition(table_with_default("t", bytes)).value();
    const Result<std::string> schema = bind("", &code, 1000);
    if (!schema) {
      EXPECT_TRUE(has(schema.status().text(), "table 't', field 'b'")) << schema.status().text();
      continue;
    }
    ByteWriter writes;
    store::append_write(&writes, store::kSchemaKey, *schema);
    store::append_write(&writes, store::kHooksKey, "");
    EXPECT_LE(writes.size(), 1000u);
    ++accepted;
  }
  EXPECT_GT(accepted, 0u);
}

TEST(Schema, TheLimitCountsEarlierDeploymentsAndSparesAnUnchangedSchema) {
  Definition first = parse_definition(table_with_default("t", 300)).value();
  Definition second = parse_definition(table_with_default("u", 300)).value();
  const std::string schema = bind("", &first, 1000).value();
  EXPECT_EQ(tables::bind(schema, &second, 1000).status().code(), RAFTCS_ERR_TOO_LARGE);
  EXPECT_TRUE(tables::bind(schema, &first, 100));
}

TEST(Schema, NestedDefaultsCannotExhaustTheMemory) {
  std::string type = "{a: bytes = \"" + std::string(50'000, 'x') + "\"}";
  for (int depth = 0; depth < 5; ++depth)  // each has 15 empty records: 38 GB in all
    type.insert(0, "{a: list[").append("] = #9f808080808080808080808080808080}");
  EXPECT_TRUE(has(parse_definition("table t: int -> " + type).status().text(), "64 MiB"));
}

TEST(Schema, OlderCodePreservesFieldsThatItDoesNotKnowAtAnyDepth) {
  const char* older =
      "t: int -> {n: int, one: optional[{a: int}], all: list[{a: int}], "
      "by: map[str, {a: int}]}";
  const char* newer =
      "t: int -> {n: int, m: int = 0, one: optional[{a: int, b: int = 0}], "
      "all: list[{a: int, b: int = 0}], by: map[str, {a: int, b: int = 0}]}";
  Rig rig;
  ASSERT_TRUE(rig.deploy({older}));
  ASSERT_TRUE(rig.deploy({newer}));
  ASSERT_EQ(rig.failure_of_put(
                "1", "{n:1,m:2,one:{a:3,b:4},all:[{a:5,b:6},{a:7,b:8}],by:{x:{a:9,b:10}}}"),
            "");
  ASSERT_TRUE(rig.deploy({older}));
  EXPECT_EQ(rig.get("1"), V("{n:1,one:{a:3},all:[{a:5},{a:7}],by:{x:{a:9}}}"));
  ASSERT_EQ(rig.failure_of_put("1", "{n:0,one:{a:0},all:[{a:0},{a:7}],by:{y:{a:1},x:{a:0}}}"), "");
  ASSERT_EQ(rig.failure_of_put("1", "{n:0,one:{a:0},all:[{a:7},{a:1},{a:0}],by:{y:{a:1},x:{a:0}}}"),
            "");
  ASSERT_TRUE(rig.deploy({newer}));
  EXPECT_EQ(rig.get("1"), V("{n:0,m:2,one:{a:0,b:4},all:[{a:7,b:8},{a:1,b:0},{a:0,b:6}],"
                            "by:{y:{a:1,b:0},x:{a:0,b:10}}}"));
}

TEST(Schema, AnUnknownFieldStaysWithItsItemWhenOlderCodeMovesAndChangesIt) {
  const char* older = "t: int -> list[{id: str, n: int}]";
  const char* newer = "t: int -> list[{id: str, n: int, note: str = \"none\"}]";
  const std::pair<const char*, const char*> edits[] = {
      {"[{id:b,n:3},{id:c,n:9}]", "[{id:b,n:3,note:y},{id:c,n:9,note:none}]"},
      {"[{id:b,n:3},{id:a,n:2}]", "[{id:b,n:3,note:y},{id:a,n:2,note:x}]"},
      {"[{id:a,n:2},{id:b,n:2},{id:c,n:9}]",
       "[{id:a,n:2,note:x},{id:b,n:2,note:y},{id:c,n:9,note:none}]"},
      {"[{id:c,n:1},{id:b,n:2}]", "[{id:c,n:1,note:x},{id:b,n:2,note:y}]"}};
  for (const auto& [written, expected] : edits) {
    Rig rig;
    ASSERT_TRUE(rig.deploy({newer}));
    ASSERT_EQ(rig.failure_of_put("1", "[{id:a,n:1,note:x},{id:b,n:2,note:y}]"), "");
    ASSERT_TRUE(rig.deploy({older}));
    ASSERT_EQ(rig.failure_of_put("1", written), "");
    ASSERT_TRUE(rig.deploy({newer}));
    EXPECT_EQ(rig.get("1"), V(expected)) << written;
  }
}

TEST(Schema, AFieldCanBeRenamedRolledBackAndRemoved) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {owner: str, n: int}"}));
  ASSERT_EQ(rig.failure_of_put("1", "{owner:ann,n:1}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {holder was owner: str, n: int}"}));
  EXPECT_EQ(rig.get("1"), V("{holder:ann,n:1}"));
  ASSERT_TRUE(rig.deploy({"t: int -> {owner: str, n: int}"}));
  EXPECT_EQ(rig.get("1"), V("{owner:ann,n:1}"));
  ASSERT_TRUE(rig.deploy({R"(t: int -> {holder: str = "", n: int})"}));
  ASSERT_TRUE(rig.deploy({"t: int -> {n: int}"}));
  EXPECT_EQ(rig.get("1"), V("{n:1}"));
}

TEST(Schema, TablesAreFoundByNameInAnyOrder) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"a: int -> int"}));
  ASSERT_EQ(rig.failure_of_put("1", "10"), "");
  ASSERT_TRUE(rig.deploy({"b: int -> int"}));
  EXPECT_EQ(rig.get("1"), "none");
  ASSERT_TRUE(rig.deploy({"a: int -> int", "b: int -> int"}));
  EXPECT_EQ(rig.get("1"), V("10"));
}

TEST(Schema, AnIncompatibleChangeNamesTheTableAndTheField) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {a: int, in: {b: int}}"}));
  ASSERT_TRUE(rig.deploy({"t: int -> {c was a: int, in: {b: int}, d: int = 0}"}));
  const std::pair<const char*, const char*> changes[] = {
      {"t: str -> {a: int, in: {b: int}}", "table 't': its key is int"},
      {"t: int -> int", "table 't': its type is {"},
      {"t: int -> {a: str, in: {b: int}}", "table 't', field 'a': its type is int"},
      {"t: int -> {a: int, in: {b: list[int]}}", "field 'in.b': its type is int"},
      {"t: int -> {a: int, in: {b: int, e: int}}", "field 'in.e': it is new"},
      {"t: int -> {in: {b: int}}", "field 'c': it is missing"},
      {"t: int -> {a: int, c: int, in: {b: int}}", "field 'c': it is another name"},
      {"t: int -> {a: int, in: {b: int}, e was typo: int = 0}", "'typo' is not stored, and 'd'"}};
  for (const auto& [table, message] : changes)
    EXPECT_PRED2(has, rig.deploy({table}).text(), message);
}

TEST(Definition, AMistakeIsQuotedAndExplained) {
  const std::pair<const char*, const char*> mistakes[] = {
      {"table t: float -> int", "a key is a string"},
      {"table t: int -> strng", "there is no type 'strng'"},
      {"table t: int -> {a: int, a: int}", "the name 'a' occurs twice"},
      {"table t: int -> {a: uint8 = 256}", "the default is wrong: expected uint8"},
      {"table t: int -> int\ntable t: int -> int", "the table 't' is declared twice"},
      {"table t: int -> int\ntable u was t: int -> int", "the table 't' is declared twice"},
      {"table t: int -> {-a: int}", "expected a name"},
      {"table t: int -> map[float, int]", "the keys of a map"},
      {"command f(a: int", "expected ')'"},
      {"comand f()", "a method is a command"},
      {"command f()\nquery f()", "'f' is declared twice"}};
  for (const auto& [text, message] : mistakes)
    EXPECT_PRED2(has, parse_definition(text).status().text(), message);
  const std::string whole =
      R"(command f(a was b: list[{c: map[str, int] = {}}] = #90, d: str = "x"))";
  ASSERT_TRUE(parse_definition(whole));
  for (size_t size = 1; size < whole.size(); ++size)
    EXPECT_FALSE(parse_definition(whole.substr(0, size))) << size;
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
