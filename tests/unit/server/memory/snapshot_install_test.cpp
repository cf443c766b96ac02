// snapshot_install_test.cpp: when a member drops its tables for a snapshot, and who frees them.
#include "server/memory/snapshot_install.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include "server/lanes/apply_lane.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "table_store/store.hpp"
#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using Step = SnapshotInstall::Step;
constexpr uint64_t kMiB = 1 << 20;

sys::MemoryUsage usage_with(uint64_t free_bytes) {
  return {2000 * kMiB - free_bytes, 2000 * kMiB, "the cgroup"};
}

TEST(SnapshotInstall, ASnapshotNeedsTwiceItsSizeAndTheReserve) {
  EXPECT_TRUE(snapshot_fits(400 * kMiB, 1, {}));
  EXPECT_TRUE(snapshot_fits(400 * kMiB, 1, {.resident = usage_with(900 * kMiB)}));
  EXPECT_FALSE(snapshot_fits(400 * kMiB, 1, {.resident = usage_with(899 * kMiB)}));
  EXPECT_TRUE(snapshot_fits(400 * kMiB, 9, {.address_space_bytes = sys::kNoMemoryLimit}));
  EXPECT_TRUE(snapshot_fits(400 * kMiB, 1, {.address_space_bytes = 900 * kMiB}));
  EXPECT_FALSE(snapshot_fits(400 * kMiB, 2, {.address_space_bytes = 900 * kMiB}));
}

TEST(SnapshotInstall, DropsOnceAndWaitsForALimitedTime) {
  const SnapshotInstall::Facts held{.fits = false, .has_tables = true, .has_old_stores = true};
  SnapshotInstall install;
  EXPECT_EQ(install.next({.fits = true, .has_tables = true}), Step::restore);
  EXPECT_EQ(install.next({.fits = false}), Step::restore);
  ASSERT_EQ(install.next(held), Step::drop_tables);
  install.took(Step::drop_tables);
  EXPECT_EQ(install.next({.fits = false, .has_tables = true}), Step::restore);
  for (uint32_t i = 0; i < SnapshotInstall::kWaitsMax; ++i) {
    ASSERT_EQ(install.next(held), Step::wait);
    install.took(Step::wait);
  }
  ASSERT_EQ(install.next(held), Step::restore);
  install.took(Step::restore);
  EXPECT_EQ(install.next(held), Step::drop_tables);
}

TEST(OldStores, FreesInStepsAfterTheLastPin) {
  auto tables = store::Store::create().value();
  for (char key = 0; key < 40; ++key)
    ASSERT_TRUE(tables->put(std::string(3, key), std::string(kMiB, 'v')).is_ok());
  auto pin = tables->pin();
  const std::weak_ptr<const store::Memory> memory = pin->memory;
  OldStores old;
  old.track(ServiceNum(1), pin->memory);
  tables = store::Store::create().value();  // as in a rebuild
  old.track(ServiceNum(1), tables->pin()->memory);
  EXPECT_FALSE(old.free_step());
  pin.reset();
  EXPECT_GE(memory.lock()->resident_bytes(), 40 * kMiB);
  EXPECT_TRUE(old.free_step());
  EXPECT_GE(memory.lock()->resident_bytes(), 20 * kMiB);
  EXPECT_LE(memory.lock()->resident_bytes(), 30 * kMiB);
  while (old.free_step()) continue;
  EXPECT_TRUE(memory.expired() && old.is_empty());
}

// `behind_` has the first row, and the published snapshot also the second row and a ledger.
class LaneInstall : public ::testing::Test {
 protected:
  struct Types : sim::LedgerTypes {
    bool is_missing = false;
    const raftcs_sm_type_t* find(const std::string& id) override {
      return is_missing ? nullptr : sim::LedgerTypes::find(id);
    }
  };

