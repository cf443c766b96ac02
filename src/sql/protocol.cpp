// protocol.cpp: see protocol.hpp.
#include "sql/protocol.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::sql {
namespace {

constexpr uint64_t kTextMax = UINT32_MAX;
// A transaction that has repeated so many statements takes the write lock, which ends the repeats.
constexpr uint64_t kRepeatedMax = 10'000;
constexpr char kLastId[] = "last_insert_rowid";
constexpr char kAsksForCounts[] = "/*raftcs_counts*/select 0";
constexpr size_t kRunStatementsMax = 65'536;
constexpr char kMixedText[] =
    "BEGIN, COMMIT, ROLLBACK and savepoints go by themselves, or around all other statements";
constexpr size_t kOpenMax = 1'024;  // maximum size of open_
// In MODE_PEEK, a large result begins with so many rows. A program that reads on must soon ask for
// the rest, while the member still has that state.
constexpr int64_t kFirstRows = 1;
constexpr size_t kShortQueryBytesMax = 16 << 10;  // longer ones are not worth sending twice

template <class F>
void for_each_part(const Statement& statement, F&& use) {
  if (!statement.is_several) return use(statement);
  for (std::string_view rest = statement.text; !rest.empty();) {
    const Statement next = first_statement(rest);
    use(next);
    rest.remove_prefix(next.behind);
  }
}

bool changes_rows(const Statement& statement) {
  if (statement.kind != Kind::kCommand) return false;
  const std::string verb = folded(statement.text.substr(0, 4));
  return verb == "inse" || verb == "repl" || verb == "upda" || verb == "dele" || verb == "with";
}

constexpr auto kWrites = [](const auto& asked) { return asked.statement.kind == Kind::kCommand; };

// The service refuses these too, but reports a mismatch of two equal counts.
std::optional<std::string> too_many_parameters(const Bytes& packed) {
  const uint32_t count = wire::MsgpackIn(packed).read_array("parameters");  // 0 for a map
  if (count <= kParametersMax) return {};
  return "too many SQL variables: the statement has " + std::to_string(count) +
         " parameters, and the limit is " + std::to_string(kParametersMax) +
         ". Split it into several statements";
}

uint64_t results_with_id(const Answer& answer) {
  return answer.counts ? answer.counts->results_with_id : 0;
}

// FNV-1a, as the service computes it.
int64_t exchange_hash(std::string_view query, std::string_view reply) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const std::string_view bytes : {query, reply})
    for (const char byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return static_cast<int64_t>(hash);
}

// After OR FAIL: [statement, code, message, false, [changes, last_id]]
std::optional<ResultHead> kept_rows(const Answer& answer) {
  if (answer.status != RAFTCS_OK || answer.app_code != kRefused) return {};
  wire::MsgpackIn in(answer.data);
  if (in.read_array("refusal") < 5) return {};
  for (int i = 0; i < 4; ++i) in.skip("refusal");
  in.read_array("kept");
  ResultHead kept;
  kept.changes = in.read_int("changes", 0, INT64_MAX);
  kept.last_id = in.read_int("last_id", INT64_MIN, INT64_MAX);
  if (in.failed()) return {};
  return kept;
}

}  // namespace

Turn Protocol::send(int32_t next, Bytes data, Then then) {
  then_ = then;
  is_command_ = next == RAFTCS_SQL_NEXT_COMMAND;
  Turn turn;
  turn.next = next;
  turn.data = std::move(data);
  return turn;
}

Turn Protocol::refuse(int32_t code, std::string text) const {
  Turn turn;
  turn.code = code;
  turn.outcome = RAFTCS_OUTCOME_NOT_APPLIED;
  turn.text = std::move(text);
  return turn;
}

Turn Protocol::done() {
  Turn turn;
  turn.data = Message().array(4).array(0).array(0).number(0).number(0).take();
  turn.count = 1;
  return turn;
}

Turn Protocol::unreadable(const Answer& answer) {
  const Refusal refusal = unreadable_answer();
  Turn turn;
  turn.code = refusal.code;
  turn.outcome = answer.outcome;
  turn.text = refusal.text;
  return turn;
}

