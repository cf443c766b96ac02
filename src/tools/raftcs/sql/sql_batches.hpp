// sql_batches.hpp: many statements as few commands, each as large as the servers take.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "raftcs/sql/sql_service.hpp"

namespace tools {

class SqlBatches {
 public:
  struct Source {
    // Packed. Only a command's first one needs its text if it has that of the one before.
    std::function<std::string(size_t i, bool is_first)> statement;
    std::function<void(size_t first, std::vector<SqlResult>& results)> on_done;
    // What goes before those from `first` to, without, `end` in their command. Its results are left
    // out.
    std::function<std::vector<std::string>(size_t first, size_t end)> before = {};
    // A command cannot have this one: whether it is a shorter one from now on.
    std::function<bool(size_t i)> shorten = {};
    // A packed statement that ends each command, if not empty. Its result is left out.
    std::string after = {};
  };

  explicit SqlBatches(SqlService& service) : service_(service) {}

  // Those from `first` to, without, `end`, in order. With `together` they are one command or none.
  // A failure throws; begun() is the first of those that have not taken effect.
  void send(const Source& source, size_t first, size_t end, bool together = false);
  size_t begun() const { return begun_; }

 private:
  std::vector<std::string> take(const Source& source, size_t end, bool together) const;
  // Whether fewer may do. `count` of the statements are the source's own.
  bool make_smaller(int32_t why, const std::vector<std::string>& statements, size_t count);

  SqlService& service_;
  size_t bytes_max_ = 32 << 20;
  size_t count_max_ = 65'000;  // the service takes 65,536
  size_t begun_ = 0;
};

}  // namespace tools
