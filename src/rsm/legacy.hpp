// legacy.hpp: FROZEN. What releases up to 0.4 built into the core for the SQL service.
//
// Their logs, snapshots, plugin files and tools depend on these values, so never change them. New
// behaviour belongs in service_capabilities.hpp. No other file of the core may mention SQL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "rsm/service_capabilities.hpp"

namespace raftcs::rsm::legacy {

// The only type that had capabilities. Backups and the verbs below still assume it by default.
constexpr char kEngineType[] = "org.raftcs.sql";

// For a service without recorded capabilities, and a plugin file that declares none. The reply is
// the refusal [0, SQLITE_BUSY, message].
const ServiceCapabilities& capabilities(std::string_view type_id);

// That plugin's version string names its engine like this, and its fingerprint counts from this
// behaviour version on.
constexpr std::string_view kEngineVersionPrefix = "(SQLite ";
constexpr uint32_t kFingerprintFrom = 6;

// Released tools send these verbs, and released manuals quote these remedies.
constexpr char kReplicasVerb[] = "sql_replicas";
constexpr char kEngineChangeVerb[] = "sql_engine_change";
constexpr char kEngineRemedy[] = ", or see 'raftcs sql upgrade-engine --help'";
constexpr char kSalvageRemedy[] =
    ", or save the intact SQL tables with `raftcs sql export --salvage`";

}  // namespace raftcs::rsm::legacy
