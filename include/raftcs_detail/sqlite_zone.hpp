// sqlite_zone.hpp: the part of raftcs_sqlite.hpp that makes 'localtime' UTC.
//
// SQLite has one hook for this in a process, and does not tell it the connection. So the hook uses
// UTC only on a thread that is running a service's transaction, and the local zone elsewhere.
#pragma once

#include <pthread.h>
#include <sqlite3.h>

#include <ctime>
#include <memory>
#include <new>

namespace raftcs_sm {

// While it exists, 'localtime' is UTC on this thread.
class SqliteUtcScope {
 public:
  SqliteUtcScope() : outer_(pthread_getspecific(key())) {
    if (pthread_setspecific(key(), "UTC") != 0) throw std::bad_alloc();
  }
  ~SqliteUtcScope() { (void)pthread_setspecific(key(), outer_); }
  SqliteUtcScope(const SqliteUtcScope&) = delete;
  SqliteUtcScope& operator=(const SqliteUtcScope&) = delete;

 private:
  // Plugins that share an SQLite library each have a copy of this code, and only one hook is in
  // force. They find their common key in SQLite's list of file systems. Never change this layout.
  struct Shared {
    sqlite3_vfs vfs;
    pthread_key_t key;
  };

  static pthread_key_t key() {
    static const pthread_key_t installed = install();
    return installed;
  }
  static pthread_key_t install() {
    const sqlite3_vfs* const usual = sqlite3_vfs_find(nullptr);
    if (usual == nullptr) throw std::bad_alloc();
    const std::unique_ptr<sqlite3_mutex, void (*)(sqlite3_mutex*)> lock(
        sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_VFS2), sqlite3_mutex_leave);
    sqlite3_mutex_enter(lock.get());
    const char* const name = "raftcs-utc";
    if (sqlite3_vfs_find(name) == nullptr) {
      static Shared shared;
      if (pthread_key_create(&shared.key, nullptr) != 0) throw std::bad_alloc();
      shared.vfs = *usual;
      shared.vfs.zName = name;
      sqlite3_vfs_register(&shared.vfs, 0);
      sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, 2, &local_time);
    }
    return reinterpret_cast<const Shared*>(sqlite3_vfs_find(name))->key;
  }
  static int local_time(const void* seconds, void* out) {
    const auto convert = pthread_getspecific(key()) != nullptr ? gmtime_r : localtime_r;
    return convert(static_cast<const time_t*>(seconds), static_cast<tm*>(out)) == nullptr;
  }

  const void* const outer_;
};

}  // namespace raftcs_sm
