// sql_follow_test.cpp: change feeds: which row changes are reported, from which version, and to
// which subscribers.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql::Packer;
using sql::Unpacker;
using sql_rig::Database;
using sql_rig::shown;
using sql_rig::Statements;

constexpr int64_t kMinuteNs = 60'000'000'000;

class Followed : public Database {
 public:
  using Database::Database;
  std::string follow(const Statements& tables, int64_t version = -1) {
    return shown(apply(message("follow", tables, version)));
  }
  std::string changes(const Statements& tables, int64_t version) {
    return shown(query(message("changes", tables, version)));
  }
  // Runs the statements, and returns the changes that a subscriber of these tables receives, as the
  // kind and row of each.
  std::string told(const Statements& statements, const Statements& tables = {}) {
    const int64_t from = last_version();
    const std::string result = run(statements);
    if (result[0] != '[') return result;
    const sql_rig::Answer answer = query(message("changes", tables, from));
    Unpacker in(answer.bytes);
    in.next();
    in.next();
    in.next();
    std::string out;
    for (uint32_t groups = in.next().count; groups > 0; --groups) {
      in.next();
      out += (out.empty() ? "" : ", ") + shown(&in).substr(0, 100) + ":";
      in.skip();
      in.skip();
      for (uint32_t n = in.next().count; n > 0; --n) {
        in.next();
        in.skip();
        in.skip();
        const std::string kind(in.next().bytes);
        out += " " + kind + " " + shown(&in);
      }
    }
    return out;
  }
  int64_t last_version() {
    const sql_rig::Answer answer = apply(message("follow", {}, -1));
    Unpacker in(answer.bytes);
    in.next();
    return in.next().integer;
  }

 private:
  static std::string message(const char* what, const Statements& tables, int64_t version) {
    Packer out;
    out.array(version < 0 ? 2 : 3);
    out.text(what);
    tables.empty() ? out.nil() : out.array(tables.size());
    for (const std::string& one : tables) out.text(one);
    if (version >= 0) out.integer(version);
    return out.str();
  }
};

TEST(SqlFollow, EachChangedRowIsReportedOnceWithItsColumnsAndKeys) {
  Followed db;
  db.run({"create table orders(id integer primary key, item, n int)"});
  EXPECT_EQ(db.follow({"ORDERS"}), "[2, 0]");
  db.run({"insert into orders(item, n) values ('tea', 1), ('milk', 2)"});
  db.run({"update orders set n = n + 1 where id = 2", "update orders set n = n + 1 where id = 2",
          "delete from orders where id = 1", "insert into orders values (7, x'00', 1.5)"});
  EXPECT_EQ(db.changes({"orders"}, 2),
            "[7, 0, [['orders', ['id', 'item', 'n'], ['id'], "
            "[[3, 4, 'insert', [1, 'tea', 1]], [4, 4, 'insert', [2, 'milk', 2]], "
            "[5, 7, 'delete', [1]], [6, 7, 'update', [2, 'milk', 4]], "
            "[7, 7, 'insert', [7, blob of 1, 1.500000]]]]]]");
  EXPECT_EQ(db.changes({"orders"}, 6).substr(0, 10), "[7, 0, [['");
  EXPECT_EQ(db.changes({"orders"}, 7), "[7, 0, []]");
}

