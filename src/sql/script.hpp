// script.hpp: splits a script into batches that Protocol::run accepts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "sql/statements.hpp"

namespace raftcs::sql {

// A batch is a run of ordinary statements, the body of a BEGIN ... COMMIT block, or one statement
// that the client handles itself.
class Script {
 public:
  explicit Script(std::string_view text);
  Script(const Script&) = delete;  // statements_ point into text_
  Script& operator=(const Script&) = delete;

  bool at_end() const { return next_ == statements_.size(); }
  // The next batch. `has_set_keys`: the connection has set foreign_keys, so that PRAGMA has no
  // effect inside a block.
  Bytes next(bool in_transaction, bool has_set_keys);
  // True if the last batch is inside a block that the script both begins and ends.
  bool is_in_block() const { return next_ <= block_end_; }
  // True if the last batch was all of a BEGIN ... COMMIT block.
  bool was_whole_block() const { return next_ == whole_block_end_; }

 private:
  size_t next_control(size_t from) const;
  Bytes batch(size_t first, size_t end, bool skips_keys = false) const;

  const std::string text_;
  std::vector<Statement> statements_;
  size_t next_ = 0;
  size_t whole_block_end_ = SIZE_MAX;
  size_t block_end_ = 0;  // the position of its COMMIT or ROLLBACK
};

}  // namespace raftcs::sql
