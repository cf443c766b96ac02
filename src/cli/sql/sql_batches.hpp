// sql_batches.hpp: packs many statements into few commands, each as large as the servers accept.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/sql/sql_service.hpp"

namespace tools {

class SqlBatches {
 public:
  struct Source {
    // Returns packed statement `i`. It may omit SQL text that equals the previous statement's,
    // unless it is the first of its command.
    std::function<std::string(size_t i, bool is_first)> statement;
    std::function<void(size_t first, std::vector<SqlResult>& results)> on_done;
    // Statements that precede [first, end) in their command. Their results are left out.
    std::function<std::vector<std::string>(size_t first, size_t end)> before = {};
    // Called for a statement that does not fit in a command. Returns whether it is now shorter.
    std::function<bool(size_t i)> shorten = {};
    // A packed statement that ends each command, if not empty. Its result is left out.
    std::string after = {};
  };

  explicit SqlBatches(SqlService& service) : service_(service) {}

  // Sends the statements [first, end) in order; with `together`, in one command or not at all. A
  // failure throws, and begun() is then the first statement that has not taken effect.
  void send(const Source& source, size_t first, size_t end, bool together = false);
  size_t begun() const { return begun_; }

 private:
  std::vector<std::string> take(const Source& source, size_t end, bool together) const;
  // Returns whether a smaller batch may succeed. `count` of the statements are the source's own.
  bool make_smaller(int32_t why, const std::vector<std::string>& statements, size_t count);

  SqlService& service_;
  size_t bytes_max_ = 32 << 20;
  size_t count_max_ = 65'000;  // the service accepts 65,536 statements per command
  size_t begun_ = 0;
};

}  // namespace tools
