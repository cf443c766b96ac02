// watches_test.cpp: live queries through raftcs_call.h and raftcs_watch.h.
#include <raftcs_watch.h>

#include "on_a_node.hpp"

namespace rig::calls {

constexpr int64_t kPatienceMs = 60'000;

// The next result, or the status of the error, which is negative.
int64_t next_of(const Call& call, int64_t timeout_ms = kPatienceMs) {
  const raftcs_status_t status = raftcs_call_next(call.get(), timeout_ms);
  return status == RAFTCS_OK ? raftcs_get_int(result(call), nullptr) : status;
}

TEST(WatchInHarness, GivesEachDifferentResultAndContinuesAfterErrors) {
  Service service({"t: int -> int"}, {"query get(key: int) -> int"});
  const auto store = [&](int64_t number) {
    service.command([&](Txn txn) { raftcs_set_int(row(txn, "t", 1), nullptr, number); });
    service.body = [](Txn txn) {
      const int64_t n =
          raftcs_get_int(row(txn, "t", raftcs_get_int(raftcs_arguments(txn), "key")), nullptr);
      n == 0 ? raftcs_refuse(txn, 3, "zero") : raftcs_set_int(raftcs_result(txn), nullptr, n);
    };
  };
  const Call call = service.prepare("get");
  raftcs_set_int(arguments(call), "key", 1);
  ASSERT_EQ(raftcs_call_watch(call.get(), nullptr), RAFTCS_OK);
  raftcs_set_int(arguments(call), "key", 2);
  store(0);
  EXPECT_EQ(next_of(call), RAFTCS_ERR_APPLY_REJECTED);
  store(5);
  EXPECT_EQ(next_of(call), 5);
  store(5);
  EXPECT_EQ(next_of(call), RAFTCS_ERR_TIMED_OUT);
  raftcs_call_watch(call.get(), nullptr);
  EXPECT_EQ(next_of(call), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_EQ(raftcs_call_submit_next(call.get(), 1, -1, nullptr), RAFTCS_ERR_UNSUPPORTED);
  raftcs_call_reset(call.get());
  EXPECT_EQ(next_of(call), RAFTCS_ERR_CANCELLED);
}

TEST(WatchInHarness, AStepSaysWhyThereIsNoWatch) {
  Service service({}, {"query get(key: int)"});
  const Call query = service.prepare("get"), command = service.prepare("write");
  EXPECT_EQ(next_of(query), RAFTCS_ERR_BAD_STATE);
  raftcs_call_watch(query.get(), nullptr);
  EXPECT_EQ(next_of(query, 0), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(next_of(query), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(text(query), "get.key is not set");
  EXPECT_EQ(raftcs_call_watch(command.get(), nullptr), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(next_of(command), RAFTCS_ERR_INVALID_ARGUMENT);
  const Call push = own(raftcs_call_from_push("p()", "\x91\xa1p", 3));
  EXPECT_EQ(raftcs_call_watch(push.get(), nullptr), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(next_of(push), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(raftcs_call_watch(nullptr, nullptr), RAFTCS_ERR_NO_MEMORY);
}

// The parameter says whether the watcher is the node's local client.
class Watching : public OnANode, public testing::WithParamInterface<bool> {
 protected:
  using Event = std::unique_ptr<raftcs_event_t, decltype(&raftcs_event_destroy)>;
  static constexpr uint64_t kTag = 9;
  static constexpr std::string_view kTotal = "\x91\xa5total";

  void SetUp() override {
    OnANode::SetUp();
    ASSERT_EQ(raftcs_queue_create(nullptr, &queue_), RAFTCS_OK);
    ASSERT_EQ(GetParam() ? raftcs_server_client(server_, nullptr, queue_, 0, &watcher_, nullptr)
                         : raftcs_client_create(config_, queue_, 0, &watcher_, nullptr),
              RAFTCS_OK);
    raftcs_client_open(watcher_);
    ASSERT_EQ(raftcs_client_watch(watcher_, "rig", kTotal.data(), kTotal.size(), nullptr, &watch_),
              RAFTCS_OK);
    ASSERT_EQ(wait(), 0);
  }
  void TearDown() override {
    raftcs_disconnect(watcher_);
    raftcs_queue_destroy(queue_);
    OnANode::TearDown();
  }

  // A total below 128, or the status of the error.
  static int total_in(const Event& event) {
    const void* data = nullptr;
    size_t len = 0;
    if (const raftcs_status_t status = raftcs_event_status(event.get())) return status;
    raftcs_event_data(event.get(), &data, &len);
    return len == 1 ? int{*static_cast<const uint8_t*>(data)} : RAFTCS_ERR_MALFORMED;
  }
  int wait(int64_t timeout_ms = kPatienceMs) {
    raftcs_event_t* event = nullptr;
    const raftcs_status_t status =
        raftcs_client_watch_next_wait(watcher_, watch_, timeout_ms, &event);
    return status == RAFTCS_OK ? total_in({event, raftcs_event_destroy}) : status;
  }
  raftcs_status_t post(uint64_t* out_op_id = nullptr) {
    return raftcs_client_watch_next(watcher_, watch_, kTag, kPatienceMs, out_op_id);
  }
  Event take() {
    for (;;) {
      raftcs_event_t* taken = nullptr;
      raftcs_queue_next(queue_, kPatienceMs, &taken);
      Event event(taken, raftcs_event_destroy);
      if (!event || raftcs_event_tag(taken) == kTag) return event;
    }
  }
  // Runs `action` on another thread, once a step is in flight.
  std::thread during_step(const std::function<void()>& action) {
    return std::thread([this, action] {
      raftcs_client_info_t info{};
      info.struct_size = sizeof info;
      while (raftcs_client_info(watcher_, &info) == RAFTCS_OK && info.outstanding == 0)
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      action();
    });
  }
  void administer(const char* verb, const char* json) {
    raftcs_event_t* event = nullptr;
    ASSERT_EQ(raftcs_server_admin_wait(server_, verb, json, &event), RAFTCS_OK);
    EXPECT_EQ(raftcs_event_status(event), RAFTCS_OK);
    raftcs_event_destroy(event);
  }

  raftcs_queue_t* queue_ = nullptr;
  raftcs_client_t* watcher_ = nullptr;
  uint64_t watch_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Clients, Watching, testing::Bool());

TEST_P(Watching, AWrongStepDoesNotDisturbTheOneInFlight) {
  ASSERT_EQ(post(), RAFTCS_OK);
  EXPECT_EQ(post(), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(wait(), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(wait(0), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(raftcs_client_watch_next(watcher_, watch_ + 1, kTag, -1, nullptr),
            RAFTCS_ERR_CANCELLED);
  invoke(adding(2));
  EXPECT_EQ(total_in(take()), 2);
}

TEST_P(Watching, NeitherATimeoutNorCancellingLosesAResult) {
  EXPECT_EQ(wait(20), RAFTCS_ERR_TIMED_OUT);
  const Call one = adding(1);
  for (int total = 1; total <= 20; ++total) {
    uint64_t op_id = 0;
    ASSERT_EQ(post(&op_id), RAFTCS_OK);
    const bool is_race = total % 2 == 0;
    if (is_race) invoke(one);
    raftcs_client_cancel(watcher_, op_id);
    const int given = total_in(take());
    if (!is_race) invoke(one);
    ASSERT_EQ(given == RAFTCS_ERR_CANCELLED ? wait() : given, total);
  }
}

TEST_P(Watching, AnotherThreadEndsIt) {
  std::thread other = during_step([&] { raftcs_client_unwatch(watcher_, watch_); });
  EXPECT_EQ(wait(), RAFTCS_ERR_CANCELLED);
  other.join();
  EXPECT_EQ(post(), RAFTCS_ERR_CANCELLED);
  EXPECT_EQ(raftcs_client_unwatch(watcher_, watch_), RAFTCS_OK);
}

TEST_P(Watching, ClosingTheClientEndsAStep) {
  std::thread other = during_step([&] { raftcs_client_close(watcher_, 0); });
  EXPECT_EQ(wait(), RAFTCS_ERR_CLOSED);
  other.join();
  EXPECT_EQ(post(), RAFTCS_ERR_CLOSED);
  EXPECT_EQ(raftcs_client_unwatch(watcher_, watch_), RAFTCS_OK);
}

TEST_P(Watching, ItContinuesWhenADroppedServiceReturns) {
  ASSERT_EQ(post(), RAFTCS_OK);
  administer("service_drop", R"({"name": "rig"})");
  EXPECT_EQ(total_in(take()), RAFTCS_ERR_NOT_FOUND);
  administer("service_create", R"({"name": "rig", "type": "org.test.rig"})");
  EXPECT_EQ(wait(), 0);
}

TEST_P(Watching, APreparedCallTakesBothKindsOfStep) {
  Call total = own(raftcs_call_prepare(watcher_, "rig", "total"));
  raftcs_call_watch(total.get(), nullptr);
  EXPECT_EQ(next_of(total), 0);
  ASSERT_EQ(raftcs_call_submit_next(total.get(), kTag, -1, nullptr), RAFTCS_OK);
  EXPECT_EQ(next_of(total), RAFTCS_ERR_BAD_STATE);
  const Call three = adding(3);
  invoke(three);
  EXPECT_EQ(raftcs_call_complete(total.get(), take().get()), RAFTCS_OK);
  EXPECT_EQ(raftcs_get_int(result(total), nullptr), 3);
  EXPECT_GE(raftcs_call_index(total.get()), raftcs_call_index(three.get()));

  std::thread other = during_step([&] { raftcs_call_unwatch(total.get()); });
  EXPECT_EQ(next_of(total), RAFTCS_ERR_CANCELLED);
  other.join();

  raftcs_call_watch(total.get(), nullptr);
  EXPECT_EQ(next_of(total), 3);
  ASSERT_EQ(raftcs_call_submit_next(total.get(), kTag, -1, nullptr), RAFTCS_OK);
  total.reset();
  EXPECT_EQ(total_in(take()), RAFTCS_ERR_CANCELLED);
}

TEST_F(OnANode, AWatchedCallNeedsNoQueueAndOutlivesItsClient) {
  const Call total = own(raftcs_call_prepare(client_, "rig", "total"));
  const raftcs_call_options_t keyed = options_with("key");
  EXPECT_EQ(raftcs_call_watch(total.get(), &keyed), RAFTCS_ERR_INVALID_ARGUMENT);
  raftcs_call_watch(total.get(), nullptr);
  EXPECT_EQ(raftcs_call_submit_next(total.get(), 1, -1, nullptr), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(next_of(total), 0);
  raftcs_disconnect(std::exchange(client_, nullptr));
  EXPECT_EQ(next_of(total), RAFTCS_ERR_CLOSED);
}

}  // namespace rig::calls
