// store.cpp: see store.hpp. Opening is in store_states.cpp, checkpointing in store_checkpoints.cpp.
#include "checkpoints/store.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "checkpoints/view.hpp"

namespace raftcs::files {
namespace {

constexpr size_t kFreedAtOnce = 64;  // pages
constexpr int kTriesToRead = 10;

}  // namespace

// --- opening ------------------------------------------------------------------------------------

Result<std::unique_ptr<Store>> Store::open(sys::FileSystem& fs, const Where& where, const Label& at,
                                           const Bounds& bounds) {
  RCS_TRY(fs.make_directories(where.directory));
  RCS_ASSIGN(has_main, fs.exists(where.path("meta")));
  // load() then removes the other files.
  if (at == Label{} && has_main) RCS_TRY(fs.remove(where.path("meta")));
  std::unique_ptr<Store> store(new Store(fs, where, bounds));
  RCS_TRY(store->load(at, false));
  store->remove_unfinished();
  return store;
}

// A concurrent merge may remove a layer during the load. The next attempt sees the merged files.
Result<std::unique_ptr<Store>> Store::open_to_read(sys::FileSystem& fs, const Where& where,
                                                   const Label& at, const Bounds& bounds) {
  Status last;
  for (int tries = 0; tries < kTriesToRead; ++tries) {
    std::unique_ptr<Store> store(new Store(fs, where, bounds));
    last = store->load(at, true);
    if (last.is_ok()) return store;
  }
  return last;
}

Status Store::load(const Label& at, bool to_read) {
  RCS_TRY(main_.open(to_read));
  for (MainPages::File& file : main_.files())
    files_.push_back({file.name, hash_name(file.name), file.size, file.exists});
  sum_ = main_.sum();
  RCS_TRY(load_layers(at));
  for (FileId id = 0; id < files_.size(); ++id) names_[files_[id].name] = id;
  RCS_TRY(check_hashes());
  begin_layer();
  frozen_digest_ = digest();
  return Status::ok();
}

// Hash 0 means a page of zeros, so only the stored sum reveals hashes that were zeroed or cut off.
// It is summed through the layers, which cover all that an interrupted merge may have torn. The
// hashes then stay in memory, where later corruption of the disk cannot reach them.
Status Store::check_hashes() {
  uint64_t sum = 0;
  for (FileId id = 0; id < files_.size(); ++id) {
    if (!files_[id].exists) continue;
    RCS_ASSIGN(end, main_.hashes_end(id));  // a file may end with a huge hole
    for (const std::shared_ptr<Layer>& layer : layers_)
      if (const Layer::Part* part = layer->part(id)) end = std::max(end, part->places.end());
    end = std::min(end, pages_of(files_[id].size));
    for (uint64_t n = 0; n < end; ++n) {
      RCS_ASSIGN(hash, hash_below(id, n, layers_.size()));
      sum += hash;
    }
  }
  if (sum == sum_) return Status::ok();
  return {RAFTCS_ERR_CORRUPT, "the page hashes in " + where_.path("hashes-*") +
                                  " are corrupt: they do not match their checksum"};
}

std::optional<Store::FileId> Store::find(const std::string& name) const {
  const auto known = names_.find(name);
  if (known == names_.end() || !files_[known->second].exists) return std::nullopt;
  return known->second;
}

Result<Store::FileId> Store::open_file(const std::string& name, bool create) {
  if (name.empty() || name.size() > kNameBytesMax)
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "a file's name has 1 to 255 bytes");
  if (const std::optional<FileId> found = find(name)) return *found;
  if (!create) return Status(RAFTCS_ERR_NOT_FOUND, "there is no file '" + name + "'");
  RCS_ASSIGN(id, slot_for(name));
  const std::lock_guard lock(mutex_);
  touch(id).exists = true;
  files_[id].exists = true;
  return id;
}

// A reused slot shows no old pages, because the removal has truncated its file.
Result<Store::FileId> Store::slot_for(const std::string& name) {
  if (const auto known = names_.find(name); known != names_.end()) return known->second;
  const bool may_reuse = free_slots_ == FreeSlots::reused ||
                         (free_slots_ == FreeSlots::reused_when_full && files_.size() >= kFilesMax);
  const auto slot = may_reuse ? std::ranges::find(files_, false, &File::exists) : files_.end();
  const auto id = static_cast<FileId>(slot - files_.begin());
  if (id >= kFilesMax)
    return Status(RAFTCS_ERR_RESOURCE_LIMIT, "a service has 1,024 files at most");
  if (id == files_.size()) files_.emplace_back();
  if (free_slots_ != FreeSlots::kept) changes_.emplace_back(ChangedName{id, files_[id].name});
  set_name(id, name);
  return id;
}

