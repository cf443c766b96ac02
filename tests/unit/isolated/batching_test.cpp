// Batched pushes and queries give the results that single ones give.
#include "isolated/call_batcher.hpp"
#include "twins.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

using wire::encode_program;

template <class Message>
Message decoded(const Bytes& frame) {
  return std::get<Message>(wire::decode_program(frame).value());
}

// Each list fills the windows: the first by count, the second by size.
TEST(Batching, PushesAreRefusedExactlyAsInProcess) {
  using Commands = std::vector<std::string>;
  for (const Commands& commands :
       {Commands{"1 0", "7 9", "40100 0", "9 0"}, Commands{"2 17000000", "900 300000", "9 0"}}) {
    Options options;
    options.files = {"*"};
    Node inside(built("plugins-hostile/fanout.so"), {}, false);
    Node isolated(built("plugins-hostile/fanout.so"), options);
    for (Node* node : {&inside, &isolated}) node->begin("org.test.fanout");
    std::string statuses;
    for (const std::string& command : commands) {
      const std::string expected = inside.call(command);
      EXPECT_TRUE(isolated.call(command) == expected) << command;
      EXPECT_EQ(isolated.machine.state_hash(), inside.machine.state_hash()) << command;
      statuses += expected;
      if (command == "7 9") kill_children();  // the journal replays credits too
    }
    EXPECT_NE(statuses.find("0001"), std::string::npos) << "three windows are full";
  }
}

TEST(Batching, ACreditSavesRoundTripsUntilItIsUsedOrTheCallEnds) {
  CallBatcher batcher;
  const Bytes push = encode_program(wire::ProgramPush{1, "four"});
  const auto grant = [&](uint64_t pushes, uint64_t bytes) {
    const Bytes credit = encode_program(wire::ProgramCredit{RAFTCS_ERR_BUSY, pushes, bytes});
    EXPECT_EQ(decoded<wire::ProgramStatus>(batcher.from_node(credit, {})).status, RAFTCS_ERR_BUSY);
  };
  const auto held_until_a_request = [&] {
    for (;;) {
      const std::vector<Bytes> sent = batcher.from_program(push, {});
      EXPECT_EQ(batcher.take_local().has_value(), sent.empty());
      if (sent.empty()) continue;
      EXPECT_GT(decoded<wire::ProgramPush>(sent.back()).ordinal, 0u);
      return sent.size() - 1;
    }
  };
  EXPECT_EQ(held_until_a_request(), 0u);
  grant(5, 1000);
  EXPECT_EQ(held_until_a_request(), 5u);
  grant(1000, 11);
  EXPECT_EQ(held_until_a_request(), 2u);
  grant(1000, 1000);
  (void)batcher.from_node(encode_program(wire::ProgramTimer{}), {});
  EXPECT_EQ(held_until_a_request(), 0u);
}

// Returns the replies of a program that echoes its queries.
std::string echoed(const std::vector<std::string_view>& queries) {
  wire::ProgramQueries call;
  for (const std::string_view each : queries) call.commands.push_back({0, 1, each});
  CallBatcher batcher;
  std::vector<Bytes> sent;
  for (std::optional next = batcher.from_node(encode_program(call), {}); next;
       next = batcher.take_local()) {
    const std::string_view query = decoded<wire::ProgramQuery>(*next).data;
    wire::ProgramDone done;
    done.status = query == "fail" ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_OK;
    if (query == "large") {
      EXPECT_TRUE(batcher.from_program(encode_program(wire::ProgramReply{}), {}).empty());
      EXPECT_TRUE(batcher.take_local());
    } else {
      done.replies.push_back({0, 0, query});
    }
    sent =
        batcher.from_program(encode_program(done), Mono() + (query == "slow" ? kNsPerSecond : 0));
  }
  std::string replies;
  for (const wire::ProgramReply& reply : decoded<wire::ProgramDone>(sent.at(0)).replies)
    replies += std::to_string(reply.entry) + std::string(reply.data);
  return replies;
}

TEST(Batching, AChannelAnswersQueriesUpToOneThatNeedsTheNode) {
  EXPECT_EQ(echoed({"a", "b", "c"}), "0a1b2c");
  EXPECT_EQ(echoed({"a", "fail", "c"}), "0a");
  EXPECT_EQ(echoed({"a", "large", "c"}), "0a");
  EXPECT_EQ(echoed({"a", "slow", "c"}), "0a1slow");
}

}  // namespace
}  // namespace raftcs::isolated::TEST_FILE
