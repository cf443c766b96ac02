// sql.cpp: the plugin's entry, message dispatch, `run` and the change feed (service.hpp).
#include <cstdio>

#include "effects.hpp"
#include "fingerprint.hpp"
#include "lock.hpp"
#include "service.hpp"

namespace sql {
namespace {

constexpr uint32_t kStatementsMax = 65'536;
constexpr uint32_t kFollowedMax = 100;
constexpr size_t kReplyBytesMax = 1 << 20;  // members keep it until the client has it

// The quoted names of partial indexes, and of indexes on expressions or virtual generated columns.
constexpr std::string_view kComputedIndexes = R"(
    select printf('"%w"', i.name) from sqlite_schema t, pragma_index_list(t.name) i
    where t.type = 'table' and t.rootpage != 0 and (i.partial or exists (
      select 1 from pragma_index_xinfo(i.name) c where c.cid = -2 or c.cid in (
        select cid from pragma_table_xinfo(t.name) where hidden = 2)))
    order by 1)";

}  // namespace

void SqlService::begin() {
  StatementMemory::install();
  long_calls_ = static_cast<const raftcs_long_calls_t*>(
      host()->extension(host(), RAFTCS_LONG_CALLS_EXTENSION));
  views_ = static_cast<const raftcs_kept_views_t*>(
      host()->extension(host(), RAFTCS_KEPT_VIEWS_EXTENSION));
  const void* const group = views_ != nullptr ? views_->group : this;
  trials_ = shared_cache<Trials>(group);
  parts_ = shared_cache<Parts>(group);
  note_lock();
  reservations_ = Reservations(files());
  sharing_.emplace(files());
  if (History::is_there(files())) history_.emplace(files());
  record();
  numbers_ = &RowNumbers::of(service());
}

void SqlService::apply_batch(const raftcs_sm::CommandBatch& batch) {
  for (size_t at = 0; at < batch.size();) {
    const size_t shared = apply_shared(batch, at);
    at += shared;
    if (shared > 0) continue;
    Answer answer = batch.answer(at);
    apply(batch.command(at++), answer);
  }
}

void SqlService::apply(const Command& command, Answer& answer) {
  parts_->forget(command.time_ns);
  // The holder of the write lock must skip the same ids in its trial and in its commit.
  if (writer_.empty()) reservations_.expire(command.time_ns);
  Recorded recorded;
  answer_with(answer, [&](Packer* out) {
    Unpacker in(command.data);
    const uint32_t fields = in.next(Kind::array, "an array").count;
    const std::string_view what = in.next(Kind::text, "the name of a command").bytes;
    if (command.apply_version >= 2 && apply_since_2(command, what, fields, in, out)) return;
    if (command.apply_version >= kCorrectedFrom &&
        apply_since_6(command, what, fields, in, out, &recorded))
      return;
    if (what != "run" && what != "commit") throw Malformed("there is no such command");
    if (is_lock_wanted_) admit(command, sender_of(in, fields, what == "run" ? 6 : 3));
    if (what == "run") return apply_run(command, in, fields, out, &recorded);
    recorded = write(command, [&] { commit(command, in, fields, out); });
  });
  settle_reservations(command.time_ns);
  if (const auto done = std::exchange(committer_, std::nullopt))
    version() == done->version ? numbers_->release(done->name)
                               : numbers_->retire(done->name, done->version);
  recorder_.stop();
  if (!recorded.changes.empty() || recorded.is_lost) {
    history_->add(command, recorded, answer);
    record();
  }
}

void SqlService::query(const Query& query, Answer& answer) {
  parts_->forget(query.time_ns);
  trials_->forget(query.time_ns);
  answer_with(answer, [&](Packer* out) {
    Unpacker in(query.data);
    const uint32_t fields = in.next(Kind::array, "an array").count;
    const std::string_view what = in.next(Kind::text, "the name of a query").bytes;
    const bool is_corrected = query.apply_version >= kCorrectedFrom;
    if (what == "try" || (is_corrected && what == "try_large"))
      return try_steps(in, fields, what != "try", query, out);
    if (is_corrected && what == "writable" && fields == 1)
      return Lock(files()).look_for_writer(query.time_ns, out);
    if (query.apply_version >= 2 && what == "lock" && fields == 2)
      return Lock(files()).look(in, query.time_ns, out);
    if (query.apply_version >= 2 && what == "changes" && fields == 3)
      return read_changes(in, query, out);
    if (what == "effects" && fields == 2)
      return add_effects({files(), long_calls_}, query, read_steps(&in, query.apply_version), out);
    if (what == "status" && fields == 1) return out->append(Lock(files()).status(query.time_ns));
    if (what != "run") throw Malformed("there is no such query");
    run_query(read_run(in, fields, &query), query, out);
  });
}

