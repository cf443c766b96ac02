// idempotent_commands.cpp: a command with an idempotency key runs once, across retries and senders.
//
// Idempotency keys are scoped to a service and the owner of the access key. Deduplication within a
// session (commands.cpp) still applies: a reply found by key is cached in the session too.
#include <algorithm>

#include "rsm/applier.hpp"
#include "rsm/moved_keys.hpp"

namespace raftcs::rsm {
namespace {

// The owner is length-prefixed, so that the keys of different owners cannot collide.
std::string key_of_owner(ServiceNum service, const Bytes& owner, const Bytes& name) {
  ByteWriter key(owner.size() + name.size() + 16);
  key.varint(service.value);
  key.blob(owner);
  key.raw(name.data(), name.size());
  return {reinterpret_cast<const char*>(key.data()), key.size()};
}

}  // namespace

std::string Applier::stored_key(ServiceNum service, const CommandName& name) {
  return key_of_owner(service, name.scope == KeyScope::securing ? Bytes() : name.owner, name.name);
}

std::optional<std::string> Applier::other_key(ServiceNum service, const CommandName& name) {
  if (name.scope == KeyScope::owner) return std::nullopt;
  return key_of_owner(service, name.scope == KeyScope::securing ? name.owner : Bytes(), name.name);
}

// Returns true if the command must not run: it has been answered, or will be together with the
// first command of its key. Otherwise sets *name to the key's new record, if one is made.
Result<bool> Applier::knows(const CommandView& op, Session* session, uint64_t* name) {
  std::string key = stored_key(op.service, *op.name);
  uint64_t num = 0;
  std::optional<NamedReply> stored;
  const auto look_up = [&](const std::string& form) -> Status {
    num = s_.names.find(form);
    if (num != 0 && s_.names.at(num).state == NamedReply::State::running) {
      RCS_TRY(flush());  // the first command's reply is needed
      num = s_.names.find(form);
    }
    if (num == 0) stored = find_stored_key(s_, *s_.service(op.service), form, now_);
    return Status::ok();
  };
  // The owner's own key comes first, in case both forms exist.
  const std::optional<std::string> other = other_key(op.service, *op.name);
  const bool is_securing = op.name->scope == KeyScope::securing;
  RCS_TRY(look_up(other && is_securing ? *other : key));
  if (other && num == 0 && !stored) RCS_TRY(look_up(is_securing ? key : *other));
  const uint64_t same =
      op.name->same != 0 ? op.name->same : hash64(0, op.payload.data(), op.payload.size());
  const std::optional<CallFingerprint>& fingerprint = op.name->fingerprint;
  const uint64_t user = op.name->user.value_or(0);
  const auto matches = [&](uint64_t hash) {
    return hash == same || (fingerprint && fingerprint->matches(hash));
  };
  if (stored) {
    if (!stored->index) stored->index = index_;  // an imported key is from another log
  } else if (num == 0) {
    const Apart* apart = s_.service(op.service)->apart.get();
    if (apart != nullptr && apart->stands) return false;  // rejected without using the key
    if (s_.level >= kLevelKeyRetention && s_.level < kLevelKeyStore &&
        s_.names.used_percent(s_.limits.names_max, s_.limits.name_bytes_max) >= kKeysScarcePercent)
      s_.names.keep_no_longer_than(time_after(now_, op.name->keep_ms));
    // Near the limit, the replies of the running commands must count.
    if (s_.level >= kLevelKeyStore && !s_.has_room_for_key(op.service, kNamesBlock))
      RCS_TRY(flush());
    if (!s_.has_room_for_key(op.service)) {
      refuse_for_ever(op, session, ReplyKind::too_many_names);
      return true;
    }
    *name = s_.names.begin(std::move(key), (fingerprint ? fingerprint->stored() : same) ^ user,
                           time_after(now_, op.name->keep_ms));
    return false;
  }
  const NamedReply& known = stored ? *stored : s_.names.at(num);
  if (!matches(known.same ^ user) && !matches(known.same)) {
    refuse_for_ever(op, session, ReplyKind::name_misuse);
  } else if (known.state == NamedReply::State::waiting) {
    wait_for(num, op, session);
  } else {
    give(known, op, session);
    add_reply(op, ReplyKind::duplicate, known.app_code, known.data, known.index);
  }
  return true;
}

// Caches the key's reply in the session. It counts as a reply of an earlier entry, unless the
// current entry produced it.
void Applier::give(const NamedReply& known, const CommandView& op, Session* session) {
  CachedReply reply{CachedReply::State::applied, known.app_code, op.digest, known.index,
                    known.data};
  session->highest_request = std::max(session->highest_request, op.id);
  ReplyCache& replies = session->replies;
  if (known.index == index_) {
    replies.begin(op.id);
    s_.reply_bytes += replies.end(op.id, std::move(reply));
  } else {
    replies.reserve(op.id);
    s_.reply_bytes += replies.settle(op.id, std::move(reply));
  }
}

// Caches the rejection, so that a retry does not run even after the key has expired.
void Applier::refuse_for_ever(const CommandView& op, Session* session, ReplyKind kind) {
  CachedReply* place = session->replies.reserve(op.id);
  place->state = kind == ReplyKind::name_misuse ? CachedReply::State::name_misuse
                                                : CachedReply::State::too_many_names;
  place->digest = op.digest;
  place->index = index_;
  add_reply(op, kind, 0, {}, index_);
}

void Applier::wait_for(uint64_t name, const CommandView& op, Session* session) {
  const Index entry = s_.names.at(name).index;
  CachedReply* place = session->replies.reserve(op.id);
  place->state = CachedReply::State::waiting;
  place->digest = op.digest;
  place->index = entry;
  session->highest_request = std::max(session->highest_request, op.id);
  s_.names.add_other(name, {op.session, op.id, op.digest, 0});
  const Service& service = *s_.service(op.service);
  if (s_.replays)  // an offline replay ignores logged replies
    add_reply(op, ReplyKind::duplicate, 0, {}, entry);
  else if (service.apart != nullptr && service.apart->stands)
    add_reply(op, ReplyKind::in_doubt, 0, {}, entry);
}

Status Applier::on(const SetKeyRetention& op, uint64_t* outcome) {
  if (s_.level < kLevelKeyStore) return Status::ok();
  const uint64_t count = s_.names.count();
  if (s_.service(op.service) != nullptr) s_.names.store.set_retention(op.service, op.keep_ms, now_);
  *outcome = count - s_.names.count();
  out_->retentions_set.push_back({op, *outcome});
  return Status::ok();
}

// Stores the key's reply or frees the key. Returns the duplicates that wait for it.
std::vector<Apart::Command> Applier::settle_name(uint64_t name, Index entry, ReplyKind kind,
                                                 int32_t app_code, const Bytes& data) {
  if (kind == ReplyKind::applied)
    s_.names.answer(name, app_code, entry, data);
  else
    s_.names.forget(name);
  return s_.names.take_others(name);
}

}  // namespace raftcs::rsm
