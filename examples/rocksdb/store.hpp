// store.hpp: a replicated key-value store on RocksDB. README.md lists its commands.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>

#include <charconv>
#include <raftcs_plugin.hpp>

class Store : public raftcs_sm::DirectoryMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.example.store", .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY};

  // The directory is empty, or has what checkpoint() wrote. raftcs replays the later commands.
  void begin() override {
    const auto cache_mib = parse<uint32_t>(setting("cache_mib").value_or("32"));
    if (!cache_mib) throw std::invalid_argument("the setting cache_mib must be a whole number");
    rocksdb::BlockBasedTableOptions tables;
    tables.block_cache = rocksdb::NewLRUCache(size_t{*cache_mib} << 20);
    rocksdb::Options options;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    options.info_log = std::make_shared<NodeLog>(*this);
    options.create_if_missing = true;
    options.avoid_flush_during_shutdown = true;  // raftcs deletes the directory afterwards
    writing_.disableWAL = true;                  // the Raft log has every command
    const std::string path = std::string(directory()) + "/db";
    check(options.env->CreateDirIfMissing(path));  // Open would too, but logs an error first
    rocksdb::DB* opened = nullptr;
    check(rocksdb::DB::Open(options, path, &opened));
    db_.reset(opened);
  }

  // Hard-links the table files, which never change, and copies the few others.
  void checkpoint(const std::string& target) override {
    rocksdb::Checkpoint* created = nullptr;
    check(rocksdb::Checkpoint::Create(db_.get(), &created));
    const std::unique_ptr<rocksdb::Checkpoint> writer(created);
    // 0 means: always flush first. Without the WAL, anything else would lose recent writes.
    check(writer->CreateCheckpoint(target + "/db", /*log_size_for_flush=*/0));
  }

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

  // A LOG file would be deleted with the directory. Debian's build also aborts if it cannot grow.
  struct NodeLog : rocksdb::Logger {
    explicit NodeLog(const Store& of) : Logger(rocksdb::WARN_LEVEL), store(of) {}
    using Logger::Logv;
    void Logv(const char* format, va_list arguments) override {
      char text[512];
      if (vsnprintf(text, sizeof text, format, arguments) > 0) store.log(RAFTCS_LOG_WARNING, text);
    }
    const Store& store;
  };

  // Not idempotent, and yet it needs no applied index: the state never has a command twice.
  void increment(std::string_view key, raftcs_sm::Answer& answer) {
    const auto count = parse<int64_t>(get(key).value_or("0"));
    if (!count || *count == INT64_MAX) return answer.reply(kNotACounter, "not a counter");
    const std::string next = std::to_string(*count + 1);
    check(db_->Put(writing_, key, next));
    answer.reply(0, next);
  }

  std::optional<std::string> get(std::string_view key) const {
    std::string value;
    const rocksdb::Status status = db_->Get(rocksdb::ReadOptions(), key, &value);
    if (status.IsNotFound()) return std::nullopt;
    check(status);
    return value;
  }

  // An error of the engine is local to this member, so it must never become a reply.
  static void check(const rocksdb::Status& status) {
    if (status.ok()) return;
    throw raftcs_sm::Error(status.IsCorruption() ? RAFTCS_ERR_CORRUPT : RAFTCS_ERR_IO,
                           status.ToString());
  }

  static std::pair<std::string_view, std::string_view> split(std::string_view text) {
    const size_t space = text.find(' ');
    if (space == std::string_view::npos) return {text, {}};
    return {text.substr(0, space), text.substr(space + 1)};
  }

  template <class Number>
  static std::optional<Number> parse(std::string_view text) {
    Number number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
    return number;
  }

  rocksdb::WriteOptions writing_;
  std::unique_ptr<rocksdb::DB> db_;
};
