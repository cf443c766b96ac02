// directory_manifest.cpp: see directory_manifest.hpp.
#include "checkpoints/directory/directory_manifest.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/crc32c.hpp"

namespace raftcs::files {
namespace {

constexpr std::string_view kManifestMagic = "raftcs manifest\n";
constexpr uint32_t kManifestFormat = 1;
constexpr uint64_t kManifestBytesMax = 1 << 30;

uint64_t blocks_of(uint64_t size) { return (size + kHashedBlockBytes - 1) / kHashedBlockBytes; }

// `directories` has those that are listed before the name.
bool is_path_within(std::string_view name, const std::set<std::string, std::less<>>& directories) {
  const size_t slash = name.rfind('/');
  const std::string_view last = slash == name.npos ? name : name.substr(slash + 1);
  return name.size() <= kDirectoryPathBytesMax && name.find('\0') == name.npos && !last.empty() &&
         last != "." && last != ".." &&
         (slash == name.npos || directories.contains(name.substr(0, slash)));
}

}  // namespace

// The checksum finds every short error, which the hash alone does not promise.
uint64_t hash_block(uint64_t number, const void* data, size_t size) {
  return hash_bytes(data, size, number) ^ crc32c(0, data, size);
}

uint64_t hash_file(const std::vector<uint64_t>& blocks, uint64_t size) {
  return hash_bytes(blocks.data(), blocks.size() * sizeof(uint64_t), size);
}

uint64_t digest_of_directory(const CopyList& list) {
  ByteWriter out;
  put_directory_list(list, &out);
  return std::max<uint64_t>(hash_block(0, out.data(), out.size()), 1);
}

void BlockHasher::add(const uint8_t* data, size_t size) {
  while (size > 0) {
    const size_t n = std::min(size, kHashedBlockBytes - rest_.size());
    if (n == kHashedBlockBytes) {
      blocks_.push_back(hash_block(blocks_.size(), data, n));
    } else {
      rest_.insert(rest_.end(), data, data + n);
      if (rest_.size() == kHashedBlockBytes) {
        blocks_.push_back(hash_block(blocks_.size(), rest_.data(), rest_.size()));
        rest_.clear();
      }
    }
    data += n;
    size -= n;
  }
}

std::vector<uint64_t> BlockHasher::finish() {
  if (!rest_.empty()) blocks_.push_back(hash_block(blocks_.size(), rest_.data(), rest_.size()));
  rest_.clear();
  return std::exchange(blocks_, {});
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

uint64_t Manifest::copied_bytes() const {
  uint64_t bytes = 0;
  for (const CopyList::File& file : list.files)
    bytes += file.kind == FileKind::copied ? file.size : 0;
  return bytes;
}

Status write_manifest(sys::FileSystem& fs, const std::string& checkpoint,
                      const Manifest& manifest) {
  ByteWriter out;
  out.raw(kManifestMagic.data(), kManifestMagic.size());
  out.u32(kManifestFormat);
  out.blob(encode(manifest.list));
  for (const Manifest::Local& local : manifest.local) {
    out.u64(static_cast<uint64_t>(local.modified_ns));
    out.raw(local.blocks.data(), local.blocks.size() * sizeof(uint64_t));
  }
  out.u32(crc32c(0, out.data(), out.size()));
  const std::string path = checkpoint + "/manifest", temporary = path + ".new";
  RCS_ASSIGN(is_left_over, fs.exists(temporary));
  if (is_left_over) RCS_TRY(fs.remove(temporary));
  RCS_ASSIGN(file, fs.open(temporary, sys::OpenMode::create));
  RCS_TRY(file->write_at(0, out.data(), out.size()));
  RCS_TRY(file->sync_data());
  RCS_TRY(fs.rename(temporary, path));
  return fs.sync_directory(checkpoint);
}

Result<Manifest> read_manifest(sys::FileSystem& fs, const std::string& checkpoint,
                               uint64_t digest) {
  const std::string path = checkpoint + "/manifest";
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
  ByteReader in(Bytes::adopt(std::move(bytes)));
  if (in.raw(kManifestMagic.size()).view() != kManifestMagic) return corrupt;
  if (const uint32_t format = in.u32(); format != kManifestFormat)
    return Status(RAFTCS_ERR_VERSION_MISMATCH,
                  path + " has format " + std::to_string(format) + "; run a later release");
  Result<CopyList> list = decode_list(in.blob());
  if (!list || !list->is_directory() || list->digest != digest) return corrupt;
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
