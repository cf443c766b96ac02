// text_file.hpp: the small text files of a data directory, and their checksum.
//
// A file ends with a label, the CRC of the text in ten decimal digits, and a line feed. The caller
// chooses a label that earlier releases ignore in that file. Files of those releases have no
// checksum, and are read as they are.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr std::string_view kChecksumLabel = " crc32c ";

struct TextFile {
  enum class State : uint8_t { missing, corrupt, unchecked, intact };
  State state = State::missing;
  std::string text{};  // without the checksum; empty if the file is missing or corrupt
};

Result<TextFile> read_text_file(sys::FileSystem& fs, const std::string& path,
                                std::string_view label = kChecksumLabel);
// Atomic. The caller syncs the directory. An empty text gives an empty file.
Status write_text_file(sys::FileSystem& fs, const std::string& path, const std::string& text,
                       std::string_view label = kChecksumLabel);

}  // namespace raftcs::storage
