// JSON from users: no rounded integers, and no cost beyond the size of the input.
#include "tools/common/json_input.hpp"

#include <gtest/gtest.h>

#include <string>

#include "tools/common/methods.hpp"
#include "tools/common/msgpack.hpp"

namespace tools::TEST_FILE {
namespace {

std::string untyped(std::string_view text, IntegerRange range = IntegerRange::int64) {
  try {
    return read_untyped_json(text, range).dump();
  } catch (const BadJson&) {
    return "refused";
  }
}

TEST(JsonInput, KeepsTheOrderOfKeysAndTheirLastValues) {
  EXPECT_EQ(untyped(R"({"z":1,"a":{"y":[],"y":{}},"z":[2,null],"":true})"),
            R"({"z":[2,null],"a":{"y":{}},"":true})");
}

TEST(JsonInput, AFloatStaysOneUnlessItWouldRoundAnInteger) {
  EXPECT_EQ(untyped("[2.0,-0.0,1e3,0.5,9007199254740994.0,1.2345678901234567e18]"),
            "[2.0,-0.0,1000.0,0.5,9.007199254740994e+15,1.2345678901234568e+18]");
  EXPECT_EQ(untyped("[9007199254740993.0,-9.007199254740993E15,9223372036854775807.0]"),
            "[9007199254740993,-9007199254740993,9223372036854775807]");
}

TEST(JsonInput, RefusesIntegersOutsideTheRange) {
  for (const char* text : {"18446744073709551615", "18446744073709551615.0"}) {
    EXPECT_EQ(untyped(text), "refused");
    EXPECT_EQ(untyped(text, IntegerRange::int64_and_uint64), "18446744073709551615");
  }
  EXPECT_EQ(untyped("18446744073709551617", IntegerRange::int64_and_uint64), "refused");
  EXPECT_FALSE(exact_integer(read_json("1e-99999999999999999999")));
}

TEST(JsonInput, OmittedFieldsCannotExpandWithoutLimit) {
  ValueType field{.kind = ValueType::Kind::string, .name = "a"};
  field.encoded_default = std::string(1 << 20, 'x');
  const ValueType record{.kind = ValueType::Kind::record, .parts = {field}};
  const ValueType list{.kind = ValueType::Kind::list, .parts = {record}};
  std::string body = "[[{}";
  for (int i = 0; i < 100; ++i) body += ",{}";
  EXPECT_THROW(encode_call({"put", false, {list}, {}}, read_json(body + "]]")), WrongArguments);
}

TEST(JsonOutput, MapsAsKeysCannotExpandWithoutLimit) {
  const auto nested = [](size_t depth) {
    return json_of_msgpack(std::string(depth, '\x81') + std::string(depth + 1, '\1'));
  };
  EXPECT_TRUE(nested(3).has_value());
  EXPECT_FALSE(nested(20).has_value());
}

}  // namespace
}  // namespace tools::TEST_FILE
