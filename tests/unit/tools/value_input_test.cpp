// value_input_test.cpp: values as other programs write them, in JSON and in CSV cells.
#include "tools/common/value_input.hpp"

#include <gtest/gtest.h>

#include "cli/table/csv_values.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/time_input.hpp"

namespace tools::TEST_FILE {
namespace {

using Json = nlohmann::ordered_json;

struct Case {
  std::string type, given;
  std::string expected;   // JSON, or "refused"
  std::string message{};  // a part of the warning or the error
  CsvOptions csv{};
  bool may_group_with_points = false;
};

void check(const Case& each, const ValueOptions& options) {
  SCOPED_TRACE(each.type + " " + each.given);
  const ValueType type =
      parse_stored_type(each.type.starts_with('[') ? Json::parse(each.type) : Json(each.type));
  ValueInput input(options);
  std::string result = "refused", message;
  try {
    const CsvColumn column{.label = "x", .may_group_with_points = each.may_group_with_points};
    Json value = options.source == ValueSource::flat_rows
                     ? value_of_cell(type, {.text = each.given}, column, each.csv, input).value()
                     : read_json(each.given);
    input.convert(type, value, "x");
    encode_value(type, value, "x");
    result = written_json(value);
    for (const std::string& warning : input.warnings()) message += warning;
  } catch (const WrongArguments& wrong) {
    message = wrong.what();
  }
  EXPECT_EQ(result, each.expected);
  EXPECT_EQ(message.empty(), each.message.empty()) << message;
  EXPECT_NE(message.find(each.message), std::string::npos) << message;
}

TEST(ValueInput, DurationsAreExactOrRefused) {
  const std::pair<const char*, int64_t> milliseconds[] = {
      {"PT6M15S", 375'000},        {"P0DT0H6M15S", 375'000},
      {"00:06:15", 375'000},       {"0 days 00:06:15.500000", 375'500},
      {"-PT0.5S", -500},           {"PT-1M-0.5S", -60'500},
      {"P-1DT23H59M59S", -1000},   {"-1 days +23:59:59", -1000},
      {"-1 day, 23:59:59", -1000}, {"-00:01:01.5", -61'500},
      {"P1W", 604'800'000},        {"2 days", 172'800'000},
      {"PT1.5H", 5'400'000}};
  for (const auto& [text, ms] : milliseconds)
    EXPECT_EQ(duration_of_text(text), ms * 1'000'000) << text;
  for (const char* text :
       {"", "P", "PT", "P1M", "P1Y", "1 mon 2 days", "06:15", "0:60:00", "0:00:001", "PT1S1M",
        "PTS", "PT0.0000000001S", "P106752D", "P106751DT24H", "5"})
    EXPECT_EQ(duration_of_text(text), std::nullopt) << text;
}

TEST(ValueInput, JsonOfOtherPrograms) {
  const Case all[] = {
      {"timestamp", R"("2026-01-31 08:30:00.25+00")", R"("2026-01-31T08:30:00.25+00:00")"},
      {"timestamp", R"({"$date":"2026-01-31T08:30:00-0700"})", R"("2026-01-31T08:30:00-07:00")"},
      {"timestamp", R"({"$date":{"$numberLong":"-1"}})", R"("1969-12-31T23:59:59.999Z")"},
      {"timestamp", R"("2026-01-31 08:30:00")", "refused", "--assume-utc"},
      {"timestamp", "1769848200000", "refused", "date_format"},
      {"date", R"("2026-01-31T00:00:00.000")", R"("2026-01-31")"},
      {"int", R"({"$numberLong":"9007199254740993"})", "9007199254740993"},
      {"decimal", R"({"$numberDecimal":"12.50"})", "12.50"},
      {"uuid", R"({"$binary":{"base64":"Cx5sUnovTB2eM18KjSxLcQ==","subType":"04"}})",
       R"("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71")"},
      {R"(["map","duration",["list","duration"]])", R"({"PT1S":["PT2S"]})",
       R"({"1000000000":[2000000000]})"}};
  for (const Case& each : all) check(each, {.source = ValueSource::exported_rows});
  check({"duration", "375000.5", "375000500000"}, {.duration_unit_ns = 1'000'000});
}

TEST(ValueInput, ValidValuesStayAsTheyAre) {
  const std::array<std::string, 3> all[] = {{"timestamp", R"("2026-01-31 08:30:00z")", ""},
                                            {"duration", "375000", "nanoseconds"},
                                            {"duration", "1500000000", ""},
                                            {"duration", "-9223372036854775808", ""},
                                            {"bytes", R"("\\xdeadbeef")", "not decoded"},
                                            {"bytes", R"("plain")", ""},
                                            {R"(["bytes",4])", R"("\\x00")", "not decoded"},
                                            {"json", R"({"$date":5})", ""},
                                            {R"(["map","str","str"])", R"({"$oid":"a"})", ""}};
  for (const auto& [type, value, warning] : all)
    check({type, value, value, warning}, {.source = ValueSource::exported_rows});
}

TEST(ValueInput, ArgumentsWithTwoReadingsAreRefused) {
  const Case all[] = {{"duration", "3600", "refused", "--duration-unit"},
                      {"duration", R"("PT1S")", "1000000000"},
                      {"int", "1e3", "refused", "rounded"},
                      {"int", "1.5e1", "1.5e1"},
                      {"decimal", R"("1.2E+5")", "refused", "rounded"},
                      {"bytes", R"("\\x00")", "refused", "--json"}};
  for (const Case& each : all) check(each, {.source = ValueSource::call_words});
}

TEST(ValueInput, CsvCells) {
  const Case all[] = {
      {"str", "007", R"("007")"},
      {"int", "+007", "7"},
      {"int", "0", "0"},
      {"int", "12.0", "12.0"},
      {"float", "-.5", "-0.5"},
      {"int", "1.000", "refused", "--decimal-comma"},
      {"int", "1.23457E+11", "refused", "rounded"},
      {"int", "", "refused", "is empty"},
      {"float", "1,200", "refused", "--thousands-comma"},
      {"float", "1,200", "1200", "", {.notation = NumberNotation::thousands_comma}},
      {"float",
       "1,20",
       "refused",
       "--decimal-comma",
       {.notation = NumberNotation::thousands_comma}},
      {"decimal", "1.234,50", R"("1234.50")", "", {.notation = NumberNotation::decimal_comma}},
      {"float", "1.5", "refused", "decimal point", {.notation = NumberNotation::decimal_comma}},
      {"float", "1.200", "refused", "--decimal-comma", {}, true},
      {"float", " 1.200 ", "1.200"},
      {"float", "1.23457E+11", "1.23457E+11"},
      {"decimal", "1.23425E+03", R"("1.23425E+03")"},
      {"decimal", "1.23457E+11", "refused", "rounded"},
      {"date", " 2026-01-31 ", R"("2026-01-31")"},
      {"str", " a", R"(" a")", "--trim"},
      {"str", " a", R"("a")", "", {.trims = true}},
      {"str", "\\N", "refused", "--exact"},
      {"json", R"({"a":1,"a":2})", "refused", "two values"},
      {"timestamp", "1900-01-01 00:19:32.5+00:19:32", R"("1900-01-01T00:00:00.5Z")"},
      {"timestamp", "1883-01-01 00:00:00-04:56:02", R"("1883-01-01T04:56:02Z")"},
      {"int", "1.2345678901234568e+16", "refused", "written as a float"},
      {"float", "1 234,50", "refused", "-1200,5", {.notation = NumberNotation::decimal_comma}},
      {"bytes", "b'ab'", "refused", "Python's bytes", {.writer = CsvWriter::exact}},
      {"bool", "t", "true"},
      {"bool", "FALSE", "false"},
      {"duration", "2592000000", "refused", "--duration-unit"},
      {"bytes", "\\xdeadbeef", R"({"base64":"3q2+7w=="})"},
      {"bytes", "3q2+7w==", "refused", "--exact"},
      {"bytes", "plain text", R"("plain text")"},
      {R"(["optional","int"])", "\\N", "null"},
      {R"(["optional","str"])", "NULL", R"("NULL")", "as text"},
      {R"(["optional",["enum",["EU","NA"]]])", "NA", R"("NA")"},
      {R"(["list","int"])", "{1,2}", "refused", "JSON"}};
  for (const Case& each : all) check(each, {.source = ValueSource::flat_rows});
}

}  // namespace
}  // namespace tools::TEST_FILE
