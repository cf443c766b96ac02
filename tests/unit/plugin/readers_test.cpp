// readers_test.cpp: concurrent queries on a state machine with state files.
#include "plugin/readers.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "plugin/files_type.hpp"
#include "plugin/registry.hpp"
#include "raftcs_plugin.hpp"
#include "raftcs_plugin_kept_views.h"
#include "rsm/machine.hpp"
#include "rsm/ops.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

// Each command writes its number into all places of a file; a query reads them all.
class Places final : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.places",
                                         .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY};
  static constexpr uint64_t kPlaces = 20;

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    raftcs_sm::File file = files().open("places");
    const std::string number = std::to_string(command.index) + " ";
    for (uint64_t n = 0; n < kPlaces; ++n) file.write(n * 3'000, number);
    if (command.data == "large") files().open("large").write(0, std::string(65 << 20, number[0]));
    answer.reply(0, number);
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    raftcs_sm::File file = files().open("places");
    if (query.data == "throws") throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "as it was asked");
    if (query.data == "writes") file.write(0, "mine ");
    const auto* views = static_cast<const raftcs_kept_views_t*>(
        host()->extension(host(), RAFTCS_KEPT_VIEWS_EXTENSION));
    if (query.data.starts_with("hold ")) views->hold(views, 1, query.data.size());
    if (query.data.starts_with("free ")) views->release(views, 1, query.data.size());
    if (query.data.starts_with("keep ") || query.data.starts_with("use ")) {
      const uint64_t key = std::stoull(std::string(query.data.substr(4)));
      if ((query.data[0] == 'k' ? views->keep : views->use)(views, key) != RAFTCS_OK)
        return answer.reply(0, "not kept");
    }
    if (query.data == "use 0") file.write(0, "mine ");
    std::string first = read(file, 0);
    if (query.data == "waits")
      while (read(file, 1) != "never") std::this_thread::yield();
    for (uint64_t n = 1; n < kPlaces && query.data.empty(); ++n)
      if (read(file, n) != first) first = "not of one moment";
    answer.reply(0, first);
  }

 private:
  static std::string read(const raftcs_sm::File& file, uint64_t n) {
    const std::string text = file.read(n * 3'000, 20);
    return text.substr(0, text.find(' '));
  }
};

class PlacesHost final : public rsm::TypeSource {
 public:
  PlacesHost() {
    host_.struct_size = sizeof host_;
    host_.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
    host_.log = [](const raftcs_host_t*, int32_t, const char*, size_t) {};
    host_.extension = [](const raftcs_host_t*, const char*) -> const void* { return nullptr; };
    EXPECT_TRUE(registry_.register_type(raftcs_sm::type_of<Places>()).is_ok());
  }
  const raftcs_sm_type_t* find(const std::string& id) override { return registry_.find(id); }
  const raftcs_host_t* host() override { return &host_; }

 private:
  Registry registry_{nullptr};
  raftcs_host_t host_{};
};

struct Served {
  Served() {
    Uuid id;
    id.bytes[0] = 1;
    rsm::OpsWriter ops;
    ops.add(rsm::CreateService{"s", "org.test.places"});
    ops.add(rsm::CreateSession{id, id, 1000, {}});
    apply(ops);
    command();
  }
  void apply(rsm::OpsWriter& ops) {
    rsm::ApplyOutput out;
    const Status applied = machine.apply(
        {Index(++index), Term(1), raft::EntryType::ops, LogTime{time_ns}, ops.take()}, &out);
    ASSERT_TRUE(applied.is_ok()) << applied.text();
  }
  void command(std::string_view text = "") {
    rsm::OpsWriter ops;
    ops.add_command(SessionNum(1), RequestId(++request), RequestId(1), ServiceNum(1), text.data(),
                    text.size());
    apply(ops);
  }
  rsm::QueryBeside begin(const std::string& text) const {
    return machine.query_beside(ServiceNum(1), SessionNum(1), Bytes::copy(text));
  }
  std::string ask(const std::string& text) const {
    const rsm::QueryResult result = begin(text)({0, [] { return false; }});
    return result.status.is_ok() ? result.data.str() : result.status.text();
  }
  PlacesHost host;
  rsm::Machine machine{host, {}};
  uint64_t index = 0, request = 0;
  int64_t time_ns = 5;
};

}  // namespace

TEST(Readers, SeeTheLastCommandAndLeaveNothingBehind) {
  Served served;
  EXPECT_EQ(served.ask(""), "2");
  EXPECT_EQ(served.ask("writes"), "mine");
  EXPECT_EQ(served.ask(""), "2");
  served.command();
  EXPECT_EQ(served.ask(""), "3");
  EXPECT_NE(served.ask("throws").find("service 's' (org.test.places) failed in query"),
            std::string::npos);
  EXPECT_EQ(served.ask(""), "3");
}