  void SetUp() override {
    storage::Identity identity;
    identity.node = NodeId(1);
    identity.cluster.bytes[0] = identity.incarnation.bytes[0] = 1;
    ASSERT_TRUE(storage::DataDir::create(disk_, "/data", identity).is_ok());
    dir_ = storage::DataDir::open(disk_, "/data", {}, nullptr).value();
    ApplyLane maker(*dir_, maker_types_, {});
    behind_.emplace(*dir_, types_, rsm::Limits());
    const ApplyJob first =
        entry(1, {rsm::RaiseLevel{rsm::kLevelMax},
                  rsm::CreateService{.name = "t", .type = "org.test.t", .tables = true},
                  put(1, store::kSchemaKey), put(2, row(1))});
    jobs_ = {first};
    pin_ = run(*behind_).tables.at(0).second;
    memory_ = pin_->memory;
    jobs_ = {first, entry(2, {put(3, row(2)), rsm::CreateService{"ledger", sim::kLedgerType}}),
             ApplyBeginSnapshot{}};
    ApplyDone begun = run(maker);
    SnapshotJob job = SnapshotWrite{std::move(begun.snapshot), begun.snapshot_meta};
    const SnapshotDone done = SnapshotLane(*dir_, disk_, "/data").run(job, [] { return false; });
    QueryItem query;
    query.service = ServiceNum(1);
    jobs_ = {ApplyRestore{std::get<SnapshotWritten>(done).meta}, ApplyQueries{{query}}};
  }

  static std::string row(int number) {
    return store::key_in(store::Space::first_table, std::to_string(number));
  }
  static rsm::Transaction put(uint64_t number, std::string_view key) {
    ByteWriter writes;
    store::append_write(&writes, key, "value");
    return {.service = ServiceNum(1), .number = number, .writes = writes.take_bytes()};
  }
  static ApplyEntries entry(uint64_t index, const std::vector<rsm::Op>& ops) {
    rsm::OpsWriter writer;
    for (const rsm::Op& op : ops) writer.add(op);
    return {{{Index(index), Term(1), raft::EntryType::ops, LogTime(), writer.take()}}};
  }
  ApplyDone run(ApplyLane& lane) {
    ApplyDone done;
    lane.run(&jobs_, &done);
    return done;
  }
  void set_free_bytes(uint64_t bytes) {
    behind_->set_memory_meter([bytes] { return FreeMemory{.resident = usage_with(bytes)}; });
  }
  void expect_restore() {
    const ApplyDone done = run(*behind_);
    ASSERT_TRUE(done.restored && !done.is_blocked() && !done.has_dropped_tables);
    EXPECT_EQ(done.tables.at(0).second->rows, 3u);
    EXPECT_EQ(done.table_queries.size(), 1u);
  }

  sim::SimDisk disk_;
  std::unique_ptr<storage::DataDir> dir_;
  Types types_, maker_types_;
  std::optional<ApplyLane> behind_;
  std::vector<ApplyJob> jobs_;
  tables::Pinned pin_;  // as the node holds it
  std::weak_ptr<const store::Memory> memory_;
};

TEST_F(LaneInstall, KeepsTablesThatFitAndFreesThemItself) {
  set_free_bytes(1000 * kMiB);
  expect_restore();
  EXPECT_TRUE(behind_->trim_tables().has_more);
  EXPECT_TRUE(pin_->tree().get(row(1)));
  pin_.reset();
  EXPECT_FALSE(memory_.expired());
  behind_->trim_tables();
  EXPECT_TRUE(memory_.expired());
}

TEST_F(LaneInstall, FreesADroppedServiceItself) {
  jobs_ = {entry(2, {rsm::DropService{ServiceNum(1)}})};
  ASSERT_EQ(run(*behind_).output.services_dropped.size(), 1u);
  pin_.reset();
  EXPECT_FALSE(memory_.expired());
  behind_->trim_tables();
  EXPECT_TRUE(memory_.expired());
}

TEST_F(LaneInstall, WaitsForTheLastReaderAndThenForAPlugin) {
  set_free_bytes(0);
  const ApplyDone dropped = run(*behind_);
  ASSERT_TRUE(dropped.has_dropped_tables && dropped.awaits_memory);
  const store::Tree outline = dropped.tables.at(0).second->tree();
  EXPECT_TRUE(outline.get(store::kSchemaKey) && !outline.get(row(1)));
  EXPECT_TRUE(run(*behind_).awaits_memory);
  EXPECT_TRUE(pin_->tree().get(row(1)));

  pin_.reset();
  types_.is_missing = true;
  const ApplyDone halted = run(*behind_);
  EXPECT_EQ(halted.halted.code(), RAFTCS_ERR_PLUGIN_LOAD);
  EXPECT_TRUE(memory_.expired());
  EXPECT_TRUE(halted.tables.empty() && halted.table_queries.empty());
  types_.is_missing = false;
  expect_restore();
}

