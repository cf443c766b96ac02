// sql_version_6_test.cpp: what behaviour version 6 of the sql plugin corrects (kCorrectedFrom), and
// that version 4 replays as it did.
#include <gtest/gtest.h>

#include <optional>
#include <random>
#include <set>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql::Packer;
using sql_rig::Database;
using sql_rig::shown;
using sql_rig::Statements;

struct Sent {
  std::string sql;
  std::optional<int64_t> last_id = {}, refused = {};  // as the program has seen it
};

std::string steps_of(const std::string& what, const std::vector<Sent>& steps,
                     const std::string& name = "a", int64_t time_ms = 0, int64_t seed = 0) {
  Packer out;
  out.array(3);
  out.text(what);
  out.array(steps.size());
  for (const Sent& step : steps) {
    out.array(step.last_id || step.refused ? 5 : 4);
    out.text(step.sql);
    out.nil();
    out.integer(time_ms);
    out.integer(seed);
    if (step.refused) {
      out.array(1);
      out.integer(*step.refused);
    } else if (step.last_id) {
      out.array(5);
      out.integer(0);
      out.boolean(false);
      out.blob(std::string(8, '\0'));  // the digest of no columns
      out.integer(*step.last_id);
      out.nil();
    }
  }
  if (what == "try") out.array(2);
  out.blob(name);
  if (what == "try") out.integer(0);
  return out.str();
}

std::string commit(Database& db, const std::vector<Sent>& steps) {
  return shown(db.apply(steps_of("commit", steps)));
}

std::string numbers(int first, int last) {
  return "(with recursive n(i) as (select " + std::to_string(first) +
         " union all select i + 1 from n where i < " + std::to_string(last) + ") select i from n)";
}

// Runs a command on `db` and on a member that has just restarted.
void expect_same_after_restart(Database& db, const std::string& command) {
  Database restarted(db.files.contents());
  restarted.index = db.index;
  EXPECT_EQ(shown(db.apply(command)), shown(restarted.apply(command))) << command;
  EXPECT_TRUE(db.files.contents() == restarted.files.contents()) << command;
}

TEST(SqlVersion6, RandomBytesDependOnNameTimeAndSeed) {
  Database db;
  db.run({"create table t(a default (hex(randomblob(16))))"});
  const std::vector<Sent> insert = {{"insert into t default values returning a"}};
  const std::string zeros(16, '\0');
  std::set<std::string> tried;
  for (const std::string& name : {zeros, "a" + zeros.substr(1), zeros.substr(1) + "a"})
    for (const int i : {0, 1, 2, 3}) {
      const std::string seen = shown(db.query(steps_of("try", insert, name, i / 2, i % 2)));
      db.apply(steps_of("commit", insert, name, i / 2, i % 2));
      const std::string stored = db.rows("select a from t order by rowid desc limit 1");
      EXPECT_NE(seen.find(stored), std::string::npos);
      tried.insert(stored);
    }
  EXPECT_EQ(tried.size(), 12u);
  // ChaCha20 with a key of zeros.
  EXPECT_EQ(db.rows("select a from t limit 1"), "[['76B8E0ADA0F13D90405D6AE55386BD28']]");
}

TEST(SqlVersion6, EachVersionKeepsItsRandomNumbers) {
  const auto drawn = [](uint32_t version) {
    Database db;
    db.apply_version = version;
    const std::string insert = "insert into t values (hex(substr(randomblob(72), 65)))";
    db.run({"create table t(a)", insert});
    db.apply(steps_of("commit", {{insert}}, "0123456789abcdef", 1'700'000'000'000, 7));
    return db.rows("select a from t");
  };
  EXPECT_EQ(drawn(4), "[['42962727D93D92B8'], ['616750997AC05E22']]");
  EXPECT_EQ(drawn(6), "[['F941FBB928E5470A'], ['5C035BD4B473FDD3']]");
}

const char* const kSettings =
    "select 'a' like 'A', * from pragma_ignore_check_constraints, pragma_recursive_triggers, "
    "pragma_legacy_alter_table, pragma_defer_foreign_keys";

