// layer.cpp: see layer.hpp.
#include "checkpoints/layer.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_io.hpp"
#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::files {
namespace {

constexpr uint64_t kLayerMagic = 0x31594c4653434652;  // "RFCSFLY1"
constexpr uint32_t kRunPages = kRunBytes / kPageBytes;
constexpr size_t kTrailerBytes = 7 * sizeof(uint64_t);

struct Trailer {
  Layer::Head head;
  uint64_t table_at = 0, table_hash = 0;
};

Result<std::optional<Trailer>> read_trailer(sys::File& file, uint64_t* size) {
  RCS_ASSIGN(bytes, file.size());
  *size = bytes;
  std::vector<uint8_t> last(kTrailerBytes);
  if (bytes < kTrailerBytes) return std::optional<Trailer>();
  RCS_ASSIGN(n, file.read_at(bytes - kTrailerBytes, last.data(), last.size()));
  const uint64_t hash = hash_bytes(last.data(), kTrailerBytes - sizeof(uint64_t), kLayerMagic);
  ByteReader in(Bytes::adopt(std::move(last)));
  Trailer t;
  t.head.parent = {in.u64(), in.u64()};
  t.head.label = {in.u64(), in.u64()};
  t.table_at = in.u64();
  t.table_hash = in.u64();
  if (n != kTrailerBytes || in.u64() != hash || t.table_at > bytes - kTrailerBytes)
    return std::optional<Trailer>();
  return std::optional(t);
}

}  // namespace

bool Layer::has_hashes(const Part& part, uint64_t group) {
  if (part.base % kGroupPages != 0 && part.base / kGroupPages == group / kGroupPages) return true;
  for (uint64_t n = group; n < group + kGroupPages; ++n)
    if (part.places.find(n)->is_here) return true;
  return false;
}

bool Layer::replaces(uint32_t file, uint64_t page) const {
  const Part* changed = part(file);
  if (changed == nullptr) return false;
  const Place* place = changed->places.find(page);
  return page >= changed->base || (place != nullptr && place->is_here);
}

Result<std::optional<Layer::Head>> Layer::read_head(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  uint64_t size = 0;
  RCS_ASSIGN(trailer, read_trailer(*file, &size));
  return trailer ? std::optional(trailer->head) : std::nullopt;
}

Status Layer::open_file() {
  if (file_ != nullptr) return Status::ok();
  RCS_ASSIGN(made, fs_.open(where_.path(name_), sys::OpenMode::create));
  file_ = std::move(made);
  return file_->lock_shared();  // see Store::remove_unfinished()
}

Status Layer::put(Place* place) {
  RCS_CHECK(!is_complete && !place->is_stale);  // a page on disk is verified against its hash
  if (!place->is_dirty) return Status::ok();
  RCS_TRY(open_file());
  const uint32_t slot = place->slot == kNoSlot ? slots_ : place->slot;
  RCS_CHECK(slot <= slots_);
  RCS_TRY(file_->write_at(slot * uint64_t{kPageBytes}, place->page->bytes, kPageBytes));
  // Start writeback after each run, or a checkpoint would flush all pages at once.
  if (slot == slots_ && ++slots_ % kRunPages == 0)
    file_->write_back((slots_ - kRunPages) * uint64_t{kPageBytes}, kRunBytes);
  place->slot = slot;
  place->is_dirty = false;
  return Status::ok();
}

Status Layer::read(uint32_t slot, Page* out) const {
  RCS_ASSIGN(n, file_->read_at(slot * uint64_t{kPageBytes}, out->bytes, kPageBytes));
  return n == kPageBytes ? Status::ok() : Status(RAFTCS_ERR_CORRUPT, path() + " is truncated");
}