std::optional<Turn> Protocol::refusal(const Answer& answer, size_t own) const {
  const std::optional<Refusal> refusal = refusal_of(answer);
  if (!refusal) return {};
  if (!refusal->is_readable) return unreadable(answer);
  Turn turn = refuse(refusal->code, refusal->text);
  turn.statement = refusal->statement - std::min(static_cast<uint32_t>(own), refusal->statement);
  if (answer.status != RAFTCS_OK && is_command_ && answer.outcome != RAFTCS_OUTCOME_NONE)
    turn.outcome = answer.outcome;
  return turn;
}

// ---- entry points

Turn Protocol::run(const Bytes& statements, const Moment& now, raftcs_sql_mode mode) {
  if (then_ != nullptr) return refuse(RAFTCS_SQL_MISUSE, "the last message has no answer yet");
  now_ = now;
  mode_ = mode == RAFTCS_SQL_MODE_PEEK && transaction_ ? RAFTCS_SQL_MODE_ATOMIC : mode;
  std::vector<Asked> asked;
  wire::MsgpackIn in(statements);
  for (uint32_t left = in.read_array("statements"); left > 0 && !in.failed(); --left) {
    const uint32_t fields = in.read_array("statement");
    Asked one;
    const auto statement = !asked.empty() && in.take_nil()
                               ? asked.back().statement
                               : whole_text(in.read_str("sql", kTextMax), transaction_.has_value());
    if (!statement) return refuse(RAFTCS_SQL_MISUSE, kMixedText);
    one.statement = *statement;
    const size_t begin = in.position();
    for (uint32_t i = 1; i < fields; ++i) in.skip("parameters");
    one.parameters = statements.view().substr(begin, in.position() - begin);
    if (one.parameters.size() > kParametersMax) {
      if (auto text = too_many_parameters(statements.slice(begin, one.parameters.size()))) {
        Turn turn = refuse(RAFTCS_SQL_ERROR, std::move(*text));
        turn.statement = static_cast<uint32_t>(asked.size());
        return turn;
      }
    }
    one.has_parameters =
        one.parameters != "\x90" && one.parameters != "\x80" && one.parameters != "\xc0";
    if (fields != 2) in.fail("statement", "has not two parts: its text and its parameters");
    asked.push_back(one);
  }
  if (!in.at_end() || asked.empty())
    return refuse(RAFTCS_SQL_MISUSE, in.failed() ? in.error_text() : "there is no statement");
  if (asked.size() == 1) return run_one(asked[0]);
  for (const Asked& one : asked)
    if (is_transaction_control(one.statement.kind)) return refuse(RAFTCS_SQL_MISUSE, kMixedText);
  return transaction_ ? try_steps(asked) : run_plain(asked);
}

Turn Protocol::run_one(const Asked& asked) {
  const Statement& statement = asked.statement;
  if (statement.text.empty()) return done();
  if (statement.is_busy_timeout) return busy_timeout(statement);
  switch (statement.kind) {
    case Kind::kBegin:
    case Kind::kBeginLocked:
      if (transaction_)
        return refuse(RAFTCS_SQL_ERROR, "cannot start a transaction within a transaction");
      return statement.kind == Kind::kBegin ? begin(false) : lock();
    case Kind::kCommit:
      if (!transaction_)
        return refuse(RAFTCS_SQL_ERROR, "cannot commit - no transaction is active");
      return commit();
    case Kind::kRollback:
      if (!transaction_)
        return refuse(RAFTCS_SQL_ERROR, "cannot rollback - no transaction is active");
      return rollback();
    case Kind::kSavepoint:
    case Kind::kRelease:
    case Kind::kRollbackTo:
      return savepoint(asked);
    case Kind::kSetting:
      if (transaction_) break;  // in a transaction, it is a step
      settings_[folded(statement.name)] = statement.text;
      return done();
    case Kind::kCommand:
    case Kind::kQuery:
      break;
  }
  return transaction_ ? try_steps({asked}) : run_plain({asked});
}

Turn Protocol::busy_timeout(const Statement& statement) {
  if (statement.busy_timeout_ms) set_busy_timeout(*statement.busy_timeout_ms);
  Message out;
  out.array(4).array(1).array(2).text("timeout").nil();
  Turn turn = done();
  turn.data = out.array(1).array(1).number(waits_.for_lock_ms).number(0).number(0).take();
  return turn;
}

