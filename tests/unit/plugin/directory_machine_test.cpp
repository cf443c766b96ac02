// The C descriptor that raftcs_plugin.hpp makes of a DirectoryMachine.
#include <gtest/gtest.h>

#include <cstring>
#include <string>
#include <vector>

#include "raftcs_plugin.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

std::vector<std::string> events;

class Engine : public raftcs_sm::DirectoryMachine {
 public:
  void begin() override {
    if (setting("fail")) throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "bad table");
    events.push_back(std::string(directory()) + " " + std::string(setting("cache").value_or("-")));
  }
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {}
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {
    throw raftcs_sm::Error(RAFTCS_ERR_IO, "bad block");
  }
};

class Pausing : public Engine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.pausing",
                                         .flags = RAFTCS_SM_OWN_DIRECTORY};

 private:
  void checkpoint(const std::string& target) override { events.push_back("paused " + target); }
};

class Concurrent : public Engine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.concurrent",
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_SNAPSHOT};
  std::unique_ptr<Checkpoint> begin_checkpoint() override {
    struct View : Checkpoint {
      ~View() override { events.emplace_back("released"); }
      void write(const std::string& target) override { events.push_back("copied " + target); }
    };
    return std::make_unique<View>();
  }
  void restore(uint32_t version, raftcs_sm::Reader&) override {
    events.push_back("migrated " + std::to_string(version));
  }
};

struct Streamed : raftcs_sm::FilesMachine {
  static constexpr raftcs_sm::Type kType{.id = "org.test.streamed", .host_minor_required = 3};
};

static_assert(raftcs_sm::host_minor_required<Streamed>() == 3);
static_assert(raftcs_sm::host_minor_required<Streamed, Pausing>() == 6);
static_assert(decltype(raftcs_sm::detail::lacks_checkpoint<Engine, false>(0))::value);
static_assert(decltype(raftcs_sm::detail::lacks_checkpoint<Pausing, true>(0))::value);
static_assert(decltype(raftcs_sm::detail::lacks_checkpoint<Concurrent, false>(0))::value);

class DirectoryMachineTest : public ::testing::Test {
 protected:
  DirectoryMachineTest() { events.clear(); }
  ~DirectoryMachineTest() override {
    if (sm_ != nullptr) type_->destroy(sm_);
  }

  template <class T>
  raftcs_status_t create(const char* setting = nullptr) {
    setting_ = setting;
    type_ = raftcs_sm::type_of<T>();
    const raftcs_sm_args_t args{sizeof args, 1, "store"};
    return type_->create(&host_, &args, &sm_);
  }
  raftcs_status_t write(void* snapshot) {
    const void* const found = type_->extension(sm_, RAFTCS_SM_CHECKPOINT_EXTENSION);
    return static_cast<const raftcs_checkpoint_functions_t*>(found)->write(sm_, snapshot, "next");
  }
  raftcs_status_t restore() {
    const raftcs_snapshot_info_t info{sizeof info, 1, 9};
    return type_->restore(sm_, &info, nullptr);
  }

  static void log(const raftcs_host_t*, int32_t, const char* text, size_t size) {
    events.emplace_back(text, size);
  }
  static const void* extension(const raftcs_host_t* host, const char* id) {
    const auto& test = *static_cast<DirectoryMachineTest*>(host->ctx);
    if (std::strcmp(id, RAFTCS_DIRECTORY_EXTENSION) == 0) return &test.directory_;
    const bool has_settings = test.setting_ != nullptr;
    return has_settings && std::strcmp(id, RAFTCS_SETTINGS_EXTENSION) == 0 ? &test.settings_
                                                                           : nullptr;
  }

  using Events = std::vector<std::string>;
  const char* setting_ = nullptr;
  const char* value_ = "64";
  const raftcs_directory_t directory_{sizeof(raftcs_directory_t), 0, "own"};
  const raftcs_service_settings_t settings_{sizeof(raftcs_service_settings_t), 1, &setting_,
                                            &value_};
  const raftcs_host_t host_{sizeof(raftcs_host_t), 6, this, &log, &extension};
  const raftcs_sm_type_t* type_ = nullptr;
  void* sm_ = nullptr;
};

TEST_F(DirectoryMachineTest, CheckpointBetweenCommandsNeedsNoSnapshotFunctions) {
  ASSERT_EQ(create<Pausing>(), RAFTCS_OK);
  EXPECT_TRUE(!type_->snapshot_begin && !type_->snapshot_write && !type_->snapshot_end);
  EXPECT_EQ(write(nullptr), RAFTCS_OK);
  EXPECT_EQ(events, (Events{"own -", "paused next"}));
  EXPECT_EQ(restore(), RAFTCS_ERR_UNSUPPORTED);
}

TEST_F(DirectoryMachineTest, ConcurrentCheckpointIsWrittenAndReleased) {
  ASSERT_EQ(create<Concurrent>("cache"), RAFTCS_OK);
  EXPECT_EQ(restore(), RAFTCS_OK);
  void* snapshot = nullptr;
  ASSERT_EQ(type_->snapshot_begin(sm_, &snapshot), RAFTCS_OK);
  EXPECT_EQ(write(snapshot), RAFTCS_OK);
  type_->snapshot_end(sm_, snapshot);
  EXPECT_EQ(events, (Events{"own 64", "migrated 1", "copied next", "released"}));
}

TEST_F(DirectoryMachineTest, FailureToOpenKeepsItsStatusAndIsLogged) {
  EXPECT_EQ(create<Pausing>("fail"), RAFTCS_ERR_CORRUPT);
  EXPECT_EQ(sm_, nullptr);
  EXPECT_EQ(events, Events{"begin: bad table"});
}

// The host reads that status on the thread of commands, while queries run on others.
TEST_F(DirectoryMachineTest, FailedQueryLeavesTheSharedStatusAlone) {
  ASSERT_EQ(create<Pausing>(), RAFTCS_OK);
  const raftcs_query_t query{};
  EXPECT_EQ(type_->query(sm_, &query, nullptr), RAFTCS_ERR_IO);
  EXPECT_EQ(*static_cast<const raftcs_status_t*>(type_->extension(sm_, RAFTCS_SM_STATUS_EXTENSION)),
            RAFTCS_OK);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
