// memory.hpp: SQLite's allocator, which knows why a statement has ended with SQLITE_NOMEM.
//
// A real shortage concerns one member and must never become a reply. But SQLite also gives that
// code for some bad arguments, and a statement can ask for more memory than any member has.
#pragma once

#include <sqlite3.h>

#include <cstdint>

namespace sql {

// Only large blocks count. They hold values, so they are the same on all members, while small ones
// depend on what is cached.
constexpr int kLargeBlockBytes = 1 << 20;
constexpr int64_t kLargeBlocksBytesMax = 384 << 20;

// The memory of one run of a statement.
class StatementMemory {
 public:
  enum class Failure { kNone, kOverLimit, kShortage };

  static void install();          // before any other use of SQLite
  static void report_shortage();  // of memory that an SQL function did not get from SQLite

  explicit StatementMemory(int64_t bytes_max = INT64_MAX / 2) : left_bytes_(bytes_max) {}
  int step(sqlite3_stmt* statement);
  Failure failure() const { return failure_; }  // the first one

 private:
  static void* resize(void* old, int size);
  static void release(void* data);
  void fail(Failure why);

  int64_t left_bytes_;
  uint32_t id_ = 0;  // marks its large blocks; 0 until the first
  Failure failure_ = Failure::kNone;
};

}  // namespace sql
