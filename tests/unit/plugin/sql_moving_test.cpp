// sql_moving_test.cpp: the sql plugin with two versions of SQLite, where a service switches to the
// second at a log entry. The files must be the same as with one version, even if the second really
// differs (RAFTCS_SQLITE_TESTED_NEXT): 3.40 and 3.53 write the same bytes for these statements.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // the plugin is not built then
namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::command;
using sql_rig::Database;
using sql_rig::Machine;
using sql_rig::shown;

const std::string kMoving = std::string(RAFTCS_BINARY_DIR) + "/plugins-moving/sql_moving.so";

TEST(SqlMoving, SwitchingTheSqliteVersionKeepsTheFilesIdentical) {  // kNextFrom
  Database plain;
  Machine moving(kMoving);
  const auto run = [&](const std::string& statement) {
    const std::string one = command("run", {statement});
    EXPECT_EQ(shown(plain.apply(one)), shown(moving.apply(one))) << statement;
    EXPECT_TRUE(plain.files.contents() == moving.files.contents()) << statement;
  };
  for (const uint32_t version : {1, 2, 4, 6, 8, 10, 12, 14, 15}) {
    moving.apply_version = version;
    plain.apply_version = std::min(version, 14u);
    const std::string name = "t" + std::to_string(version);
    run("create table " + name + "(id integer primary key, a text)");
    run("create virtual table f" + name + " using fts5(x)");
    run("insert into " + name + "(a) values ('one'), ('two'), (random())");
    run("insert into f" + name + " select a from " + name);
    run("update t1 set a = a || id where id = 2");
    run("select * from t1, f" + name);
    EXPECT_EQ(shown(plain.query(command("run", {"select * from t1"}))),
              shown(moving.query(command("run", {"select * from t1"}))));
  }
}

// This happens when a member restarts, or answers a query on an earlier state.
TEST(SqlMoving, ARestartedInstanceUsesTheCurrentBehaviourVersion) {
  Machine moving(kMoving);
  moving.apply_version = 15;
  moving.apply(command("run", {"create table t(a)", "insert into t values (5)"}));
  Machine fresh(kMoving, moving.files.contents());
  const std::string all = command("run", {"select a from t"});
  for (const uint32_t version : {15, 14, 15}) {
    fresh.apply_version = version;
    EXPECT_EQ(shown(fresh.query(all)), "[[[['a', nil]], [[5]], 0, 0]]");
  }
  fresh.files.broken = true;
  fresh.apply_version = 4;
  EXPECT_LT(fresh.query(all).app_code, 0);
  fresh.files.broken = false;
  EXPECT_EQ(shown(fresh.query(all)), "[[[['a', nil]], [[5]], 0, 0]]");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
#endif
