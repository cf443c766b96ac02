// sql_test.cpp: the sql plugin: results, refusals, and that equal commands produce equal bytes.
#include <gtest/gtest.h>
#include <malloc.h>

#include <thread>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql::Packer;
using sql::Unpacker;
using sql_rig::command;
using sql_rig::Database;
using sql_rig::shown;
using sql_rig::Statements;

TEST(Sql, ACommandIsATransaction) {
  Database db;
  EXPECT_EQ(db.run({"create table t(id integer primary key, a text not null, b)"}),
            "[[[], [], 0, 0]]");
  EXPECT_EQ(db.run({"insert into t(a) values ('x'), ('y')", "update t set b = 1.5 where id = 2"}),
            "[[[], [], 2, 2], [[], [], 1, 2]]");
  EXPECT_EQ(db.run({"delete from t", "insert into t(a) values (null)"}),
            "1 [1, 1299, 'NOT NULL constraint failed: t.a']");
  EXPECT_EQ(db.run({"insert into t(a) values ('z') returning *, hex(b)"}),
            "[[[['id', 'INTEGER'], ['a', 'TEXT'], ['b', nil], ['hex(b)', nil]], "
            "[[3, 'z', nil, '']], 1, 3]]");
  EXPECT_EQ(db.rows("select * from t"), "[[1, 'x', nil], [2, 'y', 1.500000], [3, 'z', nil]]");
}

TEST(Sql, WritesOfAQueryAreVisibleOnlyToThatQuery) {
  Database db;
  db.run({"create table t(a)"});
  const Database::Contents before = db.files.contents();
  EXPECT_EQ(db.ask({"insert into t values (1)", "select count(*) from t"}),
            "[[[], [], 1, 1], [[['count(*)', nil]], [[1]], 0, 1]]");
  EXPECT_EQ(db.rows("select count(*) from t"), "[[0]]");
  EXPECT_EQ(db.ask({"create table u(a)", "drop table t"}), "[[[], [], 0, 0], [[], [], 0, 0]]");
  EXPECT_EQ(db.rows("select count(*) from t"), "[[0]]");
  EXPECT_EQ(db.files.contents(), before);
}

TEST(Sql, OneStringMayContainSeveralStatements) {
  Database db;
  EXPECT_EQ(db.run({"create table t(a); insert into t values (7); select a from t; -- the end"}),
            "[[[['a', nil]], [[7]], 0, 1]]");
  EXPECT_EQ(db.run({" /* nothing */ ; "}), "[[[], [], 0, 0]]");
  EXPECT_EQ(db.run({"insert into t values (8); insert into u values (9)"}),
            "1 [0, 1, 'no such table: u']");
  EXPECT_EQ(db.rows("select a from t"), "[[7]]");
}

TEST(Sql, ConnectionCountersAreResetForEachCommand) {
  Database db;
  db.run({"create table t(a)", "create table log(a)",
          "create trigger g after insert on t begin insert into log values (changes()); end"});
  const char* const counts = "select changes(), total_changes(), last_insert_rowid()";
  EXPECT_EQ(db.run({"insert into t values (1), (2)", counts}),
            "[[[], [], 2, 2], [[['changes()', nil], ['total_changes()', nil], "
            "['last_insert_rowid()', nil]], [[2, 4, 2]], 0, 2]]");
  const auto all_zero = "[[0, 0, 0]]";
  EXPECT_EQ(db.rows(counts), all_zero);
  db.run({"insert into t values (3)"});
  EXPECT_EQ(db.rows(counts), all_zero);
  EXPECT_EQ(db.rows("select a from log"), "[[0], [0], [0]]");
}

