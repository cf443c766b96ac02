// statement.hpp: a short-lived statement for the plugin's internal use.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "raftcs_sqlite.hpp"

namespace sql {

// The name of a table in a statement.
inline std::string quoted(const std::string& name) {
  std::string out = "\"";
  for (const char c : name) out += c == '"' ? "\"\"" : std::string(1, c);
  return out + "\"";
}

struct Blob {
  std::string_view bytes;
};

// A cache of prepared statements. It must be destroyed before its database.
class Statements {
 public:
  explicit Statements(raftcs_sm::Sqlite& db) : db_(db) {}
  ~Statements() { forget(); }
  Statements(const Statements&) = delete;
  Statements& operator=(const Statements&) = delete;

  raftcs_sm::Sqlite& db() { return db_; }
  sqlite3_stmt* take(std::string_view sql) {
    if (std::exchange(connection_, db_.connections()) != db_.connections()) forget();
    const auto known = kept_.find(sql);
    return known != kept_.end() ? std::exchange(known->second, nullptr) : nullptr;
  }
  void give_back(std::string_view sql, sqlite3_stmt* made) {
    sqlite3_reset(made);
    if (connection_ == db_.connections()) std::swap(made, kept_[sql]);
    sqlite3_finalize(made);
  }

 private:
  void forget() {
    for (const auto& [sql, made] : kept_) sqlite3_finalize(made);
    kept_.clear();
  }

  raftcs_sm::Sqlite& db_;
  std::map<std::string_view, sqlite3_stmt*> kept_;  // NULL: in use
  uint64_t connection_ = 0;
};

class Statement {
 public:
  Statement(raftcs_sm::Sqlite& db, std::string_view sql) : db_(db), made_(db.prepare(sql)) {}
  // `sql` must outlive `kept`.
  Statement(Statements& kept, std::string_view sql)
      : db_(kept.db()), kept_(&kept), sql_(sql), made_(kept.take(sql)) {
    if (made_ == nullptr) made_ = db_.prepare(sql);
  }
  ~Statement() { kept_ != nullptr ? kept_->give_back(sql_, made_) : (void)sqlite3_finalize(made_); }
  Statement(const Statement&) = delete;
  Statement& operator=(const Statement&) = delete;

  // Resets the statement and binds these values, which must outlive the steps.
  template <class... Values>
  Statement& with(const Values&... values) {
    sqlite3_reset(made_);
    int number = 0;
    (bind(++number, values), ...);
    return *this;
  }
  // False: there is no further row.
  bool step() {
    const int code = sqlite3_step(made_);
    db_.check(code);
    return code == SQLITE_ROW;
  }
  void run() {
    while (step()) {
    }
  }

  int64_t integer(int column) const { return sqlite3_column_int64(made_, column); }
  bool is_null(int column) const { return sqlite3_column_type(made_, column) == SQLITE_NULL; }
  std::string_view bytes(int column) const {
    const auto* data = static_cast<const char*>(sqlite3_column_blob(made_, column));
    return {data != nullptr ? data : "", static_cast<size_t>(sqlite3_column_bytes(made_, column))};
  }
  sqlite3_stmt* c() const { return made_; }

 private:
  void bind(int number, int64_t value) { db_.check(sqlite3_bind_int64(made_, number, value)); }
  void bind(int number, const Blob& blob) {
    db_.check(
        sqlite3_bind_blob64(made_, number, blob.bytes.data(), blob.bytes.size(), SQLITE_STATIC));
  }
  void bind(int number, std::string_view text) {
    db_.check(
        sqlite3_bind_text64(made_, number, text.data(), text.size(), SQLITE_STATIC, SQLITE_UTF8));
  }

  raftcs_sm::Sqlite& db_;
  Statements* const kept_ = nullptr;
  const std::string_view sql_;
  sqlite3_stmt* made_;
};

}  // namespace sql
