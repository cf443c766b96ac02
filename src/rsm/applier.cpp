// applier.cpp: entries and operations to their handlers; the running hash.
#include "rsm/applier.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::rsm {

void Applier::reset() {
  failed_ = Status::ok();
  resume_at_ = 0;
}

Status Applier::between_entries() const {
  if (!failed_.is_ok() || resume_at_ == 0) return failed_;
  return Status(RAFTCS_ERR_BAD_STATE, "an entry is applied in part: no snapshot until it is done");
}

Status Applier::apply(const raft::Entry& entry, ApplyOutput* out) {
  if (!failed_.is_ok()) return failed_;
  if (s_.alone ? entry.index <= s_.applied : entry.index != s_.applied.next()) {
    RCS_CHECK(!"entries are applied in order");
    return Status(RAFTCS_ERR_INTERNAL,
                  "entry " + to_string(entry.index) + " came after entry " + to_string(s_.applied));
  }
  index_ = entry.index;
  term_ = entry.term;
  now_ = std::max(s_.time, entry.time);  // a fault of a leader must not turn time back
  out_ = out;
  if (resume_at_ == 0) reply_bytes_before_ = s_.reply_bytes;
  s_.names.expire(now_);
  if (RCS_MUTANT("PS-11")) s_.applied = index_;
  if (entry.type == raft::EntryType::ops) {
    RCS_TRY(apply_ops(entry));
  } else if (entry.type != raft::EntryType::noop && entry.type != raft::EntryType::config) {
    return Status(RAFTCS_ERR_VERSION_MISMATCH,
                  "entry " + to_string(index_) + " is of type " +
                      std::to_string(static_cast<unsigned>(entry.type)) +
                      ", which this version does not know");
  }
  s_.ops_hash = mix(mix(s_.ops_hash, index_.value), entry.term.value);
  s_.ops_hash = mix(s_.ops_hash, static_cast<uint64_t>(now_.ns));
  s_.applied = index_;
  s_.term = entry.term;
  s_.time = now_;
  resume_at_ = 0;
  return Status::ok();
}

Status Applier::apply_ops(const raft::Entry& entry) {
  replies_hashed_ = out_->replies.size();
  OpsReader reader(entry.payload, resume_at_);
  Op op, transaction{std::in_place_type<Transaction>};
  for (;;) {
    if (const std::span<CommandView> plain = reader.next_plain(read_ahead_); !plain.empty()) {
      RCS_TRY(commands(plain));
      continue;
    }
    const size_t at = reader.position();
    if (reader.next_transaction(&std::get<Transaction>(transaction))) {
      if (Status status = apply_op(transaction, entry.payload.data() + at, reader.position() - at);
          !status.is_ok())
        return stop_at(at, std::move(status));
      continue;
    }
    if (!reader.next(&op)) break;
    if (const auto* c = std::get_if<Command>(&op)) {
      RCS_TRY(single_command(*c));
    } else if (Status status = apply_op(op, entry.payload.data() + at, reader.position() - at);
               !status.is_ok()) {
      return stop_at(at, std::move(status));
    }
  }
  RCS_TRY(flush());
  if (reader.failed()) {  // RC-08: never guess
    resume_at_ = reader.position();
    return Status(RAFTCS_ERR_VERSION_MISMATCH,
                  "entry " + to_string(index_) + " has an operation at byte " +
                      std::to_string(resume_at_) +
                      " that this release of raftcs does not understand: a later release wrote it; "
                      "upgrade this node");
  }
  hand_out_work(entry);
  return Status::ok();
}

// The entry resumes at the operation that failed, unless the halt is final.
Status Applier::stop_at(size_t at, Status why) {
  resume_at_ = at;
  if (s_.alone && why.code() == RAFTCS_ERR_PLUGIN_FAILED) failed_ = why;
  return why;
}

Status Applier::apply_op(const Op& op, const uint8_t* bytes, size_t size) {
  RCS_TRY(flush());
  uint64_t outcome = 0;
  RCS_TRY(std::visit([&](const auto& o) { return on(o, &outcome); }, op));
  hash_op(bytes, size, outcome);
  return Status::ok();
}

void Applier::hash_op(const uint8_t* bytes, size_t size, uint64_t outcome) {
  s_.ops_hash = mix(hash64(s_.ops_hash, bytes, size), outcome);
}

void Applier::hash_replies() {
  uint64_t h = s_.ops_hash;
  for (const Reply& r : std::span(out_->replies).subspan(replies_hashed_)) {
    h = mix(h, r.digest);
    h = mix(h, r.session.value);
    h = mix(h, r.id.value);
    h = mix(h, (static_cast<uint64_t>(r.kind) << 32) | static_cast<uint32_t>(r.app_code));
    h = hash64(h, r.data.data(), r.data.size());
  }
  s_.ops_hash = h;
  replies_hashed_ = out_->replies.size();
}

}  // namespace raftcs::rsm