TEST(Sql, PragmasLastUntilTheEndOfTheCommand) {
  Database db;
  db.run({"create table p(id integer primary key)", "create table c(p references p)"});
  const char* const child = "insert into c values (5)";
  const char* const refused = "1 [0, 787, 'FOREIGN KEY constraint failed']";
  EXPECT_EQ(db.run({child}), refused);
  EXPECT_EQ(db.run({"pragma foreign_keys = off", child}), "[[[], [], 0, 0], [[], [], 1, 1]]");
  EXPECT_EQ(db.run({child}), refused);
  EXPECT_EQ(db.run({"pragma defer_foreign_keys = on", child}),
            "1 [2, 787, 'FOREIGN KEY constraint failed']");
  EXPECT_EQ(db.run({"pragma last_insert_rowid = 17", "select last_insert_rowid()"}),
            "[[[], [], 0, 17], [[['last_insert_rowid()', nil]], [[17]], 0, 17]]");
}

TEST(Sql, UnsupportedStatementsAreRefusedWithTheReason) {
  Database db;
  db.run({"create table t(id integer primary key)"});
  const std::pair<const char*, const char*> all[] = {
      {"begin", "a command is a transaction"},
      {"commit", "a command is a transaction"},
      {"attach 'other.db' as o", "ATTACH"},
      {"create temp table x(a)", "TEMP"},
      {"create temp view x as select 1", "TEMP"},
      {"create table temp.x(a)", "TEMP"},
      {"create table \"TEMP\".x as select 1", "TEMP"},
      {"create view temp.x as select 1", "TEMP"},
      {"create trigger temp.x after insert on t begin select 1; end", "TEMP"},
      {"create virtual table temp.x using fts5(a)", "TEMP"},
      {"select fts3_tokenizer('simple')", "not authorized to use function: fts3_tokenizer"},
      {"vacuum into 'x'", "VACUUM"},
      {"select load_extension('x')", "load_extension"},
      {"pragma writable_schema = on", "PRAGMA writable_schema"},
      {"pragma query_only", "PRAGMA query_only"},
      {"pragma data_version", "data_version"},
      {"select * from pragma_data_version", "data_version"},
      {"select * from sqlite_stmt", "sqlite_stmt"},
      {"insert into t values (9223372036854775807)", "9223372036854775807 is reserved"},
      {"update t set id = 9223372036854775807", "[[[], [], 0, 0]]"},  // there is no row
      {"selec 1", "near \"selec\": syntax error"},
      {"select ?", "0 came, and 1 are needed"},
      {"explain select 1", "EXPLAIN"},
  };
  for (const auto& [statement, words] : all)
    EXPECT_NE(db.run({statement}).find(words), std::string::npos) << db.run({statement});
  EXPECT_EQ(db.rows("select 7 as data_version"), "[[7]]");
  EXPECT_EQ(db.rows("pragma journal_mode"), "[['truncate']]");
}

// Replaying an old log must give the original results.
TEST(Sql, EarlierVersionsAnswerAsTheyDid) {  // kStrictFrom
  for (const uint32_t version : {1, 2, 3}) {
    Database db;
    db.apply_version = version;
    EXPECT_EQ(db.run({"create table temp.x(a)", "drop table temp.x"}),
              "[[[], [], 0, 0], [[], [], 0, 0]]");
    EXPECT_EQ(db.run({"vacuum"}), "1 [0, 1, 'cannot VACUUM from within a transaction']");
    const Statements late_and_long = {
        "with recursive n(i) as (select 1 union all select i + 1 from n limit 10000) "
        "select length(hex(zeroblob(max(i) * 100))) from n"};
    EXPECT_EQ(db.run(late_and_long).front(), '[');
    db.apply_version = 4;
    EXPECT_EQ(db.run(late_and_long).front(), '6');
  }
}

TEST(Sql, RunningOutOfRowIdsIsAnError) {
  Database db;
  db.run({"create table t(id integer primary key autoincrement)", "insert into t values (1)",
          "update sqlite_sequence set seq = 9223372036854775807"});
  EXPECT_EQ(db.run({"insert into t values (null)"}).substr(0, 8), "1 [0, 13");
  EXPECT_EQ(db.rows("select * from t"), "[[1]]");
}

