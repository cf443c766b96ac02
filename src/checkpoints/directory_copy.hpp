// directory_copy.hpp: receives a directory's checkpoint from another member or a backup, with
// several pieces in flight.
//
// Each complete file is verified, synced and kept under its hash, so an interrupted transfer
// resumes. A file that is already here, also in another checkpoint, is verified instead of fetched.
// No existing checkpoint is harmed. Equal files get an inode each: they may have different modes,
// and an inode has a limited number of links.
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

#include "checkpoints/directory_reader.hpp"

namespace raftcs::files {

class DirectoryCopy final : public CheckpointReceiver {
 public:
  static Result<std::unique_ptr<DirectoryCopy>> begin(sys::FileSystem& fs, DirectoryRoot root,
                                                      uint64_t index, CopyList list);

  Result<std::vector<Bytes>> requests(uint64_t window_bytes) override;
  Status take(const Bytes& answer) override;
  State progress() const override;
  Status finish(bool is_engine_corrupt) override;
  bool resume(const std::optional<CheckpointId>& next_id) override;

  // The same with pieces instead of messages.
  Result<std::vector<Piece>> next(uint64_t window_bytes);
  Status take(Piece reply);  // in any order. CORRUPT: a file does not have its hash
  bool is_complete() const { return done_ == manifest_.local.size(); }
  Status finish();  // makes the checkpoint durable. Requires: is_complete()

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
  uint64_t offset() const { return hasher_.bytes(); }
  uint64_t cost_of(uint64_t piece_bytes) const;
  bool is_local(size_t file) const;
  bool is_hole(size_t file, uint64_t at) const { return entry(file).hole_from(at).begin <= at; }
  bool needs_fetch() const { return source_ == nullptr && (offset() > 0 || !is_local(done_)); }
  Status settle();
  Result<bool> can_link(const std::string& candidate) const;
  Status read_local(uint64_t* budget_bytes);
  Status create_part();
  Status write(uint64_t at, std::span<const uint8_t> data);
  Status end_file();
  void file_done(BlockHasher::Hashes hashes);
  void skip_empty_entries();
  void restart_file();
  Status place(size_t file, const std::string& target);

  sys::FileSystem& fs_;
  const DirectoryRoot root_;
  const CheckpointId id_;
  const StreamLayout layout_;
  Manifest manifest_;
  std::map<Content, std::vector<std::string>> candidates_;  // local files that are not verified
  std::map<Content, size_t> verified_;                      // the first entry with this content

  // The files before `done_` are staged. The next is not empty, and hashed up to offset().
  size_t done_ = 0;
  BlockHasher hasher_;
  std::unique_ptr<sys::File> source_;  // a local file that they came from
  std::unique_ptr<sys::File> part_;    // where they were written, unless `source_` can be linked
  std::deque<Request> requests_;       // consecutive, from there on
  uint64_t in_flight_bytes_ = 0;       // their cost
  size_t messages_in_flight_ = 0;      // a sender drops what exceeds its queue
  uint64_t bytes_ = 0;                 // received
};

}  // namespace raftcs::files
