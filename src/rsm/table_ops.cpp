// table_ops.cpp: applies the transactions of table services (docs/internals/table-services.md).
//
// A transaction has read the state that its predecessor left. So it is ignored unless its number
// follows the store's head, and the log has answered the command that it must follow. Otherwise the
// checks of commands.cpp decide, as for any command.
#include <algorithm>
#include <map>
#include <utility>

#include "base/mutant.hpp"
#include "rsm/applier.hpp"
#include "rsm/table_state.hpp"
#include "table_store/feed.hpp"
#include "table_store/imported.hpp"
#include "table_store/layout.hpp"

namespace raftcs::rsm {
namespace {

bool wants_hooks(const Service& service) {
  return store_of(service).tree().get(store::kHooksKey).has_value();
}

// A call that no method has seen may succeed after the next deployment.
bool uses_idempotency_key(const Transaction& done, uint32_t level) {
  const bool is_unmatched = done.app_code == kNoSuchMethod || done.app_code == kWrongArguments;
  return done.result == Transaction::Result::replied &&
         !(is_unmatched && level >= kLevelUnusedKeys);
}

}  // namespace

Status Applier::on(const Transaction& op, uint64_t* outcome) {
  Service* service = s_.service(op.service);
  if (service == nullptr || !service->has_tables) return Status::ok();
  store::Store& tables = store_of(*service);
  s_.changed_tables.insert(op.service);
  TransactionEnded ended{.service = op.service, .number = op.number, .session = op.command.session};
  const bool is_next = (op.number == tables.head() + 1 || RCS_MUTANT("T1")) &&
                       !(op.command.after && is_too_early(op.command));
  if (is_next && !op.pushes.empty()) ended.full_sessions = full_sessions(*service, op);
  if (!is_next || !ended.full_sessions.empty()) {
    ended.fate = TransactionFate::ignored;
  } else if (!op.command.session) {
    RCS_TRY(write_tables(*service, op));
  } else {
    const size_t replies = out_->replies.size();
    const Command& call = op.command;
    RCS_TRY(command({call.session,
                     call.id,
                     call.lowest_pending,
                     op.service,
                     {},
                     call.name.get(),
                     op.digest,
                     &op},
                    heard_from(call.session)));
    hash_replies();
    ended.will_be_resent =
        out_->replies.size() > replies && out_->replies.back().kind == ReplyKind::too_many_replies;
    // Later transactions depend only on its writes, so without any they stay valid.
    if (tables.head() >= op.number)
      ended.fate = TransactionFate::accepted;
    else if (out_->replies.size() == replies)
      ended.fate = TransactionFate::ignored;
    else if (op.writes.empty() || RCS_MUTANT("T1-rejected"))
      tables.set_head(op.number);
    else
      ended.fate = TransactionFate::rejected;
  }
  *outcome = tables.head();
  out_->transactions.push_back(std::move(ended));
  return Status::ok();
}

// The sessions whose windows cannot take the transaction's pushes.
std::vector<SessionNum> Applier::full_sessions(const Service& service,
                                               const Transaction& op) const {
  std::map<SessionNum, PushRoom> wanted;
  uint64_t bytes = 0;
  for (const Answers::Push& each : op.pushes) {
    ++wanted[each.session].pushes;
    wanted[each.session].bytes += each.payload.size();
    bytes += each.payload.size();
  }
  const Limits& limits = s_.limits;
  std::vector<SessionNum> full;
  for (const auto& [num, room] : wanted) {
    const Session* session = s_.sessions.find(num);
    if (session != nullptr && (session->pushes.size() + room.pushes > limits.pushes_max ||
                               session->push_bytes + room.bytes > limits.push_bytes_max ||
                               bytes > s_.push_room_bytes(service, session->push_bytes)))
      full.push_back(num);
  }
  return full;
}

// The command has passed every check. `name` is the number of its idempotency key, or 0.
Status Applier::commit(const CommandView& op, Session* session, Service& service, uint64_t name) {
  const Transaction* done = op.transaction;
  if (name != 0 && (done == nullptr || !uses_idempotency_key(*done, s_.level)))
    s_.names.forget(std::exchange(name, 0));
  if (done == nullptr) {  // no leader proposes this
    RCS_TRY(flush());
    add_reply(op, ReplyKind::unknown_service, 0, {}, index_);
    return Status::ok();
  }
  if (done->result == Transaction::Result::not_run) {
    // The leader's forecast was wrong. A refusal keeps the transactions of other sessions valid.
    if (s_.level >= kLevelOrder) refuse_for_now(op, session);
    return Status::ok();
  }
  RCS_TRY(write_tables(service, *done));
  const bool has_failed = done->result == Transaction::Result::failed;
  if (!has_failed && s_.level >= kLevelTableUse && !session->table_services.contains(service.num)) {
    session->table_services.insert(service.num);
    out_->first_table_uses.emplace_back(session->num, service.num);
  }
  if (done->relies_on_session && s_.level >= kLevelSessionReads &&
      !std::exchange(session->is_relied_on, true))
    out_->sessions_relied_on.push_back(session->num);
  // A copy, or the cache would keep the whole log entry.
  const Bytes reply = reply_copies_.copy(done->reply.data(), done->reply.size());
  session->highest_request = std::max(session->highest_request, op.id);
  session->replies.begin(op.id);
  s_.reply_bytes += session->replies.end(
      op.id, {has_failed ? CachedReply::State::failed : CachedReply::State::applied, done->app_code,
              op.digest, index_, reply});
  if (name != 0) s_.names.answer(name, done->app_code, index_, reply);
  add_reply(op, has_failed ? ReplyKind::failed : ReplyKind::applied, done->app_code, reply, index_);
  return Status::ok();
}

// Only a lack of memory fails. The transaction is then applied in part, so the halt is final.
Status Applier::write_tables(Service& service, const Transaction& op) {
  store::Store& tables = store_of(service);
  bool enables_hooks = false;
  const bool may_have_feed = tables.space_bytes(store::Space::feed) != 0;
  uint64_t head = op.number;
  if (out_->written_keys.empty() || out_->written_keys.back().first != op.service)
    out_->written_keys.emplace_back(op.service, std::string());
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    enables_hooks = enables_hooks || (key == store::kHooksKey && !wants_hooks(service));
    if (key == store::kHeadFloorKey && row && s_.level >= kLevelHeadFloor)
      head = std::max(head, std::min(store::number_in(*row), store::kHeadFloorMax));
    store::list_key(&out_->written_keys.back().second, key);
    if (may_have_feed) return true;
    failed_ = row ? tables.put(key, *row) : tables.erase(key);
    return failed_.is_ok();
  });
  if (may_have_feed) failed_ = store::write_with_feed(tables, op.number, op.writes);
  RCS_TRY(failed_);
  tables.set_head(head);
  const size_t first_push = out_->pushes.size();
  for (const Answers::Push& each : op.pushes) {
    if (Session* session = s_.sessions.find(each.session))
      store_push(service, *session, Bytes::copy(each.payload.data(), each.payload.size()));
    else
      ++s_.pushes_dropped;
  }
  hash_pushes_from(first_push);
  if (enables_hooks)  // starts and ends come in pairs
    for (const Session* session : s_.sessions.sorted())
      RCS_TRY(record_hook(service, *session, false));
  return Status::ok();
}

