// entry_offsets.cpp: see entry_offsets.hpp.
#include "storage/entry_offsets.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

#include "base/check.hpp"
#include "storage/record.hpp"

namespace raftcs::storage {
namespace {

// Padding and a few short records separate the entries of two writes. A larger gap holds truncated
// entries.
constexpr uint64_t kGapBytesMax = 2 * kSectorBytes;

// Returns fewer bytes if the file ends earlier.
Result<Bytes> read_range(sys::FileSystem& fs, const std::string& path, uint64_t from, uint64_t to) {
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  auto memory = std::make_shared_for_overwrite<uint8_t[]>(to - from);
  RCS_ASSIGN(size, file->read_at(from, memory.get(), to - from));
  const uint8_t* data = memory.get();
  return Bytes(std::shared_ptr<const void>(std::move(memory), data), data, size);
}

std::optional<raft::Entry> entry_in(const Bytes& record, const RecordSeed& seed, uint64_t offset) {
  RecordHeader h;
  std::memcpy(&h, record.data(), sizeof h);
  if (h.kind != RecordKind::entry || record_bytes(h.length) != record.size() ||
      seed.checksum(offset, h, record.data() + sizeof h) != h.checksum)
    return std::nullopt;
  return raft::Entry{Index(h.a), Term(h.b), static_cast<raft::EntryType>(h.detail),
                     LogTime{static_cast<int64_t>(h.c)}, record.slice(sizeof h, h.length)};
}

// Uses the same wording as the scrubber.
EntriesRead damaged(const std::string& path, const EntryPlaces::Place& place, Index index,
                    const std::string& what) {
  const std::string text = path + " at offset " + std::to_string(place.offset) + ": " + what +
                           " (the last good entry is " + to_string(index.prev()) + ")";
  return {{RAFTCS_ERR_CORRUPT, text},
          {},
          ScrubFinding{place.segment, Index(), path, place.offset, index.prev(), text}};
}

}  // namespace

void EntryPlaces::add(Index index, const Place& place) {
  if (index != first_ + places_.size()) places_.clear();
  if (places_.empty()) first_ = index;
  // The log is never overwritten: a later entry is stored after all earlier ones.
  RCS_CHECK(places_.empty() || places_.back().segment < place.segment ||
            (places_.back().segment == place.segment && places_.back().end <= place.offset));
  places_.push_back(place);
}

void EntryPlaces::forget_from(Index index) {
  while (!places_.empty() && first_ + places_.size() > index) places_.pop_back();
}

void EntryPlaces::forget_before(uint64_t segment) {
  for (; !places_.empty() && places_.front().segment < segment; ++first_) places_.pop_front();
}

bool EntryPlaces::has_entry_after(Index index, uint64_t segment) const {
  if (places_.empty() || index >= first_ + (places_.size() - 1)) return false;
  return at(std::max(first_, index.next())).segment <= segment;
}

Index EntryPlaces::last_in_one_read(Index from, Index to) const {
  Index last = from;
  while (last < to && at(last.next()).segment == at(from).segment &&
         at(last.next()).offset - at(last).end <= kGapBytesMax)
    ++last;
  return last;
}

EntriesRead EntryPlaces::read(sys::FileSystem& fs, const std::string& directory,
                              const Uuid& incarnation, Index from, Index to) const {
  if (from < first_ || to >= first_ + places_.size())
    return {
        {RAFTCS_ERR_COMPACTED, "entry " + to_string(from) + " has been compacted into a snapshot"}};
  EntriesRead out;
  for (Index index = from; index <= to;) {
    const Index last = last_in_one_read(index, to);
    const Place& begin = at(index);
    const std::string path = join_path(directory, segment_name(begin.segment));
    const Result<Bytes> bytes = read_range(fs, path, begin.offset, at(last).end);
    // NO_SPACE here means that no file descriptor is left, which is not corruption.
    if (bytes.status().code() == RAFTCS_ERR_NO_SPACE) return {bytes.status()};
    if (!bytes) return damaged(path, begin, index, bytes.status().text());
    const RecordSeed seed(incarnation, begin.segment);
    for (; index <= last; ++index) {
      const Place& place = at(index);
      if (place.end - begin.offset > bytes->size())
        return damaged(path, place, index, "the file ends in a record");
      const Bytes record = bytes->slice(place.offset - begin.offset, place.end - place.offset);
      std::optional<raft::Entry> entry = entry_in(record, seed, place.offset);
      if (!entry || entry->index != index)
        return damaged(path, place, index, "a record is corrupt");
      out.entries.push_back(std::move(*entry));
    }
  }
  return out;
}

}  // namespace raftcs::storage
