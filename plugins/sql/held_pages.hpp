// held_pages.hpp: the files as SQLite sees them while commands share a transaction
// (shared_transaction.hpp).
//
// Database writes are buffered here, then either all passed to the host or all discarded.
//
// SQLite counts transactions in the first page, and members compare that page. So the file gets the
// count that one transaction per command would have left. SQLite sees its own count: any other
// value would invalidate its page cache.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raftcs_plugin.hpp"

namespace sql {

class HeldPages {
 public:
  explicit HeldPages(const raftcs_sm::Files& host);
  HeldPages(const HeldPages&) = delete;
  HeldPages& operator=(const HeldPages&) = delete;

  raftcs_sm::Files files() const { return raftcs_sm::Files(&table_); }

  // Starts buffering writes. `grown` is called when bytes() has grown.
  void hold(std::function<void()> grown);
  // Writes all to the host, and adds to the count of transactions.
  void release(uint32_t uncounted);
  void drop();

  size_t bytes() const { return bytes_; }
  uint64_t file_size() const { return file_size_; }  // with what is held
  bool take_written() { return std::exchange(is_written_, false); }

 private:
  static HeldPages& of(const raftcs_files_t* files) { return *static_cast<HeldPages*>(files->ctx); }
  bool holds(uint32_t file) const { return file == main_ && grown_ != nullptr; }

  raftcs_status_t read(uint32_t file, uint64_t offset, char* out, size_t size, size_t* n) const;
  raftcs_status_t write(uint32_t file, uint64_t offset, std::string_view data);
  raftcs_status_t write_to_host(uint32_t file, uint64_t offset, std::string_view data) const;

  const raftcs_files_t* const host_;
  raftcs_files_t table_;
  std::optional<uint32_t> main_;
  std::function<void()> grown_;            // while pages are held
  std::map<uint64_t, std::string> pages_;  // by offset; SQLite writes whole ones
  size_t bytes_ = 0;
  uint64_t file_size_ = 0;
  bool is_written_ = false;
  uint32_t uncounted_ = 0;  // the file's change counter minus SQLite's
};

}  // namespace sql
