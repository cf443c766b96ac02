// kernel_file.hpp: reads and splits the text files of /proc and of cgroups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftcs::sys {

// A missing file reads as empty. Returns nullopt if the process lacks descriptors or memory, which
// must not pass for the absence of a limit.
std::optional<std::string> read_kernel_file(const std::string& path);

std::vector<std::string_view> split_at(std::string_view text, char separator);
std::optional<uint64_t> leading_number(std::string_view text, int base = 10);

}  // namespace raftcs::sys
