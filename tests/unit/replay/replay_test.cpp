// Offline replay of a data directory that the test writes entry by entry.
#include "replay/replay.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>

#include "rsm/ops.hpp"
#include "storage/data_dir.hpp"

namespace raftcs::replay::TEST_FILE {
namespace {

std::string plugin(const std::string& name) {
  return std::string(RAFTCS_BINARY_DIR) + "/plugins-hostile/" + name + ".so";
}

class Replay : public testing::Test {
 protected:
  void SetUp() override {
    char name[] = "/tmp/raftcs-replay-XXXXXX";
    ASSERT_NE(mkdtemp(name), nullptr);
    directory_ = name;
    storage::Identity identity;
    identity.cluster.bytes[0] = identity.incarnation.bytes[0] = 1;
    identity.node = NodeId(1);
    ASSERT_TRUE(storage::DataDir::create(*fs_, data(), identity).is_ok());
    rsm::CreateSession session;
    session.id.bytes[0] = session.proof.bytes[0] = 7;
    session.timeout_ms = 60'000;
    add(session);
    add(rsm::CreateService{"sum", "org.test.sum", 1});
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string data() const { return directory_ + "/data"; }
  void add(const rsm::Op& op) {
    rsm::OpsWriter ops;
    ops.add(op);
    const Index index = entries_.empty() ? Index(1) : entries_.back().index.next();
    entries_.push_back({index, Term(1), raft::EntryType::ops, LogTime{1000}, ops.take()});
  }
  // Returns the index of the command's entry.
  Index command(const std::string& text, ServiceNum service = ServiceNum(1)) {
    add(rsm::Command{SessionNum(1), RequestId(++requests_), RequestId(1), service,
                     Bytes::copy(text)});
    return entries_.back().index;
  }
  std::unique_ptr<storage::DataDir> open() {
    storage::Options options;
    options.segment_bytes = 1 << 20;
    auto dir = storage::DataDir::open(*fs_, data(), options, nullptr);
    EXPECT_TRUE(dir.is_ok()) << dir.status().text();
    return std::move(*dir);
  }
  void store() {
    storage::WriteBatch batch;
    batch.hard_state = raft::HardState{Term(1), NodeId(1)};
    batch.append = entries_;
    ASSERT_TRUE(open()->write(batch).is_ok());
  }

  Status run(const std::string& name, const std::string& against = "") {
    options_.data = data();
    options_.plugin = plugin(name);
    options_.against = against.empty() ? "" : plugin(against);
    steps_.clear();
    return replay::run(*fs_, options_, [&](const Step& step) { steps_.push_back(step); });
  }
  std::vector<Step> of(StepKind kind) const {
    std::vector<Step> found;
    for (const Step& step : steps_)
      if (step.kind == kind) found.push_back(step);
    return found;
  }
  Step difference(const std::string& later) {
    const Status status = run(later, "sum_1");
    EXPECT_TRUE(status.is_ok()) << status.text();
    const auto found = of(StepKind::difference);
    EXPECT_LE(found.size(), 1u);
    return found.empty() ? Step() : found.front();
  }

  std::string directory_;
  std::unique_ptr<sys::FileSystem> fs_ = sys::posix_file_system();
  std::vector<raft::Entry> entries_;
  uint64_t requests_ = 0;
  Options options_;
  std::vector<Step> steps_;
};

TEST_F(Replay, RemovedStateFilesCountUntilLevel11) {
  add(rsm::RaiseLevel{10});
  add(rsm::CreateService{"logs", "org.test.rotating", 1, true});
  command("1100", ServiceNum(2));
  add(rsm::RaiseLevel{11});
  command("1100", ServiceNum(2));
  store();
  const Status status = run("rotating");
  ASSERT_TRUE(status.is_ok()) << status.text();
  const std::vector<Step> commands = of(StepKind::command);
  ASSERT_EQ(commands.size(), 2u);
  EXPECT_EQ(commands[0].reply.str(), "77");
  EXPECT_EQ(commands[1].reply.str(), "0");
}

TEST_F(Replay, ReportsEveryCommandAndItsReply) {
  command("5");
  command("reset");
  command("x", ServiceNum(9));
  const Index last = command("6");
  store();
  ASSERT_TRUE(run("sum_1").is_ok());
  const auto commands = of(StepKind::command);
  ASSERT_EQ(commands.size(), 4u);
  EXPECT_EQ(commands[0].reply.view(), "5");
  EXPECT_EQ(commands[1].app_code, 1);
  EXPECT_EQ(commands[2].text, "not run: there is no such service");
  EXPECT_EQ(commands[3].reply.view(), "11");
  EXPECT_EQ(commands[3].index, last);
  EXPECT_EQ(commands[3].service, "sum");
  EXPECT_EQ(of(StepKind::end).front().text, "6 entries; sum: 3 commands, 1 refused");
  // A crash in the plugin is attributed to the call that was reported last.
  EXPECT_EQ(of(StepKind::call)[0].text, "init");
  EXPECT_EQ(of(StepKind::call)[1].text, "") << "it has come back";
  EXPECT_EQ(of(StepKind::call)[2].text, "create");

  options_.to = Index(3);
  ASSERT_TRUE(run("sum_1").is_ok());
  EXPECT_EQ(of(StepKind::command).size(), 1u);
  options_.to = last.next();
  EXPECT_EQ(run("sum_1").code(), RAFTCS_ERR_NOT_FOUND);
}

TEST_F(Replay, OmitsCommandsThatTheClusterSkipped) {
  command("5");
  const Index skipped = command("100");
  command("6");
  store();
  ASSERT_TRUE(storage::write_skips(*fs_, data(), {{skipped, "sum"}}).is_ok());
  ASSERT_TRUE(run("sum_1").is_ok());
  const auto commands = of(StepKind::command);
  ASSERT_EQ(commands.size(), 3u);
  EXPECT_EQ(commands[1].reply.view(), "");
  EXPECT_EQ(commands[2].reply.view(), "11");
  EXPECT_NE(of(StepKind::note).front().text.find("as an operator requested"), std::string::npos);
  EXPECT_EQ(difference("sum_1").text, "");
}

TEST_F(Replay, NeedsNoPluginForServicesOfOtherTypes) {
  add(rsm::CreateService{"jobs", "org.example.elsewhere", 3});
  command("x", ServiceNum(2));
  command("5");
  store();
  ASSERT_TRUE(run("sum_1").is_ok());
  ASSERT_EQ(of(StepKind::command).size(), 1u);
  const Status none = run("correct");
  EXPECT_EQ(none.code(), RAFTCS_ERR_NOT_FOUND);
  EXPECT_NE(none.text().find("available services: sum of type org.test.sum, jobs of type"),
            std::string::npos)
      << none.text();
}

TEST_F(Replay, NamesTheFirstEntryThatDiffers) {
  for (int i = 0; i < 300; ++i) command("1");
  const Index reset = command("reset");
  for (int i = 0; i < 700; ++i) command("1");
  store();
  // A new snapshot format is not a difference if the new plugin reads the old format.
  EXPECT_EQ(difference("sum_2").text, "");
  const Step rewrites = difference("sum_2_unguarded");
  EXPECT_EQ(rewrites.index, reset);
  EXPECT_EQ(rewrites.data.view(), "reset");
  EXPECT_EQ(rewrites.earlier_code, 1);
  EXPECT_EQ(rewrites.app_code, 0);
  // The replies are equal but the states differ, and states are not compared after every entry.
  const Step drifts = difference("sum_2_drifts");
  EXPECT_EQ(drifts.index, reset);
  EXPECT_EQ(drifts.service, "sum");
  EXPECT_EQ(drifts.text, "a different state, though all replies were equal");
  const auto calls = of(StepKind::call);
  EXPECT_TRUE(std::any_of(calls.begin(), calls.end(), [](const Step& call) {
    return call.text == "restore" && call.plugin == plugin("sum_1");
  })) << "it went back to the last equal state";
  ASSERT_EQ(of(StepKind::command).size(), 1u) << "that entry's commands are told";
  EXPECT_EQ(of(StepKind::command).front().data.view(), "reset");
}

TEST_F(Replay, ComparesMoreThanReplies) {
  command("5");
  const Index second = command("6");
  store();
  const Step digests = difference("sum_2_digests");
  EXPECT_EQ(digests.index, Index(2)) << "where the service begins";
  EXPECT_NE(digests.text.find("it needs another digest_kind"), std::string::npos) << digests.text;
  const Step pushes = difference("sum_2_pushes");
  EXPECT_EQ(pushes.index, second.prev());
  EXPECT_EQ(pushes.text, "an extra push");
  EXPECT_EQ(pushes.reply.view(), "more");
  const Step wakes = difference("sum_2_wakes");
  EXPECT_EQ(wakes.index, second);
  EXPECT_EQ(wakes.text, "a different timer deadline");
}

TEST_F(Replay, ReportsEntriesThatMayBeUncommitted) {
  command("5");
  store();
  ASSERT_TRUE(run("sum_1").is_ok());
  ASSERT_EQ(of(StepKind::note).size(), 1u);
  EXPECT_EQ(of(StepKind::note).front().index, Index(1));
  storage::WriteBatch batch;
  batch.commit = Index(2);
  batch.hard_state = raft::HardState{Term(2), NodeId(1)};
  ASSERT_TRUE(open()->write(batch).is_ok());
  ASSERT_TRUE(run("sum_1").is_ok());
  EXPECT_EQ(of(StepKind::note).front().index, Index(3));
}

TEST_F(Replay, ReportsABehaviourVersionThatThePluginLacks) {
  command("5");
  add(rsm::RaiseVersion{ServiceNum(1), 2});
  store();
  const Status status = run("sum_1");
  EXPECT_NE(status.text().find("offers 1 to 1"), std::string::npos) << status.text();
}

TEST_F(Replay, LeavesTheDirectoryAsItIs) {
  command("5");
  store();
  {
    const auto node = open();
    const Status status = run("sum_1");
    EXPECT_EQ(status.code(), RAFTCS_ERR_BAD_STATE);
    EXPECT_NE(status.text().find("in use by another node: stop it"), std::string::npos);
  }
  std::map<std::string, std::string> before, after;
  const auto read = [&](std::map<std::string, std::string>* out) {
    for (const auto& file : std::filesystem::directory_iterator(data())) {
      std::ifstream in(file.path(), std::ios::binary);
      (*out)[file.path()] = std::string(std::istreambuf_iterator<char>(in), {});
    }
  };
  read(&before);
  ASSERT_TRUE(run("sum_1").is_ok());
  read(&after);
  EXPECT_TRUE(before == after);
}

TEST_F(Replay, ReportsACorruptLogAndReplaysTheEntriesBeforeIt) {
  for (int i = 0; i < 50; ++i) command(std::string(600, 'x'));
  store();
  ASSERT_TRUE(open()->write({}).is_ok());  // a later durable write rules out a torn tail
  const std::string log = data() + "/log-0000000000000001";
  std::fstream file(log, std::ios::in | std::ios::out | std::ios::binary);
  ASSERT_TRUE(file.good()) << log;
  file.seekp(20'000);
  file.put('!');
  file.close();
  ASSERT_TRUE(run("sum_1").is_ok());
  ASSERT_FALSE(of(StepKind::note).empty());
  EXPECT_NE(of(StepKind::note).front().text.find("corrupt"), std::string::npos);
  const size_t commands = of(StepKind::command).size();
  EXPECT_GT(commands, 10u);
  EXPECT_LT(commands, 50u);
}

TEST_F(Replay, FailsWithoutADataDirectory) {
  options_.data = directory_ + "/nowhere";
  const auto ignore = [](const Step&) {};
  EXPECT_EQ(replay::run(*fs_, options_, ignore).code(), RAFTCS_ERR_NOT_FOUND);
  options_.data = directory_;
  EXPECT_EQ(replay::run(*fs_, options_, ignore).code(), RAFTCS_ERR_NOT_FOUND);
}

}  // namespace
}  // namespace raftcs::replay::TEST_FILE