void Store::set_name(FileId id, const std::string& name) {
  File& file = files_[id];
  RCS_CHECK(!file.exists && file.size == 0);
  names_.erase(file.name);
  file.name = name;
  file.name_hash = hash_name(name);
  names_[name] = id;
}

// --- reading ------------------------------------------------------------------------------------

Status Store::read_page(FileId id, const File& file, uint64_t n, const PagePart& out) {
  std::shared_ptr<Layer> from;
  uint32_t slot = 0;
  uint64_t hash = 0;
  {
    const std::lock_guard lock(mutex_);
    for (auto layer = layers_.rbegin(); layer != layers_.rend() && from == nullptr; ++layer) {
      const Layer::Part* part = (*layer)->part(id);
      if (part == nullptr) continue;
      const Place* place = part->places.find(n);
      if (place != nullptr && place->is_here) {
        if (place->page != nullptr) {
          out.copy_from(*place->page);
          ++activity_->hits;
          return Status::ok();
        }
        from = *layer;
        slot = place->slot;
        hash = place->hash;
      } else if (n >= part->base) {
        return out.clear(), Status::ok();
      }
    }
    if (from == nullptr && below_ == nullptr) {
      RCS_ASSIGN(of_main, main_.hash_of(id, n));
      hash = of_main;
    }
    if (hash != 0 && hash == cached_page_hash_ && out.size < kPageBytes) {
      out.copy_from(cached_page_);
      ++activity_->hits;
      return Status::ok();
    }
  }
  if (from == nullptr && below_ != nullptr) return below_->read(id, n, out);
  if (hash == 0) return out.clear(), Status::ok();
  ++activity_->misses;
  Page page;
  const Status checked = read_twice([&]() -> Status {
    RCS_TRY(from != nullptr ? from->read(slot, &page) : main_.read(id, n, &page));
    if (hash_page(file.name_hash, n, page) == hash) return Status::ok();
    return {RAFTCS_ERR_CORRUPT, "page " + std::to_string(n) + " of the file '" + file.name +
                                    "' in " + where_.path("*") + " is corrupt"};
  });
  RCS_TRY(checked);
  out.copy_from(page);
  if (out.size == kPageBytes) return Status::ok();
  const std::lock_guard lock(mutex_);
  cached_page_ = page;
  cached_page_hash_ = hash;
  return Status::ok();
}

// Returns a page's hash as of the oldest `layers` layers. Requires: the mutex is locked.
Result<uint64_t> Store::hash_below(FileId id, uint64_t n, size_t layers) {
  while (layers-- > 0) {
    const Layer::Part* part = layers_[layers]->part(id);
    if (part == nullptr) continue;
    const Place* place = part->places.find(n);
    if (place != nullptr && place->is_here) return place->hash;
    if (n >= part->base) return uint64_t{0};
  }
  if (below_ != nullptr) return uint64_t{0};  // a store above a view needs no digest
  return main_.hash_of(id, n);
}

std::vector<Store::Named> Store::files() const {
  std::vector<Named> all;
  for (const File& file : files_) all.push_back({file.name, file.size, file.exists});
  return all;
}

Result<uint64_t> Store::hash(FileId id, uint64_t n) {
  refresh_all();
  const std::lock_guard lock(mutex_);
  return hash_below(id, n, layers_.size());
}

Result<size_t> Store::read(FileId id, uint64_t offset, void* out, size_t size) {
  const uint64_t end = files_[id].size;
  const size_t there =
      offset >= end ? 0 : static_cast<size_t>(std::min<uint64_t>(size, end - offset));
  auto* to = static_cast<uint8_t*>(out);
  for (size_t done = 0; done < there;) {
    const size_t at = (offset + done) % kPageBytes;
    const size_t part = std::min(there - done, kPageBytes - at);
    RCS_TRY(read_page(id, files_[id], (offset + done) / kPageBytes, {at, part, to + done}));
    done += part;
  }
  return there;
}

// --- writing ------------------------------------------------------------------------------------

// This function and remember() require that the mutex is locked.
Layer::Part& Store::touch(FileId id, uint64_t cut) {
  Layer::Part& part = live().part_at(id);
  const File& file = files_[id];
  const uint64_t base = part.is_touched ? part.base : pages_of(file.size);
  changes_.emplace_back(ChangedPart{id, part.is_touched, file.exists, file.size, base, cut});
  if (part.is_touched) return part;
  part.is_touched = true;
  part.exists = file.exists;
  part.size = file.size;
  part.base = base;
  return part;
}

