// service_file.hpp: the file of `raftcs service export` (docs/internals/storage-format.md).
//
// It is a series of blocks. Each has a checksum that also covers those before it, so a block can be
// used as soon as it is read.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

namespace tools {

class ServiceFileEncoder {
 public:
  // The next bytes of the file. An empty block ends it.
  std::string encode(std::string_view block);

 private:
  std::string checksum_;
};

// Functions throw Failure.
class ServiceFileReader {
 public:
  explicit ServiceFileReader(const std::string& path);  // empty: standard input
  std::string next();                                   // empty at the end

 private:
  std::string read(size_t bytes);

  const std::string label_;
  const std::unique_ptr<FILE, int (*)(FILE*)> file_;
  std::string checksum_;
};

}  // namespace tools
