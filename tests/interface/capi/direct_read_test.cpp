// Direct reads on real threads, through the C API and its C++ wrapper.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <mutex>
#include <thread>

#include "raftcs_plugin.hpp"
#include "raftcs_test_cluster.hpp"

namespace {

using namespace std::chrono_literals;
using raftcs_sm::Query;

std::atomic<int> instances{0};
// Runs inside the command "hook". ThreadSanitizer sees no order through a socket, hence the mutex.
std::function<void()> during_command;
std::mutex hook_mutex;

void set_hook(std::function<void()> hook) {
  const std::lock_guard lock(hook_mutex);
  during_command = std::move(hook);
}

struct Padding {  // so that the address of the class differs from that of its StateMachine
  virtual ~Padding() = default;
  int unused = 0;
};

class Tally : public Padding, public raftcs_sm::DirectoryMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.tally",
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY | RAFTCS_SM_TIME_OF_DAY};

  Tally() { ++instances; }
  ~Tally() override {
    log(RAFTCS_LOG_INFO, "the host is still there");
    EXPECT_TRUE(std::filesystem::exists(directory()));
    --instances;
  }
  void begin() override {
    int stored = 0;
    std::ifstream(std::string(directory()) + "/count") >> stored;
    count = stored;
  }
  void checkpoint(const std::string& target) override { std::ofstream(target + "/count") << count; }
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(++count));
    if (command.data != "hook") return;
    const std::lock_guard lock(hook_mutex);
    during_command();
  }
  void query(const Query&, raftcs_sm::Answer& answer) override { answer.reply(0); }

  std::atomic<int> count{0};
};

class Serial : public Tally {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.serial", .flags = RAFTCS_SM_OWN_DIRECTORY};
};

int count_of(Tally& tally, const Query&) { return tally.count; }

template <class Call>
raftcs_status_t status_of(const Call& call) {
  try {
    call();
    return RAFTCS_OK;
  } catch (const raftcs::Error& error) {
    return error.status();
  }
}

template <class Condition>
bool eventually(const Condition& condition) {
  for (int i = 0; i < 6000 && !condition(); ++i) std::this_thread::sleep_for(10ms);
  return condition();
}

class DirectRead : public testing::Test {
 protected:
  void start(uint32_t size) {
    cluster_.emplace(
        size,
        raftcs::TestCluster::Types{*raftcs_sm::type_of<Tally>(), *raftcs_sm::type_of<Serial>()},
        raftcs::TestCluster::Settings{{"client.request.timeout_ms", "60000"},
                                      {"client.session_timeout_ms", "60000"}});
    client_.emplace(cluster_->client());
    ASSERT_EQ(add(), 1);
  }
  int add(const char* command = "") {
    return std::stoi(std::string(client_->submit_wait("tally", command).data()));
  }
  raftcs::Server& node(uint32_t i = 0) { return (*cluster_)[i]; }

  // Returns once the read is running. It ends when `release_` is set.
  std::future<raftcs_status_t> hang_in_read() {
    std::promise<void> begun;
    auto running = begun.get_future();
    auto status = std::async(std::launch::async, [this, server = node().handle(), &begun] {
      auto read = [&](Tally& tally, const Query&) {
        hung_directory_ = tally.directory();
        begun.set_value();
        release_.get_future().wait();
        EXPECT_EQ(tally.count, 1);
      };
      raftcs_call_options_t options{};
      options.struct_size = sizeof options;
      return raftcs::detail::read<Tally>(server, "tally", options, 0, read);
    });
    running.wait();
    return status;
  }

  std::optional<raftcs::TestCluster> cluster_;
  std::optional<raftcs::Client> client_;
  std::promise<void> release_;
  std::string hung_directory_;
};

