// raftcs.hpp on the real library, without any server.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftcs.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"

namespace {

using raftcs::CallOptions;
using raftcs::Client;
using raftcs::Config;
using raftcs::Error;
using raftcs::Milliseconds;
using raftcs::Outcome;

// Port 1 of the loopback interface: nobody listens there.
Config nowhere() { return Config{{"client.endpoints", "tcp://127.0.0.1:1"}}; }

template <class Call>
void expect_error(Call call, raftcs_status_t status, Outcome outcome, std::string_view text = {}) {
  try {
    call();
    ADD_FAILURE() << "no error";
  } catch (const Error& error) {
    EXPECT_EQ(error.status(), status) << error.what();
    EXPECT_EQ(error.outcome(), outcome) << error.what();
    EXPECT_NE(error.text().find(text), text.npos) << error.what();
  }
}

TEST(Library, SettingsAreChecked) {
  expect_error([] { Config().set("client.nonsense", "1"); }, RAFTCS_ERR_UNKNOWN_OPTION,
               Outcome::kNotApplied);
  expect_error([] { Config().set("client.request.timeout_ms", "soon"); },
               RAFTCS_ERR_INVALID_ARGUMENT, Outcome::kNotApplied);
  EXPECT_EQ(Config().set("client.request.timeout_ms", "77").get("client.request.timeout_ms"), "77");
  raftcs::Pump pump;
  unsetenv("RAFTCS_ENDPOINTS");
  EXPECT_THROW(Client(Config(), pump), Error);
  EXPECT_THROW(Client{pump}, Error);
}

TEST(Library, ACopyOfSettingsHasAllOfThemAndIsChangedAlone) {
  Config first{{"client.endpoints", "tcp://h:1"}, {"client.name", "a, b"}, {"cluster.name", "x"}};
  first.set("services.store.cache_mib", "64");
  Config copy = first;
  EXPECT_EQ(copy.get("services.store.cache_mib"), "64");
  for (const char* name : {"client.endpoints", "client.name", "cluster.name", "server.id"})
    EXPECT_EQ(copy.get(name), first.get(name));
  copy.set("client.name", "c");
  EXPECT_EQ(first.get("client.name"), "a, b");
  first = copy;
  EXPECT_EQ(first.get("client.name"), "c");
}

TEST(Library, TheServersOfTheVariableAreNoDefault) {
  setenv("RAFTCS_ENDPOINTS", "tcp://127.0.0.1:1", 1);
  EXPECT_EQ(Config().get("client.endpoints"), "tcp://127.0.0.1:1");
  EXPECT_EQ(Config::defaults().get("client.endpoints"), "");
  unsetenv("RAFTCS_ENDPOINTS");
}

TEST(Library, ALongIdempotencyKeyIsExplained) {
  raftcs::Pump pump;
  Client client(nowhere(), pump);
  const CallOptions options{.name = std::string(129, 'k')};
  const std::function<void()> calls[] = {[&] { client.submit("kv", "x", options); },
                                         [&] { client.submit_wait("kv", "x", options); },
                                         [&] { raftcs::Kv(client, "kv", options).put("k", "v"); }};
  for (const auto& call : calls)
    expect_error(call, RAFTCS_ERR_INVALID_ARGUMENT, Outcome::kNotApplied, "1 to 128 bytes");
}

TEST(Library, SeveralServersAreAskedAtOnce) {
  raftcs::Pump pump;
  Client client(nowhere(), pump);
  int silent = 0;
  const auto take = [&](const raftcs::Event& event) { silent += !event.ok(); };
  for (const char* address : {"tcp://127.0.0.1:1", "tcp://127.0.0.1:2"})
    client.admin("status", "{}", address, take, {Milliseconds{200}});
  while (silent < 2) pump.run_once(Milliseconds{1000});
  EXPECT_FALSE(client.admin_event("status", "{}", "", {Milliseconds{200}}).ok());
  EXPECT_THROW(client.admin_wait("status", "{}", "", {Milliseconds{200}}), Error);
}

TEST(Library, CommandsAndAnswersAsMessagePack) {
  using Bytes = std::string;
  using raftcs::pack;
  using raftcs::unpack;
  EXPECT_EQ(pack("get", "k"), Bytes("\x92\xa3get\xc4\1k"));
  EXPECT_EQ(pack("x", -32), Bytes("\x92\xa1x\xe0"));
  EXPECT_EQ(pack("x", Bytes(256, 'x')).size(), 262u);
  EXPECT_EQ(pack("put", "v00", Bytes(1'048'561, 'x')).size(), 1u << 20);  // the default limit
  const std::optional<uint64_t> none;
  EXPECT_EQ(pack("x", true, 5, std::nullopt, none, std::optional(7), Milliseconds{3}),
            Bytes("\x97\xa1x\xc3\5\xc0\xc0\7\3"));
  const Bytes large(100'000, 'x');
  const auto [name, key, number, is] =
      unpack<Bytes, Bytes, int64_t, bool>(pack("put", large, -5'000'000'000, false, "more", 1));
  EXPECT_EQ(name, "put");
  EXPECT_EQ(key, large);
  EXPECT_EQ(number, -5'000'000'000);
  EXPECT_FALSE(is);

  // [true, [["a", 1, [2]], ["b", nil]]]: what a row has behind its values is left out.
  using Row = std::tuple<Bytes, std::optional<int>>;
  const auto [more, rows] = unpack<bool, std::vector<Row>>(
      "\x92\xc3\x92\x93\xa1"
      "a\x01\x91\x02\x92\xa1"
      "b\xc0");
  EXPECT_TRUE(more);
  EXPECT_EQ(rows, (std::vector<Row>{{"a", 1}, {"b", std::nullopt}}));

  const auto refuse = [](const Bytes& answer) {
    expect_error([&] { unpack<Bytes>(answer, Outcome::kApplied); }, RAFTCS_ERR_MALFORMED,
                 Outcome::kApplied);
  };
  refuse("");
  refuse("\x01");          // no array
  refuse("\x90");          // nothing in it
  refuse("\x91\x01");      // another type
  refuse("\x91\xa5nope");  // cut off
  refuse("\x92\xa1x");     // less than it says
  refuse("\x92\xa1x" + Bytes(1'000'000, '\x91'));  // kDepthMax
  EXPECT_THROW(unpack<std::vector<Bytes>>("\x91\xdd\xff\xff\xff\xff"), Error);
}

TEST(Library, DeadlinePassesAndNothingWasApplied) {
  raftcs::PumpThread pump;
  Client client(nowhere(), pump);
  client.open();
  auto future = client.submit("kv", "x", CallOptions{Milliseconds{200}});
  expect_error([&] { future.get(); }, RAFTCS_ERR_TIMED_OUT, Outcome::kNotApplied);
  expect_error([&] { client.submit_wait("kv", "x", CallOptions{Milliseconds{200}}); },
               RAFTCS_ERR_TIMED_OUT, Outcome::kNotApplied);
}

TEST(Library, CancelOfWhatNeverLeft) {
  raftcs::Pump pump;
  Client client(nowhere(), pump);
  raftcs_status_t status = RAFTCS_OK;
  uint64_t op = client.submit("kv", "x", [&](raftcs::Event event) { status = event.status(); });
  EXPECT_TRUE(client.cancel(op));
  for (int i = 0; i < 100 && status == RAFTCS_OK; ++i) pump.run_once(Milliseconds{50});
  EXPECT_EQ(status, RAFTCS_ERR_CANCELLED);
}

TEST(Library, CloseEndsWithClosedLast) {
  raftcs::Pump pump;
  std::vector<int32_t> kinds;
  Client client(nowhere(), pump, [&](raftcs::Event event) { kinds.push_back(event.kind()); });
  int ended = 0;
  for (int i = 0; i < 50; ++i) client.submit("kv", "x", [&](raftcs::Event) { ++ended; });
  client.open().close();
  auto closed = [&] { return !kinds.empty() && kinds.back() == RAFTCS_EVENT_CLOSED; };
  for (int i = 0; i < 100 && !closed(); ++i) pump.run_once(Milliseconds{50});
  EXPECT_TRUE(closed());
  EXPECT_EQ(ended, 50);
}

TEST(Library, WhatACloseRefusesDidNotHappen) {
  raftcs::Pump pump;
  Client client(nowhere(), pump);
  client.open().close();
  auto refused = [](auto call) { expect_error(call, RAFTCS_ERR_CLOSED, Outcome::kNotApplied); };
  refused([&] { client.submit("kv", "x"); });
  refused([&] { client.submit_wait("kv", "x"); });
  refused([&] { client.query_wait("kv", "x"); });
  refused([&] { client.admin_wait("status"); });
  refused([&] { client.ack(1); });
  refused([&] { client.open(); });
  refused([&] { client.wait_connected(Milliseconds{50}); });
}

TEST(Library, TheEndIsBoundedWithoutServers) {
  raftcs::Pump pump;
  const auto begun = std::chrono::steady_clock::now();
  Client(nowhere(), pump).open();
  EXPECT_LT(std::chrono::steady_clock::now() - begun, Milliseconds{2500});  // close_timeout_ms
}

TEST(Library, AForkedChildMayDestroyWhatItInherits) {
  auto pump = std::make_unique<raftcs::PumpThread>();
  auto client = std::make_unique<Client>(nowhere(), *pump);
  client->open();
  const pid_t child = fork();
  if (child == 0) {
    alarm(10);
    client.reset();
    pump.reset();
    _exit(7);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status));
  EXPECT_EQ(WEXITSTATUS(status), 7);
  expect_error([&] { client->submit_wait("kv", "x", CallOptions{Milliseconds{50}}); },
               RAFTCS_ERR_TIMED_OUT, Outcome::kNotApplied);
}

TEST(Library, DestroyInAnyOrder) {
  auto pump = std::make_unique<raftcs::Pump>();
  auto first = std::make_unique<Client>(nowhere(), *pump);
  auto second = std::make_unique<Client>(nowhere(), *pump);
  first->open();
  first.reset();
  second.reset();
  EXPECT_THROW(Client(nowhere(), *pump).resume("nonsense"), Error);
}

}  // namespace