TEST(Sql, TheTimeIsThatOfTheCommandEverywhere) {
  Database db;
  EXPECT_EQ(db.rows("select datetime('now'), datetime('now', 'localtime'), current_date"),
            "[['2023-11-14 22:13:20', '2023-11-14 22:13:20', '2023-11-14']]");
}

TEST(Sql, RandomNumbersFollowFromTheCommand) {
  Database one, other;
  const Statements draw = {"select random(), hex(randomblob(20)) from (values (1), (2), (3))"};
  const std::string first = one.run(draw);
  EXPECT_EQ(first, other.run(draw));
  EXPECT_NE(first, one.run(draw));  // with the same seed
  EXPECT_EQ(one.ask(draw), one.ask(draw));
  EXPECT_NE(one.run({"select randomblob(70000000)"}).find("too big"), std::string::npos);
}

// SQLite's own random generator is shared by the process, and services run on separate threads.
TEST(Sql, ServicesOfOneProcessMakeTheSameBytes) {
  const auto work = [](Database::Contents* out, std::string* replies) {
    Database db;
    db.run({"create table t(id integer primary key, a, b)", "create index i on t(b)",
            "create virtual table f using fts5(x)"});
    for (int i = 0; i < 400; ++i)
      *replies += db.run({"insert into t(a, b) values (random(), randomblob(abs(random()) % 900))",
                          "insert into f select hex(b) from t order by random() limit 1",
                          "delete from t where id = abs(random()) % 400",
                          "select id, a from t order by random() limit 2"});
    *out = db.files.contents();
  };
  Database::Contents files[2];
  std::string replies[2];
  std::thread beside([&] { work(&files[1], &replies[1]); });
  work(&files[0], &replies[0]);
  beside.join();
  EXPECT_EQ(replies[0], replies[1]);
  EXPECT_TRUE(files[0] == files[1]);
}

// SQLite uses random numbers to name the sixth duplicate column, and from 3.47 on to tag a locale.
TEST(Sql, SqlitesOwnRandomGeneratorDoesNotAffectResults) {
  Database one, other;
  for (const char* statement :
       {"create table t as select 1 a, 2 a, 3 a, 4 a, 5 a, 6 a, 7 a",
        "create view v as select a, a, a, a, a, a, a from t", "select * from v",
        "select * from (select a, a, a, a, a, a from t)", "select fts5_locale('de', 'Wort')"}) {
    const std::string run = command("run", {statement});
    EXPECT_EQ(one.apply(run).bytes, other.apply(run).bytes) << statement;
    EXPECT_TRUE(one.files.contents() == other.files.contents()) << statement;
  }
  EXPECT_EQ(one.rows("select \"a:5\", \"a:6\" from t"), "[[6, 7]]");
}

// Some builds of SQLite have these tables. They expose cached pages and memory addresses.
TEST(Sql, TablesThatExposeProcessMemoryAreUnavailable) {
  Database db;
  for (const std::string name : {"sqlite_dbpage", "bytecode"}) {
    EXPECT_EQ(db.run({"select count(*) from " + name}), "1 [0, 1, 'no such table: " + name + "']");
    EXPECT_EQ(db.run({"create virtual table v using " + name}),
              "1 [0, 1, 'no such module: " + name + "']");
  }
}