// The host calls this when the service continues under another SQLite version, which may
// compute other keys. A failure halts the service: a stale index would give wrong results.
void SqlService::leap(const raftcs_sm::Leap& to) {
  const Command command{to.index, 0, 0, to.apply_version, {}};
  std::vector<std::string> names;
  engine_->transaction(Query{0, 0, to.apply_version, {}}, [&] {
    engine_->run(kComputedIndexes, nullptr, [&](const Prepared& row) {
      const auto* name = reinterpret_cast<const char*>(sqlite3_column_text(row.made, 0));
      if (name == nullptr) throw std::bad_alloc();
      names.emplace_back(name);
      return true;
    });
  });
  for (const std::string& name : names) {
    try {
      engine_->transaction(command, [&] { engine_->db().exec("reindex main." + name); });
    } catch (const raftcs_sm::Sqlite::Refused& why) {
      throw std::runtime_error("cannot rebuild index " + name + ": " + why.what() +
                               ". Drop the index under the original SQLite and try again");
    }
  }
}

// Returns how many commands it has applied. With a change feed, none: feeds show transaction ends.
size_t SqlService::apply_shared(const raftcs_sm::CommandBatch& batch, size_t from) {
  if (!recorder_.followed().empty() || is_lock_wanted_ || !reservations_.all().empty()) return 0;
  const auto replies = sharing_->apply(*engine_, batch, from, [this](const Command& command) {
    parts_->forget(command.time_ns);
    numbers_->written(command.session, command.time_ns);
    Unpacker in(command.data);
    const uint32_t fields = in.next().count;
    in.skip();  // "run"
    Packer out;
    engine_->counts() = {};
    run(read_run(in, fields, nullptr), nullptr, &out);
    return engine_->counts().added_to(out.take());
  });
  for (size_t i = 0; i < replies.size(); ++i) batch.answer(from + i).reply(kDone, replies[i]);
  return replies.size();
}

void SqlService::apply_run(const Command& command, Unpacker in, uint32_t fields, Packer* out,
                           Recorded* recorded) {
  const bool is_corrected = command.apply_version >= kCorrectedFrom;
  if (is_corrected && fields == 6) Lock(files()).give_up(sender_of(in, fields, 6), command.time_ns);
  Packer partial;
  Counts& counts = engine_->counts();
  *recorded = write(command, [&] {
    if (is_corrected) engine_->allow_maintenance();
    engine_->respect(reservations_, {});
    try {
      run(read_run(in, fields, nullptr), nullptr, out);
    } catch (const raftcs_sm::Sqlite::Refused& why) {
      const bool is_constraint = (why.code() & 0xff) == SQLITE_CONSTRAINT;
      if (!is_corrected || !is_constraint || at_ + 1 != in.next().count ||
          !engine_->has_kept_rows())
        throw;
      partial.array(counts.is_wanted ? 6 : 5);
      partial.integer(at_);
      partial.integer(why.code());
      partial.text(why.what());
      partial.boolean(false);
      partial.array(2);
      partial.integer(engine_->changes());
      partial.integer(sqlite3_last_insert_rowid(engine_->db().c()));
    }
    counts.uncommitted = engine_->changes();
  });
  counts.uncommitted = 0;
  if (partial.size() > 0) {
    if (counts.is_wanted) counts.pack(&partial);
    throw Refusal{kRefused, partial.take()};
  }
  if (!engine_->wants_vacuum()) return;
  recorder_.stop();
  engine_->vacuum();
  // It renumbers the rows of tables without a primary key.
  if (!recorder_.followed().empty()) *recorded = {{}, {}, true};
}

// The connection's name, which is the last value of a command with `named_fields`; or "".
std::string_view SqlService::sender_of(Unpacker in, uint32_t fields, uint32_t named_fields) {
  if (fields != named_fields) return {};
  for (uint32_t i = 2; i < fields; ++i) in.skip();
  return in.next(Kind::blob, "a name").bytes;
}

