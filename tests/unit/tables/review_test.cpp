// review_test.cpp: the findings about methods when one version of code follows another.
#include "tables/deploy/review.hpp"

#include <gtest/gtest.h>

#include "tables/schema/schema.hpp"
#include "tables/types/arguments.hpp"

namespace raftcs::test::TEST_FILE {

using Lines = std::vector<std::string>;

tables::Review review_of_last(const Lines& versions) {
  tables::Review review;
  std::string schema;
  for (const std::string& text : versions) {
    const tables::Definition code = tables::parse_definition(text + "\n").value();
    review = tables::review_deployment(schema, review.interface, code);
    // Otherwise the leader would record the same code again and again.
    EXPECT_EQ(tables::review_deployment(schema, review.interface, code).interface,
              review.interface);
    tables::Definition bound = code;
    schema = tables::bind(schema, &bound).value();
    // Otherwise a restart or an upgrade would hold the active code.
    EXPECT_EQ(tables::review_deployment(schema, review.interface, code).hazards(), Lines()) << text;
  }
  return review;
}

TEST(Review, AValueThatChangesItsPositionIsAHazard) {
  for (const Lines& versions : std::vector<Lines>{
           {"command f(a: bool, b: bool)", "command f(b: bool, a: bool)"},
           {"command f(a: int, b: int)", "command f(a: int, c: int = 0, b: int = 0)"},
           {"query f(a: int, b: int)", "query f(b: int)"},
           {"query f(p: (x: int, y: int))", "query f(q: optional[(y: int, x: int)])"},
           {"query f() -> list[{p: (x: int, y: int)}]",
            "query f() -> list[{q was p: (y: int, x: int)}]"},
           {"command f(a: int, b: int)", "command f(c was b: int, d was a: int)"},
           {"command f(a: int, b: int)", "command f()", "command f(b: int)"},
           {"command f(a: int, b: int)", "command g()", "command f(b: int, a: int)"}})
    EXPECT_EQ(review_of_last(versions).call_hazards.size(), 1u) << versions.back();
}

TEST(Review, AddingAndRollingBackIsHarmless) {
  const std::string first = "command f(a: int)", second = "command f(a: int, b: int = 1)";
  for (const Lines& versions :
       std::vector<Lines>{{first, second},
                          {first, "command f(a: int, b: optional[int])", first},
                          {"query f(r: {b was a: int = 1})", "query f(r: {a: int = 1})"},
                          {first, second, first, second},
                          {first, "command f(z was a: int)"},
                          {"query f(r: {a: int, b: int})", "query f(r: {b: int, a: int})"}}) {
    const tables::Review review = review_of_last(versions);
    EXPECT_EQ(review.hazards(), Lines());
    EXPECT_EQ(review.warnings, Lines());
  }
}

TEST(Review, WarnsOfAReusedPositionAndOfAMissingHook) {
  for (const Lines& versions :
       std::vector<Lines>{{"command f(a: int)", "command f(b: int)"},
                          {"command f(a: int)", "command f()", "command f(b: int)"},
                          {"command f()\nsession_end", "command f()"},
                          {"command f()", "command f(a: optional[int] = 2)"},
                          {"command f(a: int = 2)", "command f(a: optional[int] = 2)"},
                          {"command f()\ntimer", "command f()"}}) {
    const tables::Review review = review_of_last(versions);
    EXPECT_EQ(review.hazards(), Lines());
    EXPECT_EQ(review.warnings.size(), 1u) << versions.front();
  }
}

TEST(Review, NamesEachDefaultThatOlderCodeWouldIgnore) {
  const std::string plain = "command f(r: list[{a: int}])";
  for (const auto& [versions, text] : std::vector<std::pair<Lines, std::string>>{
           {{"command f(overwrite: bool = false)", "command f()"}, "'overwrite' is missing"},
           {{"task f(dry_run: bool = true)", "task f()"}, "Stored calls wait"},
           {{"command f(r: list[{a: int, b: int = 7}])", plain}, "'r.b' is missing"}}) {
    const Lines warnings = review_of_last(versions).warnings;
    ASSERT_EQ(warnings.size(), 1u) << text;
    EXPECT_NE(warnings[0].find(text), std::string::npos) << warnings[0];
  }
}

TEST(Review, AReplacedFieldOrTableIsAHazard) {
  for (const auto& [versions, text] : std::vector<std::pair<Lines, std::string>>{
           {{"table t: int -> {cents: int = 0}", "table t: int -> {sum: int = 0}"},
            "table 't', field 'sum': it is new and starts with its default, while 'cents' is"},
           {{"table t: int -> {a: optional[int]}", "table t: int -> {b: int8 = 0}"}, "field 'b'"},
           {{"table t: int -> list[{a: int = 0}]", "table u was t: int -> list[{b: int = 0}]"},
            "table 'u', field 'b'"},
           {{"table t: int -> {r: map[str, {a: str = \"\"}]}\ntask f(n: int = 1) every 5\ntimer",
             "table t: int -> {s was r: optional[map[str, {b: str = \"\"}]]}"},
            "field 's.b'"},
           {{"table t: int -> {a: int = 0}", "table t: int -> {b was a: int = 0}",
             "table t: int -> {a: int = 0}", "table t: int -> {c: int = 0}"},
            "field 'c'"},
           {{"table t: (int, str) -> {a: int}\ntable i: index t(a)", "table u: (int, str) -> {}"},
            "table 'u': it is new and starts empty, while 't' is missing"},
           {{"table sales: int -> int", "table orders was sale: int -> int"}, "table 'orders'"}}) {
    const Lines hazards = review_of_last(versions).row_hazards;
    ASSERT_EQ(hazards.size(), 1u) << text;
    EXPECT_NE(hazards[0].find(text), std::string::npos) << hazards[0];
  }
}

TEST(Review, AnEarlierRemovalOrARollbackOnlyWarns) {
  const std::string first = "table t: int -> {a: optional[int]}",
                    renamed = "table t: int -> {b: optional[int]}";
  for (const Lines& versions : std::vector<Lines>{{first, renamed, first},
                                                  {first, renamed, first, renamed},
                                                  {first, "table t: int -> {}", renamed},
                                                  {first, "table u: int -> {}", first},
                                                  {first, "command f()", "table u: int -> {}"},
                                                  {"table t: (debtor: str, creditor: str) -> int",
                                                   "table t: (to: str, by: str) -> int"}}) {
    const tables::Review review = review_of_last(versions);
    EXPECT_EQ(review.hazards(), Lines());
    EXPECT_EQ(review.warnings.size(), 1u) << versions.back();
  }
  EXPECT_EQ(review_of_last({first, "table t: int -> {b was a: optional[int]}", first}).warnings,
            Lines());
  EXPECT_EQ(review_of_last({first, "table t: int -> {c was b: bool = true}"}).warnings, Lines());
}

TEST(Review, NoStepOfTheManualIsAHazard) {
  const auto row = [](const std::string& fields) { return "table t: int -> {" + fields + "}"; };
  const std::string owner = row("owner: str = \"\""), holder = row("holder: str = \"\"");
  const std::string repaired = "holder was owner: str = \"\"";
  const std::string sales = "table sales: int -> int", orders = "table orders: int -> int";
  // Each history starts with two versions that have been deployed.
  for (const Lines& history : std::vector<Lines>{
           {owner, owner, row(repaired + ", note: str = \"\""), owner},
           {owner, holder, row(repaired + ", holder_displaced: str = \"\""), row(repaired)},
           {owner, owner, row("owner: str = \"\", holder: str = \"\""), holder, owner},
           {owner, owner, row("owner: str = \"\", id: int = 0"), row("id: int = 0")},
           {owner, owner, row("id: int = 0"), owner + "\n" + sales},
           {owner, holder, holder},  // the active code, as after an upgrade
           {sales, sales, sales + "\n" + orders, orders, sales},
           {sales, orders, "table orders was sales: int -> int\ntable orders_displaced: int -> int",
            orders}})
    for (Lines steps = history; steps.size() > 2; steps.pop_back())
      EXPECT_EQ(review_of_last(steps).hazards(), Lines()) << steps.back();
}

TEST(Review, ATypeWithAnotherMeaningOfTheSameBytesIsAHazard) {
  for (const auto& [one, other] : std::vector<std::pair<std::string, std::string>>{
           {"command f(ttl: int)", "command f(ttl: duration)"},
           {"command f(ttl_s: uint32)", "command f(ttl: optional[duration])"},
           {"query f(r: list[{a: str, ttl: float}])", "query f(r: list[{ttl: duration}])"},
           {"query f(r: map[str, decimal])", "query f(r: {ttl: duration})"},
           {"query f(r: map[int, str])", "query f(r: map[duration, str])"},
           {"query f(r: set[enum[1, 2]])", "query f(r: (int, duration))"},
           {"query f() -> int", "query f() -> duration"},
           {"task f(ttl: int = 1) every 5", "task f(ttl: duration)"},
           {"subscription f(note: str)", "subscription f(note: json)"},
           {"command f(id: uuid)", "command f(id: bytes)"}}) {
    EXPECT_EQ(review_of_last({one, other}).call_hazards.size(), 1u) << one;
    EXPECT_EQ(review_of_last({other, one}).call_hazards.size(), 1u) << other;
  }
  EXPECT_EQ(
      review_of_last({"query f(r: {s: int})", "query f(r: {ttl was s: duration})"}).call_hazards,
      Lines{"query f: 'r.ttl' changes from int to duration, so running clients would mean "
            "other values. Keep the type, or add a method of another name"});
  // These keep their meaning, or the new code refuses the old values.
  EXPECT_EQ(review_of_last({"command f(a: int8, b: int, c: str, d: duration, e: int, g: str)",
                            "command f(a: int, b: decimal, c: uuid, d: optional[duration], "
                            "e: timestamp, g: bytes, h: duration = 5)"})
                .hazards(),
            Lines());
}

// Its signatures exceed 512 KiB, because of nine declarations that have the same long type.
std::string with_long_types(const std::string& code, const std::string& kind = "query") {
  const std::string type = "enum[\"" + std::string(60'000, 'x') + "\"]";
  std::string text = code;
  for (int i = 0; i < 9; ++i)
    text.append("\n" + kind)
        .append(" long")
        .append(std::to_string(i))
        .append(kind == "query" ? "() -> " : ": int -> ")
        .append(type);
  return text;
}

TEST(Review, LongTypesHideNoHazard) {
  const std::string padding = ", " + std::string(70, 'p') + ": int = 0}}";
  for (const std::string kind : {"query", "table"}) {
    for (const auto& [first, second] : std::vector<std::pair<std::string, std::string>>{
             {"table t: int -> {cents: int = 0}", "table t: int -> {sum: int = 0}"},
             {"table t: int -> {r: {a: int = 0" + padding,
              "table t: int -> {r: {b: int = 0" + padding},
             {"command f(ttl: int)", "command f(ttl: duration)"}}) {
      const tables::Review review =
          review_of_last({with_long_types(first, kind), with_long_types(second, kind)});
      EXPECT_EQ(review.hazards().size(), 1u) << kind << second;
      EXPECT_EQ(review.warnings, Lines());
      EXPECT_LE(review.changes.size(), 2u);
    }
  }
}

TEST(Review, SignaturesThatLevel12OmittedHoldNothing) {
  auto first = tables::parse_definition(with_long_types("table t: int -> {a: int = 0}")).value();
  const std::string omitted = tables::review_deployment({}, {}, first, 12).interface;
  EXPECT_EQ(omitted[0], '\0');  // the number of signatures
  const std::string schema = tables::bind({}, &first).value();
  const tables::Review again = tables::review_deployment(schema, omitted, first);
  EXPECT_EQ(again.hazards(), Lines());
  EXPECT_NE(again.interface, omitted);
  const auto renamed = tables::parse_definition("table t: int -> {b: int = 0}").value();
  EXPECT_EQ(tables::review_deployment(schema, omitted, renamed).hazards(), Lines());
  EXPECT_EQ(tables::review_deployment(schema, again.interface, renamed).hazards().size(), 1u);
}

TEST(Review, ReadsADigestAsLevel13StoresIt) {
  using namespace std::string_view_literals;
  constexpr auto kSample =
      "\x01\x07query f\x2c() -> enum[\"raftcs.digest:4ebec04423255d6f\"]\0\0"sv;
  const auto review_with = [&](char letter) {
    const std::string text = "query f() -> enum[\"" + std::string(70, letter) + "\"]";
    return tables::review_deployment({}, kSample, tables::parse_definition(text).value());
  };
  EXPECT_EQ(review_with('a').changes, Lines());
  EXPECT_EQ(review_with('a').warnings, Lines());
  EXPECT_EQ(review_with('b').warnings.size(), 1u);
}

TEST(Review, AReplacedPeriodicTaskOfADayOrMoreIsAHazard) {
  const std::string bill = "task bill() every 86400000", charge = "task charge() every 86400000";
  for (const std::string& next : {charge, "task bill()\n" + charge}) {
    const Lines hazards = review_of_last({bill, next}).row_hazards;
    ASSERT_EQ(hazards.size(), 1u) << next;
    EXPECT_TRUE(hazards[0].starts_with("task charge: it is new and runs at once")) << hazards[0];
  }
  for (const Lines& versions :
       std::vector<Lines>{{bill, charge, bill},
                          {bill, "task bill()\n" + charge, bill},
                          {bill, bill + "\n" + charge},
                          {bill, "command f()", charge},
                          {bill, "task charge() every 186400000"},
                          {"task bill() every 86399999", "task charge() every 86399999"}})
    EXPECT_EQ(review_of_last(versions).hazards(), Lines()) << versions.back();
}

const std::string kRoles = R"(enum[1, 2]<"EDITOR": 1, "ADMIN": 2>)";
const std::string kInsertedRole = R"(enum[1, 2, 3]<"VIEWER": 1, "EDITOR": 2, "ADMIN": 3>)";

TEST(Review, AMemberWhoseNumberChangesIsAHazard) {
  const std::string table = "table t: int -> ";
  for (const Lines& versions : std::vector<Lines>{
           {table + kRoles, table + kInsertedRole},
           {table + kInsertedRole, table + kRoles},
           {table + R"(int<"READ": 1>)", table + R"(int<"LIST": 1, "READ": 2>)"},
           {"table t: (str, " + kRoles + ") -> int",
            "table t: (str, " + kInsertedRole + ") -> int"},
           {table + "{a: " + kRoles + "}",
            "table u was t: int -> {c: int = 0, b was a: optional[" + kInsertedRole + "]}"},
           {table + kRoles, table + "enum[1, 2]", table + kInsertedRole},
           {table + kRoles, "command f()", table + kInsertedRole}})
    EXPECT_EQ(review_of_last(versions).row_hazards.size(), 1u) << versions.back();
  EXPECT_EQ(review_of_last({"task f(r: list[{a: " + kRoles + "}])",
                            "task f(r: list[{a: " + kInsertedRole + "}])"})
                .call_hazards,
            Lines{"task f, argument 1, field 'a': the member 'ADMIN' changes its number from 2 to "
                  "3, so the values of older callers would mean other members. Keep the numbers, "
                  "and give a new member an unused one"});
}

TEST(Review, ManyMembersInMethodsHideNoRenamedTask) {
  std::string methods;
  for (int i = 0; i < 9; ++i)
    methods.append("\nquery q")
        .append(std::to_string(i))
        .append("() -> int<\"")
        .append(60'000, 'x')
        .append("\": 1>");
  const tables::Review review = review_of_last(
      {"task bill() every 86400000" + methods, "task charge() every 86400000" + methods});
  EXPECT_EQ(review.row_hazards.size(), 1u);
}

TEST(Review, RenamedAddedAndUnnamedMembersPass) {
  const std::string table = "table t: int -> ";
  for (const Lines& versions : std::vector<Lines>{
           {table + kRoles, table + R"(enum[1, 2, 3]<"WRITER": 1, "ADMIN": 2, "GUEST": 3>)"},
           {table + kRoles, table + R"(enum[1, 2]<"WRITER": 1, "ADMIN": 2>)", table + kRoles},
           {table + "enum[1, 2]", table + kInsertedRole},
           {table + R"(int<"?": 1, "?": 2>)", table + R"(int<"A": 1, "?": 2>)"}})
    EXPECT_EQ(review_of_last(versions).hazards(), Lines()) << versions.back();
}

TEST(Review, MembersAreStoredFromLevel13) {
  using namespace std::string_view_literals;
  constexpr auto kSample = "\x01\x07table t\x0aint -> int\0\0\x01\x08table 16\x01\x01W\x02"sv;
  const auto code = tables::parse_definition(R"(table t: int -> int<"W": 2>)").value();
  EXPECT_EQ(tables::review_deployment({}, {}, code).interface, kSample);
  EXPECT_EQ(tables::review_deployment({}, {}, code, 12).interface,
            kSample.substr(0, kSample.find("\x01\x08")));
  const auto moved = tables::parse_definition(R"(table t: int -> int<"W": 4>)").value();
  EXPECT_EQ(tables::review_deployment({}, kSample, moved).row_hazards.size(), 1u);
}

TEST(Review, ACallCarriesItsDeclarationWithoutMembers) {
  const std::string call = "\x91\xa1q";
  EXPECT_EQ(tables::with_declaration(call, R"(query q(a: int<"\">": 1> = 1 @"a < b") -> nil)"),
            tables::with_declaration(call, R"(query q(a: int = 1 @"a < b") -> nil)"));
}

TEST(Review, ListsEachChange) {
  EXPECT_EQ(review_of_last({"table t: str -> {a: int, b: int}",
                            "table u was t: str -> {c was a: int, b: int}"})
                .changes,
            (Lines{"renames table t to u", "renames table u, field a to c"}));
  EXPECT_EQ(review_of_last({"table t: str -> {a: int}\ncommand f()\nquery g()",
                            "table t: str -> {a: int, b: bool = true}\ncommand f() -> int"})
                .changes,
            (Lines{"changes command f from () -> nil to () -> int", "adds table t, field b: bool",
                   "removes query g"}));
}

}  // namespace raftcs::test::TEST_FILE
