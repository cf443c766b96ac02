// export_file.hpp: a file that an export writes.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "cli/backup/backup_target.hpp"
#include "tools/common/api.hpp"

namespace tools {

// Standard output, or a link, a pipe or a device, which a rename would replace.
inline bool is_export_stream(const std::string& path) {
  std::error_code missing;
  const auto target = std::filesystem::symlink_status(path, missing);
  return path.empty() ||
         (std::filesystem::exists(target) && !std::filesystem::is_regular_file(target));
}

class ExportFile {
 public:
  // The rows are what only an administrator may read, so the file is private.
  ExportFile(std::string path, int flags)
      : path_(std::move(path)), fd_(open(path_.c_str(), flags | O_WRONLY | O_CLOEXEC, 0600)) {
    check(fd_ >= 0);
  }
  ExportFile(const ExportFile&) = delete;
  ~ExportFile() { close(fd_); }

  void append(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t written = write(fd_, bytes.data(), bytes.size());
      check(written > 0);
      bytes.remove_prefix(static_cast<size_t>(written));
    }
  }
  void truncate(uint64_t size) const { check(ftruncate(fd_, static_cast<off_t>(size)) == 0); }
  void sync() const { check(fdatasync(fd_) == 0); }

  // Gives the complete file its final name, durably.
  void publish(const std::string& path) const {
    sync();
    std::filesystem::rename(path_, path);
    sync_directory_of(path);
  }
  // A link may lead to a regular file, which the export may have created.
  void end_stream() const {
    std::error_code no_file;
    const std::filesystem::path target = std::filesystem::canonical(path_, no_file);
    if (!std::filesystem::is_regular_file(target, no_file)) return;
    sync();
    sync_directory_of(target);
  }

 private:
  void check(bool is_done) const {
    if (!is_done) throw Failure(kFailed, "cannot write " + path_ + ": " + std::strerror(errno));
  }

  const std::string path_;
  const int fd_;
};

}  // namespace tools
