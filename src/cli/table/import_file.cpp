// import_file.cpp: see import_file.hpp.
#include "cli/table/import_file.hpp"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace tools {

ImportFile::ImportFile(const std::string& path) : name_(path.empty() ? "standard input" : path) {
  if (path.empty()) {
    file_ = spooled(stdin);
    return;
  }
  file_.reset(std::fopen(path.c_str(), "rb"));
  struct stat status = {};
  if (!file_ || ::fstat(fileno(file_.get()), &status) != 0) throw read_failure(kUsage);
  if (!S_ISREG(status.st_mode)) file_ = spooled(file_.get());
}

std::string ImportFile::block(size_t number) {
  std::string bytes(kBlockBytes, '\0');
  for (size_t size = 0; size < bytes.size();) {
    const ssize_t count = ::pread(fileno(file_.get()), &bytes[size], bytes.size() - size,
                                  static_cast<off_t>(number * kBlockBytes + size));
    if (count < 0) throw read_failure(kUsage);
    if (count == 0) bytes.resize(size);
    size += static_cast<size_t>(count);
  }
  const size_t hash = std::hash<std::string>()(bytes);
  if (number == hashes_.size()) hashes_.push_back(hash);
  if (hashes_.at(number) != hash) throw ImportFileChanged(name_);
  return bytes;
}

ImportFile::Handle ImportFile::spooled(FILE* stream) const {
  std::string bytes(kBlockBytes, '\0');
  const char* chosen = std::getenv("TMPDIR");
  const std::string folder = chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
  const auto write_failure = [&] {
    const std::string why = std::strerror(errno);
    return Failure(kFailed,
                   "cannot copy " + name_ + " to a temporary file in " + folder + ": " + why +
                       ". Set TMPDIR to a directory with enough space, or import a regular file");
  };
  std::string path = folder + "/raftcs-import-XXXXXX";
  int descriptor = ::mkstemp(path.data());
  if (descriptor >= 0)
    ::unlink(path.c_str());
  else  // A container may have no writable directory.
    descriptor = ::memfd_create("raftcs-import", 0);
  Handle copy(descriptor < 0 ? nullptr : ::fdopen(descriptor, "w+b"), std::fclose);
  if (!copy) throw write_failure();
  while (const size_t size = std::fread(bytes.data(), 1, bytes.size(), stream))
    if (std::fwrite(bytes.data(), 1, size, copy.get()) != size) throw write_failure();
  if (std::ferror(stream) != 0) throw read_failure(stream == stdin ? kFailed : kUsage);
  if (std::fflush(copy.get()) != 0) throw write_failure();
  return copy;
}

Failure ImportFile::read_failure(int exit_code) const {
  const std::string why = std::strerror(errno);
  return {exit_code, "cannot read " + name_ + ": " + why};
}

}  // namespace tools