TEST(SqlVersion6, ARefusedPragmaLeavesNothingBehind) {
  for (const std::string name :
       {"case_sensitive_like", "ignore_check_constraints", "recursive_triggers",
        "legacy_alter_table", "defer_foreign_keys"}) {
    SCOPED_TRACE(name);
    const std::string pragma = "pragma " + name + " = on", usual = "[[1, 0, 0, 0, 0]]";
    Database db;
    EXPECT_EQ(db.run({pragma, kSettings}).find(usual), std::string::npos);
    EXPECT_EQ(db.run({pragma + " select 1"}).front(), '1');
    EXPECT_EQ(db.rows(kSettings), usual);
    commit(db, {{pragma + " select 1", {}, 1},
                {"explain " + pragma, {}, 23},
                {std::string("create table t as ") + kSettings}});
    EXPECT_EQ(db.rows("select * from t"), usual);
    for (const uint32_t version : {4, 6}) {  // queries are not in the log
      db.apply_version = version;
      EXPECT_EQ(db.ask({pragma + " select 1"}).front(), '1');
      EXPECT_EQ(db.rows(kSettings), usual);
    }
  }
}

TEST(SqlVersion6, TheUpgradeEndsASettingThatHasLeaked) {
  Database db;
  db.apply_version = 4;
  db.run({"pragma case_sensitive_like = on select 1"});
  EXPECT_EQ(db.run({"select 'a' like 'A' as x"}), "[[[['x', nil]], [[0]], 0, 0]]");
  db.apply_version = 6;
  EXPECT_EQ(db.run({"select 'a' like 'A' as x"}), "[[[['x', nil]], [[1]], 0, 0]]");
}

TEST(SqlVersion6, RestrictIsEnforcedAfterDeferredKeys) {
  const auto code_after = [](uint32_t version, bool is_query) {
    Database db;
    db.apply_version = version;
    db.run({"create table p(id integer primary key)", "insert into p values (1)",
            "create table c(p references p on delete restrict deferrable initially deferred)",
            "insert into c values (1)"});
    Statements all = {"pragma defer_foreign_keys = on", "delete from p",
                      "insert into p values (1)"};
    EXPECT_EQ((is_query ? db.ask(all) : db.run(all)).front(), '[');
    all.erase(all.begin());
    return db.apply(sql_rig::command("run", all)).app_code;
  };
  EXPECT_EQ(code_after(6, false), 1);
  EXPECT_EQ(code_after(6, true), 1);
  EXPECT_EQ(code_after(4, true), 1);
  EXPECT_EQ(code_after(4, false), 0);
}

const std::string kCreate = "create table t(id integer primary key autoincrement, a)";
const std::string kInsert = "insert into T(a) values (1)";

TEST(SqlVersion6, AutoincrementNeverReusesAnId) {
  for (const uint32_t version : {4, 6}) {
    Database db;
    db.apply_version = version;
    db.run({kCreate, kInsert, "delete from t"});
    EXPECT_EQ(commit(db, {{kInsert, 1}}), version == 4 ? "[1, 1]" : "2 [0]");
  }
}

TEST(SqlVersion6, ReservedIdsCommitInAnyOrderAndOnce) {
  Database db;
  db.run({kCreate});
  EXPECT_EQ(commit(db, {{kInsert, 9}}), "[1, 9]");
  EXPECT_EQ(commit(db, {{kInsert, 5}}), "[1, 5]");
  EXPECT_EQ(commit(db, {{kInsert, 4}, {"bad"}}).front(), '1');
  db.ask({"insert into t values (8, 0)"});
  db.apply({sql_rig::command("run", {"insert into t values (2, 0)"}),
            sql_rig::command("run", {"update t set id = 7 where id = 2"})},
           2);
  db.run({"delete from t"});
  for (int id = 1; id <= 9; ++id)
    expect_same_after_restart(db, steps_of("commit", {{kInsert, id}}));
  EXPECT_EQ(db.rows("select id from t"), "[[1], [3], [4], [6], [8]]");

  commit(db, {{kInsert, 20}});
  db.run({"drop table t", kCreate});
  db.run({"insert into sqlite_sequence values ('t', 30)"});
  EXPECT_EQ(commit(db, {{kInsert, 15}}), "2 [0]") << "another table had skipped it";
}

