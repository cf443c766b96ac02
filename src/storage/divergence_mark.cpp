// divergence_mark.cpp: the marker's text is the log index, and then the service's number, if any.
#include "storage/divergence_mark.hpp"

#include <sstream>

#include "storage/record.hpp"
#include "storage/text_file.hpp"

namespace raftcs::storage {

Result<std::optional<Divergence>> read_divergence(sys::FileSystem& fs,
                                                  const std::string& directory) {
  RCS_ASSIGN(file, read_text_file(fs, join_path(directory, kDivergedName)));
  if (file.state == TextFile::State::missing) return std::optional<Divergence>();
  Divergence found;
  std::istringstream in(file.state == TextFile::State::intact ? file.text : "");
  if (uint64_t service = 0; in >> found.index.value >> service) found.service = service;
  return std::optional(found);
}

Status write_divergence(sys::FileSystem& fs, const std::string& directory,
                        const std::optional<Divergence>& divergence) {
  const std::string path = join_path(directory, kDivergedName);
  if (divergence) {
    std::string text = to_string(divergence->index);
    if (divergence->service) text += " " + std::to_string(*divergence->service);
    RCS_TRY(write_text_file(fs, path, text + "\n"));
  } else {
    RCS_ASSIGN(is_marked, fs.exists(path));
    if (!is_marked) return Status::ok();
    RCS_TRY(fs.remove(path));
  }
  return fs.sync_directory(directory);
}

}  // namespace raftcs::storage
