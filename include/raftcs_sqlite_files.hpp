// raftcs_sqlite_files.hpp: the VFS of raftcs_sqlite.hpp. It maps SQLite's files to a service's
// state files and supplies the clock.
//
// The database is a host file. Journals and sort files are temporary: they stay in memory, and
// above a size limit spill to host files that are deleted on close.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <bitset>
#include <cstring>
#include <memory>
#include <string>
#include <utility>

#include "raftcs_plugin.hpp"

namespace raftcs_sm {

class SqliteFiles {
 public:
  explicit SqliteFiles(const raftcs_files_t* files)
      : files_(files), name_("raftcs-" + std::to_string(reinterpret_cast<uintptr_t>(this))) {
    vfs_.iVersion = 2;
    vfs_.szOsFile = sizeof(Opened);
    vfs_.mxPathname = 512;
    vfs_.zName = name_.c_str();
    vfs_.pAppData = this;
    fill(&vfs_);
    sqlite3_vfs_register(&vfs_, 0);
  }
  ~SqliteFiles() { sqlite3_vfs_unregister(&vfs_); }
  SqliteFiles(const SqliteFiles&) = delete;
  SqliteFiles& operator=(const SqliteFiles&) = delete;

  const char* name() const { return name_.c_str(); }
  void set_time(int64_t ms_since_1970) { now_ms_ = ms_since_1970; }
  // The change counter at the start of the running transaction. Each writing transaction raises it.
  uint32_t change_counter() const { return change_counter_; }
  uint32_t pages() const { return pages_; }
  bool cleans_pages() const { return pages_ < kCleanedPagesMax; }  // see clean()
  void zero_padding(bool zeroes) { zeroes_padding_ = zeroes; }     // see clean_padding()
  // The page count that one transaction must not pass: see kCleanedPagesMax.
  uint32_t reachable_pages() const { return cleans_pages() ? (1u << 25) - 1 : UINT32_MAX - 1; }
  // Limits the size of each journal or sort file.
  void limit_temporary_bytes(uint64_t most) { temporary_bytes_max_ = most; }
  uint64_t temporary_bytes_max() const { return temporary_bytes_max_; }
  // The schema version in the file, which changes with every schema change.
  uint32_t schema_version() { return in_head(40); }
  uint32_t last_change() { return in_head(24); }     // the counter, as it is in the file
  bool has_written() const { return has_written_; }  // since this object was created
  bool was_too_large() { return std::exchange(was_too_large_, false); }  // a journal or a sort
  bool has_failed() const { return has_failed_; }  // the host could not read or write

 private:
  // A temporary file: a journal or a sort. Its tail is in memory, and the rest in a host file.
  struct Passing {
    uint32_t file = 0;
    uint64_t in_file = 0;  // the bytes in the host file; 0: there is no host file
    std::string bytes;     // the bytes that follow them

    uint64_t size() const { return in_file + bytes.size(); }
  };
  struct Opened {
    sqlite3_file base;
    SqliteFiles* of;
    Passing* passing;  // null for the database
    uint32_t file;
  };
  static constexpr size_t kInMemoryMax = 4 << 20;     // per temporary file; whole pages
  static constexpr uint64_t kPassingMax = 256 << 20;  // the default limit per temporary file
  // An overflow page begins with the number of the next one. From 2^25 on, that number can look
  // like the header of a B-tree page. One transaction adds fewer pages than this margin.
  static constexpr uint32_t kCleanedPagesMax = (1u << 25) - 3 * 65'536;

  static Opened& opened(sqlite3_file* file) { return *reinterpret_cast<Opened*>(file); }
  static SqliteFiles& of(sqlite3_vfs* vfs) { return *static_cast<SqliteFiles*>(vfs->pAppData); }

  static size_t u16_at(const uint8_t* b) { return size_t{b[0]} << 8 | b[1]; }
  static uint32_t u32(const uint8_t* b) {
    return uint32_t{b[0]} << 24 | uint32_t{b[1]} << 16 | uint32_t{b[2]} << 8 | b[3];
  }
  uint32_t in_head(uint64_t offset) {
    uint8_t bytes[4] = {};
    (void)read(main_, bytes, sizeof bytes, offset);
    return u32(bytes);
  }
  bool failed(raftcs_status_t status) {
    has_failed_ = has_failed_ || status != RAFTCS_OK;
    return status != RAFTCS_OK;
  }

  // Zeroes the bytes that SQLite never reads and that differ between its versions: the free space
  // of a B-tree page, and the version number in the first page.
  static void clean(uint8_t* page, size_t size, bool is_first) {
    const auto u16 = [page](size_t at) { return u16_at(page + at); };
    const size_t head = is_first ? 100 : 0;
    if (is_first) std::memset(page + 96, 0, 4);
    if (page[head] != 2 && page[head] != 5 && page[head] != 10 && page[head] != 13) return;
    const size_t cells = head + (page[head] < 10 ? 12 : 8) + 2 * u16(head + 3);
    const size_t contents = u16(head + 5) != 0 ? u16(head + 5) : 65'536;
    if (cells > contents || contents > size) return;
    std::memset(page + cells, 0, contents - cells);
    for (size_t block = u16(head + 1); block != 0;) {
      if (block < contents || block + 4 > size || u16(block + 2) < 4 ||
          block + u16(block + 2) > size)
        return;
      const size_t next = u16(block);
      std::memset(page + block + 4, 0, u16(block + 2) - 4);
      if (next != 0 && next <= block) return;
      block = next;
    }
  }

