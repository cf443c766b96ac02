// sql_steps_test.cpp: optimistic transactions, whose programs read results between statements.
#include <gtest/gtest.h>

#include <filesystem>
#include <optional>

#include "plugins/sql/sweeper.hpp"
#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql::Packer;
using sql::Unpacker;
using sql_rig::Answer;
using sql_rig::Database;
using sql_rig::shown;

// `seen` encodes what the program has read of the step's result. It is empty for a new step.
struct Step {
  std::string sql, seen = {};
  int64_t seed = 1;
};
using Steps = std::vector<Step>;

std::string packed(const char* what, const Steps& steps, const std::string& name = "",
                   int64_t before = 0, std::optional<int64_t> last_exchange = {}) {
  Packer out;
  out.array(name.empty() ? 2 : 3);
  out.text(what);
  out.array(steps.size());
  for (const Step& step : steps) {
    out.array(5);
    out.text(step.sql);
    out.nil();
    out.integer(1'700'000'000'000);
    out.integer(step.seed);
    step.seen.empty() ? out.nil() : out.append(step.seen);
  }
  if (name.empty()) return out.str();
  out.array(last_exchange ? 5 : 2);
  out.blob(name);
  out.integer(before);
  if (!last_exchange) return out.str();
  out.integer(0);
  out.boolean(false);
  out.integer(*last_exchange);
  return out.str();
}

// Encodes what a program has seen after reading `rows` rows of a single new step. `last_id` and
// `changes` are -1 if it has not read them.
std::string seen(const Answer& tried, int64_t rows, bool end, int64_t last_id = -1,
                 int64_t changes = -1) {
  Unpacker in(tried.bytes);
  for (int i = 0; i < 2; ++i) in.next();
  in.skip();
  const std::string_view digests = in.next().bytes;
  Packer out;
  out.array(5);
  out.integer(rows);
  out.boolean(end);
  out.blob(digests.substr(static_cast<size_t>(rows) * 8, 8));
  last_id < 0 ? out.nil() : out.integer(last_id);
  changes < 0 ? out.nil() : out.integer(changes);
  return out.str();
}
const std::string kNothing = "\x90";
std::string refused(int64_t code) {
  Packer out;
  out.array(1);
  out.integer(code);
  return out.str();
}

class SqlSteps : public testing::Test {
 protected:
  SqlSteps() {
    db.run({"create table t(id integer primary key, n int unique)",
            "insert into t(n) values (10), (20), (30)"});
  }
  Answer tried(const Steps& steps) { return db.query(packed("try", steps)); }
  std::string commit(const Steps& steps) { return shown(db.apply(packed("commit", steps))); }
  // Tries steps after `before` cached ones, as a client that has received its last reply.
  std::string go_on(const Steps& steps, int64_t before, const std::string& name = "mine") {
    return go_on(db, steps, before, name);
  }
  std::string go_on(Database& instance, const Steps& steps, int64_t before,
                    const std::string& name) {
    const std::string query = packed("try", steps, name, before, last_exchanges[name]);
    const Answer answer = instance.query(query);
    uint64_t hash = 0xcbf29ce484222325;
    for (const char byte : query + answer.bytes)
      hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
    if (answer.app_code <= 1) last_exchanges[name] = static_cast<int64_t>(hash);
    return shown(answer);
  }

  const sql_rig::DroppedViews views;
  Database db{{}, {}, &views};
  std::map<std::string, int64_t> last_exchanges;  // by name
};

