// allow_list_test.cpp: parsing the file of keys and roles, as people write and save it.
#include "config/allow_list.hpp"

#include <gtest/gtest.h>

namespace raftcs::config::TEST_FILE {
namespace {

const std::string kAlice = "2bH>S{74Ql{NA{$q=OUGY4j2Da2*+1D8bwzbYhNh";
const std::string kBob = "1#" + std::string(38, '1');

CurveKey key(const std::string& text) {
  CurveKey key;
  EXPECT_TRUE(CurveKey::parse(text, &key)) << text;
  return key;
}

TEST(AllowList, ParsesNamesAndRoles) {
  const auto list = parse_allow_list("# who may come\n\n" + kAlice + " alice read,write:kv\n" +
                                     kBob + "\tbob\tadmin,peer\n");
  ASSERT_TRUE(list) << list.status().text();
  const Grant& alice = list->at(key(kAlice));
  EXPECT_EQ(alice.name, "alice");
  EXPECT_TRUE(alice.has(Role::read, "queue"));
  EXPECT_TRUE(alice.has(Role::write, "kv"));
  EXPECT_FALSE(alice.has(Role::write, "queue"));
  EXPECT_FALSE(alice.has(Role::write));
  EXPECT_FALSE(alice.has(Role::admin));
  EXPECT_EQ(alice.text(), "read,write:kv");
  EXPECT_EQ(peers_of(*list), std::set<CurveKey>{key(kBob)});
  EXPECT_EQ(keys_of(*list).size(), 2u);
}

TEST(AllowList, AcceptsByteOrderMarksCrLfAndExtraWhitespace) {
  const std::string plain = kAlice + " alice read,write\n" + kBob + " bob admin";
  const auto wanted = parse_allow_list(plain);
  ASSERT_TRUE(wanted);
  std::string windows = "\xef\xbb\xbf";
  for (char c : plain) windows += c == '\n' ? std::string("\r\n") : std::string(1, c);
  for (const std::string& other :
       {windows, plain + "\n\n", "  " + plain + "  ", plain + "\r",
        kAlice + "\t alice  Read, WRITE \n\t\n#\n" + kBob + " bob Admin # "}) {
    const auto list = parse_allow_list(other);
    if (other.ends_with("# ")) {  // # starts a comment only at the start of a line
      EXPECT_FALSE(list);
      continue;
    }
    ASSERT_TRUE(list) << other << list.status().text();
    ASSERT_EQ(list->size(), 2u);
    EXPECT_EQ(list->at(key(kAlice)).text(), wanted->at(key(kAlice)).text());
    EXPECT_EQ(list->at(key(kBob)).name, "bob");
  }
  const auto wide = parse_allow_list(std::string("\xff\xfe#\0 \0", 6));
  ASSERT_FALSE(wide);
  EXPECT_NE(wide.status().text().find("UTF-8"), std::string::npos);
}

TEST(AllowList, ABareCarriageReturnEndsALine) {
  const auto list = parse_allow_list("# who may come\r\r" + kAlice + " alice read\r");
  ASSERT_TRUE(list) << list.status().text();
  EXPECT_EQ(list->size(), 1u);
  const auto wrong = parse_allow_list("# one\r# two\r\n# three\nwrong\r");
  EXPECT_TRUE(wrong.status().text().starts_with("line 4: ")) << wrong.status().text();
}

TEST(AllowList, ErrorsNameTheLineAndTheCause) {  // kNameBytesMax
  const struct {
    std::string line, says;
  } cases[] = {
      {"alice read", "public key of 40 characters"},
      {kAlice.substr(1) + " alice read", "public key of 40 characters"},
      {kAlice, "PUBLIC_KEY NAME ROLE"},
      {kAlice + " alice", "PUBLIC_KEY NAME ROLE"},
      {kAlice + " alice write,reed", "line 2: role 2: it is unknown"},
      {kAlice + " alice admin:kv", "only read and write"},
      {kAlice + " alice write:", "only read and write"},
      {kAlice + " " + std::string(256, 'a') + " read", "at most 255 bytes"},
      {kAlice + " a read\n" + kAlice + " b read", "is listed twice"},
  };
  for (const auto& each : cases) {
    const auto list = parse_allow_list("# one\n" + each.line + "\n");
    ASSERT_FALSE(list) << each.line;
    EXPECT_NE(list.status().text().find(each.says), std::string::npos) << list.status().text();
    EXPECT_EQ(list.status().text().find("line "), 0u) << list.status().text();
  }
  EXPECT_TRUE(parse_allow_list(kAlice + " " + std::string(255, 'a') + " read"));
}

TEST(AllowList, CommonGrantsAreThoseOfBothLists) {
  const auto common = [](const std::string& one, const std::string& other) {
    const AllowList list =
        common_grants(*parse_allow_list(kAlice + one),
                      *parse_allow_list(kAlice + other + "\n" + kBob + " b read"));
    EXPECT_FALSE(list.contains(key(kBob)));
    return list.empty() ? std::string("none") : list.at(key(kAlice)).text();
  };
  EXPECT_EQ(common(" a read,peer", " a read,admin"), "read");
  EXPECT_EQ(common(" a read,write:kv", " a read:sql,write"), "write:kv,read:sql");
  EXPECT_EQ(common(" a read:kv", " a read:sql"), "none");
  EXPECT_EQ(common(" a read", " renamed read"), "none");
}

TEST(CurveKey, RejectsInvalidEncodings) {
  CurveKey out;
  EXPECT_FALSE(CurveKey::parse(std::string(40, '#'), &out));  // over 32 bits
  EXPECT_FALSE(CurveKey::parse(std::string(41, '1'), &out));
  EXPECT_FALSE(CurveKey::parse(std::string(39, '1') + " ", &out));
  EXPECT_TRUE(out.is_none());
  EXPECT_TRUE(CurveKey::parse("%nSc0%nSc0%nSc0%nSc0%nSc0%nSc0%nSc0%nSc0", &out));  // all ones
}

}  // namespace
}  // namespace raftcs::config::TEST_FILE