  // A key of 0, 1 or '' in a WITHOUT ROWID table is a cell of three bytes. SQLite pads it to four
  // with a byte of the cell that it formatted before, which a restarted member does not have.
  static void clean_padding(uint8_t* page, size_t size) {
    if (page[0] == 2) clean_between_cells(page, size);
    if (page[0] != 10) return;  // a leaf of an index
    for (size_t at = 8, end = std::min(8 + 2 * u16_at(page + 3), size); at < end; at += 2) {
      const size_t cell = u16_at(page + at);
      if (cell + 4 <= size && page[cell] == 2) page[cell + 3] = 0;
    }
  }
  // A DELETE may move such a cell to an interior page, where its padding belongs to nothing.
  static void clean_between_cells(uint8_t* page, size_t size) {
    std::bitset<65'536> is_cell;
    const size_t end = std::min(12 + 2 * u16_at(page + 3), size);
    for (size_t at = 12; at < end; at += 2) is_cell[u16_at(page + at)] = true;
    size_t free_block = u16_at(page + 1);
    for (size_t at = std::max(u16_at(page + 5), end); at < size;) {
      if (is_cell[at]) {
        at = end_of_interior_cell(page, size, at);
      } else if (at == free_block && at + 4 <= size) {
        free_block = u16_at(page + at);
        at += std::max<size_t>(u16_at(page + at + 2), 4);
      } else {
        page[at++] = 0;
      }
    }
  }
  // A page number, the size of the key, and the key or its beginning ("B-tree Pages" in SQLite's
  // file format).
  static size_t end_of_interior_cell(const uint8_t* page, size_t size, size_t at) {
    size_t key = 0;
    for (at += 4; at < size;) {
      key = key << 7 | (page[at] & 0x7f);
      if (page[at++] < 0x80) break;
    }
    const size_t most = (size - 12) * 64 / 255 - 23, least = (size - 12) * 32 / 255 - 23;
    if (key <= most) return at + key;
    const size_t rest = least + (key - least) % (size - 4);
    return at + (rest <= most ? rest : least) + 4;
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

  int read_main(uint32_t file, void* out, size_t size, uint64_t offset) {
    const int done = read(file, out, size, offset);
    if (offset <= 24 && offset + size >= 32) {  // SQLite reads this when a transaction begins
      change_counter_ = u32(static_cast<uint8_t*>(out) + (24 - offset));
      pages_ = u32(static_cast<uint8_t*>(out) + (28 - offset));
    }
    return done;
  }
  int write_main(uint32_t file, const void* data, size_t size, uint64_t offset) {
    uint8_t page[65'536];
    const bool is_page = size >= 512 && (size & (size - 1)) == 0 && offset % size == 0;
    if (is_page && (offset == 0 || cleans_pages())) {
      std::memcpy(page, data, size);
      clean(page, size, offset == 0);
      if (zeroes_padding_) clean_padding(page, size);
      data = page;
    }
    return write(file, data, size, offset);
  }

  int read_passing(const Passing& from, void* out, size_t size, uint64_t offset) {
    auto* to = static_cast<uint8_t*>(out);
    if (offset < from.in_file) {
      const size_t n = std::min<uint64_t>(size, from.in_file - offset);
      if (const int done = read(from.file, to, n, offset); done != SQLITE_OK) return done;
      to += n;
      size -= n;
      offset += n;
    }
    const uint64_t at = offset - from.in_file;
    const size_t n = at < from.bytes.size() ? std::min(size, from.bytes.size() - at) : 0;
    if (n > 0) std::copy_n(from.bytes.data() + at, n, to);
    std::memset(to + n, 0, size - n);
    return n == size ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
  }
  int write_passing(Passing* to, const void* data, size_t size, uint64_t offset) {
    if (offset + size > temporary_bytes_max_) {
      was_too_large_ = true;
      return SQLITE_FULL;
    }
    const auto* from = static_cast<const char*>(data);
    if (offset < to->in_file) {
      const size_t n = std::min<uint64_t>(size, to->in_file - offset);
      if (const int done = write(to->file, from, n, offset); done != SQLITE_OK) return done;
      from += n;
      size -= n;
      offset += n;
    }
    if (size == 0) return SQLITE_OK;
    const uint64_t at = offset - to->in_file;
    if (to->bytes.size() < at) to->bytes.resize(at);
    to->bytes.replace(at, size, from, size);
    return to->bytes.size() < kInMemoryMax ? SQLITE_OK : move_to_file(to);
  }
  int move_to_file(Passing* one) {
    // Find an unused name. Closed files have been deleted.
    for (int i = 0; one->in_file == 0; ++i) {
      const std::string name = "passing-" + std::to_string(i);
      if (files_->open(files_, name.c_str(), 0, &one->file) == RAFTCS_OK) continue;
      if (failed(files_->open(files_, name.c_str(), 1, &one->file))) return SQLITE_CANTOPEN;
      break;
    }
    const size_t n = one->bytes.size() / kInMemoryMax * kInMemoryMax;
    const int done = write(one->file, one->bytes.data(), n, one->in_file);
    one->in_file += n;
    one->bytes.erase(0, n);
    return done;
  }
  int cut_passing(Passing* one, uint64_t size) {
    if (size >= one->in_file) return one->bytes.resize(size - one->in_file), SQLITE_OK;
    one->bytes.clear();
    one->in_file = size;
    const raftcs_status_t done =
        size == 0 ? files_->remove(files_, one->file) : files_->truncate(files_, one->file, size);
    return failed(done) ? SQLITE_IOERR_TRUNCATE : SQLITE_OK;
  }

  static const sqlite3_io_methods* methods() {
    static const sqlite3_io_methods all = [] {
      sqlite3_io_methods m{};
      m.iVersion = 1;
      m.xClose = [](sqlite3_file* file) {
        const Opened& f = opened(file);
        const std::unique_ptr<Passing> gone(f.passing);
        return gone ? f.of->cut_passing(gone.get(), 0) : SQLITE_OK;
      };
      m.xRead = [](sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
        const Opened& f = opened(file);
        const auto n = static_cast<size_t>(size);
        const auto at = static_cast<uint64_t>(offset);
        return f.passing != nullptr ? f.of->read_passing(*f.passing, out, n, at)
                                    : f.of->read_main(f.file, out, n, at);
      };
      m.xWrite = [](sqlite3_file* file, const void* data, int size, sqlite3_int64 offset) {
        const Opened& f = opened(file);
        const auto n = static_cast<size_t>(size);
        const auto at = static_cast<uint64_t>(offset);
        return f.passing != nullptr ? f.of->write_passing(f.passing, data, n, at)
                                    : f.of->write_main(f.file, data, n, at);
      };
      m.xTruncate = [](sqlite3_file* file, sqlite3_int64 size) {
        const Opened& f = opened(file);
        const auto to = static_cast<uint64_t>(size);
        if (f.passing != nullptr) return f.of->cut_passing(f.passing, to);
        return f.of->failed(f.of->files_->truncate(f.of->files_, f.file, to))
                   ? SQLITE_IOERR_TRUNCATE
                   : SQLITE_OK;
      };
      m.xSync = [](sqlite3_file*, int) { return SQLITE_OK; };  // the host syncs
      m.xFileSize = [](sqlite3_file* file, sqlite3_int64* out) {
        const Opened& f = opened(file);
        uint64_t size = f.passing != nullptr ? f.passing->size() : 0;
        if (f.passing == nullptr && f.of->failed(f.of->files_->size(f.of->files_, f.file, &size)))
          return SQLITE_IOERR_FSTAT;
        *out = static_cast<sqlite3_int64>(size);
        return SQLITE_OK;
      };
      m.xLock = m.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
      m.xCheckReservedLock = [](sqlite3_file*, int* out) { return *out = 0, SQLITE_OK; };
      m.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
      m.xSectorSize = [](sqlite3_file*) { return 512; };
      m.xDeviceCharacteristics = [](sqlite3_file*) {
        return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SAFE_APPEND |
               SQLITE_IOCAP_UNDELETABLE_WHEN_OPEN;  // so a journal stays open
      };
      return m;
    }();
    return &all;
  }

  static void fill(sqlite3_vfs* vfs) {
    vfs->xOpen = [](sqlite3_vfs* v, const char* name, sqlite3_file* file, int flags, int* out) {
      Opened& f = opened(file);
      f = {};
      f.of = &of(v);
      const raftcs_files_t* files = f.of->files_;
      if ((flags & SQLITE_OPEN_MAIN_DB) == 0)
        f.passing = new (std::nothrow) Passing;
      else if (name == nullptr || f.of->failed(files->open(files, name, 1, &f.file)))
        return SQLITE_CANTOPEN;
      if ((flags & SQLITE_OPEN_MAIN_DB) == 0 && f.passing == nullptr) return SQLITE_IOERR;
      if (f.passing == nullptr) f.of->main_ = f.file;
      f.base.pMethods = methods();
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
      *out = kEpochMs + of(v).now_ms_;
      return SQLITE_OK;
    };
    vfs->xCurrentTime = [](sqlite3_vfs* v, double* out) {
      *out = static_cast<double>(kEpochMs + of(v).now_ms_) / 86'400'000.0;
      return SQLITE_OK;
    };
    vfs->xGetLastError = [](sqlite3_vfs*, int, char*) { return 0; };
  }

  static constexpr sqlite3_int64 kEpochMs = 210'866'760'000'000;  // 1970, as SQLite counts

  const raftcs_files_t* const files_;
  const std::string name_;
  sqlite3_vfs vfs_{};
  sqlite3_int64 now_ms_ = 0;
  uint64_t temporary_bytes_max_ = kPassingMax;
  uint32_t main_ = 0;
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
