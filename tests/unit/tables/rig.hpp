// rig.hpp: runs methods against a store, as a worker and the log would, one version of code at a
// time.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "table_store/store.hpp"
#include "tables/admin/tool_drop.hpp"
#include "tables/schema/schema.hpp"
#include "tables/worker/runtime.hpp"

namespace raftcs::tables::test {

// MessagePack from a short notation: 1, text, nil, [a,b] and {a:b}, without spaces.
inline std::string take_value(std::string_view* text) {
  std::string value, items;
  Out out(&value);
  const char first = text->front();
  if (first == '[' || first == '{') {
    size_t count = 0;
    for (text->remove_prefix(1); text->front() != first + 2; ++count) {
      if (count > 0) text->remove_prefix(1);
      items += take_value(text);
    }
    text->remove_prefix(1);
    (first == '[' ? out.array(count) : out.map(count / 2)).raw(items);
    return value;
  }
  const std::string word(text->substr(0, text->find_first_of(",:]}")));
  text->remove_prefix(word.size());
  if (word == "nil") return std::string(kNil);
  first == '-' || (first >= '0' && first <= '9') ? out.integer(std::stoll(word)) : out.text(word);
  return value;
}
inline std::string V(std::string_view text) { return take_value(&text); }

inline std::string drop_call(std::string_view table, std::optional<std::string_view> path = {}) {
  std::string call(kToolMark);
  Out out(&call);
  out.array(4).text("drop").text(table);
  (path ? out.text(*path) : out.raw(kNil)).boolean(false);
  return call;
}

class Rig {
 public:
  using Body = std::function<void(raftcs_txn_t*)>;

  // Every method runs the body that is given to call().
  Status deploy(std::vector<const char*> tables, const std::vector<const char*>& methods = {
                                                     "command run()", "query look()", "timer"}) {
    tables.push_back(nullptr);
    std::vector<raftcs_table_method_t> all;
    all.reserve(methods.size() + 1);
    for (const char* declaration : methods)
      all.push_back({declaration, [](raftcs_txn_t* txn) -> raftcs_status_t {
                       return (*static_cast<Body*>(txn->context))(txn), RAFTCS_OK;
                     }});
    all.push_back({nullptr, nullptr});
    const raftcs_table_service_t service{sizeof service, 0, tables.data(), all.data(), &body_,
                                         nullptr,        0, nullptr};
    RCS_TRY(check_service(service));
    Definition definition = parse_definition(definition_text(service)).value();
    RCS_ASSIGN(bound, tables::bind(schema(), &definition));
    code = std::move(definition);
    tables_ = std::move(tables), methods_ = std::move(all), service_ = service;
    runtime_.emplace("org.test.rig", service_);
    return store->put(store::kSchemaKey, bound);
  }
  std::string schema() const {
    return std::string(store->tree().get(store::kSchemaKey).value_or(""));
  }
  // Returns the refusal, if there is one.
  std::string drop(std::string_view table, std::optional<std::string_view> path = {}) {
    const CallResult result = run_drop(store->tree(), drop_call(table, path), {.code = &code});
    write(result.writes);
    return result.app_code == 0 ? "" : result.reply.str();
  }
  void write(const Bytes& writes) {
    proposed_.push_back(writes);
    apply();
  }

  // Its writes stay in the overlay until apply().
  CallResult propose(const Body& body, Call::Kind kind, const std::string& payload) {
    body_ = body;
    Batch batch{0, 0, store->head(), store->head() + 1 + proposed_.size(), now, limits};
    batch.allowance = allowance;
    if (is_harness && kind == Call::Kind::command) batch.cluster_level = kHarnessLevel;
    batch.calls.push_back({kind, SessionNum(7), {}, Bytes::copy(payload)});
    const auto applied = store->pin();
    CallResult result = runtime_->run(batch, applied->tree(), [](size_t) { return true; }).at(0);
    if (kind != Call::Kind::query) proposed_.push_back(result.writes);
    return result;
  }
  // A batch of equal commands, which are not proposed.
  std::vector<CallResult> run_batch(const Body& body, size_t calls) {
    body_ = body;
    Batch batch{.allowance = allowance};
    batch.calls.assign(calls, {.payload = Bytes::copy(V("[run]"))});
    return runtime_->run(batch, store->tree(), [](size_t) { return true; });
  }
  void discard() { proposed_.clear(); }
  void apply() {
    for (const Bytes& writes : std::exchange(proposed_, {})) {
      EXPECT_TRUE(store::for_each_write(writes, [this](std::string_view key, auto value) {
        return (value ? store->put(key, *value) : store->erase(key)).is_ok();
      }));
      store->set_head(store->head() + 1);
    }
  }
  CallResult call(const Body& body, std::string_view payload = "[run]") {
    CallResult result = propose(body, Call::Kind::command, V(payload));
    return apply(), result;
  }

  static raftcs_status_t put(raftcs_txn_t* txn, const std::string& key, const std::string& row) {
    return txn->put(txn, 0, key.data(), key.size(), row.data(), row.size());
  }
  std::string failure_of_put(std::string_view key, std::string_view row) {
    const CallResult result = call([&](raftcs_txn_t* txn) { put(txn, V(key), V(row)); });
    return result.has_failed ? result.reply.str() : "";
  }
  std::string get(std::string_view key) {
    std::string row = "none";
    call([&, raw = V(key)](raftcs_txn_t* txn) {
      if (raftcs_packed_t found{}; txn->get(txn, 0, raw.data(), raw.size(), &found) == RAFTCS_OK)
        row.assign(static_cast<const char*>(found.data), found.len);
    });
    return row;
  }

  std::unique_ptr<store::Store> store = store::Store::create().value();
  Definition code;  // with the findings of its deployment
  Clocks now{1000, 5000};
  Limits limits;
  Allowance allowance;
  bool is_harness = true;  // Commands get the warnings that a node does not give.

 private:
  Body body_;
  std::vector<const char*> tables_;
  std::vector<raftcs_table_method_t> methods_;
  raftcs_table_service_t service_{};
  std::optional<Runtime> runtime_;
  std::vector<Bytes> proposed_;
};

inline bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace raftcs::tables::test
