// stream.cpp: see stream.hpp.
#include "state_files/stream.hpp"

#include <algorithm>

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

}  // namespace

uint64_t bytes_of(const CopyList& list) { return begin_of(list, list.files.size()); }

Result<size_t> read_stream(Store& store, const CopyList& list, uint64_t offset, void* out,
                           size_t size) {
  const Place place = place_of(list, offset);
  if (place.file == list.files.size())
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "read past the end of the state files");
  RCS_ASSIGN(file, store.open_file(list.files[place.file].name, false));
  const uint64_t left = list.files[place.file].size - place.at;
  return store.read(file, place.at, out, static_cast<size_t>(std::min<uint64_t>(size, left)));
}

Result<CopyPart> part_of(const CopyList& list, const ReadAt& read, const CopyRequest& ask) {
  const uint64_t end = std::min(pages_of(list.files.at(ask.file).size), ask.page + ask.count);
  CopyPart part;
  for (part.next = ask.page; part.next < end && part.pages.size() < kCopiedPagesMax; ++part.next) {
    RCS_ASSIGN(page, read_page(list, read, ask.file, part.next));
    part.pages.emplace_back(part.next, page);
  }
  return part;
}

Result<uint64_t> digest_of(const CopyList& list, const ReadAt& read) {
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
