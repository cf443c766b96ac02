// sqlite_copy_file.cpp: see sqlite_copy_file.hpp.
#include "cli/table/sqlite_copy_file.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <set>

#include "cli/backup/backup_target.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

// SQLite keeps the application id at this place of the file's header.
constexpr off_t kApplicationIdOffset = 68;
constexpr uint32_t kWholeCopyId = 0x52435343;  // RCSC
// Marks a copy of a selection, which must not be filled in like a whole copy.
constexpr uint32_t kPartialCopyId = 0x52435350;  // RCSP

[[noreturn]] void fail_to_write(const std::string& path) {
  throw Failure(kFailed, "cannot write " + path + ": " + std::strerror(errno));
}

bool is_directory_entry(const std::string& path) {
  std::error_code missing;
  return std::filesystem::exists(std::filesystem::symlink_status(path, missing));
}

// SQLite may change a file that it opens, so it must not see one that belongs to something else.
uint32_t read_application_id(int fd) {
  uint32_t id = 0;
  return pread(fd, &id, sizeof id, kApplicationIdOffset) == sizeof id ? ntohl(id) : 0;
}

std::set<std::string> texts_of(const std::vector<FieldPath>& paths) {
  std::set<std::string> texts;
  for (const FieldPath& path : paths) texts.insert(path.text());
  return texts;
}

}  // namespace

void CopyFile::Close::operator()(sqlite3* db) const { sqlite3_close(db); }
void CopyFile::Close::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }

CopyFile::Lock::Lock(const std::string& path)
    : fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
  if (fd < 0) fail_to_write(path);
}
CopyFile::Lock::~Lock() { close(fd); }

CopyFile::CopyFile(const std::string& path, const std::string& service, const TableListing& listing,
                   CopySelection wanted, const std::set<std::string>& added)
    : path_(path) {
  if (path.empty() || path == "-") throw Failure(kUsage, "the copy needs the name of a file");
  if (!is_directory_entry(path)) {
    selection_ = wanted.resolved(listing);
    const std::vector<FieldPath> allowed = selection_.allowed_paths(listing);
    decisions_.taken = texts_of(allowed);
    for (const std::string& name : added) decisions_.add(name, allowed);
    create(service);
  }
  const int fd = lock_.emplace(path).fd;
  const uint32_t id = read_application_id(fd);
  if (id != kWholeCopyId && id != kPartialCopyId)
    throw Failure(kUsage, path +
                              " exists, and 'raftcs table copy' has not made it, so it is left as "
                              "it is. Choose another name, or remove the file");
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) fail_to_write(path);
    throw Failure(kFailed, "another 'raftcs table copy' is writing " + path + "; end it first");
  }
  open_database(path);
  const std::vector<std::string> row = run("SELECT service, position, schema FROM raftcs_copy");
  if (row.empty())
    throw Failure(kFailed, path + " has lost the row of its table raftcs_copy; remove the file");
  if (row[0] != service)
    throw Failure(kUsage, path + " is a copy of service " + escape_controls(row[0]) +
                              ", so it is left as it is. Choose another name, or remove the file");
  mark_ = {row[1], std::strtoull(row[2].c_str(), nullptr, 10)};
  if (id == kPartialCopyId) read_selection(listing);
  const CopySelection kept = resolved_selection(listing);
  const std::vector<FieldPath> allowed = kept.allowed_paths(listing);
  if (kept.is_everything()) decisions_.taken = texts_of(allowed);
  const size_t taken_before = decisions_.taken.size();
  for (const std::string& name : added) decisions_.add(name, allowed);
  std::erase_if(wanted.ignored_fields,
                [&](const std::string& name) { return decisions_.decline(name, allowed); });
  const CopySelection given = wanted.resolved(listing);
  // Deleting data would leave it in free pages, and adding data could disclose it to the readers.
  if (!given.is_everything() && given != kept)
    throw Failure(kUsage, path + " is a copy " +
                              (kept.is_everything() ? "of all tables and fields"
                                                    : "with " + kept.as_options()) +
                              ", so it is left as it is. For another selection, choose another "
                              "name, or remove the file");
  if (given != kept)
    std::fprintf(stderr, "raftcs: the file keeps its selection: %s\n", kept.as_options().c_str());
  wal_mode_.emplace(db_.get(), fd, path);
  if (kept.is_everything()) return;
  // The stored rows lack the added fields, so changes cannot continue from them.
  if (decisions_.taken.size() != taken_before) mark_.position.clear();
  if (run("SELECT selection FROM raftcs_copy").at(0) != selection_text())
    run("UPDATE raftcs_copy SET selection = ?, position = nullif(?, '')",
        {selection_text(), mark_.position});
}

