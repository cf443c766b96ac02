// sqlite_contents_test.cpp: which statements recreate an SQLite file, and in which order.
#include "cli/sql/sqlite_contents.hpp"

#include <gtest/gtest.h>
#include <sqlite3.h>
#include <unistd.h>

#include <cstdio>
#include <map>

#include "tools/common/api.hpp"

namespace tools::TEST_FILE {
namespace {

class SqliteContents : public testing::Test {
 protected:
  void SetUp() override { std::remove(path_.c_str()); }
  void TearDown() override { std::remove(path_.c_str()); }

  void write(const std::string& sql) const {
    sqlite3* db = nullptr;
    ASSERT_EQ(sqlite3_open(path_.c_str(), &db), SQLITE_OK);
    EXPECT_EQ(sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK)
        << sqlite3_errmsg(db);
    sqlite3_close(db);
  }
  std::string refusal() const {
    try {
      (void)parts_of(SqliteFile(path_));
    } catch (const Failure& failure) {
      EXPECT_EQ(failure.exit_code(), kUsage);
      return failure.what();
    }
    return {};
  }

  const std::string path_ =  // must not be parsed as a URI
      testing::TempDir() + std::to_string(::getpid()) + "contents?#%41.db";
};

TEST_F(SqliteContents, RowsComeBetweenTablesAndTriggers) {
  write(
      "create table t(a, b as (a + 1)); create trigger r after insert on t begin select 1; end;"
      "create view v as select a from t; create index i on t(a);"
      "create table w(k primary key, v) without rowid; insert into t values (1), (2);"
      "insert into w values ('x', 3); pragma user_version = 7;"
      "create table raftcs_import_(begin);");  // a copy was made during an import
  const SqliteFile file(path_);
  std::vector<std::string> made;
  for (const SqlitePart& part : parts_of(file)) made.push_back(part.what + ": " + part.sql);
  EXPECT_EQ(made, (std::vector<std::string>{
                      "table t: CREATE TABLE t(a, b as (a + 1))",
                      "index i: CREATE INDEX i on t(a)",
                      "table w: CREATE TABLE w(k primary key, v) without rowid",
                      R"(table t: insert into "t"(rowid,"a") values(?,?))",
                      R"(table w: insert into "w"("k","v") values(?,?))",
                      "view v: CREATE VIEW v as select a from t",
                      "trigger r: CREATE TRIGGER r after insert on t begin select 1; end",
                      "user_version: pragma user_version=7",
                      ": drop table if exists raftcs_import",
                  }));
}

TEST_F(SqliteContents, RowNumbersTravelUnderAFreeName) {
  write(
      "create table a(ROWID text); create table b(rowid, _rowid_);"
      "create table c(rowid, _rowid_, oid)");
  std::map<std::string, std::string> values;
  for (const SqlitePart& part : parts_of(SqliteFile(path_)))
    if (!part.values.empty()) values[part.what] = part.values;
  EXPECT_EQ(values, (std::map<std::string, std::string>{
                        {"table a", R"(select _rowid_,"ROWID" from "a" not indexed)"},
                        {"table b", R"(select oid,"rowid","_rowid_" from "b" not indexed)"},
                        {"table c", R"(select "rowid","_rowid_","oid" from "c" not indexed)"},
                    }));
}

TEST_F(SqliteContents, StatementsCanBeReadInAnyOrder) {
  write(
      "create table none(a); create table t(a integer primary key, b);"
      "insert into t values (-300, 'x'), (5, x'00'), (6, 9e999), (7, null)");
  const SqliteFile file(path_);
  SqliteStatements statements(file, parts_of(file));
  ASSERT_EQ(statements.count(), 7U);
  EXPECT_EQ(statements.rows(), 4U);
  const std::string insert = "\xd9\x2cinsert into \"t\"(rowid,\"a\",\"b\") values(?,?,?)";
  const std::string first("\x93\xd1\xfe\xd4\xd1\xfe\xd4\xa1x", 9);
  EXPECT_EQ(statements.place(5), "row 4 of table t");
  EXPECT_EQ(statements.statement(5, false), "\x92\xc0\x93\x07\x07\xc0");
  EXPECT_EQ(statements.statement(2, false), "\x92" + insert + first);
  EXPECT_EQ(statements.statement(3, false), std::string("\x92\xc0\x93\x05\x05\xc4\x01\x00", 8));
  EXPECT_EQ(statements.statement(3, true),
            "\x92" + insert + std::string("\x93\x05\x05\xc4\x01\x00", 6));
  EXPECT_EQ(statements.statement(4, false),
            std::string("\x92\xc0\x93\x06\x06\xcb\x7f\xf0\0\0\0\0\0\0", 14));
  EXPECT_EQ(statements.place(1), "table t");
}

TEST_F(SqliteContents, LargeValuesGoBeforeTheirRow) {
  write(
      "create table t(a, b, c); insert into t values (1, cast(zeroblob(40000) as text), 'x'),"
      "(2, 'y', zeroblob(2000)), (3, 'y', 'z')");
  const SqliteFile file(path_);
  SqliteStatements statements(file, parts_of(file));
  const std::string meaning = statements.meaning(1), next = statements.statement(2, false);
  EXPECT_EQ(statements.shorten(1).size(), 5U);  // 40,000 bytes in three parts
  EXPECT_TRUE(statements.shorten(1).empty());
  EXPECT_TRUE(statements.shorten(3).empty());
  EXPECT_EQ(statements.meaning(1), meaning);
  const std::string sql =
      "insert into \"t\"(rowid,\"a\",\"b\",\"c\") values(?,?,(select cast(group_concat(bytes, '') "
      "as text) from (select bytes from raftcs_import where place = 2 order by part)),?)";
  const std::string shorter = statements.statement(1, false);
  EXPECT_NE(shorter.find(sql + "\x93\x01\x01\xa1x"), std::string::npos) << shorter;
  // The previous statement no longer has the table's usual SQL, so this one must repeat its SQL.
  EXPECT_EQ(next.substr(0, 2), "\x92\xc0");
  EXPECT_EQ(statements.statement(2, false), statements.statement(2, true));
}

TEST_F(SqliteContents, VirtualTablesAreFilledThroughThemselves) {
  write(
      "create virtual table f using fts5(a, b unindexed, tokenize = 'porter');"
      "create virtual table r using rtree(id, x0, x1); insert into f values ('tea', 1)");
  std::vector<std::string> made;
  for (const SqlitePart& part : parts_of(SqliteFile(path_)))
    if (!part.values.empty()) made.push_back(part.sql);
  EXPECT_EQ(made, (std::vector<std::string>{
                      R"(insert into "f"("f", rank) values(?,?))",
                      R"(insert into "f"(rowid,"a","b") values(?,?,?))",
                      R"(insert into "r"(rowid,"id","x0","x1") values(?,?,?,?))",
                  }));
  write("create virtual table g using fts5(a, content = '')");
  EXPECT_NE(refusal().find("table g is a contentless full-text index"), std::string::npos)
      << refusal();
}

TEST_F(SqliteContents, ACorruptFileIsReportedWithARemedy) {
  write("create table t(a); insert into t select value from json_each('[1,2,3]')");
  std::FILE* file = std::fopen(path_.c_str(), "r+b");
  ASSERT_NE(file, nullptr);
  std::fseek(file, 4096, SEEK_SET);
  std::fputs("\x0d\xff\xff\xff\xff\xff\xff", file);  // the page of t
  std::fclose(file);
  try {
    SqliteFile(path_).check();
    FAIL();
  } catch (const Failure& failure) {
    EXPECT_NE(std::string(failure.what()).find(".recover"), std::string::npos) << failure.what();
  }
}

}  // namespace
}  // namespace tools::TEST_FILE
