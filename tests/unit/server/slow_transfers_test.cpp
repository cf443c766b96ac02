// A member catches up although the state files of a snapshot take minutes to arrive.
#include "state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class SlowTransfers : public StateFilesTest {
 protected:
  void leave_one_behind(int services, int commands_each) {
    services_ = services;
    sender_ = leader();
    receiver_ = follower();
    c().kill(receiver_);
    const std::string type = Pages::kType.id;
    for (int i = 0; i < services_; ++i) {
      const json arguments{{"name", name_of(i)}, {"type", type}};
      ASSERT_TRUE(c().admin(sender_, "service_create", arguments.dump()).status.is_ok());
    }
    for (int i = 0; i < commands_each; ++i) write_to_all();
    take_snapshots();
  }

  static std::string name_of(int service) { return "more" + std::to_string(service); }

  void write_to_all() {
    for (int i = 0; i < services_; ++i) {
      const RequestId id(++id_);
      client_->send(wire::Request{1, id, id, name_of(i), Bytes::copy(std::to_string(id_))});
      c().run(10 * kMs);
    }
  }

  void take_snapshots() {
    for (uint64_t id = 1; id <= c().size(); ++id)
      if (id != receiver_) c().admin(id, "snapshot", R"({"checkpoint":true})");
  }

  // The other members continue to write and to take snapshots meanwhile.
  void expect_to_catch_up(DurationNs snapshot_interval_ns, DurationNs within_ns) {
    c().start(receiver_);
    const Mono start = c().now();
    const auto has_caught_up = [&] {
      return c().node(receiver_).info().applied == c().node(sender_).info().applied;
    };
    while (!c().run_until(has_caught_up, snapshot_interval_ns)) {
      ASSERT_LT(c().now() - start, within_ns) << testing::PrintToString(c().lines(receiver_));
      write_to_all();
      take_snapshots();
    }
    EXPECT_GT(c().now() - start, 30 * kNsPerSecond) << "it must outlast a hold of the sender";
  }

  uint64_t sender_ = 0, receiver_ = 0;
  int services_ = 0;
};

TEST_F(SlowTransfers, EndOnASlowLink) {
  leave_one_behind(4, 200);
  c().limit_bandwidth(receiver_, 50'000);  // The files alone take 80 s.
  expect_to_catch_up(5 * kNsPerSecond, 400 * kNsPerSecond);
}

TEST_F(SlowTransfers, EndIfTheSenderHasASlowDisk) {
  leave_one_behind(4, 200);
  c().slow_snapshots(sender_, 1800 * kMs);
  expect_to_catch_up(20 * kNsPerSecond, 900 * kNsPerSecond);
}

TEST_F(SlowTransfers, EndIfManyServicesKeepChanging) {
  leave_one_behind(50, 1);
  c().slow_snapshots(sender_, 250 * kMs);
  expect_to_catch_up(5 * kNsPerSecond, 120 * kNsPerSecond);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
