// names_test.cpp: bearer tokens and idempotency keys.
#include <gtest/gtest.h>

#include "gateway/idempotency.hpp"
#include "gateway/tokens.hpp"
#include "requests.hpp"

namespace gateway::TEST_FILE {
namespace {

// Returns "" for an invalid key.
std::string key(std::string_view written) {
  const auto found = idempotency_key_of({.idempotency_key = written});
  return std::holds_alternative<std::string>(found) ? std::get<std::string>(found) : "";
}

TEST(IdempotencyKeys, AreStringsWithOrWithoutQuotes) {
  EXPECT_EQ(key("order-4711"), "order-4711");
  EXPECT_EQ(key("\"order-4711\""), "order-4711");
  EXPECT_EQ(key(R"("a\"b\\c")"), R"(a"b\c)");
  for (const char* wrong : {"", "\"\"", "\"a", "\"a\"b", R"("a\b")", R"("a\)", "\xc3\xa4", "a\tb"})
    EXPECT_EQ(key(wrong), "") << wrong;
  EXPECT_EQ(key(std::string(1024, 'k')).size(), 1024u);  // kKeyBytesMax
  EXPECT_EQ(key(std::string(1025, 'k')), "");
  EXPECT_EQ(summary(idempotency_key_of({.idempotency_key = "a", .repeats_idempotency_key = true})),
            "400 refused");
  EXPECT_EQ(std::get<std::string>(idempotency_key_of({})), "");
}

TEST(CommandNames, AreUniquePerOwnerAndBoundedInLength) {
  EXPECT_NE(command_name("a", "b c"), command_name("a b", "c"));
  EXPECT_NE(command_name("", "a"), command_name("a", ""));
  const std::string owner(kOwnerBytesMax, 'o');
  const std::string longest(1024, 'k');
  EXPECT_LE(command_name(owner, longest).size(), 128u);  // kNameBytesMax
  EXPECT_NE(command_name(owner, longest), command_name(owner, longest.substr(1)));
  // A key that equals the digest of another key must still get a different name.
  const std::string digest = command_name("a", longest).substr(3);
  EXPECT_NE(command_name("a", digest), command_name("a", longest));
}

constexpr std::string_view kFile =
    "\xef\xbb\xbf# who may do what\r\n"
    "\n"
    "0123456789abcdef  shop   read,write:kv\r\n"
    "fedcba9876543210 admin read write\n";

TEST(Tokens, HaveRolesForAllOrForOneService) {
  const Tokens tokens = std::get<Tokens>(Tokens::parse(kFile));
  const auto shop = tokens.find("Bearer 0123456789abcdef");
  ASSERT_NE(shop, nullptr);
  EXPECT_EQ(shop->name, "shop");
  EXPECT_TRUE(shop->has(Role::read, "sql"));
  EXPECT_TRUE(shop->has(Role::write, "kv"));
  EXPECT_FALSE(shop->has(Role::write, "sql"));
  EXPECT_TRUE(tokens.find("bearer  fedcba9876543210 ")->has(Role::write, "sql"));
  for (const char* wrong : {"", "Bearer", "Bearer ", "Bearer 0123456789abcde",
                            "Basic 0123456789abcdef", "0123456789abcdef"})
    EXPECT_EQ(tokens.find(wrong), nullptr) << wrong;
}

TEST(Tokens, ABareCarriageReturnEndsALine) {
  const auto parsed = Tokens::parse("# all\r0123456789abcdef shop read\rfedcba9876543210 b write");
  const Tokens& tokens = std::get<Tokens>(parsed);
  EXPECT_NE(tokens.find("Bearer 0123456789abcdef"), nullptr);
  EXPECT_NE(tokens.find("Bearer fedcba9876543210"), nullptr);
  EXPECT_TRUE(std::get<std::string>(Tokens::parse("#\r#\r\n#\nshort")).starts_with("line 4:"));
}

TEST(Tokens, AnInvalidLineIsReportedWithItsNumber) {
  const auto complaint = [](std::string_view text) {
    const auto parsed = Tokens::parse(text);
    const auto* sentence = std::get_if<std::string>(&parsed);
    return sentence == nullptr ? "" : *sentence;
  };
  const std::string token(16, 't');  // kTokenBytesMin
  EXPECT_EQ(complaint("short shop read").substr(0, 7), "line 1:");
  EXPECT_EQ(complaint("\n" + token).substr(0, 7), "line 2:");
  EXPECT_NE(complaint(token + " shop"), "");
  EXPECT_NE(complaint(token + " shop admin"), "");
  EXPECT_NE(complaint(token + " shop write:"), "");
  const std::string joined = complaint(token + " a read " + token + " b read");
  EXPECT_TRUE(joined.starts_with("line 1: role 2 ") && !joined.contains(token)) << joined;
  EXPECT_NE(complaint(token + " " + std::string(kOwnerBytesMax + 1, 'n') + " read"), "");
  EXPECT_NE(complaint(token + " a read\n" + token + " b read"), "");
  EXPECT_EQ(complaint("# nobody\n"), "");  // a reload may revoke the last token
  EXPECT_EQ(complaint(token + " shop read"), "");
}

}  // namespace
}  // namespace gateway::TEST_FILE