std::string Protocol::earlier_counts(const std::vector<Asked>& asked) const {
  const auto wants = [&](std::string_view word) {
    return std::any_of(asked.begin(), asked.end(),
                       [&](const Asked& one) { return mentions(one.statement.text, word); });
  };
  constexpr char kPragma[] = "PRAGMA last_insert_rowid = ";
  if (last_changes_ != 0 && wants("changes("))
    return kPragma + ("'" + std::to_string(last_id_) + "," + std::to_string(last_changes_) + "'");
  return last_id_ != 0 && wants(kLastId) ? kPragma + std::to_string(last_id_) : "";
}

void Protocol::add_counts(const Answer& answer, int64_t direct_changes) {
  const Counts counts = answer.counts.value_or(Counts{direct_changes, {}});
  total_changes_ += counts.changes;
  last_id_ = counts.last_id.value_or(last_id_);
  if (!transaction_) return;
  transaction_->changes += counts.changes;
  transaction_->has_id = transaction_->has_id || counts.last_id.has_value();
}

Turn Protocol::answer(const Answer& answer, const Moment& now) {
  if (then_ == nullptr) return refuse(RAFTCS_SQL_MISUSE, "nothing was asked");
  now_ = now;
  const Then then = std::exchange(then_, nullptr);
  const Bytes query = std::exchange(trial_query_, {});
  if (transaction_ && !query.empty() && answer.status == RAFTCS_OK &&
      (answer.app_code == kDone || answer.app_code == kRefused))
    transaction_->last_exchange =
        exchange_hash(query.view(), (answer.unsplit ? *answer.unsplit : answer.data).view());
  return (this->*then)(answer);
}

void Protocol::saw(uint64_t result, uint64_t rows, uint32_t flags) {
  if ((flags & RAFTCS_SQL_SAW_ENOUGH) != 0) open_.erase(result);
  Step* step = transaction_ ? transaction_->steps.find(result) : nullptr;
  if (step == nullptr) return;
  if (step->was_repeated &&
      (rows > step->rows || ((flags & RAFTCS_SQL_SAW_END) != 0 && !step->has_ended)))
    transaction_->read_late.insert(static_cast<size_t>(step - &transaction_->steps[0]));
  step->rows = std::max(step->rows, rows);
  step->has_ended |= (flags & RAFTCS_SQL_SAW_END) != 0;
  if ((flags & RAFTCS_SQL_SAW_LAST_ID) != 0) transaction_->steps.saw_id(*step);
  step->saw_changes |= (flags & RAFTCS_SQL_SAW_CHANGES) != 0;
}

// ---- outside a transaction

Turn Protocol::run_plain(const std::vector<Asked>& asked) {
  Message out;
  run_ = {};
  run_.at = now_;
  // The service keeps no connection state, so each message repeats it.
  const auto add_own = [&](const std::string& sql) {
    out.array(1).text(sql);
    ++run_.own;
  };
  for (const auto& [name, sql] : settings_) add_own(sql);
  if (const std::string counts = earlier_counts(asked); !counts.empty()) add_own(counts);
  if (wants_counts_ && run_.own + asked.size() < kRunStatementsMax &&
      std::any_of(asked.begin(), asked.end(), kWrites))
    add_own(kAsksForCounts);
  const size_t own_bytes = out.size();
  bool only_reads = true;
  std::string_view before;  // nil stands for the same text again
  for (const Asked& one : asked) {
    // A string of several statements takes no parameters, not even an empty list.
    const bool is_bare = one.statement.is_several && !one.has_parameters;
    out.array(is_bare ? 1 : 2);
    one.statement.text == before ? out.nil() : out.text(one.statement.text);
    before = one.statement.text;
    if (!is_bare) out.shortest(one.parameters);
    run_.is_block = one.statement.is_block;
    only_reads = only_reads && one.statement.kind == Kind::kQuery;
    for_each_part(one.statement, [&](const Statement& part) {
      // SQLite ignores foreign_keys between BEGIN and COMMIT, so the connection must not keep it.
      const std::string name = folded(part.name);
      if (part.kind == Kind::kSetting && !(one.statement.is_block && name == "foreign_keys"))
        run_.settings[name] = part.text;
      if (part.busy_timeout_ms) set_busy_timeout(*part.busy_timeout_ms);
      run_.ends_with_change = changes_rows(part);
      run_.has_change = run_.has_change || run_.ends_with_change;
    });
  }
  run_.count = run_.own + static_cast<uint32_t>(asked.size());
  run_.statements = out.take();
  if (mode_ == RAFTCS_SQL_MODE_PEEK && only_reads && asked.size() == 1 &&
      !asked[0].statement.is_several && run_.statements.size() <= kShortQueryBytesMax)
    run_.from = Message().array(2).number(kFirstRows).number(0).take();
  if (only_reads) return send(RAFTCS_SQL_NEXT_QUERY, payload(run_), &Protocol::ran);
  run_.at.seed &= UINT32_MAX;  // the log index already makes a command's random numbers unique
  return write({payload(run_), run_.statements.slice(own_bytes, run_.statements.size() - own_bytes),
                &Protocol::ran, &Protocol::finish});
}

