// sqlite_copy_file.hpp: the SQLite file of `raftcs table copy` (docs/operate/sqlite-copy.md).
//
// All functions throw Failure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/table/sqlite_copy_layout.hpp"
#include "cli/table/sqlite_copy_selection.hpp"
#include "cli/table/sqlite_copy_wal.hpp"

struct sqlite3;
struct sqlite3_stmt;

namespace tools {

// Which state of the service the file has.
struct CopyMark {
  std::string position;  // empty: the file has no state yet, or the service had no feed
  uint64_t schema = 0;
};

class CopyFile {
 public:
  // Creates the file, or opens an earlier copy of this service. Only one process may have it.
  // An earlier copy keeps its selection, which `wanted` must equal unless it is everything.
  // `wanted` may also ignore new fields, and `added` names new fields to take.
  CopyFile(const std::string& path, const std::string& service, const TableListing& listing,
           CopySelection wanted, const std::set<std::string>& added);

  const CopyMark& mark() const { return mark_; }
  // False: the file does not have exactly the selected tables.
  bool adopt_tables(const TableListing& listing);
  bool takes(const std::string& table) const { return tables_.contains(table); }
  void require_existence() const;
  void sync();

  // Readers see none of its writes before commit(). Its destructor discards them.
  class Transaction {
   public:
    explicit Transaction(CopyFile& file);
    ~Transaction();
    Transaction(const Transaction&) = delete;
    Transaction& operator=(const Transaction&) = delete;

    void empty_tables(const TableListing& listing);  // and gives the file the selected ones
    void insert(const std::string& table, const Json& key, const Json& row);  // of a new key
    void put(const std::string& table, const Json& key, const Json& row);
    void erase(const std::string& table, const Json& key);
    void commit(const CopyMark& mark);

   private:
    CopyFile& file_;
  };

 private:
  // An advisory lock. It outlives the database, because closing any descriptor of the file would
  // release SQLite's locks too.
  struct Lock {
    explicit Lock(const std::string& path);
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;
    int fd;
  };
  struct Close {
    void operator()(sqlite3* db) const;
    void operator()(sqlite3_stmt* statement) const;
  };
  using Statement = std::unique_ptr<sqlite3_stmt, Close>;
  struct OpenTable {
    CopiedTable layout;
    Statement insert, update, erase;  // a table without values has no update
  };

  void create(const std::string& service);
  void read_selection(const TableListing& listing);
  std::set<std::string> paths_in_columns(const TableListing& listing);
  std::string selection_text() const;
  std::vector<CopiedTable> selected_tables(const TableListing& listing) const;
  void report_new_fields(const TableListing& listing) const;
  CopySelection resolved_selection(const TableListing& listing) const;
  void open_database(const std::string& path);
  void check(int code) const;
  Statement prepare(const std::string& sql) const;
  // Returns the first row as text, or nothing.
  std::vector<std::string> run(const std::string& sql, const std::vector<std::string>& texts = {});
  void bind(sqlite3_stmt* statement, int place, const ValueType& type, const Json& value) const;
  int bind_key(sqlite3_stmt* statement, const CopiedTable& table, const Json& key) const;
  void execute(sqlite3_stmt* statement) const;
  void write_row(sqlite3_stmt* statement, const CopiedTable& table, const Json& key,
                 const Json& row) const;
  bool has_table(const CopiedTable& table);
  void open_tables(const std::vector<CopiedTable>& layouts);

  const std::string path_;
  std::optional<Lock> lock_;
  std::unique_ptr<sqlite3, Close> db_;
  std::optional<WalMode> wal_mode_;
  std::map<std::string, OpenTable> tables_;  // by the service's names
  CopySelection selection_;
  CopyDecisions decisions_;  // unused if the selection is everything
  CopyMark mark_;
};

}  // namespace tools
