// tool_feed.hpp: the calls that set and read a service's change feed (docs/operate/change-feed.md).
#pragma once

#include <string_view>

#include "table_store/store.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

// The command `feed, bytes`. A size of 0 turns the feed off. `entropy` goes into a new feed's id.
CallResult run_feed_command(const store::Version& applied, std::string_view tool_call,
                            uint64_t entropy);
// Adds the writes that begin an empty feed after the next transaction, unless the feed is off.
void restart_feed(const store::Version& applied, uint64_t entropy, Bytes* writes);
// Do these writes give the name of a table or field to other stored data? A reader's rows are then
// wrong, although none of them has changed.
bool displaces_data(const store::Tree& applied, const Bytes& writes);

// The query `changes, position, part, table`.
Status read_changes(const store::Version& applied, uint32_t cluster_level, In* in, Out* out);
void describe_feed(const store::Version& applied, Out* out);  // nil if it is off
// Differs if the names or types of the stored tables do.
uint64_t schema_digest(const store::Tree& applied);

}  // namespace raftcs::tables