TEST(SqlVersion6, TheOldestSkippedIdsAreForgotten) {  // kRangesMax
  Database db;
  db.run({kCreate});
  std::vector<Sent> steps;
  for (int i = 1; i <= 32'769; ++i) steps.push_back({kInsert, 2 * i});
  EXPECT_EQ(commit(db, steps), "[32769, 65538]");
  EXPECT_EQ(db.files.contents().at("skipped-ids").size(), 8u + 24 * 32'768);
  for (const int id : {1, 3}) expect_same_after_restart(db, steps_of("commit", {{kInsert, id}}));
  EXPECT_EQ(db.rows("select id from t where id < 4"), "[[2], [3]]");
}

TEST(SqlVersion6, AnUpsertWhoseRowIsGoneConflicts) {
  for (const char* upsert : {"insert into t(a) values (1) on conflict(a) do update set a = 1",
                             "insert or ignore into t(a) values (1)"}) {
    Database db;
    db.run({"create table t(id integer primary key, a unique)", "create table u(a)"});
    EXPECT_EQ(commit(db, {{upsert, 0}}), "2 [0]");
    EXPECT_EQ(commit(db, {{"insert into u(a) values (1)", 70}, {upsert, 70}}), "2 [1]");
    db.apply_version = 4;
    EXPECT_EQ(commit(db, {{upsert, 0}}), "[1, 0]");
  }
}

TEST(SqlVersion6, ShortKeysAreTheSameAfterARestart) {
  Database db;
  db.run({"create table a(id primary key) without rowid", "create table b(x)"});
  const auto run = [&](const std::string& sql) {
    db.run({"insert into b values ('leaves its bytes behind')"});
    expect_same_after_restart(db, sql_rig::command("run", {sql}));
  };
  for (const std::string key : {"0", "1", "''", "x''"}) run("insert into a values (" + key + ")");
  // Deleting the keys after 1 moves it to an interior page.
  run("insert into a select i from " + numbers(-400, 1500) + " where i not in (0, 1)");
  run("delete from a where id = 1");
  run("insert into a values (1)");
  run("delete from a where id between 2 and 200");
}

TEST(SqlVersion6, CleaningPagesKeepsKeysOfAllSizes) {
  Database db;
  db.run({"create table t(a unique)"});
  for (int round = 0; round < 3; ++round) {
    db.run({"insert into t select randomblob(8 + i * i % 5200) from " + numbers(1, 1000)});
    db.run({"delete from t where random() % 3 = 0"});
    EXPECT_EQ(Database(db.files.contents()).rows("pragma integrity_check"), "[['ok']]");
  }
}

TEST(SqlVersion6, ABadArgumentIsNotReportedAsOutOfMemory) {
  for (const uint32_t version : {4, 6}) {
    Database db;
    db.apply_version = version;
    db.run({"create virtual table f using fts4(x)", "insert into f values ('tea')"});
    const Statements bad = {"insert into f values ('milk')",
                            "select snippet(f, '<', '>', null) from f where f match 'tea'"};
    EXPECT_EQ(db.run(bad).substr(0, 8), "1 [1, 1,");
    EXPECT_EQ(db.ask(bad).substr(0, 8), "1 [1, 1,");
    EXPECT_EQ(db.rows("select x from f"), "[['tea']]");
  }
}

TEST(SqlVersion6, AHugeRowIsRefused) {  // kLargeBlocksBytesMax, kLargeBlockBytes
  Database db;
  std::string row = "select 1";
  for (int i = 0; i < 8; ++i) row += ", zeroblob(6000000" + std::to_string(i) + ") || ''";
  EXPECT_EQ(db.run({row}).substr(0, 45), "6 [0, 'the statement needs more than 384 MiB ");
  // What a statement has released does not count.
  EXPECT_EQ(db.rows("select count(hex(zeroblob(1000000 + i))) from " + numbers(1, 220)), "[[220]]");
}

TEST(SqlVersion6, TuningPragmasDoNothing) {
  Database db;
  db.run({"create table t(a unique)"});
  const Database::Contents before = db.files.contents();
  EXPECT_EQ(db.run({"pragma synchronous = NORMAL; pragma main.cache_size = 1; pragma optimize",
                    "pragma page_size = 512; pragma secure_delete = 0; pragma journal_mode = WAL"}),
            "[[[], [], 0, 0], [[['journal_mode', nil]], [['wal']], 0, 0]]");
  EXPECT_EQ(db.rows("select * from pragma_journal_mode, pragma_secure_delete"),
            "[['truncate', 1]]");
  EXPECT_TRUE(db.files.contents() == before);
  EXPECT_EQ(db.run({"pragma encoding = 'UTF-16'"}).substr(0, 9), "1 [0, 23,");
  db.apply_version = 4;
  EXPECT_EQ(db.run({"pragma journal_mode = wal"}).substr(0, 9), "1 [0, 23,");
}

TEST(SqlVersion6, LikeMayBeInTheSchema) {
  const std::string sensitive = "pragma case_sensitive_like = on";
  for (const char* create :
       {"create index i on t(a) where a like 'x%'", "alter table t add b as (a LIKE 'x%')"}) {
    Database db;
    db.apply_version = 4;
    db.run({"create table t(a check (a not like ''), likes)", "create index j on t(likes)"});
    EXPECT_EQ(db.run({create}).front(), '1');
    db.apply_version = 6;
    EXPECT_EQ(db.run({sensitive}).front(), '[');
    EXPECT_EQ(db.run({"pragma case_sensitive_like = off", create}).front(), '[');
    expect_same_after_restart(db, sql_rig::command("run", {"insert into t(a) values ('X')"}));
    EXPECT_EQ(db.run({sensitive}).substr(0, 9), "1 [0, 23,");
    EXPECT_EQ(db.run({"savepoint s", "drop table t", sensitive, "rollback to s", "delete from t"})
                  .front(),
              '1');
    EXPECT_EQ(db.rows("select a from t where a like 'x%'"), "[['X']]");
  }
}

TEST(SqlVersion6, ClientsRestoreChangesInAFormThatAllVersionsAccept) {
  for (const uint32_t version : {4, 6}) {
    Database db;
    db.apply_version = version;
    EXPECT_EQ(db.rows("pragma last_insert_rowid = '7,3'; select last_insert_rowid(), changes()"),
              version == 4 ? "[[7, 0]]" : "[[7, 3]]");
    EXPECT_EQ(db.rows("select changes()"), "[[0]]");
  }
}

TEST(SqlVersion6, TheFirstKeysOfANewTableHaveNoGap) {
  Database db;
  db.run({kCreate});
  db.session = 2;
  for (int id = 1; id <= 3; ++id) {
    EXPECT_EQ(shown(db.query(steps_of("try", {{kInsert}}))),
              "[[[[], [], 1, " + std::to_string(id) + "], blob of 8]]");
    commit(db, {{kInsert, id}});
  }
}

TEST(SqlVersion6, AQueryOfAnEarlierMomentGetsNoCommittedId) {
  Database db;
  db.run({kCreate});
  const Database::Contents before = db.files.contents();
  db.query(steps_of("try", {{kInsert}}));
  EXPECT_EQ(commit(db, {{kInsert, 1}}), "[1, 1]");
  db.files.set(before);
  EXPECT_EQ(shown(db.query(steps_of("try", {{kInsert}}, "b"))), "[[[[], [], 1, 2], blob of 8]]");
}

TEST(SqlVersion6, SlowStepsDoNotOutlastTheTimeOfAQuery) {  // kStepsPerClockReading
  Database db;
  EXPECT_EQ(
      db.rows("select sum((hex(zeroblob(15000)) || i) regexp '0{100}x') from " + numbers(1, 3500))
          .front(),
      '6');
}

TEST(SqlVersion6, RestartsAndQueriesChangeNeitherRepliesNorPages) {
  const Statements all = {"insert into t(a) values (random() % 9)",
                          "delete from t where random() % 3 = 0",
                          "insert or fail into c select id from t",
                          "delete from c",
                          "replace into w values (random() % 3)",
                          "delete from w where k like 'X' or k = 1",
                          "insert into w values ('x')",
                          "insert into t(a) values (changes() + 8)",
                          "pragma defer_foreign_keys = on",
                          "pragma foreign_keys = off",
                          "pragma case_sensitive_like = on",
                          "pragma case_sensitive_like = on x",
                          "pragma ignore_check_constraints = on x",
                          "pragma last_insert_rowid = '4,2'",
                          "pragma cache_size = 1",
                          "savepoint s",
                          "rollback to s",
                          "create index i on t(a) where a like '1'",
                          "drop index i",
                          "analyze"};
  for (unsigned seed = 1; seed <= 4; ++seed) {
    std::mt19937 draw(seed);
    const auto some = [&] {
      Statements chosen(1 + draw() % 3);
      for (std::string& one : chosen) one = all[draw() % all.size()];
      return chosen;
    };
    Database db;
    db.run({"create table t(id integer primary key autoincrement, a check (a < 9))",
            "create table c(t unique references t on delete restrict)",
            "create table w(k primary key) without rowid"});
    for (int i = 0; i < 200 && !HasFailure(); ++i) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", command " + std::to_string(i));
      if (draw() % 2 == 0) db.ask(some());
      const int64_t id = i / 2 + static_cast<int64_t>(draw() % 20);
      expect_same_after_restart(
          db, i % 4 == 0 ? steps_of("commit", {{kInsert, id}}) : sql_rig::command("run", some()));
    }
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