Bytes Protocol::payload(const PlainRun& run) const {
  Message out;
  out.array(5).text("run").array(run.count).packed(run.statements.view());
  run.from.empty() ? out.nil() : out.packed(run.from.view());
  return out.number(run.at.time_ms).number(run.at.seed).take();
}

bool Protocol::read_results(const Answer& answer, uint32_t wanted, Turn& turn, Bytes& more) {
  wire::MsgpackIn in(answer.data);
  const uint32_t count = in.read_array("results");
  if (count < wanted) return false;
  for (uint32_t i = wanted; i < count; ++i) in.skip("result");
  const size_t begin = in.position();
  int64_t changes = 0;
  for (uint32_t i = 0; i < wanted; ++i) {
    const ResultHead head = read_result(in, answer.data);
    changes += head.changes;
    if (head.last_id != 0) last_id_ = head.last_id;
    if (is_command_ && run_.ends_with_change) last_changes_ = head.changes;
    more = Bytes::copy(head.more);
  }
  if (!in.at_end()) return false;
  add_counts(answer, changes);
  turn.data = answer.data.slice(begin, answer.data.size() - begin);
  turn.count = wanted;
  turn.outcome = answer.outcome;
  return true;
}

Turn Protocol::ran(const Answer& answer) {
  if (run_.has_change) last_changes_ = 0;
  if (auto refused = refusal(answer, run_.own)) {
    const std::optional<ResultHead> kept = kept_rows(answer);
    add_counts(answer, kept ? kept->changes : 0);
    // In autocommit mode, a deferred foreign key fails the statement itself.
    if (answer.counts && !run_.is_block) total_changes_ -= answer.counts->uncommitted;
    if (kept) {
      refused->outcome = answer.outcome;
      last_changes_ = kept->changes;
      if (kept->last_id != 0) last_id_ = kept->last_id;
    }
    return *refused;
  }
  Turn turn;
  Bytes more;
  if (!read_results(answer, run_.count - run_.own, turn, more)) return unreadable(answer);
  for (const auto& [name, sql] : run_.settings) settings_[name] = sql;
  turn.result = next_result_;
  next_result_ += turn.count;
  if (const uint64_t with_id = results_with_id(answer))
    turn.first_with_id = next_result_ - std::min<uint64_t>(with_id, turn.count);
  run_.from = more;
  if (!more.empty()) open_[next_result_ - 1] = std::move(run_);
  if (open_.size() > kOpenMax) open_.erase(open_.begin());  // the caller never reported SAW_ENOUGH
  run_ = {};
  return turn;
}

Turn Protocol::more(uint64_t result) {
  if (then_ != nullptr) return refuse(RAFTCS_SQL_MISUSE, "the last message has no answer yet");
  const auto found = open_.find(result);
  more_of_ = result;
  if (found != open_.end())
    return send(RAFTCS_SQL_NEXT_QUERY, payload(found->second), &Protocol::on_more_reply);
  const Step* const step = transaction_ ? transaction_->steps.find(result) : nullptr;
  if (step == nullptr || step->head.more.empty())
    return refuse(RAFTCS_SQL_MISUSE,
                  "this result has no more rows, or its transaction is over: read a large result "
                  "before that");
  if (transaction_->failed) return *transaction_->failed;
  return ask_part(*step, transaction_->steps.known(), &Protocol::on_part_reply);
}