TEST_F(SqlSteps, CommitIfTheProgramWouldReadTheSame) {
  const std::string read = "select n from t order by id";
  const Answer all = tried({{read}});
  EXPECT_EQ(shown(all), "[[[[['n', 'INT']], [[10], [20], [30]], 0, 0], blob of 32]]");
  const Steps steps = {{read, seen(all, 3, true)}, {"update t set n = 21 where n = 20"}};
  const Steps of_two = {{read, seen(all, 2, false)}, {"update t set n = 11 where n = 10"}};
  EXPECT_EQ(shown(tried(steps)), "[[[[], [], 1, 0], blob of 8]]");
  db.run({"insert into t(n) values (40)"});
  EXPECT_EQ(shown(tried(steps)), "2 [0]");
  EXPECT_EQ(commit(steps), "2 [0]");
  EXPECT_EQ(db.rows(read), "[[10], [20], [30], [40]]");
  EXPECT_EQ(commit(of_two), "[1, 0]");  // it has not read the new row
  EXPECT_EQ(commit(of_two), "2 [0]");
}

TEST_F(SqlSteps, UnreadResultsMayDifferAtCommit) {
  const Answer counted = tried({{"update t set n = n + 1 where n > 15"}});
  const std::string sql = "update t set n = n + 1 where n > 15";
  db.run({"insert into t(n) values (90)"});
  EXPECT_EQ(commit({{sql, seen(counted, 0, true, -1, 2)}}), "2 [0]");
  EXPECT_EQ(commit({{sql, seen(counted, 0, true)}}), "[3, 0]");
  EXPECT_EQ(commit({{sql, kNothing}, {sql}}), "[6, 0]");
}

TEST_F(SqlSteps, StatementErrorsAreValidatedAtCommit) {
  const std::string again = "insert into t(n) values (10)";
  EXPECT_EQ(shown(tried({{again}})), "1 [0, 2067, 'UNIQUE constraint failed: t.n']");
  const Steps steps = {{again, refused(2067)}, {"insert into t(n) values (50)"}};
  EXPECT_EQ(shown(tried(steps)), "[[[[], [], 1, 4], blob of 8]]");
  EXPECT_EQ(commit(steps), "[1, 4]");
  db.run({"delete from t where n = 10"});
  EXPECT_EQ(commit({{again, refused(2067)}}), "2 [0]");
  EXPECT_EQ(commit({{again, kNothing}}), "[1, 5]");
  EXPECT_EQ(commit({{again, kNothing}}), "1 [0, 2067, 'UNIQUE constraint failed: t.n']");
  // SQLite ends the transaction: the program has to begin again.
  EXPECT_EQ(shown(tried({{"insert or rollback into t(n) values (10)"}})),
            "1 [0, 2067, 'UNIQUE constraint failed: t.n', 1]");
}

TEST_F(SqlSteps, SavepointsAreSteps) {
  EXPECT_EQ(commit({{"savepoint a"},
                    {"delete from t"},
                    {"rollback to a"},
                    {"insert into t(n) values (60)"},
                    {"release a"}}),
            "[4, 4]");
  EXPECT_EQ(db.rows("select count(*) from t"), "[[4]]");
}

TEST_F(SqlSteps, ACommitUsesTheTimeAndRandomNumbersOfTheTrialRun) {
  const std::string sql = "select random(), datetime('now')";
  const Answer first = tried({{sql, "", 77}});
  db.run({"insert into t(n) values (60)"});
  db.time_ns += 1'000'000'000;
  EXPECT_EQ(commit({{"delete from t"}, {sql, seen(first, 1, true), 77}}), "[4, 0]");
  EXPECT_EQ(commit({{sql, seen(first, 1, true), 78}}), "2 [0]");
}

