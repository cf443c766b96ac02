// service_import.hpp: turns the stream of service_export.hpp into the writes of transactions.
//
// The service is created empty, and passes through each store::ImportStage once. The stream arrives
// in pieces of any size, and each transaction records how far it has come. No I/O, clock or thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "table_store/imported.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

constexpr std::string_view kImportingText =
    "the service takes no calls until its import is complete. If 'raftcs service import' was "
    "interrupted, repeat it, or drop the service. Retry a command with the same idempotency key, "
    "because an earlier attempt may have taken effect";

struct LoadConditions {
  const Code* code = nullptr;                       // that this member has loaded
  std::span<const std::string> deployed_digests{};  // active in the protected services of its type
  // Whether every reachable voter has that file. Nothing: not all have reported yet.
  std::optional<bool> is_file_everywhere = true;
  Limits limits{};
  int64_t cluster_ms = 0;
};

// The call is [load, id of the export, offset, bytes]. The reply is the next offset that is wanted,
// also if the call had another one. `applied` must include every earlier transaction.
CallResult run_load(const store::Tree& applied, std::string_view tool_call,
                    const LoadConditions& conditions);

// Whether the export's idempotency keys are due to be dropped, at this time of the service.
bool have_imported_keys_expired(const store::Version& applied, int64_t now_ms);
void drop_imported_keys(ByteWriter* writes);
uint64_t imported_key_bytes_in(const Bytes& writes);  // as the quota counts their rows

// Whether the end hook of each exported session has run.
bool have_exported_sessions_ended(const store::Tree& applied, const store::SessionAliases& aliases);

}  // namespace raftcs::tables
