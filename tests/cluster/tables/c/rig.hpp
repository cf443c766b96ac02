// rig.hpp: runs a lambda as a method of a service in a harness, for the tests of the C functions.
#pragma once

#include <gtest/gtest.h>
#include <raftcs_call.h>
#include <raftcs_harness.h>
#include <raftcs_method.h>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace rig {

using Value = raftcs_value_t*;
using Txn = raftcs_txn_t*;
using Call = std::unique_ptr<raftcs_call_t, decltype(&raftcs_call_destroy)>;

inline Call own(raftcs_call_t* call) { return {call, raftcs_call_destroy}; }

inline testing::AssertionResult has(const std::string& text, const std::string& part) {
  if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "'" << text << "' lacks '" << part << "'";
}

// One at a time, because a type has no context for its extension. All methods run `body`.
class Service {
 public:
  explicit Service(std::vector<const char*> tables, std::vector<const char*> methods = {}) {
    current() = this;
    raftcs_error_t* error = nullptr;
    raftcs_harness_open(&add_version(std::move(tables), std::move(methods)), &harness_, &error);
    EXPECT_EQ(take_text(error), "");
  }
  Service(const Service&) = delete;
  ~Service() { raftcs_harness_close(harness_); }

  // Returns the reason of a refusal.
  std::string deploy(std::vector<const char*> tables, std::vector<const char*> methods = {}) {
    raftcs_error_t* error = nullptr;
    raftcs_harness_deploy(harness_, &add_version(std::move(tables), std::move(methods)), &error);
    return take_text(error);
  }

  raftcs_harness_t* harness() const { return harness_; }
  const raftcs_sm_type_t* type() const { return &versions_.back().type; }
  Call prepare(const char* method) { return own(raftcs_call_prepare_in_harness(harness_, method)); }

  // These return the text of the call's error.
  std::string run(const char* method, std::function<void(Txn)> code) {
    body = std::move(code);
    const Call call = prepare(method);
    raftcs_call_invoke(call.get(), nullptr);
    return raftcs_call_text(call.get());
  }
  std::string command(std::function<void(Txn)> code) { return run("write", std::move(code)); }
  std::string query(std::function<void(Txn)> code) { return run("read", std::move(code)); }

  std::string take_messages() {
    std::string all;
    uint32_t is_failure = 0;
    const char* text = nullptr;
    size_t len = 0;
    while (raftcs_harness_next_message(harness_, &is_failure, &text, &len) == RAFTCS_OK)
      all.append(text, len) += '\n';
    return all;
  }

  std::function<void(Txn)> body = [](Txn) {};
  raftcs_status_t returned = RAFTCS_OK;

 private:
  struct Version {
    std::vector<const char*> tables;
    std::vector<raftcs_table_method_t> methods;
    raftcs_table_service_t service{};
    raftcs_sm_type_t type{};
  };

  static Service*& current() {
    static Service* service = nullptr;
    return service;
  }
  static std::string take_text(raftcs_error_t* error) {
    std::string text = error != nullptr ? raftcs_error_text(error) : "";
    raftcs_error_destroy(error);
    return text;
  }

  const raftcs_sm_type_t& add_version(std::vector<const char*> tables,
                                      std::vector<const char*> methods) {
    Version& made = versions_.emplace_back();
    made.tables = std::move(tables);
    made.tables.push_back(nullptr);
    methods.insert(methods.end(), {"command write()", "query read()"});
    for (const char* declaration : methods)
      made.methods.push_back({declaration, [](Txn txn) {
                                current()->body(txn);
                                return current()->returned;
                              }});
    made.methods.push_back({nullptr, nullptr});
    made.service.struct_size = sizeof made.service;
    made.service.timeout_ms = 60'000;
    made.service.tables = made.tables.data();
    made.service.methods = made.methods.data();
    made.type.struct_size = sizeof made.type;
    made.type.flags = RAFTCS_SM_TABLES;
    made.type.id = "org.test.rig";
    made.type.apply_version_min = made.type.apply_version_max = 1;
    made.type.extension = [](void*, const char* name) -> const void* {
      const bool is_tables = std::string_view(name) == RAFTCS_TABLES_EXTENSION;
      return is_tables ? &current()->versions_.back().service : nullptr;
    };
    return made.type;
  }

  std::deque<Version> versions_;
  raftcs_harness_t* harness_ = nullptr;
};

inline Value row(Txn txn, const char* table, const char* key) {
  return raftcs_at_str(raftcs_table(txn, table), key);
}

inline Value row(Txn txn, const char* table, int64_t key) {
  return raftcs_at_int(raftcs_table(txn, table), key);
}

// The integer keys of the remaining rows of a scan.
inline std::vector<int64_t> keys_of(Value scan, const char* element = nullptr) {
  std::vector<int64_t> keys;
  while (raftcs_next(scan) != 0) keys.push_back(raftcs_get_int(raftcs_key(scan), element));
  return keys;
}

}  // namespace rig
