// Replies to queries are sent in batches, but none waits for a slow query.
#include "isolated/reply_channel.hpp"

#include <gtest/gtest.h>

#include "net/poller.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

std::string receive(net::IpcChannel& line, int64_t within_ms) {
  const Mono until = sys::mono_in_ms(within_ms);
  Bytes frame;
  for (net::Poller poller; !line.receive(&frame); poller.wait(until)) {
    if (sys::mono_now() >= until) return "nothing";
    poller.clear();
    poller.add(line.event_fd());
  }
  return frame.str();
}

TEST(ReplyChannel, BatchesRepliesOnlyBriefly) {  // kHeldNs, kHeldBytesMax
  net::IpcChannel node = net::IpcChannel::listen(net::IpcChannel::Kind::kStream).value();
  const auto line =
      std::make_shared<ReplyChannel>(net::IpcChannel::connect(node.address()).value());
  ASSERT_EQ(receive(node, 0), "nothing");  // takes the connection
  const std::vector<Bytes> queries = {Bytes::copy("a"), Bytes::copy("b"), Bytes::copy("c"),
                                      Bytes::copy("d")};
  ASSERT_TRUE(node.send(queries).is_ok());

  ASSERT_EQ(line->wait_for_query().str(), "a");
  const Mono begun = sys::mono_now();
  ASSERT_TRUE(line->answer(Bytes::copy("to a")));
  ASSERT_EQ(line->wait_for_query().str(), "b");
  EXPECT_EQ(receive(node, 20'000), "to a") << "while b runs";
  EXPECT_GE(sys::mono_now() - begun, kNsPerMs);

  const std::string large(33 << 10, 'b');
  ASSERT_TRUE(line->answer(Bytes::copy(large)));
  EXPECT_TRUE(receive(node, 0) == large);

  ASSERT_EQ(line->wait_for_query().str(), "c");
  ASSERT_TRUE(line->answer(Bytes::copy("to c")));
  ASSERT_EQ(line->wait_for_query().str(), "d");
  ASSERT_TRUE(line->answer(Bytes::copy("to d")));
  EXPECT_EQ(receive(node, 0), "to c");
  EXPECT_EQ(receive(node, 0), "to d") << "the last one is not held";

  ASSERT_TRUE(node.send(queries[0]).is_ok());
  ASSERT_EQ(line->wait_for_query().str(), "a");
  {
    const net::IpcChannel gone = std::move(node);
  }
  EXPECT_FALSE(line->answer(Bytes::copy("to nobody")));
}

}  // namespace
}  // namespace raftcs::isolated::TEST_FILE