std::string CopyFile::selection_text() const {
  const Json stored = {{"tables", selection_.tables},
                       {"ignored_fields", selection_.ignored_fields},
                       {"taken", decisions_.taken},
                       {"declined", decisions_.declined}};
  return stored.dump();
}

void CopyFile::read_selection(const TableListing& listing) {
  using Names = std::set<std::string>;
  const Json stored = Json::parse(run("SELECT selection FROM raftcs_copy").at(0));
  selection_ = {stored.at("tables").get<Names>(), stored.at("ignored_fields").get<Names>()};
  decisions_ = {
      stored.contains("taken") ? stored.at("taken").get<Names>() : paths_in_columns(listing),
      stored.value("declined", Names())};
}

// Release 0.9 did not record what it took. If the schema has changed since, only the file shows it.
std::set<std::string> CopyFile::paths_in_columns(const TableListing& listing) {
  std::set<std::string> allowed = texts_of(resolved_selection(listing).allowed_paths(listing));
  if (mark_.schema != 0 && listing.document.value("schema", uint64_t{0}) == mark_.schema)
    return allowed;
  const auto names_from = [this](const std::string& sql, const std::vector<std::string>& texts) {
    return Json::parse(run(sql, texts).at(0)).get<std::vector<std::string>>();
  };
  const auto find_name = [](std::vector<std::string> names, const std::string& in_file,
                            const std::vector<std::string>& present) {
    names.back() = in_file;
    const auto found = std::ranges::find_first_of(names, present);
    return found != names.end() ? std::optional(*found) : std::nullopt;
  };
  const std::vector<std::string> tables = names_from("SELECT tables FROM raftcs_copy", {});
  if (tables.empty()) return allowed;  // its first copy was interrupted
  std::set<std::string> paths;
  for (const CopiedTable& layout : copied_tables(listing, allowed)) {
    const StoredTable& source = listing.at(layout.source);
    const std::optional<std::string> table = find_name(all_names_of(source), layout.name, tables);
    if (!table) continue;
    paths.insert(source.name);
    const std::vector<std::string> columns = names_from(
        "SELECT json_group_array(name) FROM pragma_table_info(?) WHERE pk = 0", {*table});
    for (const CopiedColumn& value : layout.values) {
      const auto column = find_name(all_names_of(value.type), value.name, columns);
      if (!column) continue;
      const FieldPath path =
          layout.has_fields ? FieldPath(source).below(value.type) : FieldPath(source);
      paths.insert(path.text());
      const std::string cell = "t." + sqlite_identifier(*column);
      std::optional<std::vector<std::string>> keys;
      visit_fields(value.type, path, [&](const FieldPath& inner, const ValueType& field) {
        if (!keys)
          keys = names_from("SELECT json_group_array(DISTINCT j.key) FROM " +
                                sqlite_identifier(*table) + " t, json_tree(" + cell +
                                ") j WHERE typeof(j.key) = 'text'",
                            {});
        if (find_name(all_names_of(field), field.name, *keys)) paths.insert(inner.text());
      });
    }
  }
  return paths;
}

std::vector<CopiedTable> CopyFile::selected_tables(const TableListing& listing) const {
  std::set<std::string> taken;
  for (const FieldPath& path : resolved_selection(listing).allowed_paths(listing))
    if (selection_.is_everything() || path.is_in(decisions_.taken)) taken.insert(path.text());
  return copied_tables(listing, taken);
}

void CopyFile::report_new_fields(const TableListing& listing) const {
  if (selection_.is_everything()) return;
  const std::vector<std::string> names =
      decisions_.undecided(resolved_selection(listing).allowed_paths(listing));
  if (names.empty()) return;
  std::fprintf(stderr,
               "raftcs: the copy leaves out these new tables and fields: %s. Name each in "
               "--add-fields to copy it, or in --ignore-fields to end this report\n",
               escape_controls(join(names, ",")).c_str());
}

// Left-out data may have another name in a restored or recreated service, so every name must match.
CopySelection CopyFile::resolved_selection(const TableListing& listing) const {
  try {
    return selection_.resolved(listing);
  } catch (const Failure& failure) {
    throw Failure(kFailed, path_ + " was made with " + selection_.as_options() + ", but " +
                               failure.what() +
                               ". The file keeps its state. Make a new copy with other options");
  }
}

