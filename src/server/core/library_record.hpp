// library_record.hpp: the stored record of which SQLite version ran a service's commands.
//
// The file holds a behaviour version and the plugin's version: "4 1.3.0 (SQLite 3.40.1)". An empty
// file means that a restore has released the service from its old version
// (recovery/index_jump.cpp).
#pragma once

#include <optional>
#include <string>

#include "plugin/library.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {

constexpr char kSqlType[] = "org.raftcs.sql";
constexpr char kLibraryRecordName[] = "library";

// Returns nullopt if there is no record.
Result<std::optional<plugin::Edition>> read_library_record(sys::FileSystem& fs,
                                                           const files::Where& where);
// Durable on return.
Status write_library_record(sys::FileSystem& fs, const files::Where& where,
                            const plugin::Edition& edition);

// Whether this entry of a service's backlog runs statements: a command, or an index rebuild.
bool uses_library(const raft::Entry& work);

}  // namespace raftcs::server
