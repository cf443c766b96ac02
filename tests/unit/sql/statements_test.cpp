// How a client splits and classifies SQL statements.
#include "sql/statements.hpp"

#include <gtest/gtest.h>

namespace raftcs::sql::TEST_FILE {
namespace {

Kind kind_of(std::string_view text) { return first_statement(text).kind; }

TEST(Statements, EndAtSemicolons) {
  const std::string_view text =
      "; -- nothing; yet\n select ';', \";\" /* ; */ ; create trigger t after insert on a begin "
      "delete from b; end; select 2";
  const Statement first = first_statement(text);
  EXPECT_EQ(first.text, "select ';', \";\"");
  EXPECT_TRUE(first.is_complete);
  const Statement second = first_statement(text.substr(first.behind));
  EXPECT_EQ(second.text, "create trigger t after insert on a begin delete from b; end");
  const Statement third = first_statement(text.substr(first.behind + second.behind));
  EXPECT_EQ(third.text, "select 2");
  EXPECT_FALSE(third.is_complete);
  EXPECT_EQ(first.behind + second.behind + third.behind, text.size());
  EXPECT_TRUE(first_statement(" /* a comment").text.size() > 0);  // there is more to come
  EXPECT_TRUE(first_statement("").text.empty());
}

TEST(Statements, AreClassifiedByKind) {
  EXPECT_EQ(kind_of("-- why\nSELECT 1"), Kind::kQuery);
  EXPECT_EQ(kind_of("explain query plan delete from a"), Kind::kQuery);
  EXPECT_EQ(kind_of("with a(n) as (select 1) select * from a"), Kind::kQuery);
  EXPECT_EQ(kind_of("with a(n) as (select 1) insert into b select * from a"), Kind::kCommand);
  EXPECT_EQ(kind_of("insert into a select 1"), Kind::kCommand);
  EXPECT_EQ(kind_of("pragma table_info(a)"), Kind::kQuery);
  EXPECT_EQ(kind_of("pragma main.user_version"), Kind::kQuery);
  EXPECT_EQ(kind_of("pragma user_version = 5"), Kind::kCommand);
  EXPECT_EQ(kind_of("pragma Foreign_Keys(off)"), Kind::kSetting);
  EXPECT_EQ(folded(first_statement("pragma Foreign_Keys(off)").name), "foreign_keys");
  EXPECT_EQ(kind_of("begin deferred transaction"), Kind::kBegin);
  EXPECT_EQ(kind_of("begin IMMEDIATE"), Kind::kBeginLocked);
  EXPECT_EQ(kind_of("end transaction"), Kind::kCommit);
  EXPECT_EQ(kind_of("rollback transaction"), Kind::kRollback);
  EXPECT_EQ(kind_of("rollback transaction to savepoint a"), Kind::kRollbackTo);
  EXPECT_EQ(first_statement("release \"A b\"").name, "A b");
  EXPECT_EQ(first_statement("release 'a''b'").name, "a''b");
  EXPECT_EQ(kind_of("savepoint"), Kind::kCommand);
  EXPECT_EQ(first_statement("savepoint savepoint").name, "savepoint");
  EXPECT_EQ(first_statement("release savepoint savepoint").name, "savepoint");
}

TEST(Statements, SeveralStatementsAreClassifiedAsOne) {
  EXPECT_EQ(whole_text("select 1; select 2", false)->kind, Kind::kQuery);
  EXPECT_EQ(whole_text("select 1; delete from a;", false)->kind, Kind::kCommand);
  EXPECT_EQ(whole_text("begin; select 1; delete from a; end;", false)->text,
            "select 1; delete from a");
  EXPECT_FALSE(whole_text("begin; select 1; delete from a; end;", true));
  EXPECT_FALSE(whole_text("select 1; begin; delete from a; end;", false));
  EXPECT_FALSE(whole_text("begin; select 1; select 2", false));
  EXPECT_EQ(whole_text("begin", true)->kind, Kind::kBegin);
}

TEST(Statements, ParametersAreListedByPositionAndName) {
  using Names = std::vector<std::string>;
  EXPECT_EQ(parameters_of("select ?, '?', ? -- ?"), (Names{"", ""}));
  EXPECT_EQ(parameters_of("select ?3, ?"), (Names{"", "", "", ""}));
  EXPECT_EQ(parameters_of("select :a, @a, $a, :a, ?"), (Names{":a", "@a", "$a", ""}));
  EXPECT_EQ(parameters_of("select a ? 5"), (Names{""}));
  EXPECT_EQ(parameters_of("select 1"), Names{});
  EXPECT_EQ(parameters_of("select ?32766").size(), 32766u);
  EXPECT_EQ(parameters_of("select ?32767").size(), 1u);  // more than kParametersMax
}

}  // namespace
}  // namespace raftcs::sql::TEST_FILE