// The file gets its name only once it is marked as a copy, and never replaces another.
void CopyFile::create(const std::string& service) {
  for (const char* ending : {"-wal", "-journal"})
    if (is_directory_entry(path_ + ending))
      throw Failure(kUsage, path_ + ending +
                                " belongs to an earlier file of this name, and would corrupt the "
                                "copy. Remove it, or choose another name");
  std::string temporary = path_ + ".XXXXXX";
  const int fd = mkstemp(temporary.data());  // private, because only an admin may read the rows
  if (fd < 0) fail_to_write(path_);
  close(fd);
  try {
    open_database(temporary);
    run("PRAGMA application_id = " +
        std::to_string(selection_.is_everything() ? kWholeCopyId : kPartialCopyId));
    run("CREATE TABLE raftcs_copy (service TEXT, position TEXT, schema TEXT, tables TEXT)");
    run("INSERT INTO raftcs_copy VALUES (?, NULL, NULL, '[]')", {service});
    if (!selection_.is_everything()) {
      run("ALTER TABLE raftcs_copy ADD COLUMN selection TEXT");
      run("UPDATE raftcs_copy SET selection = ?", {selection_text()});
    }
    db_.reset();
    // Some file systems have no links.
    if (link(temporary.c_str(), path_.c_str()) != 0 &&
        (errno == EEXIST || rename(temporary.c_str(), path_.c_str()) != 0))
      fail_to_write(path_);
  } catch (const Failure&) {
    unlink(temporary.c_str());
    throw;
  }
  unlink(temporary.c_str());
  sync_directory_of(path_);
}

// An absolute path cannot be taken for a URI or for ":memory:".
void CopyFile::open_database(const std::string& path) {
  sqlite3* db = nullptr;
  const int code =
      sqlite3_open_v2(std::filesystem::absolute(path).c_str(), &db, SQLITE_OPEN_READWRITE, nullptr);
  db_.reset(db);
  check(code);
  wait_for_locks(db);
  // A refused run leaves them as they were.
  keep_wal_files(db, is_directory_entry(std::string(sqlite3_db_filename(db, "main")) + "-wal"));
}

void CopyFile::check(int code) const {
  if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return;
  throw Failure(kFailed, "cannot write " + path_ + ": " + sqlite3_errmsg(db_.get()) +
                             ". The file keeps its last complete state" +
                             (code == SQLITE_CONSTRAINT
                                  ? ". Remove the unique index or the trigger that you have added"
                                  : ""));
}

CopyFile::Statement CopyFile::prepare(const std::string& sql) const {
  sqlite3_stmt* statement = nullptr;
  check(sqlite3_prepare_v2(db_.get(), sql.c_str(), -1, &statement, nullptr));
  return Statement(statement);
}

std::vector<std::string> CopyFile::run(const std::string& sql,
                                       const std::vector<std::string>& texts) {
  const Statement statement = prepare(sql);
  int place = 0;
  for (const std::string& text : texts)
    check(sqlite3_bind_text(statement.get(), ++place, text.c_str(), -1, SQLITE_STATIC));
  check(sqlite3_step(statement.get()));
  std::vector<std::string> row;
  for (int i = 0; i < sqlite3_data_count(statement.get()); ++i) {
    const unsigned char* text = sqlite3_column_text(statement.get(), i);
    row.emplace_back(text != nullptr ? reinterpret_cast<const char*>(text) : "");
  }
  return row;
}

void CopyFile::bind(sqlite3_stmt* statement, int place, const ValueType& type,
                    const Json& value) const {
  using Kind = ValueType::Kind;
  const auto bind_text = [&](std::string_view text) {
    check(sqlite3_bind_text64(statement, place, text.data(), text.size(), SQLITE_TRANSIENT,
                              SQLITE_UTF8));
  };
  if (value.is_null()) return check(sqlite3_bind_null(statement, place));
  switch (type.kind) {
    case Kind::optional:
      return bind(statement, place, type.parts[0], value);
    case Kind::boolean:
      return check(sqlite3_bind_int(statement, place, value.get<bool>() ? 1 : 0));
    case Kind::integer:
      if (value.is_number_unsigned() && value.get<uint64_t>() > INT64_MAX)
        return bind_text(value.dump());
      return check(sqlite3_bind_int64(statement, place, value.get<int64_t>()));
    case Kind::real:
      return check(sqlite3_bind_double(statement, place, value.get<double>()));
    case Kind::string:
      return bind_text(value.get_ref<const std::string&>());
    case Kind::bytes: {
      const std::string bytes = from_base64(value.at("base64").get<std::string>()).value_or("");
      return check(
          sqlite3_bind_blob64(statement, place, bytes.data(), bytes.size(), SQLITE_TRANSIENT));
    }
    default:
      return bind_text(json_text(type, value));
  }
}

// Returns the number of the key's columns.
int CopyFile::bind_key(sqlite3_stmt* statement, const CopiedTable& table, const Json& key) const {
  int place = 0;
  auto element = key.begin();
  for (const CopiedColumn& column : table.key)
    bind(statement, ++place, column.type, table.has_tuple_key ? *element++ : key);
  return place;
}

