// stream.cpp: see stream.hpp.
#include "checkpoints/stream.hpp"

#include <algorithm>
#include <utility>

#include "checkpoints/directory/directory_copy.hpp"

namespace raftcs::files {
namespace {

struct Place {
  size_t file = 0;
  uint64_t at = 0;  // the offset within that file
};

Place place_of(const CopyList& list, uint64_t offset) {
  Place place{0, offset};
  while (place.file < list.files.size() && place.at >= list.files[place.file].size)
    place.at -= list.files[place.file++].size;
  return place;
}

uint64_t begin_of(const CopyList& list, size_t file) {
  uint64_t begin = 0;
  for (size_t i = 0; i < file; ++i) begin += list.files[i].size;
  return begin;
}

Result<Page> read_page(const CopyList& list, const ReadAt& read, size_t file, uint64_t number) {
  Page page{};
  const uint64_t at = number * kPageBytes;
  const uint64_t size = std::min<uint64_t>(kPageBytes, list.files[file].size - at);
  RCS_TRY(read(begin_of(list, file) + at, page.bytes, static_cast<size_t>(size)));
  return page;
}

Result<CopyPart> part_of_stream(const CopyList& list, const ReadAt& read, const CopyRequest& ask) {
  const uint64_t end = std::min(pages_of(list.files.at(ask.file).size), ask.page + ask.count);
  CopyPart part;
  for (part.next = ask.page; part.next < end && part.pages.size() < kCopiedPagesMax; ++part.next) {
    RCS_ASSIGN(page, read_page(list, read, ask.file, part.next));
    part.pages.emplace_back(part.next, page);
  }
  return part;
}

Status store_directory(sys::FileSystem& fs, const Where& where, uint64_t index,
                       const CopyList& list, const ReadAt& read) {
  std::vector<uint64_t> begins{0};
  for (const CopyList::File& file : list.files) begins.push_back(begins.back() + file.size);
  RCS_ASSIGN(copy, DirectoryCopy::begin(fs, DirectoryRoot::of(where), index, list));
  while (!copy->is_complete()) {
    RCS_ASSIGN(pieces, copy->next(8 * kHashedBlockBytes));
    for (Piece& piece : pieces) {
      std::vector<uint8_t> data(piece.size);
      if (piece.size > 0)
        RCS_TRY(read(begins[piece.file] + piece.offset, data.data(), data.size()));
      piece.data = Bytes::adopt(std::move(data));
      RCS_TRY(copy->take(std::move(piece)));
    }
  }
  return copy->finish();
}

Result<uint64_t> digest_of_stored_directory(CopyList list, const ReadAt& read) {
  std::vector<uint8_t> block(kHashedBlockBytes);
  uint64_t begin = 0;
  for (CopyList::File& file : list.files) {
    std::vector<uint64_t> blocks;
    for (uint64_t at = 0; at < file.size; at += block.size()) {
      const size_t size = std::min<uint64_t>(block.size(), file.size - at);
      RCS_TRY(read(begin + at, block.data(), size));
      blocks.push_back(hash_block(blocks.size(), block.data(), size));
    }
    if (file.kind != FileKind::directory) file.hash = hash_file(blocks, file.size);
    begin += file.size;
  }
  return digest_of_directory(list);
}

}  // namespace

uint64_t bytes_of(const CopyList& list) { return begin_of(list, list.files.size()); }

Result<size_t> read_stream(CheckpointReader& checkpoint, uint64_t offset, void* out, size_t size) {
  const CopyList& list = checkpoint.list();
  const Place place = place_of(list, offset);
  if (place.file == list.files.size())
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "read past the end of the state files");
  const uint64_t left = list.files[place.file].size - place.at;
  return checkpoint.read(static_cast<uint32_t>(place.file), place.at, out,
                         static_cast<size_t>(std::min<uint64_t>(size, left)));
}

Status store_stream(sys::FileSystem& fs, const Where& where, uint64_t index, const CopyList& list,
                    const ReadAt& read) {
  if (list.is_directory()) return store_directory(fs, where, index, list, read);
  RCS_ASSIGN(copy, Copy::begin(fs, where, {}, list, false));
  for (;;) {
    RCS_ASSIGN(ask, copy->next());
    if (ask.count == 0) return copy->finish({index, 0});
    RCS_ASSIGN(part, part_of_stream(list, read, ask));
    RCS_TRY(copy->take(part));
  }
}

Result<uint64_t> digest_of(const CopyList& list, const ReadAt& read) {
  if (list.is_directory()) return digest_of_stored_directory(list, read);
  uint64_t digest = 0;
  for (size_t i = 0; i < list.files.size(); ++i) {
    const CopyList::File& file = list.files[i];
    const uint64_t name = hash_name(file.name);
    digest += hash_bytes(&file.size, sizeof file.size, name);
    for (uint64_t n = 0; n < pages_of(file.size); ++n) {
      RCS_ASSIGN(page, read_page(list, read, i, n));
      digest += hash_page(name, n, page);
    }
  }
  return digest;
}

}  // namespace raftcs::files
