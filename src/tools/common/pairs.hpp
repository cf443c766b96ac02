// pairs.hpp: parses KEY<TAB>VALUE lines from programs, editors, Windows and spreadsheets.
//
// A byte order mark is dropped, and lines end in \n, \r\n or, if there is no \n at all, in \r.
// Invalid input is rejected with its line number. Ambiguous input is taken literally, because every
// dump must load, and `notes` warns about it.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tools {

struct PairLines {
  std::vector<std::pair<std::string, std::string>> pairs;
  std::vector<std::string> notes;  // sentences for people
};

// Throws Failure(kUsage) with the number of the first line that cannot be read.
PairLines read_pair_lines(std::string_view text);
// Formats a pair as one line that read_pair_lines parses back unchanged.
std::string pair_line(std::string_view key, std::string_view value);

}  // namespace tools
