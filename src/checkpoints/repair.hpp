// repair.hpp: replaces the corrupt pages of a checkpoint in place, with pages of another member.
//
// The other member's checkpoint may be of another index, and corrupt elsewhere: a page is accepted
// if it has the expected hash. Nothing intact is changed, so two members can repair each other.
//
// Threads: none. Requires: no store writes the files.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "checkpoints/copy.hpp"

namespace raftcs::files {

class Repair {
 public:
  // `own` was opened read-only. `theirs` lists the other member's files.
  Repair(std::unique_ptr<Store> own, CopyList theirs)
      : store_(std::move(own)), own_(list_of(*store_)), theirs_(std::move(theirs)) {}

  // Continues the scan, and returns the next request; its count is 0 if the checkpoint is intact.
  // Both functions return NOT_FOUND if the other member has another version of a corrupt page.
  Result<CopyRequest> next();
  Status take(const CopyPart& part);

  uint64_t bytes_done() const { return bytes_before(own_, file_, page_); }
  uint64_t bytes_all() const { return bytes_before(own_, UINT32_MAX, 0); }

 private:
  Result<uint64_t> count_corrupt();

  const std::unique_ptr<Store> store_;
  const CopyList own_, theirs_;
  uint32_t file_ = 0;     // in own_
  uint64_t page_ = 0;     // all earlier pages are intact
  uint64_t corrupt_ = 0;  // consecutive pages from page_ on, which were requested
};

}  // namespace raftcs::files