TEST(SqlFollow, ChangesUseThePrimaryKeyOrRowidOfTheTable) {
  Followed db;
  db.run({"create table text(a, k text primary key)",
          "create table two(a, b, c, primary key(c, a))", "create table none(a, rowid)",
          "create table down(a, id integer primary key desc)",
          "create table made(g as (a || '!'), a text primary key)"});
  EXPECT_EQ(db.told({"insert into text values (1, 'x'), (2, null)"}),
            "'text': insert [1, 'x'] insert [2, nil]");
  EXPECT_EQ(db.told({"update text set k = 'y' where a = 1"}),
            "'text': delete ['x'] insert [1, 'y']");
  EXPECT_EQ(db.told({"delete from text"}), "'text': delete ['y'] delete [nil]");
  EXPECT_EQ(db.told({"insert into two values (1, 2, 3)"}), "'two': insert [1, 2, 3]");
  EXPECT_EQ(db.told({"update two set b = 9"}), "'two': update [1, 9, 3]");
  EXPECT_EQ(db.told({"delete from two"}), "'two': delete [3, 1]");
  EXPECT_EQ(db.told({"insert into none values ('a', 'b')"}), "'none': insert [1, 'a', 'b']");
  EXPECT_EQ(db.told({"update none set a = 'c'"}), "'none': update [1, 'c', 'b']");
  EXPECT_EQ(db.told({"delete from none"}), "'none': delete [1]");
  EXPECT_EQ(db.told({"insert into down values ('a', 5)"}), "'down': insert ['a', 5]");
  EXPECT_EQ(db.told({"delete from down"}), "'down': delete [5]");
  EXPECT_EQ(db.told({"insert into made(a) values ('a')"}), "'made': insert [1, 'a!', 'a']");
  EXPECT_EQ(db.told({"delete from made"}), "'made': delete [1]");
}

TEST(SqlFollow, OnlyCommittedChangesAreReported) {
  Followed db;
  db.run(
      {"create table t(id integer primary key, a unique)", "insert into t values (1, 1), (2, 2)"});
  EXPECT_EQ(db.told({"savepoint s", "insert into t values (3, 3)", "delete from t where id = 1",
                     "rollback to s", "insert into t values (4, 4)"}),
            "'t': update [1, 1] insert [4, 4]");
  EXPECT_EQ(db.told({"insert into t values (5, 5)", "delete from t where id = 5"}), "");
  EXPECT_EQ(db.told({"insert or ignore into t values (6, 1)"}), "");
  EXPECT_EQ(db.told({"insert or replace into t values (7, 1)"}), "'t': delete [1] insert [7, 1]");
  EXPECT_EQ(db.told({"replace into t values (7, 8)"}), "'t': update [7, 8]");
  EXPECT_EQ(db.told({"insert into t values (8, 8), (8, 9)"}).substr(0, 2), "1 ");
  EXPECT_EQ(db.told({"insert into t values (9, 9)"}), "'t': insert [9, 9]");
  // Two rows change places.
  EXPECT_EQ(db.told({"update t set id = -id where id in (2, 4)",
                     "update t set id = case id when -2 then 4 else 2 end where id < 0"}),
            "'t': update [2, 4] update [4, 2]");
  db.run({"create table c(t references t deferrable initially deferred)"});
  const int64_t version = db.last_version();
  EXPECT_EQ(db.run({"insert into c values (77)"}).substr(0, 2), "1 ");  // only the commit fails
  EXPECT_EQ(db.changes({}, version), "[" + std::to_string(version) + ", 0, []]");
}

TEST(SqlFollow, ChangesByTriggersAndCascadesAreReported) {
  Followed db;
  db.run({"create table p(id integer primary key)",
          "create table c(id integer primary key, p references p on delete cascade)",
          "create table log(text)",
          "create trigger g after delete on c begin insert into log values (old.id); end",
          "create virtual table words using fts5(x)", "insert into p values (1)",
          "insert into c values (10, 1), (11, 1)"});
  EXPECT_EQ(db.told({"delete from p"}),
            "'p': delete [1], 'c': delete [10] delete [11], 'log': insert [1, 10] insert [2, 11]");
  EXPECT_EQ(db.told({"insert into words values ('tea')"}), "");
  EXPECT_EQ(db.told({"create table later(a)", "insert into later values (5)"}),
            "'later': insert [1, 5]");
  EXPECT_EQ(db.told({"insert into log values ('x')", "insert into later values (6)"}, {"later"}),
            "'later': insert [2, 6]");
}

