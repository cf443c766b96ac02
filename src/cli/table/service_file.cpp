// service_file.cpp: see service_file.hpp.
#include "cli/table/service_file.hpp"

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>

#include "raftcs_harness.h"
#include "tools/common/api.hpp"

namespace tools {
namespace {

constexpr std::string_view kServiceFileMagic = "raftcs service export 1\n";
constexpr size_t kServiceBlockHeadBytes = 4, kServiceBlockBytesMax = 32 << 20;

std::string chained_checksum(std::string previous, std::string_view block) {
  previous.append(block);
  std::array<char, RAFTCS_DEPLOYMENT_DIGEST_SIZE> sha256{};
  if (raftcs_deployment_digest(previous.data(), previous.size(), sha256.data()) != RAFTCS_OK)
    throw Failure(kFailed, "there is not enough memory to compute a checksum");
  return sha256.data();
}

}  // namespace

std::string ServiceFileEncoder::encode(std::string_view block) {
  std::string bytes(checksum_.empty() ? kServiceFileMagic : "");
  for (size_t i = kServiceBlockHeadBytes; i-- > 0;)
    bytes += static_cast<char>(block.size() >> 8 * i);
  checksum_ = chained_checksum(checksum_, block);
  return bytes.append(block).append(checksum_);
}

ServiceFileReader::ServiceFileReader(const std::string& path)
    : label_(path.empty() ? "the input" : path),
      file_(path.empty() ? stdin : std::fopen(path.c_str(), "rbe"), std::fclose) {
  if (file_ == nullptr)
    throw Failure(kUsage, "cannot read " + label_ + ": " + std::strerror(errno));
  if (read(kServiceFileMagic.size()) != kServiceFileMagic)
    throw Failure(kUsage, label_ +
                              " is not a file of this release's 'raftcs service export'. Unpack it "
                              "if it is compressed; for rows, use 'raftcs table import'");
}

std::string ServiceFileReader::read(size_t bytes) {
  std::string data(bytes, '\0');
  data.resize(std::fread(data.data(), 1, bytes, file_.get()));
  if (std::ferror(file_.get()) != 0)
    throw Failure(kUsage, "cannot read " + label_ + ": " + std::strerror(errno));
  return data;
}

std::string ServiceFileReader::next() {
  size_t bytes = 0;
  for (const char byte : read(kServiceBlockHeadBytes))
    bytes = bytes << 8 | static_cast<uint8_t>(byte);
  std::string block = read(std::min(bytes, kServiceBlockBytesMax));
  checksum_ = chained_checksum(checksum_, block);
  if (read(checksum_.size()) != checksum_ || (block.empty() && !read(1).empty()))
    throw Failure(kUsage, label_ + " is incomplete or corrupt; copy it again as a binary file");
  return block;
}

}  // namespace tools
