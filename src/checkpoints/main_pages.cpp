// main_pages.cpp: see main_pages.hpp.
#include "checkpoints/main_pages.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "base/byte_io.hpp"
#include "base/mutant.hpp"

namespace raftcs::files {
namespace {

constexpr uint64_t kMetaMagic = 0x3154454d53434652;  // "RFCSMET1"

// Fills the part beyond the end of the file with zeros.
Status read_zero_padded(sys::File& file, uint64_t offset, void* out, size_t size) {
  RCS_ASSIGN(n, file.read_at(offset, out, size));
  std::memset(static_cast<uint8_t*>(out) + n, 0, size - n);
  return Status::ok();
}

}  // namespace

std::vector<MainPages::File> MainPages::files() const {
  std::vector<File> all;
  all.reserve(files_.size());
  for (const auto& file : files_) all.push_back(*file);
  return all;
}

Status MainPages::open(bool to_read) {
  const std::string path = where_.path("meta");
  RCS_ASSIGN(exists, fs_.exists(path));
  // meta may have been replaced or removed just now, or by a process that was killed before the
  // sync. Files that this made obsolete must not be removed before the change is durable.
  if (!to_read && !RCS_MUTANT("PS-16-left")) RCS_TRY(fs_.sync_directory(where_.directory));
  if (!exists) return to_read ? Status::ok() : remove_unknown();
  RCS_ASSIGN(file, fs_.open(path, sys::OpenMode::read));
  RCS_ASSIGN(size, file->size());
  std::vector<uint8_t> bytes(size);
  RCS_ASSIGN(n, file->read_at(0, bytes.data(), size));
  const size_t body = size - std::min<size_t>(size, sizeof(uint64_t));
  const uint64_t hash = hash_bytes(bytes.data(), body, kMetaMagic);
  ByteReader in(Bytes::adopt(std::move(bytes)));
  label_ = {in.u64(), in.u64()};
  sum_ = in.u64();
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    auto stored = std::make_unique<Stored>();
    stored->name = in.text();
    stored->size = in.varint();
    stored->exists = in.u8() != 0;
    files_.push_back(std::move(stored));
  }
  if (n != size || in.u64() != hash || !in.at_end())
    return {RAFTCS_ERR_CORRUPT, path + " is corrupt"};
  if (!to_read) RCS_TRY(remove_unknown());
  for (uint32_t i = 0; i < files_.size(); ++i) {
    if (!files_[i]->exists) continue;
    for (const char* kind : {"pages-", "hashes-"}) {  // without one, all pages would be zeros
      RCS_ASSIGN(is_there, fs_.exists(this->path(kind, i)));
      if (!is_there) return {RAFTCS_ERR_CORRUPT, this->path(kind, i) + " is missing"};
    }
    RCS_TRY(open_file(i, to_read));
  }
  return Status::ok();
}

// Removes files that an interrupted merge created, or did not get to remove.
Status MainPages::remove_unknown() {
  RCS_ASSIGN(names, where_.list(fs_));
  for (const std::string& name : names) {
    const size_t dash = name.find('-');
    if (!name.starts_with("pages-") && !name.starts_with("hashes-")) continue;
    const uint64_t number = std::strtoull(name.c_str() + dash + 1, nullptr, 10);
    if (number >= files_.size() || !files_[number]->exists) RCS_TRY(fs_.remove(where_.path(name)));
  }
  return Status::ok();
}

Status MainPages::open_file(uint32_t number, bool to_read) {
  Stored& file = *files_[number];
  if (file.pages != nullptr) return Status::ok();
  const auto open_one = [&](const char* kind) -> Result<std::unique_ptr<sys::File>> {
    const std::string name = path(kind, number);
    if (to_read) return fs_.open(name, sys::OpenMode::read);
    RCS_ASSIGN(exists, fs_.exists(name));
    return fs_.open(name, exists ? sys::OpenMode::read_write : sys::OpenMode::create);
  };
  RCS_ASSIGN(hashes, open_one("hashes-"));
  RCS_ASSIGN(pages, open_one("pages-"));
  file.hashes = std::move(hashes);
  file.pages = std::move(pages);
  return Status::ok();
}

Result<uint64_t*> MainPages::place_of_hash(Stored* file, uint64_t page) {
  if (uint64_t* there = file->hash.find(page)) return there;
  std::array<uint64_t, kBlock> read{};  // a failed read must not leave zeros in the cache
  if (file->hashes != nullptr)
    RCS_TRY(read_zero_padded(*file->hashes, page / kBlock * kPageBytes, read.data(), kPageBytes));
  uint64_t* block = &file->hash.at(page / kBlock * kBlock);
  std::copy(read.begin(), read.end(), block);
  return block + page % kBlock;
}

