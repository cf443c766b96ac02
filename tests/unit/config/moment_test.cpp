// Parsing a point in the log, given as an index or a time.
#include "config/moment.hpp"

#include <gtest/gtest.h>

namespace raftcs::config::TEST_FILE {
namespace {

TEST(Moment, ParsesALogIndexOrATimestamp) {
  const int64_t afternoon = 1'797'775'390'000;  // date -d '2026-12-20 14:03:10 UTC' +%s
  EXPECT_EQ(*parse_moment("48211"), (Moment{48211, 0}));
  EXPECT_EQ(*parse_moment(""), Moment());
  for (const char* text :
       {"2026-12-20 14:03:10", "2026-12-20T14:03:10Z", "2026-12-20T15:03:10+01:00",
        "2026-12-20T09:33:10.000-04:30", "2026-12-20 15:03:10 +0100", "2026-12-20 15:03:10+01"})
    EXPECT_EQ(*parse_moment(text), (Moment{0, afternoon})) << text;
  EXPECT_EQ(parse_moment("2026-12-20 14:03")->wall_ms, afternoon - 10'000);
  EXPECT_EQ(parse_moment("2026-12-20 14:03:10.2509")->wall_ms, afternoon + 250);
  EXPECT_EQ(parse_moment("2028-02-29 00:00")->wall_ms, 1'835'395'200'000);
  EXPECT_EQ(parse_moment("2026-12-20 14:03:10 UTC")->wall_ms, afternoon);
  EXPECT_EQ(time_text(afternoon + 25), "2026-12-20 14:03:10.025 UTC");
  EXPECT_EQ(parse_moment(time_text(afternoon + 25))->wall_ms, afternoon + 25);
}

TEST(Moment, RejectsMalformedIndexesAndTimes) {
  for (const char* text :
       {"0", "-1", "yesterday", "2026-12-20", "2026-02-29 10:00", "2026-13-01 10:00",
        "2026-12-20 24:00", "2026-12-20 14:60", "2026-12-20 14:03:10 CET", "20.12.2026 14:03",
        "2026-12-20 14:03:10+1:00", "2026-12-20 14:03.5", "2026-12-2014:03", "+5", "5 ",
        "99999999999999999999", "2026-12-20  14:03", "2026-12-20 14:03:"})
    EXPECT_FALSE(parse_moment(text)) << text;
}

}  // namespace
}  // namespace raftcs::config::TEST_FILE
