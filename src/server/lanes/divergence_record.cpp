// divergence_record.cpp: see divergence_record.hpp. The formats are in
// docs/internals/storage-format.md.
#include "server/lanes/divergence_record.hpp"

#include <sstream>

#include "storage/identity_file.hpp"

namespace raftcs::server {
namespace {

// Release 64bdd57 reads only the first file, and at most 64 bytes of it.
constexpr char kDiffersName[] = "differs", kVotesName[] = "votes";
constexpr size_t kAuditFileBytesMax = 128 * (wire::kOverruledMax + 1);

void write_replies(std::ostream& out, const wire::ReplyDigest& replies) {
  out << std::to_string(replies.entry.value) << ' ' << std::to_string(replies.part) << ' '
      << std::to_string(replies.digest);
}

std::istream& read_replies(std::istream& in, wire::ReplyDigest* replies) {
  return in >> replies->entry.value >> replies->part >> replies->digest;
}

}  // namespace

// An empty text removes the file.
Status DivergenceRecord::store(const char* name, const std::string& text) {
  const std::string path = where_.path(name);
  if (!text.empty()) return storage::replace_file(fs_, path, Bytes::copy(text));
  RCS_ASSIGN(exists, fs_.exists(path));
  return exists ? fs_.remove(path) : Status::ok();
}

Result<std::optional<std::string>> DivergenceRecord::load(const char* name) const {
  RCS_ASSIGN(exists, fs_.exists(where_.path(name)));
  if (!exists) return std::optional<std::string>();
  RCS_ASSIGN(bytes, storage::read_small_file(fs_, where_.path(name), kAuditFileBytesMax));
  return std::optional(bytes.str());
}

void DivergenceRecord::write() {
  if (!unwritten_) return;
  std::ostringstream differs, votes;
  if (const auto& own = unwritten_->divergence) {
    write_replies(differs, own->expected);
    differs << '\n';
    write_replies(votes << "own ", own->expected);
    votes << ' ' << to_string(own->expected.term) << ' ' << std::to_string(own->vote) << ' '
          << to_string(own->tainted_to) << '\n';
  }
  for (const wire::ReplyDigest& verdict : unwritten_->overruled) {
    write_replies(votes << "majority ", verdict);
    votes << ' ' << to_string(verdict.term) << '\n';
  }
  if (store(kVotesName, votes.str()).is_ok() && store(kDiffersName, differs.str()).is_ok() &&
      fs_.sync_directory(where_.directory).is_ok())
    unwritten_.reset();
}

Result<AuditRecord> DivergenceRecord::recall() const {
  if (unwritten_) return *unwritten_;
  const auto corrupt = [this](const char* name) {
    return Status(RAFTCS_ERR_CORRUPT, where_.path(name) + " is corrupt: remove it if this member " +
                                          "has the same plugin file as the others");
  };
  AuditRecord record;
  RCS_ASSIGN(differs, load(kDiffersName));
  if (differs) {
    std::istringstream in(*differs);
    record.divergence = AuditRecord::Divergence{};
    if (!read_replies(in, &record.divergence->expected)) return corrupt(kDiffersName);
  }
  RCS_ASSIGN(votes, load(kVotesName));
  std::istringstream in(votes.value_or(""));
  for (std::string kind; in >> kind;) {
    AuditRecord::Divergence line;
    read_replies(in, &line.expected);
    const bool is_noted = record.divergence && record.divergence->expected == line.expected;
    in >> line.expected.term.value;
    if (kind == "majority" && in)
      record.overruled.push_back(line.expected);
    else if (kind != "own" || !(in >> line.vote >> line.tainted_to.value))
      return corrupt(kVotesName);
    else if (is_noted)
      record.divergence = line;
  }
  return record;
}

}  // namespace raftcs::server
