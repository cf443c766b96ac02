// sql_version_10_test.cpp: what behaviour version 10 changes, and that older logs replay as before.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::Database;

constexpr char kFamily[] =
    "create table p(id integer primary key, v); create table c(p references p on delete cascade);"
    "insert into p values (1, 0), (2, 0); insert into c values (1), (2)";

TEST(SqlVersion10, EarlierVersionsKeepTheirResults) {
  for (const uint32_t version : {8, 9, 10}) {
    Database db;
    db.apply_version = version;
    const bool is_new = version == 10;
    db.run({kFamily, "replace into p values (1, 1)"});
    EXPECT_EQ(db.rows("select count(*) from c"), is_new ? "[[2]]" : "[[1]]");
    db.run({"; \v\xef\xbb\xbf-- a comment\ndrop table p"});
    EXPECT_EQ(db.rows("select count(*) from c"), is_new ? "[[2]]" : "[[0]]");
    EXPECT_EQ(db.rows("select django_format_dtdelta('*', 3600000000, 2)"),
              is_new ? "[[7200000000]]" : "[['0:59:59.999998']]");
  }
}

// SQLite compiles the trigger's DELETE differently while a REPLACE is watched.
TEST(SqlVersion10, AReplacedParentLeavesTheSamePagesOnARestartedMember) {
  Database warm;
  warm.run({kFamily, "create table big(v)", "create virtual table f using fts5(v)",
            "create trigger t after insert on p begin delete from big; insert into f values (1); "
            "end"});
  for (const char* setting : {"select 1", "pragma foreign_keys = on", "select 1"})
    for (const char* id : {"1", "3", "3", "null"}) {
      warm.run({"insert into big select zeroblob(900) from pragma_function_list"});
      Database cold(warm.files.contents());
      cold.index = warm.index;
      const sql_rig::Statements all = {setting,
                                       "replace into p values (" + std::string(id) + ", random())"};
      EXPECT_EQ(cold.run(all), warm.run(all));
      EXPECT_TRUE(cold.files.contents() == warm.files.contents()) << setting << ", " << id;
    }
  EXPECT_EQ(warm.rows("select count(*) from f"), "[[12]]");
}

TEST(SqlVersion10, ARefusedReplaceLeavesNothingBehind) {
  Database db;
  db.run({kFamily,
          "create trigger t before insert on p when new.v begin "
          "select raise(rollback, 'no'); end"});
  EXPECT_EQ(db.run({"replace into p values (1, 0), (2, 1)"}), "1 [0, 1811, 'no', 1]");
  db.run({"delete from p where id = 2"});
  EXPECT_EQ(db.rows("select * from c"), "[[1]]");
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
