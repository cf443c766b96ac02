// sqlite_files.hpp: the VFS of raftcs_sqlite.hpp. It maps SQLite's files to a service's
// state files and supplies the clock.
//
// The database is a host file. Journals and sort files are temporary: they stay in memory, and
// above a size limit spill to host files that are deleted on close.
//
// Replicas compare the database file, so each page loses its unused bytes before it is written:
// see raftcs_detail/sqlite_pages.hpp.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "../raftcs_plugin.hpp"
#include "sqlite_pages.hpp"

namespace raftcs_sm {

namespace sqlite_pages = ::raftcs::detail::sqlite_pages;

class SqliteFiles {
 public:
  explicit SqliteFiles(const raftcs_files_t* files)
      : files_(files), name_("raftcs-" + std::to_string(reinterpret_cast<uintptr_t>(this))) {
    vfs_.iVersion = 2;
    vfs_.szOsFile = sizeof(OpenFile);
    vfs_.mxPathname = kPathBytesMax;
    vfs_.zName = name_.c_str();
    vfs_.pAppData = this;
    set_vfs_methods(&vfs_);
    sqlite3_vfs_register(&vfs_, 0);
  }
  ~SqliteFiles() { sqlite3_vfs_unregister(&vfs_); }
  SqliteFiles(const SqliteFiles&) = delete;
  SqliteFiles& operator=(const SqliteFiles&) = delete;

  const char* name() const { return name_.c_str(); }
  // Without a time, SQLite takes 'now' as NULL, and has_missed_time() reports that.
  void set_time(std::optional<int64_t> ms_since_1970) { now_ms_ = ms_since_1970; }
  bool has_missed_time() const { return has_missed_time_; }
  void forget_missed_time() { has_missed_time_ = false; }
  // The change counter at the start of the running transaction. Each writing transaction raises it.
  uint32_t change_counter() const { return change_counter_; }
  uint32_t pages() const { return pages_; }
  // Whether written pages lose their unused bytes. The first page always does.
  bool cleans_pages() const { return pages_ < kCleanedPagesMax; }
  void zero_padding(bool zeroes) { zeroes_padding_ = zeroes; }  // see zero_cell_padding()
  // The page count that one transaction must not pass: see kFirstAmbiguousPage.
  uint32_t reachable_pages() const {
    return cleans_pages() ? kFirstAmbiguousPage - 1 : UINT32_MAX - 1;
  }
  // Limits the size of each journal or sort file.
  void limit_temporary_bytes(uint64_t bytes_max) { temporary_bytes_max_ = bytes_max; }
  uint64_t temporary_bytes_max() const { return temporary_bytes_max_; }
  // The schema version in the file, which changes with every schema change.
  uint32_t schema_version() { return header_field(sqlite_pages::kSchemaCookieOffset); }
  // The change counter, as it is in the file now.
  uint32_t last_change() { return header_field(sqlite_pages::kChangeCounterOffset); }
  bool has_written() const { return has_written_; }  // since this object was created
  bool was_too_large() { return std::exchange(was_too_large_, false); }  // a journal or a sort
  bool has_failed() const { return has_failed_; }  // the host could not read or write

 private:
  // A journal or a sort file. It begins in memory. Whenever kSpillBytes have gathered there, they
  // move to the end of a host file, which exists as long as `spilled_bytes` is not 0.
  struct TempFile {
    uint32_t host_file = 0;
    uint64_t spilled_bytes = 0;
    std::string tail;  // the bytes that follow those in the host file

    uint64_t size() const { return spilled_bytes + tail.size(); }
  };
  // SQLite allocates this for each file that it opens.
  struct OpenFile {
    sqlite3_file base;
    SqliteFiles* owner;
    TempFile* temp;      // owned until xClose; null for the database
    uint32_t host_file;  // of the database
  };
  static constexpr size_t kSpillBytes = 4 << 20;  // a whole number of pages
  static constexpr uint64_t kDefaultTemporaryBytesMax = 256 << 20;
  // An overflow page begins with the number of the next one. From this page on, that number can
  // look like the header of a B-tree page.
  static constexpr uint32_t kFirstAmbiguousPage = 1u << 25;
  // One transaction adds fewer pages than this margin.
  static constexpr uint32_t kCleanedPagesMax = kFirstAmbiguousPage - 3 * 65'536;
  static constexpr int kPathBytesMax = 512, kSectorBytes = 512;
  static constexpr sqlite3_int64 kUnixEpochMs = 210'866'760'000'000;  // as a Julian date
  static constexpr double kMsPerDay = 86'400'000.0;

