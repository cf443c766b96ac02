// The errors for a message that a plugin process sends at the wrong time or with wrong values.
#include "isolated/sink.hpp"

#include <gtest/gtest.h>

namespace raftcs::isolated::TEST_FILE {
namespace {

std::string refusal(raftcs_status_t status, const wire::ProgramReply& reply) {
  raftcs_sink_t sink{};
  sink.ctx = &status;
  sink.reply = [](const raftcs_sink_t* s, uint32_t, int32_t, const void*, size_t) {
    return *static_cast<raftcs_status_t*>(s->ctx);
  };
  wire::ProgramDone done;
  done.replies.push_back(reply);
  return pass_replies(&sink, done).text();
}

}  // namespace

TEST(Sink, SaysWhyAReplyIsRefused) {
  const std::string begin = "its reply to command 3 of the call was refused: ";
  EXPECT_EQ(refusal(RAFTCS_OK, {3, 0, ""}), "");
  EXPECT_EQ(refusal(RAFTCS_ERR_INVALID_ARGUMENT, {3, 0, ""}),
            begin + "the call has no such command, they are counted from 0");
  EXPECT_EQ(refusal(RAFTCS_ERR_INVALID_ARGUMENT, {3, -1, ""}),
            begin + "its app_code is -1, but must not be negative");
  EXPECT_EQ(refusal(RAFTCS_ERR_BAD_STATE, {3, 0, ""}),
            begin + "a reply was already sent, or this call takes none");
  EXPECT_EQ(refusal(RAFTCS_ERR_TOO_LARGE, {3, 0, "four"}), begin + "its 4 bytes exceed the limit");
  EXPECT_EQ(refusal(RAFTCS_ERR_NO_MEMORY, {3, 0, ""}),
            begin + "NO_MEMORY (status -100: memory ran out)");
}

TEST(Sink, AcceptsAReplyThatTheNodeEvicts) {
  raftcs_sink_t sink{};
  sink.reply = [](const raftcs_sink_t*, uint32_t, int32_t app_code, const void*,
                  size_t) -> raftcs_status_t {
    return app_code == RAFTCS_ERR_EVICTED ? RAFTCS_OK : RAFTCS_ERR_TOO_LARGE;
  };
  wire::ProgramDone done;
  done.replies.push_back({0, 0, "large"});
  EXPECT_EQ(pass_replies(&sink, done).text(), "");
}

TEST(Sink, NamesAMessageThatIsNotAllowedInACall) {
  EXPECT_EQ(ask_sink(nullptr, wire::ProgramPush{}).status().text(),
            "the plugin sent 'push', which is not allowed in this call");
  EXPECT_EQ(ask_sink(nullptr, wire::ProgramRead{}).status().text(),
            "the plugin sent 'read', which is not allowed in this call");
}

}  // namespace raftcs::isolated::TEST_FILE
