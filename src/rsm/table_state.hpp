// table_state.hpp: the state machine type of all table services.
//
// It only holds a store::Store, and gives it snapshots, a digest and an index jump. No code of the
// user runs below Raft. Transactions reach the store directly (table_ops.cpp).
#pragma once

#include "rsm/services.hpp"
#include "table_store/store.hpp"

namespace raftcs::rsm {

Result<std::shared_ptr<Service>> open_table_service(const std::string& name,
                                                    const std::string& type_id);

// Why a snapshot has failed if this type returns RAFTCS_ERR_CORRUPT while it writes.
Status corrupt_tables(const std::string& service);

// Requires: service.has_tables. A change must be noted in State::changed_tables.
inline store::Store& store_of(const Service& service) {
  return *static_cast<store::Store*>(service.sm);
}

}  // namespace raftcs::rsm
