// argument_order.hpp: keeps idempotency keys exact after a deployment has moved an argument.
//
// A key stores a hash of its call's arguments by position. After a move, the same call has
// other bytes. So a row records the first position of each argument, and the leader hashes in that
// order.
#pragma once

#include <memory>

#include "rsm/ops.hpp"
#include "table_store/tree.hpp"
#include "tables/deploy/review.hpp"

namespace raftcs::tables {

constexpr std::string_view kArgumentOrderPrefix("\0\0deployment.order.", 19);

// For the transaction that activates `code`. A command whose values have never moved gets no row.
void append_argument_orders(const store::Tree& applied, const Definition& code,
                            const Review& review, ByteWriter* writes);

bool is_argument_order(std::string_view row);

// The command's idempotency key as the log must compare it, or null if that is unchanged.
// Requires: it has one. `code` is the active code, or null.
std::shared_ptr<const rsm::CommandName> key_in_first_order(const store::Tree& applied,
                                                           const rsm::Command& command,
                                                           const Definition* code);

}  // namespace raftcs::tables