Turn Protocol::on_more_reply(const Answer& answer) {
  const auto found = open_.find(more_of_);
  if (found == open_.end()) return refuse(RAFTCS_SQL_MISUSE, "this result was given up");
  if (auto refused = refusal(answer, found->second.own)) return *refused;
  Turn turn;
  const int64_t last_id = last_id_;  // the part has the id from when the query first ran
  // The statements before the last one ran again too; skip their results.
  if (!read_results(answer, 1, turn, found->second.from)) return unreadable(answer);
  last_id_ = last_id;
  turn.result = more_of_;
  if (found->second.from.empty()) open_.erase(found);
  return turn;
}

// ---- within a transaction

// The service seeds random() with the connection's name, the time and this seed. A counter never
// repeats within a millisecond, which 32 random bits would.
Moment Protocol::step_moment() {
  step_seed_ = step_seed_ ? *step_seed_ + 1 : static_cast<uint32_t>(now_.seed);
  return {now_.time_ms, *step_seed_};
}

void Protocol::add_step(const Statement& statement, std::string_view parameters, uint64_t result) {
  std::string_view sql = statement.text;
  if (statement.kind == Kind::kSetting) {
    // SQLite ignores foreign_keys in a transaction. But in SQLite they are off until a program sets
    // them, so a program that never has may rely on OFF.
    const std::string name = folded(statement.name);
    if (name != "foreign_keys") settings_[name] = sql;
    if (const auto kept = settings_.find(name); kept != settings_.end()) sql = kept->second;
  }
  if (changes_rows(statement)) last_changes_ = 0;  // the service counts from here on
  transaction_->steps.add(sql, parameters, statement.kind == Kind::kQuery, result, step_moment());
}

Turn Protocol::begin(bool of_savepoint) {
  transaction_.emplace();
  transaction_->of_savepoint = of_savepoint;
  ++turns_;
  for (const auto& [name, sql] : settings_)
    transaction_->steps.add(sql, "\x90", true, 0, step_moment());
  return done();
}

Turn Protocol::try_steps(const std::vector<Asked>& asked) {
  OpenTransaction& now = *transaction_;
  if (now.failed) return *now.failed;
  if (const std::string counts = now.has_id && last_changes_ == 0 ? "" : earlier_counts(asked);
      !counts.empty())
    now.steps.add(counts, "\x90", true, 0, step_moment());
  if (wants_counts_ && !now.has_asked_counts && std::any_of(asked.begin(), asked.end(), kWrites)) {
    now.steps.add(kAsksForCounts, "\x90", true, 0, {});
    now.has_asked_counts = true;
  }
  asked_ = now.steps.size();
  reservation_attempts_ = 0;
  for (const Asked& one : asked) {
    if (!one.statement.is_several || one.has_parameters) {
      add_step(one.statement, one.parameters, next_result_++);
      continue;
    }
    for (std::string_view rest = one.statement.text; !rest.empty();) {
      const Statement next = first_statement(rest);
      rest.remove_prefix(next.behind);
      const bool is_last = first_statement(rest).text.empty();
      add_step(next, one.parameters, is_last ? next_result_++ : 0);
      if (is_last) break;
    }
  }
  if (mode_ == RAFTCS_SQL_MODE_DEFERRED) {
    now.writes = now.has_id = true;
    Turn turn;
    turn.result = next_result_ - asked.size();
    return turn;
  }
  if (now.lock == Lock::kLarge) return try_large();
  if (may_grow() && (now.is_large() || now.repeated > kRepeatedMax))
    return grow(&Protocol::not_grown);
  if (now.lock == Lock::kWrite && now_.time_ms >= renew_at_ms_)
    return acquire(Lock::kWrite, &Protocol::attempt_new, &Protocol::fail_steps);
  return attempt_new();
}

