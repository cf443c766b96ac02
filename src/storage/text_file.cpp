// text_file.cpp: see text_file.hpp.
#include "storage/text_file.hpp"

#include "base/crc32c.hpp"
#include "storage/identity_file.hpp"

namespace raftcs::storage {
namespace {

constexpr uint64_t kTextFileBytesMax = 1 << 20;
constexpr size_t kChecksumDigits = 10;

std::string checksum_line(std::string_view text, std::string_view label) {
  const std::string digits = std::to_string(crc32c(0, text.data(), text.size()));
  return std::string(label) + std::string(kChecksumDigits - digits.size(), '0') + digits + '\n';
}

// One wrong byte is tolerated, so that a corrupt checksum line is not mistaken for a missing one.
bool resembles_checksum_line(std::string_view line, std::string_view label) {
  size_t wrong = line.back() != '\n';
  for (size_t i = 0; i + 1 < line.size(); ++i)
    wrong += i < label.size() ? line[i] != label[i] : line[i] < '0' || line[i] > '9';
  return wrong <= 1;
}

}  // namespace

Result<TextFile> read_text_file(sys::FileSystem& fs, const std::string& path,
                                std::string_view label) {
  using State = TextFile::State;
  RCS_ASSIGN(exists, fs.exists(path));
  if (!exists) return TextFile{};
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  RCS_ASSIGN(size, file->size());
  if (size > kTextFileBytesMax) return TextFile{State::corrupt};
  std::string text(size, '\0');
  const Result<size_t> read = file->read_at(0, text.data(), text.size());
  if (!read && read.status().code() != RAFTCS_ERR_CORRUPT) return read.status();
  if (!read || *read != size) return TextFile{State::corrupt};
  if (text.empty()) return TextFile{State::intact};

  const size_t line_bytes = label.size() + kChecksumDigits + 1;
  const std::string line = size < line_bytes ? "" : text.substr(size - line_bytes);
  if (line.empty() || !resembles_checksum_line(line, label))
    return TextFile{State::unchecked, std::move(text)};
  text.resize(size - line_bytes);
  if (line != checksum_line(text, label)) return TextFile{State::corrupt};
  return TextFile{State::intact, std::move(text)};
}

Status write_text_file(sys::FileSystem& fs, const std::string& path, const std::string& text,
                       std::string_view label) {
  return replace_file(fs, path, Bytes::copy(text.empty() ? "" : text + checksum_line(text, label)));
}

}  // namespace raftcs::storage
