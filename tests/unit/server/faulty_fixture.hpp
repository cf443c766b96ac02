// faulty_fixture.hpp: a cluster with an embedded, decoupled counter that has a bug on some nodes.
#pragma once

#include <gtest/gtest.h>

#include "membership_fixture.hpp"
#include "tests/interface/plugin/faulty.hpp"

namespace raftcs::test {

class FaultyCluster : public MembershipTest {
 protected:
  static inline std::set<uint64_t> buggy_;
  static inline const NodeHarness* running_ = nullptr;
  static bool has_bug() { return buggy_.contains(running_->at_work); }
  struct Counter : FaultyCounter<raftcs_sm::StateMachine, has_bug> {
    static constexpr raftcs_sm::Type kType{.id = "org.test.apart", .timers = true};
  };

  void start(uint64_t nodes = 3, const raftcs_sm_type_t* type = raftcs_sm::type_of<Counter>()) {
    buggy_.clear();
    running_ = &cluster_.emplace(
        nodes,
        [this](server::Options& o) {
          o.bounds.apart_work_bytes = kCheckpointBytes;
          adjust(o);
        },
        NodeHarness::Types{type});
    ASSERT_NE(leader(), 0u);
    c().run(kNsPerSecond);
    connect();
    first_ = leader();
    second_ = first_ % nodes + 1;
    third_ = second_ % nodes + 1;
  }
  virtual void adjust(server::Options&) {}
  void connect() {
    client_ = std::make_unique<TestClient>(c(), leader());
    ASSERT_TRUE(client_->create(1, ++sessions_, 600'000));
  }
  wire::Request request(const std::string& command) {
    return {1, RequestId(++id_), RequestId(1), "apart", Bytes::copy(command)};
  }
  // Returns the command's log index.
  Index submit(const std::string& command = {}) {
    const Index index = c().node(leader()).raft().last_index().next();
    client_->send(request(command));
    c().run(50 * kMs);
    return index;
  }
  void submit_and_checkpoint() { submit(std::string(kCheckpointBytes, 'x')); }
  std::string total(uint64_t node, wire::Consistency consistency = wire::Consistency::stale) {
    TestClient reader(c(), node);
    reader.send(wire::Query{0, 1, "apart", {}, consistency});
    c().run_until([&] { return reader.last<wire::QueryResponse>().has_value(); }, kNsPerSecond);
    const auto found = reader.last<wire::QueryResponse>();
    return !found ? "no result" : found->status != RAFTCS_OK ? "refused" : found->result.str();
  }
  std::string health(uint64_t node) { return status(node)["health"]; }
  void expect_healthy(std::initializer_list<uint64_t> nodes, const std::string& expected_total) {
    for (const uint64_t node : nodes) {
      EXPECT_EQ(health(node), "ok") << "node " << node;
      EXPECT_EQ(total(node), expected_total) << "node " << node;
    }
  }
  static testing::AssertionResult contains(const std::string& text, const std::string& part) {
    return testing::AssertionResult(text.find(part) != std::string::npos) << text;
  }
  void reboot(uint64_t node) {
    c().kill(node);
    c().start(node);
    c().run(3 * kNsPerSecond);
  }

  static constexpr size_t kCheckpointBytes = 4000;
  std::unique_ptr<TestClient> client_;
  uint64_t first_ = 0, second_ = 0, third_ = 0;  // the first one leads at the start
  uint64_t id_ = 0, sessions_ = 0;
};

}  // namespace raftcs::test
