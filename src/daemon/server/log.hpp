// log.hpp: the daemon's log lines, on stderr: text, or a JSON object each.
#pragma once

#include <cstdint>
#include <string>

namespace tools {

// As in the settings server.log_format and server.log_level; both may change at any time.
void set_log_format(const std::string& format);
void set_log_level(const std::string& level);

// `level` is a raftcs_log_level.
void log_line(int32_t level, const std::string& line);
// Why this program ends. A person at a terminal gets it as from any other command.
void log_failure(const std::string& text);
// What has become of the node, a JSON object.
void log_state(const std::string& json);

}  // namespace tools
