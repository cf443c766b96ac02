// sql_protocol.hpp: the SQL protocol handle, and the clock readings that it needs.
#pragma once

#include "capi/handle.hpp"
#include "capi/lock_claim.hpp"
#include "raftcs_sql.h"
#include "sql/connection.hpp"

namespace raftcs::capi {

sql::Moment sql_moment();  // the current time and a random seed
std::string sql_name();    // a random connection id
sql::Protocol::Waits sql_waits(const raftcs_sql_protocol_options_t& options);

}  // namespace raftcs::capi

struct raftcs_sql_protocol : raftcs::capi::Handle<0x6f746f72706c7173> {  // "sqlproto"
  explicit raftcs_sql_protocol(raftcs::sql::Protocol::Waits waits)
      : protocol(claim.name(), waits) {}
  raftcs::capi::LockClaim claim;
  raftcs::sql::Protocol protocol;
  raftcs::sql::Connection connection{protocol};
  raftcs::sql::Turn turn;  // owns what the last call returned
};
