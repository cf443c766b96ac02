// Clusters whose service goes through many state files, or writes one in create.
#include "../membership_fixture.hpp"
#include "plugin/files_type.hpp"
#include "tests/interface/plugin/rotating.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

template <class Machine>
struct Decoupled : Machine {
  static constexpr auto kType = raftcs_sm::Type{.id = "org.test.apart", .flags = RAFTCS_SM_ON_DISK};
};

// Stands for a service that an earlier release has created without a trial restart.
struct CountsLaterStarts : CountsStarts {
  static inline bool is_counting = false;
  void begin() override {
    if (is_counting) CountsStarts::begin();
  }
};

struct InitialisesOnce : Rotating {
  void begin() override {
    if (!files().find("header")) files().open("header").write(0, "v1");
  }
};

struct RefusesEmptySnapshots : InitialisesOnce {
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    if (!files().find("next")) throw raftcs_sm::Error(RAFTCS_ERR_BUSY, "not yet");
    return InitialisesOnce::snapshot();
  }
};

class RotatingFilesTest : public MembershipTest {
 protected:
  template <class Machine>
  void begin(uint64_t members) {
    cluster_.emplace(
        members, [](server::Options& o) { o.trailing_entries = 1; },
        NodeHarness::Types{*plugin::with_files(raftcs_sm::type_of<Decoupled<Machine>>())});
    ASSERT_NE(leader(), 0u);
    c().run(kNsPerSecond);
    client_.emplace(c(), leader());
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  std::string call(const std::string& text) {
    const RequestId id(++requests_);
    client_->clear();
    client_->send(wire::Request{1, id, id, "apart", Bytes::copy(text)});
    c().run(100 * kMs);
    const auto reply = client_->last<wire::Response>();
    return reply ? reply->result.str() : "no reply";
  }
  std::string newest(uint64_t id) {
    TestClient client(c(), id);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    c().run(50 * kMs);
    const auto reply = client.last<wire::QueryResponse>();
    return reply ? reply->result.str() : "no reply";
  }
  void checkpoint(uint64_t id) { ASSERT_TRUE(c().admin(id, "snapshot").status.is_ok()); }
  void restart(uint64_t id) {
    c().kill(id);
    c().start(id);
  }
  size_t lines_with(uint64_t id, const std::string& text) {
    return std::ranges::count_if(c().lines(id), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }

  std::optional<TestClient> client_;
  uint64_t requests_ = 0;
};

TEST_F(RotatingFilesTest, MembersAgreeWheneverTheyRestartedOrJoined) {
  begin<Rotating>(3);
  const uint64_t lead = leader(), restarted = follower();
  EXPECT_EQ(call("600"), "0");
  checkpoint(lead);
  checkpoint(restarted);
  restart(restarted);
  ASSERT_EQ(c().start_joiner(), 4u);
  must({addresses(one("add", 4), 4)});
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(call("500"), "0");
    checkpoint(lead);
  }
  const auto meta = c().disk(lead).open("/data/files-2-meta", sys::OpenMode::read);
  ASSERT_TRUE(meta) << meta.status().text();
  EXPECT_LT(*(*meta)->size(), 200u) << "removed names stay on disk";
  EXPECT_EQ(call("fill"), "1021");
  for (uint64_t id = 1; id <= 4; ++id) {
    EXPECT_TRUE(c().run_until([&] { return newest(id) == "log-2099"; }, 10 * kNsPerSecond));
    EXPECT_EQ(lines_with(id, "diverged"), 0u) << id;
  }
}

TEST_F(RotatingFilesTest, AServiceThatWritesInEachCreateIsNotCreated) {
  begin<CountsStarts>(1);
  EXPECT_EQ(call("1"), "no reply");
  EXPECT_NE(lines_with(1, "a trial restart has failed"), 0u);
  const Status created =
      c().admin(1, "service_create", R"({"type":"org.test.apart","name":"other"})").status;
  EXPECT_EQ(created.code(), RAFTCS_ERR_PLUGIN_LOAD);
  EXPECT_NE(created.text().find("changed its state files in create"), std::string::npos)
      << created.text();
  EXPECT_EQ(c().admin(1, "services").json.find("org.test.apart"), std::string::npos);
}

TEST_F(RotatingFilesTest, CreateMayInitialiseANewService) {
  begin<InitialisesOnce>(1);
  EXPECT_EQ(call("1"), "0");
  checkpoint(1);
  restart(1);
  EXPECT_TRUE(c().run_until([&] { return newest(1) == "log-0"; }, 10 * kNsPerSecond));
}

TEST_F(RotatingFilesTest, ARefusedSnapshotDoesNotFailTheCreation) {
  begin<RefusesEmptySnapshots>(1);
  EXPECT_EQ(call("1"), "0");
}

TEST_F(RotatingFilesTest, AStoredServiceThatWritesInCreateStillOpensFromTheLog) {
  CountsLaterStarts::is_counting = false;
  begin<CountsLaterStarts>(1);
  EXPECT_EQ(call("1"), "0");
  CountsLaterStarts::is_counting = true;
  restart(1);
  EXPECT_TRUE(c().run_until([&] { return newest(1) == "log-0"; }, 10 * kNsPerSecond));
}

TEST_F(RotatingFilesTest, AWriteInCreateHaltsTheReplicaOnceAndNamesTheCause) {
  for (const uint64_t members : {1, 3}) {
    client_.reset();
    requests_ = 0;
    CountsLaterStarts::is_counting = false;
    begin<CountsLaterStarts>(members);
    CountsLaterStarts::is_counting = true;
    const uint64_t id = members == 1 ? 1 : follower();
    EXPECT_EQ(call("1"), "0");
    checkpoint(id);
    restart(id);
    c().run(30 * kNsPerSecond);
    const std::string health = status(id).dump();
    EXPECT_NE(health.find("changed its state files in create"), std::string::npos) << health;
    EXPECT_EQ(lines_with(id, "is unhealthy"), 1u);
    EXPECT_EQ(lines_with(id, "changed its state files in create"), 1u);
    for (const char* wrong : {"corrupt", "restore a backup", "healthy again"})
      EXPECT_EQ(lines_with(id, wrong), 0u) << wrong;
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
