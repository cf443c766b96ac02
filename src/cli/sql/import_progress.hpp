// import_progress.hpp: the progress of a multi-command import, stored in the database itself.
//
// Each command atomically records in a table where the next one starts. A repeated import resumes
// there after any interruption. At the end the table is dropped.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cli/sql/sql_service.hpp"

namespace tools {

class ImportProgress {
 public:
  using StatementAt = std::function<std::string(size_t i, bool is_first)>;

  // The first `unread` statements may differ in a repeated import.
  ImportProgress(const std::string& into, StatementAt statement, size_t unread, size_t count);

  // Returns the statement to resume at. Throws Failure(kUsage) if the interrupted import had
  // different rows before that point.
  size_t find_begin(SqlService& service);
  // Returns the statements that record the progress of the command with statements [first, end).
  std::vector<std::string> notes_for(size_t first, size_t end);
  // The statement that ends a command, so that a resumed import knows last_insert_rowid().
  std::string save_last_id() const;
  int64_t saved_last_id(SqlService& service) const;
  void finish(SqlService& service) const;

 private:
  struct Digest {
    size_t end;  // the digest covers the statements before this one
    uint64_t value;
  };
  std::string digest_to(size_t end);

  std::string name_;
  StatementAt statement_;
  size_t count_;
  Digest begun_;  // the digest before the current command, which may be resent in a smaller form
  Digest digest_;
};

}  // namespace tools