// Writes the dirty pages, combining consecutive slots into large writes.
Status Layer::put_pages(WriteThrottle& pace) {
  std::vector<uint8_t> run;
  uint64_t first = 0;
  const auto write_run = [&]() -> Status {
    if (run.empty()) return Status::ok();
    RCS_TRY(file_->write_at(first * kPageBytes, run.data(), run.size()));
    RCS_TRY(pace.wrote(*file_, run.size()));
    run.clear();
    return Status::ok();
  };
  for (Part& part : parts_) {
    for (uint64_t n = part.places.next_block(0); n < part.places.end();
         n = part.places.next_block(n + kGroupPages)) {
      for (uint64_t i = n; i < n + kGroupPages; ++i) {
        Place& place = *part.places.find(i);
        if (!place.is_here || !place.is_dirty) continue;
        if (place.slot == kNoSlot) place.slot = slots_++;
        const bool follows = place.slot == first + run.size() / kPageBytes;
        if (!follows || run.size() >= kRunBytes) RCS_TRY(write_run());
        if (run.empty()) first = place.slot;
        run.insert(run.end(), place.page->bytes, place.page->bytes + kPageBytes);
      }
    }
  }
  return write_run();
}

Result<std::vector<uint8_t>> Layer::encode_table(const HashOf& hash_of) {
  ByteWriter out;
  out.u64(sum);
  out.varint(parts_.size());
  for (uint32_t file = 0; file < parts_.size(); ++file) {
    const Part& part = parts_[file];
    out.u8(part.is_touched ? 1 : 0);
    if (!part.is_touched) continue;
    out.text(part.name);
    out.u8(part.exists ? 1 : 0);
    out.varint(part.size);
    out.varint(part.base);
    for (uint64_t n = part.places.next_block(0); n < part.places.end();
         n = part.places.next_block(n + kGroupPages)) {
      if (!has_hashes(part, n)) continue;
      uint64_t here = 0;
      for (uint64_t i = 0; i < kGroupPages; ++i)
        here |= uint64_t{part.places.find(n + i)->is_here} << i;
      out.varint(n / kGroupPages + 1);
      out.u64(here);
      for (uint64_t i = 0; i < kGroupPages; ++i) {
        const Place& place = *part.places.find(n + i);
        if (place.is_here) {
          RCS_CHECK(!place.is_stale && place.slot < slots_);
          out.u64(place.hash);
          out.u32(place.slot);
        } else {
          RCS_ASSIGN(hash, hash_of(file, n + i));
          out.u64(hash);
        }
      }
    }
    out.varint(0);  // no more groups
  }
  return out.take();
}

Status Layer::save(const HashOf& hash_of, WriteThrottle& pace) {
  RCS_CHECK(!is_complete);  // a snapshot may reference a complete layer
  RCS_TRY(open_file());
  if (is_in_doubt_) RCS_TRY(put_again(pace));
  if (!is_in_doubt_) spilled_ = slots_;
  Status saved = write_rest(hash_of, pace);
  is_in_doubt_ = !saved.is_ok();
  // Without its trailer, so that no later process builds on it. The pages that are still in memory
  // go too: a merge may need their space.
  if (is_in_doubt_) (void)file_->truncate(spilled_ * uint64_t{kPageBytes});
  return saved;
}

// After a failed sync the kernel marks the pages as clean, and the next sync succeeds without
// writing them (PS-02). So they are read back, which works while they are cached, and rewritten.
Status Layer::put_again(WriteThrottle& pace) {
  Page page;
  for (const Part& part : parts_) {
    for (uint64_t n = part.places.next_block(0); n < part.places.end();
         n = part.places.next_block(n + kGroupPages)) {
      for (uint64_t i = n; i < n + kGroupPages; ++i) {
        const Place& place = *part.places.find(i);
        if (!place.is_here || place.is_dirty) continue;
        RCS_TRY(read(place.slot, &page));
        if (hash_page(hash_name(part.name), i, page) != place.hash)
          return {RAFTCS_ERR_CORRUPT, "a changed page of '" + part.name + "' is corrupt"};
        RCS_TRY(file_->write_at(place.slot * uint64_t{kPageBytes}, page.bytes, kPageBytes));
        RCS_TRY(pace.wrote(*file_, kPageBytes));
      }
    }
  }
  return Status::ok();
}

