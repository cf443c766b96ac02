// skips.cpp: see skips.hpp.
#include "storage/skips.hpp"

#include <charconv>

#include "storage/record.hpp"
#include "storage/text_file.hpp"

namespace raftcs::storage {
namespace {

// Earlier releases read a skip of entry 0, which does not exist. If they add a skip, that line
// comes first, so the file has no checksum.
constexpr std::string_view kSkipsLabel = "0 crc32c ";

}  // namespace

Result<Skips> read_skips(sys::FileSystem& fs, const std::string& directory, const char* name) {
  const std::string path = join_path(directory, name);
  RCS_ASSIGN(file, read_text_file(fs, path, kSkipsLabel));
  if (file.state == TextFile::State::corrupt)
    return {RAFTCS_ERR_CORRUPT, path + ": the list of skipped calls is corrupt"};
  Skips skips;
  std::string_view text = file.text;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    uint64_t index = 0;
    const char* end = line.data() + line.size();
    const auto read = std::from_chars(line.data(), end, index);
    if (read.ec != std::errc() || end - read.ptr < 2 || *read.ptr != ' ' ||
        line.size() == text.size())
      return {RAFTCS_ERR_CORRUPT, path + " has a line that is not ENTRY SERVICE"};
    if (index != 0) skips.emplace(Index(index), std::string(read.ptr + 1, end));
    text.remove_prefix(line.size() + 1);
  }
  return skips;
}

Status write_skips(sys::FileSystem& fs, const std::string& directory, const Skips& skips,
                   const char* name) {
  std::string text;
  for (const auto& [index, service] : skips) text += to_string(index) + " " + service + "\n";
  RCS_TRY(write_text_file(fs, join_path(directory, name), text, kSkipsLabel));
  return fs.sync_directory(directory);
}

}  // namespace raftcs::storage