// Requires: the service is new. A failure changes nothing else.
Status Applier::begin_import(Service& service, const ExportedService& exported) {
  std::vector<SessionNum> open;
  open.reserve(s_.sessions.size());
  for (const Session* session : s_.sessions.sorted()) open.push_back(session->num);
  const SessionNum first_alias = std::max(s_.sessions.next_num(), exported.next_session);
  const store::ImportState state{.stage = store::ImportStage::loading, .export_id = exported.id};
  store::Store& tables = store_of(service);
  RCS_TRY(tables.put(store::kImportStateKey, state.encode()));
  RCS_TRY(tables.put(store::kSessionAliasesKey, store::SessionAliases::encode(first_alias, open)));
  tables.set_head(exported.head);
  s_.sessions.set_next_num(SessionNum(first_alias.value + open.size()));
  return Status::ok();
}

// The leader runs the hook later, in a transaction that deletes this row.
Status Applier::record_hook(Service& service, const Session& session, bool has_ended) {
  if (!wants_hooks(service)) return Status::ok();
  std::string_view key_name;
  for (const auto& [name, value] : session.capabilities)
    if (name == kKeyCapability) key_name = value;
  const auto kind = has_ended ? store::TaskKind::session_end : store::TaskKind::session_start;
  store::Store& tables = store_of(service);
  const std::string_view aliases = tables.tree().get(store::kSessionAliasesKey).value_or("");
  const SessionNum seen =
      store::SessionAliases(Bytes::borrow(aliases.data(), aliases.size())).in_service(session.num);
  s_.changed_tables.insert(service.num);
  return failed_ = tables.put(store::hook_key(index_.value, seen.value, kind), key_name);
}

}  // namespace raftcs::rsm
