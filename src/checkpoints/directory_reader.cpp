// directory_reader.cpp: see directory_reader.hpp.
#include "checkpoints/directory_reader.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace raftcs::files {

namespace {

constexpr size_t kPiecesPerMessageMax = 1'024;
// Release 0.9 made equal files links of one inode, of which ext4 allows 65,000.
constexpr uint64_t kLinksMax = 1'000;

}  // namespace

Bytes encode(const Piece& piece) { return encode(std::span(&piece, 1)); }

Bytes encode(std::span<const Piece> pieces) {
  ByteWriter out(4 * sizeof(uint64_t) + pieces.front().data.size());
  for (const Piece& piece : pieces) {
    out.varint(piece.file);
    out.varint(piece.offset);
    out.varint(piece.size);
    out.blob(piece.data);
  }
  return out.take_bytes();
}

Result<std::vector<Piece>> decode_pieces(const Bytes& bytes) {
  ByteReader in(bytes);
  std::vector<Piece> pieces;
  for (uint64_t room_bytes = kHashedBlockBytes; pieces.empty() || !in.at_end();) {
    Piece& piece = pieces.emplace_back();
    piece.file = static_cast<uint32_t>(std::min<uint64_t>(in.varint(), UINT32_MAX));
    piece.offset = in.varint();
    piece.size = in.varint();
    piece.data = in.blob();
    if (in.failed() || piece.size > room_bytes || pieces.size() > kPiecesPerMessageMax)
      return Status(RAFTCS_ERR_MALFORMED, "malformed piece of a checkpoint");
    room_bytes -= piece.size;
  }
  return pieces;
}

Result<std::unique_ptr<DirectoryReader>> DirectoryReader::open(sys::FileSystem& fs,
                                                               const DirectoryRoot& root,
                                                               const CheckpointId& id) {
  RCS_ASSIGN(manifest, read_manifest(fs, root.checkpoint(id), id.manifest));
  std::unique_ptr<DirectoryReader> reader(
      new DirectoryReader(fs, root.checkpoint(id), std::move(manifest)));
  for (uint32_t file = 0; CopyList::File& entry : reader->manifest_.list.files) {
    const Result<sys::FileInfo> info = reader->examine(file++);
    if (entry.kind != FileKind::directory) RCS_TRY(info.status());  // fill() creates the others
    entry.mode = info ? usable_mode(info->mode, entry.kind) : 0;
  }
  return reader;
}

std::string DirectoryReader::path_of(uint32_t file) const {
  return files_in(path_) + "/" + list().files[file].name;
}

Status DirectoryReader::changed(uint32_t file, const std::string& how) const {
  const bool is_linked = list().files[file].kind == FileKind::linked;
  return {RAFTCS_ERR_CORRUPT,
          path_of(file) + " " + how +
              (is_linked ? ": the disk is faulty, or the engine has changed a file that it had "
                           "linked into a checkpoint"
                         : ": the disk may be faulty")};
}

// A checkpoint is renamed before it is deleted, so a missing file with a manifest is damage.
Result<sys::FileInfo> DirectoryReader::examine(uint32_t file) const {
  Result<sys::FileInfo> info = fs_.info(path_of(file));
  if (info.status().code() == RAFTCS_ERR_NOT_FOUND) {
    RCS_ASSIGN(is_there, fs_.exists(path_));
    if (!is_there) return Status(RAFTCS_ERR_NOT_FOUND, path_ + " has been deleted");
    return Status(RAFTCS_ERR_CORRUPT, path_of(file) + " is missing");
  }
  const uint64_t size = list().files[file].size;
  if (info && list().files[file].kind != FileKind::directory &&
      (info->kind != sys::FileInfo::Kind::file || info->size != size))
    return changed(
        file, "has " + std::to_string(info->size) + " bytes instead of " + std::to_string(size));
  return info;
}

void DirectoryReader::find(ScrubCursor* cursor) const {
  const auto found =
      std::ranges::lower_bound(list().files, cursor->name, {}, &CopyList::File::name);
  cursor->file = static_cast<uint32_t>(found - list().files.begin());
  if (found == list().files.end() || found->name != cursor->name) cursor->offset = 0;
}

Status DirectoryReader::open_file(uint32_t file) {
  if (open_ != nullptr && open_file_ == file) return Status::ok();
  open_.reset();
  block_number_.reset();
  auto opened = fs_.open(path_of(file), sys::OpenMode::read);
  if (!opened) RCS_TRY(examine(file).status());
  RCS_TRY(opened.status());
  open_ = std::move(*opened);
  open_file_ = file;
  return Status::ok();
}