void CopyFile::execute(sqlite3_stmt* statement) const {
  sqlite3_step(statement);
  check(sqlite3_reset(statement));
}

void CopyFile::write_row(sqlite3_stmt* statement, const CopiedTable& table, const Json& key,
                         const Json& row) const {
  int place = bind_key(statement, table, key);
  // The node sends every field, in the order of the schema.
  auto field = row.begin();
  size_t passed = 0;
  for (const CopiedColumn& column : table.values) {
    for (; passed < column.field; ++passed) ++field;
    const Json& value = table.has_fields ? *field : row;
    if (column.is_narrowed)
      bind(statement, ++place, column.type, narrowed_value(column.type, value));
    else
      bind(statement, ++place, column.type, value);
  }
  execute(statement);
}

bool CopyFile::has_table(const CopiedTable& table) {
  return !run("SELECT 1 FROM sqlite_master WHERE sql = ?", {table.create_statement()}).empty();
}

void CopyFile::open_tables(const std::vector<CopiedTable>& layouts) {
  tables_.clear();
  for (const CopiedTable& table : layouts)
    tables_.emplace(table.source,
                    OpenTable{table, prepare(table.insert_statement()),
                              table.values.empty() ? nullptr : prepare(table.update_statement()),
                              prepare(table.erase_statement())});
}

bool CopyFile::adopt_tables(const TableListing& listing) {
  const std::vector<CopiedTable> layouts = selected_tables(listing);
  if (!std::ranges::all_of(layouts, [this](const CopiedTable& each) { return has_table(each); }))
    return false;
  open_tables(layouts);
  report_new_fields(listing);
  return true;
}

void CopyFile::require_existence() const {
  if (struct stat status{}; fstat(lock_.value().fd, &status) == 0 && status.st_nlink == 0)
    throw Failure(kFailed, path_ + " was deleted or replaced; start the command again");
}

void CopyFile::sync() {
  run("PRAGMA synchronous = FULL");
  run("PRAGMA wal_checkpoint");
}

CopyFile::Transaction::Transaction(CopyFile& file) : file_(file) {
  file_.require_existence();
  file_.run("BEGIN IMMEDIATE");
}

CopyFile::Transaction::~Transaction() {
  if (sqlite3_get_autocommit(file_.db_.get()) == 0)
    sqlite3_exec(file_.db_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
}

// A table whose columns stay is only emptied, so that it keeps the user's indexes and triggers.
void CopyFile::Transaction::empty_tables(const TableListing& listing) {
  const std::vector<CopiedTable> layouts = file_.selected_tables(listing);
  file_.report_new_fields(listing);
  file_.tables_.clear();
  std::set<std::string> kept;
  for (const Json& earlier : Json::parse(file_.run("SELECT tables FROM raftcs_copy").at(0))) {
    const auto name = earlier.get<std::string>();
    const auto table = std::ranges::find(layouts, name, &CopiedTable::name);
    const bool stays = table != layouts.end() && file_.has_table(*table);
    file_.run((stays ? "DELETE FROM " : "DROP TABLE IF EXISTS ") + sqlite_identifier(name));
    if (stays) kept.insert(name);
  }
  Json names = Json::array();
  for (const CopiedTable& table : layouts) {
    if (!kept.contains(table.name)) file_.run(table.create_statement());
    for (const std::string& note : table.notes) std::fprintf(stderr, "raftcs: %s\n", note.c_str());
    names.push_back(table.name);
  }
  file_.run("UPDATE raftcs_copy SET tables = ?", {names.dump()});
  file_.open_tables(layouts);
}

void CopyFile::Transaction::insert(const std::string& table, const Json& key, const Json& row) {
  const OpenTable& target = file_.tables_.at(table);
  file_.write_row(target.insert.get(), target.layout, key, row);
}

// Unlike a replacement, an update runs the triggers that a user would expect.
void CopyFile::Transaction::put(const std::string& table, const Json& key, const Json& row) {
  if (const OpenTable& target = file_.tables_.at(table); target.update != nullptr) {
    file_.write_row(target.update.get(), target.layout, key, row);
    if (sqlite3_changes(file_.db_.get()) != 0) return;
  }
  insert(table, key, row);
}

void CopyFile::Transaction::erase(const std::string& table, const Json& key) {
  const OpenTable& target = file_.tables_.at(table);
  file_.bind_key(target.erase.get(), target.layout, key);
  file_.execute(target.erase.get());
}

void CopyFile::Transaction::commit(const CopyMark& mark) {
  file_.run("UPDATE raftcs_copy SET position = nullif(?, ''), schema = ?",
            {mark.position, std::to_string(mark.schema)});
  file_.run("COMMIT");
  file_.mark_ = mark;
}

}  // namespace tools
