// shared_mark.cpp: see shared_mark.hpp.
#include "storage/shared_mark.hpp"

#include <algorithm>

#include "raft/membership.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::storage {
namespace {

constexpr char kSharedText[] = "This node has had other members beside it.\n";

}  // namespace

Result<bool> is_shared(sys::FileSystem& fs, const std::string& directory) {
  return fs.exists(join_path(directory, kSharedName));
}

bool SharedMark::names_others(const raft::Membership& membership) const {
  return std::any_of(membership.members.begin(), membership.members.end(),
                     [this](const raft::Member& m) { return m.id != self_; });
}

bool SharedMark::names_others(const std::vector<raft::Entry>& entries) const {
  return std::any_of(entries.begin(), entries.end(), [this](const raft::Entry& e) {
    if (e.type != raft::EntryType::config) return false;
    auto membership = raft::decode_membership(e.payload);
    return membership && names_others(*membership);
  });
}

Status SharedMark::open(const raft::BootImage& image) {
  RCS_ASSIGN(there, is_shared(fs_, directory_));
  made_ = there;
  const bool others =
      (image.snapshot && names_others(image.snapshot->membership)) || names_others(image.entries);
  const Status made = others ? make() : Status::ok();
  // Opening must not need new disk space. On a full disk, the directory stays without the marker.
  return made.code() == RAFTCS_ERR_NO_SPACE ? Status::ok() : made;
}

Status SharedMark::before(const WriteBatch& batch) {
  const bool others = (batch.reset_log && names_others(batch.reset_log->membership)) ||
                      (!made_ && names_others(batch.append));
  return others ? make() : Status::ok();
}

Status SharedMark::make() {
  if (made_) return Status::ok();
  const std::string path = join_path(directory_, kSharedName);
  RCS_ASSIGN(there, fs_.exists(path));  // it may exist without being durable
  if (!there) RCS_TRY(write_new_file(fs_, path, Bytes::copy(kSharedText)));
  RCS_TRY(fs_.sync_directory(directory_));
  made_ = true;
  return Status::ok();
}

}  // namespace raftcs::storage
