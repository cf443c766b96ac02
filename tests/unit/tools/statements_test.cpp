// statements_test.cpp: where SQL statements end, and which of them only read.
#include "cli/sql/statements.hpp"

#include <gtest/gtest.h>

#include <utility>

namespace tools::TEST_FILE {
namespace {

using Lines = std::vector<std::pair<size_t, std::string>>;

Lines lines_of(const Script& script) {
  Lines lines;
  for (const Statement& statement : script.statements)
    lines.emplace_back(statement.line, statement.text);
  return lines;
}

TEST(Statements, EndWhereSqliteEndsThem) {
  const Script script = split_statements(
      "-- orders; and more\n"
      "create table t(a text default ';');;\n"
      "/* ; */ insert into t values('it''s; \"x'); select \"a;b\", [c;d], `e;f` from t\n"
      ";\n"
      "create temp trigger r after insert on t begin\n"
      "  update t set a = case when a = 'x' then 'y' end;\n"
      "  select 1; END ; select 2");
  EXPECT_EQ(lines_of(script), (Lines{{2, "create table t(a text default ';')"},
                                     {3, "insert into t values('it''s; \"x')"},
                                     {3, "select \"a;b\", [c;d], `e;f` from t"},
                                     {5,
                                      "create temp trigger r after insert on t begin\n"
                                      "  update t set a = case when a = 'x' then 'y' end;\n"
                                      "  select 1; END"}}));
  EXPECT_EQ(script.rest.text, "select 2");
  EXPECT_EQ(script.rest.line, 7U);
}

TEST(Statements, AnIncompleteStatementIsReturnedAsTheRest) {
  for (const char* text : {"select 'a;", "select \"a;", "create trigger r begin select 1;",
                           "explain create trigger r begin select 1;", "select 1 /* ; "})
    EXPECT_TRUE(split_statements(text).statements.empty()) << text;
  EXPECT_EQ(split_statements("select 1; /* and;").rest.text, "/* and;");
  for (const char* text : {"", " \n", "-- nothing", "/* nor here */;"}) {
    const Script script = split_statements(text);
    EXPECT_TRUE(script.statements.empty() && script.rest.text.empty()) << text;
  }
}

TEST(Statements, OnlyWhatReadsIsAQuery) {
  const std::pair<const char*, StatementKind> kinds[] = {
      {"select 1", StatementKind::kQuery},
      {"/* x */ Values(1)", StatementKind::kQuery},
      {"explain query plan delete from t", StatementKind::kQuery},
      {"with a as (select 1), b(x) as (values(2)) select * from a", StatementKind::kQuery},
      {"with a as (select 1) insert into t select * from a", StatementKind::kCommand},
      {"with recursive a as (select 1) delete from t", StatementKind::kCommand},
      {"insert into t values(1) returning a", StatementKind::kCommand},
      {"pragma table_info(t)", StatementKind::kQuery},
      {"selection", StatementKind::kCommand},
      {"begin immediate", StatementKind::kBegin},
      {"end transaction", StatementKind::kCommit},
      {"rollback", StatementKind::kRollback},
      {"rollback transaction to savepoint a", StatementKind::kCommand},
      {"", StatementKind::kCommand}};
  for (const auto& [text, kind] : kinds) EXPECT_EQ(kind_of_statement(text), kind) << text;
}

TEST(Statements, ANameMayHaveAnythingInIt) {
  EXPECT_EQ(quoted_name("a \"b\"; --"), "\"a \"\"b\"\"; --\"");
}

}  // namespace
}  // namespace tools::TEST_FILE