Status Layer::write_rest(const HashOf& hash_of, WriteThrottle& pace) {
  RCS_TRY(put_pages(pace));
  RCS_ASSIGN(table, encode_table(hash_of));
  const uint64_t table_at = slots_ * uint64_t{kPageBytes};
  ByteWriter end;
  for (const uint64_t field : {parent.index, parent.part, label.index, label.part, table_at,
                               hash_bytes(table.data(), table.size(), kLayerMagic)})
    end.u64(field);
  end.u64(hash_bytes(end.data(), end.size(), kLayerMagic));
  table.insert(table.end(), end.data(), end.data() + end.size());
  RCS_TRY(file_->write_at(table_at, table.data(), table.size()));
  RCS_TRY(file_->truncate(table_at + table.size()));  // an earlier attempt may have been longer
  // The order does not matter: nothing references this checkpoint before both syncs are done.
  if (!RCS_MUTANT("PS-15")) RCS_TRY(file_->sync_data());
  return RCS_MUTANT("PS-15-name") ? Status::ok() : fs_.sync_directory(where_.directory);
}

void Layer::drop_pages(std::mutex& mutex) {
  for (Part& part : parts_)
    for (uint64_t n = part.places.next_block(0); n < part.places.end();
         n = part.places.next_block(n + kGroupPages))
      for (uint64_t i = n; i < n + kGroupPages; ++i) {
        Place& place = *part.places.find(i);
        if (place.page == nullptr) continue;
        RCS_CHECK(place.slot < slots_ && !is_in_doubt_);  // the file now has the only copy
        std::unique_ptr<Page> gone;                       // freed after the mutex is unlocked
        const std::lock_guard lock(mutex);
        gone = std::move(place.page);
        place.is_dirty = false;
      }
}

// A store that was opened later may have removed it. The file stays open for concurrent readers.
Status Layer::remove() {
  RCS_ASSIGN(there, fs_.exists(where_.path(name_)));
  return there ? fs_.remove(where_.path(name_)) : Status::ok();
}

// Skipped if another store has loaded the layer and may still read it.
void Layer::shrink(WriteThrottle& pace) {
  if (file_ != nullptr && file_->lock_alone()) pace.shrink(*file_);
}

Status Layer::load(const HashVisitor& hashes) {
  RCS_ASSIGN(opened, fs_.open(where_.path(name_), sys::OpenMode::read));
  file_ = std::move(opened);
  RCS_TRY(file_->lock_shared());
  uint64_t size = 0;
  RCS_ASSIGN(found, read_trailer(*file_, &size));
  if (!found) return {RAFTCS_ERR_CORRUPT, path() + " is not complete"};
  const Trailer& trailer = *found;
  std::vector<uint8_t> table(size - kTrailerBytes - trailer.table_at);
  RCS_ASSIGN(n, file_->read_at(trailer.table_at, table.data(), table.size()));
  if (n != table.size() ||
      hash_bytes(table.data(), table.size(), kLayerMagic) != trailer.table_hash)
    return {RAFTCS_ERR_CORRUPT, path() + " is corrupt"};
  // The writer may have been killed before its sync, and later layers build on this one.
  if (!RCS_MUTANT("PS-15-left")) RCS_TRY(file_->sync_data());
  parent = trailer.head.parent;
  label = trailer.head.label;
  slots_ = static_cast<uint32_t>(trailer.table_at / kPageBytes);
  ByteReader in(Bytes::adopt(std::move(table)));
  sum = in.u64();
  parts_.resize(in.varint());
  for (uint32_t file = 0; file < parts_.size() && !in.failed(); ++file) {
    Part& part = parts_[file];
    part.is_touched = in.u8() != 0;
    if (!part.is_touched) continue;
    part.name = in.text();
    part.exists = in.u8() != 0;
    part.size = in.varint();
    part.base = in.varint();
    for (uint64_t group = in.varint(); group != 0 && !in.failed(); group = in.varint()) {
      const uint64_t first = (group - 1) * kGroupPages, here = in.u64();
      (void)part.places.at(first);
      for (uint64_t i = 0; i < kGroupPages; ++i) {
        const uint64_t hash = in.u64();
        if ((here >> i & 1) == 0) {
          RCS_TRY(hashes(file, first + i, hash));
          continue;
        }
        Place& place = part.places.at(first + i);
        place.hash = hash;
        place.slot = in.u32();
        place.is_here = true;
      }
    }
  }
  is_complete = true;
  return in.at_end() ? Status::ok() : Status(RAFTCS_ERR_CORRUPT, path() + " is corrupt");
}

}  // namespace raftcs::files
