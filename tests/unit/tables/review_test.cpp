// review_test.cpp: the findings about methods when one version of code follows another.
#include "tables/deploy/review.hpp"

#include <gtest/gtest.h>

#include "tables/schema/schema.hpp"

namespace raftcs::test::TEST_FILE {

using Lines = std::vector<std::string>;

tables::Review review_of_last(const Lines& versions) {
  tables::Review review;
  std::string schema;
  for (const std::string& text : versions) {
    tables::Definition code = tables::parse_definition(text + "\n").value();
    review = tables::review_deployment(schema, review.interface, code);
    // Otherwise the leader would record the same code again and again.
    EXPECT_EQ(tables::review_deployment({}, review.interface, code).interface, review.interface);
    schema = tables::bind(schema, &code).value();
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
                          {"command f()", "command f(dry_run: bool = true)"},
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
           {{"command f(r: list[{a: int, b: int = 7}])", plain}, "'r.b' is missing"},
           {{plain, "command f(r: list[{a: int, dry: bool = true}])"}, "'r.dry' is now true"}}) {
    const Lines warnings = review_of_last(versions).warnings;
    ASSERT_EQ(warnings.size(), 1u) << text;
    EXPECT_NE(warnings[0].find(text), std::string::npos) << warnings[0];
  }
}

TEST(Review, WarnsOfEveryRenameThatMayHideData) {
  const std::string first = "table t: int -> {a: optional[int]}",
                    renamed = "table t: int -> {b: optional[int]}";
  for (const Lines& versions : std::vector<Lines>{
           {first, renamed, first, renamed},
           {first, "table t: int -> {b: int = 0}"},
           {"table t: (debtor: str, creditor: str) -> int", "table t: (to: str, by: str) -> int"}})
    EXPECT_EQ(review_of_last(versions).warnings.size(), 1u) << versions.back();
  EXPECT_EQ(review_of_last({first, "table t: int -> {b was a: optional[int]}", first}).warnings,
            Lines());
  EXPECT_EQ(review_of_last({first, "table t: int -> {c was b: bool = true}"}).warnings, Lines());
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