TEST(SqlFollow, SchemaChangesAndHugeChangesAreReportedAsALoss) {  // kRecordedBytesMax, kRowBytesMax
  Followed db;
  db.run({"create table t(id integer primary key, a)", "insert into t values (1, 1)"});
  for (const char* harmless :
       {"create index i on t(a)", "drop index i", "create view v as select * from t", "drop view v",
        "analyze", "reindex", "create table other(a)", "drop table if exists absent",
        "create table if not exists other as select 1",
        "create trigger g after insert on t begin "
        "select 1; end"})
    EXPECT_EQ(db.told({harmless}), "") << harmless;
  for (const char* lost :
       {"alter table t add b default 5", "alter table t drop b", " /* as */ DROP\ttable other",
        "create table copy as select * from t",
        "insert into t with recursive n(i) as (select 2 union all select i + 1 from n limit 5) "
        "select i, zeroblob(7 << 20) from n",
        "update t set a = zeroblob(9 << 20) where id = 1"})
    EXPECT_EQ(db.told({lost}, {"t"}), "nil: lost []") << lost;
  EXPECT_EQ(db.told({"update t set a = 1 where id = 1"}), "'t': update [1, 1]");
}

TEST(SqlFollow, ViewsVirtualTablesAndTablesWithoutRowidsAreRefused) {
  Followed db;
  db.run({"create table t(a)", "create view v as select * from t",
          "create table w(a primary key) without rowid", "create virtual table f using fts5(x)",
          "create table h(rowid, oid, _rowid_)"});
  for (const char* name : {"nothing", "v", "w", "f", "f_data", "sqlite_schema", "h"})
    EXPECT_EQ(db.follow({"t", name}).substr(0, 7), "1 [0, 1") << name;
  EXPECT_EQ(db.files.contents().count("history.db"), 0u);
  db.apply_version = 12;
  EXPECT_EQ(db.told({"insert into w values (1)", "insert into h values (1, 2, 3)"}), "");
}

TEST(SqlFollow, AFeedOfAllTablesIsRefusedIfItWouldOmitOne) {
  for (const char* table : {"w(a primary key) without rowid", "w(rowid, oid, _ROWID_)"}) {
    Followed db;
    db.run({"create table t(_rowid_)", "create virtual table f using fts5(x)"});
    const int64_t version = db.last_version();
    EXPECT_EQ(db.told({"insert into t values (5)"}), "'t': insert [1, 5]");
    db.run({std::string("create table ") + table});
    for (const std::string& reply :
         {db.follow({}), db.follow({}, version), db.changes({}, version)})
      EXPECT_TRUE(reply.starts_with("1 [0, 1, 'w cannot be followed: ")) << reply;
    EXPECT_NE(db.changes({"t"}, version).find("'insert', [1, 5]"), std::string::npos);
  }
}

TEST(SqlFollow, AWaitingSubscriberIsNotifiedOnce) {
  Followed db;
  db.run({"create table a(x)", "create table b(x)"});
  const auto news = [&] {
    std::string all;
    for (const auto& [session, data] : std::exchange(db.pushed, {})) {
      Unpacker in(data);
      all += std::to_string(session) + " " + shown(&in) + " ";
    }
    return all;
  };
  db.session = 5;
  EXPECT_EQ(db.follow({"a"}), "[2, 0]");
  db.session = 6;
  EXPECT_EQ(db.follow({"b", "a"}), "[2, 0]");
  db.session = 7;
  EXPECT_EQ(db.follow({}), "[2, 0]");
  db.run({"insert into b values (1)"});
  EXPECT_EQ(news(), "6 ['changes', 5] 7 ['changes', 5] ");
  db.run({"insert into b values (1)", "insert into a values (1)"});
  EXPECT_EQ(news(), "5 ['changes', 7] ");
  db.run({"insert into a values (1)"});
  EXPECT_EQ(news(), "");
  EXPECT_EQ(db.follow({"b"}, 2), "[2, 1]");  // there is something to read
  EXPECT_EQ(db.follow({"b"}, 7), "[8, 0]");  // that table has no changes
  db.run({"create table c(x)"});
  EXPECT_EQ(db.follow({"c"}), "[8, 0]");
  db.run({"insert into c values (1)"});
  EXPECT_EQ(news(), "7 ['changes', 12] ");
  db.follow({"c"});
  db.run({"alter table a add z"});  // subscribers of other tables may lose changes too
  EXPECT_EQ(news(), "7 ['changes', 14] ");
  db.run({"alter table a add y"});
  EXPECT_EQ(news(), "");
}

