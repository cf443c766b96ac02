// local_files.hpp: keeps what is not replicated out of the state files. Journals, sorts and the
// pages that a query changes go to scratch files of this member.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "raftcs_plugin.hpp"
#include "raftcs_plugin_long_calls.h"

namespace sql {

struct Host {
  raftcs_sm::Files files;
  const raftcs_long_calls_t* long_calls;  // NULL in an older host
};

// The file's tail stays in memory until it is worth a write, or while the disk rejects writes.
class ScratchFile {
 public:
  ScratchFile() = default;
  ~ScratchFile();
  ScratchFile(const ScratchFile&) = delete;
  ScratchFile& operator=(const ScratchFile&) = delete;

  uint64_t size() const { return disk_bytes_ + tail_.size(); }
  raftcs_status_t read(uint64_t offset, char* out, size_t bytes) const;
  raftcs_status_t write(const Host& host, uint64_t offset, std::string_view data);
  void shorten(uint64_t bytes);

 private:
  raftcs_status_t append(const Host& host, std::string_view data);

  raftcs_long_calls_t calls_{};  // a copy: the file may outlive the instance that opened it
  void* file_ = nullptr;
  uint64_t disk_bytes_ = 0;
  std::string tail_;
};

// The files of one SQLite connection.
class LocalFiles {
 public:
  explicit LocalFiles(const Host& host);
  LocalFiles(const LocalFiles&) = delete;
  LocalFiles& operator=(const LocalFiles&) = delete;

  raftcs_sm::Files files() const { return raftcs_sm::Files(&table_); }
  const Host& host() const { return host_.value(); }

  // Continues with another instance's files, which must have the same database.
  void attach(const Host& host);
  // All access fails from now on. That also spares SQLite a rollback that nobody would see.
  void detach() { host_.reset(); }

  // Between these two, writes to the database are visible to this connection alone.
  void begin_overlay() { has_overlay_ = true; }
  void end_overlay();
  uint64_t overlay_bytes() const { return overlay_ ? overlay_->pages.size() : 0; }

  // Reports progress to the host after enough steps of SQLite's machine, or as much I/O.
  void add_work(uint64_t steps);
  uint64_t work() const { return work_; }  // in such steps, since this object was created
  bool is_cancelled() const;               // the host no longer waits for the query

 private:
  static constexpr uint32_t kDatabase = 0;
  struct Overlay {
    ScratchFile pages;
    std::unordered_map<uint64_t, uint64_t> offsets;  // in `pages`, by page number
    uint64_t database_bytes = 0;
  };

  template <auto kMethod, class... Arguments>
  static raftcs_status_t call(const raftcs_files_t* table, Arguments... arguments);
  raftcs_status_t open(const char* name, int32_t create, uint32_t* file);
  raftcs_status_t read(uint32_t file, uint64_t offset, void* out, size_t bytes, size_t* n);
  raftcs_status_t write(uint32_t file, uint64_t offset, const void* data, size_t bytes);
  raftcs_status_t truncate(uint32_t file, uint64_t bytes);
  raftcs_status_t size(uint32_t file, uint64_t* bytes);
  raftcs_status_t remove(uint32_t file);
  const raftcs_files_t* state() const { return host_->files.c(); }
  Overlay& overlay();

  std::optional<Host> host_;
  raftcs_files_t table_{};
  uint32_t database_ = 0;  // the host's number for it
  std::map<uint32_t, ScratchFile> scratch_;
  bool has_overlay_ = false;
  std::unique_ptr<Overlay> overlay_;  // from the first write on
  uint64_t work_ = 0, reported_work_ = 0;
};

}  // namespace sql
