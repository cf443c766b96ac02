// view.cpp: the part of Store that views need: see view.hpp.
#include "checkpoints/view.hpp"

#include <utility>

#include "checkpoints/no_disk.hpp"

namespace raftcs::files {

Views::Place Store::begin_view() {
  const std::lock_guard lock(mutex_);
  return views_.begin(files_);
}

void Store::end_view(Views::Place moment) {
  const std::lock_guard lock(mutex_);
  views_.end(moment);
}

void Store::end_views(const Status& why) {
  const std::lock_guard lock(mutex_);
  views_.end_all(why);
}

// Reads the current page, unless an older version was kept for this view. That is checked after the
// read, so that a concurrent change is noticed too.
Status Store::read_page_at(Views::Place moment, FileId id, uint64_t n, const PagePart& out) {
  const std::vector<File>& files = moment->files;
  if (id >= files.size() || n >= pages_of(files[id].size)) return out.clear(), Status::ok();
  Status read = read_page(id, files[id], n, out);
  std::unique_lock lock(mutex_);
  RCS_TRY(moment->ended);
  const Page* kept = views_.find(moment, id, n);
  if (kept == nullptr) {
    lock.unlock();
    return note(std::move(read));
  }
  out.copy_from(*kept);
  return Status::ok();
}

Status Store::keep_for_views(FileId id, uint64_t from, uint64_t to) {
  Page page;
  for (uint64_t n = from; n < to; ++n) {
    {
      const std::lock_guard lock(mutex_);
      if (views_.is_empty()) return Status::ok();
      if (!views_.want(id, n)) continue;
    }
    RCS_TRY(read_page(id, files_[id], n, &page));
    const std::lock_guard lock(mutex_);
    views_.keep(id, n, page);
  }
  return Status::ok();
}

std::unique_ptr<Store> Store::above_views(const Bounds& bounds) {
  static NoDisk no_disk;
  Bounds without_hashes = bounds;
  without_hashes.stale_max = SIZE_MAX;
  return std::unique_ptr<Store>(new Store(no_disk, {}, without_hashes));
}

void Store::begin_on(std::shared_ptr<const View> view) {
  below_ = std::move(view);
  files_ = below_->files();
  free_slots_ = below_->free_slots();
  names_.clear();
  for (FileId id = 0; id < files_.size(); ++id) names_[files_[id].name] = id;
  layers_.clear();
  begin_layer();
  mark();
  stale_.clear();
  order_.clear();
  in_memory_ = 0;
}

}  // namespace raftcs::files
