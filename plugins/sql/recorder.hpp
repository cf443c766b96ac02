// recorder.hpp: records a command's row changes for the change feed.
//
// SQLite's pre-update hook identifies the written rows, which are read at the end of the command.
// So each row is reported once, in its final state, and rolled-back changes are not reported.
//
// Invariant: the hook is installed exactly while some table has a feed. With it SQLite empties a
// table row by row, so replicas that disagreed about the hook would diverge.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "packing.hpp"
#include "raftcs_sqlite.hpp"

namespace sql {

struct NoCase {
  using is_transparent = void;
  bool operator()(const std::string& a, const std::string& b) const {
    return sqlite3_stricmp(a.c_str(), b.c_str()) < 0;
  }
};
using TableNames = std::set<std::string, NoCase>;  // "": all tables

struct Recorded {
  struct Table {
    std::string name;
    std::string columns, keys;  // [name, ...], packed
  };
  struct Change {
    size_t table;
    const char* kind;  // "insert", "update", "delete"
    std::string row;   // [value, ...], packed: of all columns, or of the keys of a deleted one
  };
  std::vector<Table> tables;
  std::vector<Change> changes;
  bool is_lost = false;  // some changes cannot be reported row by row
};

class Recorder {
 public:
  // Called from the pre-update hook, for every table. Only for a connection that runs no commands.
  using Observer = std::function<void(sqlite3*, int what, const char* table, int64_t old_row_id)>;
  explicit Recorder(Observer observer = nullptr) : observer_(std::move(observer)) {}

  const TableNames& followed() const { return followed_; }
  void follow(const TableNames& tables) {
    followed_ = tables;
    connection_ = 0;  // forces the tables to be read again
  }
  // The name as it is in the schema. Throws Refused if its rows cannot be followed.
  static std::string name_of(raftcs_sm::Sqlite& db, std::string_view table);
  // Throws Refused if the rows of some ordinary table cannot be followed.
  static void check_all(raftcs_sm::Sqlite& db);

  void attach(sqlite3* db);  // each new connection
  // For a pre-update hook that takes the place of this object's.
  void note(sqlite3* db, int what, const char* table, int64_t before, int64_t after);

  // These bracket a command's statements, inside its transaction. Call runs() for each statement.
  void begin(raftcs_sm::Sqlite& db);
  bool is_recording() const { return db_ != nullptr; }
  void runs(std::string_view statement);
  Recorded end();
  void stop();  // call after each command, even a refused one, so that queries are not recorded

 private:
  struct Table {            // as it is in the schema
    std::vector<int> keys;  // column indexes; empty: the rowid is the key
    std::vector<std::string> key_names;
    std::string row_number;  // the name under which the rowid can be read
  };
  struct Written {  // to this table by the command
    std::string name;
    bool is_followed;
    std::vector<int> keys;
    std::unordered_set<int64_t> rows;
  };
  struct Touch {
    Written* table;
    int64_t row;
    bool was_there;
    std::string key;  // the row's earlier key, packed
  };
  class Reader;

  bool has_altered();
  void load();
  Written& written(const char* table);
  void touch(sqlite3* db, const char* table, int64_t row, bool was_there);

  Observer observer_;
  TableNames followed_;
  std::map<std::string, Table, NoCase> tables_;
  uint64_t connection_ = 0;
  raftcs_sm::Sqlite* db_ = nullptr;  // of the command that runs
  bool may_have_new_ = false, may_have_lost_ = false;
  std::list<Written> written_;
  std::vector<Touch> touches_;
  size_t bytes_ = 0;
};

}  // namespace sql