// SQLite's cached schema and statistics must not depend on when the member was started.
TEST(Sql, ARestartedReplicaProducesTheSameRepliesAndFiles) {
  Database db;
  const Statements all = {
      "create table t(a, b, c)",
      "create index i1 on t(a)",
      "create index i2 on t(a, b)",
      "insert into t select value, value % 7, value % 3 from (with recursive n(value) as (select 1 "
      "union all select value + 1 from n limit 900) select value from n)",
      "select rowid from t where a > 5 and b = 3 limit 3",
      "drop index i1",
      "create index i3 on t(b, c)",
      "analyze",
      "select rowid from t where b = 3 and c = 1 limit 3",
      "update sqlite_stat1 set stat = '900 1 1' where idx = 'i3'",
      "select rowid from t where b = 3 and c = 1 and a > 100 limit 3",
      "alter table t add column d default 4",
      "select * from t where b = 2 limit 2",
      "create virtual table f using fts5(x)",
      "insert into f select 'word' || a from t",
      "select rowid, x from f where f match 'word5' or f match 'word9'",
      "insert into t(a) values (1), (2)",
      "select changes(), total_changes()",
  };
  for (const std::string& statement : all) {
    Database fresh(db.files.contents());
    fresh.index = db.index;
    EXPECT_EQ(db.run({statement}), fresh.run({statement})) << statement;
    EXPECT_TRUE(db.files.contents() == fresh.files.contents()) << statement;
  }
}

// This is the case for an instance that only answers queries.
TEST(Sql, EachQueryMaySeeADifferentVersionOfTheFiles) {
  Database db, reader;
  const auto ask = [&](const std::string& sql) {
    reader.files.set(db.files.contents());
    return reader.rows(sql);
  };
  const char* const keys = "pragma foreign_key_list('c')";
  EXPECT_EQ(ask(keys), "[]");
  db.run({"create table p(id integer primary key, a, b)", "create table c(x references p)"});
  EXPECT_EQ(ask(keys), "[[0, 0, 'p', 'x', nil, 'NO ACTION', 'NO ACTION', 'NONE']]");
  EXPECT_EQ(ask("select * from p"), "[]");
  db.run({"insert into p values (1, 2, 3)"});
  EXPECT_EQ(ask("select * from p"), "[[1, 2, 3]]");
  const Database::Contents before = db.files.contents();
  db.run({"alter table p drop column a"});
  EXPECT_EQ(ask("select * from p"), "[[1, 3]]");
  reader.files.set(before);
  EXPECT_EQ(reader.rows("select * from p"), "[[1, 2, 3]]");
  const char* const plan = "explain query plan select * from p where b = 1 and id > 0";
  db.run({"create index i on p(b)"});
  EXPECT_NE(ask(plan).find("INDEX i"), std::string::npos);
  db.run({"analyze", "update sqlite_stat1 set stat = '1000000 900000' where idx = 'i'"});
  EXPECT_EQ(ask(plan), Database(db.files.contents()).rows(plan));
}

// Statistics decide which index is used, and so the order of rows.
TEST(Sql, NewStatisticsCountAtOnceEverywhere) {
  Database db, reader;
  db.run({"create table t(a, b)", "create index ia on t(a)", "create index ib on t(b)",
          "insert into t values (1, 2), (2, 1)", "analyze"});
  const std::string select = "select a from t where a in (1, 2) and b in (1, 2)";
  const std::string many = "with n(i) as (select 3 union all select i + 1 from n limit 500) ";
  const std::pair<Statements, const char*> all[] = {
      {{"update sqlite_stat1 set stat = iif(idx = 'ia', '9000 9000', '9000 1')"}, "[[2], [1]]"},
      {{"update sqlite_stat1 set stat = iif(idx = 'ib', '9000 9000', '9000 1')"}, "[[1], [2]]"},
      {{many + "insert into t select 0, i from n", "analyze"}, "[[2], [1]]"},
  };
  for (const auto& [change, rows] : all) {
    db.run(change);
    EXPECT_EQ(db.run({select}), Database(db.files.contents()).run({select})) << change[0];
    reader.files.set(db.files.contents());
    EXPECT_EQ(reader.rows(select), rows) << change[0];
  }
}

