// sql_large_test.cpp: databases of hundreds of GiB, of which only the pages in use take memory.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::Database;
using sql_rig::enlarge;
using sql_rig::Hole;
using sql_rig::Statements;

Database::Contents with_tables() {
  Database small;
  small.run(
      {"create table t (k integer primary key, v)", "create index by_v on t (substr(v, 1, 9))"});
  return small.files.contents();
}

// An overflow page starts with the number of the next page. From kCleanedPagesMax on, its first
// byte can look like that of a b-tree page, whose free space is filled with zeros.
TEST(SqlLarge, LongValuesStayIntactAtHighPageNumbers) {
  for (const uint32_t first_byte : {1u, 2u, 5u, 10u, 13u}) {
    Database::Contents contents = with_tables();
    const Hole hole = enlarge(&contents, first_byte << 24);
    Database db(contents, hole);
    db.run({"insert into t values (1, repeat(char(15), 30000))"});
    Database restarted(db.files.contents(), hole);
    EXPECT_EQ(restarted.rows("select hex(v) = repeat('0F', 30000) from t"), "[[1]]") << first_byte;
  }
}

// The free space of a page in SQLite's cache can differ from that in the file.
TEST(SqlLarge, WarmAndRestartedReplicasAgreeAcrossThePageCleaningLimit) {
  Database::Contents contents = with_tables();
  const Hole hole = enlarge(&contents, (1u << 25) - 3 * 65'536 - 100);
  Database warm(contents, hole);
  for (int round = 0; round < 40; ++round) {
    Database cold(warm.files.contents(), hole);
    cold.index = warm.index;
    const Statements change{
        "with recursive c(i) as (select 1 union all select i + 1 from c where i < 200) "
        "insert or replace into t select abs(random()) % 20000, randomblob(abs(random()) % 200) "
        "from c"};
    ASSERT_EQ(warm.run(change), cold.run(change));
    ASSERT_TRUE(warm.files.contents() == cold.files.contents()) << round;
  }
  EXPECT_GT(warm.files.contents().at("main.db").size(), 150u * 4096);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
