// row_numbers.hpp: row ids for transactions that cannot use id_allocator.hpp, as with older
// clients and behaviour versions.
//
// SQLite gives a new row the largest id plus one. Two concurrent transactions would get the same
// id, and the second to commit could not keep it, though its client has used it. So each trial run
// reserves a unique id, and `commit` reuses it. The reservations are local to this process and only
// a hint: a duplicate id causes a conflict at worst.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine.hpp"

namespace sql {

// INSERT INTO table (columns) VALUES (one row) ..., where SQLite chooses the number.
struct NumberedInsert {
  std::string table;  // without quotes
  std::string sql;    // the same, where next_row_number() gives the number
  // As the step's last_id, this one may mean that it added no row. It is never forced on a row.
  std::optional<int64_t> ambiguous_number{};
  bool may_add_none = false;  // OR IGNORE, or an upsert
};
std::optional<NumberedInsert> numbered(Engine& engine, std::string_view sql);

bool has_row(Engine& engine, const std::string& table, int64_t number);
// A command is about to give a new row this number. Returns false if AUTOINCREMENT forbids that,
// because another row may have had it.
bool claim_number(Engine& engine, const std::string& table, int64_t number);

// A command moves the table's sequence past `wanted`, or else past the next free number, which only
// a commit can then use. Returns that number; nullopt without AUTOINCREMENT.
std::optional<int64_t> reserve_number(Engine& engine, const std::string& table, int64_t wanted);

class RowNumbers;

// The client that owns a transaction.
struct Program {
  RowNumbers* numbers;
  uint64_t name;
  int64_t turn;  // which of its transactions; 0 if it does not say
  uint64_t session;
  int64_t time_ns;
  uint32_t last_change;  // of the database that its query sees
  bool has_write_lock = false;
  bool reserves_ids = false;
};

class RowNumbers {
 public:
  // Returns the reservations of a service, which its instances in this process share.
  static RowNumbers& of(const std::string& service);

  // Notes that a command of this session has arrived.
  void written(uint64_t session, int64_t time_ns);
  // The program has begun another transaction, or ended one. That of `kept_turn` goes on: its
  // queries repeat steps, and may run twice.
  void release(uint64_t owner, int64_t kept_turn = 0);
  // Its commit has succeeded. Queries that still see the database as it was, with this change
  // counter or an earlier one, must not hand out its numbers.
  void retire(uint64_t owner, uint32_t last_change);
  // Keeps an id that the transaction has reserved earlier.
  void hold(Engine& engine, const std::string& table, const Program& program, int64_t number);
  // Reserves an id for a row that a trial inserts.
  int64_t next(Engine& engine, const NumberedInsert& insert, const Program& program);

 private:
  struct Held {
    int64_t first = 0, most = 0, time_ns = 0, turn = 0;
    int64_t count = 0;  // how often `most` has grown
    void add(int64_t number, const Program& program);
  };
  using Owners = std::map<uint64_t, Held>;
  Owners& held(Engine& engine, const std::string& table);

  std::mutex mutex_;
  // By table and owner. A schema change clears it.
  std::map<std::string, Owners> held_;
  struct Retired {
    int64_t most = 0;
    uint32_t last_change = 0;
  };
  std::map<std::string, Retired> retired_;  // by table
  // By table: the session that has got all numbers since it was empty, and the last of them.
  std::map<std::string, std::pair<uint64_t, int64_t>> sole_writers_;
  uint32_t schema_version_ = 0;
  uint64_t writer_ = 0;
  int64_t written_ns_ = INT64_MIN / 2;  // the last write of that session
  int64_t others_ns_ = INT64_MIN / 2;   // the last write of any other session
};

}  // namespace sql