TEST(Sql, BindsNamedAndPositionalParameters) {
  Database db;
  const auto ask = [&](const std::string& sql, auto add) {
    Packer out;
    out.array(2);
    out.text("run");
    out.array(1);
    out.array(2);
    out.text(sql);
    add(&out);
    return shown(db.apply(out.str()));
  };
  const std::string head = "[[[['x', nil], ['y', nil]], [[";
  EXPECT_EQ(ask("select :a as x, @b as y",
                [](Packer* out) {
                  out->append(
                      "\x83\xa1"  // a map of three
                      "a\xc3\xa1"
                      "b\xcb\x3f\xe0");
                  out->append(std::string(6, '\0') +
                              "\xa1"
                              "c\xc0");
                }),
            head + "1, 0.500000]], 0, 0]]");
  EXPECT_EQ(ask("select ?2 as x, typeof(?1) as y",
                [](Packer* out) {
                  out->array(2);
                  out->blob("1234");
                  out->integer(INT64_MIN);
                }),
            head + "-9223372036854775808, 'blob']], 0, 0]]");
  EXPECT_EQ(ask("select :a, :b",
                [](Packer* out) {
                  out->append(
                      "\x81\xa1"
                      "a\x01");
                }),
            "1 [0, 25, 'no value came for the parameter :b']");
  EXPECT_EQ(ask("select ?", [](Packer* out) { out->append("\x91\x90"); }),
            "4 ['a parameter is an array or a map: SQLite has no such value']");
}

TEST(Sql, BytesThatAreNoCommandAreRefused) {
  Database db;
  const std::string good = command("run", {"select 1"});
  for (size_t size = 0; size < good.size(); ++size)
    EXPECT_EQ(db.apply(good.substr(0, size)).app_code, 4) << size;
  EXPECT_EQ(db.apply(good + "\xc0").app_code, 4);
  EXPECT_EQ(db.run({std::string("select 1\0", 9)}), "4 ['a statement has a zero byte']");
  EXPECT_EQ(shown(db.apply(command("try", {}))), "4 ['there is no such command']");
  EXPECT_EQ(shown(db.query(command("commit", {}))), "4 ['there is no such query']");
}

// Reads a result part by part.
class Reading {
 public:
  Reading(Database* db, std::string sql, int64_t seed)
      : db_(*db), sql_(std::move(sql)), seed_(seed) {}

  // Returns the app_code, or -1 if there is no further part.
  int32_t next() {
    if (fields_ == 4) return -1;
    Packer out;
    out.array(5);
    out.text("run");
    out.array(1);
    out.array(1);
    out.text(sql_);
    if (rows == 0) {
      out.nil();
    } else {
      out.array(2);
      out.integer(version_);
      out.integer(rows);
    }
    out.nil();
    out.integer(seed_);
    const sql_rig::Answer answer = db_.query(out.str());
    if (answer.app_code != 0) return answer.app_code;
    EXPECT_LT(answer.bytes.size(), 9'500'000u);
    Unpacker in(answer.bytes);
    in.next();
    fields_ = in.next().count;
    in.skip();
    const uint32_t count = in.next().count;
    for (uint32_t i = 0; i < count + 2; ++i) in.skip();
    rows += count;
    if (fields_ == 4) return 0;
    in.next();
    version_ = in.next().integer;
    EXPECT_EQ(in.next().integer, rows);
    return 0;
  }

  int64_t rows = 0;

 private:
  Database& db_;
  std::string sql_;
  int64_t seed_, version_ = 0;
  uint32_t fields_ = 0;
};

TEST(Sql, LargeResultsComeInParts) {  // kResultPartBytes, kAheadBytes, kKeptBytes, kForgottenNs
  Database db;
  db.run({"create table t(a)",
          "insert into t select zeroblob(1000000) from (with recursive n(i) as (select 1 union all "
          "select i + 1 from n limit 100) select i from n)"});
  const std::string all = "select a from t", some = "select a from t limit 20";
  Reading undisturbed(&db, all, 1);
  while (undisturbed.next() == 0) {
  }
  EXPECT_EQ(undisturbed.rows, 100);

  // Rows are deleted meanwhile. The parts that were computed ahead show the original state.
  Reading first(&db, all, 2), second(&db, all, 3), third(&db, all, 4), late(&db, some, 5);
  for (Reading* one : {&first, &second, &third, &late}) EXPECT_EQ(one->next(), 0);
  db.run({"delete from t where rowid < 10"});
  EXPECT_EQ(first.next(), 3);  // newer results have evicted it
  int32_t code = 0;
  while ((code = third.next()) == 0) {
  }
  EXPECT_EQ(code, 3);
  EXPECT_GT(third.rows, 60);
  EXPECT_EQ(late.next(), 0);
  db.time_ns += 31'000'000'000;
  Reading(&db, all, 6).next();
  EXPECT_EQ(late.next(), 3);

  EXPECT_EQ(db.run({"select a from t limit 2"}).substr(0, 1), "5");      // kReplyBytesMax
  EXPECT_EQ(db.ask({"select a from t", "select 1"}).substr(0, 1), "5");  // kResultBytesMax
}

