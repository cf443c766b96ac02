// sql_output_test.cpp: rows as a table, as CSV and as JSON.
#include "cli/sql/sql_output.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace tools::TEST_FILE {
namespace {

Json rows_with_everything() {
  return {{1, "tea", 1.0, nullptr, Json::binary({0, 255})},
          {-20, "a\nb\x1b[1m", 0.1, "", Json::binary({})}};
}
Json rows_of(const char* text) { return Json::parse(text); }

const std::vector<std::string> kColumns{"id", "item", "x", "n", "b"};

TEST(SqlOutput, ATableIsAlignedAndEscaped) {
  EXPECT_EQ(SqlOutput("table", kColumns).add(rows_with_everything()),
            " id  item               x  n     b\n"
            "---  ---------------  ---  ----  -------\n"
            "  1  tea              1.0  NULL  X'00ff'\n"
            "-20  \"a\\nb\\u001b[1m\"  0.1        X''\n");
}

TEST(SqlOutput, ALongBlobIsCutInATableOnly) {  // kBlobShownMax
  const Json rows = Json::array({Json::array({Json::binary(std::vector<uint8_t>(33, 1))})});
  EXPECT_NE(SqlOutput("table", {"b"}).add(rows).find("01...' (33 bytes)"), std::string::npos);
  EXPECT_EQ(SqlOutput("csv", {"b"}).add(rows).size(), 3 + 3 + 66 + 2U);
}

TEST(SqlOutput, JsonReadsBackEqual) {
  EXPECT_EQ(SqlOutput("json", kColumns).add(rows_with_everything()),
            R"({"id":1,"item":"tea","x":1.0,"n":null,"b":"AP8="})"
            "\n"
            R"({"id":-20,"item":"a\nb\u001b[1m","x":0.1,"n":"","b":""})"
            "\n");
  const double numbers[] = {0.1 + 0.2, 5e-324, std::numeric_limits<double>::max(), -0.0, 1e100};
  for (const double number : numbers)
    EXPECT_EQ(Json::parse(SqlOutput("json", {"x"}).add({{number}}))["x"].get<double>(), number);
  EXPECT_EQ(
      SqlOutput("json", {"x", "x", "x_2"})
          .add({{std::numeric_limits<int64_t>::min(), -std::numeric_limits<double>::infinity(),
                 std::numeric_limits<int64_t>::max()}}),
      R"({"x":-9223372036854775808,"x_2":-1e999,"x_2_2":9223372036854775807})"
      "\n");
}

TEST(SqlOutput, CsvRunsNothingInASpreadsheet) {
  SqlOutput output("csv", {"a", "b;c"});
  EXPECT_EQ(output.add(rows_of(R"([["=1+1", "+49 170"], ["-5", "+1.5e3"], [-5, "@x"]])")),
            "a,\"b;c\"\r\n'=1+1,'+49 170\r\n\"-5\",\"+1.5e3\"\r\n-5,'@x\r\n");
  EXPECT_EQ(
      output.add(rows_of(R"([["'=1", "'tis"], ["say \"x\",\n", null], ["", "\tx"], [" a", "-"]])")),
      "''=1,'tis\r\n\"say \"\"x\"\",\n\",\r\n\"\",\"'\tx\"\r\n\" a\",'-\r\n");
  EXPECT_EQ(SqlOutput("csv", {"a"}).add(rows_of("[[null]]")), "a\r\n\"\"\r\n");
}

}  // namespace
}  // namespace tools::TEST_FILE