Result<uint64_t> MainPages::hashes_end(uint32_t number) const {
  if (number >= files_.size() || files_[number]->hashes == nullptr) return uint64_t{0};
  RCS_ASSIGN(bytes, files_[number]->hashes->size());
  return bytes / sizeof(uint64_t);
}

Result<uint64_t> MainPages::hash_of(uint32_t number, uint64_t page) {
  if (number >= files_.size()) return uint64_t{0};
  Stored& file = *files_[number];
  if (!file.exists || page >= pages_of(file.size)) return uint64_t{0};
  RCS_ASSIGN(place, place_of_hash(&file, page));
  return *place;
}

Status MainPages::set_hash(uint32_t number, uint64_t page, uint64_t hash) {
  if (number >= files_.size() || !files_[number]->exists) return Status::ok();
  RCS_ASSIGN(place, place_of_hash(files_[number].get(), page));
  *place = hash;
  return Status::ok();
}

Status MainPages::read(uint32_t number, uint64_t page, Page* out) const {
  std::shared_ptr<sys::File> pages;
  {
    const std::lock_guard lock(mutex_);
    pages = files_[number]->pages;
  }
  if (pages == nullptr) return {RAFTCS_ERR_CORRUPT, path("pages-", number) + " is missing"};
  return read_zero_padded(*pages, page * kPageBytes, out->bytes, kPageBytes);
}

// --- merging ------------------------------------------------------------------------------------

// Truncates the file at page `base`. Old pages must not reappear when the file grows again.
Status MainPages::cut(Stored* file, uint64_t base) {
  const uint64_t had = pages_of(file->size), groups = (base + kGroupPages - 1) / kGroupPages;
  if (base >= had) return Status::ok();
  if (base % kGroupPages != 0) {  // this group stays, so load it to clear the hashes after `base`
    const std::lock_guard lock(mutex_);
    RCS_TRY(place_of_hash(file, base).status());
  }
  RCS_TRY(file->pages->truncate(base * kPageBytes));
  RCS_TRY(file->hashes->truncate(groups * kGroupPages * sizeof(uint64_t)));
  const std::lock_guard lock(mutex_);
  for (uint64_t n = base; n < std::min(had, file->hash.end()); ++n)
    if (uint64_t* hash = file->hash.find(n)) *hash = 0;
  return Status::ok();
}

Status MainPages::merge_pages(const Layer& layer, uint32_t number, const Wrote& wrote,
                              const BadPage& bad_page) {
  const Layer::Part& part = *layer.part(number);
  Stored* const file = files_[number].get();
  std::vector<uint8_t> run;
  uint64_t first = 0;
  const auto write_run = [&]() -> Status {
    if (run.empty()) return Status::ok();
    RCS_TRY(file->pages->write_at(first * kPageBytes, run.data(), run.size()));
    RCS_TRY(wrote(*file->pages, run.size()));
    run.clear();
    return Status::ok();
  };
  const uint64_t name = hash_name(file->name);
  Page page;
  for (uint64_t group = part.places.next_block(0); group < part.places.end();
       group = part.places.next_block(group + kGroupPages)) {
    for (uint64_t n = group; n < group + kGroupPages; ++n) {
      const Layer::Place& place = *part.places.find(n);
      if (!place.is_here || place.hash == 0) continue;  // a page of zeros is never read
      const Status checked = read_twice([&]() -> Status {
        RCS_TRY(layer.read(place.slot, &page));
        if (hash_page(name, n, page) == place.hash) return Status::ok();
        return {RAFTCS_ERR_CORRUPT, "page " + std::to_string(n) + " of the file '" + file->name +
                                        "' in " + layer.path() + " is corrupt"};
      });
      if (!checked.is_ok()) {
        RCS_TRY(bad_page(number, n, checked));
        continue;
      }
      if (n != first + run.size() / kPageBytes || run.size() >= kRunBytes) RCS_TRY(write_run());
      if (run.empty()) first = n;
      run.insert(run.end(), page.bytes, page.bytes + kPageBytes);
    }
  }
  return write_run();
}

Status MainPages::merge_hashes(const Layer::Part& part, Stored* file) {
  for (uint64_t group = part.places.next_block(0); group < part.places.end();
       group = part.places.next_block(group + kGroupPages)) {
    if (!Layer::has_hashes(part, group)) continue;
    std::array<uint64_t, kGroupPages> hashes{};
    {
      const std::lock_guard lock(mutex_);
      for (uint64_t i = 0; i < kGroupPages; ++i) {
        const Layer::Place& place = *part.places.find(group + i);
        RCS_ASSIGN(hash, place_of_hash(file, group + i));
        if (place.is_here) *hash = place.hash;
        hashes[i] = *hash;
      }
    }
    RCS_TRY(file->hashes->write_at(group * sizeof(uint64_t), hashes.data(), sizeof hashes));
  }
  return Status::ok();
}

