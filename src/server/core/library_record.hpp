// library_record.hpp: the stored record of which engine version ran a service's commands.
//
// The file holds a behaviour version and the plugin's version: "4 1.3.0 (engine Lua 5.4.6)". An
// empty file means that a restore has released the service from its old version
// (backup/index_jump.cpp).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "plugin/library.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {

constexpr char kLibraryRecordName[] = "library";

struct LibraryRecord {
  std::optional<plugin::Edition> edition;  // nullopt: the file is missing or corrupt
  bool is_assumed = false;                 // the data is older than the record
  bool is_corrupt = false;
  bool lacks_checksum = false;
};

Result<LibraryRecord> load_library_record(sys::FileSystem& fs, const files::Where& where);
// Only the edition.
Result<std::optional<plugin::Edition>> read_library_record(sys::FileSystem& fs,
                                                           const files::Where& where);
// The records in a data directory that are not assumed.
Result<std::map<ServiceNum, plugin::Edition>> read_known_libraries(sys::FileSystem& fs,
                                                                   const std::string& directory);
// Durable on return.
Status write_library_record(sys::FileSystem& fs, const files::Where& where,
                            const plugin::Edition& edition, bool is_assumed = false);

// Whether this entry of a service's backlog runs statements: a command, or an index rebuild.
bool uses_library(const raft::Entry& work);

}  // namespace raftcs::server
