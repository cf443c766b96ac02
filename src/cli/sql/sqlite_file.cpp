// sqlite_file.cpp: see sqlite_file.hpp.
#include "cli/sql/sqlite_file.hpp"

#include <sqlite3.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "tools/common/api.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr int kBusyMs = 5'000;

// Builds a URI, and escapes the characters that SQLite would interpret in it.
std::string address_of(const std::string& path) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string out = path.starts_with('/') ? "file:" : "file:./";
  for (const char c : path) {
    if (c != '%' && c != '?' && c != '#') {
      out += c;
      continue;
    }
    out += '%';
    out += kDigits[c >> 4];
    out += kDigits[c & 15];
  }
  return out;
}

std::string_view bytes_of(const void* data, int size) {
  return {static_cast<const char*>(data), static_cast<size_t>(size)};
}

// The header has the version of the SQLite that wrote the file last, as in 3040001.
int64_t writer_version_of(const std::string& path) {
  constexpr std::streamoff kVersionOffset = 96;
  std::ifstream file(path, std::ios::binary);
  file.seekg(kVersionOffset);
  int64_t version = 0;
  for (int i = 0; i < 4; ++i) version = version * 256 + file.get();
  return file ? version : 0;
}

}  // namespace

void SqliteFile::Close::operator()(sqlite3* db) const { sqlite3_close_v2(db); }
void SqliteFile::Rows::End::operator()(sqlite3_stmt* statement) const {
  sqlite3_finalize(statement);
}

SqliteFile::SqliteFile(std::string path) : path_(std::move(path)) {
  const std::string address = address_of(path_) + "?mode=ro";
  open(address);
  int code = sqlite3_exec(db_.get(), "select 1 from sqlite_schema", nullptr, nullptr, nullptr);
  // WAL mode needs extra files. If they do not exist and cannot be created, there is no writer.
  if (code == SQLITE_CANTOPEN && ::access((path_ + "-wal").c_str(), F_OK) != 0) {
    open(address + "&immutable=1");
    code = sqlite3_exec(db_.get(), "select 1 from sqlite_schema", nullptr, nullptr, nullptr);
  }
  if (code == SQLITE_CORRUPT) refuse_newer_schema();
  if (code != SQLITE_OK) fail(code);
}

// SQLite reports a schema that it cannot parse as corrupt, also if all its pages are sound.
void SqliteFile::refuse_newer_schema() const {
  const std::string words = sqlite3_errmsg(db_.get());
  const int64_t version = writer_version_of(path_);
  if (version <= sqlite3_libversion_number()) return;
  // writable_schema skips what cannot be parsed, but also the check of the size. So that is first.
  const int code = sqlite3_exec(
      db_.get(), "pragma schema_version; pragma writable_schema=on; select * from sqlite_schema",
      nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) fail_corrupt(words);
  throw Failure(kUsage, terminal_text(path_) + " was written by SQLite " +
                            std::to_string(version / 1'000'000) + "." +
                            std::to_string(version / 1'000 % 1'000) + ", and SQLite " +
                            sqlite3_libversion() +
                            " of this command cannot read its schema: " + terminal_text(words) +
                            ". Use the newer SQLite to rewrite or drop that object in a copy, and "
                            "import the copy");
}

void SqliteFile::open(const std::string& address) {
  sqlite3* db = nullptr;
  const int code = sqlite3_open_v2(
      address.c_str(), &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI | SQLITE_OPEN_NOMUTEX, nullptr);
  db_.reset(db);
  if (code != SQLITE_OK) fail(code);
  sqlite3_busy_timeout(db, kBusyMs);
  // The file may be untrusted. BEGIN fixes a consistent view of it.
  (void)sqlite3_exec(db,
                     "pragma trusted_schema=off; pragma cell_size_check=on;"
                     "pragma ignore_check_constraints=on; begin",
                     nullptr, nullptr, nullptr);
}

void SqliteFile::fail_corrupt(const std::string& what) const {
  throw Failure(
      kUsage, terminal_text(path_) + " is corrupt: " + terminal_text(what) +
                  ". To salvage its data: sqlite3 FILE .recover | sqlite3 new.db, and import that");
}

