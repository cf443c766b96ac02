// relay_link_test.cpp: the link between two members loses and duplicates nothing, or else it ends.
#include "server/relay/relay_link.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {
namespace {

constexpr Mono kStart{kNsPerSecond};

struct Ends {
  RelayLink here{7, false}, there{7, true};
  std::vector<wire::PeerRelay> sent(Mono now = kStart) {
    std::vector<wire::PeerRelay> frames;
    while (auto frame = here.next(now)) frames.push_back(std::move(*frame));
    return frames;
  }
  bool is_news = false;
};

Bytes frame_of(size_t size, char with) { return Bytes::copy(std::string(size, with)); }

}  // namespace

// The frames exceed kPartBytes, kFrameBytes and kWindowBytes.
TEST(RelayLink, LongFramesAreSplitAndReassembled) {
  Ends ends;
  const std::vector<Bytes> frames = {frame_of(0, ' '), frame_of(10, 'a'), frame_of(5'000'000, 'b'),
                                     frame_of(65'536, 'c'), frame_of(65'537, 'd')};
  for (const Bytes& frame : frames) ends.here.add_frame(3, frame);
  RelayParts parts;
  std::vector<Bytes> whole;
  while (whole.size() < frames.size()) {
    uint64_t under_way = 0;
    const auto sent = ends.sent();
    ASSERT_FALSE(sent.empty());
    for (const wire::PeerRelay& frame : sent) {
      ASSERT_TRUE(ends.there.take(frame, &ends.is_news, kStart));
      ASSERT_TRUE(ends.is_news);
      for (const wire::RelayPart& part : frame.parts) {
        under_way += part.data.size();
        if (auto one = parts.add(part)) whole.push_back(std::move(*one));
      }
    }
    EXPECT_LE(under_way, 2u << 20) << "a window bounds it";
    const auto answer = ends.there.next(kStart + kNsPerSecond);
    ASSERT_TRUE(answer);
    ASSERT_TRUE(ends.here.take(*answer, &ends.is_news, kStart));
  }
  EXPECT_EQ(whole, frames);
  EXPECT_EQ(ends.here.waiting_bytes(), 0u);
}

TEST(RelayLink, DuplicatesAreIgnoredAndAGapEndsTheLink) {
  Ends ends;
  std::vector<wire::PeerRelay> sent;
  for (int i = 0; i < 3; ++i) {
    ends.here.add_frame(1, frame_of(10, 'a'));
    sent.push_back(ends.sent().at(0));
  }
  EXPECT_TRUE(ends.there.take(sent[0], &ends.is_news, kStart) && ends.is_news);
  EXPECT_TRUE(ends.there.take(sent[0], &ends.is_news, kStart) && !ends.is_news);
  EXPECT_FALSE(ends.there.take(sent[2], &ends.is_news, kStart));
}

TEST(RelayLink, AMissingAcknowledgementEndsTheLink) {
  Ends ends;
  EXPECT_EQ(ends.here.due(), Mono::never());
  ends.here.add_frame(1, frame_of(10, 'a'));
  const wire::PeerRelay first = ends.sent().at(0);
  // A member of an older release never answers, and this is detected quickly.
  EXPECT_TRUE(ends.here.is_silent(ends.here.due()));
  EXPECT_LE(ends.here.due() - kStart, kNsPerSecond / 2);
  ASSERT_TRUE(ends.there.take(first, &ends.is_news, kStart));
  EXPECT_FALSE(ends.there.next(kStart)) << "an answer may carry the acknowledgement";
  const auto word = ends.there.next(ends.there.due());
  ASSERT_TRUE(word && word->parts.empty());
  ASSERT_TRUE(ends.here.take(*word, &ends.is_news, kStart));
  EXPECT_EQ(ends.here.due(), Mono::never());
  ends.here.add_frame(1, frame_of(10, 'a'));
  ends.sent();
  EXPECT_FALSE(ends.here.is_silent(kStart + kNsPerSecond));
  EXPECT_TRUE(ends.here.is_silent(ends.here.due()));
}

}  // namespace raftcs::server::TEST_FILE