TEST_F(SqlSteps, InsertedRowsKeepTheIdsOfTheTrialRun) {  // kGap
  const std::string add = "INSERT INTO t /* , ( */ (n) VALUES (abs(-70)) RETURNING id -- (";
  const std::string other = "insert into main.\"t\" (\"n\") values (80)";
  const Answer one = tried({{add, "", 1}}), two = tried({{other, "", 2}});
  EXPECT_EQ(shown(one), "[[[[['id', 'INTEGER']], [[4]], 1, 4], blob of 16]]");
  EXPECT_EQ(shown(two), "[[[[], [], 1, 5], blob of 8]]");
  EXPECT_EQ(commit({{other, seen(two, 0, true, 5), 2}}), "[1, 5]");
  EXPECT_EQ(commit({{add, seen(one, 1, true, 4), 1}}), "[1, 4]");
  // An insert outside a transaction may take a row id that a transaction has reserved.
  const Answer three = tried({{"insert into t(n) values (100)", "", 3}});
  db.run({"insert into t(n) values (90)"});
  EXPECT_EQ(commit({{"insert into t(n) values (100)", seen(three, 0, true, 6), 3}}), "2 [0]");
  db.session = 2;  // there is another client, which has written
  EXPECT_EQ(shown(tried({{"insert into t(n) values (100)", "", 4}})),
            "[[[[], [], 1, 23], blob of 8]]");
}

TEST_F(SqlSteps, AnUpsertThatUpdatesGetsNoNewRowId) {
  const std::string put =
      "insert into t(n) values (20) on conflict(n) do update set n = 25 returning n";
  const Answer tried_once = tried({{put}});
  EXPECT_EQ(shown(tried_once), "[[[[['n', 'INT']], [[25]], 1, 0], blob of 16]]");
  EXPECT_EQ(commit({{put, seen(tried_once, 1, true, 0)}}), "[1, 0]");
  EXPECT_EQ(db.rows("select id, n from t"), "[[1, 10], [2, 25], [3, 30]]");
}

TEST_F(SqlSteps, AMemberCachesTheEffectsOfEarlierSteps) {
  const std::string add = "insert into t(n) select max(n) + 1 from t",
                    count = "select count(*) from t";
  EXPECT_EQ(go_on({{add}, {add}}, 0), "[[[[], [], 1, 4], blob of 8], [[[], [], 1, 5], blob of 8]]");
  EXPECT_EQ(go_on({{"savepoint a"}, {count}}, 2).substr(0, 74),
            "[[[[], [], 0, 5], blob of 8], [[[['count(*)', nil]], [[5]], 0, 5], blob of");
  EXPECT_EQ(go_on({{"insert into t(n) values (10)"}}, 4),
            "1 [4, 2067, 'UNIQUE constraint failed: t.n']");
  EXPECT_EQ(go_on({{"rollback to a"}, {add}}, 5).substr(0, 30), "[[[[], [], 0, 5], blob of 8], ");
  EXPECT_EQ(go_on({{add}}, 5), "7 []");
  EXPECT_EQ(go_on({{add}}, 7, "another"), "7 []");
  EXPECT_EQ(db.rows(count), "[[3]]");
  db.run({"update t set n = 31 where n = 30"});
  EXPECT_EQ(go_on({{count}}, 7), "7 []");
  // Changes that exceed the cache spill to the files, and are discarded after the query.
  const std::string many =
      "insert into t select value, 'n' || printf('%0100d', value) from (with recursive "
      "n(value) as (select 1000 union all select value + 1 from n limit 90000) "
      "select value from n)";
  EXPECT_EQ(go_on({{many}}, 0), "[[[[], [], 90000, 90999], blob of 8]]");
  EXPECT_EQ(go_on({{count}}, 1), "7 []");
  EXPECT_EQ(db.rows(count), "[[3]]");
}

TEST_F(SqlSteps, OnlyTheTrialWhoseReplyTheClientHasIsContinued) {
  const Steps read = {{"select sum(n) from t"}}, refused = {{"insert into t(n) values (10)"}};
  for (const uint32_t version : {1, 6, 14}) {
    db.apply_version = version;
    go_on(read, 0);
    EXPECT_EQ(go_on(read, 1).substr(0, 4), "[[[[");
    EXPECT_EQ(shown(db.query(packed("try", read, "mine", 2))), "7 []") << "without the hash";
  }
  for (const Steps& steps : {read, refused}) {
    const std::string query = packed("try", steps, "mine", 0, last_exchanges["mine"]);
    go_on(steps, 0);
    db.run({"update t set n = n + 1 where id > 1",
            "create trigger if not exists g before insert on t when (select max(n) from t) > 31 "
            "begin select raise(abort, 'no'); end"});
    db.query(query);  // a copy, whose reply nobody reads
    EXPECT_EQ(go_on(read, 1), "7 []") << steps[0].sql;
  }
  // The client gave this statement up after a timeout. Only the query differs, not the reply.
  go_on({{"delete from t where id = 1"}}, 0);
  db.query(packed("try", {{"delete from t where id = 2"}}, "mine", 0));
  EXPECT_EQ(go_on(read, 1), "7 []");
}

