// tasks_test.cpp: raftcs_task, raftcs_schedule and raftcs_capabilities.
#include "rig.hpp"

namespace rig {
namespace {

class Tasks : public testing::Test {
 protected:
  static Value parcel_for(Txn txn, const char* city) {
    Value task = raftcs_task(txn, "ship");
    raftcs_set_str(task, "to.city", city);
    return task;
  }
  static void schedule_soon(Txn txn, Value task, const char* name = nullptr) {
    raftcs_schedule(txn, task, name, RAFTCS_TIMER_AFTER, 10);
  }
  // The arguments of the tasks that run.
  std::string shipped_within(int64_t ms) {
    shipped_.clear();
    service_.body = [this](Txn txn) {
      shipped_ += raftcs_get_str(raftcs_arguments(txn), "to.city");
      shipped_ += ":" + std::to_string(raftcs_get_int(raftcs_arguments(txn), "count")) + " ";
    };
    EXPECT_EQ(raftcs_harness_advance(service_.harness(), ms, nullptr), RAFTCS_OK);
    return shipped_;
  }

  Service service_{{"rows: str -> int"}, {"task ship(to: {city: str}, count: uint8 = 1)"}};
  std::string shipped_;
};

TEST_F(Tasks, CopyTheirArgumentsAndRunOnce) {
  const auto schedule_two = [](Txn txn) {
    Value task = parcel_for(txn, "Oslo");
    schedule_soon(txn, task);
    raftcs_set_int(task, "count", 2);
    raftcs_schedule(txn, task, nullptr, RAFTCS_TIMER_AT, 5020);
    raftcs_release(task);
  };
  ASSERT_EQ(raftcs_harness_set_time(service_.harness(), 5000, nullptr), RAFTCS_OK);
  ASSERT_EQ(service_.command(schedule_two), "");
  EXPECT_EQ(shipped_within(9), "");
  EXPECT_EQ(shipped_within(10), "Oslo:1 ");
  EXPECT_EQ(shipped_within(1), "Oslo:2 ");
  EXPECT_EQ(shipped_within(100'000), "");
}

TEST_F(Tasks, AreReplacedAndCancelledByName) {
  const auto schedule_three = [](Txn txn) {
    schedule_soon(txn, parcel_for(txn, "Oslo"), "a");
    schedule_soon(txn, parcel_for(txn, "Rome"), "a");
    schedule_soon(txn, parcel_for(txn, "Lima"), "b");
    raftcs_cancel_timer(txn, "b");
  };
  ASSERT_EQ(service_.command(schedule_three), "");
  EXPECT_EQ(shipped_within(10), "Rome:1 ");
}

TEST_F(Tasks, AMistakeFailsTheCallAndSchedulesNothing) {
  const auto error_of = [this](Value (*make)(Txn)) {
    return service_.command([make](Txn txn) {
      schedule_soon(txn, parcel_for(txn, "Oslo"));
      schedule_soon(txn, make(txn));
    });
  };
  EXPECT_TRUE(has(error_of([](Txn txn) { return raftcs_task(txn, "write"); }), "no task 'write'"));
  EXPECT_TRUE(has(error_of([](Txn txn) { return raftcs_task(txn, nullptr); }), "no task"));
  EXPECT_TRUE(has(error_of([](Txn txn) { return raftcs_task(txn, "ship"); }), "ship.to"));
  EXPECT_TRUE(has(error_of([](Txn txn) { return raftcs_arguments(txn); }), "raftcs_task"));
  EXPECT_NE(error_of([](Txn) -> Value { return nullptr; }), "");
  const auto too_many = [](Txn txn) {
    Value task = parcel_for(txn, "Rome");
    raftcs_set_int(task, "count", 256);
    return task;
  };
  EXPECT_TRUE(has(error_of(too_many), "ship.count"));
  EXPECT_EQ(shipped_within(10), "");
}

TEST_F(Tasks, AreNotForQueriesOrClients) {
  const auto schedule_one = [](Txn txn) { schedule_soon(txn, parcel_for(txn, "Oslo")); };
  EXPECT_TRUE(has(service_.query(schedule_one), "query"));
  EXPECT_NE(raftcs_call_status(service_.prepare("ship").get()), RAFTCS_OK);
}

TEST(Session, CannotBeReadByUsersWhoShareIt) {
  Service service({"rows: str -> int"});
  uint64_t seen = 0, is_relied_on = 0;
  const auto read = [&](Txn txn) {
    seen = raftcs_session(txn);
    is_relied_on = txn->relies_on_session;
  };
  ASSERT_EQ(raftcs_harness_use_session(service.harness(), 4, "gateway", nullptr), RAFTCS_OK);
  EXPECT_EQ(service.command(read), "");
  EXPECT_EQ(seen, 4u);
  EXPECT_EQ(is_relied_on, 1u);
  ASSERT_EQ(raftcs_harness_use_user(service.harness(), "bob", nullptr), RAFTCS_OK);
  EXPECT_EQ(service.command([](Txn) {}), "");
  EXPECT_TRUE(has(service.command(read), "share it"));
  EXPECT_TRUE(has(service.query(read), "share it"));
  EXPECT_EQ(seen, 0u);
}

TEST(Capabilities, AreAMapInTheStartHook) {
  Service service({"rows: str -> int"}, {"session_start"});
  std::string seen;
  // The hook runs this, and then the command does.
  const auto list = [&seen](Txn txn) {
    Value entry = raftcs_scan(raftcs_capabilities(txn));
    while (raftcs_next(entry) != 0) {
      seen.append(raftcs_get_str(raftcs_key(entry), nullptr)) += '=';
      seen.append(raftcs_get_str(entry, nullptr)) += ' ';
    }
    seen += raftcs_value_status(entry) == RAFTCS_OK ? "ok; " : "failed; ";
  };
  ASSERT_EQ(raftcs_harness_use_capabilities(service.harness(), "zone=eu,gpu=a100", nullptr),
            RAFTCS_OK);
  EXPECT_TRUE(has(service.command(list), "only the method session_start"));
  EXPECT_EQ(seen, "gpu=a100 zone=eu ok; failed; ");
  seen.clear();
  ASSERT_EQ(raftcs_harness_use_session(service.harness(), 2, "", nullptr), RAFTCS_OK);
  service.command(list);
  EXPECT_EQ(seen, "ok; failed; ");
}

}  // namespace
}  // namespace rig
