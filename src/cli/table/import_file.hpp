// import_file.hpp: a file that is read several times, and must have the same bytes each time.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "tools/common/api.hpp"

namespace tools {

struct ImportFileChanged : Failure {
  explicit ImportFileChanged(const std::string& name)
      : Failure(kFailed, name + " has changed during the import") {}
};

class ImportFile {
 public:
  static constexpr size_t kBlockBytes = 256 << 10;

  // An empty path is standard input. That and other streams are copied to an unlinked file.
  explicit ImportFile(const std::string& path);

  // The first reading must be in order. A block after the last is empty. Throws ImportFileChanged
  // instead of returning other bytes than the first time.
  std::string block(size_t number);

 private:
  using Handle = std::unique_ptr<FILE, int (*)(FILE*)>;

  Handle spooled(FILE* stream) const;
  Failure read_failure(int exit_code) const;

  const std::string name_;
  Handle file_{nullptr, std::fclose};
  std::vector<size_t> hashes_;  // of each block
};

}  // namespace tools
