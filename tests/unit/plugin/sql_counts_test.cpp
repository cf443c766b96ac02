// sql_counts_test.cpp: the counts of behaviour version 12, and that other replies stay the same.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::Database;

constexpr char kAsk[] = "/*raftcs_counts*/select 0";
constexpr char kSchema[] =
    "create table p(id integer primary key); create table c(p references p on delete cascade);"
    "create trigger t after insert on p begin insert into c values (new.id); end";

TEST(SqlCounts, NeedVersion12AndARequest) {
  for (const uint32_t version : {10, 11, 12}) {
    Database db;
    db.apply_version = version;
    const auto added = [&](const char* text) { return std::string(version == 12 ? text : ""); };
    const std::string asked = "[[['0', nil]], [[0]], 0, 0], ";
    const std::string refused = "1 [1, 1555, 'UNIQUE constraint failed: p.id'";
    db.run({kSchema});
    EXPECT_EQ(db.run({kAsk, "insert into p values (0)"}),
              "[" + added("[[], [[2, 0]], 1, 0], ") + asked + "[[], [], 1, 0]]");
    EXPECT_EQ(db.run({"insert into p values (1)"}), "[[[], [], 1, 1]]");
    EXPECT_EQ(db.run({kAsk, "insert into p values (2), (0)"}),
              refused + added(", 0, nil, [1, 2]") + "]");
    EXPECT_EQ(db.run({kAsk, "insert or fail into p values (2), (0)"}),
              refused + ", 0, [1, 2]" + added(", [2, 2]") + "]");
    EXPECT_EQ(db.run({kAsk, "delete from p"}),
              "[" + added("[[], [[6, nil]], 0, 0], ") + asked + "[[], [], 3, 0]]");
  }
}

TEST(SqlCounts, OmitTheUndoneRunOfAReplace) {
  Database db;
  db.run({kSchema, "insert into p values (1)"});
  EXPECT_TRUE(db.run({kAsk, "replace into p values (1)"}).starts_with("[[[], [[2, 1]], 1, 0], "));
}

TEST(SqlCounts, OfAFailedCommitEndWithTheLastChanges) {
  for (const uint32_t version : {11, 12}) {
    Database db;
    db.apply_version = version;
    db.run({kSchema, "create table d(p references p deferrable initially deferred)"});
    const std::string refused = "1 [2, 787, 'FOREIGN KEY constraint failed'";
    EXPECT_EQ(db.run({kAsk, "insert into d values (9)"}),
              refused + (version == 12 ? ", 0, nil, [1, 1], 1]" : "]"));
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