TEST_F(DirectRead, EveryMemberSeesEachAcknowledgedCommandThroughLeaderChanges) {
  start(3);
  std::atomic<int> acknowledged{1};
  std::vector<std::jthread> readers;
  for (uint32_t i = 0; i < 3; ++i)
    readers.emplace_back([&, i](const std::stop_token& stop) {
      for (int last = 0; !stop.stop_requested(); std::this_thread::sleep_for(1ms)) {
        const int least = acknowledged;
        EXPECT_GE(node(i).read<Tally>("tally", count_of), least);
        const int stale = node(i).read<Tally>("tally", count_of, {.stale = true});
        EXPECT_GE(stale, std::exchange(last, stale));
      }
    });
  for (int round = 0; round < 4; ++round) {
    for (int i = 0; i < 25; ++i) acknowledged = add();
    // A transfer may fail on a busy machine, and the reads must be right either way.
    status_of([&] { node().admin_wait("transfer"); });
    if (round == 1) status_of([&] { node().admin_wait("leader_lease", R"({"duration_ms":400})"); });
  }
  EXPECT_EQ(acknowledged, 101);
}

TEST_F(DirectRead, ABarriersIndexServesAReadThatDoesNotWait) {
  start(3);
  for (uint32_t i = 0; i < 3; ++i) {
    const int count = add();
    int seen = 0;
    const auto read = [&](Tally& tally, const Query&) { seen = tally.count; };
    EXPECT_FALSE(node(i).try_read<Tally>("tally", read));
    std::promise<raftcs::Event> ended;
    node(i).read_barrier("tally", [&](raftcs::Event event) { ended.set_value(std::move(event)); });
    const raftcs::Event event = ended.get_future().get();
    EXPECT_EQ(event.check().kind(), RAFTCS_EVENT_QUERY_REPLY);
    EXPECT_TRUE(node(i).try_read<Tally>("tally", read, {.min_index = event.index()}));
    EXPECT_EQ(seen, count);
  }
}

TEST_F(DirectRead, WithoutALeaderOnlyStaleReadsSucceedAndAStopEndsABarrier) {
  start(2);
  ASSERT_EQ(node().read<Tally>("tally", count_of), 1);
  client_.reset();
  cluster_->stop(1);
  EXPECT_EQ(node().read<Tally>("tally", count_of, {.stale = true}), 1);
  EXPECT_EQ(status_of([&] { node().read<Tally>("tally", count_of, {.timeout = 100ms}); }),
            RAFTCS_ERR_TIMED_OUT);
  std::promise<raftcs_status_t> ended;
  node().read_barrier("tally",
                      [&](const raftcs::Event& event) { ended.set_value(event.status()); });
  node().stop();
  EXPECT_EQ(ended.get_future().get(), RAFTCS_ERR_CLOSED);
  EXPECT_EQ(status_of([&] { node().read<Tally>("tally", count_of, {.stale = true}); }),
            RAFTCS_ERR_CLOSED);
}

