// insert_text.hpp: rewrites INSERT ... VALUES so that a function chooses the ids of the new rows.
// SQLite has no other way to make a table without AUTOINCREMENT skip ids.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sql {

constexpr char kRowIdFunction[] = "raftcs_row_id";  // its argument is the explicit id, or NULL

// The names that follow INTO, as in the body of a trigger.
std::vector<std::string> insert_targets(std::string_view sql);
// The table of an INSERT that can only add rows. "" for DO UPDATE and other statements.
std::string plain_insert_target(std::string_view sql);
// The first statement of the text if it can change rows, or "".
std::string_view first_change(std::string_view sql);

class InsertText {
 public:
  // Nullopt for any other statement. `sql` must outlive the result.
  static std::optional<InsertText> parse(std::string_view sql);

  const std::string& table() const { return table_; }
  int64_t rows() const { return rows_; }
  // `id` is the table's INTEGER PRIMARY KEY, or "rowid". False: the values do not match the
  // columns.
  bool resolve(const std::vector<std::string>& columns, const std::string& id);
  std::string rewritten() const;  // after resolve()

 private:
  std::string_view head_, tail_;  // before the columns, and after the values
  std::string table_;
  std::vector<std::string> columns_;
  std::vector<std::string_view> values_;  // of all rows
  int64_t rows_ = 0;
  size_t width_ = 0, id_at_ = 0;
};

}  // namespace sql