TEST(SqlFollow, AVersionOutsideTheHistoryIsReportedAsLost) {
  Followed db;
  db.run({"create table a(x)", "create table b(x)"});
  EXPECT_EQ(db.changes({"a"}, 1), "8 []");
  EXPECT_EQ(db.follow({"a"}, 1), "8 []");
  EXPECT_EQ(db.follow({"a"}), "[3, 0]");
  db.run({"insert into a values (1), (2)"});
  EXPECT_EQ(db.changes({"a"}, 3).substr(0, 7), "[5, 0, ");
  for (const int64_t version : {2, 6}) EXPECT_EQ(db.changes({"a"}, version), "8 []");
  EXPECT_EQ(db.changes({"b"}, 3), "8 []");
  EXPECT_EQ(db.changes({}, 3), "8 []");
  EXPECT_EQ(db.follow({"b"}), "[5, 0]");  // from now on
  EXPECT_EQ(db.changes({"b"}, 4), "8 []");
  EXPECT_EQ(db.changes({"b"}, 5), "[5, 0, []]");
  db.index = 1'000'000'000'000'000;  // as after a restore from a backup
  db.run({"insert into a values (3)"});
  EXPECT_EQ(db.changes({"a"}, 5).substr(0, 20), "[1000000000000001, 0");
  EXPECT_EQ(db.changes({"a"}, 6), "8 []");  // a version of the old cluster
}

TEST(SqlFollow,
     ManyChangesComeInPartsAndTheOldestAreForgotten) {  // kPartBytes, kRememberedBytesMax
  Followed db;
  db.run({"create table t(id integer primary key, a)"});
  const int64_t first = db.last_version();
  const auto add = [&](int rows) {
    db.run(
        {"insert into t(a) with recursive n(i) as (select 1 union all select i + 1 from n limit " +
         std::to_string(rows) + ") select zeroblob(100000) from n"});
  };
  add(100);
  int64_t version = first;
  int parts = 0;
  for (bool has_more = true; has_more; ++parts) {
    Packer out;
    out.array(3);
    out.text("changes");
    out.nil();
    out.integer(version);
    const sql_rig::Answer answer = db.query(out.str());
    EXPECT_LT(answer.bytes.size(), size_t{1'300'000});
    Unpacker in(answer.bytes);
    in.next();
    version = in.next().integer;
    has_more = in.next().integer != 0;
  }
  EXPECT_EQ(version, first + 100);
  EXPECT_EQ(parts, 10);
  for (int i = 0; i < 5; ++i) add(150);
  EXPECT_EQ(db.changes({}, first), "8 []");
  EXPECT_EQ(db.changes({}, first + 100), "8 []");
  EXPECT_EQ(db.changes({}, db.last_version() - 600).substr(0, 1), "[");
}