  static OpenFile& open_file(sqlite3_file* file) { return *reinterpret_cast<OpenFile*>(file); }
  static SqliteFiles& owner_of(sqlite3_vfs* vfs) {
    return *static_cast<SqliteFiles*>(vfs->pAppData);
  }

  uint32_t header_field(uint64_t offset) {
    uint8_t bytes[sqlite_pages::kHeaderFieldBytes] = {};
    (void)read(database_, bytes, sizeof bytes, offset);
    return sqlite_pages::read_u32(bytes);
  }
  bool failed(raftcs_status_t status) {
    has_failed_ = has_failed_ || status != RAFTCS_OK;
    return status != RAFTCS_OK;
  }

  int read(uint32_t file, void* out, size_t size, uint64_t offset) {
    size_t n = 0;
    if (failed(files_->read(files_, file, offset, out, size, &n))) return SQLITE_IOERR_READ;
    if (n == size) return SQLITE_OK;
    std::memset(static_cast<char*>(out) + n, 0, size - n);
    return SQLITE_IOERR_SHORT_READ;
  }
  int write(uint32_t file, const void* data, size_t size, uint64_t offset) {
    has_written_ = true;
    return failed(files_->write(files_, file, offset, data, size)) ? SQLITE_IOERR_WRITE : SQLITE_OK;
  }

  int read_database(uint32_t file, void* out, size_t size, uint64_t offset) {
    using namespace sqlite_pages;
    const int result = read(file, out, size, offset);
    // SQLite reads these two fields when a transaction begins.
    if (offset <= kChangeCounterOffset && offset + size >= kPageCountOffset + kHeaderFieldBytes) {
      change_counter_ = read_u32(static_cast<uint8_t*>(out) + (kChangeCounterOffset - offset));
      pages_ = read_u32(static_cast<uint8_t*>(out) + (kPageCountOffset - offset));
    }
    return result;
  }
  int write_database(uint32_t file, const void* data, size_t size, uint64_t offset) {
    uint8_t page[sqlite_pages::kPageBytesMax];
    if (sqlite_pages::is_whole_page(size, offset) && (offset == 0 || cleans_pages())) {
      std::memcpy(page, data, size);
      sqlite_pages::zero_unused_bytes(page, size, offset == 0);
      if (zeroes_padding_) sqlite_pages::zero_cell_padding(page, size);
      data = page;
    }
    return write(file, data, size, offset);
  }

  int read_temp(const TempFile& from, void* out, size_t size, uint64_t offset) {
    auto* to = static_cast<uint8_t*>(out);
    if (offset < from.spilled_bytes) {
      const size_t n = std::min<uint64_t>(size, from.spilled_bytes - offset);
      if (const int result = read(from.host_file, to, n, offset); result != SQLITE_OK)
        return result;
      to += n;
      size -= n;
      offset += n;
    }
    const uint64_t at = offset - from.spilled_bytes;
    const size_t n = at < from.tail.size() ? std::min(size, from.tail.size() - at) : 0;
    if (n > 0) std::copy_n(from.tail.data() + at, n, to);
    std::memset(to + n, 0, size - n);
    return n == size ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
  }
  int write_temp(TempFile* to, const void* data, size_t size, uint64_t offset) {
    if (offset + size > temporary_bytes_max_) {
      was_too_large_ = true;
      return SQLITE_FULL;
    }
    const auto* from = static_cast<const char*>(data);
    if (offset < to->spilled_bytes) {
      const size_t n = std::min<uint64_t>(size, to->spilled_bytes - offset);
      if (const int result = write(to->host_file, from, n, offset); result != SQLITE_OK)
        return result;
      from += n;
      size -= n;
      offset += n;
    }
    if (size == 0) return SQLITE_OK;
    const uint64_t at = offset - to->spilled_bytes;
    if (to->tail.size() < at) to->tail.resize(at);
    to->tail.replace(at, size, from, size);
    return to->tail.size() < kSpillBytes ? SQLITE_OK : spill(to);
  }
  int spill(TempFile* temp) {
    // Find an unused name. Closed files have been deleted.
    for (int i = 0; temp->spilled_bytes == 0; ++i) {
      const std::string name = "passing-" + std::to_string(i);
      if (files_->open(files_, name.c_str(), 0, &temp->host_file) == RAFTCS_OK) continue;
      if (failed(files_->open(files_, name.c_str(), 1, &temp->host_file))) return SQLITE_CANTOPEN;
      break;
    }
    const size_t n = temp->tail.size() / kSpillBytes * kSpillBytes;
    const int result = write(temp->host_file, temp->tail.data(), n, temp->spilled_bytes);
    temp->spilled_bytes += n;
    temp->tail.erase(0, n);
    return result;
  }
  int truncate_temp(TempFile* temp, uint64_t size) {
    if (size >= temp->spilled_bytes) {
      temp->tail.resize(size - temp->spilled_bytes);
      return SQLITE_OK;
    }
    temp->tail.clear();
    temp->spilled_bytes = size;
    const raftcs_status_t status = size == 0 ? files_->remove(files_, temp->host_file)
                                             : files_->truncate(files_, temp->host_file, size);
    return failed(status) ? SQLITE_IOERR_TRUNCATE : SQLITE_OK;
  }

