// A directory's transfer survives a leader whose snapshot thread is busy with a large snapshot.
#include "checkpoints/directory_root.hpp"
#include "sim/engine_machine.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class BusySender : public MembershipTest {
 protected:
  void TearDown() override { EXPECT_EQ(std::exchange(sim::engine_record_, {}).violation, ""); }

  void write(int commands) {
    for (int i = 0; i < commands; ++i) {
      for (const char* service : {"first", "second"}) {
        const RequestId id(++commands_);
        client_->send(wire::Request{1, id, RequestId((commands_ - 1) | 1), service, {}});
      }
      c().run(10 * kMs);
    }
  }
  size_t count_lines(uint64_t id, std::string_view text) {
    return std::ranges::count_if(c().lines(id), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }

  uint64_t commands_ = 0;
  std::optional<TestClient> client_;
};

TEST_F(BusySender, TheBegunCheckpointsAreFinished) {
  cluster_.emplace(3, [](server::Options& o) {
    o.trailing_entries = 5;
    o.bounds.trailing_bytes = 100;
    o.absent_bytes = 0;
    o.bounds.directory_window_bytes = 2'000;
  });
  const uint64_t sender = leader(), receiver = follower();
  c().run(kNsPerSecond);
  for (const char* name : {"first", "second"}) {
    const json arguments{{"name", name}, {"type", sim::kEngineTypes[0]}};
    ASSERT_TRUE(c().admin(sender, "service_create", arguments.dump()).status.is_ok());
  }
  client_.emplace(c(), sender);
  ASSERT_TRUE(client_->create(1, 7, 600'000));
  c().kill(receiver);
  write(200);
  const auto snapshot = [&] {
    return c().admin(sender, "snapshot", R"({"checkpoint":true})").status.is_ok();
  };
  ASSERT_TRUE(snapshot());
  c().run(kNsPerSecond);
  const files::DirectoryRoot second{"/data/files-3-directory"};
  const std::string manifest =
      second.checkpoint(second.checkpoints(c().disk(sender)).value().at(0)) + "/manifest";
  c().set_distance(receiver, 100 * kMs);
  c().start(receiver);
  ASSERT_TRUE(c().run_until([&] { return count_lines(receiver, "received the snapshot") > 0; },
                            10 * kNsPerSecond))
      << json(c().lines(receiver)).dump(1);
  write(5);
  ASSERT_TRUE(snapshot());
  ASSERT_FALSE(*c().disk(receiver).exists(manifest));

  c().slow_snapshots(sender, 45 * kNsPerSecond);  // longer than a hold
  c().run(44 * kNsPerSecond);
  c().slow_snapshots(sender, 0);
  EXPECT_TRUE(
      c().run_until([&] { return *c().disk(receiver).exists(manifest); }, 120 * kNsPerSecond));
  EXPECT_EQ(count_lines(receiver, "received the snapshot"), 1u)
      << json(c().lines(receiver)).dump(1);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
