// handicap_test.cpp: handicaps keep the numbers that members of 0.10 send and read.
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "wire/handicap_codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

TEST(HandicapCodec, KeepsTheNumbersAndOrdersWhatTheyMean) {
  const std::vector<std::pair<uint64_t, raft::Handicap>> best_first{
      {0x1'0000'0000, {.is_on_trial = true}},
      {1, {.unserved = 1}},
      {7, {.unserved = 7}},
      {0x2'0000'0000, {.is_loading = true}},
      {0x3'0000'0000, {.refuses = true}}};
  raft::Handicap better;
  for (const auto& [number, handicap] : best_first) {
    EXPECT_EQ(encode_handicap(handicap), Index(number));
    EXPECT_EQ(decode_handicap(Index(number)), handicap);
    EXPECT_LT(std::exchange(better, handicap), handicap);
  }
}

TEST(HandicapCodec, SendsTheMostImportantField) {
  EXPECT_EQ(encode_handicap({.unserved = 2, .is_on_trial = true}), Index(2));
  EXPECT_EQ(encode_handicap({.is_loading = true, .unserved = 2}), kLoadingCode);
  EXPECT_EQ(encode_handicap({.refuses = true, .is_loading = true}), kRefusesCode);
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
