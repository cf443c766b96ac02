// The process of a state machine with state files exits at some point of a checkpoint. A new
// instance starts from any checkpoint that the node has committed.
#include <memory>
#include <optional>
#include <random>

#include "tests/unit/storage/storage_fixture.hpp"
#include "twins.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

class FilesOfAProcess : public testing::Test {
 protected:
  struct Save {
    std::shared_ptr<rsm::Snapshot> snapshot;
    files::Label label;
    int count = 0;
    std::string bytes = {};
  };

  void SetUp() override {
    setenv("RAFTCS_TEST_STEERING", steering_.path().c_str(), 1);
    home_.where = files::of_service(data_.path(), 1);
    home_.bounds.pages_in_memory = 8;
    start();
    node_->begin("org.test.steered");
    add();
  }
  void start() {
    Options options;
    options.files = {"*"};
    node_.emplace(built("plugins-hostile/steered.so"), options, true, false, home());
  }
  virtual files::Home* home() { return &home_; }
  void kill_process() {
    kill_children();
    EXPECT_EQ(node_->apply({node_->command("add")}).code(), RAFTCS_ERR_PLUGIN_FAILED);
    EXPECT_EQ(node_->registry.supervision.exit, rsm::ProcessExit::killed);
    EXPECT_TRUE(children().empty()) << "the instance must not start another process";
  }
  void restart_at(const Save& save) {
    const uint64_t next_id = node_->next_id;
    const int64_t time_ns = node_->time_ns;
    home_.at = save.label;
    start();
    node_->next_id = next_id;
    node_->time_ns = time_ns;
    count_ = save.count;
    const Status restored = node_->restore(save.bytes);
    ASSERT_TRUE(restored.is_ok()) << restored.text();
    add();
  }

  void tell(const std::string& order) { std::ofstream(steering_.path() + "/" + order).flush(); }
  void revoke(const std::string& order) { std::filesystem::remove(steering_.path() + "/" + order); }
  void add() { EXPECT_EQ(node_->call("add"), std::to_string(++count_)); }
  void ask() {
    const rsm::QueryResult result = node_->machine.query(ServiceNum(1), SessionNum(), {});
    EXPECT_EQ(result.data.str(), std::to_string(count_)) << result.status.text();
  }

  // The checkpoint stays in progress until release().
  Save begin_save() {
    tell("hold-" + std::to_string(count_));
    const files::Label label = home_.next = {node_->machine.applied().value, 0};
    auto snapshot = node_->machine.begin_snapshot();
    EXPECT_TRUE(snapshot.is_ok()) << snapshot.status().text();
    return {snapshot ? std::move(*snapshot) : nullptr, label, count_};
  }
  void release(const Save& save) { revoke("hold-" + std::to_string(save.count)); }
  bool completes(Save* save) {
    release(*save);
    const auto snapshot = std::move(save->snapshot);
    return snapshot != nullptr && Node::write(*snapshot, &save->bytes).is_ok();
  }
  Save save() {
    Save whole = begin_save();
    EXPECT_TRUE(completes(&whole));
    return whole;
  }

  storage::TemporaryDirectory data_, steering_;
  files::Home home_;
  std::optional<Node> node_;
  int count_ = 0;
};

TEST_F(FilesOfAProcess, RecoverWhenTheProcessIsKilledDuringACheckpoint) {
  const Save named = save();
  add();
  Save lost = begin_save();
  add();
  kill_process();
  EXPECT_FALSE(completes(&lost));
  restart_at(named);
  restart_at(save());
}

TEST_F(FilesOfAProcess, KeepACheckpointWrittenJustBeforeAKill) {
  const Save named = save();
  kill_process();
  restart_at(named);
  save();
  restart_at(named);
}

TEST_F(FilesOfAProcess, AreReportedCorruptByAMergeWithoutAnotherCall) {
  home_.durable = save().label;
  std::filesystem::resize_file(home_.where.path("layer-1"), 0);
  Save merging = begin_save();
  EXPECT_FALSE(completes(&merging));
  EXPECT_TRUE(home_.lost == files::Lost::damaged);
}

// This happens when an upgrade takes a snapshot while a checkpoint is in progress.
TEST_F(FilesOfAProcess, KeepACheckpointWhenALaterOneIsLost) {
  Save named = begin_save();
  add();
  Save lost = begin_save();
  ASSERT_TRUE(completes(&named));
  kill_process();
  EXPECT_FALSE(completes(&lost));
  restart_at(named);
  save();
  restart_at(named);
}

TEST_F(FilesOfAProcess, RecoverWhenCheckpointsCompleteOutOfOrder) {
  Save first = begin_save();
  add();
  Save second = begin_save();
  add();
  Save lost = begin_save();
  ASSERT_TRUE(completes(&second));
  add();
  ASSERT_TRUE(completes(&first));
  kill_process();
  EXPECT_FALSE(completes(&lost));
  restart_at(second);
}

// The kill races with the checkpoint. Either outcome is right if the node and the files agree.
TEST_F(FilesOfAProcess, KeepTheCommittedCheckpointWheneverTheProcessIsKilled) {
  std::mt19937 random(3);
  Save named = save();
  for (int round = 0; round < 30 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    add();
    home_.durable = named.label;
    Save next = begin_save();
    for (auto n = random() % 3; n > 0; --n) add();
    release(next);
    usleep(1U << random() % 16);
    kill_process();
    if (completes(&next)) named = next;
    restart_at(named);
    if (random() % 2 == 0) ask();
    save();
    if (random() % 2 == 0) restart_at(named);
  }
}

class JournaledFiles : public FilesOfAProcess {
  files::Home* home() override { return nullptr; }
};

TEST_F(JournaledFiles, RecoverFromAKillAfterAQueryThatWrote) {
  ask();
  add();
  kill_children();
  add();
}

TEST_F(JournaledFiles, AFailureDuringReplayIsReportedWithItsCause) {
  tell("fail");
  kill_children();
  const rsm::QueryResult result = node_->machine.query(ServiceNum(1), SessionNum(), {});
  const std::string said = result.status.text();
  EXPECT_NE(said.find("the disk is away"), std::string::npos) << said;
  EXPECT_EQ(said.find("not deterministic"), std::string::npos) << said;
  revoke("fail");
  add();
}

TEST_F(JournaledFiles, AreNotSnapshottedAfterAnIncompleteReplay) {
  tell("fail");
  kill_children();
  EXPECT_FALSE(node_->machine.begin_snapshot().is_ok());
  revoke("fail");
  add();
}

TEST_F(JournaledFiles, AreNotQueriedAfterAnIncompleteReplay) {
  tell("fail");
  kill_children();
  EXPECT_FALSE(node_->machine.query_beside(ServiceNum(1), SessionNum(1), {}));
  revoke("fail");
  ask();
  add();
}

class RepeatedCall : public JournaledFiles, public testing::WithParamInterface<std::string> {};

TEST_P(RepeatedCall, ADifferentResultHaltsTheService) {
  tell(GetParam());
  kill_children();
  const std::string said = node_->call("add");
  EXPECT_NE(said.find("the plugin is not deterministic"), std::string::npos) << said;
}
INSTANTIATE_TEST_SUITE_P(Ways, RepeatedCall, testing::Values("other-reply", "other-code", "push"));

}  // namespace
}  // namespace raftcs::isolated::TEST_FILE
