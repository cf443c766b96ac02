// difference_note.cpp: see difference_note.hpp.
#include "server/lanes/difference_note.hpp"

#include <sstream>

#include "storage/identity_file.hpp"

namespace raftcs::server {
namespace {

// "1042 0 7283645519283746551": the entry, the part of its answers, and their digest in the log.
constexpr char kDiffersName[] = "differs";
constexpr size_t kDiffersBytesMax = 64;

}  // namespace

void DifferenceNote::write() {
  if (!unwritten_) return;
  const std::string text = to_string(unwritten_->entry) + " " + std::to_string(unwritten_->part) +
                           " " + std::to_string(unwritten_->digest) + "\n";
  if (storage::replace_file(fs_, where_.path(kDiffersName), Bytes::copy(text)).is_ok() &&
      fs_.sync_directory(where_.directory).is_ok())
    unwritten_.reset();
}

Result<std::optional<rsm::AnswersTaken>> DifferenceNote::read() const {
  const std::string path = where_.path(kDiffersName);
  RCS_ASSIGN(is_there, fs_.exists(path));
  if (!is_there) return std::optional<rsm::AnswersTaken>();
  RCS_ASSIGN(bytes, storage::read_small_file(fs_, path, kDiffersBytesMax));
  std::istringstream in(bytes.str());
  rsm::AnswersTaken logs;
  if (in >> logs.entry.value >> logs.part >> logs.digest) return std::optional(logs);
  return Status(RAFTCS_ERR_CORRUPT, path + " is damaged: remove it if this member has the same " +
                                        "plugin file as the others");
}

Result<std::optional<rsm::AnswersTaken>> DifferenceNote::recall(Index begins_at) {
  RCS_ASSIGN(noted, unwritten_ ? Result(unwritten_) : read());
  if (!noted || noted->entry > begins_at) return noted;
  unwritten_.reset();
  (void)fs_.remove(where_.path(kDiffersName));  // else at the next beginning
  return std::optional<rsm::AnswersTaken>();
}

}  // namespace raftcs::server
