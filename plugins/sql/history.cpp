// history.cpp: see history.hpp.
#include "history.hpp"

#include <algorithm>

namespace sql {
namespace {

using Refused = raftcs_sm::Sqlite::Refused;

constexpr const char* kFile = "history.db";
constexpr int kCacheKib = 2'000;
constexpr int64_t kRememberedBytesMax = 64 << 20;
constexpr int64_t kChangeBytes = 64;       // overhead per change
constexpr size_t kPartBytes = 1 << 20;     // of an answer
constexpr int64_t kFollowersMax = 10'000;  // waiting subscribers
constexpr int64_t kNsPerMinute = 60'000'000'000;
constexpr int64_t kWaitingNs = 10 * kNsPerMinute;      // subscribers renew their wait sooner
constexpr int64_t kFollowedNs = 1'440 * kNsPerMinute;  // since the last request

}  // namespace

bool History::is_there(raftcs_sm::Files files) { return files.find(kFile).has_value(); }

History::History(const raftcs_sm::Files& files)
    : db_(files, kFile, kCacheKib, {}, raftcs_sm::Sqlite::Revision::kFirst), kept_(db_) {
  if (is_made()) followed_ = read_followed();
}

// ---- stored state

bool History::is_made() {
  return Statement(kept_, "select 1 from sqlite_schema where name = 'state'").step();
}

void History::make(int64_t version) {
  for (const char* sql :
       {"create table state(version int, forgotten int, bytes int)",
        // "" is all tables.
        "create table followed(name text primary key collate nocase, since int, asked_ns int)",
        "create table waiting(name text collate nocase, session int, asked_ns int, "
        "primary key(name, session)) without rowid",
        "create index by_session on waiting(session)", "create index by_time on waiting(asked_ns)",
        "create table tables(id integer primary key, name text, columns blob, keys blob)",
        // `last` is the last version of the same command. A row without a table is for all feeds.
        "create table changes(version integer primary key, last int, tab int, kind text, row "
        "blob)"})
    db_.exec(sql);
  Statement(kept_, "insert into state values (?1, ?1, 0)").with(version).run();
}

History::State History::state() {
  Statement one(kept_, "select version, forgotten, bytes from state");
  if (!one.step()) throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "the history has no state");
  return {one.integer(0), one.integer(1), one.integer(2)};
}

void History::set(const State& state) {
  Statement(kept_, "update state set version = ?, forgotten = ?, bytes = ?")
      .with(state.version, state.forgotten, state.bytes)
      .run();
}

TableNames History::read_followed() {
  TableNames names;
  Statement all(kept_, "select name from followed");
  while (all.step()) names.emplace(all.bytes(0));
  return names;
}

// Ends the feeds of tables without a recent request. After the last feed, only the version is kept.
void History::end_old(int64_t now_ns, State* state) {
  Statement(kept_, "delete from followed where asked_ns < ?").with(now_ns - kFollowedNs).run();
  if (sqlite3_changes(db_.c()) == 0 || !read_followed().empty()) return;
  for (const char* table : {"changes", "tables", "waiting"})
    db_.exec("delete from " + std::string(table));
  *state = {state->version, state->version, 0};
  set(*state);
}

// ---- subscribers

bool History::is_remembered(const TableNames& tables, int64_t version, const State& state) {
  if (version != state.forgotten &&
      !Statement(kept_, "select 1 from changes where version = ?").with(version).step())
    return false;
  Statement since(kept_, "select min(since) <= ? from followed where name in ('', ?)");
  return std::all_of(tables.begin(), tables.end(), [&](const std::string& name) {
    return since.with(version, std::string_view(name)).step() && since.integer(0) != 0;
  });
}

// Calls tell(statement) for the changes after that version, until it returns false.
template <class F>
void History::each_from(const TableNames& tables, int64_t version, F&& tell) {
  Statement all(kept_,
                "select version, last, tab, kind, row, name, columns, keys from changes "
                "left join tables on id = tab where version > ? order by version");
  all.with(version);
  while (all.step())
    if ((all.is_null(5) || tables.count("") != 0 || tables.count(std::string(all.bytes(5))) != 0) &&
        !tell(all))
      return;
}

void History::wait(const raftcs_sm::Command& command, const TableNames& tables) {
  Statement(kept_, "delete from waiting where asked_ns < ?")
      .with(command.time_ns - kWaitingNs)
      .run();
  const auto session = static_cast<int64_t>(command.session);
  Statement(kept_, "delete from waiting where session = ?").with(session).run();
  Statement count(kept_, "select count(*) from waiting");
  if (count.step() && count.integer(0) + static_cast<int64_t>(tables.size()) > kFollowersMax)
    throw Refused(SQLITE_FULL,
                  std::to_string(kFollowersMax) + " programs wait for changes already");
  for (const std::string& name : tables)
    Statement(kept_, "insert into waiting values (?, ?, ?)")
        .with(std::string_view(name), session, command.time_ns)
        .run();
}

void History::follow(const raftcs_sm::Command& command, const TableNames& tables,
                     std::optional<int64_t> version, Packer* out) {
  TableNames followed;
  db_.transaction(command, [&] {
    if (!is_made()) make(static_cast<int64_t>(command.index));
    State now = state();
    end_old(command.time_ns, &now);
    if (version && !is_remembered(tables, *version, now)) throw Refusal{kLost, "\x90"};
    for (const std::string& name : tables)
      Statement(kept_,
                "insert into followed values (?, ?, ?) "
                "on conflict(name) do update set asked_ns = excluded.asked_ns")
          .with(std::string_view(name), now.version, command.time_ns)
          .run();
    bool has_more = false;
    if (version) each_from(tables, *version, [&](const Statement&) { return !(has_more = true); });
    if (!has_more) wait(command, tables);
    followed = read_followed();
    out->array(2);
    out->integer(has_more ? *version : now.version);
    out->boolean(has_more);
  });
  followed_ = followed;
}

