// pairs_test.cpp: files for `raftcs kv load` as they are saved, and what a dump writes.
#include "tools/common/pairs.hpp"

#include <gtest/gtest.h>

#include "tools/common/api.hpp"

namespace tools::TEST_FILE {
namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

std::string refusal(std::string_view text) {
  try {
    read_pair_lines(text);
    return "";
  } catch (const Failure& failure) {
    EXPECT_EQ(failure.exit_code(), kUsage);
    return failure.what();
  }
}

TEST(PairLines, AFileIsReadAlikeHoweverItWasSaved) {
  const Pairs both{{"a", "1"}, {"b", "x y"}};
  for (const char* text : {"a\t1\nb\tx y\n", "a\t1\r\nb\tx y\r\n",
                           "\xef\xbb\xbf"
                           "a\t1\r\nb\tx y",
                           "a\t1\rb\tx y\r", "\n\na\t1\n\r\nb\tx y\n  \n\n"}) {
    const PairLines read = read_pair_lines(text);
    EXPECT_EQ(read.pairs, both) << text;
    EXPECT_TRUE(read.notes.empty()) << read.notes.front();
  }
}

TEST(PairLines, InvalidLinesAreRefusedWithTheirNumber) {
  for (const auto& [text, line, cause] :
       std::vector<std::tuple<std::string, int, std::string>>{{"a\t1\nb\t2\t3\n", 2, "second tab"},
                                                              {"a\t1\n\n\t\r\n", 3, "tab only"},
                                                              {"a\t1\nb\n", 2, "no tab"},
                                                              {std::string("\xff\xfe"
                                                                           "a\0\t\0"
                                                                           "1\0\n\0",
                                                                           10),
                                                               1, "UTF-16"},
                                                              {std::string("\xfe\xff\0a\0\t\0"
                                                                           "1\0\n",
                                                                           10),
                                                               1, "UTF-16"},
                                                              {std::string("a\0\t\0"
                                                                           "1\0\n\0",
                                                                           8),
                                                               1, "UTF-16"},
                                                              {std::string("\0a\0\t\0"
                                                                           "1\0\n",
                                                                           8),
                                                               1, "UTF-16"}}) {
    EXPECT_EQ(refusal(text).rfind("line " + std::to_string(line) + " of the input", 0), 0u)
        << refusal(text);
    EXPECT_NE(refusal(text).find(cause), std::string::npos) << refusal(text);
  }
}

TEST(PairLines, AmbiguousLinesAreKeptWithANote) {
  const PairLines read = read_pair_lines(
      "a\t\"x, y\"\nb\t\"say \"\"hi\"\"\"\nc\tM\xfcnchen\nd\t\"plain\"\ne\t\"\n f\t \n");
  EXPECT_EQ(read.pairs[0].second, "\"x, y\"");
  EXPECT_EQ(read.pairs[2].second, "M\xfcnchen");
  EXPECT_EQ(read.pairs[5], (std::pair<std::string, std::string>(" f", " ")));
  ASSERT_EQ(read.notes.size(), 3u);
  EXPECT_EQ(read.notes[0].rfind("line 1 (and 1 more) has double quotes", 0), 0u) << read.notes[0];
  EXPECT_EQ(read.notes[1].rfind("line 6 has whitespace around its key", 0), 0u) << read.notes[1];
  EXPECT_EQ(read.notes[2].rfind("line 3 is not UTF-8", 0), 0u) << read.notes[2];
  EXPECT_EQ(read_pair_lines("\"a\"\t\"1\"\n").notes.size(), 1u);  // all fields in quotes
  EXPECT_TRUE(read_pair_lines("a\tM\xc3\xbcnchen \xf0\x9f\x98\x80\n").notes.empty());
}

TEST(PairLines, EveryDumpReadsBackUnchanged) {
  Pairs all{{"\xef\xbb\xbfkey", "\xef\xbb\xbfvalue"}, {"", "of no key"}, {"of no value", ""}};
  std::string every;
  for (int c = 0; c < 256; ++c) every += static_cast<char>(c);
  for (const std::string& odd : {every, std::string("1\r"), std::string("\r\n"), std::string("\\"),
                                 std::string("\\t"), std::string("\\x41"), std::string("a\tb")})
    all.insert(all.end(), {{odd, odd}, {"k" + odd, "v" + odd}});
  std::string text;
  for (const auto& [key, value] : all) {
    text += pair_line(key, value);
    EXPECT_EQ(read_pair_lines(pair_line(key, value)).pairs, (Pairs{{key, value}}));
  }
  EXPECT_EQ(read_pair_lines(text).pairs, all);
}

}  // namespace
}  // namespace tools::TEST_FILE
