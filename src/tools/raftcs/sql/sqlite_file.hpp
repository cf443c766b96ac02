// sqlite_file.hpp: a read-only, point-in-time view of a user's SQLite file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

struct sqlite3;
struct sqlite3_stmt;

namespace tools {

class SqliteFile {
 public:
  // Others may go on to write it, as far as SQLite lets them. Throws Failure(kUsage) that says what
  // to do with a file that cannot be read.
  explicit SqliteFile(std::string path);

  // The rows of a query, one after another.
  class Rows {
   public:
    bool next();
    std::string text(int column) const;
    int64_t integer(int column) const;
    std::string packed() const;  // all values of the row, as a service has them

   private:
    friend class SqliteFile;
    struct End {
      void operator()(sqlite3_stmt* statement) const;
    };
    Rows(const SqliteFile& file, sqlite3_stmt* statement) : file_(&file), statement_(statement) {}
    const SqliteFile* file_;
    std::unique_ptr<sqlite3_stmt, End> statement_;
  };
  Rows rows(const std::string& query, const std::vector<std::string>& texts = {}) const;
  int64_t number(const std::string& query, const std::vector<std::string>& texts = {}) const;

  // Reads all of it. Throws Failure(kUsage) for what is damaged.
  void check() const;
  const std::string& path() const { return path_; }

 private:
  struct Close {
    void operator()(sqlite3* db) const;
  };
  void open(const std::string& address);
  [[noreturn]] void fail(int code) const;
  [[noreturn]] void fail_damaged(const std::string& what) const;

  const std::string path_;
  std::unique_ptr<sqlite3, Close> db_;
};

}  // namespace tools
