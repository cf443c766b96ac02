// The table of settings: every row is sound, values are checked, files are read whole.
#include "config/settings.hpp"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>

#include <fstream>
#include <set>
#include <sstream>

namespace raftcs::config::TEST_FILE {
namespace {

class File {
 public:
  explicit File(const std::string& text)
      : path_(testing::TempDir() + "settings_" + std::to_string(getpid()) + ".toml") {
    std::ofstream(path_) << text;
  }
  ~File() { unlink(path_.c_str()); }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

TEST(Settings, EveryDefaultIsAValueOfItsSetting) {
  std::set<std::string> names;
  for (const Setting& s : settings()) {
    EXPECT_TRUE(names.insert(s.name).second) << s.name;
    EXPECT_TRUE(*s.text) << s.name;
    if (!*s.default_value) continue;
    Config c;
    EXPECT_TRUE(c.set(s.name, s.default_value).is_ok()) << s.name;
    EXPECT_EQ(*c.get(s.name), s.default_value) << s.name;
  }
}

TEST(Settings, RangesAreKept) {
  for (const Setting& s : settings()) {
    std::string range = s.range;
    size_t dots = range.find("..");
    if (dots == std::string::npos) continue;
    Config c;
    EXPECT_TRUE(c.set(s.name, range.substr(0, dots)).is_ok()) << s.name;
    EXPECT_TRUE(c.set(s.name, range.substr(dots + 2)).is_ok()) << s.name;
    EXPECT_EQ(c.set(s.name, range.substr(dots + 2) + "0").code(), RAFTCS_ERR_INVALID_ARGUMENT)
        << s.name;
    for (const char* bad : {"", "x", "1x", "1.5", "+1", "0x10", "--1", "-", " 1", "-99999999999"}) {
      EXPECT_EQ(c.set(s.name, bad).code(), RAFTCS_ERR_INVALID_ARGUMENT) << s.name << " " << bad;
    }
  }
}

TEST(Settings, ValuesOfAServiceStayText) {
  Config c;
  const File file("[services.store]\ncache = \"64MiB\"\nthreads = 4\n[services.\"a.b\"]\nK = ''\n");
  ASSERT_TRUE(c.load_file(file.path()).is_ok());
  ASSERT_TRUE(c.set("services.store.threads", " 08\n").is_ok());
  const SettingsByService expected{{"a.b", {{"K", ""}}},
                                   {"store", {{"cache", "64MiB"}, {"threads", " 08\n"}}}};
  EXPECT_EQ(c.services(), expected);
  EXPECT_EQ(*c.get("services.store.cache"), "64MiB");
  EXPECT_EQ(*c.get("services.other.cache"), "");
}

TEST(Settings, SettingsOfAServiceAreBounded) {
  Config c;
  for (const char* bad : {"services.", "services.a", "services.a.", "services..k", "services.A.k"})
    EXPECT_EQ(c.set(bad, "v").code(), RAFTCS_ERR_UNKNOWN_OPTION) << bad;
  const Status large = c.set("services.a.k", "secret" + std::string(64 << 10, 'x'));
  EXPECT_EQ(large.code(), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(large.text().find("secret"), std::string::npos);
  EXPECT_TRUE(c.services().empty());
  for (int i = 0; i <= 128; ++i)
    EXPECT_EQ(c.set("services.a.k" + std::to_string(i), "v").is_ok(), i < 128);
  EXPECT_TRUE(c.set("services.a.k0", "again").is_ok());
}

TEST(Settings, AnImportStaysWithinTheServicesDirectory) {
  Config c;
  for (const char* good : {"", "db", "db/", "a/b", "..a"})
    EXPECT_TRUE(c.set("server.import_into", good).is_ok()) << good;
  for (const char* bad : {"/", "/db", ".", "..", "a/../..", "a//b"})
    EXPECT_FALSE(c.set("server.import_into", bad).is_ok()) << bad;
}

TEST(Settings, UnknownNamesAreToldWithTheNearest) {
  Config c;
  Status s = c.set("client.endpoint", "x");
  EXPECT_EQ(s.code(), RAFTCS_ERR_UNKNOWN_OPTION);
  EXPECT_NE(s.text().find("'client.endpoints'"), std::string::npos) << s.text();
  EXPECT_NE(c.set("heartbeat_ms", "1").text().find("'raft.heartbeat_ms'"), std::string::npos);
  EXPECT_EQ(c.set("zzzzzzzzzzzzzz", "x").text().find("mean"), std::string::npos);
  EXPECT_EQ(c.get("nothing").status().code(), RAFTCS_ERR_UNKNOWN_OPTION);
}

TEST(Settings, SizesMayHaveUnits) {
  Config c;
  ASSERT_TRUE(c.set("log.segment_bytes", "2MiB").is_ok());
  EXPECT_EQ(c.integer("log.segment_bytes"), 2 << 20);
  EXPECT_EQ(*c.get("log.segment_bytes"), "2097152");
  EXPECT_FALSE(c.set("log.segment_bytes", "2MB").is_ok());
  EXPECT_FALSE(c.set("raft.heartbeat_ms", "2KiB").is_ok());
  EXPECT_FALSE(c.set("log.segment_bytes", "99999999GiB").is_ok());
}

TEST(Settings, WholeRangeOfMemberNumbers) {
  Config c;
  ASSERT_TRUE(c.set("server.id", "18446744073709551615").is_ok());
  EXPECT_EQ(static_cast<uint64_t>(c.integer("server.id")), UINT64_MAX);
  EXPECT_FALSE(c.set("server.id", "18446744073709551616").is_ok());
  EXPECT_FALSE(c.set("server.id", "-1").is_ok());
}

TEST(Settings, WordsBooleansAndForms) {
  Config c;
  EXPECT_TRUE(c.set("client.push.ack", "manual").is_ok());
  EXPECT_FALSE(c.set("client.push.ack", "man").is_ok());
  EXPECT_FALSE(c.set("client.push.ack", "").is_ok());
  EXPECT_TRUE(c.set("server.auto_services", "0").is_ok());
  EXPECT_FALSE(c.boolean("server.auto_services"));
  EXPECT_FALSE(c.set("server.auto_services", "yes").is_ok());
  EXPECT_FALSE(c.set("server.auto_services", "").is_ok());
  EXPECT_FALSE(c.set("server.auto_services", "kv queue").is_ok());
  EXPECT_TRUE(c.set("server.auto_services", "kv, queue").is_ok());
  EXPECT_EQ(c.text("server.auto_services"), "kv, queue");
  EXPECT_FALSE(c.set("client.capabilities", "").is_ok());
  EXPECT_FALSE(c.set("client.capabilities", "a b=c").is_ok());
  EXPECT_FALSE(c.set("client.capabilities", "a=").is_ok());
  EXPECT_FALSE(c.set("client.capabilities", "a=" + std::string(256, 'v')).is_ok());
  std::string pairs = "n0=v";
  for (int i = 1; i < 64; ++i) pairs += ",n" + std::to_string(i) + "=v";
  EXPECT_TRUE(c.set("client.capabilities", pairs).is_ok());
  EXPECT_FALSE(c.set("client.capabilities", pairs + ",n64=v").is_ok());
  EXPECT_TRUE(c.set("client.name", std::string(4096, 'n')).is_ok());
  EXPECT_FALSE(c.set("client.name", std::string(4097, 'n')).is_ok());
  EXPECT_FALSE(c.set("client.cluster_id", "abc").is_ok());
  EXPECT_TRUE(c.set("server.join", "tcp://a:1,tcp://b:2").is_ok());
  EXPECT_EQ(c.set("server.join", "a").code(), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_TRUE(c.set("server.join", "").is_ok());
  EXPECT_FALSE(c.set("server.data", std::string_view("a\0b", 3)).is_ok());
}

// `--id "$(cat file)"` is without it, other ways to read a file are not.
TEST(Settings, NumbersAndWordsMayHaveTheEndOfTheirLine) {
  Config c;
  EXPECT_TRUE(c.set("server.id", "7\r\n").is_ok());
  EXPECT_EQ(c.text("server.id"), "7");
  EXPECT_TRUE(c.set("server.auto_services", "false\n").is_ok());
  EXPECT_TRUE(c.set("server.log_format", "json\n").is_ok());
  EXPECT_EQ(c.text("server.log_format"), "json");
  EXPECT_FALSE(c.set("server.id", "7\n8").is_ok());
  EXPECT_FALSE(c.set("server.id", "\n").is_ok());
  EXPECT_TRUE(c.set("server.data", "a\n").is_ok());  // a name of a file may have it
  EXPECT_EQ(c.text("server.data"), "a\n");
}

TEST(Settings, Endpoints) {
  for (const char* good : {"tcp://a:1", "tcp://127.0.0.1:65535", "tcp://[::1]:7001"}) {
    EXPECT_TRUE(check_endpoint(good, false).is_ok()) << good;
  }
  for (const char* bad :
       {"", "a:1", "tcp://", "tcp://a", "tcp://:1", "tcp://a:", "tcp://a:0", "tcp://a:65536",
        "tcp://a:*", "tcp://::1:7001", "tcp://a b:1", "ipc://a:1"}) {
    EXPECT_FALSE(check_endpoint(bad, false).is_ok()) << bad;
  }
  EXPECT_TRUE(check_endpoint("tcp://*:0", true).is_ok());
  EXPECT_TRUE(check_endpoint("tcp://*:*", true).is_ok());
  const std::string longest = "tcp://" + std::string(kEndpointBytesMax - 8, 'h') + ":1";
  EXPECT_TRUE(check_endpoint(longest, false).is_ok());
  EXPECT_FALSE(check_endpoint(longest + "1", false).is_ok());
}

TEST(Settings, Clusters) {
  auto members = parse_cluster("1=tcp://a:7101/tcp://a:7001, 2=tcp://[::1]:7102/tcp://b:7002");
  ASSERT_TRUE(members.is_ok()) << members.status().text();
  ASSERT_EQ(members->size(), 2u);
  EXPECT_EQ((*members)[1].id, 2u);
  EXPECT_EQ((*members)[1].peer_address, "tcp://[::1]:7102");
  EXPECT_EQ((*members)[1].client_address, "tcp://b:7002");
  for (const char* bad : {"1", "1=tcp://a:1", "0=tcp://a:1/tcp://a:2", "x=tcp://a:1/tcp://a:2", ",",
                          "1=tcp://a:1/tcp://a:2,1=tcp://b:1/tcp://b:2", "1=tcp://a:1/tcp://a:x"}) {
    EXPECT_FALSE(parse_cluster(bad).is_ok()) << bad;
  }
  std::string many;
  for (size_t id = 1; id <= kMembersMax; ++id)
    many += (id > 1 ? "," : "") + std::to_string(id) + "=tcp://a:1/tcp://a:2";
  EXPECT_EQ(parse_cluster(many)->size(), kMembersMax);
  EXPECT_FALSE(parse_cluster(many + ",500=tcp://a:1/tcp://a:2").is_ok());
}

TEST(Settings, AWitnessInAListOfMembers) {
  const auto members = parse_cluster("1=a:1/a:2, 2=b:1/b:2, 3=tcp://c:1/tcp://c:2/witness");
  ASSERT_TRUE(members.is_ok()) << members.status().text();
  EXPECT_FALSE((*members)[1].witness);
  EXPECT_TRUE((*members)[2].witness);
  EXPECT_EQ((*members)[2].client_address, "tcp://c:2");
  const std::string two = "1=a:1/a:2,2=b:1/b:2,";
  for (const std::string& bad :
       {std::string("1=a:1/a:2/witness"), "1=a:1/a:2," + std::string("2=b:1/b:2/witness"),
        two + "3=c:1/c:2/witness,4=d:1/d:2/witness", two + "3=c:1/c:2,4=d:1/d:2/witness",
        two + "3=c:1/witness", two + "3=c:1/c:2/arbiter"})
    EXPECT_FALSE(parse_cluster(bad).is_ok()) << bad;
}

// As they come out of files and shells: one a line, Windows line ends, a byte order mark, no
// scheme.
TEST(Settings, AddressesAsPeopleWriteThem) {
  const std::vector<std::string> both{"tcp://a:1", "tcp://[::1]:2"};
  for (const char* text : {"a:1,[::1]:2", " a:1 , tcp://[::1]:2\n", "a:1\r\n[::1]:2\r\n",
                           "\xef\xbb\xbf"
                           "a:1,\n[::1]:2,\n",
                           "a:1\t[::1]:2"}) {
    EXPECT_EQ(split_addresses(text), both) << text;
    Config c;
    EXPECT_TRUE(c.set("client.endpoints", text).is_ok()) << text;
    EXPECT_TRUE(c.set("server.join", text).is_ok()) << text;
    EXPECT_FALSE(c.set("server.client_listen", text).is_ok()) << text;
  }
  EXPECT_EQ(split_addresses(" \n"), std::vector<std::string>());
  EXPECT_EQ(full_address("\t*:0\r\n"), "tcp://*:0");
  EXPECT_EQ(full_address("TCP://Host:1"), "tcp://Host:1");
  EXPECT_EQ(parse_cluster("1=Tcp://a:1/TCP://b:2")->front().client_address, "tcp://b:2");
  Config c;
  for (const char* name : {"server.client_listen", "server.peer_advertise"}) {
    EXPECT_TRUE(c.set(name, "a:1\r\n").is_ok()) << name;
    EXPECT_FALSE(c.set(name, "a b:1").is_ok()) << name;
  }
  for (const char* text :
       {"1=a:7101/a:7001,2=[::1]:7102/b:7002", "\n 1=a:7101/tcp://a:7001\n 2=[::1]:7102/b:7002\n",
        "1=tcp://a:7101/a:7001,\r\n2=tcp://[::1]:7102/tcp://b:7002,\r\n"}) {
    const auto members = parse_cluster(text);
    ASSERT_TRUE(members.is_ok()) << text << members.status().text();
    ASSERT_EQ(members->size(), 2u) << text;
    EXPECT_EQ((*members)[0].peer_address, "tcp://a:7101") << text;
    EXPECT_EQ((*members)[0].client_address, "tcp://a:7001") << text;
    EXPECT_EQ((*members)[1].peer_address, "tcp://[::1]:7102") << text;
    EXPECT_EQ((*members)[1].client_address, "tcp://b:7002") << text;
  }
}

TEST(Settings, WhatAClientSaysOfItself) {
  Config c;
  const std::string longest(kCapabilityBytesMax, 'c');
  EXPECT_TRUE(c.set("client.capabilities", longest + "=" + longest).is_ok());
  EXPECT_FALSE(c.set("client.capabilities", longest + "c=x").is_ok());
  EXPECT_FALSE(c.set("client.capabilities", "x=" + longest + "c").is_ok());
  std::string many = "c1=x";
  for (size_t i = 2; i <= kCapabilitiesMax; ++i) many += ",c" + std::to_string(i) + "=x";
  EXPECT_TRUE(c.set("client.capabilities", many).is_ok());
  EXPECT_FALSE(c.set("client.capabilities", many + ",more=x").is_ok());
  EXPECT_TRUE(c.set("client.name", std::string(kClientNameBytesMax, 'n')).is_ok());
  EXPECT_FALSE(c.set("client.name", std::string(kClientNameBytesMax + 1, 'n')).is_ok());
}

TEST(Settings, ValuesHaveAnEnd) {  // kValueBytesMax
  Config c;
  EXPECT_TRUE(c.set("server.data", std::string(1 << 20, 'd')).is_ok());
  EXPECT_FALSE(c.set("server.data", std::string((1 << 20) + 1, 'd')).is_ok());
}

TEST(Settings, Pairs) {
  auto pairs = parse_pairs(" b=2, a=1=x ,c=");
  ASSERT_TRUE(pairs.is_ok());
  ASSERT_EQ(pairs->size(), 3u);
  EXPECT_EQ((*pairs)[0], (std::pair<std::string, std::string>("a", "1=x")));
  EXPECT_EQ((*pairs)[2].second, "");
  EXPECT_FALSE(parse_pairs("a=1,a=2").is_ok());
  EXPECT_FALSE(parse_pairs("a").is_ok());
  EXPECT_FALSE(parse_pairs("=1").is_ok());
}

TEST(SettingsFile, TablesAreNames) {
  File f(
      "[client]\nendpoints = ['tcp://a:1', 'tcp://b:2']\n[client.request]\ntimeout_ms = 7\n"
      "[server]\nauto_services = false\n");
  Config c;
  Status s = c.load_file(f.path());
  ASSERT_TRUE(s.is_ok()) << s.text();
  EXPECT_EQ(c.text("client.endpoints"), "tcp://a:1,tcp://b:2");
  EXPECT_EQ(c.integer("client.request.timeout_ms"), 7);
  EXPECT_FALSE(c.boolean("server.auto_services"));
}

void expect_error(const std::string& text, raftcs_status_t code, const std::string& line,
                  const std::string& part) {
  File f(text);
  Config c;
  Status s = c.load_file(f.path());
  EXPECT_EQ(s.code(), code) << text;
  EXPECT_EQ(s.text().rfind(f.path() + ":" + line + ": ", 0), 0u) << s.text();
  EXPECT_NE(s.text().find(part), std::string::npos) << s.text();
  EXPECT_FALSE(c.is_set("client.name"));  // nothing of a wrong file is taken
}

TEST(SettingsFile, ErrorsNameTheLine) {
  expect_error("[client]\nname='x'\n\nendpoint = 'y'\n", RAFTCS_ERR_UNKNOWN_OPTION, "4",
               "client.endpoints");
  expect_error("[client]\nname='x'\npush.ack = 'no'\n", RAFTCS_ERR_INVALID_ARGUMENT, "3",
               "client.push.ack");
  expect_error("client.name='x'\n[raft]\nheartbeat_ms = 1.5\n", RAFTCS_ERR_INVALID_ARGUMENT, "3",
               "raft.heartbeat_ms");
  expect_error("client.name='x'\n[raft\n", RAFTCS_ERR_MALFORMED, "2", "");
}

TEST(SettingsFile, EveryTypeOfValueReachesAService) {
  const std::pair<std::string, std::string> values[] = {
      {"9.9", "9.9"},
      {"1.10", "1.10"},
      {"-1_000.0e-3", "-1000.0e-3"},
      {"0.12345678901234567890123", "0.12345678901234567890123"},
      {"-inf", "-inf"},
      {"nan", "nan"},
      {"0x1_0", "16"},
      {"true", "true"},
      {"'1_0, 2'", "1_0, 2"},
      {"2027-01-08", "2027-01-08"},
      {"07:30:00.50", "07:30:00.50"},
      {"2027-01-08 07:30:00", "2027-01-08 07:30:00"},
      {"2027-01-08T07:30:00+01:00", "2027-01-08T07:30:00+01:00"},
      {"[]", ""},
      {"['', '', 'lz4']", ",,lz4"},
      {"['lz4', '']", "lz4,"},
      {"['\xc3\xbc', 2.50,\t2027-01-08 , # \xc3\xbc\n 1e3]", "\xc3\xbc,2.50,2027-01-08,1e3"}};
  for (const auto& [written, expected] : values) {
    for (const char* before : {"", "\xef\xbb\xbf", "client.name = '''\xc3\xbc\r\n'''\r\n"}) {
      for (const char* after : {"", "\n", "\r\n", " ", " # a comment", "#\n"}) {
        File f(before + ("services.store.key = " + written) + after);
        Config c;
        const Status s = c.load_file(f.path());
        EXPECT_TRUE(s.is_ok()) << s.text();
        EXPECT_EQ(c.text("services.store.key"), expected) << before << written << after;
      }
    }
  }
}

TEST(SettingsFile, AValueWithoutAFaithfulTextIsRefused) {
  const std::pair<std::string, std::string> values[] = {
      {"['a', 'b,c']", "item 2 because it has a comma"},
      {"['']", "item 1 because it is empty"},
      {"[[1], [2]]", "nested list"},
      {"[{a = 1}]", "table"},
      {"{a = 1}", "table"},
      {"{}", "table"}};
  for (const auto& [written, reason] : values)
    expect_error("[services.store]\nkey = " + written, RAFTCS_ERR_INVALID_ARGUMENT, "2", reason);
  expect_error("raft.heartbeat_ms = {}", RAFTCS_ERR_INVALID_ARGUMENT, "1", "table");
  expect_error("raft.heartbeat_ms = 1\n'raft.heartbeat_ms' = 2", RAFTCS_ERR_INVALID_ARGUMENT, "2",
               "set twice");
  File f("services = {store = {key = 1.0}}\nclient.endpoints = ['a:1,b:2', 'c:3']");
  Config c;
  ASSERT_TRUE(c.load_file(f.path()).is_ok());
  EXPECT_EQ(c.text("services.store.key"), "1.0");
}

std::string repeated(const std::string& text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

TEST(SettingsFile, DeepNestingIsRefusedBeforeItOverflowsTheStack) {
  const std::string name = repeated("a.", 50'000) + "a";
  const std::string nested = repeated("{" + repeated("a.", 150) + "a = [", 120);
  for (const std::string& deep :
       {"[" + name + "]", "[[" + name + "]]", name + " = 1", "b = {" + name + " = 1}",
        repeated("'#' . \"]\".", 25'000) + "a = 1", "b = " + nested + repeated("]}", 120)}) {
    for (const char* before : {"# it's", R"(c = "\"")", R"(c = '\')", R"(c = """a"""")", "c = ''"})
      expect_error(before + ("\n" + deep), RAFTCS_ERR_MALFORMED, "2", "200 levels");
  }
}

TEST(SettingsFile, DotsInValuesAndCommentsAreNotNesting) {
  const std::string dots = repeated(".[{", 300);
  File f("# " + dots + "\n[services." + repeated("a.", 63) + "a]\nb = \"\\\"" + dots +
         "\"\nc = '''\n'" + dots + "'''\nd = [" + repeated("1.5, ", 300) + "]");
  Config c;
  const Status s = c.load_file(f.path());
  ASSERT_TRUE(s.is_ok()) << s.text();
  EXPECT_EQ(c.services().begin()->second.at("c"), "'" + dots);
}

TEST(SettingsFile, EditorsOfWindowsMayHaveSavedIt) {
  const std::string text = "[client]\r\nname = 'M\xc3\xbcller'\r\nendpoints = ' a:1 '\r\n";
  for (const char* mark : {"", "\xef\xbb\xbf"}) {
    File f(mark + text);
    Config c;
    ASSERT_TRUE(c.load_file(f.path()).is_ok());
    EXPECT_EQ(c.text("client.name"), "M\xc3\xbcller");
  }
  expect_error("\xff\xfe[\0", RAFTCS_ERR_MALFORMED, "1", "save it as UTF-8");
  expect_error("[client]\nname = 'M\xfcller'\n", RAFTCS_ERR_MALFORMED, "2", "utf-8");
}

TEST(SettingsFile, MissingFile) {
  Config c;
  EXPECT_EQ(c.load_file("/nonexistent/raftcs.toml").code(), RAFTCS_ERR_IO);
  EXPECT_EQ(c.load_file("/").code(), RAFTCS_ERR_IO);
}

TEST(SettingsFile, AFileHasAnEnd) {  // kFileBytesMax
  const std::string path = std::string(RAFTCS_BINARY_DIR) + "/a_long_file.toml";
  std::string text = "client.name = 'n'\n";
  text.resize(4 << 20, ' ');
  std::ofstream(path) << text;
  Config c;
  EXPECT_TRUE(c.load_file(path).is_ok());
  std::ofstream(path) << text << ' ';
  EXPECT_EQ(c.load_file(path).code(), RAFTCS_ERR_IO);
  std::remove(path.c_str());
}

// RAFTCS_REWRITE=1 prints the page anew.
TEST(Settings, PageIsPrintedFromTheTable) {
  std::string path = std::string(RAFTCS_SOURCE_DIR) + "/docs/operate/settings.md";
  if (getenv("RAFTCS_REWRITE")) std::ofstream(path) << settings_page();
  std::stringstream page;
  page << std::ifstream(path).rdbuf();
  EXPECT_EQ(page.str(), settings_page());
}

}  // namespace
}  // namespace raftcs::config::TEST_FILE