TEST(Sql, AFinishedResultReleasesItsView) {
  const sql_rig::DroppedViews views;
  Database db({}, {}, &views);
  db.run({"create table t(a)", "insert into t values (1), (2), (3)"});
  const std::string two_parts = "select zeroblob(4500000) from t";
  Reading cached(&db, two_parts, 1), computed_again(&db, two_parts, 2);
  for (Reading* one : {&cached, &computed_again}) ASSERT_EQ(one->next(), 0);
  EXPECT_EQ(views.held.size(), 2u);
  ASSERT_EQ(cached.next(), 0);
  EXPECT_EQ(views.held.size(), 1u);
  db.time_ns += 31'000'000'000;
  ASSERT_EQ(computed_again.next(), 0);
  EXPECT_EQ(computed_again.rows, 3);
  EXPECT_TRUE(views.held.empty());
}

// A page of a query's result, from the packed cursor on.
struct Page {
  Page(Database& db, const std::string& select, const std::string& from = {"\x92\x0a\x00", 3}) {
    Packer out;
    out.append("\x93\xa3run\x91\x91");
    out.text(select);
    out.append(from);
    const uint64_t before = db.files.page_reads;
    const sql_rig::Answer answer = db.query(out.str());
    page_reads = db.files.page_reads - before;
    app_code = answer.app_code;
    if (app_code != 0) return;
    Unpacker in(answer.bytes);
    in.next();
    in.next();
    in.skip();
    rows = in.next().count;
    for (uint32_t i = 0; i < rows + 2; ++i) in.skip();
    cursor = in.rest();
  }
  int32_t app_code;
  uint32_t rows = 0;
  uint64_t page_reads;
  std::string cursor;
};

