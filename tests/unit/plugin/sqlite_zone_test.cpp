// sqlite_zone_test.cpp: raftcs_sqlite.hpp in a program that has SQLite connections of its own.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>

#include "sql_rig.hpp"

#if __has_include(<sqlite3.h>)
#include <sqlite3.h>

namespace raftcs::plugin::TEST_FILE {
namespace {

const char* const kLocalTime = "select time(0, 'unixepoch', 'localtime')";

// On a new connection of the SQLite library that this plugin has loaded.
std::string local_time_of_host(const std::string& plugin) {
  void* const library = dlopen(plugin.c_str(), RTLD_NOW | RTLD_LOCAL);
  const auto open = reinterpret_cast<decltype(&sqlite3_open)>(dlsym(library, "sqlite3_open"));
  const auto exec = reinterpret_cast<decltype(&sqlite3_exec)>(dlsym(library, "sqlite3_exec"));
  const auto close = reinterpret_cast<decltype(&sqlite3_close)>(dlsym(library, "sqlite3_close"));
  const auto keep = [](void* out, int, char** values, char**) {
    *static_cast<std::string*>(out) = values[0];
    return 0;
  };
  sqlite3* db = nullptr;
  std::string found;
  open(":memory:", &db);
  exec(db, kLocalTime, keep, &found, nullptr);
  close(db);
  return found;
}

TEST(SqliteZone, OnlyServiceConnectionsUseUtcAsLocalTime) {
  const std::string plugin = std::string(RAFTCS_BINARY_DIR) + "/plugins-hostile/tables.so";
  const std::string copy = testing::TempDir() + "tables-" + std::to_string(getpid()) + ".so";
  std::filesystem::copy_file(plugin, copy, std::filesystem::copy_options::overwrite_existing);
  sql_rig::Machine first(plugin), second(copy);
  std::filesystem::remove(copy);

  const char* const zone = std::getenv("TZ");
  const std::string before = zone != nullptr ? zone : "";
  setenv("TZ", "JST-9", 1);
  tzset();
  EXPECT_EQ(first.query(kLocalTime).bytes, "00:00:00\n");
  EXPECT_EQ(second.query(kLocalTime).bytes, "00:00:00\n");
  EXPECT_EQ(sql_rig::Database().rows(kLocalTime), "[['00:00:00']]");
  EXPECT_EQ(local_time_of_host(plugin), "09:00:00");
  zone != nullptr ? setenv("TZ", before.c_str(), 1) : unsetenv("TZ");
  tzset();
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
#endif
