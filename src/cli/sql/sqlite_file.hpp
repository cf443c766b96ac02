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
  // Other processes may keep writing the file, as far as SQLite's locking allows. If the file
  // cannot be read, throws Failure(kUsage) with advice.
  explicit SqliteFile(std::string path);

  // A cursor over the rows of a query.
  class Rows {
   public:
    bool next();
    std::string text(int column) const;
    int64_t integer(int column) const;
    std::string packed() const;  // the row's values in the service's encoding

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

  // Reads the whole file, and throws Failure(kUsage) if it is corrupt.
  void check() const;
  const std::string& path() const { return path_; }

 private:
  struct Close {
    void operator()(sqlite3* db) const;
  };
  void open(const std::string& address);
  void refuse_newer_schema() const;
  [[noreturn]] void fail(int code) const;
  [[noreturn]] void fail_corrupt(const std::string& what) const;

  const std::string path_;
  std::unique_ptr<sqlite3, Close> db_;
};

}  // namespace tools
