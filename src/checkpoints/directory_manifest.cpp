// directory_manifest.cpp: see directory_manifest.hpp.
#include "checkpoints/directory_manifest.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/crc32c.hpp"

namespace raftcs::files {
namespace {

constexpr std::string_view kManifestMagic = "raftcs manifest\n";
constexpr uint32_t kManifestFormat = 1;
constexpr uint64_t kManifestBytesMax = 1 << 30;
constexpr size_t kListedHolesMax = 100'000;  // further ones are sent as zeros
constexpr uint64_t kHoleBytesMax = kManifestBytesMax / sizeof(uint64_t) * kHashedBlockBytes;

uint64_t blocks_of(uint64_t size) { return (size + kHashedBlockBytes - 1) / kHashedBlockBytes; }

// `directories` has those that are listed before the name.
bool is_path_within(std::string_view name, const std::set<std::string, std::less<>>& directories) {
  const size_t slash = name.rfind('/');
  const std::string_view last = slash == name.npos ? name : name.substr(slash + 1);
  return name.size() <= kDirectoryPathBytesMax && name.find('\0') == name.npos && !last.empty() &&
         last != "." && last != ".." &&
         (slash == name.npos || directories.contains(name.substr(0, slash)));
}

// Appends a checksum, and replaces the file atomically.
Status write_checked(sys::FileSystem& fs, const std::string& path, ByteWriter out) {
  out.u32(crc32c(0, out.data(), out.size()));
  const std::string temporary = path + ".new";
  RCS_ASSIGN(is_left_over, fs.exists(temporary));
  if (is_left_over) RCS_TRY(fs.remove(temporary));
  RCS_ASSIGN(file, fs.open(temporary, sys::OpenMode::create));
  RCS_TRY(file->write_at(0, out.data(), out.size()));
  RCS_TRY(file->sync_data());
  return fs.rename(temporary, path);
}

Result<Bytes> read_checked(sys::FileSystem& fs, const std::string& path) {
  const Status corrupt{RAFTCS_ERR_CORRUPT, path + " is corrupt"};
  RCS_ASSIGN(is_there, fs.exists(path));
  if (!is_there) return Status(RAFTCS_ERR_NOT_FOUND, path + " does not exist");
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  RCS_ASSIGN(size, file->size());
  if (size < sizeof(uint32_t) || size > kManifestBytesMax) return corrupt;
  std::vector<uint8_t> bytes(size);
  RCS_ASSIGN(n, file->read_at(0, bytes.data(), bytes.size()));
  const uint32_t checksum = crc32c(0, bytes.data(), bytes.size() - sizeof checksum);
  if (n != size || std::memcmp(&checksum, &bytes[size - sizeof checksum], sizeof checksum) != 0)
    return corrupt;
  bytes.resize(size - sizeof checksum);
  return Bytes::adopt(std::move(bytes));
}

// Without the file, which release 0.9 does not write, the holes count as data.
Status read_holes(sys::FileSystem& fs, const std::string& checkpoint, CopyList* list) {
  const std::string path = checkpoint + "/holes";
  const Result<Bytes> stored = read_checked(fs, path);
  if (!stored) return stored.status().code() == RAFTCS_ERR_NOT_FOUND ? Status() : stored.status();
  ByteReader in(*stored);
  if (in.u64() == list->digest && decode_attributes(in.raw(in.remaining()), list)) return {};
  return {RAFTCS_ERR_CORRUPT, path + " is corrupt"};
}

}  // namespace

uint64_t digest_of_directory(const CopyList& list) {
  ByteWriter out;
  put_directory_list(list, &out);
  return std::max<uint64_t>(hash_block(0, out.data(), out.size()), 1);
}

void put_directory_list(const CopyList& list, ByteWriter* out) {
  out->u32(list.snapshot_version.value());
  out->varint(list.files.size());
  for (const CopyList::File& file : list.files) {
    out->text(file.name);
    out->u8(static_cast<uint8_t>(file.kind));
    out->varint(file.size);
    out->u64(file.hash);
  }
}

Result<CopyList> take_directory_list(uint64_t digest, ByteReader* in) {
  const Status malformed{RAFTCS_ERR_MALFORMED, "malformed list of a checkpoint's files"};
  if (in->remaining() > kDirectoryListBytesMax) return malformed;
  CopyList list;
  list.digest = digest;
  list.snapshot_version = in->u32();
  std::set<std::string, std::less<>> directories;
  uint64_t bytes = 0;
  for (uint64_t left = in->varint(); left > 0 && !in->failed(); --left) {
    CopyList::File file;
    file.name = in->text();
    file.kind = static_cast<FileKind>(in->u8());
    file.size = in->varint();
    file.hash = in->u64();
    if (file.kind > FileKind::directory || file.size > INT64_MAX - bytes ||
        !is_path_within(file.name, directories) ||
        (!list.files.empty() && file.name <= list.files.back().name) ||
        (file.kind == FileKind::directory && file.size != 0))
      return malformed;
    if (file.kind == FileKind::directory) directories.insert(file.name);
    bytes += file.size;
    list.files.push_back(std::move(file));
  }
  if (!in->at_end() || digest_of_directory(list) != digest) return malformed;
  return list;
}

// An entry is omitted if it has no holes, and the mode of the entry before it.
Bytes encode_attributes(const CopyList& list) {
  ByteWriter out;
  size_t holes_left = kListedHolesMax, previous = 0;
  for (size_t i = 0; i < list.files.size(); ++i) {
    const CopyList::File& file = list.files[i];
    const size_t holes = std::min(file.holes.size(), holes_left);
    if (holes == 0 && file.mode == (i == 0 ? 0 : list.files[i - 1].mode)) continue;
    out.varint(i - std::exchange(previous, i + 1));
    out.varint(file.mode);
    out.varint(holes);
    holes_left -= holes;
    for (uint64_t at = 0; const Hole& hole : std::span(file.holes).first(holes)) {
      out.varint((hole.begin - std::exchange(at, hole.end)) / kHashedBlockBytes);
      out.varint((hole.end - hole.begin) / kHashedBlockBytes);
    }
  }
  return out.take_bytes();
}

bool decode_attributes(const Bytes& bytes, CopyList* list) {
  ByteReader in(bytes);
  uint64_t mode = 0, hole_bytes = 0;
  auto file = list->files.begin();
  for (; in.remaining() > 0 && !in.failed(); ++file) {
    uint64_t omitted = in.varint();
    if (omitted >= static_cast<uint64_t>(list->files.end() - file)) return false;
    for (; omitted > 0; --omitted) (file++)->mode = static_cast<uint16_t>(mode);
    if (mode = in.varint(); mode > 0777) return false;
    file->mode = static_cast<uint16_t>(mode);
    for (uint64_t left = in.varint(), at = 0; left > 0; --left) {
      const uint64_t gap = in.varint(), count = in.varint();
      const uint64_t room = file->size / kHashedBlockBytes - at;
      if (count == 0 || (gap == 0 && at > 0) || gap > room || count > room - gap) return false;
      at += gap + count;
      file->holes.push_back({(at - count) * kHashedBlockBytes, at * kHashedBlockBytes});
      hole_bytes += count * kHashedBlockBytes;
    }
  }
  for (; file != list->files.end(); ++file) file->mode = static_cast<uint16_t>(mode);
  return in.at_end() && hole_bytes <= kHoleBytesMax;
}

uint64_t Manifest::copied_bytes() const {
  uint64_t bytes = 0;
  for (const CopyList::File& file : list.files)
    bytes += file.kind == FileKind::copied ? file.data_bytes() : 0;
  return bytes;
}

Status write_manifest(sys::FileSystem& fs, const std::string& checkpoint,
                      const Manifest& manifest) {
  if (std::ranges::any_of(manifest.list.files, [](auto& file) { return !file.holes.empty(); })) {
    ByteWriter holes;
    holes.u64(manifest.list.digest);
    const Bytes attributes = encode_attributes(manifest.list);
    holes.raw(attributes.data(), attributes.size());
    RCS_TRY(write_checked(fs, checkpoint + "/holes", std::move(holes)));
  } else {  // a repair must not leave a corrupt one
    RCS_ASSIGN(has_holes, fs.exists(checkpoint + "/holes"));
    if (has_holes) RCS_TRY(fs.remove(checkpoint + "/holes"));
  }
  ByteWriter out;
  out.raw(kManifestMagic.data(), kManifestMagic.size());
  out.u32(kManifestFormat);
  out.blob(encode(manifest.list.in_format(ListFormat::plain)));
  for (const Manifest::Local& local : manifest.local) {
    out.u64(static_cast<uint64_t>(local.modified_ns));
    out.raw(local.blocks.data(), local.blocks.size() * sizeof(uint64_t));
  }
  RCS_TRY(write_checked(fs, checkpoint + "/manifest", std::move(out)));
  return fs.sync_directory(checkpoint);
}

Result<Manifest> read_manifest(sys::FileSystem& fs, const std::string& checkpoint,
                               uint64_t digest) {
  const std::string path = checkpoint + "/manifest";
  const Status corrupt{RAFTCS_ERR_CORRUPT, path + " is corrupt"};
  RCS_ASSIGN(stored, read_checked(fs, path));
  ByteReader in(std::move(stored));
  if (in.raw(kManifestMagic.size()).view() != kManifestMagic) return corrupt;
  if (const uint32_t format = in.u32(); format != kManifestFormat)
    return Status(RAFTCS_ERR_VERSION_MISMATCH,
                  path + " has format " + std::to_string(format) + "; run a later release");
  Result<CopyList> list = decode_list(in.blob());
  if (!list || list->kind() != CheckpointKind::directory || list->digest != digest) return corrupt;
  RCS_TRY(read_holes(fs, checkpoint, &*list));
  Manifest manifest{std::move(*list), {}};
  for (const CopyList::File& each : manifest.list.files) {
    Manifest::Local& local = manifest.local.emplace_back();
    local.modified_ns = static_cast<int64_t>(in.u64());
    if (blocks_of(each.size) > in.remaining() / sizeof(uint64_t)) return corrupt;
    local.blocks.resize(blocks_of(each.size));
    for (uint64_t& hash : local.blocks) hash = in.u64();
  }
  return in.at_end() ? Result<Manifest>(std::move(manifest)) : corrupt;
}

}  // namespace raftcs::files
