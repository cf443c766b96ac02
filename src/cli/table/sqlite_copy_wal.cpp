// sqlite_copy_wal.cpp: see sqlite_copy_wal.hpp.
#include "cli/table/sqlite_copy_wal.hpp"

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string_view>
#include <tuple>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "tools/common/api.hpp"

namespace tools {
namespace {

constexpr int kLockPauseMs = 20;
constexpr int kSilentLockAttempts = 2000 / kLockPauseMs;

void report_lock_wait(int64_t attempts) {
  if (attempts == kSilentLockAttempts)
    std::fputs("raftcs: waiting for another program to unlock the file\n", stderr);
}

// SQLite's file format reserves these bytes for locks. Looking at them disturbs no reader.
bool is_locked_by_other_process(int fd) {
  struct flock range{};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  range.l_start = off_t{1} << 30;
  range.l_len = 512;
  return fcntl(fd, F_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

bool is_in_wal_mode(sqlite3* db) {
  bool is_wal = false;
  const auto note_mode = [](void* result, int, char** row, char**) {
    *static_cast<bool*>(result) = std::string_view(row[0]) == "wal";
    return 0;
  };
  sqlite3_exec(db, "PRAGMA journal_mode", note_mode, &is_wal, nullptr);
  return is_wal;
}

// SQLite gives these files the permissions of the database, but only root also gives its group.
void give_group_to_wal_files(sqlite3* db, int fd) {
  struct stat status{};
  if (fstat(fd, &status) != 0) return;
  const std::string path = sqlite3_db_filename(db, "main");
  for (const char* ending : {"-wal", "-shm"})  // fails unless this user is in the group
    std::ignore = lchown((path + ending).c_str(), static_cast<uid_t>(-1), status.st_gid);
}

}  // namespace

void keep_wal_files(sqlite3* db, bool keeps) {
  int value = keeps ? 1 : 0;
  sqlite3_file_control(db, "main", SQLITE_FCNTL_PERSIST_WAL, &value);
}

void wait_for_locks(sqlite3* db) {
  const auto pause = [](void*, int attempts) {
    report_lock_wait(attempts);
    sqlite3_sleep(kLockPauseMs);
    return interrupted() ? 0 : 1;
  };
  sqlite3_busy_handler(db, pause, nullptr);
}

WalMode::WalMode(sqlite3* db, int fd, std::string path) : db_(db), fd_(fd), path_(std::move(path)) {
  if (is_in_wal_mode(db_))
    give_group_to_wal_files(db_, fd_);  // this connection may have created them
  else
    enter();
  // A power cut can lose only whole transactions.
  run("PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 16777216");
}

WalMode::~WalMode() {
  try {
    leave();
  } catch (const std::exception& failure) {
    std::fprintf(stderr, "raftcs: %s\n", failure.what());
  }
}

bool WalMode::attempt(const char* sql) const {
  const int code = sqlite3_exec(db_, sql, nullptr, nullptr, nullptr);
  if (code == SQLITE_OK || code == SQLITE_BUSY) return code == SQLITE_OK;
  throw Failure(kFailed, "cannot write " + path_ + ": " + sqlite3_errmsg(db_) +
                             ". The file keeps its last complete state");
}

void WalMode::run(const char* sql) const {
  if (!attempt(sql)) throw Failure(kFailed, "interrupted");
}

// While SQLite waits for an exclusive lock, it admits no new reader. So this waits for a moment
// without readers instead. Short reports that overlap would leave no such moment, so every few
// seconds it lets SQLite wait briefly.
void WalMode::lock_out_readers() const {
  constexpr int kHoldBackMs = 250, kAttemptsPerHoldBack = 5000 / kLockPauseMs;
  for (int64_t attempts = 1; !interrupted(); ++attempts) {
    if (attempts % kAttemptsPerHoldBack == 0 || !is_locked_by_other_process(fd_)) {
      sqlite3_busy_timeout(db_, kHoldBackMs);
      const bool has_lock = attempt("BEGIN EXCLUSIVE");
      wait_for_locks(db_);
      if (has_lock) return;
    }
    report_lock_wait(attempts);
    sqlite3_sleep(kLockPauseMs);
  }
  throw Failure(kFailed, "interrupted");
}

// The lock is kept until the -wal and -shm files are ready, because a user who may only read would
// fail without them instead of waiting.
void WalMode::enter() const {
  lock_out_readers();
  // A change of the mode writes only the file's header, and needs no journal. After a kill, a user
  // who may only read could not roll one back.
  run("PRAGMA locking_mode = EXCLUSIVE; COMMIT;"
      "PRAGMA journal_mode = MEMORY; PRAGMA journal_mode = WAL");
  // SQLite creates the files at the next read, and shares them only in the normal locking mode.
  run("PRAGMA locking_mode = NORMAL; PRAGMA schema_version");
  if (!is_in_wal_mode(db_))
    throw Failure(kFailed, "SQLite cannot use its WAL mode for " + path_ + "; use a local disk");
  give_group_to_wal_files(db_, fd_);
  // In WAL mode, SQLite releases the lock only when it leaves the exclusive locking mode.
  run("PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT;"
      "PRAGMA locking_mode = NORMAL; BEGIN IMMEDIATE; COMMIT");
}

void WalMode::leave() const {
  constexpr int kAttemptsMax = 1000 / kLockPauseMs;
  int has_moved = 0;
  sqlite3_file_control(db_, "main", SQLITE_FCNTL_HAS_MOVED, &has_moved);
  if (has_moved != 0) return;  // the -wal file of this name may now belong to another file
  sqlite3_busy_handler(db_, nullptr, nullptr);
  // In the normal locking mode, SQLite admits readers after it has removed the files and before it
  // changes the header. A user who may only read would fail then.
  run("PRAGMA synchronous = FULL; PRAGMA locking_mode = EXCLUSIVE");
  for (int attempts = 0; attempts < kAttemptsMax; ++attempts) {
    keep_wal_files(db_, false);
    const int code = sqlite3_exec(db_, "PRAGMA journal_mode = MEMORY", nullptr, nullptr, nullptr);
    keep_wal_files(db_, true);
    if (code == SQLITE_OK) return run("PRAGMA locking_mode = NORMAL; PRAGMA schema_version");
    if (code != SQLITE_BUSY) break;
    sqlite3_sleep(kLockPauseMs);
  }
  const std::string why =
      sqlite3_errcode(db_) == SQLITE_BUSY ? "another program has it open" : sqlite3_errmsg(db_);
  run("PRAGMA locking_mode = NORMAL");
  attempt("PRAGMA wal_checkpoint");
  std::fprintf(stderr, "raftcs: %s stays in WAL mode: %s. Keep its -wal and -shm files with it\n",
               path_.c_str(), why.c_str());
}

}  // namespace tools
