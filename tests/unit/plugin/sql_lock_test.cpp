// sql_lock_test.cpp: the lock of BEGIN IMMEDIATE: its holder, its lease and its queue.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql::Packer;
using sql_rig::Database;
using sql_rig::shown;

constexpr int64_t kMs = 1'000'000;

std::string name_of(int number) { return std::string(12, 'n') + std::to_string(1'000 + number); }

class Locked : public Database {
 public:
  using Database::Database;
  std::string ask(int who, int64_t wait_ms = 5'000, int64_t hold_ms = 1'000) {
    Packer out = message("lock", who, 4);
    out.integer(wait_ms);
    out.integer(hold_ms);
    return shown(apply(out.str()));
  }
  std::string look(int who) { return shown(query(message("lock", who, 2).str())); }
  std::string give_up(int who) { return shown(apply(message("unlock", who, 2).str())); }
  std::string commit(int who, const std::string& statement) {
    Packer out;
    out.array(3);
    out.text("commit");
    out.array(1);
    out.array(1);
    out.text(statement);
    out.blob(name_of(who));
    return shown(apply(out.str()));
  }

 private:
  static Packer message(const char* what, int who, size_t fields) {
    Packer out;
    out.array(fields);
    out.text(what);
    out.blob(name_of(who));
    return out;
  }
};

TEST(SqlLock, IsGrantedInRequestOrder) {
  Locked db;
  EXPECT_EQ(db.ask(1), "[1, 1000]");
  db.time_ns += 400 * kMs;
  EXPECT_EQ(db.ask(2), "[0, 600]");
  EXPECT_EQ(db.ask(3, 5'000, 70), "[0, 600]");
  EXPECT_EQ(db.ask(1), "[1, 600]");  // asking again does not extend the lease
  EXPECT_EQ(db.look(2), "[0, 600]");
  EXPECT_EQ(db.give_up(1), "[]");
  EXPECT_EQ(db.look(2), "[1, 1000]");
  EXPECT_EQ(db.look(1), "[0, 1000]");
  EXPECT_EQ(db.give_up(2), "[]");
  EXPECT_EQ(db.look(3), "[1, 70]");
  EXPECT_EQ(db.give_up(7), "[]");  // neither holds nor waits
  EXPECT_EQ(db.give_up(3), "[]");
  EXPECT_EQ(db.look(3), "[0, 0]");
  EXPECT_EQ(db.files.contents()["lock"], "");
}

TEST(SqlLock, PassesToTheNextWaiterWhenTheLeaseExpires) {
  Locked db;
  db.ask(1);
  db.ask(2, 1'500);
  db.ask(3, 10'000);
  db.time_ns += 999 * kMs;
  EXPECT_EQ(db.ask(3), "[0, 1]");
  db.time_ns += 1 * kMs;
  EXPECT_EQ(db.look(2), "[0, 0]");    // time passes with commands only
  EXPECT_EQ(db.ask(3), "[0, 1000]");  // the lock has passed to 2
  EXPECT_EQ(db.look(2), "[1, 1000]");
  EXPECT_EQ(db.ask(1), "[0, 1000]");  // 1 queues after 3
  db.time_ns += 1'000 * kMs;
  EXPECT_EQ(db.ask(2), "[0, 1000]");
  EXPECT_EQ(db.look(3), "[1, 1000]");
}

TEST(SqlLock, SkipsWaitersThatHaveTimedOut) {
  Locked db;
  db.ask(1);
  db.ask(2, 300);
  EXPECT_EQ(db.ask(4, 0), "[0, 1000]");
  db.ask(3, 5'000);
  db.time_ns += 500 * kMs;
  db.give_up(1);
  EXPECT_EQ(db.look(3), "[1, 1000]");
  EXPECT_EQ(db.ask(2), "[0, 1000]");
  db.give_up(2);  // leaves the queue
  db.give_up(3);
  EXPECT_EQ(db.ask(4, 0), "[1, 1000]");  // a free lock needs no wait
}

TEST(SqlLock, IsReleasedByACommitWhetherItSucceedsOrFails) {
  Locked db;
  db.run({"create table t(a not null)"});
  db.ask(1);
  EXPECT_EQ(db.commit(2, "insert into t values (1)"), "[1, 1]");  // writers are not blocked
  EXPECT_EQ(db.look(1), "[1, 1000]");
  EXPECT_EQ(db.commit(1, "insert into t values (null)").substr(0, 9), "1 [0, 129");
  EXPECT_EQ(db.look(1), "[0, 0]");
  db.ask(1);
  EXPECT_EQ(db.commit(1, "insert into t values (2)"), "[1, 2]");
  EXPECT_EQ(db.look(1), "[0, 0]");
}

TEST(SqlLock, LeaseWaitAndQueueLengthAreLimited) {  // kPlacesMax, kWaitMsMax, kHoldMsMax
  Locked db;
  EXPECT_EQ(db.ask(0, 1, INT64_MAX), "[1, 60000]");
  for (int n = 1; n < 1'000; ++n) ASSERT_EQ(db.ask(n, INT64_MAX), "[0, 60000]");
  EXPECT_EQ(db.ask(1'000), "1 [0, 5, 'database is locked: 1000 programs wait for it']");
  EXPECT_EQ(db.ask(999), "[0, 60000]");
  db.time_ns += 600'001 * kMs;
  EXPECT_EQ(db.ask(1'000), "[1, 1000]");  // the waiters have expired too
  for (const auto& [wait, hold] : {std::pair(-1, 1), std::pair(1, -1)})
    EXPECT_EQ(db.ask(1, wait, hold).substr(0, 3), "4 [");
}

// A logged command that an earlier plugin refused must be refused again on replay.
TEST(SqlLock, IsNotKnownInVersion1) {
  Locked db;
  db.apply_version = 1;
  EXPECT_EQ(db.ask(1), "4 ['there is no such command']");
  EXPECT_EQ(db.give_up(1), "4 ['there is no such command']");
  EXPECT_EQ(db.look(1), "4 ['there is no such query']");
  db.run({"create table t(a)"});
  db.commit(1, "insert into t values (1)");
  EXPECT_EQ(db.files.contents().count("lock"), 0u);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
