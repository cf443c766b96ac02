// layer.hpp: the pages that changed between two states of the files, and the file that keeps them.
//
// The file is pages in the order in which they were put there, then a table, then a trailer. It may
// be written while the layer still changes, to free memory. Only save() makes it complete.
//
// The table has the hashes of kGroupPages pages wherever one of them has changed. Their hashes
// share a sector of the main files, which a merge that is interrupted may leave with any contents;
// the next attempt has all of them from here.
//
// Threads: none; Store says who may use what.
#pragma once

#include <algorithm>
#include <compare>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "files/page.hpp"
#include "files/paths.hpp"
#include "files/sparse_array.hpp"
#include "files/write_throttle.hpp"

namespace raftcs::files {

constexpr uint64_t kGroupPages = 64;  // of 8 bytes: a sector

// Names a state: the entry of the log that led to it, and a number where an entry has several.
struct Label {
  uint64_t index = 0, part = 0;
  auto operator<=>(const Label&) const = default;
};

// A single failed read, such as a transient EIO, is not yet corruption.
template <class Read>
Status read_twice(const Read& read) {
  const Status first = read();
  return first.code() == RAFTCS_ERR_CORRUPT ? read() : first;
}

class Layer {
 public:
  static constexpr uint32_t kNoSlot = UINT32_MAX;
  struct Place {                 // of a page
    std::unique_ptr<Page> page;  // null: it is in the file
    uint64_t hash = 0;
    uint64_t marked = 0;  // for Store::undo
    uint32_t slot = kNoSlot;
    bool is_here = false;   // else the page is that of an older layer
    bool is_stale = false;  // `hash` is of earlier contents
    bool is_dirty = false;  // the slot has earlier contents, or none
  };
  struct Part {  // of one of the files
    bool is_touched = false;
    bool exists = false;
    uint64_t size = 0;
    uint64_t base = 0;  // what is not here from this page on is zeros, whatever older layers have
    SparseArray<Place, kGroupPages> places;
  };

  Layer(sys::FileSystem& fs, Where where, std::string name)
      : fs_(fs), where_(std::move(where)), name_(std::move(name)) {}

  // A complete one from its file. Its pages stay there.
  struct Head {
    Label parent, label;
  };
  // Without a value if the file has no valid trailer.
  static Result<std::optional<Head>> read_head(sys::FileSystem& fs, const std::string& path);
  // `hashes` is told the hash of each page of a group that is not in the layer.
  using Told = std::function<Status(uint32_t file, uint64_t page, uint64_t hash)>;
  Status load(std::vector<std::string>* names, const Told& hashes);

  const Part* part(uint32_t file) const {  // null: nothing of it has changed
    return file < parts_.size() && parts_[file].is_touched ? &parts_[file] : nullptr;
  }
  Part& part_at(uint32_t file) {
    if (file >= parts_.size()) parts_.resize(file + 1);
    return parts_[file];
  }
  // Whether this layer hides what older layers have for the page.
  bool replaces(uint32_t file, uint64_t page) const;
  std::string path() const { return where_.path(name_); }
  size_t parts() const { return parts_.size(); }
  uint64_t slots() const { return slots_; }  // pages in the file
  // Does a merge write the hashes of this group? Also where the file was cut in the middle of one.
  static bool has_hashes(const Part& part, uint64_t group);

  // NO_SPACE: the page stays in memory.
  Status put(Place* place);
  Status read(uint32_t slot, Page* out) const;
  // Durable on return. `hash_of` gives the hash of a page that is not here. Requires: nothing of it
  // changes any more, and no hash is stale.
  using HashOf = std::function<Result<uint64_t>(uint32_t file, uint64_t page)>;
  Status save(const std::vector<std::string>& names, const HashOf& hash_of, Pace& pace);
  // They are in the file. Who reads them holds the mutex, and never waits long for it.
  void drop_pages(std::mutex& mutex);
  Status remove();
  // Gives back the space of one that was removed. Requires: no other thread reads this object.
  void shrink(Pace& pace);

  Label parent, label;
  uint64_t sum = 0;  // of the hashes of all pages in this state
  bool is_complete = false;

 private:
  Status open_file();
  Status put_pages(Pace& pace);
  Status put_again(const std::vector<std::string>& names, Pace& pace);
  Status write_rest(const std::vector<std::string>& names, const HashOf& hash_of, Pace& pace);
  Result<std::vector<uint8_t>> encode_table(const std::vector<std::string>& names,
                                            const HashOf& hash_of);

  sys::FileSystem& fs_;
  const Where where_;
  const std::string name_;
  std::unique_ptr<sys::File> file_;
  uint32_t slots_ = 0;
  uint32_t spilled_ = 0;      // slots that were in use before the first save()
  bool is_in_doubt_ = false;  // save() has failed: what the file has may never reach the disk
  std::vector<Part> parts_;
};

}  // namespace raftcs::files
