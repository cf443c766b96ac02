// sql_transaction.hpp: the shell's interactive transactions, from BEGIN to COMMIT. The library
// decides what to send, as it does for the drivers (raftcs_sql.h).
#pragma once

#include <memory>
#include <string>

#include "cli/sql/sql_service.hpp"
#include "raftcs_sql.h"

namespace tools {

class SqlTransaction {
 public:
  // The transaction begins with its first statement, which is BEGIN or SAVEPOINT.
  explicit SqlTransaction(SqlService& service);

  // A refused statement has no effect, and the transaction continues if is_open().
  SqlResult run(const std::string& sql);
  SqlResult next_part();  // continues the last result, whose `next` must be set
  bool is_open() const { return turn_.in_transaction != 0; }

 private:
  void start(const std::string& sql);
  SqlResult finish();
  SqlResult seen(SqlResult part);
  void begin_with_last_id();

  SqlService& service_;
  std::unique_ptr<raftcs_sql_protocol_t, void (*)(raftcs_sql_protocol_t*)> protocol_;
  raftcs_sql_turn_t turn_{};
  uint64_t result_ = 0, rows_ = 0;  // the last result's number, and its rows received so far
};

}  // namespace tools