TEST_F(DirectRead, RefusesWhatItCannotRead) {
  start(1);
  client_->submit_wait("serial", "");
  EXPECT_EQ(status_of([&] { node().read<Serial>("serial", count_of); }), RAFTCS_ERR_UNSUPPORTED);
  EXPECT_EQ(status_of([&] { node().read<Serial>("tally", count_of); }),
            RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(status_of([&] { node().read<Tally>("tally", count_of, {.own_writes = true}); }),
            RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(status_of([&] { node().read<Tally>("none", count_of); }), RAFTCS_ERR_NOT_FOUND);
  const auto read = [&] { node().read<Tally>("tally", count_of, {.stale = true}); };
  node().read<Tally>("tally", [&](Tally&, const Query& query) {
    EXPECT_TRUE(query.data.empty());
    EXPECT_EQ(status_of(read), RAFTCS_ERR_WRONG_THREAD);
    EXPECT_EQ(status_of([&] { add(); }), RAFTCS_ERR_WRONG_THREAD);
  });
  set_hook([&] { EXPECT_EQ(status_of(read), RAFTCS_ERR_WRONG_THREAD); });
  EXPECT_EQ(add("hook"), 2);
  set_hook([] {});
}

TEST_F(DirectRead, GetsTheTimeOfDay) {
  const auto now_ms = [] { return std::chrono::system_clock::now().time_since_epoch() / 1ms; };
  const int64_t before_ms = now_ms();
  start(1);
  const int64_t seen_ms =
      node().read<Tally>("tally", [](Tally&, const Query& query) { return query.unix_time_ms; });
  EXPECT_GE(seen_ms, before_ms - 60);
  EXPECT_LE(seen_ms, now_ms() + 60);
}

TEST_F(DirectRead, RethrowsAndReportsCorruption) {
  start(1);
  const auto fail = [](Tally&, const Query&) { throw std::out_of_range("mine"); };
  EXPECT_THROW(node().read<Tally>("tally", fail), std::out_of_range);
  EXPECT_EQ(add(), 2);
  EXPECT_EQ(node().info().health, RAFTCS_OK);
  const auto corrupt = [](Tally&, const Query&) {
    throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "a checksum is wrong");
  };
  EXPECT_THROW(node().read<Tally>("tally", corrupt), raftcs_sm::Error);
  EXPECT_TRUE(eventually([&] { return node().admin_wait("status").contains("engine_corrupt"); }));
}

TEST_F(DirectRead, ACommandThatItHasSeenDecidesItsResult) {
  start(1);
  std::promise<void> begun;
  set_hook([&, is_first = true]() mutable {
    if (!std::exchange(is_first, false)) return;
    begun.set_value();
    release_.get_future().wait();
    throw std::runtime_error("the command fails");
  });
  auto reply = client_->submit("tally", "hook");
  begun.get_future().wait();
  EXPECT_EQ(
      status_of([&] { node().read<Tally>("tally", count_of, {.timeout = 50ms, .stale = true}); }),
      RAFTCS_ERR_TIMED_OUT);
  const auto release = [&](Tally& tally, const Query&) {
    EXPECT_EQ(tally.count, 2);
    release_.set_value();
  };
  EXPECT_FALSE(node().try_read<Tally>("tally", release, {.stale = true}));
  EXPECT_EQ(reply.get().data(), "2");
  set_hook([] {});
}

TEST_F(DirectRead, AHungReadDoesNotHoldUpTheNextInstance) {
  start(1);
  auto hung = hang_in_read();
  node().admin_wait("service_rename", R"({"name":"tally","to":"next"})");
  client_->submit_wait("next", "");
  EXPECT_EQ(node().read<Tally>("next", count_of), 2);
  release_.set_value();
  EXPECT_EQ(hung.get(), RAFTCS_ERR_BUSY);
  EXPECT_TRUE(eventually([&] { return !std::filesystem::exists(hung_directory_); }));
}

TEST_F(DirectRead, AHungReadDoesNotHoldUpADrop) {
  start(1);
  auto hung = hang_in_read();
  node().admin_wait("service_drop", R"({"name":"tally"})");
  EXPECT_EQ(status_of([&] { node().read<Tally>("tally", count_of); }), RAFTCS_ERR_NOT_FOUND);
  release_.set_value();
  EXPECT_EQ(hung.get(), RAFTCS_ERR_BUSY);
  EXPECT_TRUE(eventually([&] { return !std::filesystem::exists(hung_directory_); }));
}

TEST_F(DirectRead, AHungReadDoesNotHoldUpAStopOrTheNextStart) {
  start(1);
  auto hung = hang_in_read();
  cluster_->stop(0);
  EXPECT_EQ(instances, 1);
  cluster_->start(0);
  EXPECT_EQ(add(), 2);
  release_.set_value();
  EXPECT_EQ(hung.get(), RAFTCS_ERR_CLOSED);
  client_.reset();
  cluster_->stop(0);
  EXPECT_EQ(instances, 0);
}

}  // namespace
