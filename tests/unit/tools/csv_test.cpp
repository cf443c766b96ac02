// csv_test.cpp: reading CSV files as people and spreadsheets save them, and mapping them to tables.
#include <gtest/gtest.h>

#include "cli/csv/csv_file.hpp"
#include "cli/csv/text_encoding.hpp"
#include "cli/sql/csv_table.hpp"
#include "cli/table/json_records.hpp"
#include "tools/common/msgpack.hpp"

namespace tools::TEST_FILE {
namespace {

using std::string_view_literals::operator""sv;

TextSource source_of(std::string_view bytes, size_t block_bytes = 1 << 16,
                     const std::string& encoding = "") {
  return [=] { return decoded_text(blocks_of(bytes, block_bytes), encoding); };
}

// Joins the names and cells with bars. A cell without a value is shown as ~.
std::string read(const TextSource& source, const CsvOptions& options = {}) {
  CsvFile file(source, options);
  std::string out;
  for (const CsvColumn& column : file.columns()) out += column.name + "|";
  file.rewind();
  for (CsvRow row; file.next(row);) {
    out += std::to_string(row.line) + ":";
    for (const CsvColumn& column : file.columns()) {
      const CsvCell& cell = row.cells[column.position];
      out += (cell.is_null() ? "~" : cell.text) + "|";
    }
  }
  return out;
}

template <class Call>
void expect_refusal(const Call& call, const std::string& part) {
  try {
    call();
    ADD_FAILURE() << "not refused: " << part;
  } catch (const Failure& failure) {
    EXPECT_EQ(failure.exit_code(), kUsage);
    EXPECT_NE(std::string(failure.what()).find(part), std::string::npos) << failure.what();
  }
}

// The columns, the rows as they are sent, and the notes.
std::string table_of(std::string_view text, const CsvOptions& options = {},
                     const std::vector<TableColumn>& existing = {},
                     const std::vector<UniqueKey>& keys = {}) {
  const CsvTable table(source_of(text), options, existing, keys);
  std::string out;
  for (const TableColumn& column : table.columns()) out += column.name + " " + column.type + "|";
  for (const CsvTable::Row& row : table.rows()) out += json_of_msgpack(row.packed).value().dump();
  for (const std::string& note : table.notes()) out += "\n" + note;
  return out;
}

std::string rows_of(std::string_view text, const CsvOptions& options = {}) {
  const std::string all = table_of(text, options);
  return all.substr(0, all.find('\n'));
}

TEST(Csv, IsReadAlikeHoweverItWasSaved) {
  for (const char* text :
       {"id,item\n1,green tea\n2,\n", "\xef\xbb\xbfid;item\r\n1;green tea\r\n2;\r\n",
        "id\titem\r1\tgreen tea\r2\t", "\"id\",\"item\"\n\"1\", \"green tea\" \n2,\n,\n\n",
        "id, item \n1, green tea\n2, \n , \n", "id,item,\n1,green tea,\n2,,\n",
        "id|item\n1|green tea|\n2||\n"})
    EXPECT_EQ(read(source_of(text)), "id|item|2:1|green tea|3:2|~|") << text;
  EXPECT_EQ(read(source_of("sep=;\r\nid;item, or two\r\n1;x\r\n")), "id|item, or two|3:1|x|");
}

TEST(Csv, ATsvFileMayHaveCommasInItsFields) {
  const CsvOptions tsv{.file_name = "people.tsv"};
  const TextSource both = source_of("id\tlast, first\n1\tLee, Ann\n");
  EXPECT_EQ(read(both, tsv), "id|last, first|2:1|Lee, Ann|");
  EXPECT_EQ(read(both, {.file_name = "PEOPLE.TSV"}), read(both, tsv));
  expect_refusal([&] { read(both); }, "choose with --separator");
  EXPECT_EQ(read(source_of("name\nLee, Ann\nNg, Bo\n"), tsv), "name|2:Lee, Ann|3:Ng, Bo|");
  EXPECT_EQ(read(source_of("id,name\n1,Ann\n"), tsv), "id|name|2:1|Ann|");
}

TEST(Csv, ADotInANameMatchesAnUnderscore) {
  EXPECT_EQ(position_of_name({"id", "name_official"}, "name.official"), size_t{1});
  EXPECT_EQ(position_of_name({"a_b", "a.b"}, "a.b"), size_t{1});
}

TEST(Csv, ABlankIsPartOfTheSeparatorOnlyIfItFollowsAllOfThem) {
  EXPECT_EQ(read(source_of("a, b\n1,  x \n")), "a|b|2:1| x |");
  EXPECT_EQ(read(source_of("a,b\n1, x\n")), "a|b|2:1| x|");
  EXPECT_EQ(read(source_of("a, b\n1, x\n2,y\n")), "a|b|2:1| x|3:2|y|");
}

TEST(Csv, CellsMayHaveAnythingInThem) {
  EXPECT_EQ(read(source_of("a,b\n\"x,\"\"y\"\"\nz\",\"\"\n5\" pipe,1\n")),
            "a|b|2:x,\"y\"\nz||4:5\" pipe|1|");
  EXPECT_EQ(read(source_of("\"a\",\"b;c\"\n\"1\",\"2;3\"\n")), "a|b;c|2:1|2;3|");
  EXPECT_EQ(read(source_of("a\nx\0y\n"sv)), "a|2:x\0y|"sv);
  EXPECT_EQ(read(source_of("a\nx;y\nx;z\n"), {.writer = CsvWriter::exact}), "a|2:x;y|3:x;z|");
}

TEST(Csv, EncodingsAreNotGuessed) {
  EXPECT_EQ(utf8_of("a\rb\r", ""), "a\nb\n");
  EXPECT_EQ(utf8_of("a\r\nb\r", ""), "a\r\nb\r");
  EXPECT_EQ(utf8_of("\xfc", "CP437"), "\xe2\x81\xbf");
  EXPECT_EQ(utf8_of("ab", "CP1258"), "ab");
  for (const char* name : {"utf-16", "utf-16le"}) EXPECT_EQ(utf8_of("\xff\xfe\x0d\x01", name), "č");
  for (const std::string_view bytes : {"\xff\xfex\0"sv, "\0a\0\n"sv, "a\0\n\0"sv})
    expect_refusal([&] { utf8_of(bytes, ""); }, "line 1 is not UTF-8");
  for (const char* bytes : {"ü\n\xfc\n", "a\r\xc3", "a\r\n\xed\xa0\x80", "a\n\xf4\x90\x80\x80"})
    expect_refusal([&] { utf8_of(bytes, ""); }, "line 2 is not UTF-8");
  expect_refusal([] { utf8_of("a\n\x81", "windows-1252"); }, "line 2 is not windows-1252");
  expect_refusal([] { utf8_of("a", "none"); }, "is unknown");
}

TEST(Csv, AByteOrderMarkMustMatchTheEncoding) {
  EXPECT_EQ(utf8_of("\xef\xbb\xbfü", "utf8"), "ü");
  expect_refusal([] { utf8_of("\xef\xbb\xbfü", "windows-1252"); }, "Omit --encoding");
  expect_refusal([] { utf8_of("\xff\xfex\0"sv, "windows-1252"); }, "line 1 is not windows-1252");
}

TEST(Csv, JoinedFilesAreRefusedEvenIfTheirHeadersDiffer) {
  for (const bool has_header : {true, false})
    expect_refusal(
        [&] { read(source_of("x,y\n1,2\n\xef\xbb\xbfY,X\n3,4\n"), {.has_header = has_header}); },
        "line 3 repeats the header, or begins another file");
}

TEST(Csv, BlocksMayEndAnywhere) {
  const std::pair<std::string_view, const char*> all[] = {
      {"sep=;\r\na;b\r\n\"é\"\"\r\n😀\" ; x \r\n;\r\n1;\"\"", ""},
      {"a\tb\n\"x\"\t1\n\"y\" z\t2\n", ""},
      {"a,b\r\xfc,1\r", "latin1"},
      {"\xff\xfex\0\n\0\x3d\xd8\x00\xde"sv, "utf-16"}};
  for (const auto& [bytes, encoding] : all)
    for (size_t size = 3; size <= bytes.size(); ++size)
      EXPECT_EQ(read(source_of(bytes, size, encoding)), read(source_of(bytes, 99, encoding)));
}

TEST(JsonRecords, BlocksMayEndAnywhere) {
  const std::string_view bytes = "[{\"a\":\"\\\"}\"},\n// {\n\xef\xbb\xbf{\n}]";
  for (size_t size = 3; size <= bytes.size(); ++size) {
    JsonRecords records(source_of(bytes, size)());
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
  EXPECT_TRUE(table_of("n,x\n\"1,200\",2\n").ends_with(advice));
  expect_refusal([&] { table_of(text, {}, {{"n", "int"}, {"x", "real"}}); }, advice);
  expect_refusal([&] { table_of(text); }, "line 2: column x: '2.125' is ambiguous");
  EXPECT_EQ(table_of(text, {.notation = NumberNotation::thousands_comma}),
            R"(n INTEGER|x REAL|["1200",2.125])");
}

TEST(CsvTable, AColumnHasTheTypeOfAllItsValues) {
  EXPECT_EQ(rows_of("a,b,c,d,e\n 1 ,1.50,007,x,\n-2,3,8,1,\n"),
            R"(a INTEGER|b REAL|c TEXT|d TEXT|e TEXT|["1",1.5,"007","x",null])"
            R"(["-2","3","8","1",null])");
  EXPECT_TRUE(rows_of("a,b,c,d\n99999999999999999999,12E3,+49,1.5E+10\n")
                  .starts_with("a TEXT|b TEXT|c TEXT|d REAL|"));
  EXPECT_TRUE(rows_of("a,b\n0.30000000000000004,0.1234567890123456789\n")  // kDigitsKept
                  .starts_with("a REAL|b TEXT|"));
  EXPECT_TRUE(rows_of("a,b,c\n1,9007199254740993,9.50\n1.0,0.5,10.00\n")
                  .starts_with("a TEXT|b TEXT|c REAL|"));
  EXPECT_EQ(table_of("a,b\n1, 2026-01-31 \n"), R"(a INTEGER|b TEXT|["1","2026-01-31"])");
  EXPECT_NE(table_of("n\n1\n2\nn/a\n").find("line 4 has \"n/a\""), std::string::npos);
}

TEST(CsvTable, DecimalCommasAreReadWhenAskedFor) {
  const char* text = "price;n\n1.234,50;1\n-3,5;2\n";
  EXPECT_TRUE(table_of(text).starts_with("price TEXT|"));
  EXPECT_NE(table_of(text).find("--decimal-comma"), std::string::npos);
  EXPECT_EQ(table_of(text, {.notation = NumberNotation::decimal_comma}),
            R"(price REAL|n INTEGER|[1234.5,"1"][-3.5,"2"])");
  EXPECT_EQ(table_of("a;b\nx;1.200\ny;0.5\n"), R"(a TEXT|b REAL|["x",1.2]["y",0.5])");
}

TEST(CsvTable, InvalidInputIsRefusedWithItsLineNumber) {
  const std::pair<const char*, const char*> all[] = {
      {"", "no rows"},
      {"a\n1\n\"b\n", "line 3 has a double quote"},
      {"a\tb\n1\t\"x\"\n2\t\"cut", "line 3 has a double quote that is never closed"},
      {"a,b\n1,2\n3,4,5\n", "line 3 has 3 values for 2 columns"},
      {"a,b,c\nx,1,\ny,1,5,\n", "line 3 has 4 values for 3 columns"},
      {"a,b\n1\n2,3\n",
       "line 2 has 1 values for 2 columns. Either the row is cut off before column b"},
      {"Orders,,\nid,item,n\n1,tea,2\n", "line 1 has no name for column 2, which line 2"},
      {"# orders\nid;item\n1;tea\n", "line 2 has 2 values for 1 columns"},
      {"a,A\n1,2\n", "line 1 has the column A twice"},
      {"a,b\n1,2\n\xef\xbb\xbf"
       "a,b\n",
       "line 3 repeats the header"},
      {"a;b,c\nx;1,5\n", "--separator"},
      {"a,b\n1,\\N\n", "line 2: column b: '\\N' is that text, or an absent value"},
      {"a\tb\n1\tx\\ty\n", "begins an escape"},
      {"a,b\n1,'=1\n", "line 2: column b: ''=1' is that text, or =1"},
      {"a,'@b\n1,2\n", "line 1: column 2"},
      {"a,b\n1,X'00'\n", "line 2: column b: 'X'00'' is that text, or a blob"}};
  for (const auto& [text, why] : all) expect_refusal([text = text] { table_of(text); }, why);
}

TEST(CsvTable, IsMatchedToAnExistingTable) {
  const std::vector<TableColumn> columns{
      {"id", "INTEGER"}, {"Item_name", "varchar(20)", true}, {"price", "decimal", true, "7"}};
  EXPECT_EQ(table_of("item-name,ID\n,1\ntea,2\n", {}, columns),
            R"(Item_name varchar(20)|id INTEGER|["","1"]["tea","2"])");
  EXPECT_EQ(table_of("1,tea\n", {.has_header = false}, columns),
            R"(id INTEGER|Item_name varchar(20)|["1","tea"])");
  const std::pair<const char*, const char*> all[] = {
      {"id,price\n1,\"1,5\"\n", "line 2: column price: '1,5' is not a number"},
      {"id,price\n1,\n", "--empty-as-default"},
      {"id,price\n1,1.23457E+11\n", "rounded"},
      {"id,price\n99999999999999999999,1\n", "more digits"},
      {"id,price\n1.200,1\n", "ambiguous"},
      {"id,item name\n1,Tea\n2,tea\n01.0,TEA\n",
       "line 4: it repeats the key (id, Item_name) of line 2"},
      {"1,tea\n2,coffee\n", "--no-header"}};
  for (const auto& [text, why] : all)
    expect_refusal(
        [&, text = text] { table_of(text, {}, columns, {{{"id", ""}, {"Item_name", "NOCASE"}}}); },
        why);
}

TEST(CsvTable, ANumberBeyondTheRangeOfARealIsText) {
  EXPECT_EQ(rows_of("a,b,c\n1e+400,1234e-5678,0.0e-400\n"),
            R"(a TEXT|b TEXT|c REAL|["1e+400","1234e-5678",0.0])");
}

TEST(CsvTable, NumbersAreCheckedInEveryColumnThatConvertsThem) {
  for (const char* type : {"MONEY", "STRING", "DATE"}) {
    const std::vector<TableColumn> columns{{"a", "TEXT"}, {"b", type}};
    const std::pair<const char*, const char*> all[] = {{"a;b\nx;1.200\n", "is ambiguous"},
                                                       {"a,b\nx,1.23457E+11\n", "rounded"},
                                                       {"a,b\nx,007\n", "Use a TEXT column"},
                                                       {"a,b\nx,1\ny,1.0\n", "repeats the key"}};
    for (const auto& [text, why] : all)
      expect_refusal([&, text = text] { table_of(text, {}, columns, {{{"b", ""}}}); }, why);
    EXPECT_TRUE(table_of("a;b\nx;1.200\ny;10.100.100.100\n",
                         {.notation = NumberNotation::decimal_comma}, columns)
                    .ends_with(R"(["x","1200"]["y","10.100.100.100"])"));
  }
}

TEST(CsvTable, OurOwnOutputKeepsNumbersStringsAndNullApart) {
  const CsvOptions own{.writer = CsvWriter::raftcs};
  EXPECT_EQ(table_of("a\n\"1\"\n", own), R"(a TEXT|["1"])");
  EXPECT_EQ(table_of("a\n1\n\"1\"\n0.5\n007\n", own, {{"a", ""}}), R"(a |[1]["1"][0.5]["007"])");
  EXPECT_EQ(table_of("a\n\"\"\n", own, {{"a", "TEXT", true}}), R"(a TEXT|[""])");
  for (const char* type : {"INTEGER", "TEXT"})
    expect_refusal([&] { table_of("a,b\n1,\n", own, {{"a", "INTEGER"}, {"b", type, true}}); },
                   "line 2: column b is empty");
}

TEST(CsvTable, ADecimalCommaMayHaveAUnit) {
  for (const std::string cell : {"1,50 €", "€1,50", "-2,5%", "(1.000,50)", "Fr.1,50", "5,- €"})
    expect_refusal([&] { table_of("a\tb\n1.200\t" + cell + "\n"); }, "'1.200' is ambiguous");
  for (const std::string cell : {"Main St 12, Leeds", "[1,2]", "a,b", "1,2,3", ","})
    EXPECT_TRUE(table_of("a\tb\n1.200\t" + cell + "\n").starts_with("a REAL|")) << cell;
}

TEST(CsvTable, AnExponentAmongIntegersStaysText) {
  EXPECT_EQ(rows_of("a,b\n4.00638E+12,1e+22\n12345678,0.5\n"),
            R"(a TEXT|b REAL|["4.00638E+12",1e+22]["12345678",0.5])");
}

TEST(CsvTable, FormatsWithoutQuotingAreExportedAsCsv) {
  const CsvOptions exact{.writer = CsvWriter::exact};
  expect_refusal([] { table_of("a\tb\n1\t\\N\n"); }, "format. Export the data as CSV");
  for (const char* text : {"a\tb\n1\t\"Heroes\"\n", "a|b\n1|\"Heroes\"\n"})
    expect_refusal([&] { table_of(text, exact); }, "line 2: column b: 'Heroes' is in double");
  EXPECT_EQ(rows_of("a\tb\n\"\"\t\"x\ty\"\n", exact), R"(a TEXT|b TEXT|["","x\ty"])");
}

TEST(CsvTable, PythonBytesAndNanAreRefused) {
  for (const CsvWriter writer : {CsvWriter::unknown, CsvWriter::exact})
    expect_refusal([&] { table_of("a\nb'\\x00'\n", {.writer = writer}, {{"a", "BLOB"}}); },
                   "Python's bytes");
  expect_refusal([] { table_of("a\nNaN\n", {}, {{"a", "REAL"}}); }, "cannot be stored");
}

TEST(CsvTable, NamesMatchInTheLetterCaseOfAnyScript) {
  EXPECT_EQ(table_of("Änderung,ЦЕНА\nx,y\n", {}, {{"цена", "TEXT"}, {"änderung", "TEXT"}}),
            R"(änderung TEXT|цена TEXT|["x","y"])");
}

TEST(CsvTable, OnlyOurOwnOutputHasGuards) {
  const char* text = "a\n'=1+1\n''=1\n'-5\n'tis\n";
  EXPECT_EQ(rows_of(text, {.writer = CsvWriter::raftcs}),
            R"(a TEXT|["=1+1"]["'=1"]["'-5"]["'tis"])");
  EXPECT_EQ(rows_of(text, {.writer = CsvWriter::exact}),
            R"(a TEXT|["'=1+1"]["''=1"]["'-5"]["'tis"])");
  const CsvOptions own{.writer = CsvWriter::raftcs};
  EXPECT_EQ(table_of("a\n1\n\"\"\n", own), R"(a INTEGER|["1"][null])");
  expect_refusal([&] { table_of("a\nx\n\"\"\n", own); }, "is empty text, or NULL");
}

}  // namespace
}  // namespace tools::TEST_FILE