void History::read(const raftcs_sm::Query& query, const TableNames& tables, int64_t version,
                   Packer* out) {
  db_.transaction(query, [&] {
    if (!is_made()) throw Refusal{kLost, "\x90"};
    const State now = state();
    if (!is_remembered(tables, version, now)) throw Refusal{kLost, "\x90"};
    Packer groups;  // of changes that follow each other in a table
    size_t count = 0, count_at = 0, groups_count = 0;
    int64_t table = -1, told = now.version;
    bool has_more = false;
    each_from(tables, version, [&](const Statement& change) {
      has_more = groups.size() > kPartBytes;
      if (has_more) return false;
      if (std::exchange(table, change.integer(2)) != table || groups_count == 0) {
        if (groups_count++ > 0) groups.resize(count_at, count);
        count = 0;
        groups.array(4);
        change.is_null(5) ? groups.nil() : groups.text(change.bytes(5));
        for (const int names : {6, 7})
          change.is_null(5) ? groups.array(0) : groups.append(change.bytes(names));
        count_at = groups.open_array();
      }
      ++count;
      told = change.integer(0);
      groups.array(4);
      groups.integer(told);
      groups.integer(change.integer(1));
      groups.text(change.bytes(3));
      groups.append(change.bytes(4));
      return true;
    });
    if (groups_count > 0) groups.resize(count_at, count);
    out->array(3);
    out->integer(has_more ? told : now.version);
    out->boolean(has_more);
    out->array(groups_count);
    out->append(groups.str());
  });
}

// ---- recording changes

void History::add(const raftcs_sm::Command& command, const Recorded& recorded,
                  raftcs_sm::Answer& answer) {
  std::vector<uint64_t> told;
  int64_t version = 0;
  try {
    db_.transaction(command, [&] {
      State now = state();
      end_old(command.time_ns, &now);
      followed_ = read_followed();
      if (followed_.empty()) return;
      insert(recorded, static_cast<int64_t>(command.index), &now);
      forget_oldest(&now);
      set(now);
      version = now.version;
      told = end_waits(recorded);
    });
  } catch (const Refused& refused) {  // must not become the reply: the command took effect
    throw raftcs_sm::Error(RAFTCS_ERR_PLUGIN_FAILED, refused.what());
  }
  Packer news;
  news.array(2);
  news.text("changes");
  news.integer(version);
  // A subscriber whose push window is full polls again by itself.
  for (const uint64_t session : told) (void)answer.push(session, news.str());
}

void History::insert(const Recorded& recorded, int64_t index, State* state) {
  int64_t version = std::max(state->version + 1, index);
  const int64_t count = recorded.is_lost ? 1 : static_cast<int64_t>(recorded.changes.size());
  state->version = version + count - 1;
  if (recorded.is_lost) {
    Statement(kept_, "insert into changes values (?1, ?1, null, 'lost', x'90')")
        .with(version)
        .run();
    state->bytes += kChangeBytes + 1;
    return;
  }
  std::vector<int64_t> numbers;
  for (const Recorded::Table& table : recorded.tables) numbers.push_back(number_of(table));
  Statement add(kept_, "insert into changes values (?, ?, ?, ?, ?)");
  for (const Recorded::Change& change : recorded.changes) {
    add.with(version++, state->version, numbers[change.table], std::string_view(change.kind),
             Blob{change.row})
        .run();
    state->bytes += kChangeBytes + static_cast<int64_t>(change.row.size());
  }
}

// Returns the table's id, which changes when its columns do.
int64_t History::number_of(const Recorded::Table& table) {
  Statement known(kept_, "select id from tables where name = ? and columns = ? and keys = ?");
  if (known.with(std::string_view(table.name), Blob{table.columns}, Blob{table.keys}).step())
    return known.integer(0);
  Statement(kept_, "insert into tables(name, columns, keys) values (?, ?, ?)")
      .with(std::string_view(table.name), Blob{table.columns}, Blob{table.keys})
      .run();
  return sqlite3_last_insert_rowid(db_.c());
}

void History::forget_oldest(State* state) {
  if (state->bytes <= kRememberedBytesMax) return;
  {
    Statement oldest(kept_, "select version, length(row) from changes order by version");
    while (state->bytes > kRememberedBytesMax && oldest.step()) {
      state->forgotten = oldest.integer(0);
      state->bytes -= kChangeBytes + oldest.integer(1);
    }
  }
  Statement(kept_, "delete from changes where version <= ?").with(state->forgotten).run();
}

// Removes and returns the sessions that wait for one of these tables, so each is notified once.
std::vector<uint64_t> History::end_waits(const Recorded& recorded) {
  TableNames names = {""};
  for (const Recorded::Table& table : recorded.tables) names.insert(table.name);
  std::vector<uint64_t> sessions;
  const auto end_all = [&](Statement& found) {
    while (found.step()) sessions.push_back(static_cast<uint64_t>(found.integer(0)));
  };
  if (recorded.is_lost) {
    Statement all(kept_, "select distinct session from waiting");
    end_all(all);
  } else {
    Statement of(kept_, "select session from waiting where name = ?");
    for (const std::string& name : names) end_all(of.with(std::string_view(name)));
  }
  std::sort(sessions.begin(), sessions.end());
  sessions.erase(std::unique(sessions.begin(), sessions.end()), sessions.end());
  Statement end(kept_, "delete from waiting where session = ?");
  for (const uint64_t session : sessions) end.with(static_cast<int64_t>(session)).run();
  return sessions;
}

}  // namespace sql
