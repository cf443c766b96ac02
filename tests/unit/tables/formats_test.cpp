// The value types of docs/extend/value-types.md: canonical forms, key order and schema changes.
#include "tables/types/formats.hpp"

#include <bit>
#include <cmath>

#include "base/prng.hpp"
#include "rig.hpp"
#include "tables/types/description.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

std::string S(std::string_view text) {
  std::string value;
  Out(&value).text(text);
  return value;
}

std::string canonical(const std::string& type, const std::string& value) {
  const Type row = parse_definition("table t: int -> " + type)->tables.at(0).row;
  std::string result;
  return canonicalize(row, value, &result).is_ok() ? result : "refused";
}

TEST(Formats, GiveEachValueOneFormOrRefuseIt) {
  const std::string deep = std::string(64, '[') + std::string(64, ']');
  const std::string cases[][3] = {
      {"timestamp", "2026-01-31T08:30:00Z", "2026-01-31T08:30:00.000000000Z"},
      {"timestamp", "2024-03-01t00:10:00.25+01:30", "2024-02-29T22:40:00.250000000Z"},
      {"timestamp", "1969-12-31 23:59:59.999999999-00:00", "1969-12-31T23:59:59.999999999Z"},
      {"timestamp", "2026-01-31T08:30:00"},
      {"timestamp", "2026-01-31T08:30:00.1234567891Z"},
      {"timestamp", "2016-12-31T23:59:60Z"},
      {"timestamp", "0001-01-01T00:00:00+01:00"},
      {"timestamp", "9999-12-31T23:59:00-00:01"},
      {"date", "2024-02-29", "2024-02-29"},
      {"date", "2026-02-29"},
      {"date", "2026-1-031"},
      {"date", "0000-01-01"},
      {"uuid", "0B1E6C52-7A2F-4C1D-9E33-5F0A8D2C4B71", "0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71"},
      {"uuid", "0b1e6c527a2f4c1d9e335f0a8d2c4b71"},
      {"decimal", "+012.50", "12.50"},
      {"decimal", "-0.00", "0.00"},
      {"decimal", "-.5", "-0.5"},
      {"decimal", "1.50E+3", "1500"},
      {"decimal", "15e-4", "0.0015"},
      {"decimal", "0e3", "0"},
      {"decimal", "1e1000"},
      {"decimal", "1e"},
      {"decimal", "."},
      {"decimal", "NaN"},
      {"json", " { \"a b\" : [ 1.0, -2e3, null, \"\\ud83d\\ude00\\\" \" ] }\n",
       "{\"a b\":[1.0,-2e3,null,\"\\ud83d\\ude00\\\" \"]}"},
      {"json", "\"\xc3\xa9\"", "\"\xc3\xa9\""},
      {"json", deep, deep},
      {"json", "[" + deep + "]"},
      {"json", "[1,]"},
      {"json", "01"},
      {"json", "1 2"},
      {"json", "1e999"},
      {"json", "\"\\ud83d\""},
      {"json", "\"a\nb\""},
      {"json", "\"open"},
      {"json", ""},
      {"enum[\"a\\\"b\", \"c\"]", "a\"b", "a\"b"},
      {"enum[\"a\", \"c\"]", "b"}};
  for (const auto& [type, given, expected] : cases)
    EXPECT_EQ(canonical(type, S(given)), expected.empty() ? "refused" : S(expected)) << given;
  EXPECT_EQ(canonical("decimal", V("-12")), S("-12"));
  EXPECT_EQ(canonical("enum[1, -2]", V("-2")), V("-2"));
  EXPECT_EQ(canonical("enum[1, -2]", V("2")), "refused");
  EXPECT_EQ(canonical("bytes[2]", V("abc")), "refused");
  EXPECT_EQ(canonical("set[int]", V("[300,-1,2,300]")), V("[-1,2,300]"));
  EXPECT_EQ(canonical("set[(str, int)]", V("[[b,1],{_1:2,_0:a},[a,2]]")),
            V("[{_0:a,_1:2},{_0:b,_1:1}]"));
  EXPECT_EQ(canonical("(str, int)", V("[a]")), "refused");
  EXPECT_EQ(canonical("(str, int)", V("{_0:a,_0:b}")), "refused");
}

