// text_file.cpp: see text_file.hpp.
#include "config/text_file.hpp"

#include <cerrno>
#include <fstream>
#include <system_error>

namespace raftcs::config {
namespace {
constexpr std::streamoff kFileBytesMax = 4 << 20;
}  // namespace

Result<std::string> read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  if (!in)
    return {RAFTCS_ERR_IO,
            path + ": the file cannot be opened: " + std::generic_category().message(errno)};
  std::streamoff size = in.tellg();
  if (size < 0 || size > kFileBytesMax) {
    return {RAFTCS_ERR_IO, path + ": a regular file of at most 4 MiB is expected"};
  }
  std::string text(static_cast<size_t>(size), '\0');
  in.seekg(0);
  in.read(text.data(), size);
  if (in.gcount() != size) return {RAFTCS_ERR_IO, path + ": the file cannot be read"};
  return text;
}

}  // namespace raftcs::config