Refusal SqlService::too_much_work(std::string_view message) const {
  Packer reply;
  reply.array(2);
  reply.integer(at_);
  reply.text(message);
  return {kTooMuchWork, reply.take()};
}

// Updates the recorder with the tables that have subscribers.
void SqlService::record() {
  const TableNames followed = history_ ? history_->followed() : TableNames();
  const bool has_hook = !recorder_.followed().empty();
  if (followed != recorder_.followed()) recorder_.follow(followed);
  if (!engine_ || has_hook == followed.empty())
    engine_.emplace(Host{sharing_->files(), long_calls_}, kCorrectedFrom, &recorder_);
}

// False: it is no command that version 2 has added.
bool SqlService::apply_since_2(const Command& command, std::string_view what, uint32_t fields,
                               Unpacker in, Packer* out) {
  if (what == "lock" && fields == 4)
    return Lock(files()).ask(Lock::Mode::kAdvisory, in, owner_of(command), command.time_ns, out),
           true;
  if (what == "follow" && (fields == 2 || fields == 3)) return follow(command, in, out), true;
  if (what != "unlock" || fields != 2) return false;
  const std::string_view name = in.next(Kind::blob, "a name").bytes;
  Lock(files()).give_up(name, command.time_ns);
  reservations_.release(name);
  out->array(0);
  return true;
}

// nil: all tables, which have no name here.
std::vector<std::string_view> SqlService::read_tables(Unpacker* in) {
  const Item all = in->next();
  if (all.kind == Kind::nil) return {""};
  if (all.kind != Kind::array || all.count == 0 || all.count > kFollowedMax)
    throw Malformed("the names of 1 to 100 tables are expected here, or nil");
  std::vector<std::string_view> names(all.count);
  for (auto& name : names) {
    name = in->next(Kind::text, "the name of a table").bytes;
    if (name.empty()) throw Malformed("a table has no name");
  }
  return names;
}

// ["follow", tables, version]
void SqlService::follow(const Command& command, Unpacker in, Packer* out) {
  const std::vector<std::string_view> names = read_tables(&in);
  std::optional<int64_t> version;
  if (!in.at_end()) version = in.next(Kind::integer, "a version").integer;
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  TableNames tables;
  engine_->transaction(command, [&] {
    for (const std::string_view name : names)
      tables.insert(name.empty() ? "" : Recorder::name_of(engine_->db(), name));
    if (tables.contains("") && command.apply_version >= kCompleteFeedsFrom)
      Recorder::check_all(engine_->db());
  });
  if (!history_) history_.emplace(files());
  trial_has_ended_ = false;  // later refusals do not come from the engine
  history_->follow(command, tables, version, out);
  record();
}

// ["changes", tables, version]
void SqlService::read_changes(Unpacker in, const Query& query, Packer* out) {
  TableNames tables;
  for (const std::string_view name : read_tables(&in)) tables.emplace(name);
  const int64_t version = in.next(Kind::integer, "a version").integer;
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  // A table may have been created since the subscription began.
  if (tables.contains("") && query.apply_version >= kCompleteFeedsFrom)
    engine_->transaction(query, [&] { Recorder::check_all(engine_->db()); });
  if (!History::is_there(files())) throw Refusal{kLost, "\x90"};
  if (!history_) history_.emplace(files());
  history_->read(query, tables, version, out);
}

// ["run", [statement, ...], from, time_ms, seed]; `query` is NULL for a command
SqlService::Run SqlService::read_run(Unpacker in, uint32_t fields, const Query* query) const {
  const bool is_named = fields == 6 && query == nullptr && engine_->is_corrected();
  if (fields < 2 || (fields > 5 && !is_named)) throw Malformed("run has 1 to 4 values");
  const std::string_view begin = in.rest();
  const uint32_t count = in.next(Kind::array, "an array of statements").count;
  if (count > kStatementsMax) throw Malformed("there are more than 65536 statements");
  Unpacker behind = in;  // reads ahead: the time and seed apply to all statements
  for (uint32_t i = 0; i < count; ++i) behind.skip();
  const std::string_view statements = begin.substr(0, begin.size() - behind.rest().size());
  const Cursor from = fields > 2 ? read_cursor(&behind, query) : Cursor{};
  const std::string_view time_and_seed = behind.rest();
  const Item time = fields > 3 ? behind.next() : Item{};
  const Item seed = fields > 4 ? behind.next() : Item{};
  if (is_named) behind.skip();
  if (!behind.at_end()) throw Malformed("something follows that has no meaning");
  return {in, count, from, time, seed, statements, time_and_seed};
}

