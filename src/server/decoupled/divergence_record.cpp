// divergence_record.cpp: see divergence_record.hpp. The formats are in
// docs/internals/storage-format.md.
#include "server/decoupled/divergence_record.hpp"

#include <sstream>

#include "storage/text_file.hpp"

namespace raftcs::server {
namespace {

// Release 64bdd57 reads only the first file, and at most 64 bytes of it.
constexpr char kDivergedFileName[] = "differs", kVotesFileName[] = "votes";
// Release eb4dfb2a ignores a line "own" that does not repeat the first file.
constexpr std::string_view kVotesLabel = "own 0 0 0 0 0 ";

void write_replies(std::ostream& out, const wire::ReplyDigest& replies) {
  out << std::to_string(replies.entry.value) << ' ' << std::to_string(replies.part) << ' '
      << std::to_string(replies.digest);
}

std::istream& read_replies(std::istream& in, wire::ReplyDigest* replies) {
  return in >> replies->entry.value >> replies->part >> replies->digest;
}

std::optional<AuditRecord> parse_votes(const std::string& text) {
  AuditRecord record;
  std::istringstream in(text);
  for (std::string kind; in >> kind;) {
    AuditRecord::Divergence line;
    read_replies(in, &line.expected) >> line.expected.term.value;
    if (kind == "majority" && in)
      record.overruled.push_back(line.expected);
    else if (kind == "own" && in >> line.vote >> line.tainted_to.value)
      record.divergence = line;
    else
      return std::nullopt;
  }
  return record;
}

}  // namespace

// An empty text removes the file.
Status DivergenceRecord::store(const char* name, const std::string& text, std::string_view label) {
  const std::string path = where_.path(name);
  if (!text.empty()) return storage::write_text_file(fs_, path, text, label);
  RCS_ASSIGN(exists, fs_.exists(path));
  return exists ? fs_.remove(path) : Status::ok();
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
  if (store(kVotesFileName, votes.str(), kVotesLabel).is_ok() &&
      store(kDivergedFileName, differs.str(), storage::kChecksumLabel).is_ok() &&
      fs_.sync_directory(where_.directory).is_ok())
    unwritten_.reset();
}

// A corrupt verdict must never reach the other members. They repeat the verdicts that are lost.
Result<AuditRecord> DivergenceRecord::recall() {
  using State = storage::TextFile::State;
  if (unwritten_) return *unwritten_;
  RCS_ASSIGN(differs, storage::read_text_file(fs_, where_.path(kDivergedFileName)));
  RCS_ASSIGN(votes, storage::read_text_file(fs_, where_.path(kVotesFileName), kVotesLabel));
  AuditRecord record;
  if (auto parsed = parse_votes(votes.text))
    record = std::move(*parsed);
  else
    votes.state = State::corrupt;

  AuditRecord::Divergence noted;
  if (std::istringstream in(differs.text); differs.state == State::missing) {
    record.divergence.reset();
  } else if (!read_replies(in, &noted.expected)) {
    differs.state = State::corrupt;
    if (!record.divergence)
      return Status(RAFTCS_ERR_CORRUPT, where_.path(kDivergedFileName) +
                                            " is corrupt: remove it if this member has the " +
                                            "same plugin file as the others");
  } else {
    // Without the line "own", any checkpoint since the divergence may be wrong.
    if (votes.state == State::corrupt) noted.tainted_to = Index(UINT64_MAX);
    wire::ReplyDigest repeated = record.divergence.value_or(noted).expected;
    repeated.term = {};
    if (!record.divergence || repeated != noted.expected) record.divergence = noted;
  }

  for (const auto& [name, state] :
       {std::pair(+kDivergedFileName, differs.state), std::pair(+kVotesFileName, votes.state)}) {
    if (state == State::corrupt && warn_)
      warn_(where_.path(name) + " is corrupt and is rewritten; check the disk");
    if (state == State::corrupt || state == State::unchecked) unwritten_ = record;
  }
  write();
  return record;
}

}  // namespace raftcs::server
