// archive_format.cpp: see archive_format.hpp.
#include "storage/archive_format.hpp"

#include <algorithm>
#include <cstring>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"

namespace raftcs::storage {
namespace {

constexpr char kArchiveMagic[] = "raftcs arch";  // 11 characters and the zero
constexpr uint32_t kArchiveFormat = 1;
constexpr size_t kArchiveHeadBytes = sizeof kArchiveMagic + 4 + 16 + 4;

// Precedes each part. Its own checksum distinguishes a truncated part from a corrupt length.
struct PartHeader {
  uint32_t bytes = 0;
  uint32_t checksum = 0;  // of the part's payload
  uint32_t header_checksum = 0;
};
static_assert(sizeof(PartHeader) == 12);

uint32_t header_checksum(const PartHeader& header) {
  return crc32c(0, &header, offsetof(PartHeader, header_checksum));
}

}  // namespace

Bytes encode_archive_head(const Uuid& cluster) {
  ByteWriter out(kArchiveHeadBytes);
  out.raw(kArchiveMagic, sizeof kArchiveMagic);
  out.u32(kArchiveFormat);
  out.raw(cluster.bytes.data(), cluster.bytes.size());
  out.u32(crc32c(0, out.data(), out.size()));
  return out.take_bytes();
}

Bytes encode_archive_part(const ArchivePart& part) {
  size_t bytes = 8;
  for (const raft::Entry& e : part.entries) bytes += 29 + e.payload.size();
  ByteWriter out(sizeof(PartHeader) + bytes);
  PartHeader header;
  out.raw(&header, sizeof header);
  out.u64(static_cast<uint64_t>(part.wall_ms));
  for (const raft::Entry& e : part.entries) {
    out.u64(e.index.value);
    out.u64(e.term.value);
    out.u64(static_cast<uint64_t>(e.time.ns));
    out.u8(static_cast<uint8_t>(e.type));
    out.u32(static_cast<uint32_t>(e.payload.size()));
    out.raw(e.payload.data(), e.payload.size());
  }
  header.bytes = static_cast<uint32_t>(out.size() - sizeof header);
  header.checksum = crc32c(0, out.data() + sizeof header, header.bytes);
  out.overwrite_u32(0, header.bytes);
  out.overwrite_u32(4, header.checksum);
  out.overwrite_u32(8, header_checksum(header));
  return out.take_bytes();
}

Status ArchiveFile::damaged(const std::string& what) const {
  return {RAFTCS_ERR_CORRUPT, path_ + " at byte " + std::to_string(at_) + ": " + what};
}

bool ArchiveFile::is_one(sys::FileSystem& fs, const std::string& path) {
  const auto file = fs.open(path, sys::OpenMode::read);
  char magic[sizeof kArchiveMagic] = {};
  return file && (*file)->read_at(0, magic, sizeof magic).is_ok() &&
         std::memcmp(magic, kArchiveMagic, sizeof magic) == 0;
}

Result<ArchiveFile> ArchiveFile::open(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  RCS_ASSIGN(size, file->size());
  uint8_t head[kArchiveHeadBytes] = {};
  RCS_ASSIGN(got, file->read_at(0, head, sizeof head));
  ArchiveFile out(path, std::move(file), size);
  uint32_t checksum = 0, format = 0;
  std::memcpy(&checksum, head + sizeof head - 4, 4);
  std::memcpy(&format, head + sizeof kArchiveMagic, 4);
  if (got != sizeof head || std::memcmp(head, kArchiveMagic, sizeof kArchiveMagic) != 0 ||
      crc32c(0, head, sizeof head - 4) != checksum)
    return out.damaged("not a log archive, or its header is corrupt");
  if (format != kArchiveFormat)
    return {RAFTCS_ERR_VERSION_MISMATCH,
            path + " is of format " + std::to_string(format) + ", and this version reads format " +
                std::to_string(kArchiveFormat) + ": use a newer release"};
  std::memcpy(out.cluster_.bytes.data(), head + sizeof kArchiveMagic + 4, 16);
  out.at_ = sizeof head;
  return out;
}

// A power failure may leave zeros in place of a part that was being written.
Result<bool> ArchiveFile::is_zero_from(uint64_t offset) {
  std::vector<uint8_t> buffer(64 << 10);
  for (uint64_t at = offset; at < size_;) {
    RCS_ASSIGN(got, file_->read_at(at, buffer.data(), buffer.size()));
    if (got == 0) break;
    const auto end = buffer.begin() + static_cast<std::ptrdiff_t>(got);
    if (std::any_of(buffer.begin(), end, [](uint8_t byte) { return byte != 0; })) return false;
    at += got;
  }
  return true;
}

Result<std::optional<ArchivePart>> ArchiveFile::next() {
  const std::optional<ArchivePart> end;
  if (at_ == size_) return end;
  PartHeader header;
  RCS_ASSIGN(got, file_->read_at(at_, &header, sizeof header));
  is_cut_ = got < sizeof header;
  if (is_cut_) return end;
  if (header_checksum(header) != header.header_checksum || header.bytes == 0) {
    RCS_ASSIGN(zero, is_zero_from(at_));
    if (!zero) return damaged("the archived log is corrupt");
    is_cut_ = true;
    return end;
  }
  const uint64_t behind = at_ + sizeof header + header.bytes;
  is_cut_ = behind > size_;
  if (is_cut_) return end;
  std::vector<uint8_t> bytes(header.bytes);
  RCS_ASSIGN(read, file_->read_at(at_ + sizeof header, bytes.data(), bytes.size()));
  if (read != bytes.size() || crc32c(0, bytes.data(), bytes.size()) != header.checksum) {
    is_cut_ = behind == size_;
    if (is_cut_) return end;
    return damaged("the archived log is corrupt");
  }
  RCS_ASSIGN(part, decode(Bytes::adopt(std::move(bytes))));
  at_ = behind;
  return std::optional<ArchivePart>(std::move(part));
}

Result<ArchivePart> ArchiveFile::decode(Bytes payload) {
  ByteReader in(std::move(payload));
  ArchivePart part;
  part.wall_ms = static_cast<int64_t>(in.u64());
  while (!in.failed() && in.remaining() > 0) {
    raft::Entry entry;
    entry.index = Index(in.u64());
    entry.term = Term(in.u64());
    entry.time = LogTime{static_cast<int64_t>(in.u64())};
    entry.type = static_cast<raft::EntryType>(in.u8());
    entry.payload = in.raw(in.u32());
    if (entry.type < raft::EntryType::noop || entry.type > raft::EntryType::ops)
      return damaged("an entry is of a kind that this version does not know");
    if ((last_ && entry.index != last_.next()) || entry.term < last_term_)
      return damaged("entry " + to_string(entry.index) + " follows entry " + to_string(last_));
    last_ = entry.index;
    last_term_ = entry.term;
    part.entries.push_back(std::move(entry));
  }
  if (in.failed() || part.entries.empty()) return damaged("a block is malformed");
  return part;
}

}  // namespace raftcs::storage
