// directory_type_test.cpp: the checkpoints of a type with its own directory, and transfers.
#include "plugin/directory_type.hpp"

#include <gtest/gtest.h>

#include <cstring>

#include "checkpoints/directory_root.hpp"
#include "checkpoints/home.hpp"
#include "raftcs_plugin.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

struct Empty : raftcs_sm::DirectoryMachine {
  static constexpr raftcs_sm::Type kType{.id = "org.test.empty", .flags = RAFTCS_SM_OWN_DIRECTORY};
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {}
  void begin() override {}
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  void checkpoint(const std::string&) override {}
};

const void* offer_home(const raftcs_host_t* host, const char* id) {
  return std::strcmp(id, files::kHomeExtension) == 0 ? host->ctx : nullptr;
}

TEST(DirectoryType, ACheckpointDiscardsStagedFilesUnlessATransferHasBegunMeanwhile) {
  for (const bool has_transfer_begun : {false, true}) {
    sim::SimDisk disk;
    files::Home home;
    home.fs = &disk;
    home.where = files::of_service("/data", 1);
    const files::DirectoryRoot root = files::DirectoryRoot::of(home.where);
    const raftcs_host_t host{sizeof host, 6, &home,
                             [](const raftcs_host_t*, int32_t, const char*, size_t) {}, offer_home};
    const raftcs_sm_type_t* type = *with_directory(raftcs_sm::type_of<Empty>());
    const raftcs_sm_args_t args{sizeof args, 1, "store"};
    void *sm = nullptr, *snapshot = nullptr;
    ASSERT_EQ(type->create(&host, &args, &sm), RAFTCS_OK);
    ASSERT_TRUE(disk.make_directories(root.incoming()).is_ok());
    ASSERT_EQ(type->snapshot_begin(sm, &snapshot), RAFTCS_OK);
    disk.before_sync([&](const std::string& path) {
      if (has_transfer_begun && path == root.path) ++home.openings;
    });
    raftcs_writer_t writer{};
    writer.write = [](const raftcs_writer_t*, const void*, size_t) -> raftcs_status_t {
      return RAFTCS_OK;
    };
    EXPECT_EQ(type->snapshot_write(sm, snapshot, &writer), RAFTCS_OK);
    EXPECT_EQ(*disk.exists(root.incoming()), has_transfer_begun);
    type->snapshot_end(sm, snapshot);
    type->destroy(sm);
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