TEST(Sql, ALargeResultCanBeginWithAShortPart) {  // kSmallRowsMax, kSmallBytesMax, kCheapStepsMax
  const sql_rig::DroppedViews views;
  Database db({}, {}, &views);
  db.run({"create table t(a)",
          "insert into t select printf('%0100d', i) from (with recursive n(i) as (select 1 union "
          "all select i + 1 from n limit 20000) select i from n)"});
  db.run({"create table other(a)"});
  const std::string all = "select a from t";
  Database cold(db.files.contents(), {}, &views);
  EXPECT_LT(Page(cold, all).page_reads, 30u);  // of more than 500
  EXPECT_EQ(Page(db, all + " limit 500").rows, 500u);
  EXPECT_EQ(Page(db, "select 1 from t limit 2000").rows, 2'000u);
  EXPECT_EQ(Page(db, "select 1 from t").rows, 10u);
  EXPECT_EQ(Page(db, "select zeroblob(100000) from t").rows, 1u);
  EXPECT_EQ(Page(db, all, "\xc0").rows, 20'000u) << "a client that asks for no short part";

  // Without the view, the result continues if it would begin with the same rows now.
  const Page first = Page(db, all), sorted = Page(db, all + " order by a desc");
  EXPECT_EQ(first.rows, 10u);
  EXPECT_EQ(Page(db, all, first.cursor).rows, 19'990u);
  db.run({"delete from t where rowid = 11"});
  EXPECT_EQ(Page(db, all, first.cursor).rows, 19'989u);
  db.run({"delete from t where rowid = 10"});
  EXPECT_EQ(Page(db, all, first.cursor).app_code, 3);
  db.run({"delete from t"});
  EXPECT_EQ(Page(db, all, first.cursor).app_code, 3);
  // A costly statement runs only once, whichever instance gets the next query.
  EXPECT_EQ(sorted.rows, 10u);
  const Page rest(cold, all + " order by a desc", sorted.cursor);
  EXPECT_EQ(rest.rows, 19'990u);
  EXPECT_EQ(rest.page_reads, 0u);
  EXPECT_EQ(Page(db, all + " order by a desc", sorted.cursor).app_code, 3) << "it was handed out";

  cold.apply_version = 12;  // a member of 0.9 could not read the cursor
  EXPECT_EQ(Page(cold, all).rows, 20'000u);
}

TEST(Sql, Version5LimitsStepsAndChangedRows) {  // kLimitsBeforeVersion6
  Database db;
  db.apply_version = 5;
  db.run({"create table t(a)"});
  const std::string numbers =
      "with recursive n(i) as (select 1 union all select i + 1 from n limit ";
  const std::string refused =
      "6 [1, 'it would take more than 50000000 steps of SQLite's machine, change more than 200000 "
      "rows, or take a query more than 8 s']";
  const std::string one = "insert into t values (1)";
  EXPECT_EQ(db.run({one, numbers + "-1) select max(i) from n"}), refused);
  EXPECT_EQ(db.run({one, numbers + "200000) insert into t select i from n"}), refused);
  EXPECT_EQ(db.ask({one, numbers + "-1) select max(i) from n"}), refused);
  EXPECT_EQ(db.rows("select count(*) from t"), "[[0]]");
  EXPECT_EQ(db.run({numbers + "200000) insert into t select i from n"}).front(), '[');
}

TEST(Sql, ARecursiveQueryOverACycleIsAborted) {  // kRecursiveByteSteps, kRecursiveLookSteps,
                                                 // kValueBytesMax
  Database db;
  const std::string paths =
      "with recursive p(id, path) as (select 1, '' union all "
      "select t.id, path || '/' || name from t join p on t.parent = p.id) select path from p";
  db.run({"create table t(id integer primary key, parent, name)", "create view paths as " + paths,
          "insert into t values (1, 2, 'tea'), (2, 1, 'drinks')"});
  for (const std::string& from : {"(" + paths + ")", std::string("paths")})
    EXPECT_EQ(db.run({"update t set name = (select max(length(path)) from " + from + ")"}),
              "6 [0, 'a recursive query takes too many steps for values as long as these: do its "
              "rows form a cycle?']");
  EXPECT_EQ(db.run({"insert into t values (3, 3, zeroblob(60000000))"}).front(), '[');
}

// SQLite accumulates the steps of BEGIN and COMMIT over all commands since the member started. They
// must not count against the remaining limit of the last statement.
TEST(Sql, TheStepLimitDoesNotCarryOverToLaterCommands) {
  Database db;
  db.run({"pragma raftcs_max_steps = 50000000"});
  const auto count_to = [](int n) {
    return "with recursive n(i) as (select 1 union all select i + 1 from n limit " +
           std::to_string(n) + ") select count(*) from n";
  };
  // Find how many statements fit within the limit. Each takes at most 100,000 steps.
  Statements many(10'000, count_to(4'000));
  const std::string refused = db.run(many);
  ASSERT_EQ(refused.substr(0, 3), "6 [");
  many.resize(std::stoul(refused.substr(3)));
  many.emplace_back("select 1");
  ASSERT_EQ(db.run(many).front(), '[');
  for (int n = 0; n < 50'000; ++n) ASSERT_EQ(db.run({}), "[]") << n;
}

TEST(Sql, SortsAndUpdatesMayExceedTheCache) {  // kInMemoryMax
  Database db;
  const std::string many =
      "(with recursive n(i) as (select 1 union all select i + 1 from n limit 30000) select i from "
      "n)";
  EXPECT_EQ(db.run({"create table t(a, b)",
                    "insert into t select i * 7919 % 30011, printf('%0900d', i) from " + many})
                .front(),
            '[');
  EXPECT_EQ(db.rows("select a from t order by b desc, a limit 2"), "[[2924], [25016]]");
  EXPECT_EQ(db.run({"update t set b = b || 'x'", "select count(distinct b) from t"}),
            "[[[], [], 30000, 0], [[['count(distinct b)', nil]], [[30000]], 0, 0]]");
  EXPECT_EQ(db.run({"update t set b = 1", "insert into t values (1, 2, 3)"}).front(), '1');
  EXPECT_EQ(db.rows("select length(b) from t limit 1"), "[[901]]");
  EXPECT_EQ(db.run({"create index i on t(b, a)", "select count(*) from t"}).front(), '[');
  EXPECT_EQ(db.files.contents().size(), 1u);  // the temporary files are gone
}

TEST(Sql, StatementAndParameterCountsAreLimited) {  // kStatementsMax, kParametersMax
  Database db;
  const Statements many(65'536, "select");  // each is refused when it runs
  EXPECT_EQ(db.run(many).substr(0, 5), "1 [0,");
  Statements more = many;
  more.emplace_back("select");
  EXPECT_EQ(db.run(more), "4 ['there are more than 65536 statements']");

  const auto with_parameters = [&](size_t count) {
    Packer out;
    out.array(2);
    out.text("run");
    out.array(1);
    out.array(2);
    out.text("select ?" + std::to_string(count) + " as x");
    out.array(count);
    for (size_t i = 0; i < count; ++i) out.integer(7);
    return shown(db.query(out.str()));
  };
  EXPECT_EQ(with_parameters(32'766), "[[[['x', nil]], [[7]], 0, 0]]");
  EXPECT_EQ(with_parameters(32'767).substr(0, 5), "1 [0,");
}

TEST(Sql, MoreStatementsThanTheCacheHoldsRunCorrectly) {  // kKeptMax, kKeptBytesMax
  Database db;
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 120; ++i) {
      const std::string number = std::to_string(i);
      EXPECT_EQ(db.rows("select " + number), "[[" + number + "]]");
    }
    EXPECT_EQ(db.rows("select 1" + std::string(10'000, ' ')), "[[1]]");
  }
}

TEST(Sql, SeveralStatementsWithParametersAreRefusedAndNotKept) {
  Database db;
  const std::string refused = "\x92\xa3run\x91\x92\xb2select ?; select 2\x91\x01";
  EXPECT_EQ(shown(db.apply(refused)),
            "1 [0, 25, 'several statements at once cannot have parameters']");
  const size_t before = mallinfo2().uordblks;
  for (int i = 0; i < 5'000; ++i) db.apply(refused);
  EXPECT_LT(mallinfo2().uordblks, before + 1'000'000);
}

// This can follow a switch to an SQLite that evaluates an expression differently. All members get
// the same error.
TEST(Sql, AnIndexThatIsOutOfDateStopsNoService) {
  Database before;
  before.run(
      {"create table t(a)", "create index i on t(a) where a > 5", "insert into t values (3)"});
  Database::Contents files = before.files.contents();
  std::string& bytes = files.at("main.db");
  bytes.replace(bytes.find("a > 5"), 5, "a > 1");
  Database db(files);
  const Statements remove = {"delete from t where rowid = 1"};
  EXPECT_EQ(db.run(remove).substr(0, 10), "1 [0, 779,");
  db.run({"reindex i"});
  EXPECT_EQ(db.run(remove), "[[[], [], 1, 0]]");
}

TEST(Sql, AnIoErrorFailsTheCall) {
  Database db;
  db.run({"create table t(a)"});
  db.files.broken = true;
  EXPECT_EQ(db.run({"insert into t values (1)"}).substr(0, 6), "status");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