TEST(Formats, KeepEveryFloat32AndRoundNoOtherNumber) {
  EXPECT_EQ(canonical_float32(static_cast<double>(0.1f)), 0.1);
  EXPECT_EQ(canonical_float32(0.123456789), std::nullopt);
  EXPECT_EQ(canonical_float32(1e39), std::nullopt);
  Prng random(1);
  for (uint32_t n = 0; n < 20'000; ++n) {
    constexpr uint32_t kEdges[] = {0x7f7fffff, 1, 0x15ae43fd};
    const auto narrow = std::bit_cast<float>(
        n < 3 ? kEdges[n] : static_cast<uint32_t>(random.below(uint64_t{1} << 32)));
    if (!std::isfinite(narrow)) continue;
    const double wide = canonical_float32(static_cast<double>(narrow)).value();
    ASSERT_EQ(static_cast<float>(wide), narrow);
    ASSERT_EQ(canonical_float32(wide), wide);
  }
}

TEST(Formats, OrderDecimalKeysByValue) {
  const Table table = parse_definition("table t: decimal -> int")->tables.at(0);
  std::string previous;
  for (const char* number :
       {"-100", "-10.5", "-10.05", "-10", "-0.02", "0", "0.001", "0.1", "1", "1.01", "9", "100"}) {
    const std::string key = encode_key(table, S(number), KeyUse::whole).value();
    EXPECT_LT(std::exchange(previous, key), key) << number;
    std::string decoded;
    Out out(&decoded);
    decode_key(table, key, &out);
    EXPECT_EQ(decoded, S(number));
  }
  EXPECT_EQ(encode_key(table, S("100.00"), KeyUse::whole).value(), previous);
}

TEST(Formats, LetAnEnumerationGrowAndRollBack) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {state: enum[\"open\"]}"}));
  EXPECT_EQ(rig.failure_of_put("1", "{state:open}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {state: enum[\"sold\", \"open\"]}"}));
  EXPECT_EQ(rig.failure_of_put("2", "{state:sold}"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> {state: enum[\"open\"]}"}));
  EXPECT_EQ(rig.get("1"), V("{state:open}"));
  const CallResult result = rig.call([key = V("2")](raftcs_txn_t* txn) {
    raftcs_packed_t row{};
    txn->get(txn, 0, key.data(), key.size(), &row);
  });
  EXPECT_TRUE(result.has_failed && has(result.reply.str(), "enum value that this code lacks"));
  EXPECT_TRUE(has(rig.deploy({"t: int -> {state: str}"}).text(), "field 'state'"));
  EXPECT_TRUE(has(rig.deploy({"t: int -> {state: enum[1]}"}).text(), "field 'state'"));
}

TEST(Formats, PreserveUnknownFieldsOfARecordInATuple) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> ({a: int, b: int = 0}, str)"}));
  EXPECT_EQ(rig.failure_of_put("1", "[{a:1,b:2},x]"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> ({a: int}, str)"}));
  EXPECT_EQ(rig.failure_of_put("1", "[{a:3},y]"), "");
  ASSERT_TRUE(rig.deploy({"t: int -> ({a: int, b: int = 0}, str)"}));
  EXPECT_EQ(rig.get("1"), V("{_0:{a:3,b:2},_1:y}"));
}

TEST(Formats, AreDescribedAlongWithTheirBasicTypes) {
  const Definition definition =
      parse_definition(
          "query q(at: set[date] @\"when\") -> (enum[1], bytes[2]) @\"what\"\n"
          "service @\"all\"")
          .value();
  EXPECT_EQ(describe(definition, "id"),
            "\x92" + S("raftcs.methods/1") + "\x85" + V("[type,id,version,1,methods]").substr(1) +
                "\x91\x87" + V("[name,q,applies_defaults]").substr(1) + "\xc3" +
                V("[kind,query,arguments,[{name:at,type:[list,str],format:[set,date],doc:when}],"
                  "result,[record,[{name:_0,type:int},{name:_1,type:bytes}]],"
                  "result_format,[tuple,[enum,[1]],[bytes,2]],doc,what,doc,all]")
                    .substr(1) +
                S("shares_sessions") + "\xc3");
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
