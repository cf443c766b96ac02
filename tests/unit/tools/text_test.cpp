// Terminal tables and base64.
#include "tools/common/text.hpp"

#include <gtest/gtest.h>

namespace tools::TEST_FILE {
namespace {

TEST(TerminalTable, AlignsWideCharacters) {
  Table table({"NAME", "N"});
  table.row({"東京都", "1"});
  table.row({"Köln", "2"});
  table.row({"", "3"});
  EXPECT_EQ(table.text(), "NAME    N\n東京都  1\nKöln    2\n        3\n");
}

TEST(Base64, NeedsItsPaddingAndItsAlphabet) {
  for (const auto& [bytes, text] :
       {std::pair("", ""), {"\xff", "/w=="}, {"ab", "YWI="}, {"abc\xfb\xef\xbe", "YWJj++++"}}) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
  for (const char* text : {"YQ", "YQ=", "Y===", "====", "YQ==YQ==", "Y Q=", "YW-_", "YWJ\xff"})
    EXPECT_EQ(from_base64(text), std::nullopt) << text;
}

}  // namespace
}  // namespace tools::TEST_FILE
