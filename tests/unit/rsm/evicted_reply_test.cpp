// A command whose reply is too large takes effect, and from level 12 its outcome says so.
#include "rsm/evicted_reply.hpp"

#include <gtest/gtest.h>

#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

// "wrapped" replies through the C++ wrapper. "ignored" and "shorter" use the sink as C code does.
class Wordy : public Scribe {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.wordy"};
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::string(kAnswerBytesMax + 1, 'x'));
    lines.push_back(text(command.data));
  }
};

const raftcs_sm_type_t* wordy_type() {
  static const raftcs_sm_type_t type = [] {
    raftcs_sm_type_t made = *raftcs_sm::type_of<Wordy>();
    made.apply = [](void* sm, const raftcs_apply_batch_t* batch,
                    const raftcs_sink_t* sink) -> raftcs_status_t {
      const std::string_view command = raftcs_sm::CommandBatch(batch, sink).command(0).data;
      if (command == "wrapped") return raftcs_sm::type_of<Wordy>()->apply(sm, batch, sink);
      EXPECT_FALSE(is_evicted(sink, 0));
      const std::string reply(kAnswerBytesMax + 1, 'x');
      EXPECT_EQ(sink->reply(sink, 0, 0, reply.data(), reply.size()), RAFTCS_ERR_TOO_LARGE);
      return command == "shorter" ? sink->reply(sink, 0, 3, "short", 5) : RAFTCS_OK;
    };
    return made;
  }();
  return &type;
}

struct WordyRig : Rig {
  explicit WordyRig(uint32_t level, bool is_decoupled = false) {
    types.add(wordy_type());
    apply({RaiseLevel{level}});
    apply({CreateService{"wordy", Wordy::kType.id, 1, is_decoupled}});
    apply({new_session(1)});
  }
};

TEST(EvictedReply, TheCommandRunsToItsEndAndTheOutcomeSurvivesASnapshot) {
  WordyRig rig(kLevelEvictedReplies);
  Command keyed = cmd(1, 1, "wrapped", 1);
  keyed.name = std::make_shared<CommandName>(CommandName{{}, Bytes::copy("key"), 60'000});
  EXPECT_EQ(rig.one(keyed).app_code, kReplyEvicted);
  Rig restored;
  restored.types.add(wordy_type());
  const std::string snapshot = bytes_of(rig.machine);
  ASSERT_TRUE(restored.machine.restore(reader_of(snapshot)).is_ok());
  for (const uint64_t id : {1u, 2u}) {  // the session's cache, and then the idempotency key
    keyed.id = RequestId(id);
    const Reply again = restored.one(keyed);
    EXPECT_EQ(again.kind, ReplyKind::duplicate);
    EXPECT_EQ(again.app_code, kReplyEvicted);
  }
  EXPECT_EQ(restored.lines(), "v1|started 1|wrapped");
}

TEST(EvictedReply, AShorterReplyCounts) {
  WordyRig rig(kLevelEvictedReplies);
  EXPECT_EQ(rig.one(cmd(1, 1, "ignored")).app_code, kReplyEvicted);
  const Reply reply = rig.one(cmd(1, 2, "shorter"));
  EXPECT_EQ(reply.app_code, 3);
  EXPECT_EQ(reply.data.view(), "short");
}

TEST(EvictedReply, EarlierLevelsKeepTheirResults) {
  WordyRig rig(kLevelEvictedReplies - 1);
  EXPECT_EQ(rig.one(cmd(1, 1, "ignored")).app_code, 0);
  EXPECT_EQ(rig.try_apply({cmd(1, 2, "wrapped")}).code(), RAFTCS_ERR_PLUGIN_FAILED);
}

TEST(EvictedReply, ADecoupledServiceLearnsOfTheRaiseBetweenTwoCommands) {
  WordyRig rig(kLevelEvictedReplies - 1, true);
  rig.apply({cmd(1, 1, "ignored", 1)});
  rig.apply({RaiseLevel{kLevelEvictedReplies}});
  rig.apply({cmd(1, 2, "ignored", 1)});
  Machine replica(rig.types, {}, true);
  ApplyOutput out;
  const std::vector<Beginning> services = rig.machine.beginnings();
  for (const raft::Entry& entry : services.at(0).work)
    ASSERT_TRUE(replica.apply(entry, &out).is_ok());
  ASSERT_EQ(out.replies.size(), 2u);
  EXPECT_EQ(out.replies[0].app_code, 0);
  EXPECT_EQ(out.replies[1].app_code, kReplyEvicted);
}

}  // namespace
}  // namespace raftcs::rsm::testing::TEST_FILE