// A later part comes from the buffer, else from the database as the first part saw it, else from
// the present database if that gives the same earlier rows.
void SqlService::run_query(Run asked, const Query& query, Packer* out) {
  Cursor& from = asked.from;
  if (views_ == nullptr) from.first_rows = 0;
  if (from.row > 0) {
    const std::string identity = asked.identity();
    if (const auto end = parts_->add_part(identity, from, query.time_ns, out)) {
      if (*end == Part::End::result) release_view(from.version, hash_of(identity));
      return;
    }
    if (from.version != version() && !use_view(from.version) && from.digest.empty())
      throw Refusal{kChanged, "\x90"};
  }
  engine_->transaction(query, [&] { run(asked, &query, out); });
}

void SqlService::run(Run asked, const Query* query, Packer* out) {
  if (asked.time.kind == Kind::integer) engine_->db().set_time(asked.time.integer);
  if (asked.seed.kind == Kind::integer) engine_->seed_run(asked.time.integer, asked.seed.integer);
  Unpacker& in = asked.statements;
  const uint32_t count = asked.count;
  out->array(count);
  std::string_view sql;
  for (at_ = 0; at_ < count; ++at_) {
    const uint32_t values = in.next(Kind::array, "a statement").count;
    if (values != 1 && values != 2) throw Malformed("a statement is [sql] or [sql, parameters]");
    sql = read_sql(&in, sql);
    Unpacker* const parameters = values == 2 ? &in : nullptr;
    if (query == nullptr || at_ + 1 < count) {
      add_result(*engine_, sql, parameters, query ? kResultBytesMax : kReplyBytesMax, out);
      continue;
    }
    const uint32_t now = version();
    auto [parts, is_paged] = result_in_parts(*engine_, sql, parameters, asked.from, now, *out);
    *out = std::move(parts[0].reply);
    parts.erase(parts.begin());
    if (is_paged)
      hold_view(now, hash_of(asked.identity()));
    else if (asked.from.row > 0)
      release_view(asked.from.version, hash_of(asked.identity()));
    if (!parts.empty()) parts_->keep(asked.identity(), now, std::move(parts), query->time_ns);
  }
}

// During an upgrade, this file may run in a node whose views have no holders.
static bool has_view_holders(const raftcs_kept_views_t* views) {
  return views != nullptr && views->struct_size > offsetof(raftcs_kept_views_t, release);
}

bool SqlService::hold_view(uint32_t key, uint64_t holder) const {
  if (views_ == nullptr) return false;
  return (has_view_holders(views_) ? views_->hold(views_, key, holder)
                                   : views_->keep(views_, key)) == RAFTCS_OK;
}

void SqlService::release_view(int64_t key, uint64_t holder) const {
  if (has_view_holders(views_)) views_->release(views_, static_cast<uint64_t>(key), holder);
}

bool SqlService::use_view(int64_t key) const {
  if (views_ == nullptr) return false;
  const raftcs_status_t status = views_->use(views_, static_cast<uint64_t>(key));
  if (status != RAFTCS_OK && status != RAFTCS_ERR_NOT_FOUND)
    throw raftcs_sm::Error(status, "an earlier state of the database could not be opened");
  return status == RAFTCS_OK;
}

// SQLite's change counter: it grows with each transaction that has changed something.
uint32_t SqlService::version() const {
  uint8_t bytes[4] = {};
  files().open("main.db").read(24, bytes, sizeof bytes);
  return uint32_t{bytes[0]} << 24 | uint32_t{bytes[1]} << 16 | uint32_t{bytes[2]} << 8 | bytes[3];
}

}  // namespace sql

// The version string reveals members that have a different SQLite.
static const char* version() {
  static char text[64];
  std::snprintf(text, sizeof text, "1.7.0 (SQLite %s)", sqlite3_libversion());
  const size_t size = std::string_view(text).size();
  std::snprintf(text + size, sizeof text - size, " fingerprint %08x", sql::engine_fingerprint());
  return text;
}

RAFTCS_PLUGIN("sql", version(), "raftcs", "same as raftcs", sql::SqlService)
