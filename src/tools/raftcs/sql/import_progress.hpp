// import_progress.hpp: the progress of a multi-command import, stored in the database itself.
//
// Each command atomically records in a table where the next one starts. A repeated import resumes
// there after any interruption. At the end the table is dropped.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raftcs/sql/sql_service.hpp"

namespace tools {

class ImportProgress {
 public:
  using StatementAt = std::function<std::string(size_t i, bool is_first)>;

  // The first `unread` statements may differ in a repeated import.
  ImportProgress(const std::string& into, StatementAt statement, size_t unread, size_t count);

  // Where to begin. Throws Failure(kUsage) when the last import had other rows before that.
  size_t find_begin(SqlService& service);
  // What the command of these statements needs besides.
  std::vector<std::string> notes_for(size_t first, size_t end);
  // The statement that ends a command, so that a resumed import knows last_insert_rowid().
  std::string save_last_id() const;
  int64_t saved_last_id(SqlService& service) const;
  void finish(SqlService& service) const;

 private:
  struct Digest {
    size_t end;  // of the statements that are in it
    uint64_t value;
  };
  std::string digest_to(size_t end);

  std::string name_;
  StatementAt statement_;
  size_t count_;
  Digest begun_;  // before the command at hand, which may be sent again with less
  Digest digest_;
};

}  // namespace tools