TEST(Readers, SeeAConsistentStateWhileCommandsRun) {
  Served served;
  std::atomic<bool> over{false};
  std::atomic<int> reads{0};
  std::vector<rsm::QueryBeside> queries{served.begin(""), served.begin("")};
  std::vector<std::thread> threads;
  for (const rsm::QueryBeside& query : queries)
    threads.emplace_back([&over, &reads, &query] {
      for (uint64_t last = 0; !over; ++reads) {
        const rsm::QueryResult result = query({0, [] { return false; }});
        ASSERT_TRUE(result.status.is_ok()) << result.status.text();
        const uint64_t number = std::strtoull(result.data.str().c_str(), nullptr, 10);
        ASSERT_GE(number, last) << result.data.str();
        last = std::max<uint64_t>(number, 1);
      }
    });
  for (int n = 0; n < 3'000 || reads < 100; ++n) served.command();
  over = true;
  for (std::thread& thread : threads) thread.join();
}

TEST(Readers, AreCancelledWhenTheCallerGivesUp) {
  Served served;
  int asked = 0;
  const rsm::QueryResult result = served.begin("waits")({0, [&] { return ++asked > 50; }});
  EXPECT_EQ(result.status.code(), RAFTCS_ERR_RESOURCE_LIMIT);
  EXPECT_NE(result.status.text().find("took too long"), std::string::npos);
  EXPECT_EQ(served.ask(""), "2");
}

TEST(Readers, ReadAKeptViewUntilTheEndOfAQuery) {
  Served served;
  EXPECT_EQ(served.ask("use 0"), "not kept");
  EXPECT_EQ(served.ask("keep 0"), "2");
  EXPECT_EQ(served.ask("keep 1"), "2");
  served.command();
  EXPECT_EQ(served.ask("use 0"), "mine");
  EXPECT_EQ(served.ask("use 1"), "2");
  EXPECT_EQ(served.ask(""), "3");
  EXPECT_EQ(served.ask("keep 1"), "3");
  served.command();
  EXPECT_EQ(served.ask("use 1"), "3");
}

TEST(Readers, KeepOnlyTheViewsThatWereUsedLast) {
  Served served;
  for (size_t key = 1; key <= KeptViews::kViewsMax; ++key)
    served.ask("keep " + std::to_string(key));
  EXPECT_EQ(served.ask("use 1"), "2");
  served.ask("keep 1000");
  EXPECT_EQ(served.ask("use 1"), "2");
  EXPECT_EQ(served.ask("use 2"), "not kept");
  EXPECT_EQ(served.ask("use 3"), "2");
}

TEST(Readers, CommandsAloneExpireAKeptView) {
  Served served;
  served.ask("keep 1");
  // These queries have the earlier time, so they expire nothing themselves.
  const rsm::QueryBeside use = served.begin("use 1");
  const auto ask = [&] { return use({0, [] { return false; }}).data.str(); };
  served.time_ns += KeptViews::kUnusedNs;
  served.command();
  EXPECT_EQ(ask(), "2");
  ++served.time_ns;
  served.command();
  EXPECT_EQ(ask(), "not kept");
}

TEST(Readers, KeepAViewForAMinuteAfterItsLastHolder) {  // kReleasedNs
  Served served;
  const auto use_after = [&](DurationNs pause_ns) {
    served.time_ns += pause_ns;
    served.command();
    return served.ask("use 1");
  };
  for (const char* query : {"hold one", "hold another", "free one", "free one"}) served.ask(query);
  EXPECT_EQ(use_after(KeptViews::kUnusedNs), "2");
  served.ask("free another");
  EXPECT_EQ(use_after(KeptViews::kReleasedNs), "2");
  EXPECT_EQ(use_after(KeptViews::kReleasedNs + 1), "not kept");
}

TEST(Readers, AQueryIsRepeatedIfItsKeptViewHasLostItsPages) {
  Served served;
  served.command("large");
  served.ask("keep 1");
  served.command("large");
  EXPECT_EQ(served.begin("use 1")({0, [] { return false; }}).status.code(), RAFTCS_ERR_BUSY);
  EXPECT_EQ(served.ask(""), "4");
}

TEST(Readers, ReturnBusyWhenTheServiceIsGone) {
  Served served;
  const rsm::QueryBeside before = served.begin("");
  served.machine.clear();
  EXPECT_EQ(before({0, [] { return false; }}).status.code(), RAFTCS_ERR_BUSY);
  EXPECT_FALSE(served.begin(""));
}

}  // namespace raftcs::plugin::TEST_FILE
