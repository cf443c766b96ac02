// A replica whose plugin is too old stalls at an entry, and resumes with a newer plugin file.
#include <gtest/gtest.h>

#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

// Records each command with its behaviour version. A later plugin file writes a longer snapshot.
template <uint32_t file, uint32_t oldest = 1>
class Grown : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.grown",
                                         .snapshot_version_write = file,
                                         .snapshot_version_read_min = oldest,
                                         .apply_version_min = oldest,
                                         .apply_version_max = file};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    notes_ += std::to_string(c.apply_version) + std::string(c.data) + " ";
    answer.reply(0, notes_);
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, notes_ + "by " + std::to_string(file));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Copy : raftcs_sm::Snapshot {
      std::string notes;
      void write(raftcs_sm::Writer& out) override {
        out.bytes(notes);
        for (uint32_t i = 1; i < file; ++i) out.u64(i);
      }
    };
    auto copy = std::make_unique<Copy>();
    copy->notes = notes_;
    return copy;
  }
  void restore(uint32_t format, raftcs_sm::Reader& in) override {
    notes_ = in.bytes();
    for (uint32_t i = 1; i < format; ++i) (void)in.u64();
    in.end();
  }

 private:
  std::string notes_;
};

struct GrownRig : Rig {
  GrownRig() {
    types.add(raftcs_sm::type_of<Grown<1>>());
    apply({CreateService{"s", "org.test.grown"}});
    apply({new_session(1)});
    apply({cmd(1, 1, "a")});
  }
  std::vector<Op> raise() const {
    return {cmd(1, 2, "b"), RaiseVersion{ServiceNum(1), 2}, cmd(1, 3, "c")};
  }
};

TEST(NewerFile, AServiceResumesMidEntryWithTheNewerPlugin) {
  GrownRig rig;
  EXPECT_EQ(rig.try_apply(rig.raise()).text(),
            "service 's' runs behaviour version 2 of 'org.test.grown', but the plugin on this node "
            "offers 1 to 1; rename a file that offers it over the old one, or correct the "
            "program that embeds this node");
  EXPECT_EQ(rig.lines(), "1a 1b by 1");
  rig.types.add(raftcs_sm::type_of<Grown<3>>());
  rig.apply(rig.raise());
  EXPECT_EQ(rig.lines(), "1a 1b 2c by 3");
  ASSERT_EQ(rig.out.versions_raised.size(), 1u);
  EXPECT_EQ(rig.out.versions_raised[0].apply_version, 2u);
  // The result equals that of a replica that never stalled.
  GrownRig other;
  other.types.add(raftcs_sm::type_of<Grown<3>>());
  other.apply(other.raise());
  EXPECT_EQ(rig.machine.state_hash(), other.machine.state_hash());
  EXPECT_EQ(bytes_of(rig.machine), bytes_of(other.machine));
}

// The new plugin must support the current behaviour version, and read the old plugin's snapshot.
TEST(NewerFile, APluginWithoutTheCurrentVersionIsRejected) {
  GrownRig rig;
  rig.types.add(raftcs_sm::type_of<Grown<2, 2>>());
  const std::string why = rig.try_apply(rig.raise()).text();
  EXPECT_NE(why.find("runs behaviour version 1 of"), std::string::npos) << why;
  EXPECT_NE(why.find("offers 2 to 2"), std::string::npos) << why;
  EXPECT_EQ(rig.lines(), "1a 1b by 1");
}

TEST(NewerFile, ASnapshotOfALaterFormatNeedsTheNewerPlugin) {
  GrownRig later;
  later.types.add(raftcs_sm::type_of<Grown<2>>());
  later.apply(later.raise());
  const std::string bytes = bytes_of(later.machine);
  GrownRig rig;
  EXPECT_FALSE(rig.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(rig.lines(), "1a by 1") << "all or nothing";
  rig.types.add(raftcs_sm::type_of<Grown<2>>());
  EXPECT_TRUE(rig.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(rig.lines(), "1a 1b 2c by 2");
}

}  // namespace
}  // namespace raftcs::rsm::testing::TEST_FILE
