// The limit of state files follows the feature level, and a write in create is named as the cause
// of a failed restore. Both hold in-process and isolated.
#include "tests/unit/storage/storage_fixture.hpp"
#include "twins.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

class RotatingFiles : public testing::TestWithParam<bool> {
 protected:
  void start(files::Home* home = nullptr) {
    Options options;
    options.files = {"*"};
    const uint64_t next_id = node_ ? node_->next_id : 0;
    node_.emplace(built("plugins-hostile/rotating.so"), options, GetParam(), false, home);
    node_->next_id = next_id;
  }
  void raise(uint32_t level) { ASSERT_TRUE(node_->apply({rsm::RaiseLevel{level}}).is_ok()); }

  std::optional<Node> node_;
};

TEST_P(RotatingFiles, RemovedFilesCountUntilLevel11) {
  start();
  raise(10);
  node_->begin("org.test.rotating");
  EXPECT_EQ(node_->call("1100"), "77");
  raise(11);
  EXPECT_EQ(node_->call("1100"), "0");
  EXPECT_EQ(node_->call("fill"), "1021");
}

TEST_P(RotatingFiles, ANewInstanceKeepsTheRuleOfItsLevel) {
  for (const uint32_t level : {10, 11}) {
    const std::string refused = level == 10 ? "79" : "0";
    start();
    raise(level);
    node_->begin("org.test.rotating");
    EXPECT_EQ(node_->call("5"), "0");
    const std::string snapshot = node_->snapshot();
    ASSERT_TRUE(node_->apply({rsm::RenameService{ServiceNum(1), "renamed"}}).is_ok());
    EXPECT_EQ(node_->call("1100"), refused);
    start();
    ASSERT_TRUE(node_->restore(snapshot).is_ok());
    kill_children();
    EXPECT_EQ(node_->call("1100"), refused);
  }
}

// A new process replays the calls before the raise under the earlier rule.
TEST_P(RotatingFiles, TheRaiseSurvivesTheProcess) {
  start();
  raise(10);
  node_->begin("org.test.rotating");
  EXPECT_EQ(node_->call("1100"), "77");
  raise(11);
  kill_children();
  EXPECT_EQ(node_->call("1100"), "0");
  (void)node_->snapshot();
  EXPECT_EQ(node_->call("1"), "0");
  kill_children();
  EXPECT_EQ(node_->call("1100"), "0");
}

TEST_P(RotatingFiles, AWriteInCreateIsNotCorruption) {
  const storage::TemporaryDirectory data;
  const auto disk = sys::posix_file_system();
  files::Home home;
  home.fs = disk.get();
  home.where = files::of_service(data.path(), 1);
  start(&home);
  node_->begin("org.test.starts");
  const std::string snapshot = node_->snapshot();
  start(&home);
  const Status restored = node_->restore(snapshot);
  EXPECT_NE(restored.text().find("changed its state files in create"), std::string::npos)
      << restored.text();
  EXPECT_EQ(home.lost, files::Lost::no);
  node_.reset();
}

INSTANTIATE_TEST_SUITE_P(Isolated, RotatingFiles, testing::Bool());

}  // namespace
}  // namespace raftcs::isolated::TEST_FILE
