// main_pages.hpp: the files as they were at the last layer that was merged, on disk.
//
//   meta      which checkpoint this is: its label, and the names and sizes of the files
//   pages-N   the pages of file N, each at its offset
//   hashes-N  the hash of each page; 0: zeros, whatever pages-N has there
//
// A merge writes the files in place, and meta last. If it is interrupted, meta still references the
// previous checkpoint, and the layer has every page that may be torn: reads check the layer first,
// and the next merge rewrites those pages.
//
// Threads: one for merge(), another for everything else. The mutex guards shared data.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "checkpoints/layer.hpp"

namespace raftcs::files {

// Called after each run of pages is written. It may block, to throttle the merge.
using Wrote = std::function<Status(sys::File& file, size_t bytes)>;

// Decides about a page that a merge cannot read from the layer. OK: the merge skips it.
using BadPage = std::function<Status(uint32_t file, uint64_t page, const Status& why)>;

class MainPages {
 public:
  struct File {
    std::string name;
    uint64_t size = 0;
    bool exists = false;
  };
  MainPages(sys::FileSystem& fs, Where where, std::mutex& mutex)
      : fs_(fs), where_(std::move(where)), mutex_(mutex) {}

  // Without meta there are no files, and the label is zero. With `to_read`, nothing is written.
  Status open(bool to_read);
  const Label& label() const { return label_; }
  uint64_t sum() const { return sum_; }
  std::vector<File> files() const;

  // These three require that the mutex is locked.
  Result<uint64_t> hash_of(uint32_t file, uint64_t page);
  Result<uint64_t> hashes_end(uint32_t file) const;  // no hash is stored from this page on
  Status set_hash(uint32_t file, uint64_t page, uint64_t hash);

  Status read(uint32_t file, uint64_t page, Page* out) const;
  Status merge(const Layer& layer, const Wrote& wrote, const BadPage& bad_page);
  std::string pages_path(uint32_t file) const { return path("pages-", file); }
  Status rename(const Label& label) { return write_meta(label, sum_, nullptr); }

 private:
  static constexpr size_t kBlock = kPageBytes / sizeof(uint64_t);  // hashes read at a time
  struct Stored : File {
    std::shared_ptr<sys::File> pages;  // shared: a reader may still use a removed file
    std::unique_ptr<sys::File> hashes;
    SparseArray<uint64_t, kBlock> hash;  // a cache, filled on demand
  };
  std::string path(const char* kind, uint32_t file) const {
    return where_.path(kind + std::to_string(file));
  }
  Status remove_unknown();
  Status open_file(uint32_t file, bool to_read = false);
  Result<uint64_t*> place_of_hash(Stored* file, uint64_t page);
  Status cut(Stored* file, uint64_t base);
  Status merge_pages(const Layer& layer, uint32_t number, const Wrote& wrote,
                     const BadPage& bad_page);
  Status merge_hashes(const Layer::Part& part, Stored* file);
  Status sync(const Layer& layer);
  // Describes the files with `changes` applied, or as they are if it is null.
  Status write_meta(const Label& label, uint64_t sum, const Layer* changes);

  sys::FileSystem& fs_;
  const Where where_;
  std::mutex& mutex_;
  Label label_;
  uint64_t sum_ = 0;
  std::vector<std::unique_ptr<Stored>> files_;  // by number
};

}  // namespace raftcs::files
