// sql_limits_test.cpp: work limits, VACUUM, the write lock and staged steps (behaviour version 6).
#include <gtest/gtest.h>

#include <variant>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using namespace std::string_literals;
using sql_rig::Database;
using sql_rig::shown;
using sql_rig::Statements;

const std::string kLocked =
    "1 [0, 5, 'database is locked: another transaction holds the write lock']";

std::string numbers(int count) {
  return "(with recursive n(i) as (select 1 union all select i + 1 from n limit " +
         std::to_string(count) + ") select i from n)";
}

// A letter stands for the name of a connection.
using Value = std::variant<std::nullptr_t, char, int, Statements>;
std::string message(const char* what, const std::vector<Value>& values) {
  sql::Packer out;
  out.array(1 + values.size());
  out.text(what);
  for (const Value& value : values) {
    if (const char* letter = std::get_if<char>(&value)) {
      out.blob(std::string(16, *letter));
    } else if (const int* number = std::get_if<int>(&value)) {
      out.integer(*number);
    } else if (const auto* statements = std::get_if<Statements>(&value)) {
      out.array(statements->size());
      for (const std::string& one : *statements) out.array(1), out.text(one);
    } else {
      out.nil();
    }
  }
  return out.take();
}

std::string send(Database& db, const char* what, const std::vector<Value>& values) {
  return shown(db.apply(message(what, values)));
}

// A replica that has just restarted must do the same.
std::string run_on_two(Database& warm, const Statements& statements) {
  Database cold(warm.files.contents());
  cold.index = warm.index;
  std::string reply = warm.run(statements);
  EXPECT_EQ(cold.run(statements), reply);
  EXPECT_TRUE(cold.files.contents() == warm.files.contents()) << statements.back();
  return reply;
}

