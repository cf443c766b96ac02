// directory_copy.hpp: receives a directory's checkpoint from another member or a backup, with
// several pieces in flight.
//
// Each complete file is verified, synced and kept under its hash, so an interrupted transfer
// resumes. A file that is already here, also in another checkpoint, is verified instead of fetched.
// No existing checkpoint is harmed.
//
// Threads: one at a time.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "checkpoints/directory/directory_reader.hpp"

namespace raftcs::files {

constexpr size_t kPiecesInFlightMax = 16;

class DirectoryCopy {
 public:
  static Result<std::unique_ptr<DirectoryCopy>> begin(sys::FileSystem& fs, DirectoryRoot root,
                                                      uint64_t index, CopyList list);
  const CheckpointId& id() const { return id_; }

  // Returns further requests, so that up to `window_bytes` are in flight.
  Result<std::vector<Piece>> next(uint64_t window_bytes);
  Status take(Piece reply);  // in any order. CORRUPT: a file does not have its hash
  void forget_requests() { requests_.clear(); }  // their replies may be lost
  bool is_complete() const { return done_ == manifest_.local.size(); }
  Status finish();  // makes the checkpoint durable. Requires: is_complete()

  uint64_t bytes() const { return bytes_; }  // received
  uint64_t bytes_done() const { return bytes_done_ + offset_; }
  uint64_t bytes_all() const { return bytes_all_; }

 private:
  using Content = std::pair<uint64_t, uint64_t>;  // hash and size
  struct Request {
    Piece piece;
    bool is_answered = false;
  };

  DirectoryCopy(sys::FileSystem& fs, DirectoryRoot root, uint64_t index, CopyList list);
  Status find_local_files();
  const CopyList::File& entry(size_t file) const { return manifest_.list.files[file]; }
  Content content(size_t file) const { return {entry(file).hash, entry(file).size}; }
  std::string staged(size_t file) const;
  bool needs_fetch(size_t file) const;
  Status settle();
  Status verify_local(uint64_t* budget_bytes);
  Status write(const Bytes& data);
  void file_done(std::vector<uint64_t> blocks);
  Status place(size_t file, const std::string& target);

  sys::FileSystem& fs_;
  const DirectoryRoot root_;
  const CheckpointId id_;
  Manifest manifest_;
  std::map<Content, std::vector<std::string>> candidates_;  // local files that are not verified
  std::map<Content, size_t> verified_;                      // the first entry with this content

  // The files before `done_` are staged. `offset_` bytes of the next are written or verified.
  size_t done_ = 0;
  uint64_t offset_ = 0;
  std::unique_ptr<sys::File> file_;
  BlockHasher hasher_;
  std::deque<Request> requests_;  // consecutive, from there on
  uint64_t bytes_ = 0, bytes_done_ = 0, bytes_all_ = 0;
};

}  // namespace raftcs::files
