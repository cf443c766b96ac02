// store.hpp: a replicated key-value store on RocksDB. README.md lists its commands.
#pragma once

#include "engine.hpp"

class Store : public Engine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.example.store",
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY | RAFTCS_SM_EARLY_REPLIES};

  // A concurrent query must see all of a command or nothing: use a WriteBatch for several keys.
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const auto [verb, arguments] = split(command.data);
    const auto [key, value] = split(arguments);
    if (verb == "put" && !key.empty()) return check(db_->Put(writing_, key, value));
    if (verb == "delete" && !arguments.empty()) return check(db_->Delete(writing_, arguments));
    if (verb == "incr" && !arguments.empty()) return increment(arguments, answer);
    answer.reply(kMalformed, "expected: put KEY VALUE, delete KEY or incr KEY");
  }

  // Runs on several threads, concurrently with commands and checkpoints.
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    const auto [verb, key] = split(query.data);
    if (verb != "get") return answer.reply(kMalformed, "expected: get KEY");
    const std::optional<std::string> value = get(key);
    if (!value) return answer.reply(kNotFound, "no such key");
    answer.reply(0, *value);
  }

 private:
  enum Refusal { kMalformed = 1, kNotFound = 2, kNotACounter = 3 };

  // Not idempotent, and yet it needs no applied index: the state never has a command twice.
  void increment(std::string_view key, raftcs_sm::Answer& answer) {
    const auto count = parse_number(get(key).value_or("0"));
    if (!count || *count == INT64_MAX) return answer.reply(kNotACounter, "not a counter");
    const std::string next = std::to_string(*count + 1);
    check(db_->Put(writing_, key, next));
    answer.reply(0, next);
  }

  std::optional<std::string> get(std::string_view key) const {
    std::string value;
    if (!is_found(db_->Get(rocksdb::ReadOptions(), key, &value))) return std::nullopt;
    return value;
  }

  static std::pair<std::string_view, std::string_view> split(std::string_view text) {
    const size_t space = text.find(' ');
    if (space == std::string_view::npos) return {text, {}};
    return {text.substr(0, space), text.substr(space + 1)};
  }
};