TEST_F(SqlSteps, AMemberCachesFewTransactionsForAMinute) {  // kTrialsMax, kForgottenNs
  const std::string count = "select count(*) from t";
  const auto begins = [&](const std::string& name) { return go_on({{count}}, 0, name); };
  const auto goes_on = [&](const std::string& name) { return go_on({{count}}, 1, name) != "7 []"; };
  for (int i = 0; i < 65; ++i) begins("n" + std::to_string(i));
  EXPECT_FALSE(goes_on("n0"));
  EXPECT_TRUE(goes_on("n1"));
  db.time_ns += 61'000'000'000;
  begins("new");
  EXPECT_FALSE(goes_on("n2"));
  EXPECT_TRUE(goes_on("new"));
}

TEST_F(SqlSteps, AThreadExpiresTransactionsWhileNoQueryComes) {
  const auto threads = [] {
    std::set<std::string> all;
    for (const auto& each : std::filesystem::directory_iterator("/proc/self/task"))
      all.insert(each.path().string());
    return all;
  };
  const auto before = threads();
  go_on({{"select count(*) from t"}}, 0);
  EXPECT_FALSE(std::ranges::includes(before, threads()));
}

TEST(SqlSweeper, SweepsWhenDueAndStopsAtOnce) {
  std::atomic<int> sweeps = 0;
  {
    sql::Sweeper sweeper;
    sweeper.start([&] {
      const bool is_last = ++sweeps >= 3;
      sweeps.notify_all();
      return sql::Sweeper::Clock::now() + std::chrono::hours(is_last ? 24 : 0);
    });
    for (int seen = 0; seen < 3; seen = sweeps) sweeps.wait(seen);
  }
  EXPECT_EQ(sweeps.load(), 3);
}

TEST_F(SqlSteps, ParsedSchemasCountAgainstTheCache) {  // kBytesMax
  db.run({"create view wide as select '" + std::string(2'000'000, 'x') + "'"});
  // Each connection has that text twice: among its pages, and parsed. The pages alone would fit.
  for (int i = 0; i < 50; ++i) go_on({{"select 1"}}, 0, "n" + std::to_string(i));
  EXPECT_EQ(go_on({{"select 1"}}, 1, "n0"), "7 []");
  EXPECT_NE(go_on({{"select 1"}}, 1, "n30"), "7 []");
}

TEST_F(SqlSteps, AnyInstanceContinuesATransaction) {
  Database second(db.files.contents(), {}, &views), of_another_member(db.files.contents());
  go_on({{"delete from t"}}, 0);
  const Steps count = {{"select count(*) from t"}};
  EXPECT_EQ(go_on(of_another_member, count, 1, "mine"), "7 []");
  EXPECT_EQ(go_on(second, count, 1, "mine"), "[[[[['count(*)', nil]], [[0]], 0, 0], blob of 16]]");
}

TEST_F(SqlSteps, ACostlyTransactionIsForgottenWithItsView) {
  go_on(Steps(20, {"select sum(n) from t"}), 0);
  db.run({"update t set n = n + 1"});
  EXPECT_EQ(go_on({{"select sum(n) from t"}}, 20), "7 []");
}

