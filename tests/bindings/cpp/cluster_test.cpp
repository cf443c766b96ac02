// raftcs.hpp on a real cluster of three, whose endpoints and process ids come from cluster.py.
//
// The tests run in the order of the file: the one that kills the leader is the last.
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <new>
#include <sstream>

#include "raftcs.hpp"
#include "raftcs_kv.hpp"

namespace {

// Memory runs out once: at the second large piece from now on.
constexpr size_t kLarge = 256 << 10;
std::atomic<int> large_pieces_left{0};

void* piece_of(size_t size) {
  if (size >= kLarge && large_pieces_left > 0 && --large_pieces_left == 0) return nullptr;
  return std::malloc(size);
}

}  // namespace

// Not inlined: the compiler would take malloc and delete for a pair that does not fit.
[[gnu::noinline]] void* operator new(size_t size) {
  if (void* piece = piece_of(size)) return piece;
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* piece) noexcept { std::free(piece); }
[[gnu::noinline]] void operator delete(void* piece, size_t) noexcept { std::free(piece); }

namespace {

using raftcs::CallOptions;
using raftcs::Client;
using raftcs::Config;
using raftcs::Event;
using raftcs::Milliseconds;

constexpr Milliseconds kPatience{60000};

const char* variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

Config config() { return Config{{"client.endpoints", variable("RAFTCS_ENDPOINTS")}}; }

// Payloads of the kv plugin: msgpack arrays of short strings and small numbers.
std::string array(size_t size, const std::string& verb) {
  return std::string(1, static_cast<char>(0x90 | size)) + static_cast<char>(0xa0 | verb.size()) +
         verb;
}
std::string bin(const std::string& bytes) {
  return std::string("\xc4") + static_cast<char>(bytes.size()) + bytes;
}
std::string put(const std::string& key, const std::string& value) {
  return array(3, "put") + bin(key) + bin(value);
}
std::string get(const std::string& key) { return array(2, "get") + bin(key); }
std::string incr(const std::string& key) { return array(3, "incr") + bin(key) + '\x01'; }
std::string watch(const std::string& key) { return array(3, "watch") + bin(key) + '\xc2'; }

TEST(ClusterTest, CommandsAndQueries) {
  raftcs::Pump pump;
  Client client(config(), pump);
  client.open().wait_connected(kPatience);
  EXPECT_EQ(client.submit_wait("kv", put("a", "value"), {kPatience}).app_code(), 0);
  Event found = client.query_wait("kv", get("a"), {kPatience});
  EXPECT_NE(found.data().find("value"), std::string_view::npos);
  EXPECT_NE(client.query_wait("kv", get("absent"), {kPatience}).app_code(), 0);
  EXPECT_THROW(client.submit_wait("no-such-service", "x", {kPatience}), raftcs::Error);
}

TEST(ClusterTest, KeysLocksAndWatches) {
  std::promise<raftcs::Kv::Change> told, since;
  raftcs::PumpThread pump;
  Client client(config(), pump, [&](const Event& event) {
    const auto change = raftcs::Kv::change(event);
    if (change && change->kind == RAFTCS_KV_LOCKED) told.set_value(*change);
    if (change && change->kind == RAFTCS_KV_DEL) since.set_value(*change);
  });
  Client rival(config(), pump);
  client.open().wait_connected(kPatience);
  rival.open().wait_connected(kPatience);
  raftcs::Kv kv(client, "kv", {kPatience}), other(rival, "kv", {kPatience});

  const uint64_t version = kv.put("k/a", std::string("1\0", 2));
  ASSERT_TRUE(kv.get("k/a"));
  EXPECT_EQ(kv.get("k/a")->value, std::string("1\0", 2));
  EXPECT_EQ(kv.get("k/a")->version, version);
  EXPECT_FALSE(kv.get("k/none"));
  EXPECT_FALSE(kv.compare_and_set("k/a", std::nullopt, "2"));
  EXPECT_TRUE(kv.compare_and_set("k/b", std::nullopt, "2"));
  EXPECT_EQ(kv.increment("k/b", 40), 42);
  EXPECT_THROW(kv.increment("k/a"), raftcs::Error);
  EXPECT_TRUE(kv.transact({{"value", "k/b", "42", 0}}, {{"k/c", "3"}, {"k/a", std::nullopt}}));
  EXPECT_FALSE(kv.transact({{"version", "k/c", std::nullopt, 1}}, {{"k/c", "4"}}));
  const auto entries = kv.list("k/");
  ASSERT_EQ(entries.size(), 2u);
  EXPECT_EQ(entries[1].key, "k/c");
  EXPECT_TRUE(kv.erase("k/c"));
  EXPECT_FALSE(kv.erase("k/c"));
  EXPECT_EQ(kv.erase_prefix("k/"), 1u);

  EXPECT_FALSE(kv.watch("k/c", false, 0)) << "that is not remembered";
  EXPECT_TRUE(kv.watch("k/c", false, version));
  EXPECT_GT(kv.version(), version);
  std::future<raftcs::Kv::Change> deletion = since.get_future();
  ASSERT_EQ(deletion.wait_for(kPatience), std::future_status::ready);
  EXPECT_EQ(deletion.get().key, "k/c");

  const uint64_t first = other.lock("door");
  EXPECT_GT(first, 0u);
  EXPECT_EQ(kv.lock("door"), 0u);
  EXPECT_EQ(kv.lock("door", true), 0u);
  EXPECT_EQ(kv.lock("door"), 0u) << "it stays in line";
  EXPECT_EQ(raftcs::Kv(client).lock("door"), 0u);
  EXPECT_EQ(kv.holder("door")->waiting, 1u);
  EXPECT_TRUE(other.unlock("door", first));
  EXPECT_FALSE(other.unlock("door", first));
  std::future<raftcs::Kv::Change> turn = told.get_future();
  ASSERT_EQ(turn.wait_for(kPatience), std::future_status::ready);
  EXPECT_GT(kv.lock("door"), first);
  EXPECT_GT(kv.campaign("boss", "me"), 0u);
  EXPECT_EQ(other.leader("boss")->value, "me");
  EXPECT_TRUE(kv.resign("boss"));
  EXPECT_FALSE(other.leader("boss"));
}

TEST(ClusterTest, TheKvOfOneClientExcludeEachOther) {
  std::promise<raftcs::Kv::Change> told;
  raftcs::PumpThread pump;
  Client client(config(), pump, [&](const Event& event) {
    const auto change = raftcs::Kv::change(event);
    if (change && change->kind == RAFTCS_KV_LOCKED) told.set_value(*change);
  });
  client.open().wait_connected(kPatience);
  raftcs::Kv first(client, "kv", {kPatience}), second(client, "kv", {kPatience});

  const uint64_t fence = first.lock("shared");
  EXPECT_GT(fence, 0u);
  EXPECT_EQ(first.lock("shared"), fence) << "to ask again changes nothing";
  EXPECT_EQ(second.lock("shared"), 0u);
  EXPECT_FALSE(second.unlock("shared")) << "it is the first one's";
  EXPECT_EQ(second.lock("shared", true), 0u);
  EXPECT_TRUE(first.unlock("shared", fence));
  std::future<raftcs::Kv::Change> turn = told.get_future();
  ASSERT_EQ(turn.wait_for(kPatience), std::future_status::ready);
  EXPECT_EQ(turn.get().key, "shared");
  const uint64_t next = second.lock("shared");
  EXPECT_GT(next, fence);
  EXPECT_EQ(first.lock("shared"), 0u);
  EXPECT_FALSE(first.unlock("shared", fence)) << "an old number";
  EXPECT_EQ(client.info().sessions_lost, 0u);

  EXPECT_TRUE(raftcs::Kv(client).unlock("shared", next)) << "who has the number has the lock";
  EXPECT_GT(raftcs::Kv(client).lock("shared"), next);
  EXPECT_EQ(raftcs::Kv(client).lock("shared"), 0u);
  EXPECT_TRUE(raftcs::Kv(client).unlock("shared"));

  EXPECT_GT(first.campaign("chief", "first"), 0u);
  EXPECT_EQ(second.campaign("chief", "second"), 0u);
  EXPECT_EQ(second.leader("chief")->value, "first");
  EXPECT_TRUE(first.resign("chief"));
}

TEST(ClusterTest, ALostSessionEndsTheHoldOfItsKv) {
  raftcs::PumpThread pump;
  Client client(config(), pump);
  client.open().wait_connected(kPatience);
  raftcs::Kv first(client, "kv", {kPatience}), second(client, "kv", {kPatience});
  const uint64_t fence = first.lock("lost");
  Client thief(config(), pump);
  thief.resume(client.export_session()).wait_connected(kPatience);
  EXPECT_TRUE(raftcs::Kv(thief).unlock("lost", fence));
  while (client.info().sessions_lost == 0) std::this_thread::sleep_for(Milliseconds{1});
  client.open();
  EXPECT_GT(second.lock("lost"), fence);
  EXPECT_EQ(first.lock("lost"), 0u);
  EXPECT_TRUE(second.unlock("lost"));
}

// Whoever drives the sockets when memory runs out must not keep them: every client of the process
// would stand still. What was to be sent is sent again.
TEST(ClusterTest, MemoryThatRunsOutWhileSendingCostsTime) {
  raftcs::Pump pump;
  Client client(config(), pump), other(config(), pump);
  client.open().wait_connected(kPatience);
  other.open().wait_connected(kPatience);
  // get of a key that is not there, as long as it likes to be.
  std::string payload = array(2, "get") + std::string("\xc6\x00\x08\x00\x00", 5);
  payload.append(512 << 10, 'k');
  large_pieces_left = 2;  // a copy of the payload, then its frame
  EXPECT_NE(client.submit_wait("kv", payload, {kPatience}).app_code(), 0);
  EXPECT_EQ(large_pieces_left, 0);
  EXPECT_EQ(other.submit_wait("kv", put("b", "value"), {kPatience}).app_code(), 0);
}

TEST(ClusterTest, ThousandCommandsAtOnce) {
  raftcs::PumpThread pump;
  Client client(config(), pump);
  client.open();
  std::vector<std::future<Event>> replies;
  for (int i = 0; i < 1000; ++i) {
    replies.push_back(client.submit("kv", incr("many"), CallOptions{kPatience}));
  }
  std::string last;
  for (auto& reply : replies) last = reply.get().data();
  // 1000 as msgpack, alone or in an array.
  EXPECT_NE(last.find("\xcd\x03\xe8"), std::string::npos);
}

TEST(ClusterTest, WatchComesAsServerRequests) {
  raftcs::Pump pump;
  std::vector<std::string> seen;
  Client watcher(config(), pump, [&](Event event) {
    if (event.kind() == RAFTCS_EVENT_SERVER_REQUEST) seen.emplace_back(event.data());
  });
  Client writer(config(), pump);
  watcher.open().submit_wait("kv", watch("w"), {kPatience});
  writer.open();
  for (int i = 0; i < 10; ++i) {
    writer.submit_wait("kv", put("w", "content" + std::to_string(i)), {kPatience});
  }
  for (int i = 0; i < 200 && seen.size() < 10; ++i) pump.run_once(Milliseconds{50});
  ASSERT_EQ(seen.size(), 10u);
  for (size_t i = 0; i < seen.size(); ++i) {
    EXPECT_NE(seen[i].find("content" + std::to_string(i)), std::string::npos);
  }
}

TEST(ClusterTest, SessionGoesOnInAnotherClient) {
  raftcs::Pump pump;
  std::string token;
  {
    Client first(config(), pump);
    first.open().submit_wait("kv", incr("moved"), {kPatience});
    token = first.export_session();
  }
  Client second(config(), pump);
  Event reply = second.resume(token).submit_wait("kv", incr("moved"), {kPatience});
  EXPECT_NE(reply.data().find('\x02'), std::string_view::npos);
}

TEST(ClusterTest, ATokenListsACommandUntilItsFutureGivesTheReplyOrTheError) {
  raftcs::Pump pump;
  Client client(config(), pump);
  client.open().wait_connected(kPatience);
  const size_t idle_bytes = client.export_session().size();
  std::future<Event> failed = client.submit("nowhere", "a", {kPatience});
  while (failed.wait_for(raftcs::Milliseconds{0}) != std::future_status::ready)
    pump.run_once(raftcs::Milliseconds{100});
  EXPECT_GT(client.export_session().size(), idle_bytes);
  EXPECT_THROW(failed.get(), raftcs::Error);
  EXPECT_EQ(client.export_session().size(), idle_bytes);
  std::future<Event> applied = client.submit("kv", incr("listed"), {kPatience});
  while (applied.wait_for(raftcs::Milliseconds{0}) != std::future_status::ready)
    pump.run_once(raftcs::Milliseconds{100});
  EXPECT_GT(client.export_session().size(), idle_bytes);
  const Event reply = applied.get();
  EXPECT_EQ(client.export_session().size(), idle_bytes);
}

TEST(ClusterTest, AnAddressOrTheEnvironmentIsEnough) {
  const std::string servers = variable("RAFTCS_ENDPOINTS");
  raftcs::Pump pump;
  Client(pump).open().wait_connected(kPatience);
  setenv("RAFTCS_ENDPOINTS", "127.0.0.1:1", 1);
  Client(servers, pump).open().wait_connected(kPatience);
  Client(servers.c_str(), pump).open().wait_connected(kPatience);
  Client({{"client.endpoints", servers}}, pump).open().wait_connected(kPatience);
  raftcs::Lock(servers, "enough", kPatience).unlock();
  setenv("RAFTCS_ENDPOINTS", servers.c_str(), 1);
}

// At once, and not after the session's timeout.
TEST(ClusterTest, LocksEndWithTheirClient) {
  raftcs::Pump pump;
  Client other(config(), pump);
  raftcs::Kv kv(other.open(), "kv", {kPatience});
  {
    Client client(config(), pump);
    EXPECT_GT(raftcs::Kv(client.open(), "kv", {kPatience}).lock("scope"), 0u);
  }
  EXPECT_GT(kv.lock("scope"), 0u);
}

TEST(ClusterTest, EmbeddedServer) {
  auto folder =
      std::filesystem::temp_directory_path() / ("raftcs-embedded-" + std::to_string(getpid()));
  {
    raftcs::Pump pump;
    raftcs::Server server(Config{{"server.id", "1"},
                                 {"server.data", folder.string()},
                                 {"server.client_listen", "tcp://127.0.0.1:0"},
                                 {"server.peer_listen", "tcp://127.0.0.1:0"},
                                 {"server.plugins", variable("RAFTCS_PLUGINS_DIR")}},
                          pump);
    server.start();
    Client client(Config{{"client.endpoints", server.info().client_address}}, pump);
    EXPECT_EQ(client.open().submit_wait("kv", put("a", "b"), {kPatience}).app_code(), 0);
  }
  std::filesystem::remove_all(folder);
}

void kill_node(uint64_t node) {
  std::istringstream pids(variable("RAFTCS_SERVER_PIDS"));
  for (std::string pair; std::getline(pids, pair, ',');) {
    size_t colon = pair.find(':');
    if (std::stoull(pair.substr(0, colon)) == node) {
      kill(std::stoi(pair.substr(colon + 1)), SIGKILL);
    }
  }
}

TEST(ClusterTest, IncrementsCountOnceWhileTheLeaderIsKilled) {
  raftcs::PumpThread pump;
  Client client(config(), pump);
  client.open().wait_connected(kPatience);
  client.submit_wait("kv", put("warm", "up"), {kPatience});
  uint64_t leader = client.info().leader;
  ASSERT_NE(leader, 0u);
  std::vector<std::future<Event>> replies;
  for (int i = 0; i < 500; ++i) {
    if (i == 250) kill_node(leader);
    replies.push_back(client.submit("kv", incr("once"), CallOptions{kPatience}));
  }
  for (auto& reply : replies) EXPECT_EQ(reply.get().app_code(), 0);
  Event count = client.submit_wait("kv", incr("once"), {kPatience});
  EXPECT_NE(count.data().find("\xcd\x01\xf5"), std::string_view::npos);  // 501
}

}  // namespace
