// skips.cpp: see skips.hpp.
#include "storage/skips.hpp"

#include <charconv>

#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::storage {
namespace {

constexpr size_t kSkipsBytesMax = 1 << 20;

}  // namespace

Result<Skips> read_skips(sys::FileSystem& fs, const std::string& directory) {
  const std::string path = join_path(directory, kSkipsName);
  RCS_ASSIGN(there, fs.exists(path));
  Skips skips;
  if (!there) return skips;
  RCS_ASSIGN(bytes, read_small_file(fs, path, kSkipsBytesMax));
  std::string_view text = bytes.view();
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    uint64_t index = 0;
    const char* end = line.data() + line.size();
    const auto read = std::from_chars(line.data(), end, index);
    if (read.ec != std::errc() || end - read.ptr < 2 || *read.ptr != ' ' ||
        line.size() == text.size())
      return {RAFTCS_ERR_CORRUPT, path + " has a line that is not ENTRY SERVICE"};
    skips.emplace(Index(index), std::string(read.ptr + 1, end));
    text.remove_prefix(line.size() + 1);
  }
  return skips;
}

Status write_skips(sys::FileSystem& fs, const std::string& directory, const Skips& skips) {
  std::string text;
  for (const auto& [index, service] : skips) text += to_string(index) + " " + service + "\n";
  RCS_TRY(replace_file(fs, join_path(directory, kSkipsName), Bytes::copy(text)));
  return fs.sync_directory(directory);
}

}  // namespace raftcs::storage