// Syncs the files that the layer changed, in any order, and the directory for any new files.
Status MainPages::sync(const Layer& layer) {
  for (uint32_t number = 0; number < layer.parts(); ++number) {
    const Layer::Part* part = layer.part(number);
    if (part == nullptr || !part->exists) continue;
    if (!RCS_MUTANT("PS-16-pages")) RCS_TRY(files_[number]->pages->sync_data());
    if (!RCS_MUTANT("PS-16-hashes")) RCS_TRY(files_[number]->hashes->sync_data());
  }
  return RCS_MUTANT("PS-16-names") ? Status::ok() : fs_.sync_directory(where_.directory);
}

// meta is written last, because it asserts that all other files are durable.
Status MainPages::merge(const Layer& layer, const Wrote& wrote, const BadPage& bad_page) {
  // A failed attempt may have replaced meta. A restart then ignores the layer, so the pages must
  // not be written again: a power cut could tear them. A layer with its parent's label is always
  // loaded, and may be written twice.
  const bool has_pages = label_ != layer.parent;
  for (uint32_t number = 0; !has_pages && number < layer.parts(); ++number) {
    const Layer::Part* part = layer.part(number);
    if (part == nullptr) continue;
    while (number >= files_.size()) {
      const std::lock_guard lock(mutex_);
      files_.push_back(std::make_unique<Stored>());
    }
    Stored& file = *files_[number];
    file.name = part->name;
    if (!part->exists) continue;
    RCS_TRY(open_file(number));
    RCS_TRY(cut(&file, part->base));
    RCS_TRY(merge_pages(layer, number, wrote, bad_page));
    RCS_TRY(merge_hashes(*part, &file));
  }
  if (RCS_MUTANT("PS-16-order")) RCS_TRY(write_meta(layer.label, layer.sum, &layer));
  RCS_TRY(sync(layer));
  label_ = layer.label;
  if (!RCS_MUTANT("PS-16-order")) RCS_TRY(write_meta(layer.label, layer.sum, &layer));
  for (uint32_t number = 0; number < layer.parts(); ++number) {
    const Layer::Part* part = layer.part(number);
    if (part == nullptr) continue;
    Stored& file = *files_[number];
    std::shared_ptr<sys::File> pages;
    std::unique_ptr<sys::File> hashes;
    {
      const std::lock_guard lock(mutex_);
      file.size = part->size;
      file.exists = part->exists;
      if (file.exists) continue;
      pages = std::move(file.pages);
      hashes = std::move(file.hashes);
      file.hash = {};
    }
    if (pages == nullptr) continue;
    RCS_TRY(fs_.remove(path("pages-", number)));
    RCS_TRY(fs_.remove(path("hashes-", number)));
  }
  return Status::ok();
}

Status MainPages::write_meta(const Label& label, uint64_t sum, const Layer* changes) {
  ByteWriter out;
  out.u64(label.index);
  out.u64(label.part);
  out.u64(sum);
  out.varint(files_.size());
  for (uint32_t number = 0; number < files_.size(); ++number) {
    const Layer::Part* part = changes == nullptr ? nullptr : changes->part(number);
    out.text(files_[number]->name);
    out.varint(part != nullptr ? part->size : files_[number]->size);
    out.u8((part != nullptr ? part->exists : files_[number]->exists) ? 1 : 0);
  }
  out.u64(hash_bytes(out.data(), out.size(), kMetaMagic));
  const std::string path = where_.path("meta"), next = path + ".new";
  RCS_ASSIGN(left, fs_.exists(next));
  if (left) RCS_TRY(fs_.remove(next));
  RCS_ASSIGN(file, fs_.open(next, sys::OpenMode::create));
  RCS_TRY(file->write_at(0, out.data(), out.size()));
  // Sync before the rename, so that meta is always complete. Sync the directory after it, because
  // the layer is removed next, and the previous meta needs that layer.
  const bool is_late = RCS_MUTANT("PS-16-meta-order");
  if (!is_late && !RCS_MUTANT("PS-16-meta")) RCS_TRY(file->sync_data());
  RCS_TRY(fs_.rename(next, path));
  if (is_late) RCS_TRY(file->sync_data());
  if (!RCS_MUTANT("PS-16-meta-name")) RCS_TRY(fs_.sync_directory(where_.directory));
  label_ = label;
  sum_ = sum;
  return Status::ok();
}

}  // namespace raftcs::files