Turn Protocol::attempt_new() {
  const Steps& steps = transaction_->steps;
  // Running the steps again checks the rows that were read late. COMMIT does that in any case.
  const bool checks_now = !transaction_->read_late.empty() && steps.are_few();
  return attempt(steps.are_kept() && !checks_now ? steps.known() : 0);
}

void Protocol::postpone(const Answer& answer) {
  postponed_ = answer;
  postponed_.data = Bytes::copy(answer.data.view());
}

Turn Protocol::fail_steps(Turn why) {
  transaction_->steps.cut(std::max(transaction_->steps.known(), asked_));
  why.outcome = RAFTCS_OUTCOME_NOT_APPLIED;
  return why;
}

Turn Protocol::attempt(size_t kept) {
  return send_attempt(kept, wants_ids() ? &Protocol::tried_with_ids : &Protocol::tried);
}

Turn Protocol::send_attempt(size_t kept, Then then) {
  const bool with_ids = then == &Protocol::tried_with_ids;
  Message out;
  out.array(3).text("try");
  transaction_->steps.pack(out, kept, transaction_->steps.size());
  const size_t uncached_fields = with_ids ? 4 : 3;
  out.array(kept != 0 ? 5 : uncached_fields).blob(name_);
  out.number(static_cast<int64_t>(kept)).number(static_cast<int64_t>(turns_));
  if (with_ids || kept != 0) out.flag(with_ids);
  if (kept != 0) out.number(transaction_->last_exchange);
  known_ = kept;
  if (kept == 0) {
    transaction_->repeated += transaction_->steps.cost();
    transaction_->steps.note_repeat();
  }
  return send_trial(out.take(), then);
}

Turn Protocol::send_trial(Bytes query, Then then) {
  trial_query_ = query;
  return send(RAFTCS_SQL_NEXT_QUERY, std::move(query), then);
}

// Requests the next part of a result. The first `steps` steps run again, so that everything the
// program has read comes from one database state.
Turn Protocol::ask_part(const Step& step, size_t steps, Then then) {
  Message out;
  out.array(4).text(transaction_->lock == Lock::kLarge ? "try_large" : "try");
  transaction_->steps.pack(out, 0, steps);
  out.array(3).blob(name_).number(0).number(static_cast<int64_t>(turns_));
  transaction_->steps.pack_next_part(out, step);
  transaction_->steps.note_repeat();
  return send_trial(out.take(), then);
}

bool Protocol::needs_all_steps(const Answer& answer) const {
  return answer.status == RAFTCS_OK && known_ != 0 && answer.app_code == kForgotten;
}

Turn Protocol::tried(const Answer& answer) {
  OpenTransaction& now = *transaction_;
  if (needs_all_steps(answer)) {
    now.steps.were_forgotten();
    return attempt(0);
  }
  if (known_ != 0) now.steps.were_kept();
  if (answer.status == RAFTCS_OK && answer.app_code == kTooMuchWork && may_grow()) {
    postpone(answer);
    return grow(&Protocol::not_grown_after_refusal);
  }
  const size_t steps = now.steps.size();
  if (answer.status != RAFTCS_OK || answer.app_code != kTooLarge || steps == now.steps.known() ||
      !now.steps[steps - 1].reads)
    return take_results(answer);
  postpone(answer);
  return ask_part(now.steps[steps - 1], steps, &Protocol::tried_in_parts);
}

// An older plugin does not support partial results.
Turn Protocol::tried_in_parts(const Answer& answer) {
  const bool is_unknown = answer.status == RAFTCS_OK && answer.app_code == kMalformed;
  return take_results(is_unknown ? postponed_ : answer);
}

Turn Protocol::on_part_reply(const Answer& answer) {
  if (auto refused = refusal(answer, 0)) {
    if (refused->code == RAFTCS_SQL_CONFLICT) transaction_->failed = *refused;
    return *refused;
  }
  wire::MsgpackIn in(answer.data);
  in.read_array("results");
  in.read_array("result and digests");
  const size_t begin = in.position();
  ResultHead head = read_result(in, answer.data);
  const size_t size = in.position() - begin;
  const std::string_view digests = in.read_bin_view("digests", UINT32_MAX);
  if (!in.at_end()) return unreadable(answer);
  Step& step = *transaction_->steps.find(more_of_);
  step.head.more = std::move(head.more);
  step.add_digests(digests);
  step.was_repeated = false;  // the service has checked all earlier parts
  Turn turn;
  turn.data = answer.data.slice(begin, size);
  turn.result = more_of_;
  turn.count = 1;
  return turn;
}

