// sql_sharing_test.cpp: commands that share a transaction have the same effect as separate ones.
#include <gtest/gtest.h>

#include <random>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::command;
using sql_rig::Database;
using sql_rig::Hole;
using sql_rig::Statements;
using Commands = std::vector<std::string>;

// Two replicas: one gets the commands of an entry in one call, the other in one call each.
class Twins {
 public:
  explicit Twins(const Database::Contents& contents = {}, const Hole& hole = {})
      : together(contents, hole), alone(contents, hole) {}

  // Returns the number of writes by the replica `together`.
  uint64_t apply(const Commands& commands) {
    const uint64_t before = together.files.writes;
    const auto got = together.apply(commands, commands.size()), wanted = alone.apply(commands, 1);
    for (size_t i = 0; i < commands.size(); ++i) {
      EXPECT_GE(wanted[i].app_code, 0) << commands[i];
      EXPECT_EQ(got[i].app_code, wanted[i].app_code) << commands[i];
      EXPECT_TRUE(got[i].bytes == wanted[i].bytes) << commands[i];
      refused += wanted[i].app_code > 0 ? 1 : 0;
    }
    EXPECT_TRUE(together.files.contents() == alone.files.contents());
    return together.files.writes - before;
  }
  uint64_t repeat(size_t times, const std::string& sql) {
    return apply(Commands(times, command("run", {sql})));
  }
  // Sharing pauses after a failed attempt. This runs enough commands to end the pause.
  void resume_sharing() { repeat(512, "select 1"); }

  Database together, alone;
  size_t refused = 0;
};

// An unshared command writes two pages: its own and the first page of the file.
TEST(SqlSharing, SmallCommandsShareUntilOneFails) {
  Twins db;
  db.repeat(1, "create table t (k integer primary key, n)");
  db.repeat(1, "insert into t values (1, 0)");
  db.repeat(1, "create table if not exists t (k)");
  const std::string add = "update t set n = n + 1";
  EXPECT_EQ(db.repeat(128, add), 2u) << "kSharingCommandsMax";
  EXPECT_EQ(db.repeat(130, add), 4u);
  EXPECT_EQ(db.repeat(10, "update t set n = n"), 0u);
  EXPECT_EQ(db.apply({command("run", {add}), command("run", {"insert into t values (1, 0)"})}), 2u);
  EXPECT_EQ(db.refused, 1u);
  EXPECT_EQ(db.repeat(511, add), 2u * 511) << "kAloneAfterFailure";
  EXPECT_EQ(db.repeat(100, add), 2u);
  EXPECT_EQ(db.together.rows("select n from t"), "[[870]]");
}

TEST(SqlSharing, AFailedSharedTransactionConsumesNoRandomNumbers) {
  Twins db;
  Commands commands(200, command("run", {"select random()"}));
  commands[150] = command("run", {"select nothing"});
  db.apply(commands);
  EXPECT_EQ(db.refused, 1u);
}

// A shared transaction resets changes() to 0 only where a command could read it.
TEST(SqlSharing, NoCommandSeesTheChangesOfAnother) {
  const std::string add = "insert into t values (1), (2)";
  const std::pair<const char*, Statements> askers[] = {
      {"", {"select ChAnGeS()"}},
      {"", {"select 1", "select [changes]()", add, "select changes()"}},
      {"", {"select 1; insert into t values (changes()) returning n"}},
      {"", {"delete from t where 0", "select changes()"}},
      {"create view v as select CHANGES()", {"select * from v"}},
      {"create table d (n default (changes()))", {"insert into d default values returning n"}},
      {"create table e (n); create trigger r after insert on e begin "
       "insert into t values (changes()); end",
       {"insert into e values (1), (2), (3)"}}};
  for (const auto& [schema, statements] : askers) {
    SCOPED_TRACE(statements.back());
    Twins db;
    db.repeat(1, "create table t (n)");
    db.repeat(2, add);
    db.repeat(1, schema);
    const std::string adds = command("run", {add}), asks = command("run", statements);
    EXPECT_LE(db.apply({adds, asks, adds, asks, asks}), 3u) << "they share";
    EXPECT_EQ(db.refused, 0u);
  }
}