// What the file system has stored within a hole is read, because it may be other than zeros.
Result<uint64_t> DirectoryReader::skip_hole(uint32_t file, uint64_t offset) {
  const Hole hole = list().files[file].hole_from(offset);
  if (offset < hole.begin || offset >= hole.end) return offset;
  RCS_TRY(open_file(file));
  return std::min(hole.end, open_->next_data(offset) / kHashedBlockBytes * kHashedBlockBytes);
}

Status DirectoryReader::load(uint32_t file, uint64_t block) {
  RCS_TRY(open_file(file));
  if (block_number_ == block) return Status::ok();
  block_number_.reset();
  const uint64_t offset = block * kHashedBlockBytes;
  block_.resize(std::min<uint64_t>(kHashedBlockBytes, list().files[file].size - offset));
  RCS_ASSIGN(n, open_->read_at(offset, block_.data(), block_.size()));
  if (n != block_.size() ||
      hash_block(block, block_.data(), n) != manifest_.local[file].blocks[block])
    return changed(file, "is corrupt between bytes " + std::to_string(offset) + " and " +
                             std::to_string(offset + block_.size()));
  block_number_ = block;
  return Status::ok();
}

Result<size_t> DirectoryReader::read(uint32_t file, uint64_t offset, void* out, size_t size) {
  const uint64_t file_size = list().files.at(file).size;
  size = std::min<uint64_t>(size, file_size - std::min(offset, file_size));
  for (size_t done = 0; done < size;) {
    RCS_TRY(load(file, (offset + done) / kHashedBlockBytes));
    const size_t at = (offset + done) % kHashedBlockBytes;
    const size_t n = std::min(size - done, block_.size() - at);
    std::memcpy(static_cast<uint8_t*>(out) + done, block_.data() + at, n);
    done += n;
  }
  return size;
}

// The receiver chooses the size of a piece.
auto DirectoryReader::answer(const Bytes& request, uint64_t /*bytes_max*/) -> Result<Answer> {
  RCS_ASSIGN(pieces, decode_pieces(request));
  for (Piece& piece : pieces) {
    if (piece.file >= list().files.size() || piece.offset > list().files[piece.file].size ||
        piece.size > list().files[piece.file].size - piece.offset)
      return Status(RAFTCS_ERR_MALFORMED, "the requested piece is not in the checkpoint");
    std::vector<uint8_t> data(piece.size);
    RCS_TRY(read(piece.file, piece.offset, data.data(), data.size()).status());
    piece.data = Bytes::adopt(std::move(data));
  }
  const Piece& last = pieces.back();
  return Answer{encode(pieces), layout_.position_of(last.file, last.offset + last.size)};
}

Status DirectoryReader::read_whole(uint32_t file, sys::File* copy, const Progress& progress) {
  const uint64_t size = list().files[file].size;
  for (uint64_t at = 0; at < size; at += kHashedBlockBytes) {
    RCS_TRY(progress());
    RCS_ASSIGN(data_at, skip_hole(file, at));
    if (at = data_at; at == size) return copy == nullptr ? Status::ok() : copy->truncate(size);
    RCS_TRY(load(file, at / kHashedBlockBytes));
    if (copy != nullptr) RCS_TRY(write_sparse(*copy, size, at, block_.data(), block_.size()));
  }
  return Status::ok();
}

Status DirectoryReader::check_modified(const Progress& progress) {
  for (uint32_t file = 0; file < list().files.size(); ++file) {
    if (list().files[file].kind != FileKind::linked) continue;
    RCS_ASSIGN(info, examine(file));
    if (info.modified_ns == manifest_.local[file].modified_ns) continue;
    RCS_TRY(read_whole(file, nullptr, progress));
    manifest_.local[file].modified_ns = info.modified_ns;
  }
  return Status::ok();
}

// Nothing is synced, because the next start fills another directory.
Status DirectoryReader::fill(const std::string& to, bool may_link, const Progress& progress) {
  if (may_link) RCS_TRY(check_modified(progress));
  for (uint32_t file = 0; file < list().files.size(); ++file) {
    const CopyList::File& entry = list().files[file];
    const std::string target = to + "/" + entry.name;
    RCS_TRY(progress());
    if (entry.kind == FileKind::linked && may_link) {
      RCS_ASSIGN(info, examine(file));
      if (info.links < kLinksMax) {
        RCS_TRY(fs_.link(path_of(file), target));
        continue;
      }
    }
    if (entry.kind == FileKind::directory) {
      RCS_TRY(fs_.create_directory(target));
    } else {
      RCS_ASSIGN(copy, fs_.open(target, sys::OpenMode::create));
      RCS_TRY(read_whole(file, copy.get(), progress));
    }
    if (entry.mode != 0) RCS_TRY(fs_.set_mode(target, entry.mode));
  }
  return Status::ok();
}

}  // namespace raftcs::files
