// Transfers and leftovers of a service with its own directory, with the simulator's engine.
#include "checkpoints/directory_root.hpp"
#include "sim/engine_machine.hpp"
#include "sim/spare_machine.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class OwnDirectoryTest : public MembershipTest {
 protected:
  static constexpr char kRoot[] = "/data/files-2-directory";

  void SetUp() override {
    cluster_.emplace(3, [](server::Options& o) {
      o.trailing_entries = 5;
      o.bounds.trailing_bytes = 100;
      o.absent_bytes = 0;  // otherwise the log would serve the receiver
    });
    sender_ = leader();
    receiver_ = follower();
    c().run(kNsPerSecond);
    const json arguments{{"name", "engine"}, {"type", sim::kEngineTypes[0]}};
    const Status created = c().admin(sender_, "service_create", arguments.dump()).status;
    ASSERT_TRUE(created.is_ok()) << created.text();
    client_.emplace(c(), sender_);
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  void TearDown() override { EXPECT_EQ(std::exchange(sim::engine_record_, {}).violation, ""); }

  void write(int batches) {
    for (int i = 0; i < batches; ++i) {
      for (int each = 0; each < 10; ++each) {
        const RequestId id(++commands_);
        client_->send(wire::Request{1, id, RequestId(commands_ - each), "engine", {}});
      }
      c().run(20 * kMs);
    }
  }
  void checkpoint(uint64_t id) {
    ASSERT_TRUE(c().admin(id, "snapshot", R"({"checkpoint":true})").status.is_ok());
  }
  bool has_all(uint64_t id) {
    TestClient client(c(), id);
    client.send(
        wire::Query{0, 1, "engine", Bytes::copy(sim::kReadAllPages), wire::Consistency::stale});
    c().run(50 * kMs);
    const auto response = client.last<wire::QueryResponse>();
    return response &&
           response->result.view().starts_with(sim::spare_reply("engine", commands_) + " ");
  }
  size_t count_names(uint64_t id, const std::string& directory, std::string_view prefix) {
    const std::vector<std::string> names = c().disk(id).list(directory).value();
    return std::ranges::count_if(names, [&](const auto& n) { return n.starts_with(prefix); });
  }
  size_t count_lines(uint64_t id, std::string_view text) {
    return std::ranges::count_if(c().lines(id), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }

  uint64_t sender_ = 0, receiver_ = 0, commands_ = 0;
  std::optional<TestClient> client_;
};

TEST_F(OwnDirectoryTest, ATransferFinishesItsCheckpointWhileTheSenderTakesNewerOnes) {
  c().kill(receiver_);
  write(100);
  checkpoint(sender_);
  const auto checkpoints_of = [&](uint64_t id) {
    return files::DirectoryRoot{kRoot}.checkpoints(c().disk(id)).value();
  };
  c().run(kNsPerSecond);
  const files::CheckpointId begun = checkpoints_of(sender_).at(0);
  // The files take 40 s, which outlasts a hold.
  c().set_distance(receiver_, 100 * kMs);
  c().options(receiver_).bounds.directory_window_bytes = 2'000;
  c().start(receiver_);
  const Mono start = c().now();
  const std::string manifest = files::DirectoryRoot{kRoot}.checkpoint(begun) + "/manifest";
  while (!c().run_until([&] { return *c().disk(receiver_).exists(manifest); }, 4 * kNsPerSecond)) {
    ASSERT_LT(c().now() - start, 90 * kNsPerSecond) << json(c().lines(receiver_)).dump(1);
    write(2);
    checkpoint(sender_);
    c().run(100 * kMs);
    EXPECT_LE(checkpoints_of(sender_).size(), 2u) << "only the held one and the latest";
  }
  EXPECT_GT(c().now() - start, 30 * kNsPerSecond);
  EXPECT_TRUE(c().run_until([&] { return has_all(receiver_); }, 10 * kNsPerSecond));
  EXPECT_EQ(count_lines(receiver_, "received the snapshot"), 1u)
      << json(c().lines(receiver_)).dump(1);
  EXPECT_TRUE(
      c().run_until([&] { return checkpoints_of(sender_).size() == 1; }, 40 * kNsPerSecond));
}

TEST_F(OwnDirectoryTest, AStartWithoutACheckpointDeletesTheEarlierInstance) {
  write(1);
  c().kill(receiver_);
  c().start(receiver_);
  ASSERT_TRUE(c().run_until([&] { return has_all(receiver_); }, 5 * kNsPerSecond));
  EXPECT_EQ(count_names(receiver_, kRoot, "checkpoint-"), 0u);
  EXPECT_EQ(count_names(receiver_, kRoot, "instance-"), 1u);
  EXPECT_EQ(count_names(receiver_, kRoot, "trash-"), 0u);
}

TEST_F(OwnDirectoryTest, ARenameDeletesTheEarlierInstance) {
  write(1);
  const json arguments{{"name", "engine"}, {"to", "other"}};
  ASSERT_TRUE(c().admin(sender_, "service_rename", arguments.dump()).status.is_ok());
  c().run(kNsPerSecond);
  EXPECT_EQ(count_names(receiver_, kRoot, "instance-"), 1u);
  EXPECT_EQ(count_names(receiver_, kRoot, "trash-"), 0u);
}

// Each file is smaller than a piece, and yet takes longer than the first timeout.
TEST_F(OwnDirectoryTest, LostFilesArriveOverAVerySlowLink) {
  write(15);
  for (const uint64_t id : {sender_, receiver_}) checkpoint(id);
  c().kill(receiver_);
  ASSERT_TRUE(files::remove_tree(c().disk(receiver_), kRoot).is_ok());
  c().limit_bandwidth(receiver_, 8'000);
  c().start(receiver_);
  for (int i = 0; i < 30 && !has_all(receiver_); ++i) c().run(2 * kNsPerSecond);
  EXPECT_TRUE(has_all(receiver_)) << json(c().lines(receiver_)).dump(1);
}

class SlowInstall : public OwnDirectoryTest, public testing::WithParamInterface<uint64_t> {};

// The sender keeps taking snapshots, and repeats the last chunk on the same link.
TEST_P(SlowInstall, FinishesTheFirstSnapshot) {
  c().kill(receiver_);
  for (uint64_t session = 100; session < 200; ++session)  // the snapshot exceeds a retried chunk
    ASSERT_TRUE(TestClient(c(), sender_).create(1, session, 600'000));
  write(100);
  checkpoint(sender_);
  c().run(kNsPerSecond);
  const files::DirectoryRoot root{kRoot};
  const files::CheckpointId begun = root.checkpoints(c().disk(sender_)).value().at(0);
  c().limit_bandwidth(receiver_, GetParam());
  c().start(receiver_);
  const Mono start = c().now();
  const std::string manifest = root.checkpoint(begun) + "/manifest";
  const auto files_ns = static_cast<DurationNs>(commands_ * 400 * kNsPerSecond / GetParam());
  while (!c().run_until([&] { return *c().disk(receiver_).exists(manifest); }, 10 * kNsPerSecond)) {
    ASSERT_LT(c().now() - start, 2 * files_ns) << json(c().lines(receiver_)).dump(1);
    write(1);
    checkpoint(sender_);
  }
  for (int i = 0; i < 30 && !has_all(receiver_); ++i) c().run(kNsPerSecond);
  EXPECT_TRUE(has_all(receiver_));
  EXPECT_EQ(count_lines(receiver_, "received the snapshot"), 1u)
      << json(c().lines(receiver_)).dump(1);
}
INSTANTIATE_TEST_SUITE_P(BytesPerSecond, SlowInstall, testing::Values(10'000, 15'000));

TEST_F(OwnDirectoryTest, AStartDeletesTheInstanceOfAnInterruptedTrial) {
  const files::DirectoryRoot trials{"/data/files-0-directory"};
  c().kill(receiver_);
  ASSERT_TRUE(trials.create_instance(c().disk(receiver_)));
  c().start(receiver_);
  EXPECT_EQ(count_names(receiver_, trials.path, "instance-"), 0u);
  EXPECT_EQ(count_names(receiver_, trials.path, "trash-"), 0u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
