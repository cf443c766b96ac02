// embedded_nodes_test.cpp: a failed check stops only its own node, in a process with two nodes and
// their clients. This program contains the library, so that it can fail a check inside it.
#include <gtest/gtest.h>
#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <string>
#include <thread>

#include "raftcs.h"
#include "tripwire.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using Call = Tripwire::Call;

bool eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

struct Seen {
  int32_t kind = 0;
  raftcs_status_t status = RAFTCS_OK;
  std::string text;  // followed by the event's data
};

Seen consume(raftcs_event_t* event) {
  raftcs_event_info_t info{};
  info.struct_size = sizeof info;
  EXPECT_EQ(raftcs_event_info(event, &info), RAFTCS_OK);
  Seen seen{info.kind, info.status, info.text};
  if (info.data_len > 0) seen.text.append(static_cast<const char*>(info.data), info.data_len);
  raftcs_event_destroy(event);
  return seen;
}

// A cluster of one node, with a client.
class EmbeddedNode {
 public:
  EmbeddedNode() {
    EXPECT_NE(::mkdtemp(directory_.data()), nullptr);
    start();
  }
  ~EmbeddedNode() {
    destroy();
    std::filesystem::remove_all(directory_);
  }
  void restart() {
    destroy();
    start();
  }

  raftcs_status_t health() const { return info().health; }
  raftcs_status_t call(Call kind, int64_t timeout_ms = 120'000) {
    raftcs_call_options_t options{};
    options.struct_size = sizeof options;
    options.timeout_ms = timeout_ms;
    raftcs_event_t* event = nullptr;
    const auto call_and_wait =
        kind == Call::query ? raftcs_client_query_wait : raftcs_client_submit_wait;
    const raftcs_status_t sent = kind == Call::snapshot_write
                                     ? raftcs_server_admin_wait(server_, "snapshot", "{}", &event)
                                     : call_and_wait(client_, "tripwire", "x", 1, &options, &event);
    return sent == RAFTCS_OK ? consume(event).status : sent;
  }
  Seen stop() {
    EXPECT_EQ(raftcs_server_stop(server_), RAFTCS_OK);
    return await(RAFTCS_EVENT_CLOSED, "");
  }
  // Skips events up to the first of this kind that contains `part`.
  Seen await(int32_t kind, const std::string& part) {
    Seen seen;
    EXPECT_TRUE(eventually([&] {
      raftcs_event_t* event = nullptr;
      EXPECT_EQ(raftcs_queue_next(queue_, 0, &event), RAFTCS_OK);
      if (event == nullptr) return false;
      seen = consume(event);
      return seen.kind == kind && seen.text.find(part) != std::string::npos;
    })) << part;
    return seen;
  }
  bool has_snapshot() const {
    for (const auto& file : std::filesystem::directory_iterator(directory_))
      if (file.path().filename().string().starts_with("snapshot-") && !file.path().has_extension())
        return true;
    return false;
  }

 private:
  raftcs_server_info_t info() const {
    raftcs_server_info_t out{};
    out.struct_size = sizeof out;
    EXPECT_EQ(raftcs_server_info(server_, &out), RAFTCS_OK);
    return out;
  }
  void start() {
    raftcs_config_t* config = nullptr;
    ASSERT_EQ(raftcs_config_create(&config), RAFTCS_OK);
    const char* const settings[][2] = {{"server.id", "1"},
                                       {"server.data", directory_.c_str()},
                                       {"server.client_listen", "127.0.0.1:0"},
                                       {"server.peer_listen", "127.0.0.1:0"}};
    for (const auto& [name, value] : settings)
      EXPECT_EQ(raftcs_config_set(config, name, value, nullptr), RAFTCS_OK) << name;
    ASSERT_EQ(raftcs_queue_create(nullptr, &queue_), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_create(config, queue_, 1, &server_, nullptr), RAFTCS_OK);
    raftcs_config_destroy(config);
    ASSERT_EQ(raftcs_server_register_sm(server_, raftcs_sm::type_of<Tripwire>(), nullptr),
              RAFTCS_OK);
    ASSERT_EQ(raftcs_server_start(server_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_client(server_, nullptr, queue_, 2, &client_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_client_open(client_), RAFTCS_OK);
    ASSERT_TRUE(eventually([this] { return call(Call::command) == RAFTCS_OK; }));
  }
  void destroy() {
    EXPECT_EQ(raftcs_client_close(client_, 1), RAFTCS_OK);
    raftcs_client_destroy(client_);
    raftcs_server_destroy(server_);
    raftcs_queue_destroy(queue_);
  }

  std::string directory_ = testing::TempDir() + "raftcs-checks-XXXXXX";
  raftcs_queue_t* queue_ = nullptr;
  raftcs_server_t* server_ = nullptr;
  raftcs_client_t* client_ = nullptr;
};

void expect_only_its_node_stops(Call kind) {
  EmbeddedNode failing, other;
  Tripwire::armed = kind;
  // The client retries until its deadline, so a short one keeps the test quick.
  ASSERT_TRUE(eventually([&] {
    EXPECT_NE(failing.call(kind, 300), RAFTCS_OK);
    return Tripwire::armed == Call::none;
  }));
  ASSERT_TRUE(eventually([&] { return failing.health() == RAFTCS_ERR_INTERNAL; }));
  failing.await(RAFTCS_EVENT_SERVER_STATE, "!is_tripped (tripwire.hpp:");

  EXPECT_EQ(other.call(Call::command), RAFTCS_OK);
  EXPECT_NE(other.health(), RAFTCS_ERR_INTERNAL);
  EXPECT_EQ(other.stop().status, RAFTCS_OK);
  EXPECT_TRUE(other.has_snapshot());

  const Seen closed = failing.stop();
  EXPECT_EQ(closed.status, RAFTCS_ERR_INTERNAL);
  EXPECT_NE(closed.text.find("!is_tripped"), std::string::npos) << closed.text;
  EXPECT_FALSE(failing.has_snapshot());
  failing.restart();
  EXPECT_NE(failing.health(), RAFTCS_ERR_INTERNAL);
}

TEST(EmbeddedNodes, ACheckInACommandStopsOnlyItsNode) { expect_only_its_node_stops(Call::command); }

TEST(EmbeddedNodes, ACheckInAQueryStopsOnlyItsNode) { expect_only_its_node_stops(Call::query); }

TEST(EmbeddedNodes, ACheckOnTheSnapshotThreadStopsOnlyItsNode) {
  expect_only_its_node_stops(Call::snapshot_write);
}

TEST(EmbeddedNodes, ACheckOutsideAnyNodeIsReportedAndStopsNothing) {
  EmbeddedNode logs, has_client;
  RCS_CHECK(!"outside");
  for (EmbeddedNode* node : {&logs, &has_client}) EXPECT_EQ(node->call(Call::command), RAFTCS_OK);
  logs.await(RAFTCS_EVENT_LOG, "!\"outside\"");
  EXPECT_EQ(has_client.await(RAFTCS_EVENT_CLIENT_STATE, "!\"outside\"").status,
            RAFTCS_ERR_INTERNAL);
  for (EmbeddedNode* node : {&logs, &has_client}) EXPECT_EQ(node->stop().status, RAFTCS_OK);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
