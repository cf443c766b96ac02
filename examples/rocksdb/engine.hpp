// engine.hpp: what every state machine on RocksDB needs: opening, checkpoints and errors.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>

#include <raftcs_plugin.hpp>

#include "number.hpp"

class Engine : public raftcs_sm::DirectoryMachine {
 public:
  // The directory is empty, or has what checkpoint() wrote. raftcs replays the later commands.
  void begin() override {
    const auto cache_mib = parse_number<uint32_t>(setting("cache_mib").value_or("32"));
    if (!cache_mib) throw std::invalid_argument("the setting cache_mib must be a whole number");
    rocksdb::BlockBasedTableOptions tables;
    tables.block_cache = rocksdb::NewLRUCache(size_t{*cache_mib} << 20);
    rocksdb::Options options;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    options.info_log = std::make_shared<NodeLog>(*this);
    options.create_if_missing = true;
    // Each checkpoint flushes a table. With ascending keys, the default style never merges them.
    options.compaction_style = rocksdb::kCompactionStyleUniversal;
    options.max_open_files = 256;
    options.avoid_flush_during_shutdown = true;  // raftcs deletes the directory afterwards
    writing_.disableWAL = true;                  // the Raft log has every command
    const std::string path = std::string(directory()) + "/db";
    check(options.env->CreateDirIfMissing(path));  // Open would too, but logs an error first
#if ROCKSDB_MAJOR >= 11
    check(rocksdb::DB::Open(options, path, &db_));
#else
    check(rocksdb::DB::Open(options, path, std::out_ptr(db_)));
#endif
  }

  // Hard-links the table files, which never change, and copies the few others.
  void checkpoint(const std::string& target) override {
    std::unique_ptr<rocksdb::Checkpoint> writer;
    check(rocksdb::Checkpoint::Create(db_.get(), std::out_ptr(writer)));
    // 0 means: always flush first. Without the WAL, anything else would lose recent writes.
    check(writer->CreateCheckpoint(target + "/db", /*log_size_for_flush=*/0));
  }

 protected:
  // An error of the engine is local to this member, so it must never become a reply.
  static void check(const rocksdb::Status& status) {
    if (status.ok()) return;
    throw raftcs_sm::Error(status.IsCorruption() ? RAFTCS_ERR_CORRUPT : RAFTCS_ERR_IO,
                           status.ToString());
  }
  static bool is_found(const rocksdb::Status& status) {
    if (!status.IsNotFound()) check(status);
    return status.ok();
  }

  rocksdb::WriteOptions writing_;
  std::unique_ptr<rocksdb::DB> db_;

 private:
  // A LOG file would be deleted with the directory. Debian's build also aborts if it cannot grow.
  struct NodeLog : rocksdb::Logger {
    explicit NodeLog(const Engine& of) : Logger(rocksdb::WARN_LEVEL), engine(of) {}
    using Logger::Logv;
    void Logv(const char* format, va_list arguments) override {
      char text[512];
      if (vsnprintf(text, sizeof text, format, arguments) > 0) engine.log(RAFTCS_LOG_WARNING, text);
    }
    const Engine& engine;
  };
};
