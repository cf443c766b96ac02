// changes_test.cpp: the change events of an embedded node, in C and through the C++ wrapper.
//
// python/test_table_changes.py has the cases with several nodes and changing services.
#include <raftcs_table_watch.hpp>

#include "on_a_node.hpp"

namespace rig::changes {

using Event = std::unique_ptr<raftcs_event_t, decltype(&raftcs_event_destroy)>;
using Numbers = std::vector<int64_t>;

constexpr int64_t kPatienceMs = 60'000;
constexpr uint64_t kTag = 7;

class Changes : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(raftcs_test_cluster_create(1, &cluster_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_config_create(&config_), RAFTCS_OK);
    raftcs_test_cluster_configure(cluster_, 0, config_);
    raftcs_config_set(config_, "client.request.timeout_ms", "60000", nullptr);
    ASSERT_EQ(raftcs_queue_create(nullptr, &queue_), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_create(config_, queue_, 0, &server_, nullptr), RAFTCS_OK);
  }
  void TearDown() override {
    raftcs_disconnect(client_);
    raftcs_server_destroy(server_);
    raftcs_queue_destroy(queue_);
    raftcs_config_destroy(config_);
    raftcs_test_cluster_destroy(cluster_);
  }

  // The command stores the schema, so that no later event has to report that.
  void start() {
    ASSERT_EQ(raftcs_server_register_sm(server_, service_.type(), nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_start(server_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_connect(nullptr, config_, &client_, nullptr), RAFTCS_OK);
    write([](Txn) {});
  }
  void watch(const char* const* tables = nullptr) {
    ASSERT_EQ(raftcs_server_watch_tables(server_, "rig", tables, kTag), RAFTCS_OK);
    const Event first = next();
    EXPECT_EQ(raftcs_event_app_code(first.get()), 1);
    EXPECT_EQ(raftcs_value_status(raftcs_event_keys(first.get(), "numbers")), RAFTCS_ERR_BAD_STATE);
  }
  uint64_t write(std::function<void(Txn)> code) {
    service_.body = std::move(code);
    const Call call = own(raftcs_call_prepare(client_, "rig", "write"));
    EXPECT_EQ(calls::invoke(call), RAFTCS_OK) << calls::text(call);
    return raftcs_call_index(call.get());
  }
  uint64_t put(int64_t number) {
    return write([number](Txn txn) { raftcs_set_int(row(txn, "numbers", number), nullptr, 1); });
  }
  // The event of an iteration follows its replies, and precedes those of the next one.
  void await_iteration() {
    write([](Txn) {});
  }

  Event next(int32_t kind = RAFTCS_EVENT_TABLES_CHANGED, int64_t timeout_ms = kPatienceMs) {
    for (raftcs_event_t* taken = nullptr;;) {
      EXPECT_EQ(raftcs_queue_next(queue_, timeout_ms, &taken), RAFTCS_OK);
      Event event(taken, raftcs_event_destroy);
      if (taken == nullptr || raftcs_event_kind(taken) == kind) return event;
    }
  }
  static Numbers numbers_of(const Event& event) {
    Value list = raftcs_event_keys(event.get(), "numbers");
    Numbers numbers;
    for (Value key = raftcs_scan(list); raftcs_next(key) != 0;)
      numbers.push_back(raftcs_get_int(key, nullptr));
    EXPECT_EQ(raftcs_value_status(list), RAFTCS_OK);
    return numbers;
  }

  Service service_{{"numbers: int -> int", "pairs: (str, uint64) -> int", "blobs: bytes -> int"}};
  raftcs_test_cluster_t* cluster_ = nullptr;
  raftcs_config_t* config_ = nullptr;
  raftcs_queue_t* queue_ = nullptr;
  raftcs_server_t* server_ = nullptr;
  raftcs_client_t* client_ = nullptr;
};

inline void put_pair(Txn txn) {
  raftcs_set_int(raftcs_at_uint(row(txn, "pairs", "ann"), UINT64_MAX), nullptr, 1);
}

TEST_F(Changes, KeysAreTypedValuesThatOutliveTheServer) {
  start();
  put(5);
  const char* const tables[] = {"numbers", "pairs", "later", nullptr};
  watch(tables);
  const uint64_t index = write([](Txn txn) {
    raftcs_erase(row(txn, "numbers", 5));
    raftcs_set_int(row(txn, "numbers", -3), nullptr, 1);
    put_pair(txn);
  });
  const Event event = next();
  raftcs_disconnect(std::exchange(client_, nullptr));
  raftcs_server_destroy(std::exchange(server_, nullptr));

  EXPECT_EQ(raftcs_event_tag(event.get()), kTag);
  EXPECT_EQ(raftcs_event_app_code(event.get()), 0);
  EXPECT_GE(raftcs_event_index(event.get()), index);
  EXPECT_EQ(raftcs_value_status(raftcs_event_keys(event.get(), "blobs")),
            RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(numbers_of(event), (Numbers{-3, 5}));
  Value later = raftcs_event_keys(event.get(), "later");
  EXPECT_EQ(raftcs_count(later, nullptr), 0U);
  EXPECT_EQ(raftcs_value_status(later), RAFTCS_OK);
  Value pairs = raftcs_event_keys(event.get(), "pairs"), pair = raftcs_at_int(pairs, 0);
  EXPECT_EQ(raftcs_event_keys(event.get(), "pairs"), pairs);
  EXPECT_STREQ(raftcs_get_str(pair, "0"), "ann");
  EXPECT_EQ(raftcs_get_uint(raftcs_copy(pair), "1"), UINT64_MAX);
  EXPECT_EQ(raftcs_set_str(pair, "0", "bob"), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(raftcs_event_keys(event.get(), nullptr), nullptr);
  EXPECT_EQ(raftcs_event_keys(next(RAFTCS_EVENT_CLOSED).get(), "numbers"), nullptr);
}

TEST_F(Changes, AnUnreadWatchMergesAndThenOverflows) {
  start();
  watch();
  const auto put_blobs = [this](int count) {
    return write([count](Txn txn) {
      for (int i = 0; i < count; ++i) {
        const std::string key = std::to_string(i) + std::string(1000, 'x');
        Value blobs = raftcs_table(txn, "blobs");
        raftcs_set_int(raftcs_at_bytes(blobs, key.data(), key.size()), nullptr, count);
      }
    });
  };
  for (const int64_t number : {1, 4, 3, 4}) put(number);
  put_blobs(600);
  EXPECT_EQ(numbers_of(next()), Numbers{1});
  const Event merged = next();
  EXPECT_EQ(numbers_of(merged), (Numbers{3, 4}));
  Value blobs = raftcs_event_keys(merged.get(), "blobs");
  EXPECT_EQ(raftcs_count(blobs, nullptr), 600U);
  size_t size = 0;
  EXPECT_EQ(
      std::string_view(
          static_cast<const char*>(raftcs_get_bytes(raftcs_at_int(blobs, 599), nullptr, &size)), 3),
      "9xx");
  EXPECT_EQ(size, 1001U);

  put(5);
  put_blobs(601);
  put_blobs(602);
  const uint64_t last = put(6);
  EXPECT_EQ(numbers_of(next()), Numbers{5});
  const Event overflow = next();
  EXPECT_EQ(raftcs_event_app_code(overflow.get()), 1);
  EXPECT_GE(raftcs_event_index(overflow.get()), last);
  put(7);
  EXPECT_EQ(numbers_of(next()), Numbers{7});
}

TEST_F(Changes, NoEventFollowsTheEndOfAWatchOrOfTheServer) {
  ASSERT_EQ(raftcs_server_watch_tables(server_, "rig", nullptr, kTag), RAFTCS_OK);
  EXPECT_EQ(raftcs_server_watch_tables(server_, "other", nullptr, kTag), RAFTCS_ERR_ALREADY_EXISTS);
  start();
  EXPECT_EQ(raftcs_event_app_code(next().get()), 1);
  put(1);
  put(2);
  await_iteration();
  ASSERT_GT(raftcs_queue_length(queue_), 0U);
  EXPECT_EQ(raftcs_server_unwatch_tables(server_, kTag), RAFTCS_OK);
  EXPECT_EQ(raftcs_server_unwatch_tables(server_, kTag), RAFTCS_ERR_NOT_FOUND);
  put(3);
  await_iteration();
  EXPECT_EQ(next(RAFTCS_EVENT_TABLES_CHANGED, 0), nullptr);

  watch();
  put(4);
  put(5);
  raftcs_disconnect(std::exchange(client_, nullptr));
  ASSERT_EQ(raftcs_server_stop(server_), RAFTCS_OK);
  EXPECT_EQ(raftcs_server_watch_tables(server_, "rig", nullptr, 8), RAFTCS_ERR_CLOSED);
  raftcs_server_destroy(std::exchange(server_, nullptr));
  EXPECT_EQ(numbers_of(next()), Numbers{4});
  EXPECT_NE(next(RAFTCS_EVENT_CLOSED), nullptr);
  EXPECT_EQ(raftcs_queue_length(queue_), 0U);
}

TEST_F(Changes, MistakesAreRefused) {
  const char* const none[] = {nullptr};
  EXPECT_EQ(raftcs_server_watch_tables(nullptr, "rig", nullptr, 1), RAFTCS_ERR_BAD_HANDLE);
  EXPECT_EQ(raftcs_server_watch_tables(server_, nullptr, nullptr, 1), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(raftcs_server_watch_tables(server_, "rig", none, 1), RAFTCS_ERR_INVALID_ARGUMENT);
  const auto watch_on_new_server = [this](raftcs_queue_t* queue) {
    raftcs_server_t* server = nullptr;
    EXPECT_EQ(raftcs_server_create(config_, queue, 0, &server, nullptr), RAFTCS_OK);
    const raftcs_status_t status = raftcs_server_watch_tables(server, "rig", nullptr, 1);
    raftcs_server_destroy(server);
    return status;
  };
  EXPECT_EQ(watch_on_new_server(nullptr), RAFTCS_ERR_BAD_STATE);
  raftcs_config_set(config_, "server.cluster", "", nullptr);
  raftcs_config_set(config_, "server.join", "tcp://127.0.0.1:1", nullptr);  // it never starts
  raftcs_config_set(config_, "server.witness", "true", nullptr);
  EXPECT_EQ(watch_on_new_server(queue_), RAFTCS_ERR_UNSUPPORTED);

  start();
  write([this](Txn) {
    EXPECT_EQ(raftcs_server_watch_tables(server_, "rig", nullptr, 1), RAFTCS_ERR_WRONG_THREAD);
  });
}

TEST_F(Changes, TheCppWrapperDecodesKeys) {
  raftcs::Pump pump;
  raftcs::Config config = raftcs::Config::defaults();
  raftcs_test_cluster_configure(cluster_, 0, const_cast<raftcs_config_t*>(config.handle()));
  raftcs::Server node(config, pump);
  node.register_sm(*service_.type()).start();
  ASSERT_EQ(raftcs_connect(nullptr, config_, &client_, nullptr), RAFTCS_OK);
  write([](Txn) {});

  std::vector<raftcs::TableChanges> seen;
  const auto keep = [&seen](raftcs::TableChanges changes) { seen.push_back(std::move(changes)); };
  const auto await = [&](size_t count) {
    while (seen.size() < count) ASSERT_TRUE(pump.run_once(raftcs::Milliseconds(kPatienceMs)));
  };
  EXPECT_THROW(raftcs::TableWatch(node, "rig", {}, keep), raftcs::Error);
  {
    const raftcs::TableWatch watch(node, "rig", {"numbers", "pairs"}, keep);
    await(1);
    write([](Txn txn) {
      raftcs_set_int(row(txn, "numbers", 300), nullptr, 1);
      put_pair(txn);
    });
    await(2);
    put(1);
  }
  await_iteration();
  pump.drain();
  raftcs_disconnect(std::exchange(client_, nullptr));

  ASSERT_EQ(seen.size(), 2U);
  EXPECT_TRUE(seen[0].everything());
  EXPECT_THROW(seen[0].keys<int>("numbers"), raftcs::Error);
  EXPECT_FALSE(seen[1].everything());
  EXPECT_GT(seen[1].index(), seen[0].index());
  using Pair = std::tuple<std::string, uint64_t>;
  EXPECT_EQ(seen[1].keys<Pair>("pairs"), std::vector{Pair("ann", UINT64_MAX)});
  EXPECT_EQ(seen[1].keys<int>("numbers"), std::vector{300});
  EXPECT_THROW(seen[1].keys<int8_t>("numbers"), raftcs::Error);
  EXPECT_THROW(seen[1].keys<std::tuple<std::string>>("pairs"), raftcs::Error);
  EXPECT_THROW(seen[1].keys<std::string>("numbers"), raftcs::Error);
  EXPECT_THROW(seen[1].keys<std::string>("blobs"), raftcs::Error);
}

}  // namespace rig::changes