// Each outline needs descriptors and address space, also for a service that the snapshot lacks.
TEST_F(LaneInstall, RestoresIfOnlyTheOutlinesLackRoom) {
  std::vector<rsm::Op> ops{rsm::RaiseLevel{rsm::kLevelMax}};
  for (const char* name : {"t", "u", "v"})
    ops.emplace_back(rsm::CreateService{.name = name, .type = "org.test.t", .tables = true});
  std::vector<ApplyJob> install = std::exchange(jobs_, {entry(1, ops)});
  behind_.emplace(*dir_, types_, rsm::Limits());
  ASSERT_EQ(run(*behind_).tables.size(), 3u);
  jobs_ = std::move(install);
  set_free_bytes(0);

  const int free_descriptors[] = {::dup(2), ::dup(2), ::dup(2), ::dup(2)};
  for (const int fd : free_descriptors) ::close(fd);
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit two_stores{static_cast<rlim_t>(free_descriptors[3]) + 1, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &two_stores), 0);
  expect_restore();
  ::setrlimit(RLIMIT_NOFILE, &before);
}

TEST_F(LaneInstall, DropsNothingForASnapshotThatItCannotOpen) {
  set_free_bytes(0);
  std::get<ApplyRestore>(jobs_[0]).meta.index = Index(3);
  const ApplyDone done = run(*behind_);
  EXPECT_FALSE(done.halted.is_ok() || done.has_dropped_tables);
}

// A former leader with a stalled scan lags, and has no free memory.
class NodeInstall : public ::testing::Test {
 protected:
  void SetUp() override {
    lagging_ = cluster_.wait_for_leader();
    test::create_table_service(cluster_, lagging_, "t");
    test::TestTool scan(cluster_, lagging_);
    scan.write();
    old_state_ = scan.listed("state", 7);
    cluster_.memory_usages[lagging_] = usage_with(0);
    cluster_.isolate(lagging_);
    cluster_.run(5 * kNsPerSecond);
    const uint64_t leader = cluster_.wait_for_leader();
    ASSERT_NE(leader, lagging_);
    test::TestTool tool(cluster_, leader);
    for (int i = 0; i < 3; ++i) tool.write();
    state_ = tool.listed("state", 0);
    ASSERT_TRUE(cluster_.admin(leader, "snapshot").status.is_ok());
    cluster_.run(kNsPerSecond);
    cluster_.isolate(lagging_, false);
    ASSERT_TRUE(cluster_.run_until(
        [this] { return test::count_log_lines(cluster_, lagging_, "dropped its tables") == 1; },
        10 * kNsPerSecond));
  }
  void lead() {
    cluster_.run(3 * kNsPerSecond);
    const std::string args = "{\"to\":" + std::to_string(lagging_) + "}";
    ASSERT_TRUE(cluster_.admin(cluster_.wait_for_leader(), "transfer", args).status.is_ok());
    ASSERT_EQ(cluster_.wait_for_leader(), lagging_);
  }

  test::NodeHarness cluster_{3, [](Options& o) { o.trailing_entries = 0; }};
  uint64_t lagging_ = 0, old_state_ = 0, state_ = 0;
};

TEST_F(NodeInstall, EndsScansWithTheCause) {
  EXPECT_NE(cluster_.admin(lagging_, "status").json.find("restoring"), std::string::npos);
  lead();
  test::TestTool tool(cluster_, lagging_);
  EXPECT_EQ(tool.listed("state", 0), state_);
  const wire::QueryResponse refusal = tool.query("read_next", {7, old_state_});
  EXPECT_NE(refusal.result.view().find("dropped its tables"), std::string::npos);
}

TEST_F(NodeInstall, StartsFromTheSnapshotAfterACrash) {
  cluster_.kill(lagging_);
  cluster_.start(lagging_);
  lead();
  EXPECT_EQ(test::TestTool(cluster_, lagging_).listed("state", 0), state_);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