  static const sqlite3_io_methods* io_methods() {
    static const sqlite3_io_methods all = [] {
      sqlite3_io_methods m{};
      m.iVersion = 1;
      m.xClose = [](sqlite3_file* file) {
        const OpenFile& f = open_file(file);
        const std::unique_ptr<TempFile> temp(f.temp);
        return temp ? f.owner->truncate_temp(temp.get(), 0) : SQLITE_OK;
      };
      m.xRead = [](sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
        const OpenFile& f = open_file(file);
        const auto n = static_cast<size_t>(size);
        const auto at = static_cast<uint64_t>(offset);
        return f.temp != nullptr ? f.owner->read_temp(*f.temp, out, n, at)
                                 : f.owner->read_database(f.host_file, out, n, at);
      };
      m.xWrite = [](sqlite3_file* file, const void* data, int size, sqlite3_int64 offset) {
        const OpenFile& f = open_file(file);
        const auto n = static_cast<size_t>(size);
        const auto at = static_cast<uint64_t>(offset);
        return f.temp != nullptr ? f.owner->write_temp(f.temp, data, n, at)
                                 : f.owner->write_database(f.host_file, data, n, at);
      };
      m.xTruncate = [](sqlite3_file* file, sqlite3_int64 size) {
        const OpenFile& f = open_file(file);
        const auto to = static_cast<uint64_t>(size);
        if (f.temp != nullptr) return f.owner->truncate_temp(f.temp, to);
        return f.owner->failed(f.owner->files_->truncate(f.owner->files_, f.host_file, to))
                   ? SQLITE_IOERR_TRUNCATE
                   : SQLITE_OK;
      };
      m.xSync = [](sqlite3_file*, int) { return SQLITE_OK; };  // the host syncs
      m.xFileSize = [](sqlite3_file* file, sqlite3_int64* out) {
        const OpenFile& f = open_file(file);
        uint64_t size = f.temp != nullptr ? f.temp->size() : 0;
        const raftcs_files_t* files = f.owner->files_;
        if (f.temp == nullptr && f.owner->failed(files->size(files, f.host_file, &size)))
          return SQLITE_IOERR_FSTAT;
        *out = static_cast<sqlite3_int64>(size);
        return SQLITE_OK;
      };
      m.xLock = m.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
      m.xCheckReservedLock = [](sqlite3_file*, int* out) { return *out = 0, SQLITE_OK; };
      m.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
      m.xSectorSize = [](sqlite3_file*) { return kSectorBytes; };
      m.xDeviceCharacteristics = [](sqlite3_file*) {
        return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SAFE_APPEND |
               SQLITE_IOCAP_UNDELETABLE_WHEN_OPEN;  // so a journal stays open
      };
      return m;
    }();
    return &all;
  }

