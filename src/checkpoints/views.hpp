// views.hpp: retains old page versions while point-in-time views read them.
//
// A view costs nothing until a page changes. The old page then moves to the newest view, where
// older views also find it.
//
// Threads: none; Store guards it.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/result.hpp"
#include "checkpoints/page.hpp"

namespace raftcs::files {

struct FileState {
  std::string name;
  uint64_t name_hash = 0;
  uint64_t size = 0;
  bool exists = false;
};

class Views {
 public:
  struct Moment {
    std::vector<FileState> files;  // by number
    std::unordered_map<uint64_t, std::unique_ptr<Page>> kept;
    Status ended;  // if not OK, why the view can no longer be read
  };
  using Place = std::list<Moment>::iterator;

  explicit Views(size_t pages_max) : pages_max_(pages_max) {}
  Place begin(std::vector<FileState> files) {
    return moments_.insert(moments_.end(), {std::move(files), {}, {}});
  }
  void end(Place moment);
  void end_all(const Status& why);

  bool is_empty() const { return moments_.empty() || !moments_.back().ended.is_ok(); }
  // Must this page be kept before it changes?
  bool want(uint32_t file, uint64_t page) const;
  void keep(uint32_t file, uint64_t page, const Page& contents);
  const Page* find(Place moment, uint32_t file, uint64_t page) const;  // null: it has not changed

 private:
  static uint64_t key(uint32_t file, uint64_t page) { return uint64_t{file} << 52 | page; }

  const size_t pages_max_;  // keeping more pages cancels the oldest view
  size_t pages_ = 0;
  std::list<Moment> moments_;  // oldest first
};

}  // namespace raftcs::files