// Saves the page for undo(). `is_replaced`: the caller overwrites all of it, which saves a copy.
void Store::remember(FileId id, uint64_t n, Place* place, bool is_replaced) {
  if (place->marked == mark_) return;
  ChangedPage change{id, n, {}};
  change.before.hash = place->hash;
  change.before.marked = place->marked;
  change.before.slot = place->slot;
  change.before.is_here = place->is_here;
  change.before.is_stale = place->is_stale;
  if (place->page != nullptr) {
    change.before.page =
        is_replaced ? std::make_unique_for_overwrite<Page>() : std::make_unique<Page>(*place->page);
    change.before.is_dirty = true;
  }
  place->slot = Layer::kNoSlot;  // undo() may need the old slot's contents
  place->marked = mark_;
  Change& kept = changes_.emplace_back(std::move(change));
  if (is_replaced) std::get<ChangedPage>(kept).before.page.swap(place->page);
}

Status Store::change(FileId id, uint64_t n, size_t at, const void* data, size_t size) {
  RCS_CHECK(at + size <= kPageBytes);
  std::unique_ptr<Page> fresh;
  uint64_t below = 0;
  bool keeps = false;
  {
    const std::lock_guard lock(mutex_);
    if (live().part(id) == nullptr) touch(id);
    const Place& place = live().part_at(id).places.at(n);
    if (place.page == nullptr) fresh = std::make_unique<Page>();
    keeps = views_.want(id, n);
    if (!place.is_here) {
      RCS_ASSIGN(hash, hash_below(id, n, layers_.size()));
      below = hash;
    }
  }
  if (fresh != nullptr && (size != kPageBytes || keeps))
    RCS_TRY(read_page(id, files_[id], n, fresh.get()));
  const std::lock_guard lock(mutex_);
  Place& place = live().part_at(id).places.at(n);
  if (!place.is_here) place.hash = below;
  remember(id, n, &place, size == kPageBytes && !keeps);
  place.is_here = true;
  if (fresh != nullptr) {
    place.page = std::move(fresh);
    order_.emplace_back(id, n);
    ++in_memory_;
  }
  if (keeps) views_.keep(id, n, *place.page);
  std::memcpy(place.page->bytes + at, data, size);
  place.is_dirty = true;
  if (!std::exchange(place.is_stale, true)) stale_.emplace_back(id, n);
  return Status::ok();
}

Status Store::write(FileId id, uint64_t offset, const void* data, size_t size) {
  if (!files_[id].exists) return {RAFTCS_ERR_NOT_FOUND, "the file was removed"};
  if (offset > INT64_MAX || size > INT64_MAX - offset)
    return {RAFTCS_ERR_TOO_LARGE, "a file has less than 2^63 bytes"};
  const auto* from = static_cast<const uint8_t*>(data);
  for (size_t done = 0; done < size;) {
    const size_t at = (offset + done) % kPageBytes;
    const size_t part = std::min(size - done, kPageBytes - at);
    RCS_TRY(change(id, (offset + done) / kPageBytes, at, from + done, part));
    done += part;
  }
  if (offset + size > files_[id].size) {
    const std::lock_guard lock(mutex_);
    touch(id).size = offset + size;
    files_[id].size = offset + size;
  }
  if (stale_.size() >= bounds_.stale_max) refresh_all();
  if (below_ != nullptr && in_memory_ > bounds_.pages_in_memory)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "a query exceeded its limit of temporary writes"};
  return in_memory_ > bounds_.pages_in_memory ? free_memory() : Status::ok();
}

Status Store::truncate(FileId id, uint64_t size) {
  if (!files_[id].exists) return {RAFTCS_ERR_NOT_FOUND, "the file was removed"};
  if (size > INT64_MAX) return {RAFTCS_ERR_TOO_LARGE, "a file has less than 2^63 bytes"};
  if (size < files_[id].size) return cut(id, size);
  const std::lock_guard lock(mutex_);
  touch(id).size = size;
  files_[id].size = size;
  return Status::ok();
}