Turn Protocol::take_results(const Answer& answer) {
  OpenTransaction& now = *transaction_;
  if (auto refused = refusal(answer, asked_))
    return refused_in_transaction(std::move(*refused), answer);
  wire::MsgpackIn in(answer.data);
  const uint32_t count = in.read_array("results");
  if (count != now.steps.size() - now.steps.known())
    in.fail("results", "are not one for each step");
  Message results;
  uint32_t with_id = 0;
  int64_t changes = 0;
  Turn turn;
  for (size_t i = now.steps.known(); i < now.steps.size() && !in.failed(); ++i) {
    Step& step = now.steps[i];
    const bool has_ids = in.read_array("result and digests") > 2;
    const size_t begin = in.position();
    step.head = read_result(in, answer.data);
    const size_t size = in.position() - begin;
    step.digests = in.read_bin_view("digests", UINT32_MAX);
    if (has_ids) {
      step.ids = read_ids(in);
      now.ids_used[step.ids.table] += step.ids.count;
    }
    changes += step.head.changes;
    if (step.head.last_id != 0) last_id_ = step.head.last_id;
    now.has_id = now.has_id || step.head.last_id != 0;
    now.writes = now.writes || !step.reads;
    if (step.result == 0 || in.failed()) continue;
    turn.result = step.result - turn.count++;  // a gap can follow deferred steps
    if (now.steps.size() - i <= results_with_id(answer)) ++with_id;
    results.packed(answer.data.view().substr(begin, size));
  }
  if (in.failed()) {
    now.steps.cut(asked_);
    return unreadable(answer);
  }
  turn.data = results.take();
  if (with_id != 0) turn.first_with_id = turn.result + turn.count - with_id;
  add_counts(answer, changes);
  now.steps.know_all();
  return turn;
}

Turn Protocol::refused_in_transaction(Turn turn, const Answer& answer) {
  OpenTransaction& now = *transaction_;
  turn.outcome = RAFTCS_OUTCOME_NOT_APPLIED;  // nothing is applied before COMMIT
  if (turn.code == RAFTCS_SQL_CONFLICT) {
    now.failed = turn;
    return turn;
  }
  if (answer.status != RAFTCS_OK || answer.app_code != kRefused)
    return fail_steps(std::move(turn));  // the statement can be retried
  wire::MsgpackIn in(answer.data);
  const uint32_t fields = in.read_array("refusal");
  const size_t step = in.read_uint("statement", UINT32_MAX);
  for (const char* what : {"code", "message"}) in.skip(what);
  const bool is_over = fields > 3 && in.read_bool("ended");
  if (step >= now.steps.known()) add_counts(answer, 0);
  turn.statement = 0;
  for (size_t i = asked_; i < std::min(step, now.steps.size()); ++i)
    turn.statement += now.steps[i].result != 0 ? 1 : 0;
  const bool was_deferred = step < asked_ && now.steps[step].result != 0;
  if (step < now.steps.known() || was_deferred) {  // the program believes that it succeeded
    now.failed = turn;
  } else if (is_over) {
    if (now.needs_unlock()) return unlock(std::move(turn));
    transaction_.reset();
  } else if (step < now.steps.size()) {
    // OR FAIL keeps the rows before the one that breaks a constraint.
    now.writes = now.writes || step > asked_ || (turn.code & 0xff) == RAFTCS_SQL_CONSTRAINT;
    const bool is_in_batch = step >= asked_ && now.steps.size() > asked_ + 1;
    now.steps.cut(step + 1);
    now.steps[step].refused = turn.code;
    // A member that kept the steps now has too few, so it asks for all of them again.
    if (is_in_batch && mode_ == RAFTCS_SQL_MODE_ATOMIC) now.steps.undo_from(asked_, step_moment());
    if (mode_ == RAFTCS_SQL_MODE_PARTIAL && step > asked_) now.has_id = true;
    turn.result = next_result_ - 1;
    now.steps.know_all();  // all that is known is that the earlier steps succeeded
  }
  return turn;
}

