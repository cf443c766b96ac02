// directory_reader.cpp: see directory_reader.hpp.
#include "checkpoints/directory/directory_reader.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace raftcs::files {

Bytes encode(const Piece& piece) {
  ByteWriter out(4 * sizeof(uint64_t) + piece.data.size());
  out.varint(piece.file);
  out.varint(piece.offset);
  out.varint(piece.size);
  out.blob(piece.data);
  return out.take_bytes();
}

Result<Piece> decode_piece(const Bytes& bytes) {
  ByteReader in(bytes);
  Piece piece;
  piece.file = static_cast<uint32_t>(std::min<uint64_t>(in.varint(), UINT32_MAX));
  piece.offset = in.varint();
  piece.size = in.varint();
  piece.data = in.blob();
  if (!in.at_end() || piece.size > kHashedBlockBytes)
    return Status(RAFTCS_ERR_MALFORMED, "malformed piece of a checkpoint");
  return piece;
}

Result<std::unique_ptr<DirectoryReader>> DirectoryReader::open(sys::FileSystem& fs,
                                                               const DirectoryRoot& root,
                                                               const CheckpointId& id) {
  RCS_ASSIGN(manifest, read_manifest(fs, root.checkpoint(id), id.manifest));
  std::unique_ptr<DirectoryReader> reader(
      new DirectoryReader(fs, root.checkpoint(id), std::move(manifest)));
  uint64_t bytes = 0;
  for (uint32_t file = 0; file < reader->list().files.size(); ++file) {
    reader->bytes_before_.push_back(bytes);
    bytes += reader->list().files[file].size;
    if (reader->list().files[file].kind != FileKind::directory)
      RCS_TRY(reader->examine(file).status());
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
  if (info && (info->kind != sys::FileInfo::Kind::file || info->size != size))
    return changed(
        file, "has " + std::to_string(info->size) + " bytes instead of " + std::to_string(size));
  return info;
}

Status DirectoryReader::load(uint32_t file, uint64_t block) {
  if (open_ == nullptr || open_file_ != file) {
    open_.reset();
    block_number_.reset();
    auto opened = fs_.open(path_of(file), sys::OpenMode::read);
    if (!opened) RCS_TRY(examine(file).status());
    RCS_TRY(opened.status());
    open_ = std::move(*opened);
    open_file_ = file;
  }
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
  RCS_ASSIGN(piece, decode_piece(request));
  if (piece.file >= list().files.size() || piece.offset > list().files[piece.file].size ||
      piece.size > list().files[piece.file].size - piece.offset)
    return Status(RAFTCS_ERR_MALFORMED, "the requested piece is not in the checkpoint");
  std::vector<uint8_t> data(piece.size);
  RCS_TRY(read(piece.file, piece.offset, data.data(), data.size()).status());
  piece.data = Bytes::adopt(std::move(data));
  return Answer{encode(piece), bytes_before_[piece.file] + piece.offset + piece.size};
}

Status DirectoryReader::read_whole(uint32_t file, sys::File* copy, const Progress& progress) {
  for (uint64_t block = 0; block < manifest_.local[file].blocks.size(); ++block) {
    RCS_TRY(progress());
    RCS_TRY(load(file, block));
    if (copy != nullptr)
      RCS_TRY(copy->write_at(block * kHashedBlockBytes, block_.data(), block_.size()));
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
    if (entry.kind == FileKind::directory) {
      RCS_TRY(fs_.create_directory(target));
    } else if (entry.kind == FileKind::linked && may_link) {
      RCS_TRY(fs_.link(path_of(file), target));
    } else {
      RCS_ASSIGN(copy, fs_.open(target, sys::OpenMode::create));
      RCS_TRY(read_whole(file, copy.get(), progress));
    }
  }
  return Status::ok();
}

}  // namespace raftcs::files
