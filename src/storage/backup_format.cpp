// backup_format.cpp: see backup_format.hpp.
#include "storage/backup_format.hpp"

#include <cstring>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"
#include "raft/membership.hpp"

namespace raftcs::storage {
namespace {

constexpr char kBackupMagic[] = "raftcs back";  // 11 characters and the zero
constexpr uint32_t kBackupFormat = 1, kBackupFormatWithFiles = 2, kBackupFormatWithLibraries = 3;
constexpr uint32_t kBackupFormatSecured = 4;  // has the fields of format 3
constexpr uint32_t kBackupDescriptionBytesMax = 8 << 20;
constexpr size_t kBackupFixedBytes = sizeof kBackupMagic + 4 + 4;

Status corrupt_backup(const std::string& path, uint64_t offset, const std::string& what) {
  return {RAFTCS_ERR_CORRUPT, path + " at byte " + std::to_string(offset) + ": " + what};
}

}  // namespace

// Uses the lowest format that can hold the contents, for earlier releases.
Bytes encode_backup_head(const BackupOrigin& origin, const raft::SnapshotMeta& meta,
                         const BackedUpFiles& files) {
  ByteWriter description;
  description.raw(origin.cluster.bytes.data(), origin.cluster.bytes.size());
  description.u64(static_cast<uint64_t>(origin.wall_ms));
  raft::encode_snapshot_meta(meta, &description);
  uint32_t format = files.list.empty() ? kBackupFormat : kBackupFormatWithFiles;
  if (!files.libraries.empty()) format = kBackupFormatWithLibraries;
  if (origin.is_secured) format = kBackupFormatSecured;
  if (format >= kBackupFormatWithFiles) {
    description.blob(files.list);
    description.varint(files.bytes);
  }
  for (const BackedUpLibrary& library : files.libraries) {
    description.varint(library.service);
    description.u32(library.apply_version);
    description.text(library.plugin_version);
  }
  ByteWriter out(kBackupFixedBytes + description.size() + 4);
  out.raw(kBackupMagic, sizeof kBackupMagic);
  out.u32(format);
  out.u32(static_cast<uint32_t>(description.size()));
  out.raw(description.data(), description.size());
  out.u32(crc32c(0, out.data(), out.size()));
  return out.take_bytes();
}

Uuid cluster_of_backup_head(const Bytes& head) {
  Uuid cluster;
  if (head.size() >= kBackupFixedBytes + cluster.bytes.size())
    std::memcpy(cluster.bytes.data(), head.data() + kBackupFixedBytes, cluster.bytes.size());
  return cluster;
}

Result<BackupFile> open_backup(sys::FileSystem& fs, const std::string& path) {
  BackupFile out;
  SnapshotFile& snapshot = out.snapshot;
  snapshot.path = path;
  RCS_ASSIGN(there, fs.exists(path));
  if (!there) return {RAFTCS_ERR_NOT_FOUND, "there is no file " + path};
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  snapshot.file = std::move(file);
  uint8_t fixed[kBackupFixedBytes] = {};
  RCS_ASSIGN(got, snapshot.file->read_at(0, fixed, sizeof fixed));
  uint32_t format = 0, description_bytes = 0;
  std::memcpy(&format, fixed + sizeof kBackupMagic, 4);
  std::memcpy(&description_bytes, fixed + sizeof kBackupMagic + 4, 4);
  if (got != sizeof fixed || std::memcmp(fixed, kBackupMagic, sizeof kBackupMagic) != 0)
    return corrupt_backup(path, 0, "not a backup, or its header is corrupt");
  if (description_bytes > kBackupDescriptionBytesMax)
    return corrupt_backup(path, sizeof kBackupMagic + 4, "the header of the backup is corrupt");
  std::vector<uint8_t> head(kBackupFixedBytes + description_bytes + 4);
  RCS_ASSIGN(head_got, snapshot.file->read_at(0, head.data(), head.size()));
  if (head_got != head.size()) return corrupt_backup(path, head_got, "the file ends in its header");
  uint32_t checksum = 0;
  std::memcpy(&checksum, head.data() + head.size() - 4, 4);
  if (crc32c(0, head.data(), head.size() - 4) != checksum)
    return corrupt_backup(path, 0, "the header of the backup is corrupt");
  if (format < kBackupFormat || format > kBackupFormatSecured)
    return {RAFTCS_ERR_VERSION_MISMATCH, path + " is a backup of format " + std::to_string(format) +
                                             ", and this version reads formats up to " +
                                             std::to_string(kBackupFormatSecured) +
                                             ": use a newer release"};
  snapshot.body_offset = head.size();
  ByteReader in(Bytes::copy(head.data() + kBackupFixedBytes, description_bytes));
  const Bytes cluster = in.raw(out.origin.cluster.bytes.size());
  out.origin.wall_ms = static_cast<int64_t>(in.u64());
  out.origin.is_secured = format == kBackupFormatSecured;
  bool fits = raft::decode_snapshot_meta(&in, &snapshot.meta);
  if (fits && format >= kBackupFormatWithFiles) {
    out.files.list = in.blob();
    out.files.bytes = in.varint();
  }
  while (fits && format >= kBackupFormatWithLibraries && !in.failed() && !in.at_end()) {
    BackedUpLibrary& library = out.files.libraries.emplace_back();
    library.service = in.varint();
    library.apply_version = in.u32();
    library.plugin_version = in.text();
  }
  fits = fits && in.at_end() && out.files.bytes <= UINT64_MAX - snapshot.meta.size;
  if (!fits) return corrupt_backup(path, kBackupFixedBytes, "the backup's metadata is malformed");
  std::memcpy(out.origin.cluster.bytes.data(), cluster.data(), cluster.size());
  RCS_ASSIGN(size, snapshot.file->size());
  const uint64_t body_bytes = size - snapshot.body_offset;
  const uint64_t all = snapshot.meta.size + out.files.bytes;
  if (body_bytes < all)
    return corrupt_backup(
        path, size,
        "the file ends here, and " + std::to_string(all - body_bytes) + " bytes are missing");
  if (body_bytes > all)
    return corrupt_backup(path, snapshot.body_offset + all, "the backup has trailing data");
  return out;
}

Status read_backed_up_files(BackupFile& backup, uint64_t offset, void* out, size_t size) {
  return read_snapshot_body(backup.snapshot, backup.snapshot.meta.size + offset, out, size);
}

}  // namespace raftcs::storage
