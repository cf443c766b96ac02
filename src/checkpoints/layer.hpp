// layer.hpp: the pages that changed between two checkpoints, and the file that stores them.
//
// The file has the pages in the order in which they were written, then a table, then a trailer.
// Pages may be written while the layer still changes, to free memory. Only save() completes it.
//
// For each group of kGroupPages pages with a change, the table has the hashes of the whole group.
// They share a sector of the main files, which an interrupted merge may leave with any contents.
// The next merge rewrites the whole sector from the table.
//
// Threads: none; Store defines which thread may use what.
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
#include "checkpoints/page.hpp"
#include "checkpoints/paths.hpp"
#include "checkpoints/sparse_array.hpp"
#include "checkpoints/write_throttle.hpp"

namespace raftcs::files {

constexpr uint64_t kGroupPages = 64;  // their 8-byte hashes fill a sector

// Identifies a checkpoint: the index of its last log entry, and a number if the entry has several.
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
  struct Place {                 // the location and state of one page
    std::unique_ptr<Page> page;  // null: the page is not in memory
    uint64_t hash = 0;
    uint64_t marked = 0;  // for Store::undo
    uint32_t slot = kNoSlot;
    bool is_here = false;   // this layer has the page; otherwise an older one has it
    bool is_stale = false;  // `hash` predates the last write
    bool is_dirty = false;  // the page in memory is not yet written to its slot
  };
  struct Part {        // the changes to one file
    std::string name;  // set when the layer is frozen; other layers may have another in this slot
    bool is_touched = false;
    bool exists = false;
    uint64_t size = 0;
    // From this page on, pages not in this layer are zeros, whatever older ones have.
    uint64_t base = 0;
    SparseArray<Place, kGroupPages> places;
  };

  Layer(sys::FileSystem& fs, Where where, std::string name)
      : fs_(fs), where_(std::move(where)), name_(std::move(name)) {}

  // The labels in the trailer of a complete layer.
  struct Head {
    Label parent, label;
  };
  // Returns nullopt if the file has no valid trailer.
  static Result<std::optional<Head>> read_head(sys::FileSystem& fs, const std::string& path);
  // Loads a complete layer; its pages stay in the file. Calls `hashes` for each page of a stored
  // group that is not in the layer.
  using HashVisitor = std::function<Status(uint32_t file, uint64_t page, uint64_t hash)>;
  Status load(const HashVisitor& hashes);

  const Part* part(uint32_t file) const {  // null: the file is unchanged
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
  // Whether a merge writes this group's hashes: a page of it changed, or the file was cut within
  // it.
  static bool has_hashes(const Part& part, uint64_t group);

  // NO_SPACE: the page stays in memory.
  Status put(Place* place);
  Status read(uint32_t slot, Page* out) const;
  // The layer is durable on return. `hash_of` returns the hash of a page that is not in the layer.
  // Requires: the layer no longer changes, and no hash is stale.
  using HashOf = std::function<Result<uint64_t>(uint32_t file, uint64_t page)>;
  Status save(const HashOf& hash_of, WriteThrottle& pace);
  // Frees the pages, which must be in the file. Locks the readers' mutex for one page at a time.
  void drop_pages(std::mutex& mutex);
  Status remove();
  // Frees the disk space of a removed layer. Requires: no other thread reads this object.
  void shrink(WriteThrottle& pace);

  Label parent, label;
  uint64_t sum = 0;  // the sum of all page hashes at this checkpoint
  bool is_complete = false;

 private:
  Status open_file();
  Status put_pages(WriteThrottle& pace);
  Status put_again(WriteThrottle& pace);
  Status write_rest(const HashOf& hash_of, WriteThrottle& pace);
  Result<std::vector<uint8_t>> encode_table(const HashOf& hash_of);

  sys::FileSystem& fs_;
  const Where where_;
  const std::string name_;
  std::unique_ptr<sys::File> file_;
  uint32_t slots_ = 0;
  uint32_t spilled_ = 0;      // slots that were in use before the first save()
  bool is_in_doubt_ = false;  // save() has failed, so written pages may never reach the disk
  std::vector<Part> parts_;
};

}  // namespace raftcs::files
