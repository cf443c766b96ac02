// A member catches up although the state files of a snapshot take minutes to arrive.
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_PILE {
namespace {

enum class Receiver : uint8_t { lacks_services, has_old_files, lost_files };

class SlowTransfers : public StateFilesTest, public testing::WithParamInterface<Receiver> {
 protected:
  void leave_one_behind(int services, int commands_each) {
    services_ = services;
    sender_ = leader();
    receiver_ = follower();
    if (GetParam() == Receiver::lacks_services) c().kill(receiver_);
    const std::string type = Pages::kType.id;
    for (int i = 0; i < services_; ++i) {
      const json arguments{{"name", name_of(i)}, {"type", type}};
      ASSERT_TRUE(c().admin(sender_, "service_create", arguments.dump()).status.is_ok());
    }
    write_to_all();
    if (c().up(receiver_)) {
      ASSERT_TRUE(c().admin(receiver_, "snapshot", R"({"checkpoint":true})").status.is_ok());
      write_to_all();
      c().kill(receiver_);
    }
    if (GetParam() == Receiver::lost_files) {
      for (const std::string& name : file_names(receiver_))
        ASSERT_TRUE(c().disk(receiver_).remove("/data/" + name).is_ok());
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

  std::string contents_of(uint64_t node, int service) {
    TestClient client(c(), node);
    client.send(wire::Query{0, 1, name_of(service), {}, wire::Consistency::stale});
    c().run(50 * kMs);
    const wire::QueryResponse response = client.last<wire::QueryResponse>().value();
    EXPECT_EQ(response.status, RAFTCS_OK);
    return response.result.str();
  }

  // The other members continue to write and to take snapshots meanwhile.
  void expect_to_catch_up(DurationNs snapshot_interval_ns, DurationNs within_ns) {
    c().start(receiver_);
    const Mono start = c().now();
    const auto has_caught_up = [&] {
      return c().node(receiver_).info().applied == c().node(sender_).info().applied;
    };
    while (!c().run_until(has_caught_up, snapshot_interval_ns)) {
      ASSERT_LT(c().now() - start, within_ns) << json(c().lines(receiver_)).dump(1);
      write_to_all();
      take_snapshots();
    }
    EXPECT_GT(c().now() - start, 30 * kNsPerSecond) << "it must outlast a hold of the sender";
    c().run(kNsPerSecond);
    for (int i = 0; i < services_; ++i)
      EXPECT_EQ(contents_of(receiver_, i), contents_of(sender_, i));
  }

  uint64_t sender_ = 0, receiver_ = 0;
  int services_ = 0;
};

TEST_P(SlowTransfers, EndOnASlowLink) {
  leave_one_behind(4, 200);
  c().limit_bandwidth(receiver_, 50'000);  // The files alone take 80 s.
  expect_to_catch_up(5 * kNsPerSecond, 400 * kNsPerSecond);
}

TEST_P(SlowTransfers, EndIfTheSenderHasASlowDisk) {
  leave_one_behind(4, 200);
  c().slow_snapshots(sender_, 1800 * kMs);
  expect_to_catch_up(20 * kNsPerSecond, 900 * kNsPerSecond);
}

TEST_P(SlowTransfers, EndIfManyServicesKeepChanging) {
  leave_one_behind(50, 1);
  c().slow_snapshots(sender_, 250 * kMs);
  expect_to_catch_up(5 * kNsPerSecond, 120 * kNsPerSecond);
}

INSTANTIATE_TEST_SUITE_P(Receivers, SlowTransfers,
                         testing::Values(Receiver::lacks_services, Receiver::has_old_files,
                                         Receiver::lost_files));

}  // namespace
}  // namespace raftcs::test::TEST_PILE
