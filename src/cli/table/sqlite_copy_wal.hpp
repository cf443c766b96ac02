// sqlite_copy_wal.hpp: puts the file of `raftcs table copy` into WAL mode while it is written.
//
// In WAL mode, readers and the writer do not wait for each other. But a user who may only read can
// open such a file only if its -wal and -shm files exist, and the last connection that may write
// removes them. So the file is in rollback mode at other times.
#pragma once

#include <string>

struct sqlite3;

namespace tools {

class WalMode {
 public:
  // Waits until no reader has an open transaction, unless the file is already in WAL mode. `fd` is
  // a descriptor of the file. Throws Failure.
  WalMode(sqlite3* db, int fd, std::string path);
  // Leaves a single file, unless another program has it open.
  ~WalMode();
  WalMode(const WalMode&) = delete;
  WalMode& operator=(const WalMode&) = delete;

 private:
  bool attempt(const char* sql) const;  // false: the file is locked
  void run(const char* sql) const;
  void lock_out_readers() const;
  void enter() const;
  void leave() const;

  sqlite3* const db_;
  const int fd_;
  const std::string path_;
};

// Whether closing the connection leaves the -wal and -shm files in place.
void keep_wal_files(sqlite3* db, bool keeps);
// Makes statements wait for locks until the command is interrupted.
void wait_for_locks(sqlite3* db);

}  // namespace tools