TEST(SqlLimits, AreReplicatedAndNamedInTheError) {
  const std::string cases[][4] = {
      {"raftcs_max_steps", "1000000", "9000000", "select max(i) from " + numbers(200'000)},
      {"raftcs_max_rows", "1000", "1001", "insert into t select i from " + numbers(1'001)},
      {"raftcs_max_temp_mib", "16", "64",
       "insert into t select length(b) from (select randomblob(1000) b from " + numbers(20'000) +
           " group by 1)"}};
  for (const auto& [name, low, high, statement] : cases) {
    Database db;
    db.run({"create table t(a)", "pragma " + name + " = " + low});
    EXPECT_EQ(db.rows("pragma " + name), "[[" + low + "]]");
    const std::string reply = run_on_two(db, {statement});
    EXPECT_TRUE(reply.starts_with("6 [0, 'the limit of " + low)) << reply;
    EXPECT_TRUE(reply.ends_with("PRAGMA " + name + " = N']")) << reply;
    db.run({"pragma " + name + " = " + high});
    EXPECT_EQ(run_on_two(db, {statement}).front(), '[');
  }
}

TEST(SqlLimits, BoundQueriesAndGrowth) {
  Database small;
  small.run({"create table t(a)"});
  Database::Contents contents = small.files.contents();
  const sql_rig::Hole hole = sql_rig::enlarge(&contents, 65'535);
  Database db(contents, hole);
  db.run({"pragma raftcs_max_query_ms = 100", "pragma raftcs_max_growth_mib = 256"});
  EXPECT_NE(db.rows("select max(i) from " + numbers(-1)).find("raftcs_max_query_ms"),
            std::string::npos);
  EXPECT_NE(db.run({"insert into t select zeroblob(1000000) from " + numbers(300)})
                .find("raftcs_max_growth_mib"),
            std::string::npos);
}

TEST(SqlLimits, ChangeOnlyWithACommandThatSucceeds) {
  Database db;
  const std::string set = "pragma raftcs_max_rows = 5000";
  EXPECT_EQ(db.run({set, "nonsense"}).front(), '1');
  EXPECT_EQ(db.ask({set}).front(), '1');
  EXPECT_EQ(send(db, "commit", {Statements{set}}).front(), '1');
  for (const char* value : {"0", "-1", "''", "many", "5000.5", "99999999999999999999"})
    EXPECT_EQ(db.run({"pragma raftcs_max_rows = "s + value}),
              "1 [0, 1, 'raftcs_max_rows must be an integer from 1000 to 1000000000000']");
  EXPECT_EQ(db.rows("pragma raftcs_max_rows"), "[[20000000]]");
}

TEST(SqlLimits, Version5HasNoLimitsVacuumOrWriteLock) {
  Database db;
  db.apply_version = 5;
  db.run({"create table t(a unique)"});
  EXPECT_EQ(db.run({"vacuum"}),
            "1 [0, 23, 'VACUUM is not supported: the space of deleted rows is used again']");
  EXPECT_TRUE(db.run({"pragma raftcs_max_rows = 5000"}).starts_with("1 [0, 23, "));
  EXPECT_EQ(send(db, "write_lock", {'a', 0, 9}), "4 ['there is no such command']");
  EXPECT_EQ(send(db, "run", {Statements{}, nullptr, 0, 0, 'a'}), "4 ['run has 1 to 4 values']");
  EXPECT_EQ(db.run({"insert or fail into t values (1), (1)"}),
            "1 [0, 2067, 'UNIQUE constraint failed: t.a']");
  EXPECT_EQ(db.rows("select * from t"), "[]");
}

TEST(SqlLimits, OrFailKeepsTheRowsOfASingleStatement) {
  Database db;
  db.run({"create table t(a unique)"});
  EXPECT_EQ(run_on_two(db, {"insert or fail into t values (1), (2), (1), (3)"}),
            "1 [0, 2067, 'UNIQUE constraint failed: t.a', 0, [2, 2]]");
  db.run({"insert into t values (4), (1)"});
  db.run({"insert into t values (5)", "insert or fail into t values (6), (1)"});
  db.run({"insert or fail into t values (7), (1)", "insert into t values (8)"});
  db.run({"insert or fail into t values (9), (1); insert into t values (10)"});
  const std::string shared = sql_rig::command("run", {"insert or fail into t values (11), (1)"});
  db.apply({shared, shared}, 2);
  EXPECT_EQ(db.rows("select * from t"), "[[1], [2], [11]]");
}

TEST(SqlVacuum, ShrinksTheFileAlikeOnAllReplicas) {
  Database db;
  db.run({"create table t(a, b)", "create index i on t(a)", "create virtual table f using fts5(a)",
          "create table k(a primary key) without rowid", "insert into k values (0), (1), ('')",
          "insert into t select random(), randomblob(i % 9000) from " + numbers(9'000)});
  db.apply(std::vector(9, sql_rig::command("run", {"insert into f values ('tea')"})), 9);
  const size_t before = db.files.contents().at("main.db").size();
  EXPECT_EQ(run_on_two(db, {"delete from t where rowid % 3 != 0; vacuum"}).front(), '[');
  EXPECT_LT(db.files.contents().at("main.db").size(), before / 2);
  EXPECT_EQ(db.rows("select count(*), (select * from pragma_integrity_check) from t"),
            "[[3000, 'ok']]");
  run_on_two(db, {"drop table t", "drop table f"});
  db.apply(std::vector(9, sql_rig::command("run", {"insert into k values (random())"})), 9);
  EXPECT_EQ(send(db, "commit", {Statements{"vacuum"}}),
            "1 [0, 1, 'cannot VACUUM from within a transaction']");
  run_on_two(db, {"vacuum"});
  EXPECT_EQ(db.files.contents().at("main.db").size(), 2 * 4096u);
}

TEST(SqlWriteLock, RefusesOtherWritersUntilItsLeaseEnds) {
  Database db;
  const Statements add{"insert into t values (1)"};
  db.run({"create table t(a)"});
  EXPECT_EQ(send(db, "write_lock", {'a', 0, 1'000}), "[1, 1000]");
  EXPECT_EQ(run_on_two(db, add), kLocked);
  EXPECT_EQ(send(db, "commit", {add, 'b'}), kLocked);
  EXPECT_EQ(shown(db.apply(std::vector(2, sql_rig::command("run", add)), 2)[1]), kLocked);
  db.time_ns += 900'000'000;
  EXPECT_EQ(send(db, "write_lock", {'a', 0, 1'000}), "[1, 1000]");
  db.time_ns += 900'000'000;
  EXPECT_EQ(db.run(add), kLocked);
  EXPECT_EQ(db.rows("select count(*) from t"), "[[0]]");
  db.time_ns += 100'000'000;
  EXPECT_EQ(db.run(add).front(), '[');
}

TEST(SqlWriteLock, AWaitingWriterComesBeforeTheNextHolder) {
  Database db;
  send(db, "write_lock", {'a', 0, 1'000});
  send(db, "lock", {'b', 5'000, 1'000});
  send(db, "write_lock", {'c', 5'000, 1'000});
  EXPECT_EQ(shown(db.query(message("writable", {}))), "[0, 1000]");
  EXPECT_EQ(send(db, "commit", {Statements{"create table t(a)"}, 'a'}).front(), '[');
  EXPECT_EQ(shown(db.query(message("writable", {}))), "[1, 1000]");
  EXPECT_EQ(send(db, "run", {Statements{"delete from t"}, nullptr, 0, 0, 'b'}).front(), '[');
  EXPECT_EQ(db.run({"delete from t"}), kLocked);
}

TEST(SqlStaging, EndsWithTheLock) {
  Database db;
  const Statements add{"insert into t values (1)"};
  db.run({"create table t(a unique)"});
  EXPECT_EQ(send(db, "stage", {'a', 0, add}).front(), '1');
  send(db, "write_lock", {'a', 0, 1'000});
  EXPECT_EQ(send(db, "stage", {'a', 0, add}), "[]");
  EXPECT_EQ(send(db, "stage", {'a', 2, add}).front(), '1');
  EXPECT_EQ(send(db, "stage", {'a', 1, add}), "[]");
  EXPECT_TRUE(send(db, "commit_staged", {'a', 2}).starts_with("1 [1, 2067"));
  EXPECT_FALSE(db.files.contents().contains("staged"));

  send(db, "write_lock", {'a', 0, 1'000});
  send(db, "stage", {'a', 0, add});
  db.time_ns += 1'000'000'000;
  EXPECT_EQ(send(db, "write_lock", {'b', 0, 1'000}), "[1, 1000]");
  EXPECT_EQ(send(db, "commit_staged", {'a', 1}).front(), '1');
  EXPECT_EQ(send(db, "commit_staged", {'b', 1}).front(), '1');
  EXPECT_EQ(db.rows("select * from t"), "[]");
}

// The samples for docs/internals/storage-format.md.
TEST(SqlStaging, StoredFilesKeepTheirFormat) {
  Database db;
  db.run({"pragma raftcs_max_rows = 5000"});
  send(db, "write_lock", {'a', 0, 1'000});
  send(db, "stage", {'a', 0, Statements{"create table t(a)"}});
  const Database::Contents files = db.files.contents();
  EXPECT_EQ(files.at("limits"), "\xce\x1d\xcd\x65\0\xcd\x13\x88\xcd\x20\0\xcd\x20\0\xcd\x1f\x40"s);
  EXPECT_EQ(files.at("lock"),
            "aaaaaaaaaaaaaaaa\0\x94\x35\x77\0\0\0\0\xff\x35\x65\xc4\xff\xff\xff\xff"s);
  EXPECT_EQ(files.at("staged"),
            "\1\0\0\0\0\0\0\0\x14\0\0\0\0\0\0\0\x91\x91\xb1"s + "create table t(a)");
  Database restarted(files);
  EXPECT_EQ(send(restarted, "commit_staged", {'a', 1}), "[0, 0]");
  EXPECT_EQ(restarted.rows("select * from t"), "[]");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
