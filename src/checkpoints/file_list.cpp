// file_list.cpp: see file_list.hpp.
#include "checkpoints/file_list.hpp"

#include <algorithm>

#include "base/byte_io.hpp"
#include "checkpoints/directory_manifest.hpp"
#include "checkpoints/store.hpp"

namespace raftcs::files {
namespace {

// In place of the number of files, where earlier releases refuse them.
constexpr uint64_t kDirectoryMark = 1 << 20, kExtendedDirectoryMark = kDirectoryMark + 1;

}  // namespace

Hole CopyList::File::hole_from(uint64_t offset) const {
  const auto found = std::ranges::upper_bound(holes, offset, {}, &Hole::end);
  return found == holes.end() ? Hole{size, size} : *found;
}

uint64_t CopyList::File::data_bytes() const {
  uint64_t bytes = size;
  for (const Hole& hole : holes) bytes -= hole.end - hole.begin;
  return bytes;
}

CopyList CopyList::in_format(ListFormat wanted) const {
  CopyList list = *this;
  list.format = wanted;
  if (wanted == ListFormat::plain)
    for (File& file : list.files) file = {std::move(file.name), file.size, file.kind, file.hash};
  return list;
}

uint64_t bytes_before(const CopyList& list, uint32_t file, uint64_t page) {
  uint64_t bytes = 0;
  for (uint32_t i = 0; i < list.files.size() && i <= file; ++i)
    bytes += i < file ? list.files[i].size : std::min(list.files[i].size, page * kPageBytes);
  return bytes;
}

uint64_t bytes_of(const CopyList& list) {
  uint64_t bytes = 0;
  for (const CopyList::File& file : list.files) bytes += file.data_bytes();
  return bytes;
}

Bytes encode(const CopyList& list) {
  ByteWriter out;
  out.u64(list.digest);
  if (list.kind() == CheckpointKind::directory) {
    const bool is_extended = list.format == ListFormat::extended;
    out.varint(is_extended ? kExtendedDirectoryMark : kDirectoryMark);
    if (is_extended) out.blob(encode_attributes(list));
    put_directory_list(list, &out);
    return out.take_bytes();
  }
  out.varint(list.files.size());
  for (const CopyList::File& file : list.files) {
    out.text(file.name);
    out.varint(file.size);
  }
  return out.take_bytes();
}

Result<CopyList> decode_list(const Bytes& bytes) {
  const Status malformed{RAFTCS_ERR_MALFORMED, "malformed list of state files"};
  ByteReader in(bytes);
  CopyList list;
  list.digest = in.u64();
  const uint64_t count = in.varint();
  if (count == kDirectoryMark) return take_directory_list(list.digest, &in);
  if (count == kExtendedDirectoryMark) {
    const Bytes attributes = in.blob();
    RCS_ASSIGN(extended, take_directory_list(list.digest, &in));
    extended.format = ListFormat::extended;
    if (!decode_attributes(attributes, &extended)) return malformed;
    return extended;
  }
  if (count > kFilesMax) return malformed;
  for (uint64_t i = 0; i < count && !in.failed(); ++i) {
    CopyList::File file;
    file.name = in.text();
    file.size = in.varint();
    if (file.name.empty() || file.name.size() > kNameBytesMax || file.size > INT64_MAX)
      return malformed;
    list.files.push_back(std::move(file));
  }
  return in.at_end() ? Result<CopyList>(std::move(list)) : malformed;
}

}  // namespace raftcs::files
