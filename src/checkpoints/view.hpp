// view.hpp: a point-in-time view of the files, for another thread to read.
//
// Threads: one at a time, concurrently with the store's.
#pragma once

#include <memory>

#include "checkpoints/store.hpp"

namespace raftcs::files {

class View {
 public:
  // Requires: no call changes the files meanwhile.
  explicit View(std::shared_ptr<Store> store)
      : store_(std::move(store)),
        moment_(store_->begin_view()),
        files_(moment_->files),
        free_slots_(store_->free_slots()) {}
  ~View() { store_->end_view(moment_); }
  View(const View&) = delete;
  View& operator=(const View&) = delete;

  const std::vector<FileState>& files() const { return files_; }
  FreeSlots free_slots() const { return free_slots_; }
  Status read(Store::FileId file, uint64_t page, const PagePart& out) const {
    return store_->read_page_at(moment_, file, page, out);
  }

 private:
  const std::shared_ptr<Store> store_;
  const Views::Place moment_;
  const std::vector<FileState> files_;
  const FreeSlots free_slots_;
};

}  // namespace raftcs::files
