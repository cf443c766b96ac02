// The index jump: a restored cluster continues far above all numbers that the old one issued.
#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

constexpr uint64_t kTo = 5'000'000'000'000;

// Replies with increasing numbers. An index jump to an odd index fails.
class Numbers : public Scribe {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.numbers", .leaps = true};

  void apply(const raftcs_sm::Command&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(++last_));
  }
  void leap(const raftcs_sm::Leap& to) override {
    if (to.index % 2 == 1) throw raftcs_sm::Error(RAFTCS_ERR_NO_MEMORY, "odd");
    EXPECT_EQ(to.apply_version, 1u);
    last_ = to.index;
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<Copy>(std::vector<std::string>{std::to_string(last_)});
  }
  void restore(uint32_t version, raftcs_sm::Reader& in) override {
    Scribe::restore(version, in);
    last_ = std::stoull(lines.at(0));
  }

 private:
  uint64_t last_ = 0;
};

struct NumbersRig : Rig {
  NumbersRig() { types.add(raftcs_sm::type_of<Numbers>()); }
  void begin_both() {
    begin(2);
    apply({CreateService{"numbers", "org.test.numbers"}});
  }
};

}  // namespace

TEST(Leap, IndexesSessionNumbersAndServicesContinueAfterTheJump) {
  NumbersRig rig, copy;
  rig.begin_both();
  EXPECT_EQ(rig.one(cmd(1, 1, "", 1, 2)).data.str(), "1");
  rig.apply({CloseSession{SessionNum(1)}});
  const auto unaware = rig.machine.leap(Index(kTo));
  ASSERT_TRUE(unaware.is_ok()) << unaware.status().text();
  ASSERT_EQ(unaware->size(), 1u);
  EXPECT_EQ(unaware->front().name, "notes");
  EXPECT_EQ(rig.machine.applied(), Index(kTo));

  const std::string bytes = bytes_of(rig.machine);
  ASSERT_TRUE(copy.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(copy.machine.state_hash(), rig.machine.state_hash());
  for (Rig* r : {static_cast<Rig*>(&rig), static_cast<Rig*>(&copy)}) {
    const Reply reply = r->one(cmd(2, 1, "", 1, 2));
    EXPECT_EQ(reply.index, Index(kTo + 1));
    EXPECT_EQ(reply.data.str(), std::to_string(kTo + 1));
    ASSERT_EQ(r->apply({new_session(9)}).sessions_started.size(), 1u);
    EXPECT_GE(r->out.sessions_started[0].num, SessionNum(kTo));
  }
  EXPECT_EQ(bytes_of(copy.machine), bytes_of(rig.machine));
}

// Each replica jumps when it reaches that point in its backlog.
TEST(Leap, ADecoupledServiceJumpsToo) {
  NumbersRig rig;
  rig.begin(2);
  rig.apply({RaiseLevel{kLevelMax}});
  rig.apply({CreateService{"numbers", "org.test.numbers", 1, true}});
  rig.apply({CreateService{"apart", "org.test.scribe", 1, true}});
  rig.apply({cmd(1, 1, "", 1, 2)});
  const auto unaware = rig.machine.leap(Index(kTo));
  ASSERT_TRUE(unaware.is_ok()) << unaware.status().text();
  ASSERT_EQ(unaware->size(), 2u);
  EXPECT_EQ(unaware->back().name, "apart");
  rig.apply({cmd(2, 1, "", 1, 2)});

  const std::vector<Beginning> begin = rig.machine.beginnings(ServiceNum(2));
  ASSERT_EQ(begin.size(), 1u);
  Machine copy(rig.types, {}, true);
  ApplyOutput out;
  for (const raft::Entry& work : begin[0].work)
    ASSERT_TRUE(copy.apply(work, &out).is_ok()) << to_string(work.index);
  ASSERT_EQ(out.replies.size(), 2u);
  EXPECT_EQ(out.replies[0].data.str(), "1");
  EXPECT_EQ(out.replies[1].data.str(), std::to_string(kTo + 1));
}

TEST(Leap, AFailureNamesTheServiceAndTheEntry) {
  NumbersRig rig;
  rig.begin_both();
  const Status failed = rig.machine.leap(Index(kTo + 1)).status();
  EXPECT_EQ(failed.code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_NE(failed.text().find("'numbers' (org.test.numbers) failed in leap at entry 4"),
            std::string::npos)
      << failed.text();
}

TEST(Leap, IsRejectedInTheMiddleOfAnEntry) {
  NumbersRig rig;
  rig.begin(1);
  rig.types.remove("org.test.alarm");
  EXPECT_FALSE(rig.try_apply({cmd(1, 1, "a"), CreateService{"clock", "org.test.alarm"}}).is_ok());
  EXPECT_EQ(rig.machine.leap(Index(kTo)).status().code(), RAFTCS_ERR_BAD_STATE);
}

}  // namespace raftcs::rsm::testing::TEST_FILE
