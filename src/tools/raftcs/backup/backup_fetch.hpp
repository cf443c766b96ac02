// backup_fetch.hpp: fetches a backup from the member that it burdens least.
#pragma once

#include <string>
#include <vector>

#include "raftcs/backup/backup_target.hpp"
#include "raftcs/context.hpp"

namespace tools {

// Whoever leads and serves: its commit index is behind all that clients were told is done.
Json leader_status(const Context& context);
// Followers that the leader hears, the most advanced first; then the leader itself.
std::vector<std::string> sources_of(const Json& leader);

// All data of the cluster; gives its `bytes`, `cluster`, `index` and `wall_time_ms`.
Json fetch_backup(const Context& context, BackupTarget& target);
// Likewise into a file, synced and checked; gives what `backup verify` tells.
Json fetch_backup_file(const Context& context, NewFile& file);
// A state file of a service into the target, as it was at one entry, with all that was answered
// before. Gives its `index` and `bytes`; without any, there is no such file.
Json fetch_state_file(const Context& context, const std::string& service, const std::string& name,
                      BackupTarget& target);
// The same from the last checkpoint of one member, whatever the health of the service.
Json fetch_checkpoint_file(const Context& context, const std::string& source,
                           const std::string& service, const std::string& name,
                           BackupTarget& target);
// What the library says of a backup, of an archive, or of a log in one.
Json check_backup_file(const std::string& path);

std::string time_text(int64_t ms);  // in UTC

}  // namespace tools