TEST(SqlFollow, RecordingStopsAfterADayWithoutSubscribers) {  // kFollowedNs
  Followed db;
  db.run({"create table t(a)", "create table u(a)"});
  db.follow({"t"});
  db.run({"insert into t values (1)"});
  db.time_ns += 23 * 60 * kMinuteNs;
  db.follow({"u"});
  db.run({"insert into t values (2)"});
  db.time_ns += 2 * 60 * kMinuteNs;
  db.run({"insert into t values (3)"});
  EXPECT_EQ(db.changes({"t"}, 3), "8 []");
  EXPECT_EQ(db.changes({"u"}, 3).substr(0, 1), "[");
  db.time_ns += 24 * 60 * kMinuteNs;
  db.run({"insert into u values (3)"});
  const std::string before = db.files.contents()["history.db"];
  db.run({"insert into u values (3)", "insert into t values (3)"});
  EXPECT_TRUE(db.files.contents()["history.db"] == before);
  EXPECT_EQ(db.changes({"u"}, 4), "8 []");
}

TEST(SqlFollow, UpToTenThousandSubscribersMayWait) {  // kFollowersMax, kWaitingNs, kFollowedMax
  Followed db;
  db.run({"create table t(a)"});
  EXPECT_EQ(db.follow(Statements(101, "t")).substr(0, 3), "4 [");
  for (db.session = 1; db.session <= 10'000; ++db.session) ASSERT_EQ(db.follow({"t"}), "[3, 0]");
  EXPECT_EQ(db.follow({"t"}), "1 [0, 13, '10000 programs wait for changes already']");
  db.session = 7;
  EXPECT_EQ(db.follow({"t"}), "[3, 0]");
  db.time_ns += 11 * kMinuteNs;
  db.session = 10'001;
  EXPECT_EQ(db.follow({"t"}), "[3, 0]");
  db.run({"insert into t values (1)"});
  ASSERT_EQ(db.pushed.size(), 1u);
  EXPECT_EQ(db.pushed[0].first, 10'001u);
}

// This includes the commands that start and stop the recording of changes.
TEST(SqlFollow, ARestartedReplicaRecordsTheSameChanges) {
  Followed db;
  const Statements all = {
      "create table t(a, b)",
      "create virtual table f using fts5(x)",
      "insert into t select value, value % 7 from json_each('[1,2,3,4,5,6,7,8,9,10,11,12,13]')",
      "insert into f select 'word' || a from t",
      "drop table if exists absent",  // what SQLite knows of f must not matter
      "delete from t",
      "delete from f",
      "alter table t add c",
      "insert into t values (1, 2, 3)",
  };
  for (int round = 0; round < 3; ++round) {
    for (const std::string& statement : all) {
      Followed fresh(db.files.contents());
      fresh.index = db.index;
      fresh.time_ns = db.time_ns;
      EXPECT_EQ(db.run({statement}), fresh.run({statement})) << statement;
      EXPECT_TRUE(db.files.contents() == fresh.files.contents()) << round << statement;
    }
    if (round == 0) db.follow({"t"});
    if (round == 1) db.time_ns += 25 * 60 * kMinuteNs;
    db.run({"drop table t", "drop table f"});
  }
}

TEST(SqlFollow, CostsNoWritesForTablesWithoutSubscribers) {
  Followed plain, followed;
  uint64_t writes[2] = {};
  for (Followed* db : {&plain, &followed}) {
    db->run({"create table t(id integer primary key, a)", "create table u(a)"});
    if (db == &followed) db->follow({"u"});
    const uint64_t before = db->files.writes;
    for (int i = 0; i < 100; ++i) db->run({"insert into t(a) values (5)"});
    writes[db == &followed] = db->files.writes - before;
  }
  EXPECT_EQ(writes[0], writes[1]);
  EXPECT_EQ(plain.files.contents().count("history.db"), 0u);
}

TEST(SqlFollow, IsNotKnownInVersion1) {
  Followed db;
  db.apply_version = 1;
  db.run({"create table t(a)"});
  EXPECT_EQ(db.follow({"t"}), "4 ['there is no such command']");
  EXPECT_EQ(db.changes({"t"}, 1), "4 ['there is no such query']");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