  static void set_vfs_methods(sqlite3_vfs* vfs) {
    vfs->xOpen = [](sqlite3_vfs* v, const char* name, sqlite3_file* file, int flags, int* out) {
      OpenFile& f = open_file(file);
      f = {};
      f.owner = &owner_of(v);
      const raftcs_files_t* files = f.owner->files_;
      if ((flags & SQLITE_OPEN_MAIN_DB) == 0)
        f.temp = new (std::nothrow) TempFile;
      else if (name == nullptr || f.owner->failed(files->open(files, name, 1, &f.host_file)))
        return SQLITE_CANTOPEN;
      if ((flags & SQLITE_OPEN_MAIN_DB) == 0 && f.temp == nullptr) return SQLITE_IOERR;
      if (f.temp == nullptr) f.owner->database_ = f.host_file;
      f.base.pMethods = io_methods();
      if (out != nullptr) *out = flags;
      return SQLITE_OK;
    };
    vfs->xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; };
    vfs->xAccess = [](sqlite3_vfs*, const char*, int, int* out) { return *out = 0, SQLITE_OK; };
    vfs->xFullPathname = [](sqlite3_vfs*, const char* name, int size, char* out) {
      sqlite3_snprintf(size, out, "%s", name);
      return SQLITE_OK;
    };
    vfs->xRandomness = [](sqlite3_vfs*, int size, char* out) {
      std::memset(out, 0, static_cast<size_t>(size));
      return size;
    };
    vfs->xSleep = [](sqlite3_vfs*, int us) { return us; };
    vfs->xCurrentTimeInt64 = [](sqlite3_vfs* v, sqlite3_int64* out) {
      SqliteFiles& files = owner_of(v);
      *out = kUnixEpochMs + files.now_ms_.value_or(0);
      if (files.now_ms_) return SQLITE_OK;
      files.has_missed_time_ = true;
      return SQLITE_ERROR;
    };
    vfs->xCurrentTime = [](sqlite3_vfs* v, double* out) {
      sqlite3_int64 ms = 0;
      const int code = v->xCurrentTimeInt64(v, &ms);
      *out = static_cast<double>(ms) / kMsPerDay;
      return code;
    };
    vfs->xGetLastError = [](sqlite3_vfs*, int, char*) { return 0; };
  }

  const raftcs_files_t* const files_;
  const std::string name_;
  sqlite3_vfs vfs_{};
  std::optional<int64_t> now_ms_ = 0;
  bool has_missed_time_ = false;
  uint64_t temporary_bytes_max_ = kDefaultTemporaryBytesMax;
  uint32_t database_ = 0;
  uint32_t change_counter_ = 0, pages_ = 0;
  bool has_failed_ = false, has_written_ = false, was_too_large_ = false;
  bool zeroes_padding_ = false;
};

// A table that can be written to and never has rows.
inline const sqlite3_module* empty_table() {
  static const sqlite3_module all = [] {
    sqlite3_module m{};
    m.xConnect = [](sqlite3* db, void*, int, const char* const*, sqlite3_vtab** out, char**) {
      *out = static_cast<sqlite3_vtab*>(sqlite3_malloc(sizeof(sqlite3_vtab)));
      if (*out == nullptr) return SQLITE_NOMEM;
      **out = {};
      return sqlite3_declare_vtab(db, "create table none(x)");
    };
    m.xDisconnect = [](sqlite3_vtab* table) { return sqlite3_free(table), SQLITE_OK; };
    m.xBestIndex = [](sqlite3_vtab*, sqlite3_index_info*) { return SQLITE_OK; };
    m.xOpen = [](sqlite3_vtab*, sqlite3_vtab_cursor** out) {
      *out = static_cast<sqlite3_vtab_cursor*>(sqlite3_malloc(sizeof(sqlite3_vtab_cursor)));
      return *out == nullptr ? SQLITE_NOMEM : SQLITE_OK;
    };
    m.xClose = [](sqlite3_vtab_cursor* cursor) { return sqlite3_free(cursor), SQLITE_OK; };
    m.xFilter = [](sqlite3_vtab_cursor*, int, const char*, int, sqlite3_value**) {
      return SQLITE_OK;
    };
    m.xEof = [](sqlite3_vtab_cursor*) { return 1; };
    m.xNext = [](sqlite3_vtab_cursor*) { return SQLITE_OK; };
    m.xColumn = [](sqlite3_vtab_cursor*, sqlite3_context*, int) { return SQLITE_OK; };
    m.xRowid = [](sqlite3_vtab_cursor*, sqlite3_int64* out) { return *out = 0, SQLITE_OK; };
    m.xUpdate = [](sqlite3_vtab*, int, sqlite3_value**, sqlite3_int64*) { return SQLITE_READONLY; };
    return m;
  }();
  return &all;
}

}  // namespace raftcs_sm
