// csv_test.cpp: reading CSV files as people and spreadsheets save them, and mapping them to tables.
#include "raftcs/csv/csv.hpp"

#include <gtest/gtest.h>

#include "common/api.hpp"
#include "raftcs/csv/text_encoding.hpp"
#include "raftcs/sql/csv_table.hpp"
#include "raftcs/table/json_records.hpp"

namespace tools::TEST_FILE {
namespace {

// Joins the cells with bars. A cell without a value is shown as ~.
std::string text_of(const std::vector<CsvRow>& rows) {
  std::string out;
  for (const CsvRow& row : rows) {
    out += std::to_string(row.line) + ":";
    for (const auto& cell : row.cells) out += cell.value_or("~") + "|";
  }
  return out;
}

std::string read(std::string_view text) { return text_of(read_csv(text, csv_separator(text))); }

template <class Call>
std::string refusal_of(const Call& call) {
  try {
    call();
    return "";
  } catch (const Failure& failure) {
    EXPECT_EQ(failure.exit_code(), kUsage);
    return failure.what();
  }
}

CsvTable table_of(std::string_view text, const CsvOptions& options = {}) {
  return {read_csv(text, csv_separator(text)), options};
}

std::string types_of(std::string_view text, const CsvOptions& options = {}) {
  CsvTable table = table_of(text, options);
  table.choose_types();
  std::string out;
  for (const TableColumn& column : table.columns()) out += column.name + " " + column.type + "|";
  return out + text_of(table.rows());
}

TEST(Csv, IsReadAlikeHoweverItWasSaved) {
  const std::string wanted = "1:id|item|2:1|green tea|3:2|~|";
  for (const char* text :
       {"id,item\n1,green tea\n2,\n", "id;item\r\n1;green tea\r\n2;\r\n",
        "id\titem\r1\tgreen tea\r2\t", "\"id\",\"item\"\n\"1\", \"green tea\" \n2,\n,\n\n",
        "id, item\n1 , green tea\n2, \n , \n"})
    EXPECT_EQ(read(text), wanted) << text;
  EXPECT_EQ(read("sep=;\r\nid;item, or two\r\n1;x\r\n"), "2:id|item, or two|3:1|x|");
}

TEST(Csv, CellsMayHaveAnythingInThem) {
  EXPECT_EQ(read("a,b\n\"x,\"\"y\"\"\nz\",\"\"\n5\" pipe,1\n"),
            "1:a|b|2:x,\"y\"\nz||4:5\" pipe|1|");
  EXPECT_NE(refusal_of([] { read_csv("a\n1\n\"b\n", ','); }).find("line 3"), std::string::npos);
}

TEST(Csv, EncodingsAreFoundOut) {
  std::string note;
  EXPECT_EQ(utf8_of("\xef\xbb\xbf"
                    "a\n",
                    "", &note),
            "a\n");
  EXPECT_EQ(utf8_of({"\xff\xfe"
                     "a\0\xe4\0",
                     6},
                    "", &note),
            "a\xc3\xa4");
  EXPECT_EQ(utf8_of({"\0a\0\n", 4}, "", &note), "a\n");
  EXPECT_EQ(utf8_of("a\rb\r", "", &note), "a\nb\n");
  EXPECT_EQ(utf8_of("a\r\nb\r", "", &note), "a\r\nb\r");
  EXPECT_EQ(note, "");
  EXPECT_EQ(utf8_of("item\nblack tea;gr\xfcner Tee\n", "", &note),
            "item\nblack tea;gr\xc3\xbcner Tee\n");
  EXPECT_NE(note.find("line 2 has \"gr\xc3\xbcner\""), std::string::npos) << note;
  EXPECT_NE(refusal_of([] {
              std::string said;
              utf8_of("gr\xc3\xbcn\n\xc3\xa4 \xfc", "", &said);
            }).find("line 2 has a byte"),
            std::string::npos);
  EXPECT_EQ(utf8_of("\xfc", "CP437", &note), "\xe2\x81\xbf");
  EXPECT_NE(refusal_of([] {
              std::string said;
              utf8_of("a\n\x81", "", &said);
            }).find("line 2"),
            std::string::npos);
  EXPECT_NE(refusal_of([] {
              std::string said;
              utf8_of("a", "none", &said);
            }).find("not known"),
            std::string::npos);
}

TEST(Csv, OnlyWholeCharactersAreLineEnds) {
  std::string note;
  EXPECT_EQ(utf8_of("\xff\xfe\x0d\x01", "", &note), "č");
}

EncodedText in_blocks(std::string_view bytes, size_t size) {
  return {[=](size_t number) {
            return std::string(bytes.substr(std::min(number * size, bytes.size()), size));
          },
          ""};
}

TEST(Csv, BlocksMayEndAnywhere) {
  using std::string_view_literals::operator""sv;
  for (const std::string_view bytes :
       {"sep=;\r\na;b\r\n\"é\"\"\r\n😀\" ; x \r\n;\r\n1;\"\""sv, "a\tb\n\"x\"\t1\n\"y\" z\t2\n"sv,
        "a,b\r\xfc,1\r"sv, "\xff\xfex\0\n\0\x3d\xd8\x00\xde"sv}) {
    std::string note;
    const std::string whole = utf8_of(bytes, "", &note);
    for (size_t size = 3; size <= bytes.size(); ++size) {
      const EncodedText text = in_blocks(bytes, size);
      const CsvStream next =
          stream_csv([&] { return text.open(); }, csv_separator(whole), {}, nullptr);
      std::vector<CsvRow> rows;
      for (CsvRow row; next(row);) rows.push_back(row);
      EXPECT_EQ(text_of(rows), read(whole)) << size;
      EXPECT_EQ(text.note(), note);
    }
  }
}

TEST(JsonRecords, BlocksMayEndAnywhere) {
  const std::string_view bytes = "[{\"a\":\"\\\"}\"},\n// {\n\xef\xbb\xbf{\n}]";
  for (size_t size = 3; size <= bytes.size(); ++size) {
    const EncodedText text = in_blocks(bytes, size);
    JsonRecords records(text.open());
    std::string found;
    while (const auto record = records.next())
      found.append(std::to_string(record->line)).append(record->text);
    EXPECT_EQ(found, "1{\"a\":\"\\\"}\"}3{\n}") << size;
  }
}

TEST(CsvTable, ACommaMaySeparateThousands) {
  const char* text = "n,x\n\"1,200\",2.125\n";
  const char* advice =
      "give --thousands-comma if 1,200 means 1200, or --decimal-comma if 1,200 means 1.2";
  CsvTable table = table_of(text);
  table.choose_types();
  ASSERT_EQ(table.notes().size(), 2U);
  for (const std::string& note : table.notes()) EXPECT_TRUE(note.ends_with(advice)) << note;
  EXPECT_TRUE(refusal_of([&] {
                table_of(text).fit({{"n", "int"}, {"x", "real"}});
              }).ends_with(advice));
  EXPECT_EQ(types_of(text, {.has_thousands_comma = true}), "n INTEGER|x REAL|2:1200|2.125|");
}

TEST(CsvTable, AColumnHasTheTypeOfAllItsValues) {
  EXPECT_EQ(types_of("a,b,c,d,e\n1,1.50,007,x,\n-2,3,8,1,\n"),
            "a INTEGER|b REAL|c TEXT|d TEXT|e TEXT|2:1|1.50|007|x|~|3:-2|3|8|1|~|");
  EXPECT_EQ(types_of("a,b,c,d\n99999999999999999999,12E3,+49,1.5E+10\n"),
            "a TEXT|b TEXT|c TEXT|d REAL|2:99999999999999999999|12E3|+49|1.5E+10|");
  EXPECT_EQ(types_of("a,b\n0.30000000000000004,0.1234567890123456789\n"),  // kDigitsKept
            "a REAL|b TEXT|2:0.30000000000000004|0.1234567890123456789|");
  CsvTable table = table_of("n\n1\n2\nn/a\n");
  table.choose_types();
  EXPECT_EQ(table.columns()[0].type, "TEXT");
  ASSERT_EQ(table.notes().size(), 1U);
  EXPECT_NE(table.notes()[0].find("line 4 has \"n/a\""), std::string::npos);
}

TEST(CsvTable, DecimalCommasAreReadWhenAskedFor) {
  const char* text = "price;n\n1.234,50;1\n-3,5;2\n";
  CsvTable table = table_of(text);
  table.choose_types();
  EXPECT_EQ(table.columns()[0].type, "TEXT");
  ASSERT_EQ(table.notes().size(), 1U);
  EXPECT_NE(table.notes()[0].find("--decimal-comma"), std::string::npos);
  CsvOptions options;
  options.has_decimal_comma = true;
  EXPECT_EQ(types_of(text, options), "price REAL|n INTEGER|2:1234.50|1|3:-3.5|2|");
}

TEST(CsvTable, InvalidInputIsRefusedWithItsLineNumber) {
  const std::pair<const char*, const char*> all[] = {
      {"", "no rows"},
      {"a,b\n1,2\n3,4,5\n", "line 3 has 3 values for 2 columns"},
      {"Orders,,\nid,item,n\n1,tea,2\n", "line 1 has no name for column 3, which line 2"},
      {"# orders\nid;item\n1;tea\n", "line 2 has 2 values for 1 columns"},
      {"a,A\n1,2\n", "line 1 has the column A twice"}};
  for (const auto& [text, why] : all)
    EXPECT_NE(refusal_of([text = text] { table_of(text); }).find(why), std::string::npos) << text;
  EXPECT_EQ(types_of("a,b,\n1,2,\n"), "a INTEGER|b INTEGER|2:1|2|");
  const CsvTable table = table_of("a,b\n1\n2,3\n");
  EXPECT_EQ(text_of(table.rows()), "2:1|~|3:2|3|");
  EXPECT_EQ(table.notes().size(), 1U);
}

TEST(CsvTable, IsMatchedToAnExistingTable) {
  const std::vector<TableColumn> columns{
      {"id", "INTEGER"}, {"Item", "varchar(20)", true}, {"price", "real"}};
  CsvTable table = table_of("item,ID\n,1\ntea,2\n");
  table.fit(columns);
  EXPECT_EQ(table.columns()[0].name, "Item");
  EXPECT_EQ(text_of(table.rows()), "2:|1|3:tea|2|");
  CsvTable numbers = table_of("item,price\na,\"1,5\"\n");
  EXPECT_NE(refusal_of([&] { numbers.fit(columns); }).find("line 2: \"1,5\" is not a number"),
            std::string::npos);
  CsvTable other = table_of("1,tea\n2,coffee\n");
  EXPECT_NE(refusal_of([&] { other.fit(columns); }).find("--no-header"), std::string::npos);
  CsvOptions options;
  options.has_header = false;
  CsvTable plain = table_of("1,tea\n2,coffee\n", options);
  plain.fit(columns);
  EXPECT_EQ(plain.columns()[1].name, "Item");
  EXPECT_EQ(text_of(plain.rows()), "1:1|tea|2:2|coffee|");
}

TEST(CsvTable, TheFormulaEscapePrefixIsRemoved) {
  EXPECT_EQ(text_of(table_of("a\n'=1+1\n''=1\n'-5\n'tis\n").rows()), "2:=1+1|3:'=1|4:'-5|5:'tis|");
}

}  // namespace
}  // namespace tools::TEST_FILE
