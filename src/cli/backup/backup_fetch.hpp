// backup_fetch.hpp: fetches a backup or a state file into a target, with raftcs_client_backup.
#pragma once

#include <string>
#include <vector>

#include "cli/backup/backup_target.hpp"
#include "cli/context.hpp"

namespace tools {

// The status of the serving leader, whose commit index covers all acknowledged commands.
Json leader_status(const Context& context);
// Reachable followers, the most advanced first; then the leader itself.
std::vector<std::string> sources_of(const Json& leader);

// Fetches a full backup, and returns its `bytes`, `cluster`, `index` and `wall_time_ms`.
Json fetch_backup(const Context& context, BackupTarget& target);
// Fetches a backup into a file, syncs and checks it. Returns the report of `backup verify`.
Json fetch_backup_file(const Context& context, NewFile& file);
// Fetches a service's state file at one log index that covers all acknowledged commands. Returns
// its `index` and `bytes`. Without any bytes, there is no such file.
Json fetch_state_file(const Context& context, const std::string& service, const std::string& name,
                      BackupTarget& target);
// The same from the last checkpoint of one member, whatever the health of the service.
Json fetch_checkpoint_file(const Context& context, const std::string& source,
                           const std::string& service, const std::string& name,
                           BackupTarget& target);
// Returns the library's report on a backup, an archive, or a log file in an archive.
Json check_backup_file(const std::string& path);

// Do two such reports, or statuses, list a member with the same data directory?
bool shares_a_member(const Json& one, const Json& other);

std::string time_text(int64_t ms);  // in UTC

}  // namespace tools