// Shrinks the file. Bytes after the new end must read as zeros if the file grows again.
Status Store::cut(FileId id, uint64_t size) {
  const uint64_t keep = pages_of(size), had = pages_of(files_[id].size);
  if (const size_t at = size % kPageBytes; at != 0) {
    const Page zeros{};
    RCS_TRY(change(id, keep - 1, at, zeros.bytes, kPageBytes - at));
  }
  RCS_TRY(keep_for_views(id, keep, had));
  const std::lock_guard lock(mutex_);
  uint64_t gone = 0;
  for (uint64_t n = keep; n < had; ++n) {
    const Layer::Part* part = live().part(id);
    const Place* place = part == nullptr ? nullptr : part->places.find(n);
    if (place != nullptr && place->is_here) continue;
    RCS_ASSIGN(hash, hash_below(id, n, layers_.size()));
    gone += hash;
  }
  Layer::Part& part = touch(id, gone);
  sum_ -= gone;
  for (uint64_t n = part.places.next_block(keep); n < part.places.end();
       n = part.places.next_block(n + kGroupPages)) {
    for (uint64_t i = std::max(n, keep); i < n + kGroupPages; ++i) {
      Place& place = *part.places.find(i);
      if (!place.is_here) continue;
      sum_ -= place.hash;
      remember(id, i, &place);
      if (place.page != nullptr) --in_memory_;
      place = Place{};
    }
  }
  part.base = std::min(part.base, keep);
  // Allocate the group, so that its hashes are written.
  if (part.base % kGroupPages != 0) (void)part.places.at(part.base);
  part.size = files_[id].size = size;
  return Status::ok();
}

Status Store::remove(FileId id) {
  if (!files_[id].exists) return {RAFTCS_ERR_NOT_FOUND, "the file was removed"};
  RCS_TRY(cut(id, 0));
  const std::lock_guard lock(mutex_);
  touch(id).exists = false;
  files_[id].exists = false;
  return Status::ok();
}

// --- undoing ------------------------------------------------------------------------------------

void Store::mark() {
  changes_.clear();
  ++mark_;
}

Status Store::undo() {
  const std::lock_guard lock(mutex_);
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (auto* page = std::get_if<ChangedPage>(&*change))
      RCS_TRY(undo(page));
    else if (const auto* name = std::get_if<ChangedName>(&*change))
      set_name(name->file, name->before);
    else
      undo(std::get<ChangedPart>(*change));
  }
  mark();
  return Status::ok();
}

Status Store::undo(ChangedPage* change) {
  Place& place = live().part_at(change->file).places.at(change->page);
  sum_ += change->before.hash - (place.is_here ? place.hash : 0);
  if (place.page != nullptr) --in_memory_;
  place = std::move(change->before);
  if (place.page != nullptr) {
    ++in_memory_;
    order_.emplace_back(change->file, change->page);
  }
  if (place.is_stale) stale_.emplace_back(change->file, change->page);
  return Status::ok();
}

void Store::undo(const ChangedPart& change) {
  Layer::Part& part = live().part_at(change.file);
  File& file = files_[change.file];
  sum_ += change.cut;
  part.is_touched = change.was_touched;
  part.exists = file.exists = change.existed;
  part.size = file.size = change.size;
  part.base = change.base;
}

// --- hashes and memory --------------------------------------------------------------------------

void Store::refresh(FileId id, uint64_t n, Place* place) {
  const uint64_t hash = hash_page(files_[id].name_hash, n, *place->page);
  sum_ += hash - place->hash;
  place->hash = hash;
  place->is_stale = false;
}

void Store::refresh_all() {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, n] : stale_) {
    Place* place = live().part_at(id).places.find(n);
    if (place != nullptr && place->is_here && place->is_stale) refresh(id, n, place);
  }
  stale_.clear();
}

uint64_t Store::bytes() const {
  uint64_t bytes = 0;
  for (const File& file : files_) bytes += file.size;
  return bytes;
}

uint64_t Store::changed_bytes() const {
  return (layers_.back()->slots() + in_memory_) * kPageBytes;
}

uint64_t Store::digest() {
  refresh_all();
  uint64_t digest = sum_;
  for (const File& file : files_)
    if (file.exists) digest += hash_bytes(&file.size, sizeof file.size, file.name_hash);
  return digest;
}

// Spills the oldest pages to disk. If it is full, they stay in memory and the command continues.
Status Store::free_memory() {
  const std::lock_guard lock(mutex_);
  for (size_t freed = 0; freed < kFreedAtOnce && !order_.empty();) {
    const auto [id, n] = order_.front();
    Place* place = live().part_at(id).places.find(n);
    if (place != nullptr && place->page != nullptr) {
      if (place->is_stale) refresh(id, n, place);
      const Status put = live().put(place);
      if (put.code() == RAFTCS_ERR_NO_SPACE) return Status::ok();
      RCS_TRY(put);
      place->page.reset();
      --in_memory_;
      ++freed;
    }
    order_.pop_front();
  }
  update_is_behind();
  return Status::ok();
}

}  // namespace raftcs::files