Turn Protocol::savepoint(const Asked& asked) {
  const Statement& statement = asked.statement;
  const std::string name = folded(statement.name);
  const bool is_new = statement.kind == Kind::kSavepoint;
  if (!transaction_ && is_new) begin(true);
  auto* names = transaction_ ? &transaction_->savepoints : nullptr;
  const auto found = names == nullptr ? std::vector<std::string>::reverse_iterator()
                                      : std::find(names->rbegin(), names->rend(), name);
  if (names == nullptr || (!is_new && found == names->rend()))
    return refuse(RAFTCS_SQL_ERROR, "no such savepoint: " + name);
  if (transaction_->failed) return *transaction_->failed;
  const bool is_outermost = !is_new && found + 1 == names->rend();
  if (statement.kind == Kind::kRelease && transaction_->of_savepoint && is_outermost)
    return commit();
  // The statement has no result, so it is sent with the next one.
  transaction_->steps.add(statement.text, asked.parameters, true, 0, step_moment());
  if (is_new)
    names->push_back(name);
  else
    names->erase(statement.kind == Kind::kRelease ? found.base() - 1 : found.base(), names->end());
  return done();
}

// For changes() after the transaction: the count that the program was given.
void Protocol::keep_last_changes() {
  Steps& steps = transaction_->steps;
  for (size_t i = steps.size(); i-- > 0;) {
    if (steps[i].reads || !changes_rows(first_statement(steps[i].sql))) continue;
    last_changes_ = steps[i].head.changes;
    return;
  }
}

// A transaction that only reads sends no commit, so nothing else would check these rows.
Turn Protocol::check_late_reads() {
  Steps& steps = transaction_->steps;
  steps.cut(steps.known());
  if (steps.fit_in_message()) return send_attempt(0, &Protocol::late_reads_checked);
  for (const size_t step : transaction_->read_late) steps.add_copy(step);
  return send_attempt(steps.known(), &Protocol::late_reads_checked);
}

Turn Protocol::late_reads_checked(const Answer& answer) {
  if (needs_all_steps(answer)) return send_attempt(0, &Protocol::late_reads_checked);
  transaction_->failed = refusal(answer, 0);
  transaction_->read_late.clear();
  return commit();
}

Turn Protocol::commit() {
  if (transaction_->needs_late_check()) return check_late_reads();
  keep_last_changes();
  OpenTransaction now = std::move(*transaction_);
  transaction_.reset();
  Turn turn = now.failed ? *now.failed : done();
  if (now.failed || !now.writes) {  // all its reads saw one database state
    if (!now.needs_unlock()) return turn;
    return unlock(std::move(turn));
  }
  settle_ids(now);
  tried_changes_ = now.changes;
  if (now.is_large() && has_write_lock()) return commit_large(std::move(now.steps));
  return commit_at_once(now.steps);
}

Turn Protocol::commit_at_once(const Steps& steps) {
  Message out;
  steps.pack(out.array(3).text("commit"), 0, steps.size());
  return write({out.blob(name_).take(), {}, &Protocol::committed, &Protocol::finish});
}

Turn Protocol::committed(const Answer& answer) {
  if (auto refused = refusal(answer, 0)) return *refused;
  wire::MsgpackIn in(answer.data);
  in.read_array("reply");
  const int64_t changes = in.read_int("changes", 0, INT64_MAX);
  const int64_t last_id = in.read_int("last_id", INT64_MIN, INT64_MAX);
  if (in.failed()) return unreadable(answer);
  if (last_id != 0) last_id_ = last_id;
  total_changes_ -= tried_changes_;
  add_counts(answer, changes);
  Turn turn = done();
  // A row may have received a different id than in its trial run.
  turn.data = Message().array(4).array(0).array(0).number(0).number(last_id).take();
  turn.outcome = answer.outcome;
  return turn;
}

Turn Protocol::rollback() {
  keep_last_changes();
  if (transaction_->needs_unlock()) return unlock(done());
  transaction_.reset();  // the service holds nothing, so no message is needed
  return done();
}

}  // namespace raftcs::sql