TEST_F(SqlSteps, TransactionsDoNotParseTheSchemaAgain) {
  for (int i = 0; i < 300; ++i)
    db.run({"create table t" + std::to_string(i) + "(" + std::string(300, 'a') + ")"});
  const auto pages_read = [&](const std::string& name) {
    db.run({"update t set n = n + 100"});
    const uint64_t before = db.files.page_reads;
    EXPECT_EQ(go_on({{"delete from t where id = 1"}}, 0, name), "[[[[], [], 1, 0], blob of 8]]");
    return db.files.page_reads - before;
  };
  EXPECT_GT(pages_read("first"), 25u);
  for (const char* name : {"first", "second", "third"}) EXPECT_LE(pages_read(name), 4u) << name;
}

TEST_F(SqlSteps, ATransactionLeavesNothingInItsConnection) {
  const Steps look = {{"select count(*), changes(), total_changes(), last_insert_rowid(), 'a' like "
                       "'A', (select count(*) from sqlite_schema), (select * from "
                       "pragma_foreign_keys), (select * from pragma_defer_foreign_keys) from t"},
                      {"insert into t(n) values (1)"}};
  for (const uint32_t version : {1, 14}) {
    db.apply_version = version;
    const std::string fresh = go_on(look, 0);
    for (const char* sql :
         {"insert into t(n) values (40)", "/*raftcs_counts*/select 0", "pragma foreign_keys = off",
          "pragma defer_foreign_keys = on", "pragma case_sensitive_like = on", "create table u(a)",
          "pragma last_insert_rowid = '7,3'", "savepoint a; drop table t", "analyze",
          "insert or rollback into t(n) values (10)",
          "insert into t values (9223372036854775807, 1)"}) {
      go_on({{sql}}, 0);
      EXPECT_EQ(go_on(look, 0), fresh) << version << ": " << sql;
    }
  }
}

TEST_F(SqlSteps, AnUndoneSchemaChangeLeavesNoStatementBehind) {
  const std::string all = "select * from t";
  const std::string fresh = go_on({{all}}, 0);
  go_on({{"alter table t add column extra"}, {all}}, 0);
  EXPECT_EQ(go_on({{all}}, 0), fresh);

  const std::string asked = db.ask({all});
  EXPECT_NE(db.ask({"alter table t add column extra", all}).find("extra"), std::string::npos);
  EXPECT_EQ(db.ask({all}), asked) << "after a query";
}

TEST_F(SqlSteps, RowIdsAreReservedTemporarily) {  // kOwnedNs, kOwnersMax
  const std::string add = "insert into t(n) values (99)";
  const auto number = [&](int64_t seed) {
    const Answer answer = tried({{add, "", seed}});
    Unpacker in(answer.bytes);
    for (int i = 0; i < 3; ++i) in.next();
    for (int i = 0; i < 3; ++i) in.skip();
    return in.next().integer;
  };
  for (int i = 0; i < 1'000; ++i) EXPECT_EQ(number(i + 1), 4 + i);
  EXPECT_EQ(number(1'001), 4);  // the reservations are full, and all are dropped
  EXPECT_EQ(number(1'002), 5);
  db.time_ns += 10'000'000'001;
  EXPECT_EQ(number(1'003), 4);
  // A rollback frees the reserved ids at once.
  EXPECT_EQ(shown(db.query(packed("try", {{add}}, "mine", 0))), "[[[[], [], 1, 5], blob of 8]]");
  EXPECT_EQ(shown(db.query(packed("try", {}, "mine", 0))), "[]");
  EXPECT_EQ(number(1'004), 5);
}

TEST_F(SqlSteps, ATransactionHasAtMost65536Steps) {  // kStepsOfOneMax
  const Steps many(65'537, Step{"select"});
  EXPECT_EQ(shown(tried(many)), "4 ['there are more than 65536 steps']");
  EXPECT_EQ(shown(tried(Steps(65'536, Step{"select"}))).substr(0, 5), "1 [0,");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
