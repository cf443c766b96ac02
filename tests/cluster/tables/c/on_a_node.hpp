// on_a_node.hpp: a node in this process and its client, for the tests of calls and watches.
#pragma once

#include <atomic>
#include <thread>

#include "rig.hpp"

namespace rig::calls {

inline Value arguments(const Call& call) { return raftcs_call_arguments(call.get()); }
inline Value result(const Call& call) { return raftcs_call_result(call.get()); }
inline std::string text(const Call& call) { return raftcs_call_text(call.get()); }
inline raftcs_status_t invoke(const Call& call) { return raftcs_call_invoke(call.get(), nullptr); }

inline raftcs_call_options_t options_with(const char* key, int64_t timeout_ms = 0) {
  raftcs_call_options_t options{};
  options.struct_size = sizeof options;
  options.name = key;
  options.timeout_ms = timeout_ms;
  return options;
}

class OnANode : public testing::Test {
 protected:
  void SetUp() override {
    service_.body = [this](Txn txn) { add(txn); };
    ASSERT_EQ(raftcs_test_cluster_create(1, &cluster_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_config_create(&config_), RAFTCS_OK);
    raftcs_test_cluster_configure(cluster_, 0, config_);
    raftcs_config_set(config_, "client.request.timeout_ms", "60000", nullptr);
    ASSERT_EQ(raftcs_server_create(config_, nullptr, 0, &server_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_register_sm(server_, service_.type(), nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_server_start(server_, nullptr), RAFTCS_OK);
    ASSERT_EQ(raftcs_connect(nullptr, config_, &client_, nullptr), RAFTCS_OK);
  }
  void TearDown() override {
    is_blocked_ = false;
    raftcs_disconnect(client_);
    raftcs_server_destroy(server_);
    raftcs_config_destroy(config_);
    raftcs_test_cluster_destroy(cluster_);
  }

  // Both methods run this. The query has the argument 0.
  void add(Txn txn) {
    // A test holds the method here until its client has timed out.
    while (is_blocked_) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const int64_t n = raftcs_get_int(raftcs_arguments(txn), "n");
    Value sum = row(txn, "sums", "all");
    const int64_t total = n + (raftcs_exists(sum, nullptr) != 0 ? raftcs_get_int(sum, nullptr) : 0);
    if (n != 0) raftcs_set_int(sum, nullptr, total);
    raftcs_set_int(raftcs_result(txn), nullptr, total);
    if (n == -1) raftcs_refuse(txn, 7, "negative");
    if (n == -2) raftcs_fail(txn, "broken");
  }
  Call adding(int64_t n, raftcs_client_t* client = nullptr) {
    Call call = own(raftcs_call_prepare(client != nullptr ? client : client_, "rig", "add"));
    raftcs_set_int(arguments(call), "n", n);
    return call;
  }

  std::atomic<bool> is_blocked_{false};
  Service service_{
      {"sums: str -> int"},
      {"command add(n: int, fee: int = 3, day: int = 0) -> int", "query total(n: int = 0) -> int"}};
  raftcs_test_cluster_t* cluster_ = nullptr;
  raftcs_config_t* config_ = nullptr;
  raftcs_server_t* server_ = nullptr;
  raftcs_client_t* client_ = nullptr;
};

}  // namespace rig::calls