// kSharingCommandBytesMax, kSharingStepsMax, kHeldBytesEnough, kHeldBytesMax
TEST(SqlSharing, LargeWorkIsDoneAlone) {
  Twins db;
  db.repeat(1, "create table t (n); insert into t values (0); create table long (v)");
  const std::string add = "update t set n = n + 1";
  EXPECT_EQ(db.repeat(4, add + std::string(17'000, ' ')), 8u);
  EXPECT_EQ(db.repeat(4, add), 2u);
  EXPECT_EQ(db.repeat(4, add + " where (with recursive c(i) as (select 1 union all select i + 1 "
                               "from c where i < 5000) select count(*) from c)"),
            8u);
  db.resume_sharing();
  db.repeat(12, "insert into long values (randomblob(900000))");
  db.repeat(12, "select randomblob(900000)");
  EXPECT_EQ(db.repeat(4, add), 2u) << "these have ended their transactions in time";
  for (const char* sql : {"insert into long values (randomblob(5000000))",
                          "insert into long select randomblob(3000000) from long limit 5"}) {
    db.apply({command("run", {add}), command("run", {sql})});
    EXPECT_EQ(db.repeat(4, add), 8u) << sql;
    db.resume_sharing();
  }
  EXPECT_EQ(db.refused, 0u);
}

// From that size on, the free space of pages is written uncleaned (kRulesStepBytes).
TEST(SqlSharing, EndsWhereALargerFileHasOtherRules) {
  Database small;
  small.run({"create table t (k integer primary key, v)"});
  Database::Contents contents = small.files.contents();
  const Hole hole = sql_rig::enlarge(&contents, (1u << 25) - 3 * 65'536 - 40);
  Twins db(contents, hole);
  for (int i = 0; i < 8; ++i)
    db.repeat(100, "replace into t values (abs(random()) % 9999, randomblob(random() & 1023))");
  EXPECT_GT(db.alone.files.contents().at("main.db").size(), 60u * 4096);
}

TEST(SqlSharing, WhatHappensAtACommitHappensAfterEachCommand) {
  Twins keys;
  keys.repeat(1,
              "create table a (k integer primary key);"
              "create table b (k references a DEFERRABLE INITIALLY DEFERRED)");
  keys.apply(
      {command("run", {"insert into b values (1)"}), command("run", {"insert into a values (1)"})});
  EXPECT_EQ(keys.refused, 1u);

  Twins later;
  later.repeat(1, "create table a (k integer primary key); create table b (k references a)");
  later.apply({command("run", {"pragma defer_foreign_keys = on", "insert into b values (1)"}),
               command("run", {"insert into a values (1)"})});
  EXPECT_EQ(later.refused, 1u);

  Twins words;
  words.repeat(1, "create virtual table f using fts5(text)");
  words.repeat(50, "insert into f values (hex(randomblob(9)))");
}

TEST(SqlSharing, WorksOnAnEmptyDatabaseAndFailsOnABrokenDisk) {
  Twins db;
  db.repeat(3, "select random()");
  db.repeat(1, "create table t (n)");
  db.together.files.broken = true;
  const Commands two(2, command("run", {"insert into t values (1)"}));
  for (const sql_rig::Answer& answer : db.together.apply(two, 2)) EXPECT_LT(answer.app_code, 0);
}

const Statements kPlain{
    "insert into t (v, n) values (randomblob(random() & 255), random() & 63) returning k, hex(v)",
    "insert into t (v, n) values (randomblob(random() & 16383), 0)",
    "replace into u values (random() & 15, random() & 1)",
    "insert or ignore into u values (random() & 15, 0)",
    "insert into u values (random() & 31, 1) on conflict do update set n = 1",
    "update t set n = n + (random() & 1) where k = (select max(k) from t)",
    "update t set v = randomblob(random() & 8191) where k = (select min(k) from t)",
    "update u set n = 0 where k = -1",
    "delete from t where k in (select k from t order by n limit 2)",
    "delete from u",
    "insert or ignore into counted values (null, random() & 7)",
    "insert into child select max(k) from t",
    "select changes(), total_changes(), last_insert_rowid(), random(), julianday('now')",
    "select * from pragma_page_count, pragma_freelist_count",
    "with c as (select n from u) select sum(n) from c; select count(*) from told"};
const Statements kRare{"insert into u values (1, null)",
                       "insert or rollback into u values (1, null)",
                       "insert or fail into u values (77, 1), (78, null)",
                       "insert into child values (-5)",
                       "insert into t (k) values (9223372036854775807)",
                       "select nothing",
                       "select zeroblob(2000000)",
                       "savepoint s",
                       "savepoint s; delete from u; rollback to s",
                       "pragma foreign_keys = off",
                       "pragma user_version = 3",
                       "create index if not exists by_n on u (n)",
                       "drop index if exists by_n",
                       "analyze",
                       "commit",
                       "-- nothing"};

Commands drawn(std::mt19937& draw, bool has_rare) {
  Commands all(1 + draw() % 60);
  for (std::string& one : all) {
    Statements statements(1 + draw() % 3);
    for (std::string& sql : statements) sql = kPlain[draw() % kPlain.size()];
    if (statements.size() == 2) statements.insert(statements.begin(), "/*raftcs_counts*/select 0");
    one = command("run", statements, draw());
  }
  if (!has_rare) return all;
  std::string& odd = all[draw() % all.size()];
  const size_t which = draw() % (kRare.size() + 2);
  if (which < kRare.size())
    odd = command("run", {kPlain[0], kRare[which]});
  else
    odd = which == kRare.size() ? odd.substr(0, odd.size() - 3) : "\x92\xa6unlock\xc4\x01x";
  return all;
}

TEST(SqlSharing, RandomCommandsLeaveTheSameBytes) {
  for (unsigned seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 draw(seed);
    Twins db;
    db.repeat(1,
              "create table t (k integer primary key, v, n); create index of_t on t (n);"
              "create table u (k integer primary key, n not null);"
              "create table counted (k integer primary key autoincrement, n unique);"
              "create table child (k references t on delete cascade); create table told (k);"
              "create trigger tell after delete on u begin replace into told (rowid, k) "
              "values (old.k, " +
                  std::string(seed % 2 == 0 ? "changes()" : "0") + "); end");
    int shared = 0;
    for (int round = 0; round < 40 && !HasFailure(); ++round) {
      const bool has_rare = draw() % 3 == 0;
      const uint64_t before = db.alone.files.writes;
      const uint64_t writes = db.apply(drawn(draw, has_rare));
      if (writes < db.alone.files.writes - before)
        ++shared;
      else
        db.resume_sharing();
      if (draw() % 4 != 0) continue;
      const Statements tried{"insert into t (v) values (zeroblob(9000))", "select count(*) from t"};
      EXPECT_EQ(db.together.ask(tried), db.alone.ask(tried));
    }
    EXPECT_EQ(db.together.rows("pragma integrity_check"), "[['ok']]");
    EXPECT_GE(shared, 15);
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
