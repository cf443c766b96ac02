// advertised_addresses_test.cpp: which addresses a node advertises across restarts.
#include "server/start/advertised_addresses.hpp"

#include <gtest/gtest.h>

#include "raft/membership.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

const std::string kOld = "tcp://h:1", kNew = "tcp://h:2", kNewer = "tcp://h:3", kName = "tcp://n:9";

// A node that restarts on one data directory. `configured` is its address in the configuration.
struct Starts {
  explicit Starts(std::string address = {}) : configured(std::move(address)) {}
  // `listed` is the node's entry in server.cluster.
  std::string start(const std::string& listens, const std::string& listed = {},
                    const std::string& setting = {}) {
    told = choose_address({setting, listed, listens, listens}, configured, &habit);
    return told;
  }
  bool has_left(const std::string& address) const {
    return std::find(habit.told.begin() + 1, habit.told.end(), address) != habit.told.end();
  }
  AddressHistory habit;
  std::string configured, told;
};

TEST(Whereabouts, AnOutdatedClusterListEntryYieldsToTheListenAddress) {
  Starts node(kOld);
  EXPECT_EQ(node.start(kOld, kOld), kOld);
  EXPECT_EQ(node.start(kNew, kOld), kNew) << "the list is out of date";
  EXPECT_TRUE(node.has_left(kOld));
  node.configured = kNew;
  EXPECT_EQ(node.start(kNew, kOld), kNew);
  EXPECT_EQ(node.start(kNewer, kOld), kNewer);
  EXPECT_TRUE(node.has_left(kNew));
  EXPECT_EQ(node.start(kNewer, kNewer), kNewer) << "the list is corrected";
  EXPECT_EQ(node.start(kOld, kNewer), kOld) << "it is back";
  EXPECT_FALSE(node.has_left(kOld));
}

TEST(Whereabouts, TheListedAddressIsKeptBehindPortMapping) {
  Starts node(kName);
  EXPECT_EQ(node.start(kOld, kName), kName);
  EXPECT_EQ(node.start(kOld, kName), kName);
  EXPECT_EQ(node.start(kOld), kName) << "the list counts only at the first start";
  EXPECT_TRUE(node.habit.told.size() == 1) << "it has not moved";
  EXPECT_EQ(node.start(kOld, kName, kNewer), kNewer) << "a setting says it";
  EXPECT_TRUE(node.has_left(kName));
}

TEST(Whereabouts, TheFirstListIsStaleAfterAMoveWithANewList) {
  for (const std::string& configured : {kNew, kOld}) {  // the move may not be recorded yet
    Starts node(kOld);
    node.start(kOld, kOld);
    node.start(kNew, kNew);
    node.configured = configured;
    EXPECT_EQ(node.start(kNew, kOld), kNew);
    for (int port = 10; port < 30; ++port) {
      const std::string moved = "tcp://h:" + std::to_string(port);
      EXPECT_EQ(node.start(moved, kOld), moved);
    }
    EXPECT_EQ(node.start(kOld, kOld), kOld) << "it is back";
  }
}

TEST(Whereabouts, AMoveBackBehindTheSamePortMappingNeedsASetting) {
  const std::string other = "tcp://m:9";
  Starts node(kName);
  node.start(kOld, kName);
  EXPECT_EQ(node.start(kOld, other), other);
  EXPECT_EQ(node.start(kOld, kName), kName) << "the configuration still has it";
  node.configured = other;
  EXPECT_EQ(node.start(kOld, other), other);
  EXPECT_EQ(node.start(kOld, kName), other) << "the list may be the old one";
  EXPECT_EQ(node.start(kOld, kName, kName), kName);
  EXPECT_EQ(node.start(kOld, kName), kName) << "the setting is needed once";
}

TEST(Whereabouts, AListedAddressAppliesAgainAtItsListenAddress) {
  const std::string other = "tcp://m:9";
  Starts node(kName);
  node.start(kOld, kName);
  node.configured = node.start(kNew, other);
  EXPECT_EQ(node.start(kNew, kName), other);
  EXPECT_EQ(node.start(kOld, kName), kName);
}

TEST(Whereabouts, AStaleEntryIsRecognizedWithoutItsListenAddress) {
  Starts upgraded(kNew);  // release 0.10 kept only the latest given address
  upgraded.habit = {{{kNew, kNew}}, {kNew, kOld}};
  EXPECT_EQ(upgraded.start(kNewer, kOld), kNewer);
  Starts replaced(kNew);  // its disk is younger than the move
  replaced.start(kNew);
  EXPECT_EQ(replaced.start(kNew, kOld), kNew);
  replaced.configured = replaced.start(kNewer, kOld);
  EXPECT_EQ(replaced.configured, kNewer);
  EXPECT_EQ(replaced.start(kNew, kOld), kNew);
}

