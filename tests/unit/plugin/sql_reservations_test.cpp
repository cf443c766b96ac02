// sql_reservations_test.cpp: reserved row ids as replicated state (kReservationsFrom).
// tests/cluster/process/test_sql_row_ids.py has whole transactions.
#include <gtest/gtest.h>

#include <random>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::command;
using sql_rig::Database;
using sql_rig::shown;

std::string reserve(char owner, const char* table, int64_t first, int64_t count = 4) {
  sql_rig::Packer out;
  out.array(3);
  out.text("reserve_ids");
  out.blob(std::string(16, owner));
  out.array(1);
  out.array(4);
  out.text(table);
  for (const int64_t field : {first, count, int64_t{0}}) out.integer(field);
  return out.str();
}

TEST(SqlReservations, NeverOverlapAndExpire) {
  Database db;
  db.run({"create table t(v)"});
  EXPECT_EQ(shown(db.apply(reserve('a', "t", 1))), "[0]");
  EXPECT_EQ(shown(db.apply(reserve('b', "t", 1))), "[1]");
  db.time_ns += 599'000'000'000;
  EXPECT_EQ(db.run({"insert into T values (1)"}), "[[[], [], 1, 9]]");
  db.run({"delete from t"});
  db.time_ns += 1'000'000'000;
  EXPECT_EQ(db.run({"insert into t values (1)"}), "[[[], [], 1, 1]]");
  EXPECT_EQ(db.files.contents().at("reserved-ids"), "");
}

TEST(SqlReservations, BadRangesAndEarlierVersionsAreRefused) {
  Database db;
  db.apply_version = 6;
  EXPECT_EQ(shown(db.apply(reserve('a', "t", 1))), "4 ['there is no such command']");
  EXPECT_EQ(db.run({"select raftcs_row_id(1)"}), "1 [0, 1, 'no such function: raftcs_row_id']");
  db.apply_version = 8;
  for (const int64_t bad : {INT64_MIN, int64_t{0}, INT64_MAX}) {
    EXPECT_EQ(db.apply(reserve('a', "t", bad)).app_code, 4);
    EXPECT_EQ(db.apply(reserve('a', "t", 1, bad)).app_code, 4);
  }
  EXPECT_FALSE(db.files.contents().contains("reserved-ids"));
}

TEST(SqlReservations, ChangeOnlyTheIdsOfOtherWriters) {
  for (const char* columns :
       {"(id integer primary key, v text)", "(v real, id integer primary key autoincrement)",
        "(id integer primary key desc, v)", "(id, v, rowid default 3, oid default 4)",
        "(id, w as (v || 1), v default 7)", "(id, v primary key) without rowid"})
    for (const char* rest :
         {"values (null, 1)", "values (1)", "values (1, 2), (3)", "(v) values (1, 2)",
          "(nope) values (1)", "(v) default values", "default values", "(v) values ()",
          "(id, v) values ('x', 1)", "(id, v) values ('5', 1), (null, 2)", "(v) values ('a",
          "(id, v) values (distinct 1, 2)", "(v) values (1) union select 2", "(v) values (1),",
          "(v) values (cast(1 as text)), (2.5), (x'00'); insert into t(v) values (';')"}) {
      Database alone, contended;
      for (Database* db : {&alone, &contended}) db->run({std::string("create table t") + columns});
      contended.apply(reserve('a', "t", 1));
      const std::string insert = command("run", {std::string("insert into t ") + rest});
      const auto expected = alone.apply(insert), found = contended.apply(insert);
      EXPECT_EQ(found.app_code == 0 ? "" : shown(found),
                expected.app_code == 0 ? "" : shown(expected))
          << columns << rest;
      const char* const all = "select quote(v) from t order by 1";
      EXPECT_EQ(contended.rows(all), alone.rows(all)) << columns << rest;
    }
}

TEST(SqlReservations, ARestartedReplicaWritesTheSameFiles) {
  const std::vector<sql_rig::Statements> programs = {
      {"insert into t(v) values (1), (2)"},
      {"insert into t values (null, total_changes())"},
      {"insert into t(v) select changes()"},
      {"delete from t"},
      {"drop table if exists t", "create table t(id integer primary key autoincrement, v)"},
      {"drop table if exists t", "create table t(id, v)", "insert into t(v) values (1)"},
      {"alter table t add w", "insert into t values (null, 1, 2)", "select nope"},
      {"savepoint s", "drop table t", "create table t(v, k integer primary key)",
       "insert into t(v) values (1)", "rollback to s", "insert into t values (null, 2)"},
      {"create trigger again after insert on t begin insert into t(v) values (0); end"},
      {"select raftcs_row_id(null)"}};
  std::mt19937 random(1);
  Database db;
  for (int i = 0; i < 400; ++i) {
    const std::string next = random() % 3 == 0
                                 ? reserve(static_cast<char>(random() % 3), "t", 1)
                                 : command("run", programs[random() % programs.size()]);
    Database restarted(db.files.contents());
    restarted.index = db.index;
    restarted.time_ns = db.time_ns += 100'000'000'000;
    db.ask(programs[random() % programs.size()]);
    ASSERT_EQ(shown(db.apply(next)), shown(restarted.apply(next))) << i;
    ASSERT_TRUE(db.files.contents() == restarted.files.contents()) << i;
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