void SqliteFile::fail(int code) const {
  const std::string words = db_ ? sqlite3_errmsg(db_.get()) : sqlite3_errstr(code);
  const std::string name = terminal_text(path_);
  switch (code & 0xff) {
    case SQLITE_NOTADB:
      throw Failure(kUsage,
                    name + " has a corrupt header, or is encrypted and must be decrypted first");
    case SQLITE_CORRUPT:
      fail_corrupt(words);
    case SQLITE_READONLY:
      throw Failure(kUsage, "a program crashed while it wrote " + name +
                                ". Open it once, which rolls back the incomplete transaction: "
                                "sqlite3 FILE .tables. Then import it");
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
      throw Failure(kUsage, "a program is writing " + name + ": import it when that is done");
    case SQLITE_CANTOPEN:
      throw Failure(kUsage, "cannot open " + name +
                                ". If it has a -wal file, copy both to a folder that you may write "
                                "to, and import it there");
    default:
      throw Failure(kUsage, "cannot read " + name + ": " + terminal_text(words));
  }
}

SqliteFile::Rows SqliteFile::rows(const std::string& query,
                                  const std::vector<std::string>& texts) const {
  sqlite3_stmt* made = nullptr;
  const int code = sqlite3_prepare_v2(db_.get(), query.c_str(), -1, &made, nullptr);
  if (code != SQLITE_OK) fail(code);
  Rows rows(*this, made);
  int number = 0;
  for (const std::string& text : texts)
    sqlite3_bind_text(made, ++number, text.data(), static_cast<int>(text.size()), SQLITE_TRANSIENT);
  return rows;
}

int64_t SqliteFile::number(const std::string& query, const std::vector<std::string>& texts) const {
  Rows found = rows(query, texts);
  return found.next() ? found.integer(0) : 0;
}

// Only corrupt pages count. The service rejects bad rows, such as "NULL value in t.a", itself. A
// function that only the file's own program has is not corruption.
void SqliteFile::check() const {
  sqlite3_stmt* made = nullptr;
  if (sqlite3_prepare_v2(db_.get(), "pragma quick_check(1)", -1, &made, nullptr) != SQLITE_OK)
    return;
  Rows found(*this, made);
  if (!found.next()) return;
  const std::string result = found.text(0);
  if (result != "ok" && result.find(" value in ") == std::string::npos) fail_corrupt(result);
}

bool SqliteFile::Rows::next() {
  const int code = sqlite3_step(statement_.get());
  if (code != SQLITE_ROW && code != SQLITE_DONE) file_->fail(code);
  return code == SQLITE_ROW;
}

std::string SqliteFile::Rows::text(int column) const {
  const unsigned char* text = sqlite3_column_text(statement_.get(), column);
  return std::string(bytes_of(text, sqlite3_column_bytes(statement_.get(), column)));
}

int64_t SqliteFile::Rows::integer(int column) const {
  return sqlite3_column_int64(statement_.get(), column);
}

std::string SqliteFile::Rows::packed() const {
  sqlite3_stmt* const row = statement_.get();
  const int count = sqlite3_column_count(row);
  std::string out;
  put_array(out, static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    switch (sqlite3_column_type(row, i)) {
      case SQLITE_INTEGER:
        put_integer(out, sqlite3_column_int64(row, i));
        break;
      case SQLITE_FLOAT:
        put_real(out, sqlite3_column_double(row, i));
        break;
      case SQLITE_TEXT: {
        const unsigned char* text = sqlite3_column_text(row, i);
        put_text(out, bytes_of(text, sqlite3_column_bytes(row, i)));
        break;
      }
      case SQLITE_BLOB: {
        const void* blob = sqlite3_column_blob(row, i);
        put_blob(out, bytes_of(blob, sqlite3_column_bytes(row, i)));
        break;
      }
      default:
        put_nil(out);
    }
  }
  return out;
}

}  // namespace tools