TEST(Whereabouts, AnAddressSetByAnOperatorDoesNotCountAsAFormerAddress) {
  Starts node;
  EXPECT_EQ(node.start(kOld), kOld);
  node.configured = kName;  // raftcs member add
  EXPECT_EQ(node.start(kOld), kOld);
  EXPECT_EQ(node.start(kNew), kNew);
  EXPECT_FALSE(node.has_left(kName));
}

TEST(Whereabouts, OnlyTheLatestFormerAddressesAreKept) {  // kLeftAddressesMax
  Starts node;
  for (int port = 1; port <= 8; ++port) node.start("tcp://h:" + std::to_string(port));
  EXPECT_TRUE(node.has_left("tcp://h:1"));
  node.start("tcp://h:9");
  EXPECT_FALSE(node.has_left("tcp://h:1"));
  EXPECT_TRUE(node.has_left("tcp://h:2"));
}

TEST(Whereabouts, ADirectoryOfAnOlderReleaseInfersMovesFromTheConfiguration) {
  Starts moved(kOld);
  EXPECT_EQ(moved.start(kNew), kNew);
  EXPECT_TRUE(moved.has_left(kOld)) << "the same host";
  Starts outdated(kNew);
  EXPECT_EQ(outdated.start(kNew, kOld), kNew) << "the configuration knows better than the list";
  Starts mapped(kName);
  EXPECT_EQ(mapped.start(kNew), kNew);
  EXPECT_FALSE(mapped.has_left(kName));
}

class WhereaboutsFile : public testing::Test {
 protected:
  void SetUp() override {
    options_.id = NodeId(1);
    options_.data_dir = "/d";
    ASSERT_TRUE(disk_.make_directories("/d").is_ok());
  }
  // Starts a node that listens on these peer and client addresses, with the initial cluster list.
  void start(const std::string& peers, const std::string& clients,
             const std::string& listed_peers = "tcp://h:10") {
    raft::Member self;
    self.id = NodeId(1);
    self.peer_address = "tcp://h:10";
    self.client_address = "tcp://h:11";
    raft::Membership m;
    m.members = {self};
    raft::BootImage image;
    raft::Entry config, other;
    config.index = Index(1);
    config.type = raft::EntryType::config;
    config.payload = raft::encode_membership(m);
    other.index = Index(2);
    image.entries = {config, other};
    options_ = fresh();
    warnings_.clear();
    const Status done = settle_whereabouts(disk_, image, {"", "tcp://h:11", clients, clients},
                                           {"", listed_peers, peers, peers}, &options_, &warnings_);
    EXPECT_TRUE(done.is_ok()) << done.text();
  }
  Options fresh() const {
    Options o;
    o.id = options_.id;
    o.data_dir = options_.data_dir;
    return o;
  }
  sim::SimDisk disk_;
  Options options_;
  std::vector<std::string> warnings_;
};

TEST_F(WhereaboutsFile, RemembersAddressesAcrossRestarts) {
  start("tcp://h:10", "tcp://h:11");
  EXPECT_EQ(options_.other_place, Place());
  EXPECT_TRUE(options_.left_clients.empty());
  start("tcp://h:10", "tcp://h:21");
  EXPECT_EQ(options_.peer_advertise, "tcp://h:10");
  EXPECT_EQ(options_.client_advertise, "tcp://h:21");
  EXPECT_EQ(options_.left_clients, std::vector<std::string>{"tcp://h:11"});
  start("tcp://h:20", "tcp://h:21");
  EXPECT_EQ(options_.peer_advertise, "tcp://h:20");
  EXPECT_EQ(options_.other_place, (Place{"tcp://h:10", "tcp://h:21"})) << "both are tried";
}

TEST_F(WhereaboutsFile, ADoubtfulChoiceNamesTheSetting) {
  const auto warns = [this] {
    return warnings_.size() == 1 && warnings_[0].contains("set server.peer_advertise");
  };
  start("tcp://h:10", "tcp://h:11");
  start("tcp://h:20", "tcp://h:11", "tcp://h:20");
  EXPECT_TRUE(warnings_.empty());
  start("tcp://h:20", "tcp://h:11");
  EXPECT_EQ(options_.peer_advertise, "tcp://h:20");
  EXPECT_TRUE(warns());
  start("tcp://h:20", "tcp://h:11", kName);
  EXPECT_EQ(options_.peer_advertise, kName);
  EXPECT_TRUE(warns());
  start("tcp://h:20", "tcp://h:11", kName);
  EXPECT_TRUE(warnings_.empty());
}

TEST_F(WhereaboutsFile, WithoutTheFileBothAddressesAreTried) {
  start("tcp://h:20", "tcp://h:21");
  EXPECT_EQ(options_.peer_advertise, "tcp://h:10");
  EXPECT_EQ(options_.other_place, (Place{"tcp://h:20", "tcp://h:21"}));
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
